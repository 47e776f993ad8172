package main

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// Bounds of comparePlans.
const (
	leastKept  = 0.9 // of the plans save within a tenth of their promise
	leastFound = 0.8 // of what a greedy search with the real code saves
	// searched is on how many clusters that search runs. They have no history, since it lowers no requests.
	searched = 30
)

// planned is what is read of a PlanReport.
type planned struct {
	Baseline struct{ HourlyCost float64 }
	Forecast []forecastStep
	Steps    []plannedStep
}

type plannedStep struct {
	Summary string
	Harm    string
	After   struct{ HourlyCost float64 }
	Edits   []edit
}

// stopBeforeHarm ends the plan before its first harmful step, which has no edits, and reports whether it had one.
func (p *planned) stopBeforeHarm() bool {
	first := slices.IndexFunc(p.Steps, func(step plannedStep) bool { return step.Harm != "" })
	if first >= 0 {
		p.Steps = p.Steps[:first]
	}
	return first >= 0
}

// comparePlans applies the edits of the plugin's plans, and lets the real code settle each cluster with and without them.
func comparePlans(plugin string, seed int64, n int, out io.Writer) (failed bool, err error) {
	r := newRandom(seed)
	m := newMarket()
	var plans, kept, more, harmful int
	var found, findable float64
	for i := range n {
		f := r.fleet(m, 6+r.Intn(10), 0.5)
		f.stagger()
		if i%3 > 0 { // most clusters have been left to Karpenter for a while
			f, err = f.settled()
			if err != nil {
				return true, err
			}
			f.stagger() // the replacements too
		}
		var usage []any
		if i >= searched {
			usage = r.usage(f)
		}
		p, err := f.ask(plugin, usage)
		if err != nil {
			return true, err
		}
		if p.stopBeforeHarm() {
			harmful++
		}
		saved, err := f.savedBy(p)
		if err != nil {
			return true, fmt.Errorf("%d-%d: %w", seed, i, err)
		}
		if last := len(p.Steps) - 1; last >= 0 {
			plans++
			promised := p.Baseline.HourlyCost - p.Steps[last].After.HourlyCost
			if math.Abs(saved-promised) <= promised/10 {
				kept++
			} else {
				if saved > promised {
					more++
				}
				fmt.Fprintf(out, "%d-%d: promised $%.3f an hour of $%.3f, saved $%.3f: %s\n", seed, i, promised, p.Baseline.HourlyCost, saved, p)
			}
		}
		if i < searched {
			most, changes, err := f.greedy()
			if err != nil {
				return true, err
			}
			found += saved
			findable += most
			if saved < leastFound*most-1e-9 {
				fmt.Fprintf(out, "%d-%d: saved $%.3f an hour (%s), the greedy search $%.3f (%s)\n", seed, i, saved, p, most, strings.Join(changes, "; "))
			}
		}
	}
	fmt.Fprintf(out, "%d clusters: %d of %d plans save within 10%% of their promise, %d more and %d less\n", n, kept, plans, more, plans-kept-more)
	fmt.Fprintf(out, "%d plans were followed only until a harmful step\n", harmful)
	fmt.Fprintf(out, "%d clusters: the plans save $%.2f an hour, %.0f%% of the $%.2f of a greedy search with the real code\n", min(n, searched), found, 100*found/findable, findable)
	// Chance does not fail a sample: it may miss the bound by three standard deviations.
	least := leastKept*float64(plans) - 3*math.Sqrt(float64(plans)*leastKept*(1-leastKept))
	return plans == 0 || float64(kept) < least || found < leastFound*findable, nil
}

func (p *planned) String() string {
	var steps []string
	for _, s := range p.Steps {
		steps = append(steps, s.Summary)
	}
	return strings.Join(steps, " | ")
}

// usage is the history of each workload, as one step of a week. A fifth of the workloads use a small part of their requests.
func (r random) usage(f *fleet) (workloads []any) {
	seen := map[string]bool{}
	for _, pod := range all[*corev1.Pod](f.store) {
		app := pod.Labels["app"]
		if seen[app] {
			continue
		}
		seen[app] = true
		kind := "Deployment"
		if owner := metav1.GetControllerOf(pod); owner != nil && owner.Kind == "StatefulSet" {
			kind = owner.Kind
		}
		c := pod.Spec.Containers[0]
		used := c.Resources.Requests.Cpu().MilliValue() * of[int64](r, 20, 80, 85, 90, 95) / 100
		workloads = append(workloads, map[string]any{"kind": kind, "namespace": pod.Namespace, "name": app, "containers": []any{
			map[string]any{"name": c.Name, "milliCPUP99": used, "milliCPU": []int64{used}, "memoryMiB": []int64{c.Resources.Requests.Memory().Value() >> 20}}}})
	}
	return workloads
}

