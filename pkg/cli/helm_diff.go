package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/helmdiff"
	"github.com/noderes/kubectl-noderes/pkg/render"
)

func newCmdHelmDiff(streams genericiooptions.IOStreams) *cobra.Command {
	return &cobra.Command{
		Use:   "helm-diff",
		Short: "Show what a Helm upgrade would change, without showing credentials",
		Long: templates.LongDesc(`
			Compare the manifest of a release with a dry run of its upgrade. Standard input is the output
			of helm get manifest, followed by that of helm upgrade --dry-run=server -o json.

			Every changed field is listed. Its values are shown only if they are known to be harmless,
			such as images, requests, limits and heap sizes.

			A fix for a Helm release prints the whole command.`),
		Example: templates.Examples(`
			(helm get manifest web && helm upgrade web ./chart -f values.yaml --dry-run=server -o json) | kubectl noderes helm-diff`),
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(*cobra.Command, []string) error {
			if printers.IsTerminal(streams.In) {
				return errors.New("helm-diff reads standard input: see kubectl noderes helm-diff --help")
			}
			preview, err := helmdiff.Read(streams.In)
			if err != nil {
				return err
			}
			_, err = io.WriteString(streams.Out, formatHelmDiff(preview))
			return err
		},
	}
}

// formatHelmDiff lists the objects and fields that a Helm upgrade would change, and the hooks that it would run.
func formatHelmDiff(p helmdiff.Preview) string {
	var b strings.Builder
	line := func(format string, args ...any) { b.WriteString(render.Escape(fmt.Sprintf(format, args...)) + "\n") }
	if len(p.Objects) == 0 {
		line("The upgrade changes no object.")
	}
	for _, o := range p.Objects {
		line("%s: %s", o.Title, o.Action)
		for _, f := range o.Fields {
			line("  %s: %s", f.Path, describeHelmField(f))
		}
	}
	for _, hook := range p.Hooks {
		line("%s: runs as a hook of the upgrade", hook)
	}
	return b.String()
}

func describeHelmField(field helmdiff.Field) string {
	switch field.Shows {
	case helmdiff.Values:
		return field.Old + " -> " + field.New
	case helmdiff.Settings:
		return field.Old + " -> " + field.New + " (only sizing settings shown)"
	case helmdiff.Order:
		return "the order of its items changes"
	}
	return "changes, values not shown"
}
