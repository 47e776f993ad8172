package admission

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// predictedCodes are the codes that [whatIf.predictedFindings] can return.
var predictedCodes = []report.Code{report.SMTSiblingShared, report.IsolatedCPUsInSet, report.NUMASplit, report.UncoreCacheSplit, report.MemoryRemote}

// predictedFindings runs the placement rules on the CPUs and memory that the pod would get.
func (w *whatIf) predictedFindings(t trial, world world) []check.Finding {
	if t.admissionReplay == nil || t.from.Config.Kubelet.CPUManagerPolicy != "static" {
		return nil
	}
	pod := w.changed.managers.PodAfterAdmission(w.pod, t.node.CPU.State, t.node.Memory.State)
	var out []check.Finding
	for _, rule := range w.rules.predictingRules() {
		out = append(out, rule.Find(pod)...)
	}
	confidence, _ := w.confidence(t, world)
	for i := range out {
		podOf(pod).markPredicted(&out[i])
		out[i].Cap(confidence)
	}
	return out
}

// markPredicted rewords a placement finding as a prediction: its evidence is in no checkpoint, and there is no pod to edit yet.
func (p *podView) markPredicted(f *check.Finding) {
	f.Summary = "With the predicted placement: " + strings.ToLower(f.Summary[:1]) + f.Summary[1:]
	for i := range f.Because {
		e := &f.Because[i]
		switch {
		case strings.HasPrefix(e.Field, "entries["+p.UID+"]"):
			e.Field = "replayed entry" + strings.TrimPrefix(e.Field, "entries["+p.UID+"]")
			e.Means = "the allocation that the replay predicts from the current state"
		case e.Field == "defaultCpuSet":
			e.Field = "replayed defaultCpuSet"
			e.Means = "the shared pool after the pod's admission"
		}
	}
	if slices.ContainsFunc(f.Remedies, actsOnPod) {
		f.Remedies = append([]check.Remedy{{Action: report.ActionNext, Summary: "Try other nodes. This one has no better placement now."}, check.Instead("Wait until this node has more free capacity.")}, slices.DeleteFunc(f.Remedies, actsOnPod)...)
	}
}

// actsOnPod reports whether a remedy is more than advice, and does not change the kubelet's configuration.
func actsOnPod(r check.Remedy) bool { return !check.IsAdvice(r) && !check.ChangesKubelet(r) }

// predictingRules returns the rules that report [predictedCodes].
func (sim Simulator) predictingRules() []check.Rule[*facts.Pod] {
	return slices.DeleteFunc(slices.Clone(sim.Placement), func(rule check.Rule[*facts.Pod]) bool {
		return !slices.ContainsFunc(rule.Codes, func(code report.Code) bool { return slices.Contains(predictedCodes, code) })
	})
}
