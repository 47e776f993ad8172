package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// specNotes returns the facts about a manifest that its author may not intend, the most important first.
func specNotes(pod *facts.Pod, qos corev1.PodQOSClass, defaulted bool) []screen.SpecNote {
	notes := evictionNotes(pod)
	if qos == corev1.PodQOSBestEffort {
		notes = append(notes, screen.SpecNote{Kind: screen.NoteNoRequests, Short: "no requests"})
	} else if !isLimited(pod, corev1.ResourceMemory) {
		notes = append(notes, screen.SpecNote{Kind: screen.NoteNoMemoryLimit, Short: "no memory limit"})
	}
	if defaulted {
		notes = append(notes, screen.SpecNote{Kind: screen.NoteDefaults, Short: "LimitRange defaults", Long: "includes the defaults of the input's LimitRange"})
	}
	for _, container := range pod.Containers() {
		for _, note := range containerNotes(pod, container) {
			if !slices.ContainsFunc(notes, func(other screen.SpecNote) bool { return other.Kind == note.Kind }) {
				notes = append(notes, note)
			}
		}
	}
	slices.SortStableFunc(notes, func(left, right screen.SpecNote) int { return cmp.Compare(left.Kind, right.Kind) })
	return notes
}

// evictionNotes returns the annotations that would keep the pod's node from being scaled down.
func evictionNotes(pod *facts.Pod) (notes []screen.SpecNote) {
	add := func(short, long string) {
		notes = append(notes, screen.SpecNote{Kind: screen.NoteBlocksEviction, Short: short, Long: long})
	}
	if protection := disruption.DoNotDisruptOf(pod.Object, karpenter.DefaultRules()); protection.Forever {
		add("do-not-disrupt", karpenter.DoNotDisruptAnnotation+": "+protection.Value+" blocks consolidation of its node")
	}
	if pod.Object.Annotations[autoscaler.SafeToEvict] == "false" {
		add("not safe-to-evict", "safe-to-evict: false blocks scale-down of its node")
	}
	return notes
}

func containerNotes(pod *facts.Pod, container facts.Container) (notes []screen.SpecNote) {
	settings := profile.Of(pod, container)
	if settings.HasUnreadOptions() {
		notes = append(notes, screen.SpecNote{Kind: screen.NoteUnread, Short: "env not read", Long: "a ConfigMap or Secret may set its heap size, and was not read"})
	}
	if limit := container.Resources.Limits.Cpu(); limit.Sign() > 0 && limit.MilliValue() < cgroup.QuotaFloorMilli(0) {
		floor := fmt.Sprintf("%dm", cgroup.QuotaFloorMilli(0))
		notes = append(notes, screen.SpecNote{Kind: screen.NoteCPUFloor, Short: "CPU limit below " + floor,
			Long: fmt.Sprintf("limits.cpu: %s of %s acts as %s, the smallest CFS quota", limit, container.Name, floor)})
	}
	if !keepsRunning(container) {
		return notes
	}
	limit := memsize.Bytes(container.Resources.Limits)
	if heap, known := settings.Heap(limit); known && heap.Flag != nil && limit > 0 {
		share := check.Percent(float64(heap.Bytes) / float64(limit))
		notes = append(notes, screen.SpecNote{Kind: screen.NoteHeap, Short: "heap " + share,
			Long: fmt.Sprintf("%s gives the heap %s of the limit of %s", heap.Flag.Text(), share, container.Name)})
	}
	if cpus, _ := alloc.GuaranteedCPUs(pod.Object, container.Name, pod.Rules); cpus > 0 {
		notes = append(notes, screen.SpecNote{Kind: screen.NoteExclusiveCPUs, Short: "may get exclusive CPUs",
			Long: fmt.Sprintf("with cpuManagerPolicy: static, %s qualifies for %s", container.Name, check.Plural(int(cpus), "exclusive CPU"))})
	}
	return notes
}

// countedNotes are the kinds of note that a scan counts, with their wording. The others show no likely oversight.
var countedNotes = []struct {
	kind screen.SpecNoteKind
	text string
}{
	{screen.NoteBlocksEviction, "blocked evictions"}, {screen.NoteCPUFloor, "a CPU limit below 10m"}, {screen.NoteNoRequests, "no requests"},
	{screen.NoteNoMemoryLimit, "no memory limit"}, {screen.NoteUnread, "unread heap options"},
}

// NoteCounts has the workloads with each kind of note.
type NoteCounts map[screen.SpecNoteKind][]string

// Add counts the notes of one workload.
func (c NoteCounts) Add(subject report.Subject, notes []screen.SpecNote) {
	for i, note := range notes {
		if i == 0 || notes[i-1].Kind != note.Kind {
			c[note.Kind] = append(c[note.Kind], argumentOf(subject))
		}
	}
}

// Summary returns one note that counts all, and names a workload with the most important. It is nil if there is nothing to count.
func (c NoteCounts) Summary() *screen.Spec {
	var parts []string
	for _, counted := range countedNotes {
		switch names := c[counted.kind]; {
		case len(names) == 0:
			continue
		case len(parts) > 0:
			parts = append(parts, fmt.Sprintf("%d with %s", len(names), counted.text))
		case len(names) == 1:
			parts = append(parts, fmt.Sprintf("1 workload with %s (%s)", counted.text, names[0]))
		default:
			parts = append(parts, fmt.Sprintf("%d workloads with %s (such as %s)", len(names), counted.text, names[0]))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return &screen.Spec{Notes: []screen.SpecNote{{Long: strings.Join(parts, ", ") + "; explain lists them"}}}
}
