package placement

import (
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/history"
	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/alloc/podresources"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
)

// errRecordInvalid: the kubelet itself refuses the record, so that nothing
// follows from it.
var errRecordInvalid = errors.New("the recorded state is not valid")

// recordedReplay is what replaying the recorded placement came to. Invalid is why the next
// start of the kubelet would refuse the record, although the replay gives
// exactly that.
type recordedReplay struct {
	history.Explanation
	invalid error
}

// replayRecorded asks whether the recorded placement follows from the node's pods.
func (n *nodeView) replayRecorded() (recordedReplay, error) {
	in, invalid, err := n.pastInput()
	if err != nil {
		return recordedReplay{}, err
	}
	e, err := history.Explain(in)
	if err != nil {
		return recordedReplay{}, err
	}
	n.managers.RecordTruncatedSearch(e.Cut, "replay", "the allocations of deleted pods, where the existing pods do not explain a placement")
	holds := slices.ContainsFunc(e.Steps, func(s history.Step) bool { return s.Verdict == history.Follows })
	pool := in.Recorded.CPU != nil && in.Recorded.CPU.Default == e.Shared
	if invalid != nil && !(holds && pool && e.All(history.Follows, history.Nothing)) {
		return recordedReplay{}, fmt.Errorf("%w: %w", errRecordInvalid, invalid)
	}
	return recordedReplay{e, invalid}, nil
}

// pastInput gathers it; invalid is the kubelet's word for a record that it would
// refuse.
func (n *nodeView) pastInput() (in history.Input, invalid, err error) {
	m, err := n.managers.ReplayInput()
	if err != nil {
		n.Gaps.AddText("nodes/"+n.Name+" (replay)", facts.ShortReadError(err), "whether the replay matches the recorded placement", "")
		return in, nil, err
	}
	if _, err := n.Snap.Pods(); err != nil {
		return in, nil, err // a gap already
	}
	if n.PodsErr != nil {
		return in, nil, n.PodsErr // likewise
	}
	if _, err := node.Start(m.Config, m.Recorded, m.Pods...); !node.MayStart(err) {
		invalid = err
	}
	in = history.Input{Config: m.Config, Recorded: m.Recorded}
	in.Devices, in.FreeDevices = n.devicesThen(m)
	for _, p := range m.Pods {
		mayHoldNothing := waiting(p.Pod) || p.DeletionTimestamp != nil
		if !mayHoldNothing || n.recorded(m, string(p.UID)) {
			in.Active = append(in.Active, history.Pod{Pod: p, Admitted: startTime(p.Pod)})
		}
	}
	for i := range n.Pods {
		if p, ok := ended(&n.Pods[i]); ok {
			in.Ended = append(in.Ended, p)
		}
	}
	return in, invalid, nil
}

func (n *nodeView) recorded(m kubelet.ReplayInput, uid string) bool {
	return m.Recorded.CPU != nil && len(m.Recorded.CPU.Entries[uid]) > 0 || m.Recorded.Memory != nil && len(m.Recorded.Memory.Entries[uid]) > 0
}

// waiting says whether the kubelet has not seen the pod yet.
func waiting(pod *corev1.Pod) bool {
	return pod.Status.StartTime == nil && pod.Status.Phase == corev1.PodPending &&
		len(pod.Status.ContainerStatuses) == 0 && len(pod.Status.InitContainerStatuses) == 0
}

func startTime(pod *corev1.Pod) time.Time {
	if pod.Status.StartTime == nil {
		return time.Time{}
	}
	return pod.Status.StartTime.Time
}

// ended gives a pod that ran and is over, with the time of its last container's
// end. One that was refused never held anything for long.
func ended(pod *corev1.Pod) (history.Pod, bool) {
	if facts.IsActivePod(pod) || pod.Status.StartTime == nil {
		return history.Pod{}, false
	}
	var end time.Time
	for _, list := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
		for _, s := range list {
			if t := s.State.Terminated; t != nil && !t.StartedAt.IsZero() && t.FinishedAt.After(end) {
				end = t.FinishedAt.Time
			}
		}
	}
	return history.Pod{Pod: kubelet.KubeletPod(pod), Admitted: startTime(pod), Ended: end}, !end.IsZero()
}

// devicesThen gives the device hints for a pod while those with these UIDs had
// their devices, and which devices others can have held beside them: those that
// neither the pod nor they hold, of the resources that it asks for.
func (n *nodeView) devicesThen(m kubelet.ReplayInput) (hints func(node.Pod, map[string]bool, []podresources.Device) node.Pod, free func(node.Pod, map[string]bool) []podresources.Device) {
	r, err := n.managers.Devices()
	if err != nil {
		return nil, nil
	}
	type name struct{ namespace, name string }
	uids := map[name]string{}
	for _, p := range m.Pods {
		uids[name{p.Namespace, p.Name}] = string(p.UID)
	}
	hints = func(p node.Pod, holders map[string]bool, gone []podresources.Device) node.Pod {
		return n.managers.WithDeviceHints(p, func(namespace, pod string) bool { return holders[uids[name{namespace, pod}]] }, gone...)
	}
	free = func(p node.Pod, holders map[string]bool) []podresources.Device {
		asked := deviceRequests(p.Pod)
		held := func(d podresources.Device) bool {
			return slices.ContainsFunc(r.Pods, func(h podresources.Pod) bool {
				uid := uids[name{h.Namespace, h.Name}]
				return (uid == string(p.UID) || holders[uid]) && slices.ContainsFunc(h.Containers, func(c podresources.Container) bool {
					return slices.ContainsFunc(c.Devices, func(o podresources.Device) bool { return o.Resource == d.Resource && o.ID == d.ID })
				})
			})
		}
		return slices.DeleteFunc(slices.Clone(r.Devices), func(d podresources.Device) bool { return !asked[d.Resource] || held(d) })
	}
	return hints, free
}

// deviceRequests are the resources that a pod asks for and that devices can be
// of.
func deviceRequests(pod *corev1.Pod) map[string]bool {
	asked := map[string]bool{}
	for _, list := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range list {
			for name, q := range list[i].Resources.Limits {
				if q.Value() > 0 {
					asked[string(name)] = true
				}
			}
		}
	}
	return asked
}

// pastStep is this pod's admission in it.
func (c *podView) pastStep() (recordedReplay, history.Step, bool) {
	e, err := c.host.recordedReplay()
	if err != nil {
		return e, history.Step{}, false
	}
	s, ok := e.Step(cgroup.PodUID(c.Object))
	return e, s, ok && s.Verdict != history.Nothing
}
