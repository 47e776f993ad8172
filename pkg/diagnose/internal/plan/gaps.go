package plan

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	usagehistory "github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// recordDataGaps records what the plan could not read or simulate, so that the report can list it. current is the cluster's present size,
// and last is the forecast after the plan's last step.
func (s *search) recordDataGaps(current placement.Size, last *forecast, plan *report.Plan) {
	s.recordUnreadLists()
	if !s.baseline.Simulated {
		return
	}
	if len(s.baseline.Pools) > 0 {
		s.recordKarpenterGaps()
	}
	pricesAdvice := s.recordPriceGap(current)
	if len(s.baseline.cluster.Known.Groups) > 0 {
		s.recordAutoscalerGaps(last, plan)
	}
	s.recordWorkloadGaps()
	s.recordDoubts(slices.Concat(s.baseline.Doubts, last.realDoubts(), s.doubts), current, pricesAdvice)
}

// recordUnreadLists records a gap for each list that the simulation needs and that was not read.
func (s *search) recordUnreadLists() {
	c := s.cluster
	known := &s.baseline.cluster.Known
	for _, list := range []struct {
		name   string
		err    error
		needed bool
	}{{"nodes", c.NodesErr, true}, {"pods", c.PodsErr, true}, {"poddisruptionbudgets", c.PDBsErr, true},
		{"nodeclaims.karpenter.sh", c.ClaimsErr, known.NodeClaimsUnknown}, {"nodepools.karpenter.sh", c.PoolsErr, known.PoolsUnknown}} {
		if file := "cluster/" + list.name + ".json"; list.err != nil && list.needed {
			consequence := "nothing was simulated without the list of all " + list.name
			c.Gaps.AddError(file, list.err, consequence, "list "+list.name)
			c.Gaps.AddFailure(file, report.FailureNotFound, "", consequence, "list "+list.name) // AddError takes an absent file for no gap
		}
	}
}

// recordPriceGap records a gap if some of the current nodes have no price. In any case, it returns the advice on how to supply prices.
func (s *search) recordPriceGap(current placement.Size) (advice string) {
	c := s.cluster
	source := "prices of node groups"
	consequence := "without prices, savings are counted in nodes and CPUs"
	advice = scaledown.PricesHint
	if current.Cost > 0 {
		consequence = "costs leave out " + check.Plural(current.Unpriced, "node") + " without a price"
	}
	if slices.ContainsFunc(s.baseline.Pools, func(p placement.PoolSizes) bool { return p.Now.Unpriced > 0 }) {
		source = scaledown.MetricsFile
		consequence += ", and replacements are not simulated"
		if !scaledown.ProviderOf(c, support.Karpenter).Hosted() {
			advice = "get pods/proxy on Karpenter's controller, or " + advice
		}
	}
	if current.Unpriced > 0 {
		c.Gaps.AddText(source, "no price for "+check.Plural(current.Unpriced, "node"), consequence, advice)
	}
	return advice
}

// recordDoubts records a gap for each reason why a simulation may be inaccurate. It skips missing prices if some of the current nodes have
// none, because that has a gap of its own.
func (s *search) recordDoubts(doubts []placement.Doubt, current placement.Size, pricesAdvice string) {
	for _, d := range doubts {
		consequence := "the plan may keep nodes that can be replaced or deleted: " + string(d.Why)
		fix := ""
		switch {
		case d.Why == placement.DoubtPrices && current.Unpriced > 0:
			continue
		case d.Pod != nil:
			consequence = fmt.Sprintf("nodes with pods like %s/%s were not simulated: %s", d.Pod.Namespace, d.Pod.Name, d.Why)
		case d.Why == placement.DoubtPrices:
			consequence = "the plan may keep nodes that can be replaced or deleted: the nodes' own prices are known, but not those of other instance types"
			fix = pricesAdvice
		case d.Why == placement.DoubtSizes:
			fix = pricesAdvice + " with the columns cpu_cores and memory_gib"
		}
		s.cluster.Gaps.AddText("simulation: "+string(d.Why), "not modelled", consequence, fix)
	}
}

const daemonSetsFile = "cluster/daemonsets.json"

// recordKarpenterGaps notes for the report that the forecast is less reliable if a feature gate is not replayed, the DaemonSets were
// not read or Karpenter is not running.
func (s *search) recordKarpenterGaps() {
	c := s.cluster
	scaledown.RecordUnreplayedGates(c)
	if s.baseline.cluster.Known.DaemonSets == nil {
		c.Gaps.AddText(daemonSetsFile, "not read", "every DaemonSet that has a pod is assumed to run on every node", "list daemonsets")
	}
	if c.KarpenterStopped() {
		c.Gaps.AddText("Karpenter's controller", "no ready pod of it was found", "no Karpenter pod is ready; the forecast assumes that it runs", "")
	}
}

