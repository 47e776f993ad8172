package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// valuesOptions are the values files of Helm releases.
type valuesOptions struct {
	args []string
	// outline is the reduced form of the files, once they have been read.
	outline []byte
}

func (o *valuesOptions) addFlag(cmd *cobra.Command) {
	cmd.PersistentFlags().Var(repeatedFlag{&o.args, "file"}, "values",
		"Helm values in which to find the key of a fix, as from helm get values --all; - is standard input, and [NAMESPACE/]RELEASE=FILE names the release. Can be repeated")
}

var releaseAndFile = regexp.MustCompile(`^((?:[a-z0-9][a-z0-9-]{0,62}/)?[a-z0-9][a-z0-9.-]{0,52})=(.+)$`)

// splitValuesArg splits a --values argument of the form [[NAMESPACE/]RELEASE=]FILE.
func splitValuesArg(arg string) (release, file string) {
	m := releaseAndFile.FindStringSubmatch(arg)
	if m == nil {
		return "", arg
	}
	if _, err := os.Stat(arg); err == nil && strings.Contains(m[1], "/") { // a path such as values/env=prod.yaml
		return "", arg
	}
	return m[1], m[2]
}

// validate rejects a second reader of standard input. others are the files of the command's other flags.
func (o *valuesOptions) validate(others ...string) error {
	readers := 0
	for _, arg := range o.args {
		if _, file := splitValuesArg(arg); file == "-" {
			readers++
		}
	}
	if readers > 1 || (readers == 1 && slices.Contains(others, "-")) {
		return errors.New("standard input can be read only once: save the values to a file")
	}
	return nil
}

// read parses the files and reduces them to an outline, so that errors in them are reported before any cluster is read.
func (o *valuesOptions) read(in io.Reader) error {
	if o.outline != nil {
		return nil
	}
	trees := map[string]values.Tree{}
	for _, arg := range o.args {
		release, file := splitValuesArg(arg)
		tree, err := readValues(in, file)
		if err != nil {
			return fmt.Errorf("--values=%s: %w", arg, err)
		}
		trees[release] = values.Merge(trees[release], tree)
	}
	var sources []values.Source
	for _, release := range slices.Sorted(maps.Keys(trees)) {
		outline, err := values.Reduce(trees[release])
		if err != nil {
			return fmt.Errorf("--values: %w", err)
		}
		sources = append(sources, values.Source{Release: release, Parts: []values.Part{{Outline: outline}}})
	}
	o.outline = values.Encode(sources)
	return nil
}

func readValues(in io.Reader, file string) (values.Tree, error) {
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, errors.Unwrap(err) // without the path, which the caller adds
		}
		defer f.Close()
		in = f
	}
	data, err := io.ReadAll(io.LimitReader(in, values.MaxBytes+1))
	switch {
	case err != nil:
		return nil, err
	case file == "-" && len(bytes.TrimSpace(data)) == 0:
		return nil, errors.New("standard input is empty: did the command before it fail?")
	}
	return values.Parse(data)
}

// addTo returns the snapshot with the Helm values of --values, if set, in place of any that it was saved with.
func (o *valuesOptions) addTo(s *snapshot.Snapshot) *snapshot.Snapshot {
	if s == nil || o.outline == nil {
		return s
	}
	return s.WithValues(o.outline)
}

// checkOneRelease fails if one --values argument was used for the pods of several Helm releases, because it can belong to only one.
func (o *valuesOptions) checkOneRelease(reports []report.Report) error {
	served := map[string]map[report.ReleaseID]bool{} // by the name in the argument
	for _, arg := range o.args {
		name, _ := splitValuesArg(arg)
		served[name] = map[report.ReleaseID]bool{}
	}
	for _, r := range reports {
		for _, f := range r.Findings {
			for _, remedy := range f.Remedies {
				id := remedy.ReleaseID
				names := []string{id.String(), id.Name, ""}
				if i := slices.IndexFunc(names, func(name string) bool { return served[name] != nil }); i >= 0 && id.Name != "" {
					served[names[i]][id] = true
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(served)) {
		var releases []string
		for id := range served[name] {
			releases = append(releases, id.String())
		}
		if slices.Sort(releases); len(releases) > 1 {
			return fmt.Errorf("the pods belong to the releases %s: use --values %s=FILE, and likewise for the others", strings.Join(releases, ", "), releases[0])
		}
	}
	return nil
}
