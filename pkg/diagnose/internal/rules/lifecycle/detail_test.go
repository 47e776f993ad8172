package lifecycle

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// What the cluster's objects add to the scheduler's words: the label, the claim or the pod that
// these leave out, on a node n1 in zone a with a pod b.
func TestDetails(t *testing.T) {
	const (
		labels = "0/1 nodes are available: 1 node(s) didn't match Pod's node affinity/selector."
		apart  = "0/1 nodes are available: 1 node(s) didn't match pod anti-affinity rules."
		spread = "0/2 nodes are available: 1 node(s) didn't match pod topology spread constraints, 1 node(s) had untolerated taint {control: }."
	)
	const (
		unbound = "0/1 nodes are available: 1 node(s) didn't find available persistent volumes to bind."
		reach   = "0/1 nodes are available: 1 node(s) had volume node affinity conflict."
	)
	karpenter := func(reason, message string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Object().Labels["karpenter.sh/nodepool"] = "default"
			b.Events = append(b.Events, corev1.Event{Namespace: "ns", Name: "a.1", Reason: reason, LastTimestamp: metav1.NewTime(time.Date(2026, 11, 30, 9, 0, 0, 0, time.UTC)), Source: corev1.EventSource{Component: "karpenter"},
				InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "ns", Name: "a"}, Message: message})
		}
	}
	selects := func(pairs ...string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Pod().Spec.NodeSelector = map[string]string{}
			for _, p := range pairs {
				key, value, _ := strings.Cut(p, "=")
				b.Pod().Spec.NodeSelector[key] = value
			}
		}
	}
	web := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
	anti := func(b *bundletest.Bundle) {
		for i := range b.Pods {
			b.Pods[i].Labels = map[string]string{"app": "web", "pod-template-hash": "1"}
		}
		b.Pods[1].Namespace = b.Pods[0].Namespace
		b.Pod().Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{LabelSelector: web, TopologyKey: corev1.LabelHostname}}}}
	}
	ownedBy := func(names ...string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			yes := true
			for i, name := range names {
				_, b.Pods[i].Labels["pod-template-hash"], _ = strings.Cut(name, "-")
				b.Pods[i].OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: name, Controller: &yes}}
			}
		}
	}
	claims := func(claim, volume string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Pod().Spec.Volumes = []corev1.Volume{{Name: "data", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}
			b.Files["cluster/persistentvolumeclaims.json"] = `{"kind": "List", "apiVersion": "v1", "items": [{"metadata": {"name": "data", "namespace": "ns"}, "spec": {"accessModes": ["ReadWriteOnce"], "storageClassName": "fast", "resources": {"requests": {"storage": "5Gi"}}` + claim + `}}]}`
			b.Files["cluster/persistentvolumes.json"] = `{"kind": "List", "apiVersion": "v1", "items": [{"metadata": {"name": "pv1"}, "spec": {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "9Gi"}, ` + volume + `}]}`
		}
	}
	says := func(message string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			claims("", `"storageClassName": "fast"}, "status": {"phase": "Bound"}`)(b)
			b.Events = append(b.Events, corev1.Event{Namespace: "ns", Name: "data.1", Reason: "ProvisioningFailed", Message: message, LastTimestamp: metav1.NewTime(time.Date(2026, 11, 30, 9, 0, 0, 0, time.UTC)),
				InvolvedObject: corev1.ObjectReference{Kind: "PersistentVolumeClaim", Namespace: "ns", Name: "data"}})
		}
	}
	for _, c := range []struct {
		name, message string
		edit          func(*bundletest.Bundle)
		want          []string
	}{
		{"taints that an old scheduler does not name", "0/1 nodes are available: 1 node(s) had taints that the pod didn't tolerate.", func(b *bundletest.Bundle) {
			b.Object().Spec.Taints = []corev1.Taint{{Key: "node-role.kubernetes.io/master", Effect: corev1.TaintEffectNoSchedule}}
		}, []string{"UntoleratedTaint", "kubectl taint nodes n1 node-role.kubernetes.io/master:NoSchedule-"}},
		{"a label that no node has", labels, selects("disk=ssd"), []string{"no node has the label disk=ssd that it selects", "kubectl label --overwrite nodes n1 disk=ssd"}},
		{"a label of another value", labels, selects("zone=b"), []string{"no node has the label zone=b", "nodes have zone: a", "should run on a node with a"}},
		{"a label by its old name", labels, selects("node-role.kubernetes.io/master="), []string{"Select node-role.kubernetes.io/control-plane instead"}},
		{"a node that is gone", labels, selects("kubernetes.io/hostname=n7"), []string{"it selects the node n7, and there is none of that name"}},
		{"the node has the labels by now", labels, selects("zone=a"), []string{"none"}},
		{"more replicas than nodes", apart, bundletest.InOrder(anti, ownedBy("web-1", "web-1")), []string{"each node that it may be on has a pod of the same Deployment already", "pod ns/b", "run fewer replicas"}},
		{"a rollout", apart, bundletest.InOrder(anti, ownedBy("web-2", "web-1")), []string{"Let its rollout end the old pods first", "deployment/web"}},
		{"the anti-affinity of the other", apart, func(b *bundletest.Bundle) {
			anti(b)
			b.Pods[1].Spec.Affinity = b.Pods[0].Spec.Affinity
			b.Pods[0].Spec.Affinity = nil
		}, []string{"anti-affinity of ns/b"}},
		{"a spread that counts a node that is not for it", spread, func(b *bundletest.Bundle) {
			anti(b)
			b.Pod().Spec.Affinity = nil
			b.Pod().Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{MaxSkew: 1, TopologyKey: corev1.LabelHostname, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: web}}
			n2 := b.Object().DeepCopy()
			n2.Name = "n2"
			n2.Labels = map[string]string{corev1.LabelHostname: "n2"}
			n2.Spec.Taints = []corev1.Taint{{Key: "control", Effect: corev1.TaintEffectNoSchedule}}
			b.Nodes = append(b.Nodes, *n2)
		}, []string{"n2, whose taints it does not tolerate", "n2 0, n1 1; maxSkew 1", "nodeTaintsPolicy: Honor"}},
		{"no such class", unbound, says(`storageclass.storage.k8s.io "fast" not found`), []string{"StorageClassNotFound", "kubectl get storageclasses"}},
		{"a provisioner that fails", unbound, says(`Failed to provision volume with StorageClass "fast": rpc error: code = Internal desc = the moon is full`), []string{"ProvisioningFailed", "the moon is full"}},
		{"a volume of a claim that is gone", unbound, claims("", `"storageClassName": "fast", "claimRef": {"name": "old"}}, "status": {"phase": "Released"}`), []string{"pv1 would fit, and is still bound to a deleted PVC", "patch persistentvolumes pv1"}},
		{"a volume of another class", unbound, claims("", `"storageClassName": "slow"}, "status": {"phase": "Available"}`), []string{"volume pv1 is free, but of class slow"}},
		{"no volume at all", unbound, claims("", `"storageClassName": "fast"}, "status": {"phase": "Bound"}`), []string{"no volume is free for its claim data", "5Gi of class fast"}},
		{"a volume on a node that is gone", reach, claims(`, "volumeName": "pv1"`, `"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["n7"]}]}]}}}, "status": {"phase": "Bound"}`),
			[]string{"its volume is tied to node n7, and there is none of that name", "Recreate the PersistentVolume", "n1"}},
		{"a volume on a node that it does not select", reach, bundletest.InOrder(selects("zone=b"), claims(`, "volumeName": "pv1"`, `"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["n1"]}]}]}}}, "status": {"phase": "Bound"}`)),
			[]string{"n1, which its node selector excludes"}},
		{"a label that Karpenter gives no node", labels, bundletest.InOrder(selects("team=a"), karpenter("FailedScheduling", `Failed to schedule pod, incompatible with nodepool "default", daemonset overhead={"cpu":"1"}, incompatible requirements, label "team" does not have known values`)),
			[]string{"Karpenter: incompatible with nodepool \\\"default\\\", incompatible requirements", "Add the label team to the NodePool"}},
		{"an affinity that no new node meets", labels, karpenter("FailedScheduling", `incompatible with nodepool "default", key kubernetes.io/hostname, kubernetes.io/hostname DoesNotExist not in kubernetes.io/hostname In [hostname-placeholder-7]`),
			[]string{"affinity to other pods over kubernetes.io/hostname"}},
		{"a node that Karpenter counts on", labels, karpenter("Nominated", "Pod should schedule on: nodeclaim/default-x, node/n1"), []string{"nominated n1, and why the scheduler rejects it is not determined", "describe node n1"}},
		{"the node that it selects has a taint", labels, bundletest.InOrder(selects("zone=a"), func(b *bundletest.Bundle) {
			b.Object().Spec.Taints = []corev1.Taint{{Key: "team", Value: "x", Effect: corev1.TaintEffectNoSchedule}}
		}), []string{"n1, which it selects, has a taint that it does not tolerate", "team=x:NoSchedule", "toleration for team"}},
		{"ephemeral storage that no kubelet counts", "0/1 nodes are available: 1 Insufficient ephemeral-storage.", func(b *bundletest.Bundle) {
			b.Pods[1].Namespace = "kube-system"
			b.Pod().Spec.Containers[0].Resources.Requests[corev1.ResourceEphemeralStorage] = resource.MustParse("1Mi")
			delete(b.Object().Status.Allocatable, corev1.ResourceEphemeralStorage)
		}, []string{"these kubelets do not count it"}},
		{"a label that a cloud's pool lacks", labels, bundletest.InOrder(selects("team=a"), func(b *bundletest.Bundle) {
			b.Object().Labels["cloud.google.com/gke-nodepool"] = "default"
		}), []string{"team=a to the node pool (cloud.google.com/gke-nodepool)"}},
		{"a volume in a zone without nodes", reach, claims(`, "volumeName": "pv1"`, `"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "topology.ebs.csi.aws.com/zone", "operator": "In", "values": ["c"]}]}]}}}, "status": {"phase": "Bound"}`),
			[]string{"its volume is in c, where the cluster has no node"}},
		{"a volume in a zone where Karpenter makes no nodes", reach, bundletest.InOrder(claims(`, "volumeName": "pv1"`, `"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["c"]}]}]}}}, "status": {"phase": "Bound"}`),
			karpenter("FailedScheduling", `incompatible with nodepool "default", incompatible requirements, key topology.kubernetes.io/zone, topology.kubernetes.io/zone In [c] not in topology.kubernetes.io/zone In [a]`)),
			[]string{"its volume is in c, where the cluster has no node", "allow that zone in the requirements of the pod's NodePool"}},
		{"a node that Karpenter makes in another zone than the volume", reach, bundletest.InOrder(claims(`, "volumeName": "pv1"`, `"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["c"]}]}]}}}, "status": {"phase": "Bound"}`),
			karpenter("Nominated", "Pod should schedule on: nodeclaim/default-x, node/n1")), []string{"topology.kubernetes.io/zone: c", "topology.kubernetes.io/zone: c"}},
		{"a volume on a cordoned node", reach, bundletest.InOrder(claims(`, "volumeName": "pv1"`, `"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["n1"]}]}]}}}, "status": {"phase": "Bound"}`),
			func(b *bundletest.Bundle) { b.Object().Spec.Unschedulable = true }), []string{"only node n1 reaches its volume, and is cordoned", "kubectl uncordon n1"}},
		{"a volume that its claim names and is not there", unbound, claims(`, "volumeName": "pv7"`, `"storageClassName": "fast"}, "status": {"phase": "Available"}`), []string{"there is no volume pv7, which its claim names"}},
		{"a volume that is kept for another claim", unbound, claims("", `"storageClassName": "fast", "claimRef": {"name": "b", "namespace": "ns"}}, "status": {"phase": "Available"}`), []string{"is kept for claim ns/b"}},
		{"a claim that names no class, beside a volume of one", unbound, bundletest.InOrder(claims("", `"storageClassName": "slow"}, "status": {"phase": "Available"}`), func(b *bundletest.Bundle) {
			b.Files["cluster/persistentvolumeclaims.json"] = strings.Replace(b.Files["cluster/persistentvolumeclaims.json"], `"storageClassName": "fast", `, "", 1)
		}), []string{"names no StorageClass, and there is no default one", "pv1 is free in class slow"}},
		{"a volume without the labels", unbound, claims(`, "selector": {"matchLabels": {"tier": "db"}}`, `"storageClassName": "fast"}, "status": {"phase": "Available"}`), []string{"lacks the labels that the claim selects", "tier=db"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			waiting := bundletest.GuaranteedPod("a", 5, "1")
			other := bundletest.GuaranteedPod("b", 1, "2")
			waiting.Spec.NodeName = ""
			waiting.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: c.message,
				LastTransitionTime: metav1.NewTime(time.Date(2026, 11, 30, 8, 5, 0, 0, time.UTC))}}}
			b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "0-7", nil, waiting, other)(t)
			b.Object().Labels = map[string]string{corev1.LabelHostname: "n1", "zone": "a", corev1.LabelTopologyZone: "a", "node-role.kubernetes.io/control-plane": ""}
			c.edit(b)
			n := facts.NewNode(b.Open(), "", time.Time{})
			pod := facts.NewPod(n, b.Pod())
			found := check.Apply(PodRules, pod)
			if len(found) != 1 {
				t.Fatalf("%d findings", len(found))
			}
			said, _ := json.Marshal([]any{found[0].Reason, found[0].Headline, found[0].Figures, found[0].Output().Remedies})
			if c.want[0] == "none" {
				if _, ok := missingNodeLabel(pod); ok {
					t.Errorf("%s", said)
				}
				return
			}
			for _, want := range c.want {
				if !strings.Contains(string(said), want) {
					t.Errorf("%s lacks %q", said, want)
				}
			}
		})
	}
}
