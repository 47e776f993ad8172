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

// memoryDemand is a container's memory demand according to the history.
type memoryDemand struct {
	// peak is the highest anonymous memory in any replica, and healthyPeak that in the replicas that were not killed.
	peak, healthyPeak float64
	healthyReplicas   int // replicas that were not killed
	// peakAfterStartup leaves out the first minutes of each run. cache is the highest page cache, which is reclaimable.
	peakAfterStartup, cache float64
	// pods counts the replicas in the history, and kills their OOM kills.
	pods, kills int
	// leakPerHour is the fastest steady growth in any run, in bytes, or 0.
	leakPerHour float64
}

// measureDemand summarizes the memory usage, OOM kills and growth of a container across the pod and its replicas in the history.
func (p *Pod) measureDemand(container string) memoryDemand {
	var demand memoryDemand
	for _, pod := range p.History.Pods() {
		if pod.Namespace != p.name.Namespace || !p.isReplica(pod) {
			continue
		}
		point, ok := p.History.Highest(prometheus.Anon, pod, container, p.History.From, p.History.Until)
		if !ok {
			continue
		}
		demand.peak = max(demand.peak, point.Value)
		demand.pods++
		for _, life := range p.History.Lives(prometheus.Anon, pod, container) {
			demand.peakAfterStartup = max(demand.peakAfterStartup, life.Later())
		}
		if cache, ok := p.History.Highest(prometheus.Cache, pod, container, p.History.From, p.History.Until); ok {
			demand.cache = max(demand.cache, cache.Value)
		}
		killed := false
		for _, end := range p.History.Terminations(pod, container, prometheus.SpecLimits{}) {
			if end.IsOOMKill {
				killed = true
				demand.kills += end.Count
			}
		}
		if pod != p.name && !killed {
			demand.healthyPeak = max(demand.healthyPeak, point.Value)
			demand.healthyReplicas++
		}
	}
	for _, life := range p.History.Lives(prometheus.Anon, p.name, container) {
		if rise, ok := prometheus.RiseOf(life.Points); ok {
			demand.leakPerHour = max(demand.leakPerHour, rise.PerHour)
		}
	}
	return demand
}

// isReplica reports whether a pod has the same owner, by the names that controllers give.
func (p *Pod) isReplica(pod types.NamespacedName) bool {
	return pod == p.name || sameController(p.Object, pod.Name)
}

// addMemoryFix sets the fix of an OOM finding: raise the limit to what healthy replicas need, or else by the same step as for a current
// kill. For a memory leak, it proposes no higher limit.
func (p *Pod) addMemoryFix(f *check.Finding, container string, last prometheus.Termination, count int) {
	if r, ok := p.noChangeIfRolledBack(); ok {
		f.Remedies = []check.Remedy{r}
		return
	}
	if last.Reached == prometheus.NoLimitReached || last.LimitBytes <= 0 {
		f.Remedies = []check.Remedy{{
			Short:   "read the node",
			Summary: "After the next kill, read the kernel log and the pod's cgroup, which show which limit was hit.",
			Steps:   change.ExplainPod(p.Object.Namespace, p.Object.Name).Flags("--access=node"),
		}}
		return
	}
	if r, ok := p.noChangeIfSuccessorRaised(container, corev1.ResourceMemory, last.LimitBytes); ok && last.Reached == prometheus.OwnLimit {
		f.Remedies = []check.Remedy{r}
		return
	}
	demand := p.measureDemand(container)
	if demand.leakPerHour > 0 {
		f.CapCause(report.Likely)
		f.Remedies = []check.Remedy{p.findLeak("Find the memory leak: "+demand.describeLeak()+", and will reach any limit.", demand, count)}
		return
	}
	replicas := memsize.Replicas{Count: demand.healthyReplicas, Peak: uint64(min(demand.healthyPeak, 1<<60))}
	r, ok := p.raiseLimitFix(container, last.Reached == prometheus.PodLimit, last.LimitBytes, memsize.Need{Replicas: replicas})
	if !ok {
		r = check.NoChange("No change is needed: the container no longer has a memory limit.")
	}
	r.Effect = strings.TrimSpace(r.Effect + " " + p.describeBasis(demand, count))
	f.Remedies = []check.Remedy{r}
}

// raiseLimitFix returns a fix that raises the container's or pod's memory limit. It returns a "no change" fix if the container's limit has
// since been raised by half, or is higher in newer pods. It returns false if there is no limit to raise.
func (p *Pod) raiseLimitFix(container string, podLevel bool, reachedLimit float64, need memsize.Need) (check.Remedy, bool) {
	containers := p.Containers()
	i := slices.IndexFunc(containers, func(containerFacts facts.Container) bool { return containerFacts.Name == container })
	if i < 0 {
		return check.Remedy{}, false
	}
	if currentLimit := containers[i].Resources.Limits.Memory(); !podLevel && currentLimit.AsApproximateFloat64() >= 1.5*reachedLimit {
		return check.Remedy{NoChange: true, Summary: fmt.Sprintf("No change is needed if that is enough: limits.memory is now %s.", currentLimit)}, true
	}
	if r, ok := p.noChangeIfSuccessorRaised(container, corev1.ResourceMemory, reachedLimit); ok && !podLevel {
		return r, true
	}
	return memsize.RaiseLimit(p.Pod, containers[i], podLevel, need)
}

// describeBasis describes the data behind a proposed limit: the time covered, the number of pods and their usage.
func (p *Pod) describeBasis(demand memoryDemand, kills int) string {
	covered := p.History.Until.Sub(p.History.From) * time.Duration(p.coveredCellCount()) / timelineCells
	text := fmt.Sprintf("This is based on %s of this pod", check.Duration(covered.Round(time.Minute)))
	if demand.pods > 1 {
		text += fmt.Sprintf(" and on %s with the same spec", check.Plural(demand.pods-1, "pod"))
	}
	text += fmt.Sprintf(", with %s in all.", check.Plural(max(demand.kills, kills), "kill"))
	if demand.peak > 0 {
		text += fmt.Sprintf(" Anonymous memory peaked at %s", check.Bytes(uint64(demand.peak)))
		if demand.peakAfterStartup > 0 && demand.peakAfterStartup < 0.8*demand.peak {
			text += fmt.Sprintf(", and %s after the first minutes, so the peak is at startup", check.Bytes(uint64(demand.peakAfterStartup)))
		}
		text += "."
	}
	if demand.cache > 0 {
		text += fmt.Sprintf(" Page cache of up to %s does not count: the kernel reclaims it, unless it is a tmpfs volume.", check.Bytes(uint64(demand.cache)))
	}
	return text
}
