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

func (c *Pod) need(container string) need {
	var n need
	for _, pod := range c.History.Pods() {
		if pod.Namespace != c.name.Namespace || !c.isReplica(pod) {
			continue
		}
		p, ok := c.History.Highest(prometheus.Anon, pod, container, c.History.From, c.History.Until)
		if !ok {
			continue
		}
		n.peak = max(n.peak, p.Value)
		n.pods++
		for _, life := range c.History.Lives(prometheus.Anon, pod, container) {
			n.later = max(n.later, life.Later())
		}
		if cache, ok := c.History.Highest(prometheus.Cache, pod, container, c.History.From, c.History.Until); ok {
			n.cache = max(n.cache, cache.Value)
		}
		killed := false
		for _, e := range c.History.Ends(pod, container) {
			if e.Killed() {
				killed = true
				n.kills += e.Count
			}
		}
		if pod != c.name && !killed {
			n.healthyPeak = max(n.healthyPeak, p.Value)
			n.replicas++
		}
	}
	for _, life := range c.History.Lives(prometheus.Anon, c.name, container) {
		if perHour, ok := life.Leak(); ok {
			n.perHour = max(n.perHour, perHour)
		}
	}
	return n
}

// isReplica reports whether a pod has the same owner, by the names that controllers give.
func (c *Pod) isReplica(pod types.NamespacedName) bool {
	return pod == c.name || sameController(c.Object, pod.Name)
}

// moreMemory raises the limit to what healthy replicas need, or else by the same step as for a current kill. No limit cures a leak.
func (c *Pod) moreMemory(f *check.Finding, container string, last end, count int) {
	if last.limit == noLimitReached || last.size <= 0 {
		f.Remedies = []check.Remedy{{
			Summary: "After the next kill, read the kernel log and the pod's cgroup, which show which limit was hit.",
			Steps:   change.ExplainPod(c.Object.Namespace, c.Object.Name).Flags("--access=node"),
		}}
		return
	}
	if r, ok := c.raised(container, corev1.ResourceMemory, last.size); ok && last.limit == ownLimit {
		f.Remedies = []check.Remedy{r}
		return
	}
	n := c.need(container)
	if n.perHour > 0 {
		f.CapCause(report.Likely)
		f.Remedies = []check.Remedy{{
			Summary: fmt.Sprintf("Find the memory leak: usage grew steadily by %s an hour, and will reach any limit.", check.Bytes(uint64(n.perHour))),
			Effect:  "A higher limit only lengthens the time between kills. " + c.basis(n, count),
		}}
		return
	}
	replicas := memsize.Replicas{Count: n.replicas, Peak: uint64(min(n.healthyPeak, 1<<60))}
	r, ok := c.raise(container, last.limit == podLimit, last.size, memsize.Need{Replicas: replicas})
	if !ok {
		r = check.NoChange("No change is needed: the container no longer has a memory limit.")
	}
	r.Effect = strings.TrimSpace(r.Effect + " " + c.basis(n, count))
	f.Remedies = []check.Remedy{r}
}

// raise sizes a limit as for a current reading, unless it has been raised since the container reached it.
func (c *Pod) raise(container string, podLevel bool, reached float64, need memsize.Need) (check.Remedy, bool) {
	containers := c.Containers()
	i := slices.IndexFunc(containers, func(k facts.Container) bool { return k.Name == container })
	if i < 0 {
		return check.Remedy{}, false
	}
	if now := containers[i].Resources.Limits.Memory(); !podLevel && now.AsApproximateFloat64() >= 1.5*reached {
		return check.Remedy{NoChange: true, Summary: fmt.Sprintf("No change is needed if that is enough: limits.memory is now %s.", now)}, true
	}
	if r, ok := c.raised(container, corev1.ResourceMemory, reached); ok && !podLevel {
		return r, true
	}
	return memsize.RaiseLimit(c.Pod, containers[i], podLevel, need)
}

// basis describes the data behind a proposed limit: the time covered, the number of pods and their usage.
func (c *Pod) basis(n need, count int) string {
	known := 0
	for _, seen := range c.History.Seen(c.name, cells) {
		if seen {
			known++
		}
	}
	covered := c.History.Until.Sub(c.History.From) * time.Duration(known) / cells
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
