package main

import (
	"fmt"
	"io"
	"math"
	"slices"
)

// The shares of the clusters in which the first step and the reason for a node that stays have to be right.
const (
	leastFirstSteps = 0.98
	leastReasons    = 0.95
)

// forecastStep is what is read of a step of a forecast.
type forecastStep struct {
	Method, From    string
	Nodes, TiedWith []struct{ Name string }
}

// tally counts the checks of one promise.
type tally struct{ right, all int }

func (t *tally) add(right bool) bool {
	t.all++
	if right {
		t.right++
	}
	return right
}

func (t *tally) String() string { return fmt.Sprintf("%d of %d", t.right, t.all) }

// misses reports whether the share of right results is more than three standard deviations below a bound.
func (t *tally) misses(share float64) bool {
	all := float64(t.all)
	return t.all == 0 || float64(t.right) < share*all-3*math.Sqrt(all*share*(1-share))
}

// compareForecasts compares the first step of the plugin's forecast with the real code's first command. It then lets the real code settle
// the cluster, and tests the plugin's reason for one of the nodes that stay.
func compareForecasts(plugin string, seed int64, n int, out io.Writer) (failed bool, err error) {
	r := newRandom(seed)
	m := newMarket()
	var first, exact, marked tally
	reasons := &reasonCheck{plugin: plugin, out: out}
	for i := range n {
		id := fmt.Sprintf("%d-%d", seed, i)
		f := r.fleet(m, 4+r.Intn(9), 0.2)
		plan, err := f.ask(plugin, nil)
		if err != nil {
			return true, err
		}
		var step forecastStep
		if len(plan.Forecast) > 0 && plan.Forecast[0].From == "" {
			step = plan.Forecast[0]
		}
		method, nodes, err := f.firstCommand()
		if err != nil {
			return true, err
		}
		if method != "" || step.Method != "" {
			marked.add(len(step.TiedWith) > 0)
			if !first.add(exact.add(step.equals(method, nodes)) || step.isTiedWith(nodes)) {
				fmt.Fprintf(out, "%s: forecast %v, Karpenter %s %v\n", id, step, method, nodes)
			}
		}
		if err := reasons.check(id, f, i); err != nil {
			return true, fmt.Errorf("%s: %w", id, err)
		}
	}
	fmt.Fprintf(out, "%d clusters: %s first steps are Karpenter's or tied with it; %d are the same, and %d are marked as tied\n", n, &first, exact.right, marked.right)
	fmt.Fprintf(out, "%s lifted reasons end, %s fixes free their node, and %s reasons ignore a tainted node\n", &reasons.lifted, &reasons.fixes, &reasons.tainted)
	return first.misses(leastFirstSteps) || reasons.lifted.misses(leastReasons) || reasons.fixes.misses(leastReasons) || reasons.tainted.misses(1), nil
}

// firstCommand returns the method and the nodes of the real code's next command. The method is empty if there is none.
func (f *fleet) firstCommand() (method string, nodes []string, err error) {
	d, err := f.clone().start(f.pods())
	if err != nil {
		return "", nil, err
	}
	for i, m := range d.methods() {
		command, _, err := d.command(m, "")
		if err != nil {
			return "", nil, err
		}
		if command != nil {
			for _, candidate := range command.Candidates {
				nodes = append(nodes, candidate.Name())
			}
			return []string{"Emptiness", "Drift", "MultiNode", "SingleNode"}[i], nodes, nil
		}
	}
	return "", nil, nil
}

func (s forecastStep) equals(method string, nodes []string) bool {
	return s.Method == method && len(s.Nodes) == len(nodes) && containsAll(s.Nodes, nodes)
}

// isTiedWith reports whether a command takes tied nodes in place of some that the step names.
func (s forecastStep) isTiedWith(nodes []string) bool {
	return !containsAll(s.Nodes, nodes) && containsAll(slices.Concat(s.Nodes, s.TiedWith), nodes)
}

func containsAll(named []struct{ Name string }, nodes []string) bool {
	return !slices.ContainsFunc(nodes, func(name string) bool { return !slices.Contains(named, struct{ Name string }{name}) })
}
