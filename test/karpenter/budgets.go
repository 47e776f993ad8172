package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

const (
	// poolsPerRun share a file, a wish and a process of the plugin.
	poolsPerRun = 5
	crdSample   = 100
)

// compareBudgets asks the plugin for the budgets of n wishes and mistakes, and Karpenter's code for what they allow.
func compareBudgets(plugin string, seed int64, n int, out io.Writer) (failed bool, err error) {
	crd, err := nodePoolCRD()
	if err != nil {
		return true, err
	}
	var total, wrong, validated, rejected int
	for run := 0; total < n; run++ {
		q := randomBudgetQuestion(rand.New(rand.NewPCG(uint64(seed), uint64(run))), run)
		lists, err := q.ask(plugin)
		if err != nil {
			return true, err
		}
		for i, c := range q.cases {
			total++
			fault, err := q.judge(c, lists[i])
			if err != nil {
				return true, err
			}
			if fault != "" {
				wrong++
				fmt.Fprintf(out, "run %d: %s with %q became %s: %s\n", run, c.pool(i, nil), q.flags, lists[i], fault)
			}
			if lists[i] != nil && validated*n < total*crdSample {
				validated++
				if err := crd.validate(c.pool(i, lists[i])); err != nil {
					rejected++
					fmt.Fprintf(out, "run %d: the CRD rejects %s: %v\n", run, lists[i], err)
				}
			}
		}
	}
	fmt.Fprintf(out, "%d wishes and fixes, %d differ from the intention; the CRD rejects %d of %d\n", total, wrong, rejected, validated)
	return wrong+rejected > 0, nil
}

// pool is the case's NodePool, with another list of budgets if one is given.
func (c budgetCase) pool(index int, list json.RawMessage) []byte {
	if list == nil {
		list, _ = json.Marshal(c.budgets) // strings always encode
	}
	return fmt.Appendf(nil, `{"apiVersion":"karpenter.sh/v1","kind":"NodePool","metadata":{"name":"p%d"},"spec":{"disruption":{"consolidateAfter":"5m","budgets":%s},`+
		`"template":{"spec":{"requirements":[],"nodeClassRef":{"group":"example.com","kind":"Class","name":"default"}}}}}`, index, list)
}

// ask returns answer.fix.budgets for each case, or nil where there is none.
func (q *budgetQuestion) ask(plugin string) ([]json.RawMessage, error) {
	var file, stderr bytes.Buffer
	for i, c := range q.cases {
		file.Write(append(c.pool(i, nil), '\n'))
	}
	cmd := exec.Command(plugin, append([]string{"budgets", "-f", "-", "-o", "json", "--at", q.at.Format(time.RFC3339)}, q.flags...)...)
	cmd.Stdin = &file
	cmd.Stderr = &stderr
	cmd.Env = append(os.Environ(), "KUBECONFIG="+os.DevNull, "KUBERNETES_SERVICE_HOST=")
	data, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%q: %w: %s", cmd.Args, err, &stderr)
	}
	var reports struct {
		Items []struct {
			Answer struct {
				Fix struct{ Budgets json.RawMessage }
			}
		}
	}
	if err := json.Unmarshal(data, &reports); err != nil {
		return nil, err
	}
	if len(reports.Items) != len(q.cases) {
		return nil, fmt.Errorf("%d reports for %d NodePools", len(reports.Items), len(q.cases))
	}
	var lists []json.RawMessage
	for _, item := range reports.Items {
		var list bytes.Buffer
		if json.Compact(&list, item.Answer.Fix.Budgets) != nil {
			lists = append(lists, nil)
			continue
		}
		lists = append(lists, list.Bytes())
	}
	return lists, nil
}

// judge compares every quarter of an hour in the week before and the week after the clocks change.
func (q *budgetQuestion) judge(c budgetCase, list json.RawMessage) (fault string, err error) {
	meant, err := newAllowances(budgetCase{budgets: c.meant}.pool(0, nil))
	if err != nil {
		return "", err
	}
	got, err := newAllowances(c.pool(0, list))
	if err != nil {
		return err.Error(), nil
	}
	const week = 7 * 24 * time.Hour
	for at := q.clockChange.Add(-week); at.Before(q.clockChange.Add(week)); at = at.Add(15 * time.Minute) {
		base := meant.at(at)
		allowed := got.at(at)
		for i, cell := range budgetCells {
			want := base[i]
			if q.blocks != nil && q.blocks(cell.reason, at) {
				want = 0
			}
			if allowed[i] != want {
				return fmt.Sprintf("%s of %d nodes at %s is %d, not %d", cell.reason, cell.nodes, at.Format(time.RFC3339), allowed[i], want), nil
			}
		}
	}
	return "", nil
}

var budgetCells = []struct {
	reason v1.DisruptionReason
	nodes  int
}{{"Empty", 7}, {"Empty", 60}, {"Drifted", 7}, {"Drifted", 60}, {"Underutilized", 7}, {"Underutilized", 60}}

// allowances asks Karpenter once for each set of active budgets, because it parses every schedule on every call.
type allowances struct {
	pool  v1.NodePool
	known map[uint64][]int
}

func newAllowances(pool []byte) (*allowances, error) {
	a := &allowances{known: map[uint64][]int{}}
	return a, json.Unmarshal(pool, &a.pool)
}

func (a *allowances) at(moment time.Time) []int {
	clock := clocktesting.NewFakeClock(moment)
	var active uint64
	for i := range a.pool.Spec.Disruption.Budgets {
		if is, _ := a.pool.Spec.Disruption.Budgets[i].IsActive(clock); is {
			active |= 1 << i
		}
	}
	if a.known[active] == nil {
		for _, cell := range budgetCells {
			a.known[active] = append(a.known[active], a.pool.MustGetAllowedDisruptions(clock, cell.nodes, cell.reason))
		}
	}
	return a.known[active]
}
