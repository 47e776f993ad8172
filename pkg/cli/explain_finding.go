package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/docs/findings"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func newCmdExplainFinding(o *explainOptions) *cobra.Command {
	return &cobra.Command{
		Use:     "finding [CODE... | REASON... | ALERT... | WORD...]",
		Aliases: []string{"findings"},
		Short:   "Describe a finding code, a Kubernetes reason or an alert",
		Long: templates.LongDesc(`
			Every report ends with the code of its finding. For a code, the command prints its meaning and
			its fix. -o wide prints the whole page, which also covers confidence and similar findings.

			For a Kubernetes reason, such as OOMKilled or DisruptionBlocked, the command lists the
			codes that can explain it. For a common Prometheus alert, such as CPUThrottlingHigh or
			KubePodCrashLooping, it prints the command to run. For any other word, such as oom, throttled
			or 137, it lists the codes that have the word in their name or meaning.`),
		Example: templates.Examples(`
			# Describe a code
			kubectl noderes explain finding cpu-quota-throttled

			# List the possible causes of a status
			kubectl noderes explain finding OOMKilled

			# What do I run for this alert?
			kubectl noderes explain finding KubePodCrashLooping

			# List all codes
			kubectl noderes explain finding`),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return slices.Concat(findingCodes(), report.KubernetesReasons(), alertNames()), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return listFindings(o.Out, report.Catalogue())
			}
			return explainFindings(o.IOStreams, args, o.output)
		},
	}
}

// explainFindings prints the documentation for each word, which is a finding code, a Kubernetes reason, an alert name or a search term.
// It continues after an unknown word, and returns the errors for all unknown words at the end.
func explainFindings(streams genericiooptions.IOStreams, words []string, format string) error {
	var errs []error
	printedBefore := false
	for _, word := range words {
		word = strings.TrimPrefix(word, "finding/")
		code := strings.ToLower(word)
		page := ""
		isCode := false
		if _, known := report.Lookup(report.Code(code)); known {
			page, isCode = findings.Page(code)
		}
		entries := report.Explaining(word)
		if len(entries) == 0 {
			entries = searchFindings(word)
		}
		alert, alertName, isAlert := findAlert(word)
		if !isCode && !isAlert && len(entries) == 0 {
			errs = append(errs, errUnknownFinding(word))
			continue
		}
		if printedBefore {
			fmt.Fprintln(streams.Out)
		}
		printedBefore = true
		var err error
		switch {
		case isCode:
			err = writeFindingPage(streams.Out, code, page, format)
		case isAlert:
			err = alert.write(streams.Out, alertName)
		default:
			err = listFindings(streams.Out, entries)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(errs...)
}

// searchFindings returns the entries whose code or meaning has each word of a query, in any inflection.
func searchFindings(query string) []report.Entry {
	wanted := strings.Fields(strings.ToLower(query))
	return slices.DeleteFunc(slices.Clone(report.Catalogue()), func(e report.Entry) bool {
		text := string(e.Code) + " " + e.Title
		if slices.Contains(strings.Fields(e.Reasons), "OOMKilled") { // kubectl shows this exit code beside that reason
			text += " exit code 137"
		}
		words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
		isMissing := func(term string) bool {
			return !slices.ContainsFunc(words, func(word string) bool { return stem(word) == stem(term) })
		}
		return len(wanted) == 0 || slices.ContainsFunc(wanted, isMissing)
	})
}

var inflection = lazyregexp.New(`^(\pL{3,}?)(?:ing|ed|es|ions?|e|s)$`)

// stem makes throttled, throttling and throttle equal.
func stem(word string) string { return inflection().ReplaceAllString(word, "$1") }

// errUnknownFinding returns the error for a word that is no finding code, reason or alert name, with the closest matches.
func errUnknownFinding(word string) error {
	err := fmt.Errorf("no finding has the code or reason %q", word)
	near := slices.Concat(workload.Nearest(findingCodes(), strings.ToLower(word)), workload.Nearest(report.KubernetesReasons(), word), workload.Nearest(alertNames(), word))
	if len(near) > 0 {
		return fmt.Errorf("%w; nearest: %s", err, strings.Join(near, ", "))
	}
	return err
}

// writeFindingPage prints the documentation page of a finding code: a summary in the default output format, or else the whole page.
func writeFindingPage(w io.Writer, code, page, format string) error {
	page = strings.Replace(page, " · ", ", ", 1)
	style := render.Style{Width: helpWidth(w)}
	if plainFormat(format) != formatText {
		return render.ManualPage(w, page, style)
	}
	summary, fixIsCut := findingSummary(page)
	if err := render.ManualPage(w, summary, style); err != nil {
		return err
	}
	rest := "For the whole page, run:"
	if fixIsCut {
		rest = "For the whole page, with the rest of the fix, run:"
	}
	_, err := fmt.Fprintf(w, "\n%s  %s\n", wrapText("", "", rest, style.Width), change.Plugin("explain", "finding", code, "-o", formatWide))
	return err
}

// listFindings prints a table of finding codes and their meanings. Rows are wrapped only on a terminal.
func listFindings(w io.Writer, entries []report.Entry) error {
	rows := [][2]string{{"CODE", "MEANING"}}
	for _, e := range entries {
		rows = append(rows, [2]string{string(e.Code), e.Title})
	}
	_, err := fmt.Fprintf(w, "%s\n%s", formatTwoColumns(rows, terminalWidth(w)), wrapText("", "", "For details, run: "+commandName+" explain finding CODE", helpWidth(w)))
	return err
}

func findingCodes() []string {
	var codes []string
	for _, e := range report.Catalogue() {
		codes = append(codes, string(e.Code))
	}
	return codes
}
