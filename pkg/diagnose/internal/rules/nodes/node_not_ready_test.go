package nodes

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func notReadyFamily() bundletest.Family {
	recorded := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one")
	// Without its configuration, which a kubelet that is down does not serve.
	down := func(lines ...string) func(*bundletest.Bundle) {
		return bundletest.InOrder(bundletest.KubeletDown, func(b *bundletest.Bundle) {
			b.Forget("nodes/" + b.Node + "/configz.json")
			if len(lines) > 0 {
				b.Files["nodes/"+b.Node+"/kubelet.log"] = strings.Join(lines, "\n") + "\n"
			}
		})
	}
	const (
		notReady = "node-not-ready@ proven"
		invalid  = "kubelet-checkpoint-invalid@ proven"
		states   = `E0411 09:15:09.451711   13019 kubelet.go:1511] "Failed to start ContainerManager" err="start memory manager error: [memorymanager] the expected machine state is different from the real one"`
		swap     = `Jan 10 08:00:01 n1 kubelet[812]: E0110 08:00:01.000001     812 run.go:72] "command failed" err="failed to run Kubelet: running with swap on is not supported, please disable swap or set --fail-swap-on flag to false. /proc/swaps contained: [Filename\t\t\t\tType]"`
	)
	f := bundletest.Family{Name: "nodes that are not ready", Codes: []report.Code{report.NodeNotReady, report.KubeletCheckpointInvalid, report.ReservedMemoryMismatch, report.TooManyNUMANodes, report.KubeletConfigInvalid}}
	add := func(name string, edit func(*bundletest.Bundle), want string, text ...string) {
		c := bundletest.RuleCase{Name: name, On: recorded, Edit: edit, Node: true, Text: text}
		if want != "" {
			c.Want = []string{want}
		}
		f.Cases = append(f.Cases, c)
	}
	add("it is ready", func(*bundletest.Bundle) {}, "")
	add("it is ready, and its kubelet once did not start", func(b *bundletest.Bundle) { b.Files["nodes/"+b.Node+"/kubelet.log"] = states + "\n" }, "")
	add("no word of its kubelet", down(), notReady, "has not answered", "journalctl -u kubelet")
	add("no word of the kubelet of a node that Karpenter made", bundletest.InOrder(down(), func(b *bundletest.Bundle) {
		b.Object().Labels["karpenter.sh/nodepool"] = "a"
		for i := range b.Object().Status.Conditions {
			b.Object().Status.Conditions[i].LastTransitionTime = metav1.NewTime(b.Open().Manifest().CapturedAt.Add(-time.Hour))
		}
	}), notReady, "kubectl delete nodes", "feature gate NodeRepair")
	add("its kubelet says why", bundletest.InOrder(down(), func(b *bundletest.Bundle) {
		for i := range b.Object().Status.Conditions {
			if c := &b.Object().Status.Conditions[i]; c.Type == corev1.NodeReady {
				c.Status = corev1.ConditionFalse
				c.Reason = "KubeletNotReady"
				c.Message = "PLEG is not healthy: pleg was last seen active 3m7s ago; threshold is 3m0s"
			}
		}
	}), notReady, "pleg was last seen active 3m7s ago", "PLEGNotHealthy")
	isNew := func(b *bundletest.Bundle) {
		b.Object().CreationTimestamp = metav1.NewTime(b.Open().Manifest().CapturedAt.Add(-time.Minute))
	}
	add("it is new", bundletest.InOrder(down(), isNew, func(b *bundletest.Bundle) {
		for i := range b.Pods {
			b.Pods[i].Status.ContainerStatuses = nil
		}
	}), notReady, `"severity":"info"`, "it joined 1 min ago")
	add("it is new, but has run pods", bundletest.InOrder(down(), isNew), notReady, `"severity":"critical"`)
	add("the log of its last start", down(states), invalid, "memory_manager_state does not fit", "rm /var/lib/kubelet/memory_manager_state")
	add("Bottlerocket", bundletest.InOrder(down(states), func(b *bundletest.Bundle) {
		b.Object().Status.NodeInfo.OSImage = "Bottlerocket OS 1.20.0 (aws-k8s-1.30)"
	}), invalid, "sudo sheltie")
	add("a flag that never was", down("Error: failed to parse kubelet flag: unknown flag: --cpu-manager"), "kubelet-config-invalid@ proven", "Remove --cpu-manager ")
	reserved := func(who, group, why string) string {
		return `E0627 14:03:55.845233    2669 kubelet.go:1559] "Failed to start ContainerManager" err="Failed to enforce ` + who + ` Reserved Cgroup Limits on \"` + group + `\": ` + why + `"`
	}
	const faulty = "kubelet-config-invalid@ proven"
	add("no cgroup of kube-reserved", down(reserved("Kube", "/system.slice/kubelet.service", `[\"system.slice\" \"kubelet.service\"] cgroup does not exist`)), faulty, "create /system.slice/kubelet.service")
	add("half a cgroup of system-reserved", down(reserved("System", "/system.slice", `cgroup [\"system\"] has some missing paths: /sys/fs/cgroup/hugetlb/system.slice`)), faulty, "cgroup v1")
	add("system-reserved without a cgroup", down(reserved("System", "", "failed to write 536870912 to memory.limit_in_bytes")), faulty, "Set systemReservedCgroup")
	add("its condition says why it did not start", bundletest.InOrder(down(), func(b *bundletest.Bundle) {
		for i := range b.Object().Status.Conditions {
			if c := &b.Object().Status.Conditions[i]; c.Type == corev1.NodeReady {
				c.Status = corev1.ConditionFalse
				c.Reason = "KubeletNotReady"
				c.Message = `Failed to start ContainerManager Failed to enforce System Reserved Cgroup Limits on "system.slice": "system.slice" cgroup does not exist`
			}
		}
	}), faulty, "Write systemReservedCgroup as /system.slice")
	add("its network plugin has no room there", bundletest.InOrder(down(), func(b *bundletest.Bundle) {
		for i := range b.Object().Status.Conditions {
			if c := &b.Object().Status.Conditions[i]; c.Type == corev1.NodeReady {
				c.Status = corev1.ConditionFalse
				c.Reason = "KubeletNotReady"
				c.Message = "Network plugin returns error: cni plugin not initialized"
			}
		}
		yes := true
		plugin := *b.Pod().DeepCopy()
		plugin.Namespace = "kube-system"
		plugin.Name = "aws-node-x"
		plugin.UID = "plugin"
		plugin.Spec.NodeName = ""
		plugin.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "DaemonSet", Name: "aws-node", Controller: &yes}}
		plugin.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
			MatchFields: []corev1.NodeSelectorRequirement{{Key: "metadata.name", Operator: corev1.NodeSelectorOpIn, Values: []string{b.Object().Name}}}}}}}}
		plugin.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: "Unschedulable", Message: "0/1 nodes are available: 1 Insufficient memory."}}}
		b.Pods = append(b.Pods, plugin)
	}), notReady, "its network plugin does not get onto it", "explain pod aws-node-x")
	add("no inotify watches", down(`F0627 14:03:55.845233    2669 kubelet.go:1372] Failed to start cAdvisor inotify_add_watch /sys/fs/cgroup/cpu,cpuacct: no space left on device`), notReady, "fs.inotify.max_user_watches")
	add("a cgroup that went", down("F0715 09:23:50.729388    1419 kubelet.go:1210] Failed to start cAdvisor inotify_add_watch /sys/fs/cgroup/memory/x.service: no such file or directory"), notReady, "CgroupWatchRace")
	add("a kubelet that does not know cgroup v2", bundletest.InOrder(down("F0307 19:57:09.159866   25981 kubelet.go:1399] Failed to start ContainerManager failed to get rootfs info: unable to find data in memory cache"), bundletest.WithVersion("v1.18.20")),
		notReady, "does not know cgroup v2", "fixed in 1.19.0")
	add("no configuration", down("F0706 09:40:00.123456    9012 server.go:190] failed to load Kubelet config file /var/lib/kubelet/config.yaml, error: open /var/lib/kubelet/config.yaml: no such file or directory"), notReady, "kubeadm upgrade node")
	add("no runtime", down(`E1214 20:00:01.120000     812 server.go:269] "Failed to run kubelet" err="failed to create kubelet: dial unix /run/containerd/containerd.sock: connect: no such file or directory"`), notReady, "RuntimeDown")
	add("a log out of a pager", down(`E0511 13:00:22.936254   11960 memory_manager.go:184] "Policy start error" err="[memorymanager] the expected machine state is different from the real one"`,
		`E0511 13:00:22.936264   11960 kubelet.go:1378] "Failed to start ContainerManager" err="start memory manager error: [memorymanager] the expected machine state is differ>`), invalid, "is different from the real one.", "rm /var/lib/kubelet/memory_manager_state")
	add("other CPUs, by the log of a kubelet that panics", down(`E1024 14:37:24.053451 9720 policy_static.go:112] [cpumanager] static policy invalid state: current set of available CPUs "0-7" doesn't match with CPUs in state "0-3"`,
		`panic: [cpumanager] static policy invalid state, please drain node and remove policy state file`), invalid, "cpu_manager_state does not list the CPUs that the node has", "rm /var/lib/kubelet/cpu_manager_state")
	add("other reserved CPUs", down(`E1024 14:37:24.053451 9720 kubelet.go:1480] "Failed to start ContainerManager" err="start cpu manager error: not all reserved cpus: \"0-1\" are present in defaultCpuSet: \"0,2-7\""`),
		invalid, "ReservedCPUsChanged")
	add("the log of a kubelet in JSON", down(`192.0.2.9: {"ts":1690001513203.121,"caller":"kubelet/kubelet.go:1480","msg":"Failed to start ContainerManager","err":"start cpu manager error: could not restore state from checkpoint: configured policy \"static\" differs from state checkpoint policy \"none\", please drain this node"}`),
		invalid, "cpu_manager_state was written under another policy")
	add("another policy on a node without a shell", bundletest.InOrder(down(`E0722 04:51:53.203121    2011 kubelet.go:1480] "Failed to start ContainerManager" err="start cpu manager error: could not restore state from checkpoint: configured policy \"static\" differs from state checkpoint policy \"none\", please drain this node"`),
		func(b *bundletest.Bundle) { b.Object().Status.NodeInfo.OSImage = "Talos (v1.4.6)" }), invalid, "the old policy", "rm /host/var/lib/kubelet/cpu_manager_state")
	add("the log of an old kubelet", down(`F0518 16:36:35.790721    6150 server.go:273] failed to run Kubelet: could not initialize checkpoint manager: could not restore state from checkpoint: configured policy "static" differs from state checkpoint policy "none"`),
		invalid, "cpu_manager_state was written under another policy")
	add("the sums of reservedMemory", down(`E0421 12:22:14.000000   29867 server.go:292] "Failed to run kubelet" err="failed to run Kubelet: the total amount \"0\" of type \"memory\" is not equal to the value \"993Mi\" determined by Node Allocatable feature"`),
		"reserved-memory-mismatch@ proven", `of type \\\"memory\\\"`)
	add("too many NUMA nodes", down(`E0421 12:22:14.000000   29867 run.go:74] "command failed" err="failed to run Kubelet: unsupported on machines with more than 8 NUMA Nodes"`), "too-many-numa-nodes@ proven")
	add("a setting that the CPU Manager refuses", down(`Oct 24 02:14:39 n1 kubelet[8371]: F1024 02:14:39.133437    8371 server.go:261] failed to run Kubelet: [cpumanager] unable to determine reserved CPU resources for static policy`),
		"kubelet-config-invalid@ proven", "kubeReserved.cpu")
	add("a flag that is gone", down(`E1024 02:14:39.133437    8371 run.go:74] "command failed" err="failed to parse kubelet flag: unknown flag: --container-runtime"`), "kubelet-config-invalid@ proven", "Remove --container-runtime ")
	add("swap", down(swap), "kubelet-config-invalid@ proven", "running with swap on is not supported")
	add("cgroup v1", down(`E1112 12:19:21.474821    4756 run.go:72] "command failed" err="failed to validate kubelet configuration, error: kubelet is configured to not run on a host using cgroup v1. cgroup v1 support is unsupported and will be removed in a future release, path: &TypeMeta{Kind:,APIVersion:,}"`),
		"kubelet-config-invalid@ proven", "failCgroupV1: false")
	add("no container runtime", down(`E0110 08:00:01.000001     812 run.go:74] "command failed" err="failed to run Kubelet: validate service connection: CRI v1 runtime API is not implemented for endpoint "unix:///run/containerd/containerd.sock": rpc error: code = Unimplemented desc = unknown service runtime.v1.RuntimeService"`),
		notReady, "CRIDisabled")
	add("a panic over another state file", down(`panic: could not restore state from checkpoint: invalid character '"' after top-level value, please drain this node and delete pod allocation checkpoint file "/var/lib/kubelet/pod_status_manager_state" before restarting Kubelet`, "", "goroutine 375 [running]:"),
		invalid, "rm /var/lib/kubelet/pod_status_manager_state")
	add("an error that is not known", down(`E0701 10:02:16.075428    4948 kubelet_node_status.go:92] Unable to register node "mill" with API server: something new`), "node-not-ready@ likely", "NodeStatusUpdateFailed", `"something new"`)
	add("its machine is off", bundletest.InOrder(down(), func(b *bundletest.Bundle) { b.Object().Spec.Taints = []corev1.Taint{{Key: shutdownTaint}} }), notReady, "its machine is switched off")
	add("its certificate ran out", down("E1111 00:15:53.851634   66610 transport.go:113] The currently active client certificate has expired, but the server is not responsive. A restart may be necessary to retrieve new initial credentials."),
		"node-not-ready@ likely", "CertificateExpired")
	add("it does not reach the API server", down(`E0714 12:48:49.303383   16170 reflector.go:153] k8s.io/client-go/informers/factory.go:135: Failed to list *v1beta1.CSIDriver: x`,
		`E0714 12:48:49.303383   16170 reflector.go:153] k8s.io/kubernetes/pkg/kubelet/kubelet.go:459: Failed to list *v1.Service: Get https://192.0.2.1:6443/api/v1/services: dial tcp 192.0.2.1:6443: connect: connection refused`),
		"node-not-ready@ likely", "no API server listens at")
	add("an error that may tell it", down(`Jul 14 12:48:49 n1 kubelet[16170]: E0714 12:48:49.303383   16170 kuberuntime_manager.go:815] something is odd`), notReady, "has not answered", `"text":"something is odd"`)
	add("it never registered", func(b *bundletest.Bundle) {
		down(`E0305 15:52:53.939325    8772 reflector.go:205] kubelet.go:474: Failed to list *v1.Node: nodes is forbidden: User "system:node:mill" cannot list nodes at the cluster scope`)(b)
		b.Nodes = nil
	}, "node-not-ready@ likely", "NodeAuthorizerDisabled")
	add("no network, and its plugin's pod fails, by the log alone", func(b *bundletest.Bundle) {
		down(`E0826 17:08:22.021854    2039 kubelet.go:2349] "Container runtime network not ready" networkReady="NetworkReady=false reason:NetworkPluginNotReady message:x"`,
			`I0826 17:08:22.363469    2039 prober.go:121] "Probe failed" probeType="Liveness" pod="calico-system/calico-node-jmlbp" podUID=3c950a6b containerName="calico-node"`)(b)
		b.Nodes = nil
	}, "node-not-ready@ likely", "kubectl -n calico-system logs calico-node-jmlbp")
	add("another name", down(`E0701 10:02:16.075428    4948 kubelet.go:2422] "Error getting node" err="node \"mill-2\" not found"`), "node-not-ready@ likely", "NodeNameChanged", "mill-2")
	const ended = "Jan 10 08:00:01 n1 systemd[1]: kubelet.service: Main process exited, "
	add("only systemd's lines", down(ended+"code=exited, status=255/EXCEPTION"), notReady, "KubeletExited", "(status 255/EXCEPTION)")
	add("systemctl status alone", down(" Main PID: 25419 (code=exited, status=255)"), notReady, "KubeletExited", "(status 255)")
	add("systemd's lines behind its own", down(swap, ended+"code=exited, status=1/FAILURE"), faulty, "running with swap on is not supported")
	add("it was told to stop", down(ended+"code=killed, status=15/TERM"), notReady, "has not answered")
	add("it has run since", down(swap, `I0110 08:05:01.000001     999 kubelet_node_status.go:78] "Successfully registered node" node="n1"`), notReady, "has not answered")
	return f
}

