package memory

import (
	"cmp"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(cgroupDriversDiffer, report.CgroupDriversDiffer) }

// cgroupDriversDiffer reports containers outside their pod's cgroup. With the systemd driver in the kubelet and cgroupfs in the
// runtime, the runtime takes a unit's name for a directory. Container limits still apply; pod limits and node allocatable do not.
func cgroupDriversDiffer(pod *facts.Pod) []check.Finding {
	f := check.NewFinding(report.CgroupDriversDiffer, report.Proven, pod.Subject(""),
		"The containers run outside the pod's cgroup because the kubelet uses the systemd cgroup driver and the runtime uses cgroupfs. The pod's limits and CPU weight, and the node allocatable limit, do not apply to them.")
	switch {
	case pod.GroupsErr == nil && pod.Groups.Stray:
		for _, group := range pod.Groups.Containers {
			f.Because = append(f.Because, pod.FileEvidence(group.Group.File(""), "", "exists", "container "+group.Name))
		}
		f.Because = append(f.Because, pod.FileEvidence(pod.Groups.Pod.File(""), "", "no container", "the pod's cgroup"))
	case pod.GroupsErr != nil:
		for _, k := range oomOf(pod).kills {
			if cgroup.ParsePath(k.TaskMemcg).Stray {
				f.Because = []report.Evidence{killEvidence(k, "a container cgroup outside the pod's cgroup")}
			}
		}
		if len(f.Because) == 0 {
			return nil
		}
		f.Cap(report.Likely) // the log only shows the state at the time of the kill
	default:
		return nil
	}
	if pod.ConfigErr == nil {
		f.Because = append(f.Because, pod.ConfigEvidence("cgroupDriver", pod.Config.CgroupDriver, "the kubelet's cgroup driver"))
	}
	f.Headline = "cgroup driver mismatch: pod-level limits do not apply to the containers"
	runtime := cmp.Or(pod.Versions().ContainerRuntime, "the runtime")
	f.Remedies = []check.Remedy{{
		Summary: "On the node, set SystemdCgroup = true for runc in the containerd configuration. Restart containerd, then recreate the node's pods.",
		Effect:  "The setting is cgroup_manager in CRI-O and native.cgroupdriver in Docker. This node runs " + runtime + ".",
	}}
	return []check.Finding{f}
}
