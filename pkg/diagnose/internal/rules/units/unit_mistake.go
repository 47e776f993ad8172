package units

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/typos"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(unitMistake, report.UnitMistake) }

// unitMistake reports the mistyped quantities of each container, of the pod's own resources and of each volume.
func unitMistake(pod *facts.Pod) (found []check.Finding) {
	if pod.Ended() {
		return nil
	}
	for rest := typos.Of(pod); len(rest) > 0; {
		end := slices.IndexFunc(rest, func(typo typos.Typo) bool {
			return typo.Container != rest[0].Container || typo.Volume != rest[0].Volume
		})
		if end < 0 {
			end = len(rest)
		}
		found = append(found, mistakeFinding(pod, rest[:end]))
		rest = rest[end:]
	}
	return found
}

func mistakeFinding(pod *facts.Pod, all []typos.Typo) check.Finding {
	first := all[0]
	who := "The pod"
	if first.Container != "" {
		who = "Container " + first.Container
	}
	f := check.NewFinding(report.UnitMistake, first.Confidence, pod.Subject(first.Container), "")
	f.ShortFix = "correct " + first.Name()
	f.Headline = fmt.Sprintf("%s: %s is %s", first.Name(), first.Written(), first.Is)
	for _, typo := range all {
		text := fmt.Sprintf("%s has %s %q: %s", who, typo.Name(), typo.Written(), typo.Is)
		if !typo.Meant.IsZero() {
			text += fmt.Sprintf("; the intended value is probably %q", typo.Intended())
		}
		f.Summary = check.Sentences(f.Summary, text+".")
		f.Cap(typo.Confidence)
		f.Because = append(f.Because, pod.PodField(typo.Field, typo.Value.String(), typo.Is))
		f.Because = append(f.Because, typo.Beside...)
	}
	f.Remedies = []check.Remedy{diagnosis.CorrectUnits(pod, all)}
	return f
}