func impairedFamily() bundletest.Family {
	recorded := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one")
	const impaired = "node-impaired@ proven"
	condition := func(name corev1.NodeConditionType, reason, message string, before time.Duration) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Object().Status.Conditions = append(b.Object().Status.Conditions, corev1.NodeCondition{Type: name, Status: corev1.ConditionTrue, Reason: reason, Message: message,
				LastTransitionTime: metav1.NewTime(b.Open().Manifest().CapturedAt.Add(-before))})
		}
	}
	unready := func(times int32) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			at := metav1.NewTime(b.Open().Manifest().CapturedAt.Add(-10 * time.Minute))
			b.Events = append(b.Events, corev1.Event{Name: "a", Namespace: "default", InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: b.Node},
				Reason: "NodeNotReady", Count: times, LastTimestamp: at})
		}
	}
	again := func(reason, message string, times int32) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Events = append(b.Events, corev1.Event{Name: "a", Namespace: "default", InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: b.Node},
				Reason: reason, Message: message, Count: times, LastTimestamp: metav1.NewTime(b.Open().Manifest().CapturedAt.Add(-10 * time.Minute))})
		}
	}
	return bundletest.Family{Name: "nodes that are ready and in trouble", Codes: []report.Code{report.NodeImpaired}, Cases: []bundletest.RuleCase{
		{Name: "nothing", On: recorded, Node: true},
		{Name: "no route", On: recorded, Node: true, Edit: condition(corev1.NodeNetworkUnavailable, "NoRouteCreated", "Node created without a route", time.Hour), Want: []string{impaired}, Text: []string{"no route to the pod network", "NoRouteCreated: Node created without a route"}},
		{Name: "no route yet", On: recorded, Node: true, Edit: condition(corev1.NodeNetworkUnavailable, "NoRouteCreated", "Node created without a route", time.Minute)},
		{Name: "a disk that is read-only", On: recorded, Node: true, Edit: condition("ReadonlyFilesystem", "FilesystemIsReadOnly", "Filesystem is read-only", time.Hour), Want: []string{impaired}, Text: []string{"can no longer be written"}},
		{Name: "a condition that is good when true", On: recorded, Node: true, Edit: condition("StorageReady", "DiskIsReady", "Monitoring for the DiskReady system is active", time.Hour)},
		{Name: "no cloud controller", On: recorded, Node: true, Edit: func(b *bundletest.Bundle) {
			b.Object().Spec.Taints = []corev1.Taint{{Key: uninitialized, Effect: corev1.TaintEffectNoSchedule}}
			b.Object().CreationTimestamp = metav1.NewTime(b.Open().Manifest().CapturedAt.Add(-time.Hour))
		}, Want: []string{impaired}, Text: []string{"NodeUninitialized"}},
		{Name: "not ready now and then", On: recorded, Node: true, Edit: unready(14), Want: []string{impaired}, Text: []string{"it was not ready 16 times"}},
		{Name: "not ready once", On: recorded, Node: true, Edit: unready(1)},
		{Name: "not ready now and then, with its kubelet's log", On: recorded, Node: true, Edit: bundletest.InOrder(unready(14), func(b *bundletest.Bundle) {
			b.Files["nodes/"+b.Node+"/kubelet.log"] = `E1130 06:28:12.345678    4242 kubelet.go:2370] "Skipping pod synchronization" err="PLEG is not healthy: pleg was last seen active 3m1.1s ago; threshold is 3m0s"` + "\n" +
				`I1130 06:29:12.345678    4242 kubelet_node_status.go:724] "Recording event message for node" node="mill" event="NodeReady"` + "\n"
		}), Want: []string{impaired}, Text: []string{"PLEGNotHealthy"}},
		{Name: "rebooted again and again", On: recorded, Node: true, Edit: again("Rebooted", "Node mill has been rebooted, boot id: a", 3), Want: []string{impaired}, Text: []string{"it was rebooted 3 times"}},
		{Name: "rebooted three times in a month", On: recorded, Node: true, Edit: bundletest.InOrder(again("Rebooted", "Node mill has been rebooted, boot id: a", 3), func(b *bundletest.Bundle) {
			e := &b.Events[len(b.Events)-1]
			e.FirstTimestamp.Time = e.LastTimestamp.AddDate(0, -1, 0)
		})},
		{Name: "rebooted once", On: recorded, Node: true, Edit: again("Rebooted", "Node mill has been rebooted, boot id: a", 1)},
		{Name: "a kubelet that is started again and again", On: recorded, Node: true, Edit: again("Starting", "Starting kubelet.", 22), Want: []string{impaired}, Text: []string{"its kubelet was started"}},
		{Name: "three starts of a kubelet that answers", On: recorded, Node: true, Edit: again("Starting", "Starting kubelet.", 3)},
		{Name: "three starts of one that does not", On: recorded, Node: true, Edit: bundletest.InOrder(again("Starting", "Starting kubelet.", 3), bundletest.OnlyAPI), Want: []string{impaired}},
		{Name: "another program that is", On: recorded, Node: true, Edit: again("Starting", "", 22)},
	}}
}

