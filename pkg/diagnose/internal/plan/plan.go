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

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/managed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Options say what to plan.
type Options struct {
	// NodePools, or node groups, limit the search to what blocks their nodes; none is all. The whole cluster is always simulated.
	NodePools []string
	// Files are checked by package pullrequest, instead of a search.
	Files *revision.Request
	// Since and Until limit the history from which requests are sized. Zero values take all that the snapshot has.
	Since time.Duration
	Until time.Time
	// Windows are the schedules of the budgets to open where windows cover all times. By default the shortest is opened.
	Windows []string
	// Progress is called after each simulation with their number. An error ends the search and is returned.
	Progress func(simulations int) error
}

// The effort of the command plan, which is far more than that of explain.
const (
	minEffort    = 150_000_000
	effortPerPod = 50_000
)

// Make builds the scale-down plan. It records missing data and omitted fixes in c.Gaps.
func Make(c *scaledown.Cluster, o Options) (*report.Plan, error) {
	if err := validateSchedules(c.Karpenter.Pools, o.Windows); err != nil {
		return nil, err
	}
	recordGroupGaps(c)
	planner := newPlanPlanner(c, o)
	planner.lowersRequests = true
	present := scaledown.RecordedForecast(scaledown.OverlayOf(c), planner.effort)
	s := planner.newPlanSearch(present, scaledown.ForecastAfterTimers(scaledown.OverlayOf(c), present, planner.effort))
	found := s.solve()
	out := s.newPlan()
	last := s.baseline
	if s.baseline.Simulated {
		last = found.fillPlan(out)
	}
	s.finishPlan(out, last)
	if s.baseline.Simulated {
		var later *placement.Settlement
		later, out.Later = s.passTime(s.present.Continue) // last, because it moves the start's clock
		out.Forecast = scaledown.ForecastSteps(c, later.Commands)
	}
	out.Prices = scaledown.PriceSources(c)
	out.Bounded = s.bounded || last.Bounded
	return out, s.err
}

// newPlan returns a plan without steps, with the size now and the forecast without a change.
func (s *search) newPlan() *report.Plan {
	plan := &report.Plan{Now: scaledown.ToPlanSize(s.baseline.initialSize()), Steps: []report.PlanStep{}}
	if s.baseline.Simulated {
		plan.Settled = new(scaledown.ToPlanSize(s.present.size))
		plan.Baseline = new(scaledown.ToPlanSize(s.baseline.size))
	}
	return plan
}

// finishPlan adds the total saving, the remaining nodes and the sizes of the pools to the plan, and records the gaps. last is the forecast
// after the last step.
func (s *search) finishPlan(plan *report.Plan, last *forecast) {
	if whole := s.measure(s.baseline.size); last != s.baseline {
		plan.Saves = new(scaledown.Saving(s.baseline.size, last.size))
		if whole > 0 {
			// Round to four decimal places. Adding 0 turns a negative zero into 0.
			plan.SavesShare = new(math.Round((whole-s.measure(last.size))/whole*1e4)/1e4 + 0)
		}
	}
	if s.baseline.Simulated {
		plan.Kept = s.keptNodesByCause(last)
		plan.Estimated = s.baseline.usesEstimatedSizes() || last.usesEstimatedSizes()
	}
	plan.Pools = poolRows(s.present, s.baseline, last)
	plan.Bounded = last.Bounded
	s.recordDataGaps(s.baseline.initialSize(), last, plan)
}

// newPlanPlanner returns the planner of the plan command. Its limit on simulation work is not shared with the diagnostic rules.
func newPlanPlanner(c *scaledown.Cluster, o Options) *Planner {
	return newPlanner(c, o, &scaledown.Effort{Limit: max(minEffort, effortPerPod*len(c.Pods))})
}

// newPlanSearch returns the search of the plan command, which starts from the forecasts without a change.
func (p *Planner) newPlanSearch(present, afterTimers *scaledown.Settlement) *search {
	p.startFrom(present, afterTimers)
	return p.newSearch(question{pools: strings.Join(p.NodePools, "\n")}, p.effort.Limit)
}

