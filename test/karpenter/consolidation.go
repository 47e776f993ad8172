package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/log"

	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/cloudprovider/fake"
	"sigs.k8s.io/karpenter/pkg/controllers/disruption"
	"sigs.k8s.io/karpenter/pkg/controllers/provisioning"
	"sigs.k8s.io/karpenter/pkg/controllers/state"
	"sigs.k8s.io/karpenter/pkg/events"
	"sigs.k8s.io/karpenter/pkg/operator/options"
	"sigs.k8s.io/karpenter/pkg/state/cost"
	"sigs.k8s.io/karpenter/pkg/utils/pdb"

	"github.com/noderes/kubectl-noderes/test/consolidation"
)

// compareConsolidation scores the simulator on random clusters, or records what the real code does with them.
func compareConsolidation(seed int64, n int, record, atLimits bool, out io.Writer) (failed bool, err error) {
	r := newRandom(seed)
	m := newMarket()
	header := consolidation.Header{Karpenter: version, Metrics: m.metrics}
	lines := json.NewEncoder(out)
	if record {
		if err := lines.Encode(header); err != nil {
			return true, err
		}
	}
	var score consolidation.Score
	for i := range n {
		f := r.fleet(m, 3+r.Intn(8), 0)
		if atLimits {
			r.atLimits(f)
		}
		var line consolidation.Record
		line.In, err = f.input(fmt.Sprintf("%d-%d", seed, i))
		if err != nil {
			return true, err
		}
		line.Out, err = f.judge(line.In.Cluster.Pods)
		if err != nil {
			return true, fmt.Errorf("%s: %w", line.In.ID, err)
		}
		if record {
			err = lines.Encode(line)
		} else {
			err = score.Add(header, &line)
		}
		if err != nil {
			return true, err
		}
	}
	if record {
		return false, nil
	}
	failures := score.Failures(true)
	fmt.Fprintf(out, "%s\n%d clusters\n%s%s\n", strings.Join(score.Differences, "\n"), n, &score, strings.Join(failures, "\n"))
	return len(failures) > 0, nil
}

// notes keeps the last message of consolidation.
type notes struct{ last string }

func (n *notes) Publish(published ...events.Event) {
	for _, e := range published {
		if e.Reason == events.Unconsolidatable {
			n.last = e.Message
		}
	}
}

// unchanged validates every command: nothing happens to a fleet while one waits.
type unchanged struct{}

func (unchanged) Validate(_ context.Context, c disruption.Command, _ time.Duration) (disruption.Command, error) {
	return c, nil
}

// disrupter is the real controller's state of a fleet.
type disrupter struct {
	*cluster
	notes *notes
}

// start reads the controller's settings from its pod, which is one of pods.
func (f *fleet) start(pods []corev1.Pod) (*disrupter, error) {
	gates, err := options.ParseFeatureGates(consolidation.Setting(pods, "FEATURE_GATES"))
	if err != nil {
		return nil, err
	}
	c := &cluster{clock: clocktesting.NewFakeClock(f.now), kube: f.store, provider: fake.NewCloudProvider()}
	c.ctx = options.ToContext(log.IntoContext(context.Background(), logr.Discard()), &options.Options{IgnoreDRARequests: true, FeatureGates: gates, CPURequests: 1000,
		PreferencePolicy: options.PreferencePolicy(consolidation.Setting(pods, "PREFERENCE_POLICY")), MinValuesPolicy: options.MinValuesPolicy(consolidation.Setting(pods, "MIN_VALUES_POLICY"))})
	c.provider.InstanceTypes = slices.Clone(f.types)
	c.state = state.NewCluster(c.clock, c.kube, c.provider)
	c.prov = provisioning.NewProvisioner(c.kube, silent{}, c.provider, c.state, c.clock, nil, nil, nil)
	c.queue = disruption.NewQueue(c.kube, silent{}, c.state, c.clock, c.prov, nil)
	c.cost = cost.NewClusterCost(c.ctx, c.provider, c.kube)
	for _, pool := range all[*v1.NodePool](f.store) {
		c.cost.UpdateOfferings(c.ctx, pool, c.provider.InstanceTypes)
	}
	keep := func(e error) {
		if err == nil {
			err = e
		}
	}
	for _, claim := range all[*v1.NodeClaim](f.store) {
		c.state.UpdateNodeClaim(claim.DeepCopy())
		keep(c.cost.UpdateNodeClaim(c.ctx, claim))
	}
	for _, node := range all[*corev1.Node](f.store) {
		keep(c.state.UpdateNode(c.ctx, node.DeepCopy()))
	}
	for _, pod := range all[*corev1.Pod](f.store) {
		keep(c.state.UpdatePod(c.ctx, pod.DeepCopy()))
	}
	for _, d := range all[*appsv1.DaemonSet](f.store) {
		keep(c.state.UpdateDaemonSet(c.ctx, d))
	}
	return &disrupter{c, &notes{}}, err
}

