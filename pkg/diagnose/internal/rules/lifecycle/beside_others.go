package lifecycle

import (
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// together says whether two nodes are one place for a term: its key has one value on both.
func together(key string, a, b *corev1.Node) bool {
	value, ok := a.Labels[key]
	return ok && value == b.Labels[key]
}

// barsBeside is the first term that keeps a pod off the place of another, nil for none.
func barsBeside(pod *corev1.Pod, other placed, at *corev1.Node) *corev1.PodAffinityTerm {
	terms := facts.AntiAffinity(pod)
	for i := range terms {
		if facts.TermMatches(&terms[i], pod, other.pod) && together(terms[i].TopologyKey, other.node, at) {
			return &terms[i]
		}
	}
	return nil
}

// keptApart names the pods that this one must not be beside, by its own anti-affinity or by theirs.
func keptApart(c *facts.Pod) (detail, bool) {
	rooms, _ := roomsFor(c)
	nodes, _ := c.Snap.Nodes()
	others := placedPods(c, nodes)
	var holders []placed
	var texts []string
	var theirs bool
	key := ""
	for _, r := range rooms {
		for _, o := range others {
			term := barsBeside(c.Object, o, r.Node)
			if term == nil {
				if term = barsBeside(o.pod, placed{c.Object, r.Node}, o.node); term == nil {
					continue
				}
				theirs = theirs || len(holders) == 0
			}
			if len(holders) == 0 {
				key = term.TopologyKey
			}
			holders = append(holders, o)
			texts = append(texts, fmt.Sprintf("%s on %s", o.pod.Name, o.node.Name))
			break
		}
	}
	if len(holders) == 0 {
		return detail{}, false
	}
	first := holders[0].pod
	d := detail{figures: []report.Figure{report.FigureCause.Row(check.Cut("anti-affinity with "+names(texts, 3), longestWait/2))},
		because: []report.Evidence{c.PodField("spec.affinity.podAntiAffinity", key, "not beside "+first.Namespace+"/"+first.Name)}}
	if theirs {
		d.because = []report.Evidence{{Source: "api:pods/" + first.Namespace + "/" + first.Name, Field: "spec.affinity.podAntiAffinity", Value: key, Means: "not beside this pod"}}
	}
	place := "node"
	if key != corev1.LabelHostname {
		place = "place with the same " + key
	}
	ref, owned := workload.Of(&c.Object.ObjectMeta)
	other, _ := workload.Of(&first.ObjectMeta)
	switch {
	case owned && other.String() == ref.String() && len(holders) == len(rooms):
		d.headline = fmt.Sprintf("each node that it may be on has a pod of the same %s already", ref.Kind.Kind)
		if hash := appsv1.DefaultDeploymentUniqueLabelKey; ref.Kind.Kind == workload.Deployment.Kind && c.Object.Labels[hash] != first.Labels[hash] {
			d.remedy = endsOldFirst(ref)
			return d, true
		}
		d.remedy = report.Remedy{Summary: fmt.Sprintf("The pod's anti-affinity allows one replica per %s. Add a node, run fewer replicas, or make the anti-affinity preferred.", place)}
	case theirs:
		d.remedy = report.Remedy{Summary: fmt.Sprintf("The anti-affinity of %s/%s excludes this pod. Add a node, or make that anti-affinity preferred.", first.Namespace, first.Name)}
	default:
		d.remedy = report.Remedy{Summary: fmt.Sprintf("The pod's anti-affinity excludes every %s with such a pod. Add a node, or make the anti-affinity preferred.", place)}
	}
	return d, true
}

// wantedBeside tells where the pods are that its affinity wants beside it, or that there are none.
func wantedBeside(c *facts.Pod) (detail, bool) {
	a := c.Object.Spec.Affinity
	nodes, known := clusterNodes(c)
	if a == nil || a.PodAffinity == nil || !known {
		return detail{}, false
	}
	others := placedPods(c, nodes)
	for _, term := range a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
		var at []string
		for _, o := range others {
			if facts.TermMatches(&term, c.Object, o.pod) {
				at = append(at, fmt.Sprintf("%s on %s", o.pod.Name, o.node.Name))
			}
		}
		selects := check.Clip(metav1.FormatLabelSelector(term.LabelSelector))
		because := []report.Evidence{c.PodField("spec.affinity.podAffinity", selects, "pods that have to be in the same "+term.TopologyKey)}
		switch {
		case len(at) > 0:
			return detail{figures: []report.Figure{report.FigureCause.Row(check.Cut("pod affinity requires a node with "+names(at, 3), longestWait/2))}, because: because,
				remedy: report.Remedy{Summary: "Free capacity on the nodes of those pods, or make the pod affinity preferred."}}, true
		case allPods(c) && !facts.TermMatches(&term, c.Object, c.Object): // the first of its own kind may be anywhere
			return detail{headline: fmt.Sprintf("its affinity wants it beside a pod with %s, and none runs", selects), because: because,
				remedy: report.Remedy{Summary: "Start those pods first, correct the labels in the pod affinity, or make it preferred."}}, true
		}
	}
	return detail{}, false
}

// endsOldFirst lets a rollout end old pods before it makes new ones, which cannot be beside them.
func endsOldFirst(ref workload.Ref) report.Remedy {
	strategy := "strategy"
	if ref.Kind.Kind == workload.DaemonSet.Kind {
		strategy = "updateStrategy"
	}
	patch := change.Field(map[string]int{"maxSurge": 0, "maxUnavailable": 1}, "spec", strategy, "rollingUpdate")
	return report.Remedy{Summary: "Let its rollout end the old pods first.", Steps: change.MergePatch(facts.ObjectOf(ref), patch)}
}
