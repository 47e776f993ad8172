// Package plan forecasts where NodePools and node groups settle, and searches for the few changes that free the most nodes. Every figure
// comes from the simulator in pkg/disruption/placement, run on the cluster with the plan's own edits applied.
//
// Start at [Make]. fix*.go has the changes that a plan may make, search.go chooses among them, and files.go tries the user's own.
package plan

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/managed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Options say what to plan.
type Options struct {
	// NodePools, or node groups, limit the search to what blocks their nodes; none is all. The whole cluster is always simulated.
	NodePools []string
	// Files are tried instead of a search.
	Files *Files
	// Since and Until limit the history by whose peaks requests are lowered. Zero values take all that the snapshot has.
	Since time.Duration
	Until time.Time
	// Windows are the schedules of the budgets to open where windows cover all times. By default the shortest is opened.
	Windows []string
	// Progress is called after each simulation with their number. An error ends the search and is returned.
	Progress func(simulations int) error
}

// Make plans, and notes in the cluster's gaps what narrows the plan.
func Make(c *scaledown.Cluster, rules Rules, o Options) (*report.Plan, error) {
	if err := checkWindows(c.Karpenter.Pools, o.Windows); err != nil {
		return nil, err
	}
	s := newSearch(c, o, 0)
	s.rules = rules
	now := s.start.now()
	out := &report.Plan{Now: scaledown.SizeOf(now), Steps: []report.PlanStep{}}
	last := s.start
	if s.start.Simulated {
		out.Settled = new(scaledown.SizeOf(s.start.size))
		var err error
		if o.Files != nil {
			last, err = s.tryFiles(out)
		} else {
			last = s.propose(out)
			s.noteLeftOut(last)
		}
		if err != nil {
			return nil, err
		}
		if whole := s.measure(s.start.size); last != s.start {
			if out.Saves = new(scaledown.Saving(s.start.size, last.size)); whole > 0 {
				out.SavesShare = new(math.Round(s.saving(s.start, last)/whole*1e4)/1e4 + 0)
			}
		}
		out.Kept = s.kept(last)
		out.Estimated = s.start.estimated() || last.estimated()
	}
	out.Pools = pools(s.start, last)
	s.noteGaps(now, last, out)
	if s.start.Simulated && o.Files == nil {
		out.Later = s.later() // last, for it moves the start's clock
	}
	out.Bounded = s.bounded
	return out, s.err
}

func newSearch(c *scaledown.Cluster, o Options, settleLimit int) *search {
	s := &search{Options: o, facts: c, settleLimit: settleLimit, sizingOf: map[*proposal]*sizing{}, workloads: readWorkloads(c.Snap), protected: map[types.NamespacedName]*corev1.Pod{}, podsOf: map[string][]*corev1.Pod{}}
	w := world{scaledown.OverlayOf(c)}
	w.addGroups(c)
	s.large, s.limit = len(w.Cluster.Nodes) > largeCluster, max(maxEffort, effortPerPod*len(c.Pods))
	for pod := range w.Pods {
		if _, has := pod.Annotations[karpenter.DoNotDisruptAnnotation]; has {
			s.protected[types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}] = pod
		}
		if ref, ok := workload.Of(&pod.ObjectMeta); ok {
			s.podsOf[workloadName(ref)] = append(s.podsOf[workloadName(ref)], pod)
		}
	}
	s.start = s.settle(w)
	now := s.start.now()
	s.measure = scaledown.Measure(now)
	average := s.measure(now) / float64(max(now.Nodes, 1))
	s.least = max(average/10, 1e-6)
	s.minStepSaving = max(s.least, min(s.measure(now)/400, average*0.9))
	return s
}

// now is the size before anything is simulated.
func (o *outcome) now() (sum placement.Size) {
	for _, pool := range slices.Concat(o.Pools, o.Groups) {
		sum = sum.Plus(pool.Now)
	}
	return sum
}

// propose fills in the steps and returns where they lead.
func (s *search) propose(out *report.Plan) *outcome {
	s.findOversized()
	steps, useless := s.run()
	if len(steps) == 0 {
		steps, useless = s.smallSteps(useless)
	}
	var wait moment
	if len(steps) == 0 {
		steps, wait = s.stepsAfterWaiting()
	}
	at, undoer := s.start, fix.NewUndoer(s.facts.Snap)
	var all change.Steps
	for _, st := range steps {
		all = all.Then(st.steps)
	}
	router := managed.NewRouter(s.facts.Snap, all)
	for _, st := range steps {
		r, usage := s.describe(st.fixes)
		out.Usage = cmp.Or(usage, out.Usage)
		routed, located := router.Deliver(report.Subject{}, check.Remedy{Steps: st.steps, Cautions: r.Warnings}, undoer)
		manual := slices.DeleteFunc(routed.Output().Procedure, func(step report.Step) bool { return step.Manual == "" })
		if beyondYAML := slices.ContainsFunc(manual, func(step report.Step) bool { return step.YAML == "" }); routed.Routed || beyondYAML {
			r.Manual = manual
		}
		r.Values, r.Warnings, r.Undo = located, routed.Cautions, routed.Undo
		r.Command, r.YAML, r.Edits = st.steps.String(), st.steps.Snippet(), st.steps.Edits()
		r.Budgets = s.changedBudgets(at, st.outcome)
		if !wait.at.IsZero() {
			r.From, r.Warnings = new(metav1.NewTime(wait.at)), s.waitWarning(wait).And(r.Warnings)
			useless = nil // they were tried only at the present time
		}
		out.Steps, out.Severity, at = append(out.Steps, completed(r, at, st.outcome)), report.Info, st.outcome
	}
	out.Requests = s.requests(steps)
	for _, f := range useless {
		out.NoSaving = append(out.NoSaving, f.target)
	}
	slices.Sort(out.NoSaving)
	return at
}

