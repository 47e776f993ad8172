package nodefix_test

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const poolLabel = "cloud.google.com/gke-nodepool"

// managedPool returns a GKE pool in which pod a may move, and a second node has pod store.
func managedPool(t *testing.T) (b *bundletest.Bundle, store *corev1.Pod) {
	t.Helper()
	b = replicaWithRoom(t, "7")
	for i := range b.Nodes {
		b.Nodes[i].Labels = map[string]string{poolLabel: "main", corev1.LabelHostname: b.Nodes[i].Name}
		b.Nodes[i].Status.NodeInfo.KubeletVersion = "v1.34.1-gke.100"
	}
	b.Pods = append(b.Pods, *b.Pod().DeepCopy())
	store = &b.Pods[len(b.Pods)-1]
	store.Name = "store"
	store.UID = "store"
	store.OwnerReferences[0].Name = "store"
	store.Spec.NodeName = "n2"
	return b, store
}

func TestAKubeletFixIsJudgedOnEveryNodeThatItReaches(t *testing.T) {
	type edit func(*bundletest.Bundle, *corev1.Pod)
	keeps := func(source corev1.VolumeSource) edit {
		return func(_ *bundletest.Bundle, store *corev1.Pod) {
			store.Spec.Volumes = []corev1.Volume{{Name: "files", VolumeSource: source}}
			store.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "files", MountPath: "/var/lib/postgresql/data"}}
		}
	}
	runs := func(info corev1.NodeSystemInfo) edit {
		return func(b *bundletest.Bundle, _ *corev1.Pod) {
			b.Nodes[0].Status.NodeInfo = info
			b.Nodes[1].Status.NodeInfo = info
		}
	}
	emptyDir := keeps(corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}})
	localVolume := func(b *bundletest.Bundle, store *corev1.Pod) {
		keeps(corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "files"}})(b, store)
		b.Files["cluster/persistentvolumeclaims.json"] = `{"items":[{"metadata":{"name":"files","namespace":"` + store.Namespace + `"},"spec":{"volumeName":"disk"}}]}`
		b.Files["cluster/persistentvolumes.json"] = `{"items":[{"metadata":{"name":"disk"},"spec":{"local":{"path":"/mnt/disk"}}}]}`
	}
	isBare := func(_ *bundletest.Bundle, store *corev1.Pod) { store.OwnerReferences = nil }
	onOwnNode := func(b *bundletest.Bundle, store *corev1.Pod) { store.Spec.NodeName = b.Node }
	inOtherPool := func(b *bundletest.Bundle, _ *corev1.Pod) { b.Nodes[1].Labels[poolLabel] = "stores" }
	reboots := runs(corev1.NodeSystemInfo{KubeletVersion: "v1.34.1", OSImage: "Red Hat Enterprise Linux CoreOS 9"})
	reachesNewNodes := runs(corev1.NodeSystemInfo{KubeletVersion: "v1.34.1-eks-1234567"})
	for name, test := range map[string]struct {
		edits []edit
		want  report.FixHarm
	}{
		"nothing to lose":                 {nil, ""},
		"an emptyDir on another node":     {[]edit{emptyDir}, report.HarmDeletesData},
		"a bare pod there":                {[]edit{isBare}, report.HarmDeletesPod},
		"another pool":                    {[]edit{emptyDir, inOtherPool}, ""},
		"a local volume":                  {[]edit{localVolume}, report.HarmDeletesData},
		"a local volume on the same node": {[]edit{localVolume, onOwnNode}, report.HarmDeletesData},
		"a reboot keeps that volume":      {[]edit{localVolume, reboots}, ""},
		"but no emptyDir":                 {[]edit{emptyDir, reboots}, report.HarmDeletesData},
		"only this node is replaced":      {[]edit{emptyDir, reachesNewNodes}, ""},
		"and it has the data":             {[]edit{emptyDir, reachesNewNodes, onOwnNode}, report.HarmDeletesData},
	} {
		b, store := managedPool(t)
		for _, apply := range test.edits {
			apply(b, store)
		}
		for _, steps := range []change.Steps{change.KubeletConfig(b.Node, change.Field("0,3", "reservedSystemCPUs")), nodefix.SetKubelet(b.Node, "podPidsLimit")} {
			r := nodefix.Complete(b.Open(), check.Remedy{Steps: steps})
			if r.AnyHarm() != test.want {
				t.Errorf("%s: got the harm %q with the warning %q, want %q", name, r.AnyHarm(), r.Cautions, test.want)
			}
			if again := nodefix.Complete(b.Open(), r); !slices.Equal(again.Cautions, r.Cautions) {
				t.Errorf("%s: a second pass changes the warning to %q", name, again.Cautions)
			}
		}
	}
}

func TestAPoolsFixAsksForWhatWasNotRead(t *testing.T) {
	b, _ := managedPool(t)
	b.Files["gaps.json"] = `[{"path":"cluster/pods.json","reason":"Refused","detail":"only the objects related to the selected pods and nodes"}]`
	r := nodefix.Complete(b.Open(), check.Remedy{Steps: nodefix.UpgradeKubelet(b.Node)})
	if r.Check == nil || !r.Check.NeedsAllNodes || !r.Check.NeedsAllVolumes || !r.Cautions.Has(report.CautionPrecondition) {
		t.Errorf("got the check %+v and the warning %q", r.Check, r.Cautions)
	}
}
