package lifecycle

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// age is how long ago the pod of a case was created.
func age(d time.Duration) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		at := metav1.NewTime(facts.NewNode(b.Open(), "", time.Time{}).At.Add(-d))
		b.Pod().CreationTimestamp = at
		for i := range b.Pod().Status.Conditions {
			b.Pod().Status.Conditions[i].LastTransitionTime = at
		}
	}
}

func waiting(reason, message string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		status := &b.Pod().Status.ContainerStatuses[0]
		*status = corev1.ContainerStatus{Name: status.Name, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}}}
	}
}

func image(name string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) { b.Pod().Spec.Containers[0].Image = name }
}

// unseen is a pod at which no scheduler has looked.
func unseen(b *bundletest.Bundle) { b.Pod().Status.Conditions = nil }

// initRuns is an init container that has run for a while.
func initRuns(before time.Duration) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		at := metav1.NewTime(facts.NewNode(b.Open(), "", time.Time{}).At.Add(-before))
		b.Pod().Spec.InitContainers = []corev1.Container{{Name: "wait-db"}}
		b.Pod().Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "wait-db", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: at}}}}
	}
}

// ended is a pod whose container ended a while ago and was not started again.
func ended(reason string, code int32, before time.Duration) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		at := metav1.NewTime(facts.NewNode(b.Open(), "", time.Time{}).At.Add(-before))
		b.Pod().Status.Phase = corev1.PodRunning
		status := &b.Pod().Status.ContainerStatuses[0]
		*status = corev1.ContainerStatus{Name: status.Name, ContainerID: "containerd://0d1f", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: reason, ExitCode: code, FinishedAt: at}}}
	}
}

func unscheduled(reason, message string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Pod().Spec.NodeName = ""
		b.Pod().Status.ContainerStatuses = nil
		b.Pod().Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: reason, Message: message}}
	}
}

func event(reason, container, message string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Event(reason, container, message, b.Pod().CreationTimestamp.Add(time.Minute))
	}
}

// pending is a pod of which the API server alone tells.
func pending(edits ...func(*bundletest.Bundle)) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		bundletest.OnlyAPI(b)
		b.Events = []corev1.Event{}
		b.Pod().Status.Phase = corev1.PodPending
		bundletest.InOrder(edits...)(b)
	}
}

// TestGone asks what kept pods from their start of which only events are left.
func TestGone(t *testing.T) {
	at := metav1.NewTime(time.Date(2026, 11, 30, 6, 0, 0, 0, time.UTC))
	for _, m := range [][4]string{
		{"Failed", "spec.containers{app}", `Failed to pull image "example.com/web:2": rpc error: code = NotFound desc = example.com/web:2: not found`, "ImageNotFound"},
		{"Failed", "spec.containers{app}", `Error: configmap "web" not found`, "ConfigMapNotFound"},
		{"FailedCreatePodSandBox", "", "Failed to create pod sandbox: open /run/flannel/subnet.env: no such file or directory", "CNINotReady"},
		{"FailedScheduling", "", "0/3 nodes are available: 3 Insufficient cpu.", "InsufficientResources"},
		{"Started", "spec.containers{app}", "Started container app", ""},
	} {
		source := corev1.EventSource{Component: "kubelet", Host: "smt2"}
		if m[0] == "FailedScheduling" {
			source = corev1.EventSource{Component: "default-scheduler"}
		}
		e := corev1.Event{InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "shop", Name: "web", FieldPath: m[1]}, Reason: m[0], Message: m[2], Source: source, Type: "Warning", FirstTimestamp: at, LastTimestamp: at}
		b := bundletest.OOMPod(t)
		b.Events = []corev1.Event{e}
		pod := PodOfEvents("shop", "web", b.Events)
		found := FindingsFromEvents(facts.NewPodWithoutCgroups(facts.NewNode(b.Open(), pod.Spec.NodeName, time.Time{}), pod), true)
		if (len(found) > 0) != (m[3] != "") || (len(found) > 0 && (found[0].State != "gone" || string(found[0].Reason) != m[3])) {
			t.Errorf("%s: %+v", m[2], found)
		}
	}
}