// recordAutoscalerGaps notes for the report what the forecast does not know about Cluster Autoscaler: its flags, its current status, or
// why it keeps some nodes.
func (s *search) recordAutoscalerGaps(last *forecast, plan *report.Plan) {
	c := s.cluster
	a := s.cluster.Autoscaler()
	if !a.FlagsKnown {
		c.Gaps.AddText("Cluster Autoscaler flags", "its command line was not found", "the default flags of Cluster Autoscaler are assumed", "pass --autoscaler-args")
	}
	if a.Stale(c.At) {
		c.Gaps.AddText("current Cluster Autoscaler status", "last updated at "+check.UTC(a.Status.Time), "the forecast assumes that Cluster Autoscaler runs, and its status is out of date", "")
	}
	if slices.ContainsFunc(plan.Kept, func(k report.PlanKept) bool { return k.Reason == report.Reason(placement.Overdue) }) {
		c.Gaps.AddText("simulation: overdue scale-down", "not modelled", "Cluster Autoscaler marked nodes for scale-down long ago and has not removed them, so the plan keeps them: run explain node", "")
	}
	if slices.ContainsFunc(plan.Kept, func(k report.PlanKept) bool { return k.Reason == report.Reason(placement.NotACandidate) }) {
		next := "run explain node"
		if slices.ContainsFunc(last.GroupVerdicts(), func(v *placement.GroupVerdict) bool {
			return !a.FlagsKnown && v.Barred(placement.NotACandidate) && scaledown.PodBlockedByLocalStorage(c, v) != nil
		}) {
			next = "their pods have local storage, so check whether --" + autoscaler.FlagSkipLocalStorage + " is true"
		}
		c.Gaps.AddText("simulation: no candidates", "not modelled", "Cluster Autoscaler reports no candidates although nodes look removable, so the plan keeps them: "+next, "")
	}
}

// recordWorkloadGaps notes for the report which usage data and workload lists could not be read. It skips lists that were not requested,
// because a plan without usage data already says that it assumes the current requests.
func (s *search) recordWorkloadGaps() {
	if s.usage.sizer != nil {
		s.recordHistoryGaps()
	}
	if s.Files != nil { // a check of files lowers no requests
		return
	}
	note := func(list string, err error, costs string) {
		if reason := snapshot.Reason(err); reason != snapshot.ReasonRefused && reason != snapshot.ReasonNotCollected {
			s.cluster.Gaps.AddError("cluster/"+list+".json", err, costs, "list "+list)
		}
	}
	note(kubeletstats.PodMetrics, s.usage.err, "requests were not compared with usage")
	_, err := s.cluster.Snap.Deployments()
	note("deployments", err, "Deployments keep their requests, and it is not known whether an operator owns them")
	_, err = s.cluster.Snap.StatefulSets()
	note("statefulsets", err, "StatefulSets keep their requests, and it is not known whether an operator owns them")
	s.recordKeptSizes()
}

// recordKeptSizes notes why the searched workloads lost sizes that their history may support. The first gap of each source counts.
func (s *search) recordKeptSizes() {
	for _, d := range s.demands.all {
		sizing := s.sizings[d.object]
		if sizing == nil {
			continue
		}
		for _, reason := range sizing.keptBecause {
			if list := sizes.UnreadResource(reason); list != "" {
				s.cluster.Gaps.AddText("lower requests: "+list, "not read", sizes.Describe(reason)+", so requests stay", "list "+list)
			}
		}
		if why := sizing.unconfirmed; why != "" {
			s.cluster.Gaps.AddFailure(usagehistory.Folder, report.FailureUnreadable, why, "the history of "+d.object.String()+" is unconfirmed, so its requests stay: "+why, prometheusAdvice)
		}
	}
	if loss := s.averted; !loss.IsEmpty() {
		s.cluster.Gaps.AddText("lower requests: "+loss.What(), "not offered", "lower requests would free a node with "+loss.What()+". "+loss.Advice()+", and plan again", "")
	}
}

const prometheusAdvice = "a Prometheus that can be read: --prometheus URL"

// recordHistoryGaps notes a history that is incomplete, that a server failed to give, or that was asked for and not read.
func (s *search) recordHistoryGaps() {
	const costs = "without a complete history from Prometheus, requests stay"
	sizer := s.usage.sizer
	history := sizer.History
	if history == nil && (s.Since > 0 || sizer.Failed()) {
		s.cluster.Gaps.AddError(usagehistory.File, sizer.Err, costs, prometheusAdvice)
		s.cluster.Gaps.AddFailure(usagehistory.File, report.FailureNotFound, "", costs, prometheusAdvice)
	}
	if history == nil {
		return
	}
	if i := slices.IndexFunc(history.Workloads, func(w usagehistory.Workload) bool { return w.Unread != "" }); i >= 0 {
		s.cluster.Gaps.AddFailure(usagehistory.Folder, report.FailureUnreadable, history.Workloads[i].Unread, costs, prometheusAdvice)
	}
}
