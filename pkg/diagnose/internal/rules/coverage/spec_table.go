package coverage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
)

// maxSpecLines is what a screen of 24 rows leaves for a table of specs.
const maxSpecLines = 13

// specTable returns what each request and limit of a manifest becomes. If the rows are too many, it leaves out the fields that are not set.
func specTable(pod *facts.Pod) *screen.Table {
	table := &screen.Table{Columns: screen.Columns("SPEC", "BECOMES", "SO"), Noun: "row", MaxLines: maxSpecLines, Rows: specRows(pod, true)}
	if len(table.Rows) > maxSpecLines {
		table.Rows = specRows(pod, false)
	}
	return table
}

func specRows(pod *facts.Pod, withUnset bool) (rows [][]string) {
	var scopes []specScope
	if resources := pod.Object.Spec.Resources; resources != nil {
		scopes = append(scopes, specScope{pod: pod, resources: *resources})
	}
	for _, container := range slices.Concat(pod.Object.Spec.Containers, pod.Object.Spec.InitContainers) {
		if pod.Only == "" || pod.Only == container.Name {
			scopes = append(scopes, specScope{pod: pod, container: container.Name, resources: container.Resources})
		}
	}
	for _, scope := range scopes {
		if len(scopes) > 1 {
			rows = append(rows, []string{"[" + cmp.Or(scope.container, "the pod") + "]", "", ""})
		}
		// A pod-level amount can stand in for one that a container does not set.
		own := scope.rows(withUnset && pod.Object.Spec.Resources == nil)
		if len(own) == 0 {
			own = [][]string{{"nothing set", "-", ""}}
		}
		rows = append(rows, own...)
	}
	return rows
}

// specScope is the requests and limits of a container, or of the pod if container is "".
type specScope struct {
	pod       *facts.Pod
	container string
	resources corev1.ResourceRequirements
}

// unsetRows say what the lack of a field means.
var unsetRows = map[string][]string{
	"requests.cpu":    {"no requests.cpu", "2 shares", "almost no CPU on a busy node"},
	"limits.cpu":      {"no limits.cpu", "cpu.max max", "never throttled"},
	"requests.memory": {"no requests.memory", "-", "evicted early under pressure"},
	"limits.memory":   {"no limits.memory", "memory.max max", "can use all of the node's memory"},
}

func (s specScope) rows(withUnset bool) (rows [][]string) {
	names := []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory}
	for _, name := range slices.Sorted(maps.Keys(facts.MergeResourceLists(s.resources.Requests, s.resources.Limits))) {
		if name != corev1.ResourceCPU && name != corev1.ResourceMemory {
			names = append(names, name)
		}
	}
	for _, name := range names {
		add := func(field string, amount resource.Quantity, explain func(corev1.ResourceName) []string) {
			if cells := explain(name); !amount.IsZero() && cells != nil {
				rows = append(rows, append([]string{field + " " + formatAmount(name, amount)}, cells...))
			} else if withUnset && unsetRows[field] != nil {
				rows = append(rows, unsetRows[field])
			}
		}
		add("requests."+string(name), s.resources.Requests[name], s.explainRequest)
		add("limits."+string(name), s.resources.Limits[name], s.explainLimit)
	}
	return rows
}

// explainRequest returns what a request becomes, and its effect. It returns nil for a resource whose request always equals its limit.
func (s specScope) explainRequest(name corev1.ResourceName) []string {
	request := s.resources.Requests[name]
	switch {
	case name == corev1.ResourceCPU:
		return []string{fmt.Sprintf("%d shares", cgroup.MilliCPUToShares(request.MilliValue())), "its part of a busy node"}
	case name != corev1.ResourceMemory && name != corev1.ResourceEphemeralStorage:
		return nil
	case request.Equal(s.resources.Limits[name]):
		return []string{"-", "reserved by the scheduler"}
	}
	return []string{"-", "evicted early if it uses more"}
}

// explainLimit returns what a limit becomes, and its effect.
func (s specScope) explainLimit(name corev1.ResourceName) []string {
	if name == corev1.ResourceEphemeralStorage {
		return []string{"-", "evicted if it writes more"}
	}
	defaults := cgroup.Settings{Minor: s.pod.Rules.Minor, CFSQuota: true, CFSPeriodUsec: cgroup.DefaultPeriodUsec, PodLevelResources: true, PageSize: memcg.PageSize}
	files := cgroup.Derive(s.pod.Object, s.container, defaults)
	i := slices.IndexFunc(files, func(file cgroup.Derivation) bool {
		return file.Field == "limits."+string(name) && strings.HasSuffix(file.File, ".max")
	})
	if i < 0 {
		return []string{"-", "reserved by the scheduler"}
	}
	content := files[i].Accept[0].Text
	effect := "further allocations fail"
	var quota, period float64
	if name == corev1.ResourceMemory {
		effect = "OOMKilled if it needs more"
	} else if _, err := fmt.Sscan(content, &quota, &period); err == nil {
		effect = fmt.Sprintf("throttled after %s in %s", check.Usec(quota), check.Usec(period))
	}
	return []string{files[i].File + " " + content, effect}
}