func startingFamily() bundletest.Family {
	full := "0/3 nodes are available: 3 Insufficient cpu. preemption: 0/3 nodes are available: 3 No preemption victims found for incoming pod."
	unknownTag := `Back-off pulling image "example.com/web:2": ErrImagePull: rpc error: code = NotFound desc = example.com/web:2: not found`
	noMap := `configmap "web" not found`
	noSecret := `MountVolume.SetUp failed for volume "tls" : secret "tls" not found`
	f := bundletest.Family{Name: "starting", Codes: bundletest.Codes[*facts.Pod, *facts.Node](PodRules, nil), Cases: []bundletest.RuleCase{
		{Name: "only an event tells, as of old schedulers", Edit: pending(func(b *bundletest.Bundle) {
			b.Pod().Spec.NodeName = ""
			b.Pod().Status.Conditions = nil
			b.Event("FailedScheduling", "", "Failed for reason PodFitsResources and possibly others", b.Pod().CreationTimestamp.Add(time.Minute))
		}, age(10*time.Minute)), Want: []string{"pod-unschedulable@ proven"}, Text: []string{"InsufficientResources"}},
		{Name: "no room", Edit: pending(unscheduled("Unschedulable", full), age(10*time.Minute)), Want: []string{"pod-unschedulable@ proven"},
			Text: []string{"InsufficientResources", "for 10 min", "noderes top nodes"}},
		{Name: "no room for a moment", Edit: pending(unscheduled("Unschedulable", full), age(time.Minute))},
		{Name: "a node on its way", Edit: pending(unscheduled("Unschedulable", full), age(10*time.Minute), event("TriggeredScaleUp", "", "pod triggered scale-up: [{ng-1 3->4 (max: 9)}]"))},
		{Name: "a node that did not come", Edit: pending(unscheduled("Unschedulable", full), age(20*time.Minute), event("TriggeredScaleUp", "", "pod triggered scale-up: [{ng-1 3->4 (max: 9)}]")),
			Want: []string{"pod-unschedulable@ proven"}, Text: []string{"a new node was expected", "pod triggered scale-up"}},
		{Name: "no node on its way", Edit: pending(unscheduled("Unschedulable", full), age(10*time.Minute), event("NotTriggerScaleUp", "", "pod didn't trigger scale-up: 1 max node group size reached")),
			Want: []string{"pod-unschedulable@ proven"}, Text: []string{"Cluster Autoscaler: pod didn't trigger scale-up: 1 max node group size reached", "Raise the maximum size of the node group"}},
		{Name: "a node that the cloud does not give", Edit: pending(unscheduled("Unschedulable", full), age(10*time.Minute), event("TriggeredScaleUp", "", "pod triggered scale-up: [{ng-1 3->4 (max: 9)}]"),
			event("FailedScaleUp", "", "Node scale up in zones us-central1-c associated with this pod failed: GCE quota exceeded. Pod is at risk of not being scheduled.")),
			Want: []string{"pod-unschedulable@ proven"}, Text: []string{"GCE quota exceeded", "Request a quota increase"}},
		{Name: "it would not fit a new node", Edit: pending(unscheduled("Unschedulable", full), age(10*time.Minute), event("NotTriggerScaleUp", "", "pod didn't trigger scale-up (it wouldn't fit if a new node is added): 1 Insufficient cpu")),
			Want: []string{"pod-unschedulable@ proven"}, Text: []string{"the pod would not fit a new node either"}},
		{Name: "it fits an empty node like those there", Edit: pending(unscheduled("Unschedulable", full), age(10*time.Minute), event("NotTriggerScaleUp", "", "pod didn't trigger scale-up (it wouldn't fit if a new node is added)")),
			Want: []string{"pod-unschedulable@ proven"}, Text: []string{"an empty node like smt2 would fit"}},
		{Name: "whether a node comes is not known", Edit: bundletest.InOrder(pending(unscheduled("Unschedulable", full), age(10*time.Minute)), func(b *bundletest.Bundle) { b.Events = nil })},
		{Name: "room is being made", Edit: pending(unscheduled("Unschedulable", full), age(10*time.Minute), func(b *bundletest.Bundle) { b.Pod().Status.NominatedNodeName = "smt2" })},
		{Name: "no label", Edit: pending(unscheduled("Unschedulable", "0/22 nodes are available: 3 node(s) had untolerated taint {a: b}, 19 node(s) didn't match Pod's node affinity/selector. preemption: none."), age(time.Hour),
			func(b *bundletest.Bundle) { b.Pod().Spec.NodeSelector = map[string]string{"disk type": "ssd"} }),
			Want: []string{"pod-unschedulable@ proven"}, Text: []string{"kubectl get nodes -L 'disk type'"}},
		{Name: "too little memory where it may run", Edit: pending(unscheduled("Unschedulable", "0/22 nodes are available: 3 Insufficient memory, 19 node(s) didn't match Pod's node affinity/selector. preemption: none."), age(time.Hour),
			func(b *bundletest.Bundle) { b.Pod().Spec.NodeSelector = map[string]string{"disk type": "ssd"} }),
			Want: []string{"pod-unschedulable@ proven"}, Text: []string{`"key":"memory"`}},
		{Name: "a gate", Edit: pending(unscheduled("SchedulingGated", "Scheduling is blocked due to non-empty scheduling gates"), age(time.Hour), func(b *bundletest.Bundle) {
			b.Pod().Spec.SchedulingGates = []corev1.PodSchedulingGate{{Name: "example.com/quota"}}
		})},
		{Name: "nobody looked yet", Edit: pending(unscheduled("", ""), age(time.Minute), unseen)},
		{Name: "nobody looks", Edit: pending(unscheduled("", ""), age(time.Hour), unseen), Want: []string{"pod-unschedulable@ likely"}, Text: []string{"no scheduler has looked at it", "component=kube-scheduler"}},
		{Name: "its own scheduler does not look", Edit: pending(unscheduled("", ""), age(time.Hour), unseen, func(b *bundletest.Bundle) { b.Pod().Spec.SchedulerName = "volcano" }),
			Want: []string{"pod-unschedulable@ likely"}, Text: []string{"its scheduler volcano has not looked at it"}},
		{Name: "deleted while it waits", Edit: pending(unscheduled("Unschedulable", full), age(time.Hour), func(b *bundletest.Bundle) {
			b.Pod().DeletionTimestamp = &metav1.Time{Time: b.Pod().CreationTimestamp.Add(time.Hour)}
		})},

		{Name: "no image", Edit: pending(waiting("ImagePullBackOff", unknownTag), age(5*time.Minute)), Want: []string{"image-not-pulled@app proven"},
			Text: []string{"example.com/web:2: not found", "ImageNotFound"}},
		{Name: "no image at the first try", Edit: pending(waiting("ErrImagePull", "dial tcp 192.0.2.1:443: i/o timeout"), age(20*time.Second))},
		{Name: "an unknown tag at the first try", Edit: pending(waiting("ErrImagePull", unknownTag), age(20*time.Second)), Want: []string{"image-not-pulled@app proven"}},
		{Name: "no image, and an older kubelet", Edit: pending(waiting("ImagePullBackOff", `Back-off pulling image "example.com/web:1"`), age(time.Hour),
			event("Failed", "app", `Failed to pull image "example.com/web:1": rpc error: code = Unknown desc = 401 Unauthorized, with more words than fit`)),
			Want: []string{"image-not-pulled@app proven"}, Text: []string{"401 Unauthorized", "has no imagePullSecrets"}},
		{Name: "no image, and an older kubelet whose events are gone", Edit: pending(waiting("ImagePullBackOff", `Back-off pulling image "example.com/web:1"`), age(3*time.Hour)),
			Want: []string{"image-not-pulled@app proven"}, Text: []string{`"reason":"ImagePullBackOff"`}},
		{Name: "an image of ECR", Edit: pending(image("123456789012.dkr.ecr.eu-west-1.amazonaws.com/web:1"), waiting("ImagePullBackOff", "ErrImagePull: unexpected status: 403 Forbidden"), age(time.Hour)),
			Want: []string{"image-not-pulled@app proven"}, Text: []string{"ImageAccessDenied", "AmazonEC2ContainerRegistryReadOnly"}},
		{Name: "an image that has moved", Edit: pending(image("docker.io/bitnami/redis:7"), waiting("ImagePullBackOff", "ErrImagePull: docker.io/bitnami/redis:7: not found"), age(time.Hour)),
			Want: []string{"image-not-pulled@app likely"}, Text: []string{"docker.io/bitnamilegacy/redis:7"}},
		{Name: "an image for another architecture", Edit: pending(waiting("ImagePullBackOff", "ErrImagePull: no match for platform in manifest: not found"), age(time.Hour)),
			Want: []string{"image-not-pulled@app proven"}, Text: []string{"not built for the node's architecture, amd64"}},
		{Name: "CRI-O, which labels a volume's files first", Edit: pending(waiting("CreateContainerError", "error reserving ctr name k8s_app for id 1: name is reserved"), age(time.Hour), func(b *bundletest.Bundle) {
			b.Object().Status.NodeInfo.ContainerRuntimeVersion = "cri-o://1.18.3"
			b.Pod().Spec.Volumes = []corev1.Volume{{Name: "data", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}
		}), Want: []string{"container-not-created@app proven"}, Text: []string{"RuntimeBusy", "spc_t"}},
		{Name: "a security profile that its registry does not have", Edit: pending(waiting("SecurityProfilePullBackOff", "Back-off pulling security profile"), age(time.Hour), event("SecurityProfilePullFailed", "app", `Failed to pull security profile "example.com/p:1": not found`)),
			Want: []string{"container-not-created@app proven"}, Text: []string{"SecurityProfilePullFailed"}},
		{Name: "no secret to pull with", Edit: pending(waiting("ImagePullBackOff", "ErrImagePull: unexpected status: 401 Unauthorized"), age(time.Hour), event("FailedToRetrieveImagePullSecret", "", "Unable to retrieve some image pull secrets (regcred); attempting to pull the image may not succeed.")),
			Want: []string{"image-not-pulled@app proven"}, Text: []string{`"reason":"PullSecretNotFound","key":"shop/regcred"`}},
		{Name: "no image any more after a restart just now", Edit: pending(waiting("ImagePullBackOff", "dial tcp 192.0.2.1:443: i/o timeout"), age(time.Hour), func(b *bundletest.Bundle) {
			b.Status("app").LastTerminationState.Terminated = &corev1.ContainerStateTerminated{FinishedAt: metav1.NewTime(b.Pod().CreationTimestamp.Add(time.Hour - 10*time.Second))}
		})},
		{Name: "an image that others of the workload do not need", Edit: pending(waiting("ImagePullBackOff", unknownTag), age(time.Hour), withOlderReplica), Want: []string{"image-not-pulled@app proven"},
			Text: []string{"Go back to example.com/web:1, with which web-old runs."}},
		{Name: "its init container works", Edit: pending(waiting("PodInitializing", ""), age(time.Hour), initRuns(5*time.Minute))},
		{Name: "its init container waits for something", Edit: pending(waiting("PodInitializing", ""), age(time.Hour), initRuns(50*time.Minute)), Want: []string{"init-container-runs@wait-db proven"},
			Text: []string{"it runs for 50 min", "logs oom -c wait-db"}},
		{Name: "pulling for long", Edit: pending(waiting("ContainerCreating", ""), age(time.Hour), event("Pulling", "app", `Pulling image "example.com/web:2"`)), Want: []string{"image-not-pulled@app proven"},
			Text: []string{"its image is still being pulled", "serializeImagePulls"}},
		{Name: "pulled", Edit: pending(waiting("ContainerCreating", ""), age(time.Hour), event("Pulling", "app", "Pulling"), event("Pulled", "app", "Successfully pulled"))},
		{Name: "still pulling", Edit: pending(waiting("ContainerCreating", ""), age(time.Hour))},
		{Name: "in back-off", Edit: pending(waiting("CrashLoopBackOff", "back-off 5m0s restarting failed container"), age(time.Hour))},

		{Name: "no ConfigMap", Edit: pending(waiting("CreateContainerConfigError", noMap), age(5*time.Minute)), Want: []string{"container-not-created@app proven"},
			Text: []string{"Create ConfigMap web in namespace shop", "kubectl -n shop get configmaps"}},
		{Name: "no ConfigMap yet", Edit: pending(waiting("CreateContainerConfigError", noMap), age(5*time.Second))},
		{Name: "no key", Edit: pending(waiting("CreateContainerConfigError", "couldn't find key url in Secret shop/db"), age(5*time.Minute)), Want: []string{"container-not-created@app proven"},
			Text: []string{"Add key url to Secret db", "kubectl -n shop describe secret/db"}},
		{Name: "a cpuset that was narrowed", Edit: pending(waiting("CreateContainerError", `runc create failed: failed to write "0-7,9" to "/sys/fs/cgroup/cpuset/kubepods/burstable/podx/app/cpuset.cpus": permission denied`), age(5*time.Minute)), Want: []string{"container-not-created@app likely"},
			Text: []string{"CpusetOutsideParent", "strict-cpu-reservation"}},
		{Name: "too few CPUs, and an old kubelet", Edit: pending(waiting("PreStartHookError", "not enough cpus available to satisfy request"), age(5*time.Minute)), Want: []string{"container-not-created@app proven"},
			Text: []string{"InsufficientExclusiveCPUs"}},
		{Name: "too few CPUs for a workload's pod, and an old kubelet", Edit: pending(waiting("PreStartHookError", "not enough cpus available to satisfy request"), age(5*time.Minute), withOlderReplica), Want: []string{"container-not-created@app proven"},
			Text: []string{"too few free CPUs", "kubectl -n shop delete pod"}},
		{Name: "a kubelet that is newer than the API server", Edit: pending(waiting("CreateContainerConfigError", "services have not yet been read at least once, cannot construct envvars"), age(time.Hour), func(b *bundletest.Bundle) {
			b.Object().Status.NodeInfo.KubeletVersion = "v9.9.9"
		}), Want: []string{"container-not-created@app proven"}, Text: []string{"newer than the API server"}},
		{Name: "a root image", Edit: pending(waiting("CreateContainerConfigError", "container has runAsNonRoot and image will run as root"), age(5*time.Minute)), Want: []string{"container-not-created@app proven"},
			Text: []string{"securityContext.runAsUser"}},

		{Name: "a hook that is killed within a tiny limit", Edit: pending(waiting("CreateContainerError", `container create failed: time="2026-11-30T07:00:00Z" level=warning msg="signal: killed"
time="2026-11-30T07:00:00Z" level=error msg="container_linux.go:380: starting container process caused: process_linux.go:545: container init caused: Running hook #0:: error running hook: signal: killed, stdout: , stderr: "`), age(5*time.Minute), memoryLimit("20Mi")),
			Want: []string{"container-not-created@app likely"}, Text: []string{"limits.memory: 20Mi", "memory: 64Mi"}},
		{Name: "a hook that is killed, and not for its limit", Edit: pending(waiting("CreateContainerError", "error running hook: signal: killed, stdout: , stderr: "), age(5*time.Minute), memoryLimit("2Gi")),
			Want: []string{"container-not-created@app likely"}, Text: []string{"InitProcessKilled"}},
		{Name: "a runtime that breaks off, and another event that says why", Edit: pending(waiting("RunContainerError", "failed to create containerd task: ttrpc: client shutting down: ttrpc: closed: unknown"), age(5*time.Minute),
			event("FailedKillPod", "", "error killing pod: could not teardown ipv4 dnat: fork/exec /sbin/iptables: resource temporarily unavailable")),
			Want: []string{"container-not-created@app likely"}, Text: []string{"PIDsExhausted"}},
		{Name: "a runtime that breaks off", Edit: pending(waiting("RunContainerError", "failed to create containerd task: ttrpc: client shutting down: ttrpc: closed: unknown"), age(5*time.Minute)),
			Want: []string{"container-not-created@app proven"}, Text: []string{"RuntimeInterrupted"}},
		{Name: "words of a runtime that are not known", Edit: pending(waiting("CreateContainerError", "failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: the moon is full: unknown"), age(5*time.Minute)),
			Want: []string{"container-not-created@app proven"}, Text: []string{`"headline":"the moon is full"`}},

		{Name: "made, and did not start", Edit: pending(waiting("RunContainerError", "exec: no such file"), age(5*time.Minute), func(b *bundletest.Bundle) {
			b.Status("app").LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "StartError", FinishedAt: b.Pod().CreationTimestamp}
		})},

		{Name: "no volume", Edit: pending(waiting("ContainerCreating", ""), age(5*time.Minute), event("FailedMount", "", noSecret)), Want: []string{"volume-not-mounted@ proven"},
			Text: []string{"kubectl -n shop get secrets"}},
		{Name: "no token of the service account", Edit: pending(waiting("ContainerCreating", ""), age(time.Hour), event("FailedMount", "", "Unable to mount volumes for pod: timeout expired waiting for volumes to attach/mount for pod. list of unattached/unmounted volumes=[default-token-880jy]")),
			Want: []string{"volume-not-mounted@ proven"}, Text: []string{"the token of its service account"}},
		{Name: "no volume yet", Edit: pending(waiting("ContainerCreating", ""), age(2*time.Minute), event("FailedMount", "", noSecret))},
		{Name: "a volume on two nodes", Edit: pending(waiting("ContainerCreating", ""), age(5*time.Minute), event("FailedAttachVolume", "", `Multi-Attach error for volume "pvc-1" Volume is already exclusively attached to one node`)),
			Want: []string{"volume-not-mounted@ proven"}, Text: []string{"kubectl get volumeattachments"}},
		{Name: "a volume that the old pod of its Deployment has", Edit: pending(waiting("ContainerCreating", ""), age(5*time.Minute), multiAttach, volumeUsedOn("n2", corev1.ConditionTrue)),
			Want: []string{"volume-not-mounted@ proven"}, Text: []string{"pod web-old still has its volume on another node", "web-old on n2", `"strategy":{"rollingUpdate":null,"type":"Recreate"}`}},
		{Name: "a volume on a node that does not answer", Edit: pending(waiting("ContainerCreating", ""), age(5*time.Minute), multiAttach, volumeUsedOn("n2", corev1.ConditionUnknown)),
			Want: []string{"volume-not-mounted@ proven"}, Text: []string{"node n2 has its volume and does not answer", "node.kubernetes.io/out-of-service"}},
		{Name: "no network", Edit: pending(waiting("ContainerCreating", ""), age(5*time.Minute), event("FailedCreatePodSandBox", "", "Failed to create pod sandbox: plugin type=\"calico\" failed")),
			Want: []string{"sandbox-not-created@ proven"}, Text: []string{"spec.nodeName=smt2"}},
		{Name: "no network, as the kubelet says before it tries", Edit: pending(waiting("ContainerCreating", ""), age(5*time.Minute), event("NetworkNotReady", "", "network is not ready: NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized")),
			Want: []string{"sandbox-not-created@ likely"}, Text: []string{"CNINotReady"}},
		{Name: "a further network", Edit: pending(waiting("ContainerCreating", ""), age(5*time.Minute), event("AddedInterface", "", "Add eth0 [198.51.100.7/24]"),
			event("FailedCreatePodSandBox", "", "Failed to create pod sandbox: networkPlugin cni failed to set up pod network: netplugin failed with no error message"),
			func(b *bundletest.Bundle) { b.Pod().Annotations = map[string]string{networksAnnotation: "host-1"} }),
			Want: []string{"sandbox-not-created@ proven"}, Text: []string{"the further network host-1", "get network-attachment-definitions host-1"}},
		{Name: "lost with its node", Edit: pending(ended("Unknown", 255, 30*time.Minute), age(24*time.Hour)), Want: []string{"sandbox-not-created@ likely"}, Text: []string{"NodeRestarted"}},
		{Name: "lost with its node, and why it does not come back", Edit: pending(ended("Unknown", 255, 30*time.Minute), age(time.Hour), func(b *bundletest.Bundle) {
			b.Event("FailedCreatePodSandBox", "", "Failed to create pod sandbox: open /run/flannel/subnet.env: no such file or directory", b.Pod().CreationTimestamp.Add(50*time.Minute))
		}), Want: []string{"sandbox-not-created@ likely"}, Text: []string{"CNINotReady"}},
		{Name: "lost with its node just now", Edit: pending(ended("Unknown", 255, time.Minute), age(24*time.Hour))},
		{Name: "ended by itself", Edit: pending(ended("Error", 255, 30*time.Minute), age(24*time.Hour))},
		{Name: "it runs, whatever failed before", Edit: event("FailedMount", "", noSecret)},
	}}
	for i := range f.Cases {
		f.Cases[i].On = bundletest.OOMPod
	}
	return f
}