// methods are emptiness, drift, multi-node and single-node consolidation. They are new each time, since one that has found nothing rests.
func (d *disrupter) methods() []disruption.Method {
	shared := disruption.MakeConsolidation(d.clock, d.state, d.kube, d.prov, d.provider, d.notes, d.queue)
	valid := disruption.WithValidator(unchanged{})
	return []disruption.Method{disruption.NewEmptiness(shared, valid), disruption.NewDrift(d.kube, d.state, d.prov, d.provider, silent{}, d.clock, nil),
		disruption.NewMultiNodeConsolidation(shared, valid), disruption.NewSingleNodeConsolidation(shared, valid)}
}

// command is that of a method for its candidates, or for the named one alone; nil where it has none.
func (d *disrupter) command(m disruption.Method, only string) (command *disruption.Command, budgets map[string]int, err error) {
	candidates, totals, err := disruption.GetCandidatesWithTotals(d.ctx, d.state, d.kube, silent{}, d.clock, d.provider, m.ShouldDisrupt, m.Class(), d.queue, d.cost)
	if err != nil {
		return nil, nil, err
	}
	budgets, err = disruption.BuildDisruptionBudgetMapping(d.ctx, d.state, d.clock, d.kube, d.provider, silent{}, m.Reason())
	if err != nil {
		return nil, nil, err
	}
	candidates = slices.DeleteFunc(candidates, func(c *disruption.Candidate) bool { return only != "" && c.Name() != only })
	if weighs, ok := m.(disruption.NodePoolTotalsSetter); ok {
		weighs.SetNodePoolTotals(totals)
	}
	d.notes.last = ""
	commands, err := m.ComputeCommands(d.ctx, maps.Clone(budgets), candidates...)
	if err != nil || len(commands) == 0 {
		return nil, budgets, err
	}
	return &commands[0], budgets, nil
}

// runs is how often a node is simulated and a fleet settled, to notice results that depend on the order of maps.
const runs = 3

// judge asks for each node alone, and then consolidates the fleet until it rests.
func (f *fleet) judge(pods []corev1.Pod) (consolidation.Outcome, error) {
	out := consolidation.Outcome{Nodes: map[string]consolidation.Verdict{}, Before: f.sizes()}
	d, err := f.start(pods)
	if err != nil {
		return out, err
	}
	for _, n := range d.state.DeepCopyNodes() {
		for run := range runs {
			v, err := d.alone(n)
			if err != nil {
				return out, err
			}
			if first := out.Nodes[n.Name()]; run > 0 && first != v {
				v.Unstable = true
			}
			out.Nodes[n.Name()] = v
		}
	}
	for run := range runs {
		settled := f.clone()
		if _, err := settled.settle(pods); err != nil {
			return out, err
		}
		if run == 0 {
			out.After = settled.sizes()
		}
		for _, pool := range all[*v1.NodePool](f.store) {
			if !consolidation.Near(settled.sizes()[pool.Name], out.After[pool.Name]) && !slices.Contains(out.Unstable, pool.Name) {
				out.Unstable = append(out.Unstable, pool.Name)
			}
		}
	}
	return out, nil
}

