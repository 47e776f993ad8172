package lifecycle

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// poolWaitOf returns what Karpenter does for a pod.
func poolWaitOf(pod *facts.Pod) supply.PoolWait { return supply.WaitOf(pod.Snap, pod.Object, pod.At) }

// chosenPools returns the NodePools that a pod waits for, the closest to a launch first. There are none if a node group of Cluster
// Autoscaler may be meant instead.
func chosenPools(pod *facts.Pod) []supply.Fit {
	fits := poolWaitOf(pod).Fits
	if len(fits) > 0 && !fits[0].Suits() && hasAutoscaler(pod) {
		return nil
	}
	return fits
}

// explainPools explains what stops the NodePools that a pod waits for. It returns false if one has no known obstacle.
func explainPools(pod *facts.Pod) (explanation, bool) {
	fits := slices.Clone(chosenPools(pod))
	if len(fits) == 0 || fits[0].OK() {
		return explanation{}, false
	}
	// A limit leads among several pools, because its fix has a command.
	hold := scaledown.LimitHoldOn(pod.Snap, pod.Object, pod.At)
	if i := slices.IndexFunc(fits, func(fit supply.Fit) bool { return hold != nil && fit.Pool.Name == hold.Pool.Name }); i > 0 {
		fits = slices.Concat(fits[i:i+1], fits[:i], fits[i+1:])
	}
	fit := fits[0]
	cause := diagnosis.PoolCauseOf(fit, pod.Object)
	e := explanationOf(cause.Cause)
	e.key = strings.TrimSuffix(poolNames(fits)+":"+cause.Key, ":")
	e.headline = poolHeadline(fit, cause.Headline)
	e.figures = cause.Figures
	e.because = cause.Because
	e.replacesMessage = !fit.Has(supply.PoolAffinity)
	if hold != nil {
		usage, because := hold.Usage()
		e.figures = []report.Figure{report.FigureCause.Row(usage)}
		e.because = because
		e.remedy = hold.Fix()
		e.shortFix = e.remedy.Short
	}
	if taints := tolerableTaints(pod, fit, cause); len(taints) > 0 {
		if typed, ok := fix.Tolerate(pod, taints, check.Remedy{Summary: "Tolerate the " + check.Noun(len(taints), "taint") + "."}); ok {
			e.remedy = typed
			if fit.SizeUnknown {
				e.confidence = report.Likely
				e.remedy.Cautions = report.Warn(report.CautionPrecondition, "Check first that one of the pool's instance types holds the pod. No node shows their size.").And(typed.Cautions)
			}
		}
	}
	if len(fits) > 1 {
		return withOtherPools(pod, fits, e), true
	}
	if further := fit.Without(fit.Obstacles[0].Kind, supply.PoolRejects); !further.OK() {
		e.figures = append(e.figures, report.FigureNote.Row(check.Truncate("the pool also "+further.Obstacles[0].String(), maxReasonLength/2)))
	}
	if pod.Snap.Partial("cluster/nodepools.karpenter.sh.json") != nil {
		e.confidence = report.Likely
	}
	return e, true
}

// tolerableTaints returns the taints for [fix.Tolerate]. Those that the template tolerates already count whatever else stops the pool.
func tolerableTaints(pod *facts.Pod, fit supply.Fit, cause diagnosis.PoolCause) []corev1.Taint {
	taints := fit.Obstacles[0].Taints
	owner := pod.Workload()
	if owner == nil || owner.Spec == nil || slices.ContainsFunc(taints, func(taint corev1.Taint) bool { return !supply.Tolerates(owner.Spec, taint) }) {
		return cause.Tolerable
	}
	return taints
}

func poolNames(fits []supply.Fit) string {
	var names []string
	for _, fit := range fits {
		names = append(names, fit.Pool.Name)
	}
	slices.Sort(names)
	return strings.Join(names, ",")
}

// poolHeadline also says why the pod is meant for the pool, if there is room. obstacle follows the name of the pool.
func poolHeadline(fit supply.Fit, obstacle string) string {
	title := "NodePool " + fit.Pool.Name
	offer := ""
	switch choice := fit.Choice; {
	case strings.HasSuffix(string(choice.Device), "/gpu"):
		offer = "GPUs"
	case choice.Device != "":
		offer = string(choice.Device)
	case choice.Label != "":
		offer = "the label " + choice.Label
	}
	both := fmt.Sprintf("%s has %s, but %s", title, offer, obstacle)
	if fit.Obstacles[0].Kind == supply.PoolTaint {
		both = fmt.Sprintf("%s has %s, but the pod does not tolerate its taint", title, offer)
	}
	if offer != "" && len(both) <= check.LongestHeadline {
		return both
	}
	if fit.Obstacles[0].Kind == supply.PoolTaint {
		return title + " has a taint that the pod does not tolerate"
	}
	return title + " " + obstacle
}

// withOtherPools gives each pool a row. The fix stays that of the first.
func withOtherPools(pod *facts.Pod, fits []supply.Fit, e explanation) explanation {
	e.headline = fmt.Sprintf("none of the %d NodePools that it may be meant for launches a node", len(fits))
	e.confidence = report.Likely
	details := e.figures
	e.figures = nil
	for i, fit := range fits[:min(len(fits), maxFigures)] {
		cause := diagnosis.PoolCauseOf(fit, pod.Object)
		text := "NodePool " + fit.Pool.Name + " " + cause.Headline
		if i == 0 && len(details) > 0 {
			text += ": " + details[0].Text
		} else if fit.Obstacles[0].Message != "" && len(cause.Figures) > 0 {
			text += ": " + cause.Figures[0].Text
		}
		if further := fit.Without(fit.Obstacles[0].Kind, supply.PoolRejects); fit.Choice.IsAskedFor && !further.OK() {
			text += "; it also " + further.Obstacles[0].String()
		}
		if more := len(fits) - maxFigures; i == maxFigures-1 && more > 0 {
			text += "; " + check.Plural(more, "more pool")
		}
		row := report.Figure{Name: "nodepool", Label: screen.Detail, Text: text}
		if i == 0 {
			row = report.FigureCause.Row(text)
		} else {
			e.because = slices.Concat(e.because, cause.Because)
		}
		e.figures = append(e.figures, row)
	}
	return e
}