// fillPlan writes the result's steps, commands and savings to out, and returns the forecast after the last step.
func (r *result) fillPlan(out *report.Plan) *forecast {
	current := r.baseline
	undoer := fix.NewUndoer(r.cluster.Snap)
	var all change.Steps
	for _, st := range r.steps {
		all = all.Then(st.steps)
	}
	router := managed.NewRouter(r.cluster.Snap, all)
	settingSteps := countSettingSteps(r.steps)
	for i, st := range r.steps {
		described, usage := r.describeFixes(st.fixes)
		out.Usage = cmp.Or(usage, out.Usage)
		described.Harm = st.verdict.AnyHarm()
		if st.verdict.Summary != "" {
			described.Changes = slices.Insert(described.Changes, 0, strings.TrimSuffix(st.verdict.Summary, "."))
		}
		checked := fix.CheckRollouts(r.cluster.Snap, check.Remedy{Steps: r.safeSteps(current, st, described.Harm), Cautions: described.Warnings.And(st.verdict.Cautions)})
		st.steps = checked.Steps
		if checked.Risk != "" {
			described.Risk = scaledown.HigherRisk(described.Risk, checked.Risk)
		}
		routed, located := router.Deliver(report.Subject{}, checked, undoer)
		// The manual steps are shown only if the step's YAML does not cover them, or if the fix was redirected to the object's manager.
		manual := slices.DeleteFunc(routed.Output().Procedure, func(step report.Step) bool { return step.Manual == "" })
		if beyondYAML := slices.ContainsFunc(manual, func(step report.Step) bool { return step.YAML == "" }); routed.Routed || beyondYAML {
			described.Manual = manual
		}
		described.Values = located
		described.Steps = routed.Steps
		described.Warnings = routed.Cautions
		described.Undo = routed.Undo
		described.Command = st.steps.String()
		effect := r.effect(current, st.forecast)
		timing := r.timingOfStep(st, effect)
		r.addTiming(&described, timing, st.cluster.Starts())
		described.Verify = scaledown.VerifyPool(r.cluster, effect, "", timing.notBefore(st.cluster.Starts()).Due)
		described.YAML = st.steps.Snippet()
		described.Edits = st.steps.Edits()
		described.Budgets = r.changedBudgets(current, st.forecast)
		described.NeedsOwner = i >= settingSteps
		out.Steps = append(out.Steps, withSimulatedResult(described, current, st.forecast))
		out.Severity = report.Info
		current = st.forecast
	}
	r.splitSaving(out, settingSteps, current)
	out.Requests = r.summarizeRequests(r.steps)
	out.NoSaving = r.protectionsWithoutSaving(current)
	r.recordOmittedFixes(current)
	return current
}

// splitSaving writes to out how much the first settingSteps steps save, which only change settings, and how much the other steps save,
// which need a workload's owner. last is the forecast after all steps.
func (r *result) splitSaving(out *report.Plan, settingSteps int, last *forecast) {
	afterSettings := r.baseline
	if settingSteps > 0 {
		afterSettings = r.steps[settingSteps-1].forecast
		out.SettingsSave = new(scaledown.Saving(r.baseline.size, afterSettings.size))
	}
	if settingSteps < len(r.steps) {
		out.OwnersSave = new(scaledown.Saving(afterSettings.size, last.size))
	}
}

// safeSteps returns the commands of a plan step. If the step can lose a pod or its data permanently, it returns manual instructions
// instead, because scripts run a plan's commands unattended. A step with a harm has no edits either.
func (r *result) safeSteps(from *forecast, st planStep, harm report.FixHarm) change.Steps {
	isHarmful := harm != ""
	if !isHarmful && !slices.ContainsFunc(st.fixes, func(candidate *candidateFix) bool { return candidate.irreplaceable }) {
		return st.steps
	}
	if isHarmful && slices.ContainsFunc(st.fixes, func(candidate *candidateFix) bool { return candidate.sizing != nil }) {
		// explain offers no lower requests, so it has no command for this step.
		if loss := r.lossOf(from, st.forecast, check.Remedy{Steps: st.steps}); !loss.IsEmpty() {
			return change.ByHand(loss.Advice() + ", and plan again.")
		}
	}
	text := "Ask the owner whether the pod and its local data can be lost."
	if freed := r.effect(from, st.forecast).Frees; len(freed) > 0 {
		text += " For the command, run: " + change.ExplainNode(freed[0]).String()
	}
	if isHarmful {
		return change.ByHand(text)
	}
	return st.steps.Manual().Then(change.ByHand(text))
}

// harmOf returns the first harm of the fixes, or "".
func harmOf(fixes []*candidateFix) (harm report.FixHarm) {
	for _, candidate := range fixes {
		harm = cmp.Or(harm, candidate.harm)
	}
	return harm
}

// changedBudgets returns the NodePool disruption budgets that differ between two forecasts, with their weekly schedules.
func (s *search) changedBudgets(before, after *forecast) (out []report.PlanBudgets) {
	pools := after.cluster.Cluster.Pools
	for _, name := range slices.Sorted(maps.Keys(pools)) {
		if was := before.cluster.Cluster.Pools[name]; was != nil && was != pools[name] {
			if budgets, rows := scaledown.BudgetChange(s.cluster, was, pools[name]); budgets != nil {
				out = append(out, report.PlanBudgets{NodePool: name, Budgets: budgets, Week: rows})
			}
		}
	}
	return out
}

// describeFixes returns a plan step with the changes, risk, warnings and requests of the fixes. usage names the source of the usage data if
// they lower requests.
func (s *search) describeFixes(fixes []*candidateFix) (described report.PlanStep, usage string) {
	var lowered []*rightsizing
	for _, candidate := range fixes {
		if candidate.sizing != nil {
			lowered = append(lowered, candidate.sizing)
		} else if !slices.Contains(described.Changes, candidate.summary()) {
			described.Changes = append(described.Changes, candidate.summary())
		}
	}
	if len(lowered) > 0 {
		usage = s.addRequestChanges(lowered, &described)
	}
	described.Risk = highestRisk(fixes)
	described.Warnings = described.Warnings.And(mergedWarnings(fixes))
	return described, usage
}

