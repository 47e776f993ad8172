package past

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// need is what the stored past says of the memory that a container asks for.
type need struct {
	// held is the most of what cannot be taken back, in all replicas; unkilled leaves out those that were killed.
	held, unkilled float64
	replicas       int // that were not killed
	// later is the most that it held after it had started, cache the most of page cache, which can be taken back.
	later, cache float64
	// pods are those that are known, and kills those of all of them.
	pods, kills int
	// perHour is what it gained without end in the life that tells it best, 0 where it did not.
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
		n.held = max(n.held, p.Value)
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
			n.unkilled = max(n.unkilled, p.Value)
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

// isReplica says whether a pod has the same owner, by the names that controllers give.
func (c *Pod) isReplica(pod types.NamespacedName) bool {
	return pod == c.name || madeAlike(c.Object, pod.Name)
}

// moreMemory raises the limit to what healthy replicas need, or else by the same step as for a current kill. No limit cures a leak.
func (c *Pod) moreMemory(f *report.Finding, container string, last end, count int) {
	if last.limit == noLimitMet || last.size <= 0 {
		f.Remedies = []report.Remedy{{
			Summary: "After the next kill, run this with --access=node. The kernel log and the pod's cgroup show which limit was hit.",
		}}
		return
	}
	if r, ok := c.raised(container, corev1.ResourceMemory, last.size); ok && last.limit == ownLimit {
		f.Remedies = []report.Remedy{r}
		return
	}
	n := c.need(container)
	if n.perHour > 0 {
		f.CapCause(report.Likely)
		f.Remedies = []report.Remedy{{
			Summary: fmt.Sprintf("Find the memory leak: usage grew steadily by %s an hour, and will reach any limit.", check.Bytes(uint64(n.perHour))),
			Effect:  "A higher limit only lengthens the time between kills. " + c.basis(n, count),
		}}
		return
	}
	replicas := memsize.Replicas{Count: n.replicas, Peak: uint64(min(n.unkilled, 1<<60))}
	r, ok := c.raise(container, last.limit == podLimit, last.size, memsize.Need{Replicas: replicas})
	if !ok {
		r.Summary = "No change is needed: the container no longer has a memory limit."
	}
	r.Effect = strings.TrimSpace(r.Effect + " " + c.basis(n, count))
	f.Remedies = []report.Remedy{r}
}

// raise sizes a limit as for a current reading, unless it has been raised since the container reached it.
func (c *Pod) raise(container string, podLevel bool, reached float64, need memsize.Need) (report.Remedy, bool) {
	containers := c.Containers()
	i := slices.IndexFunc(containers, func(k facts.Container) bool { return k.Name == container })
	if i < 0 {
		return report.Remedy{}, false
	}
	if now := containers[i].Resources.Limits.Memory(); !podLevel && now.AsApproximateFloat64() >= 1.5*reached {
		return report.Remedy{Summary: fmt.Sprintf("No change is needed if that is enough: limits.memory is now %s.", now)}, true
	}
	if r, ok := c.raised(container, corev1.ResourceMemory, reached); ok && !podLevel {
		return r, true
	}
	return memsize.Raise(c.Pod, containers[i], podLevel, need)
}

// basis says what a limit is proposed by: how much of the time is known, of how many pods, and what they held.
func (c *Pod) basis(n need, count int) string {
	known := 0
	for _, seen := range c.History.Seen(c.name, cells) {
		if seen {
			known++
		}
	}
	covered := c.History.Until.Sub(c.History.From) * time.Duration(known) / cells
	text := fmt.Sprintf("This is based on %s of this pod", check.Lasted(covered.Round(time.Minute)))
	if n.pods > 1 {
		text += fmt.Sprintf(" and on %s with the same spec", check.Plural(n.pods-1, "pod"))
	}
	text += fmt.Sprintf(", with %s in all.", check.Plural(max(n.kills, count), "kill"))
	if n.held > 0 {
		text += fmt.Sprintf(" Anonymous memory peaked at %s", check.Bytes(uint64(n.held)))
		if n.later > 0 && n.later < 0.8*n.held {
			text += fmt.Sprintf(", and %s after the first minutes, so the peak is at startup", check.Bytes(uint64(n.later)))
		}
		text += "."
	}
	if n.cache > 0 {
		text += fmt.Sprintf(" Page cache of up to %s does not count: the kernel reclaims it, unless it is a tmpfs volume.", check.Bytes(uint64(n.cache)))
	}
	return text
}