// reasonOf names a message of the real code.
func reasonOf(message, otherwise string) consolidation.Verdict {
	for part, reason := range map[string]string{"pdb prevents": "pdb", "pod has": "pod-annotation", "disruption is blocked": "node-annotation", "policy WhenEmpty": "when-empty",
		"Not all pods would": "no-place", "remove without creating": "several-new", "SpotToSpotConsolidation": "spot-to-spot", "a cheaper node": "no-cheaper", "Filtering by price": "min-values"} {
		if strings.Contains(message, part) {
			otherwise = reason
		}
	}
	return consolidation.Verdict{Verdict: "stays", Reason: otherwise}
}

func (d *disrupter) alone(n *state.StateNode) (v consolidation.Verdict, err error) {
	limits, err := pdb.NewLimits(d.ctx, d.kube)
	if err != nil {
		return v, err
	}
	pools, types, err := disruption.BuildNodePoolMap(d.ctx, d.kube, d.provider)
	if err != nil {
		return v, err
	}
	candidate, blocked := disruption.NewCandidate(d.ctx, d.kube, silent{}, d.clock, n, limits, pools, types, d.queue, disruption.GracefulDisruptionClass)
	if blocked != nil {
		return reasonOf(blocked.Error(), blocked.Error()), nil
	}
	m := d.methods()[3]
	if candidate.IsEmpty() {
		m = d.methods()[0]
	}
	d.notes.last = ""
	if !m.ShouldDisrupt(d.ctx, candidate) {
		return reasonOf(d.notes.last, "timer"), nil
	}
	command, budgets, err := d.command(m, n.Name())
	switch {
	case err != nil:
		return v, err
	case budgets[candidate.NodePool.Name] == 0:
		return reasonOf("", "budget"), nil
	case command == nil:
		return reasonOf(d.notes.last, "balanced"), nil // the only rejection without an event
	case candidate.IsEmpty():
		return consolidation.Verdict{Verdict: consolidation.Empty}, nil
	case len(command.Replacements) == 0:
		return consolidation.Verdict{Verdict: consolidation.Delete}, nil
	}
	_, at := cheapest(command.Replacements[0])
	return consolidation.Verdict{Verdict: consolidation.Replace, Price: at.Price}, nil
}

// cheapest is what a provider launches.
func cheapest(r *disruption.Replacement) (t *cloudprovider.InstanceType, at *cloudprovider.Offering) {
	for _, option := range r.InstanceTypeOptions {
		for _, o := range option.Offerings.Compatible(r.Requirements) {
			if at == nil || o.Price < at.Price {
				t = option
				at = o
			}
		}
	}
	return t, at
}

// mostCommands is far more than any fleet needs.
const mostCommands = 1000

// settle carries commands out until no method has one. It returns the CPU time of the methods alone, without that of rebuilding the
// controller's state after each command.
func (f *fleet) settle(pods []corev1.Pod) (spent time.Duration, err error) {
	for range mostCommands {
		d, err := f.start(pods)
		if err != nil {
			return spent, err
		}
		var command *disruption.Command
		began := cpuTime()
		for _, m := range d.methods() {
			command, _, err = d.command(m, "")
			if command != nil || err != nil {
				break
			}
		}
		spent += cpuTime() - began
		if command == nil {
			return spent, err
		}
		f.carryOut(command)
	}
	return spent, fmt.Errorf("not at rest after %d commands", mostCommands)
}

// carryOut moves the pods where the command plans them. One without a controller ends with its node.
func (f *fleet) carryOut(command *disruption.Command) {
	to := map[string]string{}
	for _, n := range command.Results.ExistingNodes {
		for _, pod := range n.Pods {
			to[pod.Name] = n.Name()
		}
	}
	for _, r := range command.Replacements {
		pools := all[*v1.NodePool](f.store)
		t, at := cheapest(r)
		node, _ := f.launch(pools[slices.IndexFunc(pools, func(p *v1.NodePool) bool { return p.Name == r.NodePoolName })], t, at)
		for _, pod := range r.Pods {
			to[pod.Name] = node.Name
		}
	}
	for _, pod := range all[*corev1.Pod](f.store) {
		if node := to[pod.Name]; node != "" && len(pod.OwnerReferences) > 0 {
			pod.Spec.NodeName = node
		}
	}
	for _, c := range command.Candidates {
		f.terminate(c.Name())
	}
}
