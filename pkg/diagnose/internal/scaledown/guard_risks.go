package scaledown

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file turns the pods at risk into the harm of a fix, or into the step that protects them.

// Danger is how a change puts a pod at risk.
type Danger int

const (
	// Replaced pods get a successor.
	Replaced Danger = iota
	// Deleted pods go by a command, alone or with their node.
	Deleted
	// Unprotected pods lose what has kept them from eviction.
	Unprotected
	// Exposed pods have no protection, and an autoscaler can now remove their node.
	Exposed
)

// PodAtRisk is a loss that a change can cause.
type PodAtRisk struct {
	drains.Loss
	Danger Danger
	// IsLatent is set if something else still keeps the node. Fixes count it, because a patch may join the fix of that too.
	IsLatent bool
	// IsDoubtful is set for the harm of giving up [drains.UnknownFiles] for good. It fails no gate.
	IsDoubtful bool

	// node is that of an exposed pod. needsNodeAnnotation is set if no annotation of the pod would keep it.
	node                string
	isOfKarpenter       bool
	needsNodeAnnotation bool
}

// PodsAtRisk are the losses of one change.
type PodsAtRisk []PodAtRisk

// AtRiskOf gives losses their danger.
func AtRiskOf(danger Danger, losses []drains.Loss) (risks PodsAtRisk) {
	for _, loss := range losses {
		risks = append(risks, PodAtRisk{Loss: loss, Danger: danger})
	}
	return risks
}

// Where returns the risks for which keep holds.
func (risks PodsAtRisk) Where(keep func(PodAtRisk) bool) PodsAtRisk {
	return slices.DeleteFunc(slices.Clone(risks), func(risk PodAtRisk) bool { return !keep(risk) })
}

// Harmful leaves out the risks that are only worth a warning.
func (risks PodsAtRisk) Harmful() PodsAtRisk {
	return risks.Where(func(risk PodAtRisk) bool { return risk.Harm != "" })
}

// With returns the risks of one harm.
func (risks PodsAtRisk) With(harm report.FixHarm) PodsAtRisk {
	return risks.Where(func(risk PodAtRisk) bool { return risk.Harm == harm })
}

// UnavoidableHarm returns a harm that no protection averts, or "".
func (risks PodsAtRisk) UnavoidableHarm() report.FixHarm {
	for _, risk := range risks {
		if risk.Harm != "" && risk.Danger != Exposed {
			return risk.Harm
		}
	}
	return ""
}

// Names returns the workloads, sorted.
func (risks PodsAtRisk) Names() []string { return risks.texts(PodAtRisk.Name) }

// Volumes names the volumes, such as "emptyDir data".
func (risks PodsAtRisk) Volumes() string { return check.JoinFirstFew(risks.texts(PodAtRisk.What)) }

func (risks PodsAtRisk) texts(of func(PodAtRisk) string) (texts []string) {
	for _, risk := range risks {
		texts = append(texts, of(risk))
	}
	return sortedUnique(texts)
}

func (risks PodsAtRisk) describeData() string {
	return check.JoinFirstFew(risks.Names()) + " (" + risks.Volumes() + ")"
}

// addTo returns a fix with the harm and the warnings of the risks.
func (risks PodsAtRisk) addTo(r check.Remedy) check.Remedy {
	// A rule words the cost of a deletion, or of an annotation, in its own terms.
	isWorded := r.Cautions.Has(report.CautionDataLoss) && !slices.ContainsFunc(risks.Harmful(), func(risk PodAtRisk) bool { return risk.Danger == Exposed })
	if bare := risks.With(report.HarmDeletesPod); len(bare) > 0 {
		r = bare.addHarm(r, isWorded, "Nothing recreates "+check.JoinFirstFew(bare.Names())+".",
			"Run each pod that nothing recreates under a controller, or decide that it may be lost.")
	}
	if stores := risks.With(report.HarmDeletesData); len(stores) > 0 {
		place := "a PersistentVolume"
		if slices.ContainsFunc(stores, func(risk PodAtRisk) bool { return risk.OfClaim }) {
			place = "a volume that outlives its node"
		}
		verb := "That deletes"
		if stores[0].Danger >= Unprotected {
			verb = "An eviction then deletes"
		}
		r = stores.addHarm(r, isWorded, verb+" the local data of "+stores.describeData()+".",
			"Move the local data of "+check.JoinFirstFew(stores.Names())+" to "+place+", or decide that it may be lost.")
	}
	if len(risks.Harmful()) == 0 {
		r.Cautions = r.Cautions.And(risks.Warnings())
	} else if len(r.Settings) > 0 && !r.Alternative { // an alternative is shown without its changes
		r.Summary = check.Sentences(r.Summary, "Set "+check.Join(argumentsOf(r.Settings))+".")
	}
	return r
}

func argumentsOf(settings []report.Setting) (arguments []string) {
	for _, setting := range settings {
		arguments = append(arguments, setting.Argument)
	}
	return arguments
}

