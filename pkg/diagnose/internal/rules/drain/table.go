package drain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// This file has the table of workloads, which plan --upgrade and plan --drain-each share.

// maxTableLines leaves room for the action on a screen of 24 rows.
const maxTableLines = 11

func newWorkloadTable() *screen.Table {
	columns := []screen.Column{{Head: "WORKLOAD"}, {Head: "OUTCOME", Wraps: true}, {Head: "FIX"}}
	return &screen.Table{Columns: columns, Noun: "workload", MaxLines: maxTableLines, Essential: true}
}

// shortCauses replace a pod's Why where that would not fit into a cell.
var shortCauses = map[report.Reason]string{
	drains.SeveralPDBs:        "several PDBs select it",
	drains.ReplacementUnready: "its new pod is not Ready",
	drains.DoNotDisrupt:       "do-not-disrupt",
	drains.NodeSilent:         "its kubelet does not answer",
	drains.StuckTerminating:   "stuck in Terminating",
	drains.DiskInUse:          "shared ReadWriteOnce disk",
	drains.RevisionFails:      "its new revision fails",
	drains.NoController:       "it has no controller",
	drains.JobFails:           "the eviction fails the Job",
	drains.VolumeLost:         "local volumes are deleted",
	drains.IgnoredByKarpenter: "Karpenter ignores it while Pending",
	drains.ServedByDRA:        "DRA serves its devices",
	drains.Returns:            "returns to the cordoned node",
	drains.NoReadyPod:         "briefly no Ready pod",
}

func shortCause(pod drains.Pod) string {
	switch {
	case pod.Reason == drains.PDBAllowsNone:
		return shortRefusal(pod)
	case pod.Reason == drains.OperatorActs && pod.Lift.Happens == facts.Unknown:
		return "its operator decides"
	case pod.Reason == drains.Unschedulable && pod.Room.IsTied:
		return "tied to a local volume"
	case pod.Reason == drains.Unschedulable && pod.Room.IsPinned:
		return "selects one host name"
	case pod.Reason == drains.Unschedulable && pod.Room.LostLabel != "":
		return "a new node lacks " + pod.Room.LostLabel
	case pod.Reason == drains.Unschedulable && isCrowdedOut(pod.Room):
		return "no room beside the DaemonSets of a new node"
	case pod.Reason == drains.Unschedulable && pod.Room.Exclusion != nil && pod.Room.FullPool == "":
		return "its NodePool cannot serve it"
	case pod.Reason == drains.Unschedulable && pod.Room.Like != nil:
		return "fits on no other node"
	}
	return cmp.Or(shortCauses[pod.Reason], pod.Why)
}

func isCrowdedOut(room *drains.MissingRoom) bool {
	return len(room.Daemons) > 0 || (room.Exclusion != nil && len(room.Exclusion.Obstacles[0].Daemons) > 0)
}

func shortRefusal(pod drains.Pod) string {
	pdb := pod.PDBs[0]
	name := "PDB"
	if pdb.Name != pod.Workload.Name {
		name += " " + pdb.Name
	}
	switch status := pdb.Status; {
	case facts.SyncFailedCondition(pdb) != nil:
		return name + " has SyncFailed"
	case status.ExpectedPods == 0:
		return name + " allows no eviction"
	case status.CurrentHealthy < status.ExpectedPods:
		return fmt.Sprintf("%s has %d of %d Ready", name, status.CurrentHealthy, status.ExpectedPods)
	default:
		return fmt.Sprintf("%s needs %d of %d", name, status.DesiredHealthy, status.ExpectedPods)
	}
}

func appendNew(texts []string, text string) []string {
	if slices.Contains(texts, text) {
		return texts
	}
	return append(texts, text)
}
