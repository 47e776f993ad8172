package drain

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// This file has the fixes for each cause of the model. A drain and an upgrade share them. The Action of a fix is its text in a table.

const (
	shortAccepted  = "accepted"
	shortNarrowing = "narrow tolerations"
)

func advise(short string, remedy check.Remedy) []scaledown.FixOption {
	return []scaledown.FixOption{{Remedy: remedy, Action: short}}
}

// fixesFor returns at least one fix for a pod's outcome, the best first.
func fixesFor(c *scaledown.Cluster, cause drains.Pod) []scaledown.FixOption {
	pod := cause.Pod
	name := cause.Name()
	switch cause.Reason {
	case drains.PDBAllowsNone, drains.SeveralPDBs:
		return pdbFixes(c, cause)
	case drains.DoNotDisrupt:
		fixer := scaledown.FixerOf(c)
		block := scaledown.Block{Check: scaledown.Check(disruption.CheckPodDoNotDisrupt), Pods: []*corev1.Pod{pod}}
		return usable(c, fixer.Options(fixer.ExpandToWorkload(block)), "wait, or unprotect it")
	case drains.Unschedulable:
		return []scaledown.FixOption{roomFix(cause)}
	case drains.VolumeLost:
		return []scaledown.FixOption{moveData(name)}
	case drains.DataDirLost:
		return advise("move the data first", check.Remedy{
			Summary: "First move the files of " + name + " from its volume " + drains.DataDirOf(pod).Name + " to a PersistentVolumeClaim, or back them up.",
		})
	case drains.IgnoredByKarpenter:
		required, _ := supply.IgnoredRequirement(pod)
		return []scaledown.FixOption{dropRequirement(name, required)}
	case drains.ServedByDRA:
		summary := "Check that another node has free devices for " + name + ", and then add --accept unknown."
		return advise("check the devices", check.Next(summary, change.Inspect("", "get", "resourceslices")))
	case drains.DiskInUse:
		return advise("keep them together", check.Remedy{
			Summary: "Keep the pods that share the volume of " + name + " on one node by a required pod affinity, or use a ReadWriteMany volume.",
		})
	case drains.RevisionFails:
		return advise("fix the rollout", check.Next("Fix or roll back the new revision first. Find out why it fails.", change.ExplainPod(pod.Namespace, cause.Failing.Name)))
	case drains.Returns:
		return advise(shortNarrowing, narrowTolerations(c, pod))
	case drains.NotCreated:
		return advise("let it create pods", check.Remedy{Summary: "Make sure that " + name + " can create a pod: " + cause.Why + "."})
	case drains.KubeletRejects:
		return advise("find a node", check.Next("Find a node whose kubelet admits the pod.", change.Plugin("whatif", "pod/"+pod.Name, "-n", pod.Namespace, "-l", platform.AllLinuxNodes)))
	case drains.NoController:
		return advise("add a controller", check.Remedy{Summary: "Run pod " + name + " under a controller, such as a Deployment."})
	case drains.JobFails:
		if advice, ok := scaledown.UnstartedAdvice(c, pod); ok {
			return advise(advice.Short, advice)
		}
		return advise("let it finish", check.Wait("Let Job "+name+" finish first."))
	case drains.NodeSilent:
		return advise("check the node", check.Next("Find out why the kubelet does not answer.", change.ExplainNode(pod.Spec.NodeName)))
	case drains.StuckTerminating:
		return advise("check the pod", check.Next("Find out why the pod does not terminate.", change.ExplainPod(pod.Namespace, pod.Name)))
	case drains.ReplacementUnready:
		return advise("fix its pods", check.Next("Find out why pods of "+name+" are not Ready.", change.Describe(scaledown.PDBObject(cause.PDBs[0]))))
	case drains.VirtualMachine:
		return virtualMachineFix(cause)
	case drains.OperatorActs:
		return advise("check its health", check.Next(check.Capitalize(cause.Why)+". Check that all its data has a healthy replica on another node, and then add --accept unknown.", nil))
	default:
		return []scaledown.FixOption{readMore(c, cause.Missing)}
	}
}

