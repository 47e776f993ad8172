package render

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// These rows are promised to scripts. A new column must not change them.
func TestTopWithoutHeadersIsStable(t *testing.T) {
	account := &report.Account{Resources: map[string]report.ResourceAccount{
		"cpu":            {Allocatable: 4000, PodTotals: report.PodTotals{Requested: 1000}},
		"pods":           {Allocatable: 110, PodTotals: report.PodTotals{Requested: 17}},
		"nvidia.com/gpu": {Allocatable: 1},
	}}
	pod := report.Top{Pods: []report.TopPod{{
		Namespace: "shop", Name: "web", Node: "n1", Requests: &report.TopRequests{CPU: 100, Memory: 1 << 30}, Restarts: new(uint64(3)),
		CPU: report.TopCPU{Used: new(0.25), Throttled: &report.TopThrottled{Share: new(0.5)}},
	}}}
	node := report.Top{Nodes: []report.TopNode{{Name: "n1", Pods: new(17), Account: account}}}
	unmeasured := report.Top{Namespaces: []report.TopOwner{{Name: "shop"}}}
	for _, test := range []struct {
		top     report.Top
		options TopOptions
		want    string
	}{
		{pod, TopOptions{}, "web 250m 50% ? ? ? ? 3"},
		{pod, TopOptions{Namespaces: true}, "shop web 250m 50% ? ? ? ? 3"},
		{pod, TopOptions{Wide: true}, "shop web n1 250m ? 50% ? ? ? ? ? ? 3"},
		{node, TopOptions{}, "n1 ? ? ? ? ? 17"},
		{node, TopOptions{Wide: true}, "n1 ? ? ? ? ? ? ? 17 ? ?"},
		{unmeasured, TopOptions{}, "shop 0 - 0 ? 0 ? -"},
	} {
		var out strings.Builder
		if err := Top(&out, test.top, test.options, Style{}); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(strings.Fields(out.String()), " "); got != test.want {
			t.Errorf("%+v: %q, want %q", test.options, got, test.want)
		}
	}
}
