package admission

import (
	"errors"

	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// world is the managers of a node that a pod comes to.
type world struct {
	managers.Host
	// readmitted is set where the kubelet was started anew with other settings.
	readmitted *report.Readmitted
	// nextStart is why the kubelet, which runs, would not start again.
	nextStart error
}

// world is the node now, or with other settings as its kubelet's start with
// them leaves it: the state files are kept where that kubelet takes them, else
// removed as one has to; then the pods are admitted again in the order of their
// creation. A *node.StartError: that kubelet does not start.
func (q *whatIf) world(n *nodeView) (world, error) {
	h, err := n.managers.ManagerState(n == q.now)
	w := world{Host: h}
	if err != nil || h.Unmanaged {
		return w, err
	}
	if n == q.now {
		if _, err := node.Start(h.Config, h.Recorded, h.Pods...); !node.MayStart(err) {
			w.nextStart = err
		}
		_, err := h.Start()
		return w, err
	}
	w.readmitted = &report.Readmitted{}
	var nd *node.Node
	for {
		nd, err = node.Start(w.Config, w.Recorded, w.Pods...)
		var start *node.StartError
		if !errors.As(err, &start) || node.MayStart(err) {
			break
		}
		switch {
		case start.Stage == node.CPUManagerStart && w.Recorded.CPU != nil:
			w.Recorded.CPU = nil
			w.readmitted.CheckpointsRemoved = append(w.readmitted.CheckpointsRemoved, "/"+facts.CPUStatePath)
		case start.Stage == node.MemoryManagerStart && w.Recorded.Memory != nil:
			w.Recorded.Memory = nil
			w.readmitted.CheckpointsRemoved = append(w.readmitted.CheckpointsRemoved, "/"+facts.MemoryStatePath)
		default:
			return w, err
		}
	}
	pods := w.Pods
	w.Pods = nil
	for _, p := range pods {
		result, err := nd.Admit(p, nil)
		if err != nil {
			return w, err
		}
		if !result.Admit {
			w.readmitted.Refused = append(w.readmitted.Refused, report.ReadmitRefusal{Namespace: p.Namespace, Pod: p.Name, Reason: result.Reason, Message: result.Message})
			continue
		}
		w.readmitted.Admitted++
		w.Pods = append(w.Pods, p)
	}
	if err := nd.Collect(); err != nil {
		return w, err
	}
	w.Recorded = nd.State()
	return w, nil
}
