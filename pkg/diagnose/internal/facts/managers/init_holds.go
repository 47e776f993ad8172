package managers

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// InitHold are CPUs that stay booked for init containers of a pod that are done.
type InitHold struct {
	CPUs        cpuset.Set
	Pod         *facts.Pod
	Inits, Apps cpuset.Set
	Names       []string
	Because     []report.Evidence
}

// InitHoldOf finds them in an active pod.
func InitHoldOf(c *facts.Pod) (InitHold, bool) {
	h := InitHold{Pod: c}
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
	return fmt.Sprintf("%s %s %s allocated to a completed init container of %s", check.Noun(h.CPUs.Size(), "CPU"), h.CPUs, check.Verb(h.CPUs.Size(), "stays", "stay"), h.Pod.Object.Name)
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