// readMore says how to get what was not read. list is as in [drains.Pod.Missing].
func readMore(c *scaledown.Cluster, list string) scaledown.FixOption {
	resource := strings.ToLower(list)
	for _, read := range c.Snap.FailedReads() {
		if read.Reason == snapshot.ReasonForbidden && strings.HasPrefix(read.Path, "cluster/"+resource+".") {
			summary := "Get the permission to list " + resource + ", and run this again. Or check those pods yourself, and add --accept unknown."
			return scaledown.FixOption{Remedy: check.Next(summary, nil), Action: "get the permission"}
		}
	}
	return scaledown.FixOption{Remedy: saveMore(), Action: "get more data"}
}

func saveMore() check.Remedy {
	return check.Next("Run this against the cluster, or save all that it needs for --from. Or check those pods yourself, and add --accept unknown. "+scaledown.SaveWarning, scaledown.SaveCommand())
}

func virtualMachineFix(cause drains.Pod) []scaledown.FixOption {
	if cause.Lift.Happens == facts.No {
		return advise("stop the VM", check.Remedy{Summary: "Stop VM " + cause.Name() + " for the drain (virtctl stop), or remove what its condition LiveMigratable names."})
	}
	return advise("check the VM", check.Next("Check the VM's evictionStrategy, and its condition LiveMigratable.",
		change.InspectNamed(cause.Pod.Namespace, "describe", []string{platform.VirtualMachines, cause.Workload.Name})))
}

func narrowTolerations(c *scaledown.Cluster, pod *corev1.Pod) check.Remedy {
	summary := "Replace the toleration that keeps " + scaledown.WorkloadName(pod) + " on a drained node with tolerations for the specific taints that it needs."
	return c.PatchTemplate(pod, nil, check.Remedy{Summary: summary})
}

// pdbFixes returns the fixes that explain node has for the same PodDisruptionBudgets, those with an edit first.
func pdbFixes(c *scaledown.Cluster, cause drains.Pod) []scaledown.FixOption {
	overlay := scaledown.BaseOverlay(c)
	if len(cause.PDBs) > 1 {
		return append(overlay.DropDuplicates(cause.PDBs), advise("narrow a selector", narrowSelectors(cause.Pod, cause.PDBs))...)
	}
	pdb := cause.PDBs[0]
	short := "fix its pods"
	if operators.Of(pdb) != nil {
		short = "use its operator"
	}
	fixes := usable(c, overlay.PDBFixes(pdb, []*corev1.Pod{cause.Pod}, true), short)
	if len(fixes) == 0 {
		return advise("check its pods", check.Next("Find out why the PodDisruptionBudget allows no eviction.", change.Describe(scaledown.PDBObject(pdb))))
	}
	return movedToFront(fixes, hasEdits)
}

// usable drops the fixes that are known to fail, and replaces the edits that a provider would revert. short is for those without an Action.
func usable(c *scaledown.Cluster, fixes []scaledown.FixOption, short string) (kept []scaledown.FixOption) {
	for _, fix := range fixes {
		if check.Failed(fix.Remedy) {
			continue
		}
		if scaledown.EditsAddon(c, fix.Steps) {
			fix = scaledown.FixOption{Remedy: scaledown.WithoutAddonEdits(c, []check.Remedy{fix.Remedy})[0], Action: "configure the add-on"}
		}
		if editsKind(fix, "HorizontalPodAutoscaler") {
			fix.Action = "raise HPA minReplicas"
		}
		fix.Action = cmp.Or(fix.Action, short)
		kept = append(kept, fix)
	}
	return kept
}

func hasEdits(fix scaledown.FixOption) bool { return len(fix.Steps.Edits()) > 0 }

func editsKind(fix scaledown.FixOption, kind string) bool {
	return slices.ContainsFunc(fix.Steps.Edits(), func(edit change.Edit) bool { return edit.Kind == kind })
}

func movedToFront[T any](items []T, isFirst func(T) bool) []T {
	var front, back []T
	for _, item := range items {
		if isFirst(item) {
			front = append(front, item)
		} else {
			back = append(back, item)
		}
	}
	return append(front, back...)
}

// staleAfterFix returns the PodDisruptionBudgets that select the same pod. The disruption controller has updated only one of them.
func staleAfterFix(cause drains.Pod) (names []types.NamespacedName) {
	if cause.Reason != drains.SeveralPDBs {
		return nil
	}
	for _, pdb := range cause.PDBs {
		names = append(names, types.NamespacedName{Namespace: pdb.Namespace, Name: pdb.Name})
	}
	return names
}