// ask returns the plugin's plan for the fleet.
func (f *fleet) ask(plugin string, usage []any) (*planned, error) {
	text, err := f.run(plugin, usage, "plan")
	if err != nil {
		return nil, err
	}
	var plan struct{ Plan planned }
	return &plan.Plan, json.Unmarshal(text, &plan)
}

// run runs the plugin on the fleet as a bundle, and returns its JSON output.
func (f *fleet) run(plugin string, usage []any, args ...string) ([]byte, error) {
	in, err := f.input("")
	if err != nil {
		return nil, err
	}
	lists := map[string]any{}
	if err := convert(in.Cluster, &lists); err != nil {
		return nil, err
	}
	files := map[string][]byte{"cluster/karpenter-metrics.txt": []byte(f.metrics)}
	if usage != nil {
		// No request is lowered unless these were read.
		for _, name := range []string{"horizontalpodautoscalers", "limitranges", "resourcequotas"} {
			lists[name] = nil
		}
		const week = 7 * 24 * time.Hour
		files["cluster/history/usage.json"], err = json.Marshal(map[string]any{"from": f.now.Add(-week), "until": f.now, "stepSeconds": int(week.Seconds()), "workloads": usage})
		if err != nil {
			return nil, err
		}
	}
	files["bundle.json"], err = json.Marshal(map[string]any{"formatVersion": 1, "capturedAt": f.now})
	if err != nil {
		return nil, err
	}
	for name, items := range lists {
		if items == nil {
			items = []any{}
		}
		files["cluster/"+name+".json"], err = json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": items})
		if err != nil {
			return nil, err
		}
	}
	dir, err := os.MkdirTemp("", "noderes-plan-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := os.MkdirAll(filepath.Join(dir, "cluster", "history"), 0o700); err != nil {
		return nil, err
	}
	for name, data := range files {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			return nil, err
		}
	}
	cmd := exec.Command(plugin, append(args, "--from", dir, "-o", "json")...)
	cmd.Stderr = os.Stderr
	return cmd.Output()
}

func convert(from, to any) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, to)
}

// savedBy is in dollars an hour.
func (f *fleet) savedBy(p *planned) (float64, error) {
	if len(p.Steps) == 0 {
		return 0, nil
	}
	edited := f.clone()
	for _, step := range p.Steps {
		for _, e := range step.Edits {
			if err := edited.apply(e); err != nil {
				return 0, fmt.Errorf("%s %s: %w", e.Kind, e.Name, err)
			}
		}
	}
	return f.savedAs(edited)
}

// savedAs is how much less than the fleet an edited copy costs, once both have settled.
func (f *fleet) savedAs(edited *fleet) (float64, error) {
	before, err := f.settledCost()
	if err != nil {
		return 0, err
	}
	after, err := edited.settledCost()
	return before - after, err
}

// settled is a copy that the real code has nothing left to do with.
func (f *fleet) settled() (*fleet, error) {
	copied := f.clone()
	copied.countPDBs()
	_, err := copied.settle(copied.pods())
	copied.countPDBs()
	return copied, err
}

// endTimers lets every running consolidateAfter elapse, and reports whether there was one.
func (f *fleet) endTimers() (ended bool) {
	for _, claim := range all[*v1.NodeClaim](f.store) {
		if !claim.Status.LastPodEventTime.IsZero() {
			claim.Status.LastPodEventTime = metav1.Time{}
			claim.Status.Conditions = append(claim.Status.Conditions, f.holding(v1.ConditionTypeConsolidatable)...)
			ended = true
		}
	}
	return ended
}

func (f *fleet) pods() (pods []corev1.Pod) {
	for _, pod := range all[*corev1.Pod](f.store) {
		pods = append(pods, *pod)
	}
	return pods
}

// settledAfterTimers lets the real code settle a copy while the timers run, and again once they have elapsed.
func (f *fleet) settledAfterTimers() (*fleet, error) {
	copied, err := f.settled()
	if err == nil && copied.endTimers() {
		return copied.settled()
	}
	return copied, err
}

func (f *fleet) settledCost() (cost float64, err error) {
	copied, err := f.settledAfterTimers()
	for _, size := range copied.sizes() {
		cost += size.Price
	}
	return cost, err
}
