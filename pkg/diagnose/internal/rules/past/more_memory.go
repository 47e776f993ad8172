package past

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// need is a container's memory demand according to the history.
type need struct {
	// peak is the highest anonymous memory in any replica, and healthyPeak that in the replicas that were not killed.
	peak, healthyPeak float64
	replicas          int // that were not killed
	// later is the peak after startup, and cache the highest page cache, which is reclaimable.
	later, cache float64
	// pods counts the replicas in the history, and kills their OOM kills.
	pods, kills int
	// perHour is the fastest steady growth in any run, in bytes, or 0.
	perHour float64
}

func (p *Pod) need(container string) need {
	var n need
	for _, pod := range p.History.Pods() {
		if pod.Namespace != p.name.Namespace || !p.isReplica(pod) {
			continue
		}
		point, ok := p.History.Highest(prometheus.Anon, pod, container, p.History.From, p.History.Until)
		if !ok {
			continue
		}
		n.peak = max(n.peak, point.Value)
		n.pods++
		for _, life := range p.History.Lives(prometheus.Anon, pod, container) {
			n.later = max(n.later, life.Later())
		}
		if cache, ok := p.History.Highest(prometheus.Cache, pod, container, p.History.From, p.History.Until); ok {
			n.cache = max(n.cache, cache.Value)
		}
		killed := false
		for _, e := range p.History.Ends(pod, container) {
			if e.Killed() {
				killed = true
				n.kills += e.Count
			}
		}
		if pod != p.name && !killed {
			n.healthyPeak = max(n.healthyPeak, point.Value)
			n.replicas++
		}
	}
	for _, life := range p.History.Lives(prometheus.Anon, p.name, container) {
		if perHour, ok := life.Leak(); ok {
			n.perHour = max(n.perHour, perHour)
		}
	}
	return n
}

// isReplica reports whether a pod has the same owner, by the names that controllers give.
func (p *Pod) isReplica(pod types.NamespacedName) bool {
	return pod == p.name || sameController(p.Object, pod.Name)
}

// moreMemory raises the limit to what healthy replicas need, or else by the same step as for a current kill. No limit cures a leak.
func (p *Pod) moreMemory(f *check.Finding, container string, last end, count int) {
	if last.limit == noLimitReached || last.size <= 0 {
		f.Remedies = []check.Remedy{{
			Summary: "After the next kill, read the kernel log and the pod's cgroup, which show which limit was hit.",
			Steps:   change.ExplainPod(p.Object.Namespace, p.Object.Name).Flags("--access=node"),
		}}
		return
	}
	if r, ok := p.raised(container, corev1.ResourceMemory, last.size); ok && last.limit == ownLimit {
		f.Remedies = []check.Remedy{r}
		return
	}
	n := p.need(container)
	if n.perHour > 0 {
		f.CapCause(report.Likely)
		f.Remedies = []check.Remedy{{
			Action:  report.ActionNext,
			Summary: fmt.Sprintf("Find the memory leak: usage grew steadily by %s an hour, and will reach any limit.", check.Bytes(uint64(n.perHour))),
			Effect:  "A higher limit only lengthens the time between kills. " + p.basis(n, count),
		}}
		return
	}
	replicas := memsize.Replicas{Count: n.replicas, Peak: uint64(min(n.healthyPeak, 1<<60))}
	r, ok := p.raise(container, last.limit == podLimit, last.size, memsize.Need{Replicas: replicas})
	if !ok {
		r = check.NoChange("No change is needed: the container no longer has a memory limit.")
	}
	r.Effect = strings.TrimSpace(r.Effect + " " + p.basis(n, count))
	f.Remedies = []check.Remedy{r}
}

// raise sizes a limit as for a current reading, unless it has been raised since the container reached it.
func (p *Pod) raise(container string, podLevel bool, reached float64, need memsize.Need) (check.Remedy, bool) {
	containers := p.Containers()
	i := slices.IndexFunc(containers, func(containerFacts facts.Container) bool { return containerFacts.Name == container })
	if i < 0 {
		return check.Remedy{}, false
	}
	if now := containers[i].Resources.Limits.Memory(); !podLevel && now.AsApproximateFloat64() >= 1.5*reached {
		return check.Remedy{NoChange: true, Summary: fmt.Sprintf("No change is needed if that is enough: limits.memory is now %s.", now)}, true
	}
	if r, ok := p.raised(container, corev1.ResourceMemory, reached); ok && !podLevel {
		return r, true
	}
	return memsize.RaiseLimit(p.Pod, containers[i], podLevel, need)
}

// basis describes the data behind a proposed limit: the time covered, the number of pods and their usage.
func (p *Pod) basis(n need, count int) string {
	known := 0
	for _, seen := range p.History.Seen(p.name, cells) {
		if seen {
			known++
		}
	}
	covered := p.History.Until.Sub(p.History.From) * time.Duration(known) / cells
	text := fmt.Sprintf("This is based on %s of this pod", check.Duration(covered.Round(time.Minute)))
	if n.pods > 1 {
		text += fmt.Sprintf(" and on %s with the same spec", check.Plural(n.pods-1, "pod"))
	}
	text += fmt.Sprintf(", with %s in all.", check.Plural(max(n.kills, count), "kill"))
	if n.peak > 0 {
		text += fmt.Sprintf(" Anonymous memory peaked at %s", check.Bytes(uint64(n.peak)))
		if n.later > 0 && n.later < 0.8*n.peak {
			text += fmt.Sprintf(", and %s after the first minutes, so the peak is at startup", check.Bytes(uint64(n.later)))
		}
		text += "."
	}
	if n.cache > 0 {
		text += fmt.Sprintf(" Page cache of up to %s does not count: the kernel reclaims it, unless it is a tmpfs volume.", check.Bytes(uint64(n.cache)))
	}
	return text
}
