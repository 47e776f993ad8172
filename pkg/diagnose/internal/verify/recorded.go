package verify

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/runs"
)

// PodsToRecord returns up to limit pods with a container that may finish between two samples. For unfinished batch work it adds the newest
// terminated pod, because the next pod may run on the same node.
func (l *Log) PodsToRecord(pods []corev1.Pod, limit int) []corev1.Pod {
	if l.onlyTarget() {
		return nil
	}
	var out []corev1.Pod
	for _, p := range l.podsByRevision(true) {
		i := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return pod.UID == p.UID })
		if i >= 0 && p.Live && p.Scheduled && l.isShortLived(p) && len(out) < limit {
			out = append(out, pods[i])
		}
	}
	if last, ok := LastEnded(pods); ok && l.Rollout.Batch && !l.Rollout.Complete {
		out = append(out, last)
	}
	return out
}

func (l *Log) isShortLived(p *Pod) bool {
	return l.Rollout.Batch || slices.ContainsFunc(p.Containers, func(container Container) bool { return container.Init && container.Finished.IsZero() })
}

// LastEnded returns the newest pod that has succeeded or failed on a node.
func LastEnded(pods []corev1.Pod) (last corev1.Pod, found bool) {
	for i := range pods {
		pod := &pods[i]
		if !facts.IsActivePod(pod) && pod.Spec.NodeName != "" && (!found || last.CreationTimestamp.Before(&pod.CreationTimestamp)) {
			last = *pod
			found = true
		}
	}
	return last, found
}

// AddRuns adds the peaks and samples of recorded runs that succeeded. Failures are already known from the pod's status.
func (l *Log) AddRuns(all []runs.Run) {
	for i := range all {
		r := &all[i]
		podIndex := slices.IndexFunc(l.Pods, func(p Pod) bool { return p.UID == r.PodUID })
		if podIndex < 0 || r.End == nil || r.End.Failed() {
			continue
		}
		container := l.Pods[podIndex].Container(r.Container)
		if container == nil {
			continue
		}
		container.addRecordedRun(r)
	}
}

// addRecordedRun adds the peak and page cache of a recorded run to the container. The run's samples replace the container's if there are
// more of them.
func (c *Container) addRecordedRun(r *runs.Run) {
	c.Peak = max(c.Peak, r.Peak)
	c.FinalPeak = r.Exact
	var samples []Sample
	for _, s := range r.Samples {
		c.Cache = max(c.Cache, s.Total-min(s.Total, s.Held))
		sample := Sample{At: r.Started.Add(r.Age(s)), Source: FromCgroup, Held: s.Held, Total: s.Total}
		if cpu := s.CPU; cpu != nil {
			counters := cgroup.CPUCounters{Periods: cpu.Periods, Throttled: cpu.Throttled, ThrottledUsec: cpu.ThrottledUsec,
				UsageUsec: cpu.UsageUsec, HasBandwidth: cpu.Periods > 0, HasUsage: true}
			sample.setCounters(counters, s.Millis+1) // a time of 0 would mean that the sample has no counters
		}
		samples = append(samples, sample)
	}
	if len(samples) > len(c.Samples) {
		c.Samples = samples
	}
}

// Readings returns the current usage of each running container in the snapshot. It is used for runs that no debug pod records.
func Readings(s *snapshot.Snapshot, pods []corev1.Pod) []runs.Reading {
	var out []runs.Reading
	for i := range pods {
		pod := facts.NewPod(facts.NewNode(s, pods[i].Spec.NodeName, time.Time{}), &pods[i])
		for _, container := range pod.Containers() {
			m, measured := inuse.MemoryOf(pod, container)
			if !container.Running() || !measured {
				continue
			}
			r := readUsage(pod, container, m)
			reading := runs.Reading{ContainerID: cgroup.ContainerID(container.Status.ContainerID), At: pod.At, Peak: r.peak, Processes: profile.ProcessesToRecord(pod, container),
				Source: map[Source]runs.Source{FromCgroup: runs.FromExec, FromKubelet: runs.FromKubelet, FromMetrics: runs.FromMetrics}[r.Source],
				Held:   r.Held, Total: r.Total}
			hasCounters := r.Millis != 0
			if hasCounters {
				reading.CPU = &runs.CPU{UsageUsec: r.UsageUsec, Periods: r.Periods, Throttled: r.Throttled, ThrottledUsec: r.ThrottledUsec}
			}
			if r.Source == FromKubelet && hasCounters { // the kubelet serves cached stats, so use their own timestamp
				reading.At = time.UnixMilli(r.Millis)
			}
			out = append(out, reading)
		}
	}
	return out
}