// addHarm gives a fix the harm that the risks share. A deletion gets no decision of its own, so that an alternative may take its place.
func (risks PodsAtRisk) addHarm(r check.Remedy, isWorded bool, warning, decision string) check.Remedy {
	r.Harm = cmp.Or(r.Harm, risks[0].Harm)
	if !isWorded {
		r.Cautions = r.Cautions.And(report.WarnOfHarm(risks[0].Harm, report.CautionDataLoss, warning))
	}
	if !r.Alternative && slices.ContainsFunc(risks, func(risk PodAtRisk) bool { return risk.Danger != Deleted }) {
		r.Decision = cmp.Or(r.Decision, decision)
	}
	return r
}

// Warnings name the losses that keep no fix from leading.
func (risks PodsAtRisk) Warnings() (warnings report.Cautions) {
	risks = risks.With("")
	if files := risks.Where(func(risk PodAtRisk) bool { return risk.Volume != nil }); len(files) > 0 {
		owners := ""
		if slices.ContainsFunc(files, func(risk PodAtRisk) bool { return risk.Danger != Replaced }) || len(files.Names()) > 1 {
			owners = " of " + check.JoinFirstFew(files.Names())
		}
		warnings = warnings.Warn(report.CautionRollout, "A new pod"+owners+" lacks the files in "+files.Volumes()+".")
	}
	if runs := risks.Where(func(risk PodAtRisk) bool { return risk.Volume == nil }); len(runs) > 0 {
		warnings = warnings.Warn(report.CautionRestart, "An eviction ends the work of "+check.JoinFirstFew(runs.Names())+", which nothing recreates.")
	}
	return warnings
}

// canBeProtected reports whether annotations would avert all harm. They must not keep the node that a fix is meant to free.
func (risks PodsAtRisk) canBeProtected(subject report.Subject) bool {
	harmful := risks.Harmful()
	return len(harmful) > 0 && !slices.ContainsFunc(harmful, func(risk PodAtRisk) bool {
		return risk.Danger != Exposed || (subject.Kind == "Node" && subject.Name == risk.node)
	})
}

// protect returns a fix that first gives the pods, or their nodes, the annotation of their autoscaler. That restarts nothing.
func (risks PodsAtRisk) protect(r check.Remedy) check.Remedy {
	limits := []string{"A node that replaces it lacks the annotation"}
	if slices.ContainsFunc(risks, func(risk PodAtRisk) bool { return !risk.needsNodeAnnotation }) {
		limits[0] = "A recreated pod lacks the annotation"
	}
	if slices.ContainsFunc(risks, func(risk PodAtRisk) bool { return risk.isOfKarpenter }) {
		limits = append(limits, "it also holds back drift")
	}
	r.Summary = check.Sentences("First protect "+check.JoinFirstFew(risks.Names())+" from eviction.", r.Summary)
	r.Steps = risks.protectingSteps().Then(r.Steps)
	r.Warn(report.CautionPrecondition, "Unprotected, "+risks.describeLoss()+" can be lost. "+strings.Join(limits, ", and ")+".")
	return r
}

func (risks PodsAtRisk) describeLoss() string {
	var losses []string
	if bare := risks.With(report.HarmDeletesPod).Names(); len(bare) > 0 {
		losses = append(losses, check.Noun(len(bare), "pod")+" "+check.JoinFirstFew(bare))
	}
	if stores := risks.With(report.HarmDeletesData); len(stores) > 0 {
		losses = append(losses, "the data of "+stores.describeData())
	}
	return check.Join(losses)
}

func (risks PodsAtRisk) protectingSteps() (steps change.Steps) {
	type command struct{ namespace, key, value string }
	pods := map[command][]string{}
	nodes := map[string]string{} // the key of each node's annotation
	for _, risk := range risks {
		switch {
		case risk.needsNodeAnnotation && risk.isOfKarpenter:
			nodes[risk.node] = karpenter.DoNotDisruptAnnotation
		case risk.needsNodeAnnotation:
			nodes[risk.node] = autoscaler.ScaleDownDisabled
		default:
			annotate := command{risk.Pod.Namespace, autoscaler.SafeToEvict, "false"}
			if risk.isOfKarpenter {
				annotate = command{risk.Pod.Namespace, karpenter.DoNotDisruptAnnotation, "true"}
			}
			pods[annotate] = append(pods[annotate], risk.Pod.Name)
		}
	}
	inOrder := func(left, right command) int {
		return cmp.Or(cmp.Compare(left.namespace, right.namespace), cmp.Compare(left.key, right.key))
	}
	for _, annotate := range slices.SortedFunc(maps.Keys(pods), inOrder) {
		steps = steps.Then(change.AnnotatePods(annotate.namespace, sortedUnique(pods[annotate]), annotate.key, annotate.value).Protecting())
	}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		steps = steps.Then(change.Annotate(change.Node(node), nodes[node], "true").Protecting())
	}
	return steps
}