func multiAttach(b *bundletest.Bundle) {
	event("FailedAttachVolume", "", `Multi-Attach error for volume "pvc-1" Volume is already exclusively attached to one node and can't be attached to another`)(b)
}

// volumeUsedOn makes the pod one of a Deployment of which the pod before has its volume, on a node that is ready or not.
func volumeUsedOn(node string, ready corev1.ConditionStatus) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		yes := true
		p := b.Pod()
		p.Spec.Volumes = append(p.Spec.Volumes, corev1.Volume{Name: "data", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}})
		of := func(p *corev1.Pod, hash string) {
			p.Labels = map[string]string{"pod-template-hash": hash}
			p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web-" + hash, UID: "1", Controller: &yes}}
		}
		old := p.DeepCopy()
		old.Name = "web-old"
		old.UID = "2"
		old.Spec.NodeName = node
		of(p, "bbb")
		of(old, "aaa")
		b.Pods = append(b.Pods, *old)
		b.Nodes = append(b.Nodes, corev1.Node{Name: node, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}}})
	}
}

func memoryLimit(amount string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Container("app").Resources.Limits[corev1.ResourceMemory] = resource.MustParse(amount)
	}
}

// withOlderReplica makes the pod one of a StatefulSet of which another runs, with an older image.
func withOlderReplica(b *bundletest.Bundle) {
	yes := true
	b.Pod().OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "web", UID: "1", Controller: &yes}}
	b.Container("app").Image = "example.com/web:2"
	old := b.Pod().DeepCopy()
	old.Name = "web-old"
	old.UID = "2"
	old.CreationTimestamp = metav1.NewTime(old.CreationTimestamp.Add(-time.Hour))
	old.Spec.Containers[0].Image = "example.com/web:1"
	old.Status.ContainerStatuses[0].State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
	b.Pods = append(b.Pods, *old)
}

func findings(b *bundletest.Bundle, _ bool) []report.Finding {
	b.T.Helper()
	node := facts.NewNode(b.Open(), b.Pod().Spec.NodeName, time.Time{})
	found := check.Apply(PodRules, facts.NewPod(node, b.Pod()))
	check.Order(found)
	out := check.Output(found)
	bundletest.Answered(b.T, out)
	return out
}

func families() []bundletest.Family { return []bundletest.Family{startingFamily()} }

func TestRules(t *testing.T) { bundletest.Run(t, families(), findings) }

// Every code has data of its own and a neighbour where it stays silent.
func TestEveryCodeHasItsData(t *testing.T) {
	bundletest.Cover(t, bundletest.Codes[*facts.Pod, *facts.Node](PodRules, nil), families())
}
