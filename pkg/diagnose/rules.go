package diagnose

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/admission"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/coverage"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/cpu"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/drain"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/evictions"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/lifecycle"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/memory"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/nodes"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/pids"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/placement"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/removed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/revert"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/units"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// The rules of all themes. Their order does not matter, because findings are sorted.
var (
	podRules = slices.Concat(coverage.PodRules, cpu.PodRules, memory.PodRules, termination.PodRules, removed.PodRules, units.PodRules, evictions.PodRules,
		pids.PodRules, lifecycle.PodRules, placement.PodRules, kubelet.PodRules, admission.PodRules, drain.PodRules)
	nodeRules = slices.Concat(coverage.NodeRules, cpu.NodeRules, memory.NodeRules, evictions.NodeRules, pids.NodeRules,
		kubelet.NodeRules, nodes.NodeRules, removed.NodeRules, placement.NodeRules, admission.NodeRules)
)

// The rules that read other findings, in the order to apply them.
var (
	// presentCombiners complete what is known of a pod now, and podCombiners see its history too.
	presentCombiners = []check.Combiner[*facts.Pod]{coverage.WeighCgroupV1, lifecycle.StillWaiting, coverage.EvidenceMissing, {Combine: onlyContainer}, cpu.UnmeasuredQuota}
	podCombiners     = []check.Combiner[*facts.Pod]{{Combine: markFinished}, cpu.RecheckAllClear, coverage.PodUsage, coverage.NodePressure, memory.ShowPossibleOOMKill, termination.SlowedStart, evictions.SizeAfterEvictions, evictions.FullNode, revert.CuredCronJob, {Combine: setStatusTitles}, admission.InWorkload}
	nodeCombiners    = []check.Combiner[*facts.Node]{nodes.Healthy, nodes.UnreachableAfterOOM, coverage.NodeUsage}
)

// simulator answers whatif and --set.
var simulator = admission.Simulator{Start: kubelet.StartRules, Cores: kubelet.CoreRules, Placement: placement.PodRules}

// applyOnly runs the rules that can report a wanted code.
func applyOnly[S any](rules []check.Rule[S], subject S, wanted func(report.Code) bool) []check.Finding {
	return check.Apply(slices.DeleteFunc(slices.Clone(rules), func(r check.Rule[S]) bool { return !slices.ContainsFunc(r.Codes, wanted) }), subject)
}

// questionOf is the question for findings that are already known.
func questionOf(s *snapshot.Snapshot, found []check.Finding) check.Question {
	return check.Question{
		Run:        func() []check.Finding { return found },
		CheckFixes: func(findings []check.Finding) { finalizeFixes(s, findings) },
	}
}
