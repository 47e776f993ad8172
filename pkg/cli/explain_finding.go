package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/docs/findings"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func newCmdExplainFinding(streams genericiooptions.IOStreams) *cobra.Command {
	return &cobra.Command{
		Use:     "finding [CODE... | REASON...]",
		Aliases: []string{"findings"},
		Short:   "Describe a finding code, or list the codes behind a reason",
		Long: templates.LongDesc(`
			Every report ends with the code of its finding. The page of a code describes the cause,
			how the plugin detects it, and how to fix it. The pages are built into the plugin.

			For a Kubernetes reason, such as OOMKilled or DisruptionBlocked, the command lists the
			codes that can explain it.`),
		Example: templates.Examples(`
			# Describe a code
			kubectl noderes explain finding cpu-quota-throttled

			# List the possible causes of a status
			kubectl noderes explain finding OOMKilled

			# List all codes
			kubectl noderes explain finding`),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return append(findingCodes(), report.KubernetesReasons()...), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return listFindings(streams.Out, report.Catalogue())
			}
			return explainFindings(streams, args)
		},
	}
}

// explainFindings writes the page of each code. It continues after an unknown code.
func explainFindings(streams genericiooptions.IOStreams, codes []string) error {
	var errs []error
	for i, word := range codes {
		word = strings.TrimPrefix(word, "finding/")
		code := strings.ToLower(word)
		page, ok := "", false
		if _, known := report.Lookup(report.Code(code)); known {
			page, ok = findings.Page(code)
		}
		entries := report.Explaining(word)
		if !ok && len(entries) == 0 {
			err := fmt.Errorf("no finding has the code or reason %q", word)
			if near := append(workload.Nearest(findingCodes(), code), workload.Nearest(report.KubernetesReasons(), word)...); len(near) > 0 {
				err = fmt.Errorf("%w; nearest: %s", err, strings.Join(near, ", "))
			}
			errs = append(errs, err)
			continue
		}
		if i > 0 {
			fmt.Fprintln(streams.Out)
		}
		var err error
		if ok {
			err = render.ManualPage(streams.Out, strings.Replace(page, " · ", ", ", 1), render.Style{Width: helpWidth(streams.Out)})
		} else {
			err = listFindings(streams.Out, entries)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(errs...)
}

// listFindings writes a row for each code, wrapped on a terminal only.
func listFindings(w io.Writer, entries []report.Entry) error {
	rows := [][2]string{{"CODE", "MEANING"}}
	for _, e := range entries {
		rows = append(rows, [2]string{string(e.Code), e.Title})
	}
	_, err := fmt.Fprintf(w, "%s\n%s", twoColumns(rows, terminalWidth(w)), fill("", "", "For details, run: "+commandName+" explain finding CODE", helpWidth(w)))
	return err
}

func findingCodes() []string {
	var codes []string
	for _, e := range report.Catalogue() {
		codes = append(codes, string(e.Code))
	}
	return codes
}