// withSimulatedResult returns the step with its summary, resulting size, saving and interruptions. Losing a pod, or stopping the only
// replica of a store, raises its risk to downtime.
func withSimulatedResult(described report.PlanStep, before, after *forecast) report.PlanStep {
	interrupted := interruptions(before, after)
	if described.Harm == report.HarmDeletesPod || interrupted.Has(report.CautionAvailability) {
		described.Risk = scaledown.HigherRisk(described.Risk, report.Downtime)
	}
	described.Summary = strings.Join(described.Changes, "; ")
	described.After = scaledown.ToPlanSize(after.size)
	described.Saves = scaledown.Saving(before.size, after.size)
	described.Warnings = interrupted.And(described.Warnings)
	described.Cautions = described.Warnings.Texts()
	return described
}

// interruptions warns of Job pods and single replicas with a volume, on the nodes that are removed in after but not in before.
func interruptions(before, after *forecast) (cautions report.Cautions) {
	var jobs, stores []string
	for _, pod := range newlyEvictedPods(before, after) {
		if ref, _ := workload.Of(&pod.ObjectMeta); ref.Kind.Kind == workload.Job.Kind {
			jobs = append(jobs, pod.Namespace+"/"+pod.Name)
		} else if store, isDown := after.cluster.InterruptedStore(pod); isDown {
			stores = append(stores, store)
		}
	}
	if len(stores) > 0 {
		slices.Sort(stores)
		cautions = cautions.Warn(report.CautionAvailability, "Stops the only replica of "+check.JoinFirstFew(slices.Compact(stores))+" until its volume has moved.")
	}
	slices.Sort(jobs)
	if len(jobs) > 0 {
		cautions = cautions.Warn(report.CautionRestart, fmt.Sprintf("Evicts %s, whose work starts over: %s.", check.Plural(len(jobs), "running Job pod"), check.JoinFirstFew(jobs)))
	}
	return cautions
}

// newlyEvictedPods returns the active pods of the nodes that are removed in after but not in before, in no order.
func newlyEvictedPods(before, after *forecast) (pods []*corev1.Pod) {
	earlier := before.removedNodes()
	for name, n := range after.removedNodes() {
		for _, pod := range n.Pods {
			if earlier[name] == nil && facts.IsActivePod(pod) {
				pods = append(pods, pod)
			}
		}
	}
	return pods
}

// removedNodes returns the nodes that the forecast removes, by name.
func (f *forecast) removedNodes() map[string]*disruption.Node {
	out := map[string]*disruption.Node{}
	for _, c := range f.Commands {
		for _, n := range c.Removed {
			out[n.Name()] = n
		}
	}
	return out
}

// usesEstimatedSizes reports whether the forecast launches a node whose allocatable resources are an estimate.
func (f *forecast) usesEstimatedSizes() bool {
	return slices.ContainsFunc(f.Commands, func(c placement.Command) bool {
		return slices.ContainsFunc(c.Launched, func(r placement.Replacement) bool { return r.Estimated })
	})
}

// poolRows returns the size of each NodePool and node group: now, in the two forecasts without any change, and after the plan, which
// is last. The pools are taken from last, so that those added by a manifest are included.
func poolRows(present, start, last *forecast) []report.PlanPool {
	out := []report.PlanPool{}
	for i, pool := range slices.Concat(last.Pools, last.Groups) {
		p := report.PlanPool{Name: pool.Name, NodeGroup: i >= len(last.Pools), Now: scaledown.ToPlanSize(pool.Now)}
		if start.Simulated {
			p.Settled = new(scaledown.ToPlanSize(present.sizeOfPool(p)))
			p.Baseline = new(scaledown.ToPlanSize(start.sizeOfPool(p)))
		}
		if last != start {
			p.After = new(scaledown.ToPlanSize(pool.Settled))
		}
		if noPriceKnown := start.size.Unpriced > 0 && start.size.Cost == 0; noPriceKnown {
			for _, size := range []*report.PlanSize{&p.Now, p.Settled, p.Baseline, p.After} {
				if size != nil && size.Nodes == 0 {
					size.HourlyCost = nil // "$0" among CPUs would read as a price
				}
			}
		}
		out = append(out, p)
	}
	return out
}

// sizeOfPool returns the forecast size of a pool, or an empty size if the forecast does not have it.
func (f *forecast) sizeOfPool(row report.PlanPool) placement.Size {
	pools := f.Pools
	if row.NodeGroup {
		pools = f.Groups
	}
	if i := slices.IndexFunc(pools, func(pool placement.PoolSizes) bool { return pool.Name == row.Name }); i >= 0 {
		return pools[i].Settled
	}
	return placement.Size{}
}
