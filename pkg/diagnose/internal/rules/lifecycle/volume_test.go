package lifecycle

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// Objects that stand behind a message: claim data has volume pv1 of a driver, tied to node n7 by its name; node n8 has it attached.
const (
	claimData  = `{"kind": "List", "apiVersion": "v1", "items": [{"metadata": {"name": "data", "namespace": "shop"}, "spec": {"volumeName": "pv1"}, "status": {"phase": "Bound"}}]}`
	claimFreed = `{"kind": "List", "apiVersion": "v1", "items": [{"metadata": {"name": "data", "namespace": "shop", "annotations": {"volume.kubernetes.io/storage-provisioner": "disk.example.com"}}, "spec": {"storageClassName": "fast"}, "status": {"phase": "Pending"}}]}`
	volumePV1  = `{"kind": "List", "apiVersion": "v1", "items": [{"metadata": {"name": "pv1"}, "spec": {"accessModes": ["ReadWriteOnce"], "csi": {"driver": "disk.example.com", "volumeHandle": "vol-1"},
		"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["n7"]}]}]}}}}]}`
)

// What the claims, volumes and pods of the cluster add to what is said of a volume.
func TestVolumesByTheirObjects(t *testing.T) {
	others := func(edit func(p *corev1.Pod)) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			p := b.Pod().DeepCopy()
			p.Name = "other"
			p.UID = "2"
			p.Spec.NodeName = "n8"
			edit(p)
			b.Pods = append(b.Pods, *p)
		}
	}
	driver := func(node string, ready corev1.ConditionStatus) func(*bundletest.Bundle) {
		return others(func(p *corev1.Pod) {
			p.Namespace = "kube-system"
			p.Spec.NodeName = node
			p.Spec.Volumes = []corev1.Volume{{HostPath: &corev1.HostPathVolumeSource{Path: "/var/lib/kubelet/plugins/disk.example.com/"}}}
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}
		})
	}
	attached := func(b *bundletest.Bundle) {
		b.Nodes = append(b.Nodes, corev1.Node{Name: "n8", Status: corev1.NodeStatus{VolumesAttached: []corev1.AttachedVolume{{Name: "kubernetes.io/csi/disk.example.com^vol-1"}}}})
	}
	whole := func(b *bundletest.Bundle) { b.Files["gaps.json"] = "[]" }
	none := func(*bundletest.Bundle) {}
	const unregistered = `MountVolume.MountDevice failed for volume "pv1" : driver name disk.example.com not found in the list of registered CSI drivers`
	const multi = `Multi-Attach error for volume "pv1" Volume is already exclusively attached to one node and can't be attached to another`
	const sum = "Unable to attach or mount volumes: unmounted volumes=[data], unattached volumes=[], failed to process volumes=[data]: error processing PVC shop/data: "
	for _, c := range []struct {
		name, reason, message, claims string
		edit                          func(*bundletest.Bundle)
		want                          []string
	}{
		{"a node has it, and no pod there", "FailedAttachVolume", multi, claimData, attached, []string{"node n8 still has its volume", "kubectl describe volumeattachment csi-bcaac627"}},
		{"a machine that is no node has it", "FailedAttachVolume", `googleapi: Error 400: RESOURCE_IN_USE_BY_ANOTHER_RESOURCE - The disk resource 'd' is already being used by 'projects/p/zones/z/instances/n9'`, claimData, none, []string{"n9 still has its volume, and is no node"}},
		{"a node has it mounted", "FailedMount", `MountVolume.MountDevice failed for volume "pv1" : rpc error: code = Internal desc = Volume pv1 still mounted on node n8`, claimData, attached, []string{"node n8 still has its volume mounted", "spec.nodeName=n8"}},
		{"a ConfigMap that Helm makes after the pod's Job", "FailedMount", `MountVolume.SetUp failed for volume "config" : configmap "web" not found`, claimData,
			func(b *bundletest.Bundle) {
				b.Pod().OwnerReferences = []metav1.OwnerReference{{Kind: "Job", Name: "shop-preinstall", UID: "j", Controller: new(true)}}
			}, []string{"there is no ConfigMap web", "that is too late"}},
		{"a pod that the cluster names has it", "FailedAttachVolume", `Waiting for detach for volume "pv1" Volume is already used by pod(s) db-0`, claimData, none, []string{"pod db-0 still has its volume"}},
		{"a pod of another namespace has it", "FailedAttachVolume", `Multi-Attach error for volume "pv1" Volume is already used by 1 pod(s) in different namespaces`, claimData, none, []string{"Two PersistentVolumes name the same disk"}},
		{"only one pod may use it", "FailedMount", "volume uses the ReadWriteOncePod access mode and is already in use by another pod", claimData, others(func(*corev1.Pod) {}), []string{"pod other uses its volume", "other on n8"}},
		{"it is on another node", "FailedMount", `MountVolume.NodeAffinity check failed for volume "pv1" : no matching NodeSelectorTerms`, claimData, none, []string{"its volume is on node n7, not on this one"}},
		{"the claim is not bound", "FailedMount", sum + "PVC is not bound", claimFreed, none, []string{"disk.example.com has not provisioned a volume for PVC data"}},
		{"there is no claim", "FailedMount", sum + `failed to fetch PVC from API server: persistentvolumeclaims "data" not found`, "", none, []string{"there is no PersistentVolumeClaim data"}},
		{"the claim is another's", "FailedMount", "PVC shop/oom-tmp was not created for pod shop/oom (pod is not owner)", claimData, none, []string{"the claim oom-tmp of its volume belongs to something else"}},
		{"the driver's pod is not ready", "FailedMount", unregistered, claimData, driver("smt2", corev1.ConditionFalse), []string{"disk.example.com does not run on the node", "kubectl noderes explain pod other -n kube-system"}},
		{"the driver's pod runs", "FailedMount", unregistered, claimData, driver("smt2", corev1.ConditionTrue), []string{"the kubelet does not know the storage driver disk.example.com"}},
		{"the driver leaves the node out", "FailedMount", unregistered, claimData, bundletest.InOrder(driver("n8", corev1.ConditionTrue), whole, func(b *bundletest.Bundle) {
			b.Object().Spec.Taints = []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}
		}), []string{"pod kube-system/other runs on n8, none on smt2", "does not tolerate the node's taint gpu"}},
		{"the driver is nowhere", "FailedMount", unregistered, claimData, bundletest.InOrder(whole, others(func(p *corev1.Pod) {
			p.Namespace = "kube-system"
			p.Spec.Volumes = nil
		})), []string{"install the driver"}},
		{"whether the driver is anywhere is not known", "FailedMount", unregistered, claimData, none, []string{"CSIDriverNotRegistered"}},
		{"many files change their owner", "FailedMount", "rpc error: code = DeadlineExceeded desc = context deadline exceeded", claimData, event(fsGroupInProgress, "", "Setting volume ownership is taking longer than expected"), []string{"fsGroupChangePolicy: OnRootMismatch"}},
		{"a claim that comes late", "FailedMount", "Unable to attach or mount volumes: unmounted volumes=[data], unattached volumes=[data]: timed out waiting for the condition", claimData, none, []string{"its volume data is not there in time", "storage driver disk.example.com"}},
		{"an attached claim that comes late, with a group for its files", "FailedMount", "Unable to attach or mount volumes: unmounted volumes=[data], unattached volumes=[data]: timed out waiting for the condition", claimData,
			func(b *bundletest.Bundle) {
				group := int64(1000)
				b.Pod().Spec.SecurityContext = &corev1.PodSecurityContext{FSGroup: &group}
				b.Event("SuccessfulAttachVolume", "", "AttachVolume.Attach succeeded", b.Pod().CreationTimestamp.Time)
			}, []string{"data is attached, and not mounted in time", "OnRootMismatch"}},
		{"a claim that waits for a scheduler, of a pod that names its node", "FailedMount", "Unable to attach or mount volumes: unmounted volumes=[data], unattached volumes=[data]: timed out waiting for the condition", claimFreed,
			func(b *bundletest.Bundle) {
				b.Event("WaitForFirstConsumer", "", "waiting for first consumer to be created before binding", b.Pod().CreationTimestamp.Time)
				b.Events[len(b.Events)-1].InvolvedObject = corev1.ObjectReference{Kind: "PersistentVolumeClaim", Namespace: "shop", Name: "data"}
			}, []string{"waits for the scheduler", "Remove nodeName"}},
		{"an unbound claim that comes late", "FailedMount", "Unable to attach or mount volumes: unmounted volumes=[data], unattached volumes=[data]: timed out waiting for the condition", claimFreed, none, []string{"disk.example.com has not provisioned"}},
		{"a key that its ConfigMap lacks", "FailedMount", `MountVolume.SetUp failed for volume "config" : configmap references non-existent config key: a.yaml`, claimData, none, []string{"ConfigMap web has no key a.yaml"}},
		{"a Secret of the storage", "FailedMount", `MountVolume.MountDevice failed for volume "pv1" : fetching NodeStageSecretRef ceph/rbd failed: secrets "rbd" not found`, claimData, none, []string{"no Secret rbd, which its storage needs", "kubectl -n ceph get secrets"}},
		{"a Secret that the volume's object names", "FailedMount", `MountVolume.MountDevice failed for volume "pv1" : secrets "rbd" not found`, claimData, none, []string{"no Secret rbd, which its storage needs", "where the PersistentVolume says"}},
		{"no event is left of an unbound claim", "", "", claimFreed, none, []string{"disk.example.com has not provisioned"}},
		{"no event is left of a volume in use", "", "", claimData, others(func(*corev1.Pod) {}), []string{"pod other still has its volume on another node"}},
		{"a ConfigMap that is there by now", "FailedMount", `MountVolume.SetUp failed for volume "config" : configmap "web" not found`, claimData,
			func(b *bundletest.Bundle) {
				b.Event("FailedMount", "", "Unable to attach or mount volumes: unmounted volumes=[data], unattached volumes=[data]: timed out waiting for the condition", b.Pod().CreationTimestamp.Add(2*time.Minute))
			}, []string{"its volume data is not there in time"}},
		{"a disk that is not attached, and why", "FailedAttachVolume", `AttachVolume.Attach failed for volume "pv1" : googleapi: Error 403: Required 'compute.disks.use' permission`, claimData,
			func(b *bundletest.Bundle) {
				b.Event("FailedMount", "", `Volume not attached according to node status for volume "pv1"`, b.Pod().CreationTimestamp.Add(2*time.Minute))
			}, []string{"CloudAccessDenied"}},
		{"an event that says nothing, and a log that does", "FailedMount", "Unable to attach or mount volumes: unmounted volumes=[config], unattached volumes=[]: timed out waiting for the condition", claimData,
			func(b *bundletest.Bundle) {
				b.Files["nodes/smt2/kubelet.log"] = `E1130 07:03:41.868086    3570 configmap.go:157] Couldn't get configMap shop/web: configmaps "web" not found` + "\n" + `I1130 07:03:42.1 3570 x.go:1] other` + "\n"
			}, []string{"there is no ConfigMap web"}},
		{"its own node has it, by the cloud", "FailedAttachVolume", `AttachVolume.Attach failed for volume "pv1" : Invalid volume: volume vol-1 is already attached to instances: 7a-1`, claimData,
			func(b *bundletest.Bundle) { b.Object().Spec.ProviderID = "openstack:///7a-1" }, []string{"attached to this node already", "kubectl -n shop delete pod oom"}},
		{"a driver whose storage is known", "FailedMount", `MountVolume.SetUp failed for volume "pv1" : rpc error: code = DeadlineExceeded desc = context deadline exceeded`, claimData,
			func(b *bundletest.Bundle) {
				b.Files["cluster/persistentvolumes.json"] = strings.Replace(volumePV1, "disk.example.com", "efs.csi.aws.com", 1)
			}, []string{"MountTimeout", "port 2049 in the security group"}},
		{"a ConfigMap that the cluster makes", "FailedMount", `MountVolume.SetUp failed for volume "kube-api-access-x2x9k" : configmap "kube-root-ca.crt" not found`, claimData, none, []string{"kube-controller-manager creates"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := bundletest.OOMPod(t)
			b.Pod().Spec.Volumes = []corev1.Volume{
				{Name: "data", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}},
				{Name: "config", ConfigMap: &corev1.ConfigMapVolumeSource{Name: "web"}}}
			pending(waiting("ContainerCreating", ""), age(5*time.Minute))(b)
			if c.reason != "" {
				event(c.reason, "", c.message)(b)
			}
			if c.claims != "" {
				b.Files["cluster/persistentvolumeclaims.json"] = c.claims
				b.Files["cluster/persistentvolumes.json"] = volumePV1
			}
			c.edit(b)
			found := findings(b, false)
			if len(found) != 1 {
				t.Fatalf("%+v", found)
			}
			said, _ := json.Marshal([]any{found[0].Reason, found[0].Headline, found[0].Figures, found[0].Remedies})
			for _, want := range c.want {
				if !strings.Contains(string(said), want) {
					t.Errorf("%s lacks %q", said, want)
				}
			}
		})
	}
}