func cordonedFamily() bundletest.Family {
	cordoned := func(edit func(*corev1.Node)) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.Object().Spec.Unschedulable = true; edit(b.Object()) }
	}
	recorded := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one")
	want := []string{"node-cordoned@ proven"}
	return bundletest.Family{Name: "cordoned", Codes: []report.Code{report.NodeCordoned}, Cases: []bundletest.RuleCase{
		{Name: "it is not", On: recorded, Node: true},
		{Name: "by nobody knows whom", On: recorded, Node: true, Edit: cordoned(func(*corev1.Node) {}), Want: want, Text: []string{"kubectl uncordon", "1 pod remaining: mill/one"}},
		{Name: "with an emptyDir, at which a drain stops", On: recorded, Node: true, Edit: bundletest.InOrder(cordoned(func(*corev1.Node) {}), func(b *bundletest.Bundle) {
			b.Pod().Spec.Volumes = append(b.Pod().Spec.Volumes, corev1.Volume{Name: "tmp", EmptyDir: &corev1.EmptyDirVolumeSource{}})
		}), Want: want, Text: []string{"--delete-emptydir-data for mill/one"}},
		{Name: "by an operator that fails", On: recorded, Node: true, Edit: cordoned(func(n *corev1.Node) {
			n.Annotations = map[string]string{"machineconfiguration.openshift.io/state": "Degraded", "machineconfiguration.openshift.io/reason": "failed to drain node"}
		}), Want: want, Text: []string{"Machine Config Operator", "failed to drain node"}, Lacks: []string{"uncordon it."}},
		{Name: "an operator that is done", On: recorded, Node: true, Edit: cordoned(func(n *corev1.Node) {
			n.Annotations = map[string]string{"machineconfiguration.openshift.io/state": "Done"}
		}), Want: want, Text: []string{"kubectl uncordon"}},
		{Name: "by a program that leaves a label", On: recorded, Node: true, Edit: cordoned(func(n *corev1.Node) { n.Labels["nvidia.com/gpu-driver-upgrade-state"] = "drain-required" }), Want: want, Text: []string{"NVIDIA's GPU operator"}, Lacks: []string{"uncordon it."}},
		{Name: "by an upgrade that fails", On: recorded, Node: true, Edit: bundletest.InOrder(cordoned(func(*corev1.Node) {}), func(b *bundletest.Bundle) {
			apply := *b.Pod().DeepCopy()
			apply.Namespace = "system-upgrade"
			apply.Name = "apply-x"
			apply.UID = "apply"
			apply.Labels = map[string]string{upgradePlan: "agent-plan"}
			apply.Status.Phase = corev1.PodFailed
			b.Pods = append(b.Pods, apply)
		}), Want: want, Text: []string{"system-upgrade-controller, by its plan agent-plan", "logs apply-x"}},
		{Name: "as the machine will go", On: recorded, Node: true, Edit: cordoned(func(n *corev1.Node) {
			n.Spec.Taints = []corev1.Taint{{Key: "aws-node-termination-handler/spot-itn", Value: "x", Effect: corev1.TaintEffectNoSchedule}}
		}), Want: want, Text: []string{"spot-itn"}},
		{Name: "an autoscaler removes it", On: recorded, Node: true, Edit: cordoned(func(n *corev1.Node) {
			n.Spec.Taints = []corev1.Taint{{Key: "ToBeDeletedByClusterAutoscaler", Effect: corev1.TaintEffectNoSchedule}}
		})},
	}}
}

func TestErrorIn(t *testing.T) {
	for line, want := range map[string]string{
		`kubelet exited`:                             "",
		`kubelet exited: `:                           "",
		`"command failed" err="unclosed \"quote`:     `unclosed \"quote`,
		`"command failed" err=""`:                    "",
		`kubelet exited: listen tcp :10250: in use `: "listen tcp :10250: in use",
	} {
		for _, phrase := range fatalPhrases {
			if i := strings.Index(line, phrase); i >= 0 {
				if got := extractError(line, i+len(phrase)); got != want {
					t.Errorf("%s: %q, want %q", line, got, want)
				}
			}
		}
	}
}
