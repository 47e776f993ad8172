package fix

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file finds the pods that a fix itself replaces or deletes. scaledown.Guard adds those that it leaves to an autoscaler.

// Replaced returns what the pods lose that a fix replaces. subject is what its finding is about, and may be empty.
func Replaced(s *snapshot.Snapshot, subject report.Subject, r check.Remedy) (losses []drains.Loss) {
	var owners []workload.Subject
	add := func(owner workload.Subject) {
		if owner.Name != "" && !slices.Contains(owners, owner) {
			owners = append(owners, owner)
		}
	}
	for _, step := range r.Steps {
		add(subjectOfObject(step.Restarts))
		for _, edit := range step.Edits {
			add(replacedBy(s, edit))
		}
	}
	if replacesWithoutEdit(r) {
		add(ownerOf(s, subject.Kind, subject.Namespace, subject.Name))
	}
	for _, owner := range owners {
		pods := s.Replicas(owner)
		if r.GoesBack {
			pods = replacedByRollback(pods)
		}
		losses = append(losses, LossesOfRollout(s, owner, pods)...)
	}
	if slices.ContainsFunc(r.Steps.Edits(), setsStorage) { // the size of the files is then the problem, and an eviction deletes them too
		return losses
	}
	return drains.WithMeasuredFiles(s, losses)
}

func setsStorage(e change.Edit) bool {
	return e.Reaches(string(corev1.ResourceEphemeralStorage)) || e.Reaches("sizeLimit")
}

// LossesOfRollout returns the files that the successors of a workload's pods lack.
func LossesOfRollout(s *snapshot.Snapshot, owner workload.Subject, pods []*corev1.Pod) (losses []drains.Loss) {
	for _, pod := range pods {
		losses = append(losses, drains.LossesOfReplacing(pod)...)
	}
	if slices.ContainsFunc(losses, drains.Loss.StaysOnNode) && namesNodeInTemplate(s, owner) {
		return slices.DeleteFunc(losses, drains.Loss.StaysOnNode)
	}
	return losses
}

func namesNodeInTemplate(s *snapshot.Snapshot, owner workload.Subject) bool {
	kind, isWorkload := workload.Selectable(owner.Kind)
	if !isWorkload {
		return false
	}
	w := facts.FindWorkload(s, workload.Ref{Kind: kind, Namespace: owner.Namespace, Name: owner.Name})
	return w != nil && w.Spec != nil && w.Spec.NodeName != ""
}

// replacesWithoutEdit reports whether a fix changes the pods of its subject in a way that no edit of their workload shows.
func replacesWithoutEdit(r check.Remedy) bool {
	edits := r.Steps.Edits()
	isInWords := len(edits) == 0 && !r.Steps.Runnable() && len(r.Settings)+len(r.Changes) > 0
	evictsByVPA := slices.ContainsFunc(edits, func(e change.Edit) bool { return e.Kind == vpaKind })
	return r.Does() == report.ActionFix && (isInWords || evictsByVPA || r.GoesBack)
}

// replacedBy returns the workload whose pods an edit replaces or scales away, or the zero value.
func replacedBy(s *snapshot.Snapshot, e change.Edit) workload.Subject {
	owner := subjectOfObject(e.Object)
	var replaces bool
	switch replicas, scales := e.Replicas(); {
	case e.Kind == "Pod" && e.CopyOf != "":
		return ownerOf(s, e.Kind, e.Namespace, e.CopyOf)
	case e.Kind == "Pod" && e.Subresource == "" && e.Type != change.TypeCreate && e.Reaches("spec"): // it is made where the pod comes from
		return ownerOf(s, e.Kind, e.Namespace, e.Name)
	case e.Kind == "Pod":
		replaces = false
	case scales:
		replaces = int(replicas) < len(slices.DeleteFunc(slices.Clone(s.Replicas(owner)), hasEnded))
	case e.Reaches("strategy"): // it lets a stuck rollout go on
		replaces = e.Reaches("template") || len(olderRevisions(s.Replicas(owner))) > 0
	default:
		replaces = e.Type == change.TypeDelete || e.RollsOut() || slices.ContainsFunc([]string{"template", "paused", "partition"}, e.Reaches)
	}
	if !replaces {
		return workload.Subject{}
	}
	return owner
}

