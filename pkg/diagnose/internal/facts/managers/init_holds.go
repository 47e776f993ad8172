package managers

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// InitHold are CPUs that stay booked for init containers of a pod that are done.
type InitHold struct {
	CPUs        cpuset.Set
	pod         *facts.Pod
	Inits, Apps cpuset.Set
	Names       []string
	Because     []report.Evidence
}

// InitHoldOf finds them in an active pod.
func InitHoldOf(c *facts.Pod) (InitHold, bool) {
	h := InitHold{pod: c}
	for _, k := range c.Containers() {
		set, ok := c.OwnedCPUs(c.UID, k.Name)
		switch {
		case !ok:
		case initDone(c, k):
			h.Inits, h.Names = h.Inits.Union(set), append(h.Names, k.Name)
			h.Because = append(h.Because, c.OwnershipEvidence(k.Name)...)
			if k.Finished() {
				h.Because = append(h.Because, c.EndEvidence(k, "the init container has completed"))
			}
		default:
			h.Apps = h.Apps.Union(set)
			h.Because = append(h.Because, c.OwnershipEvidence(k.Name)...)
		}
	}
	h.CPUs = h.Inits.Difference(h.Apps)
	return h, !h.CPUs.IsEmpty() && !h.Apps.IsEmpty()
}

// Text says whom the CPUs are booked for.
func (h InitHold) Text() string {
	return fmt.Sprintf("%s %s %s allocated to a completed init container of %s", check.Noun(h.CPUs.Size(), "CPU"), h.CPUs, check.Verb(h.CPUs.Size(), "stays", "stay"), h.pod.Object.Name)
}

// Remedy has the app take the CPUs over. An only init container that asks for fewer than
// the first container of the app gets as many.
func (h InitHold) Remedy() report.Remedy {
	const effect = "With the same request or the same cores, the app container reuses all the init container's CPUs. A fractional request allocates none."
	if spec := h.pod.Object.Spec; len(h.Names) == 1 && len(spec.Containers) > 0 {
		app := spec.Containers[0].Resources.Requests[corev1.ResourceCPU]
		for i := range spec.InitContainers {
			if k := &spec.InitContainers[i]; k.Name == h.Names[0] && k.Resources.Requests.Cpu().Cmp(app) < 0 && app.MilliValue()%1000 == 0 {
				cpus := corev1.ResourceList{corev1.ResourceCPU: app}
				r := h.pod.Recreate(k.Name, fmt.Sprintf("Set init container %s of %s to %s CPUs, the same as the app container, which then reuses them.", k.Name, h.pod.Object.Name, app.String()), cpus, cpus)
				r.Effect = effect
				return r
			}
		}
	}
	return report.Remedy{Summary: "Give the init container the same CPU request as the first app container, or a fractional request.", Effect: effect,
		Cautions: report.Warn(report.CautionNote, "A fractional request keeps the pod Guaranteed as long as requests equal limits.")}
}

// InitHolds are those of all pods of the node.
func (n *Node) InitHolds() []InitHold {
	var out []InitHold
	for i := range n.Pods {
		if !facts.Active(&n.Pods[i]) {
			continue
		}
		if h, ok := InitHoldOf(facts.NewPod(n.Node, &n.Pods[i])); ok {
			out = append(out, h)
		}
	}
	return out
}

func (n *Node) readHeldForInits() cpuset.Set {
	var all cpuset.Set
	for _, h := range n.InitHolds() {
		all = all.Union(h.CPUs)
	}
	return all
}

// initDone says whether an init container is over: by its own status, or because
// a container of the app has started after it.
func initDone(c *facts.Pod, k facts.Container) bool {
	return k.Finished() || k.Init && !k.Sidecar && k.Status == nil && slices.ContainsFunc(c.Containers(), func(other facts.Container) bool {
		return !other.Init && (other.Running() || other.End() != nil)
	})
}
