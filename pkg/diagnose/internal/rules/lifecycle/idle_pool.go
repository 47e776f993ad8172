package lifecycle

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// withIdleRequests offers lower requests as the first alternative of a pod whose pool cannot grow, and is full of idle requests.
func withIdleRequests(pod *facts.Pod, w Wait, f check.Finding) check.Finding {
	sample := capacity.SampleOf(pod.Snap).Usage
	if _, err := pod.Snap.File(usage.File); len(f.Remedies) == 0 || (len(sample) == 0 && err != nil) {
		return f
	}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if !strings.Contains(w.message, "Insufficient "+string(name)) {
			continue
		}
		pool := idlePool{pod: pod, resource: name, sizer: sizes.For(pod.Snap, 0, time.Time{})}
		if alternative, found := pool.alternative(capacity.Weigh(podsOfFullPool(pod), sample)); found {
			f.Remedies = slices.Insert(slices.Clone(f.Remedies), 1, alternative)
			break
		}
	}
	return f
}

// podsOfFullPool returns the pods on the nodes that would hold a pod if they were empty. There are none if a node may still be added.
func podsOfFullPool(pod *facts.Pod) (pods []*corev1.Pod) {
	hold := scaledown.LimitHoldOn(pod.Snap, pod.Object, pod.At)
	if hold == nil && autoscalerMayAddNode(pod) {
		return nil
	}
	for _, host := range facts.SchedulerView(pod.Snap).Hosts {
		isInPool := hold == nil || host.Node.Labels[karpenter.NodePoolLabel] == hold.Pool.Name
		if isInPool && len(host.Emptied().CheckAlone(pod.Object).Misfits) == 0 {
			pods = append(pods, host.Pods...)
		}
	}
	return pods
}

// idlePool looks for idle requests of one resource that a Pending pod lacks.
type idlePool struct {
	pod      *facts.Pod
	resource corev1.ResourceName
	sizer    *sizes.Sizer
}

// idleWorkload is a workload's part of the pool, in millicores or bytes. idle is unused in one sample, and freed is what its sizes release.
type idleWorkload struct {
	workload.Subject
	idle, freed int64
	// lacksHistory is set if a review, which reads more, may give it a size.
	lacksHistory bool
}

// alternative names the workload whose sizes free the most. Without sizes, it names the one that looks most idle, and the command that
// would size it.
func (p idlePool) alternative(pods []capacity.Pod) (_ check.Remedy, found bool) {
	sums := map[workload.Subject]*capacity.Sum{}
	for _, pod := range pods {
		subject := usage.SubjectOf(&pod.ObjectMeta)
		sums[subject] = cmp.Or(sums[subject], &capacity.Sum{})
		sums[subject].Add(pod)
	}
	var requested, idle, freed int64
	var all []idleWorkload
	for _, subject := range slices.SortedFunc(maps.Keys(sums), func(left, right workload.Subject) int { return strings.Compare(fmt.Sprint(left), fmt.Sprint(right)) }) {
		own := p.measure(subject, sums[subject])
		requested += sums[subject].Of(p.resource).Requested
		idle += own.idle
		freed += own.freed
		all = append(all, own)
	}
	if max(idle, freed) <= requested/2 {
		return check.Remedy{}, false
	}
	wanted := podfit.Amount(p.resource, podfit.Requests(p.pod.Object)[p.resource])
	if largest := slices.MaxFunc(all, func(left, right idleWorkload) int { return cmp.Compare(left.freed, right.freed) }); freed >= wanted && largest.freed > 0 {
		return p.offer(largest, "Lower idle requests, which restarts their pods: history lets %s/%s free %s in the pool.", formatWithResource(p.resource, largest.freed)), true
	}
	all = slices.DeleteFunc(all, func(own idleWorkload) bool { return !own.lacksHistory || own.idle == 0 })
	if len(all) == 0 || idle < wanted {
		return check.Remedy{}, false
	}
	largest := slices.MaxFunc(all, func(left, right idleWorkload) int { return cmp.Compare(left.idle, right.idle) })
	return p.offer(largest, "Lower idle requests, which restarts their pods: %s/%s leaves %s unused in one sample.", formatWithResource(p.resource, largest.idle)), true
}

func (p idlePool) offer(largest idleWorkload, format, amount string) check.Remedy {
	summary := fmt.Sprintf(format, largest.Namespace, largest.Name, amount)
	if why := sizes.Unavailable(p.pod.Snap); why != "" {
		return check.Instead(summary + " Sizes need history (" + why + ").")
	}
	review := sizes.ReviewCommand([]string{largest.Namespace})
	return check.Remedy{Alternative: true, Steps: review, Summary: summary + " Get the sizes from " + review.String() + "."}
}

func (p idlePool) measure(subject workload.Subject, sum *capacity.Sum) idleWorkload {
	own := idleWorkload{Subject: subject, idle: sum.Of(p.resource).Idle}
	if own.idle == 0 && p.sizer.History == nil {
		return own
	}
	sized := p.offerOfAll().Of(change.Object{Kind: subject.Kind, Namespace: subject.Namespace, Name: subject.Name})
	if sized == nil {
		return own
	}
	for _, size := range sized.SizesOf(p.resource) {
		if size.IsLimit {
			continue // no history would lower it
		}
		wasNotRead := size.Reason == sizes.WorkloadNotRead || sizes.UnreadResource(size.Reason) != ""
		own.lacksHistory = own.lacksHistory || sizes.LacksHistory(size.Reason) || wasNotRead
	}
	own.freed = min(p.sizer.FreedInPod(sized, p.resource), math.MaxInt64/int64(sum.Pods)) * int64(sum.Pods)
	return own
}

// offerOfAll returns the sizes of a review of all namespaces, which the Pending pods of a snapshot share.
func (p idlePool) offerOfAll() *sizes.Offer {
	type key struct{}
	s := p.pod.Snap
	return s.Derived(key{}, func() *sizes.Offer {
		now, _ := s.Now()
		cluster := sync.OnceValue(func() *scaledown.Cluster { return scaledown.Read(s, now, &gap.Log{}, scaledown.Options{}) })
		return p.sizer.Offer(sizes.Question{Forecast: plan.HarmForecast(s, cluster)})
	})
}
