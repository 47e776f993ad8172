package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/manifest"
	"github.com/noderes/kubectl-noderes/pkg/render"
)

// manifestOptions are the files that a command reads objects from.
type manifestOptions struct {
	// files has the directories of -k too, because -f builds them as well.
	files     []string
	recursive bool
}

// addFlags adds -f, -k and -R. typeName and usage describe -f in the help.
func (o *manifestOptions) addFlags(cmd *cobra.Command, typeName, usage string) {
	flags := cmd.Flags()
	flags.VarP(repeatedFlag{&o.files, typeName}, "filename", "f", usage+". A file, a directory, or - for standard input. Can be repeated")
	flags.VarP(kustomizeFlag{repeatedFlag{&o.files, "string"}}, "kustomize", "k", "Build this kustomization directory, without remote bases or plugins, and read it like --filename")
	flags.BoolVarP(&o.recursive, "recursive", "R", false, "Read directories given with --filename recursively, and build their overlays")
	mustRegisterCompletion(cmd, "kustomize", cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs))
}

// validate returns an error if -f and --from would both read standard input.
func (o *manifestOptions) validate(from string) error {
	if from == "-" && slices.Contains(o.files, "-") {
		return errors.New("--filename and --from cannot both read standard input: save one input to a file")
	}
	return nil
}

// read parses the files of -f and -k. If allowBareBudgets is set, a file may also hold disruption budgets without their NodePool.
func (o *manifestOptions) read(in io.Reader, allowBareBudgets bool) (*fileset.Files, error) {
	return fileset.Read(fileset.Options{Names: o.files, In: in, Recursive: o.recursive, Budgets: allowBareBudgets})
}

// unrenderedInputs returns what was not read, and the objects that stand for others.
func unrenderedInputs(files *fileset.Files) []fileset.Unread {
	inputs := slices.Clone(files.Unread)
	for _, object := range files.Objects {
		if object.Unrendered {
			name := strings.TrimSpace(object.Kind+" "+object.Name) + " in " + object.File
			inputs = append(inputs, fileset.Unread{Name: name, Advice: object.Advice})
		}
	}
	return inputs
}

// withRenderHint extends an error about a missing object with advice on rendering, if an input needs a tool such as Helm to render it.
func withRenderHint(err error, files *fileset.Files) error {
	unrendered := unrenderedInputs(files)
	if err == nil || len(unrendered) == 0 {
		return err
	}
	u := unrendered[0]
	if len(files.Objects) == 0 {
		return fmt.Errorf("%s has no literal manifest: %s", u.Name, u.Advice)
	}
	return fmt.Errorf("%w; for %s, %s", err, u.Name, u.Advice)
}

// noteSkippedKinds prints a note that counts the objects of unsupported kinds.
func noteSkippedKinds(w io.Writer, objects []manifest.Object, supported func(kind string) bool) {
	others := slices.DeleteFunc(slices.Clone(objects), func(o manifest.Object) bool { return supported(o.Kind) })
	if len(others) > 0 {
		fmt.Fprintln(w, render.Escape("note: skipped "+manifest.Kinds(others)))
	}
}

// noteUnknownFields prints a note that lists up to five unknown fields of a manifest. location says where the manifest came from.
func noteUnknownFields(w io.Writer, location string, fields []string) {
	const maxFields = 5
	if len(fields) > maxFields {
		fields = append(fields[:maxFields:maxFields], fmt.Sprintf("%d more", len(fields)-maxFields))
	}
	if len(fields) > 0 {
		fmt.Fprintf(w, "note: %s: ignoring unknown fields: %s\n", render.Escape(location), render.Escape(strings.Join(fields, ", ")))
	}
}

// kustomizeFlag is the flag -k.
type kustomizeFlag struct{ repeatedFlag }

func (k kustomizeFlag) String() string { return "" }

func (k kustomizeFlag) Set(dir string) error {
	path, err := fileset.Kustomization(dir)
	if err != nil {
		return err
	}
	return k.repeatedFlag.Set(path)
}

// repeatedFlag is a flag that may be given several times, each time with one value.
type repeatedFlag struct {
	values *[]string
	kind   string
}

func (r repeatedFlag) String() string {
	if r.values == nil {
		return ""
	}
	return strings.Join(*r.values, ",")
}

func (r repeatedFlag) Set(value string) error {
	*r.values = append(*r.values, value)
	return nil
}

func (r repeatedFlag) Type() string { return r.kind }