// replacedByRollback leaves out the older pods, which stay. While those run, a new pod that is not Ready has taken over no data.
func replacedByRollback(pods []*corev1.Pod) []*corev1.Pod {
	older := olderRevisions(pods)
	if len(older) == 0 {
		return pods
	}
	return slices.DeleteFunc(slices.Clone(pods), func(pod *corev1.Pod) bool { return older[facts.RevisionHash(pod)] || !facts.PodReady(pod) })
}

// olderRevisions returns the revisions of the active pods, other than that of the newest pod.
func olderRevisions(pods []*corev1.Pod) map[string]bool {
	var newest *corev1.Pod
	revisions := map[string]bool{}
	for _, pod := range pods {
		if hasEnded(pod) {
			continue
		}
		revisions[facts.RevisionHash(pod)] = true
		if newest == nil || pod.CreationTimestamp.After(newest.CreationTimestamp.Time) {
			newest = pod
		}
	}
	if newest != nil {
		delete(revisions, facts.RevisionHash(newest))
	}
	return revisions
}

func hasEnded(pod *corev1.Pod) bool { return !facts.IsActivePod(pod) || pod.DeletionTimestamp != nil }

func subjectOfObject(o change.Object) workload.Subject {
	return workload.Subject{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}
}

// ownerOf returns the workload of a pod. Any other object stands for itself.
func ownerOf(s *snapshot.Snapshot, kind, namespace, name string) workload.Subject {
	if kind == "Pod" {
		if pod := facts.FindNamed(s.Pods, namespace, name); pod != nil {
			return workload.SubjectOf(&pod.ObjectMeta)
		}
	}
	return workload.Subject{Kind: kind, Namespace: namespace, Name: name}
}

// Deleted returns what is lost with the pods, nodes and claims that some edits delete.
func Deleted(s *snapshot.Snapshot, edits []change.Edit) (losses []drains.Loss) {
	for _, edit := range edits {
		if edit.Type != change.TypeDelete {
			continue
		}
		switch edit.Kind {
		case "PersistentVolumeClaim":
			losses = append(losses, drains.Loss{Workload: subjectOfObject(edit.Object), Harm: report.HarmDeletesData, OfClaim: true})
		case "Pod":
			losses = append(losses, lossesOfDeleting(s, facts.FindNamed(s.Pods, edit.Namespace, edit.Name))...)
		case "Node":
			losses = append(losses, drains.Of(s).LossesOn(edit.Name)...)
		case "NodeClaim":
			if node := nodesOfClaims(s)[edit.Name]; node != "" {
				losses = append(losses, drains.Of(s).LossesOn(node)...)
			}
		}
	}
	return losses
}

// lossesOfDeleting takes nil for a pod that was not read.
func lossesOfDeleting(s *snapshot.Snapshot, pod *corev1.Pod) []drains.Loss {
	switch {
	case pod == nil:
		return nil
	case facts.IsBare(pod):
		return drains.LossesOfRemoving(pod)
	}
	return LossesOfRollout(s, workload.SubjectOf(&pod.ObjectMeta), []*corev1.Pod{pod})
}

type claimNodesKey struct{}

// nodesOfClaims returns the name of each NodeClaim's node. It is empty if the NodeClaims were not read.
func nodesOfClaims(s *snapshot.Snapshot) map[string]string {
	return s.Derived(claimNodesKey{}, func() map[string]string {
		data, _ := s.CustomList("nodeclaims.karpenter.sh")
		claims, _ := karpenter.DecodeNodeClaims(data)
		nodes := map[string]string{}
		for _, claim := range claims {
			nodes[claim.Name] = claim.Status.NodeName
		}
		return nodes
	})
}
