package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/manifest"
	"github.com/noderes/kubectl-noderes/pkg/render"
)

// manifestOptions are the files that a command reads objects from.
type manifestOptions struct {
	files     []string
	recursive bool
}

// addFlags adds -f and -R. kind is the type name of -f in the help.
func (o *manifestOptions) addFlags(cmd *cobra.Command, kind, usage string) {
	flags := cmd.Flags()
	flags.VarP(repeated{&o.files, kind}, "filename", "f", usage+". A file, a directory, or - for standard input. Can be repeated")
	flags.BoolVarP(&o.recursive, "recursive", "R", false, "Read directories given with --filename recursively")
}

// validate rejects standard input for both -f and --from.
func (o *manifestOptions) validate(from string) error {
	if from == "-" && slices.Contains(o.files, "-") {
		return errors.New("--filename and --from cannot both read standard input: save one input to a file")
	}
	return nil
}

func (o *manifestOptions) read(in io.Reader) ([]manifest.Object, error) {
	return manifest.Read(in, o.files, o.recursive)
}

// noteSkippedKinds prints a note that counts the objects of unsupported kinds.
func noteSkippedKinds(w io.Writer, objects []manifest.Object, supported func(kind string) bool) {
	others := slices.DeleteFunc(slices.Clone(objects), func(o manifest.Object) bool { return supported(o.Kind) })
	if len(others) > 0 {
		fmt.Fprintln(w, render.Escape("note: skipped "+manifest.Kinds(others)))
	}
}

// noteIgnored prints a note that lists unknown fields.
func noteIgnored(w io.Writer, place string, fields []string) {
	const maxFields = 5
	if len(fields) > maxFields {
		fields = append(fields[:maxFields:maxFields], fmt.Sprintf("%d more", len(fields)-maxFields))
	}
	if len(fields) > 0 {
		fmt.Fprintf(w, "note: %s: ignoring unknown fields: %s\n", render.Escape(place), render.Escape(strings.Join(fields, ", ")))
	}
}

// repeated is a flag that may be given several times, each time with one value.
type repeated struct {
	values *[]string
	kind   string
}

func (r repeated) String() string {
	if r.values == nil {
		return ""
	}
	return strings.Join(*r.values, ",")
}

func (r repeated) Set(value string) error {
	*r.values = append(*r.values, value)
	return nil
}

func (r repeated) Type() string { return r.kind }
