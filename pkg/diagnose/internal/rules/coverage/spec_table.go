package coverage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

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

// headBecomes is the column of cgroup values, which only -o wide shows.
const headBecomes = "BECOMES"

// specTable returns what each request and limit of a manifest becomes. If the rows are too many, it leaves out the fields that are not set.
func specTable(pod *facts.Pod, maxLines int) *screen.Table {
	table := &screen.Table{Columns: screen.Columns("SPEC", headBecomes, "SO"), Noun: "row", MaxLines: maxLines, Rows: specRows(pod, true)}
	if len(table.Rows) > maxLines {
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
			rows = append(rows, []string{"[" + scope.title() + "]", "", ""})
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

func (s specScope) title() string {
	switch container, _ := s.pod.ContainerNamed(s.container); {
	case container.Sidecar:
		return s.container + ", sidecar"
	case container.Init:
		return s.container + ", init"
	}
	return cmp.Or(s.container, "the pod")
}

// unsetRows say what the lack of a field means.
var unsetRows = map[string][]string{
	"requests.cpu":    {"no requests.cpu", "2 shares", "almost no CPU on a busy node"},
	"limits.cpu":      {"no limits.cpu", "cpu.max max", "never throttled"},
	"requests.memory": {"no requests.memory", "-", "evicted early under pressure"},
	"limits.memory":   {"no limits.memory", "memory.max max", "may fill the node's memory"},
}

func (s specScope) rows(withUnset bool) (rows [][]string) {
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		add := func(field string, amount resource.Quantity, explain func(corev1.ResourceName) (string, string)) {
			if !amount.IsZero() {
				becomes, effect := explain(name)
				rows = append(rows, []string{field + " " + formatAmount(name, amount), becomes, effect})
			} else if withUnset {
				rows = append(rows, unsetRows[field])
			}
		}
		add("requests."+string(name), s.resources.Requests[name], s.explainRequest)
		add("limits."+string(name), s.resources.Limits[name], s.explainLimit)
	}
	return append(rows, s.otherRows()...)
}

const reservedEffect = "reserved by the scheduler"

// otherRows returns the rows of storage, huge pages and devices. Only for storage can the request differ from the limit.
func (s specScope) otherRows() (rows [][]string) {
	for _, name := range slices.Sorted(maps.Keys(s.resources.Requests)) {
		if request := s.resources.Requests[name]; name != corev1.ResourceCPU && name != corev1.ResourceMemory && !request.IsZero() {
			rows = append(rows, []string{string(name) + " " + request.String(), "-", reservedEffect})
		}
		if limit := s.resources.Limits[name]; name == corev1.ResourceEphemeralStorage && !limit.IsZero() {
			rows = append(rows, []string{"its limit " + limit.String(), "-", "evicted if it writes more"})
		}
	}
	return rows
}

func (s specScope) explainRequest(name corev1.ResourceName) (becomes, effect string) {
	switch request := s.resources.Requests[name]; {
	case name == corev1.ResourceCPU:
		return fmt.Sprintf("%d shares", cgroup.MilliCPUToShares(request.MilliValue())), "its part of a busy node"
	case request.Equal(s.resources.Limits[name]):
		return "-", reservedEffect
	}
	return "-", "evicted early if it uses more"
}

func (s specScope) explainLimit(name corev1.ResourceName) (becomes, effect string) {
	defaults := cgroup.Settings{Minor: s.pod.Rules.Minor, CFSQuota: true, CFSPeriodUsec: cgroup.DefaultPeriodUsec, PodLevelResources: true, PageSize: memcg.PageSize}
	files := cgroup.Derive(s.pod.Object, s.container, defaults)
	i := slices.IndexFunc(files, func(file cgroup.Derivation) bool { return file.File == string(name)+".max" && len(file.Accept) > 0 })
	if i < 0 {
		return "-", ""
	}
	content := files[i].Accept[0].Text
	var quota, period float64
	if name == corev1.ResourceMemory {
		effect = "OOMKilled if it needs more"
	} else if _, err := fmt.Sscan(content, &quota, &period); err == nil {
		effect = fmt.Sprintf("throttled at %s per %s", check.Usec(quota), check.Usec(period))
	}
	return files[i].File + " " + content, effect
}