func (s *search) changedBudgets(before, after *outcome) (out []report.PlanBudgets) {
	pools := after.world.Cluster.Pools
	for _, name := range slices.Sorted(maps.Keys(pools)) {
		if was := before.world.Cluster.Pools[name]; was != nil && was != pools[name] {
			if budgets, rows := scaledown.BudgetChange(s.facts, was, pools[name]); budgets != nil {
				out = append(out, report.PlanBudgets{NodePool: name, Budgets: budgets, Week: rows})
			}
		}
	}
	return out
}

// describe fills in the changes, risk, warnings and requests of a step. usage is the measurement by which it lowers requests, if it does.
func (s *search) describe(fixes []*proposal) (r report.PlanStep, usage string) {
	var lowered []*sizing
	for _, f := range fixes {
		if s.sizingOf[f] != nil {
			lowered = append(lowered, s.sizingOf[f])
		} else if !slices.Contains(r.Changes, f.summary()) {
			r.Changes = append(r.Changes, f.summary())
		}
	}
	if len(lowered) > 0 {
		usage = s.describeSizing(lowered, &r)
	}
	r.Risk, r.Warnings = riskOf(fixes), r.Warnings.And(warningsOf(fixes))
	return r, usage
}

// completed adds to a step what follows from its simulation. A pod that nothing recreates is down for good.
func completed(r report.PlanStep, before, after *outcome) report.PlanStep {
	lost := losses(before, after)
	if lost.Has(report.CautionDataLoss) {
		r.Risk = higher(r.Risk, report.Downtime)
	}
	r.Summary, r.After, r.Saves = strings.Join(r.Changes, "; "), scaledown.SizeOf(after.size), scaledown.Saving(before.size, after.size)
	r.Warnings = lost.And(r.Warnings)
	r.Cautions = r.Warnings.Texts()
	return r
}

// losses warn of the pods that do not survive the nodes that a step adds to those removed.
func losses(before, after *outcome) (cautions report.Cautions) {
	earlier := before.removed()
	var bare, jobs []string
	for name, n := range after.removed() {
		for _, pod := range n.Pods {
			if earlier[name] != nil || !facts.Active(pod) {
				continue
			}
			if ref, _ := workload.Of(&pod.ObjectMeta); len(pod.OwnerReferences) == 0 {
				bare = append(bare, pod.Namespace+"/"+pod.Name)
			} else if ref.Kind.Kind == workload.Job.Kind {
				jobs = append(jobs, pod.Namespace+"/"+pod.Name)
			}
		}
	}
	if slices.Sort(bare); len(bare) > 0 {
		cautions = cautions.Warn(report.CautionDataLoss, fmt.Sprintf("Evicts %s without a controller, which nothing recreates: %s.", check.Plural(len(bare), "pod"), scaledown.Some(bare)))
	}
	if slices.Sort(jobs); len(jobs) > 0 {
		cautions = cautions.Warn(report.CautionRestart, fmt.Sprintf("Evicts %s, whose work starts over: %s.", check.Plural(len(jobs), "running Job pod"), scaledown.Some(jobs)))
	}
	return cautions
}

// removed are by name.
func (o *outcome) removed() map[string]*disruption.Node {
	out := map[string]*disruption.Node{}
	for _, c := range o.Commands {
		for _, n := range c.Removed {
			out[n.Name()] = n
		}
	}
	return out
}

func (o *outcome) estimated() bool {
	return slices.ContainsFunc(o.Commands, func(c placement.Command) bool {
		return slices.ContainsFunc(c.Launched, func(r placement.Replacement) bool { return r.Estimated })
	})
}

// pools are those of the last outcome, which has any that a file adds.
func pools(start, last *outcome) []report.PlanPool {
	out := []report.PlanPool{}
	for i, pool := range slices.Concat(last.Pools, last.Groups) {
		p, before := report.PlanPool{Name: pool.Name, NodeGroup: i >= len(last.Pools), Now: scaledown.SizeOf(pool.Now)}, start.Pools
		if p.NodeGroup {
			before = start.Groups
		}
		if start.Simulated {
			p.Settled = new(scaledown.SizeOf(placement.Size{}))
			if i := slices.IndexFunc(before, func(s placement.PoolSizes) bool { return s.Name == pool.Name }); i >= 0 {
				p.Settled = new(scaledown.SizeOf(before[i].Settled))
			}
		}
		if last != start {
			p.After = new(scaledown.SizeOf(pool.Settled))
		}
		if start.size.Unpriced > 0 && start.size.Cost == 0 {
			for _, size := range []*report.PlanSize{&p.Now, p.Settled, p.After} {
				if size != nil && size.Nodes == 0 {
					size.HourlyCost = nil // "$0" among CPUs would read as a price
				}
			}
		}
		out = append(out, p)
	}
	return out
}
