package describe_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/describe"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
)

const podText = `Name:             web-5d4-x
Namespace:        shop
Priority:         10
Node:             w1/192.0.2.11
Start Time:       Tue, 10 Nov 2026 13:00:00 +0100
Labels:           app=web
                  pod-template-hash=5d4
Annotations:      short: a: b
                  long:
                    on its own line...
Status:           Running
Controlled By:    ReplicaSet/web-5d4
Init Containers:
  proxy:
    Image:          proxy:1
    State:          Running
      Started:      Tue, 10 Nov 2026 13:00:01 +0100
    Ready:          True
    Restart Count:  0
    Environment:    <none>
    Mounts:         <none>
Containers:
  app:
    Container ID:  containerd://abc
    Image:         web:1
    Args:
      -Xmx1g
    State:       Waiting
      Reason:    CrashLoopBackOff
    Last State:  Terminated
      Reason:    OOMKilled
      Message:   last words
Name: of nobody
Status: 500

      Exit Code:    137
      Started:      Tue, 10 Nov 2026 13:03:50 +0100
      Finished:     Tue, 10 Nov 2026 13:04:00 +0100
    Ready:          False
    Restart Count:  4
    Limits:
      memory:  128Mi
    Requests:
      cpu:      50m
    Liveness:   http-get http://:http/healthz delay=5s timeout=1s period=10s #success=1 #failure=3
    Readiness:  exec [sh -c true
true] delay=0s timeout=2s period=5s successThreshold=1 failureThreshold=2
    Environment:
      GOMEMLIMIT:  134217728 (limits.memory)
      GOGC:        50
    Mounts:
      /scratch from scratch (rw)
Conditions:
  Type              Status
  Initialized       True 
  Ready             False 
Volumes:
  scratch:
    Type:       EmptyDir (a temporary directory that shares a pod's lifetime)
    Medium:     Memory
    SizeLimit:  64Mi
QoS Class:       Burstable
Node-Selectors:  <none>
Tolerations:     op=Exists
                 dedicated=web:NoSchedule
                 node.kubernetes.io/not-ready:NoExecute op=Exists for 300s
Events:
  Type     Reason     Age                  From               Message
  ----     ------     ----                 ----               -------
  Normal   Scheduled  5m                   default-scheduler  Successfully assigned shop/web-5d4-x to w1
  Warning  Unhealthy  70s                  kubelet            spec.initContainers{proxy}: Readiness probe failed: first
second
  Warning  BackOff    5s (x9 over 4m30s)   kubelet, w1        Back-off restarting failed container app in pod web-5d4-x
`

const nodeText = `Name:               w1
Roles:              <none>
Labels:             kubernetes.io/hostname=w1
CreationTimestamp:  Mon, 09 Nov 2026 12:00:00 +0000
Taints:             dedicated=web:NoSchedule
                    node.kubernetes.io/memory-pressure:NoSchedule
Unschedulable:      true
Lease:
  HolderIdentity:  w1
  RenewTime:       Tue, 10 Nov 2026 12:06:00 +0000
Conditions:
  Type    Status  LastHeartbeatTime                 LastTransitionTime                Reason        Message
  ----    ------  -----------------                 ------------------                ------        -------
  Ready   True    Tue, 10 Nov 2026 12:02:00 +0000   Mon, 09 Nov 2026 12:00:10 +0000   KubeletReady  kubelet is posting ready status
Capacity:
  cpu:     4
Allocatable:
  cpu:     3920m
System Info:
  Kubelet Version:  v1.35.1
Events:     <none>
`

func parse(text string, now time.Time) describe.Result {
	return describe.Parse(&fragment.Set{}, now, text)
}

func at(minute, second int) metav1.Time {
	return metav1.NewTime(time.Date(2026, 11, 10, 12, minute, second, 0, time.UTC))
}

func TestPod(t *testing.T) {
	want := corev1.Pod{
		APIVersion: "v1", Kind: "Pod",
		Name: "web-5d4-x", Namespace: "shop", Labels: map[string]string{"app": "web", "pod-template-hash": "5d4"}, Annotations: map[string]string{"short": "a: b"},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web-5d4", Controller: new(true)}},
		Spec: corev1.PodSpec{
			NodeName: "w1", Priority: ptr.To[int32](10),
			InitContainers: []corev1.Container{{Name: "proxy", Image: "proxy:1", RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}},
			Containers: []corev1.Container{{
				Name: "app", Image: "web:1", Args: []string{"-Xmx1g"},
				Resources: corev1.ResourceRequirements{
					Limits: corev1.ResourceList{"memory": resource.MustParse("128Mi")}, Requests: corev1.ResourceList{"cpu": resource.MustParse("50m")},
				},
				LivenessProbe: &corev1.Probe{
					HTTPGet:             &corev1.HTTPGetAction{Scheme: "HTTP", Port: intstr.FromString("http"), Path: "/healthz"},
					InitialDelaySeconds: 5, TimeoutSeconds: 1, PeriodSeconds: 10, SuccessThreshold: 1, FailureThreshold: 3,
				},
				ReadinessProbe: &corev1.Probe{
					Exec:           &corev1.ExecAction{Command: []string{"sh", "-c", "true", "true"}},
					TimeoutSeconds: 2, PeriodSeconds: 5, SuccessThreshold: 1, FailureThreshold: 2,
				},
				Env: []corev1.EnvVar{
					{Name: "GOMEMLIMIT", ValueFrom: &corev1.EnvVarSource{ResourceFieldRef: &corev1.ResourceFieldSelector{Resource: "limits.memory"}}},
					{Name: "GOGC", Value: "50"},
				},
				VolumeMounts: []corev1.VolumeMount{{Name: "scratch", MountPath: "/scratch"}},
			}},
			Volumes: []corev1.Volume{{Name: "scratch",
				EmptyDir: &corev1.EmptyDirVolumeSource{Medium: "Memory", SizeLimit: new(resource.MustParse("64Mi"))}}},
			Tolerations: []corev1.Toleration{
				{Operator: "Exists"}, {Key: "dedicated", Value: "web", Effect: "NoSchedule"},
				{Key: "node.kubernetes.io/not-ready", Operator: "Exists", Effect: "NoExecute", TolerationSeconds: ptr.To[int64](300)},
			},
		},
		Status: corev1.PodStatus{
			Phase: "Running", QOSClass: "Burstable", HostIP: "192.0.2.11", StartTime: new(at(0, 0)),
			Conditions: []corev1.PodCondition{{Type: "Initialized", Status: "True"}, {Type: "Ready", Status: "False"}},
			InitContainerStatuses: []corev1.ContainerStatus{{
				Name: "proxy", Image: "proxy:1", Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: at(0, 1)}},
			}},
			ContainerStatuses: []corev1.ContainerStatus{{
				Name: "app", Image: "web:1", ContainerID: "containerd://abc", RestartCount: 4,
				State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
				LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
					Reason: "OOMKilled", Message: "last words\nName: of nobody\nStatus: 500", ExitCode: 137, StartedAt: at(3, 50), FinishedAt: at(4, 0),
				}},
			}},
		},
	}
	for name, text := range map[string]string{
		"plain": podText, "CRLF": strings.ReplaceAll(podText, "\n", "\r\n"), "after a prompt": "$ kubectl describe pod\n" + podText,
		"indented": "    " + strings.ReplaceAll(podText, "\n", "\n    "),
	} {
		if !describe.Recognizes([]byte(text)) {
			t.Errorf("%s: not recognized", name)
		}
		if diff := cmp.Diff([]corev1.Pod{want}, parse(text, time.Time{}).Pods); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestEvents(t *testing.T) {
	r := parse(podText, time.Time{})
	if !r.Now.Equal(at(5, 0).Time) || len(r.Events) != 3 {
		t.Fatalf("now %v, events %v", r.Now, r.Events)
	}
	if e := r.Events[1]; e.InvolvedObject.FieldPath != "spec.initContainers{proxy}" || e.Message != "Readiness probe failed: first\nsecond" {
		t.Errorf("%v", e)
	}
	if e := r.Events[2]; e.Count != 9 || e.FirstTimestamp != at(0, 30) || e.LastTimestamp != at(4, 55) || e.Source.Host != "w1" || e.InvolvedObject.FieldPath != "spec.containers{app}" {
		t.Errorf("%v", e)
	}
}

// Without a time of printing, events get no invented times.
func TestTimeIsNotGuessed(t *testing.T) {
	text := strings.Replace(podText, "Normal   Scheduled", "Normal   Other    ", 1)
	if r := parse(text, time.Time{}); !r.Now.IsZero() || !r.Events[2].LastTimestamp.IsZero() {
		t.Errorf("now %v, event %v", r.Now, r.Events[2])
	}
	if r := parse(text, at(30, 0).Time); r.Events[2].LastTimestamp != at(29, 55) {
		t.Errorf("event %v", r.Events[2])
	}
	silent := strings.Replace(nodeText, "Ready   True", "Ready   Unknown", 1)
	if r := parse(silent, time.Time{}); !r.Now.IsZero() {
		t.Errorf("the lease of a node that stopped renewing it gives %v", r.Now)
	}
}

func TestNode(t *testing.T) {
	r := parse(nodeText+"\n\n"+podText+"\n\nName: web\nNamespace: shop\nSelector: app=web\n", time.Time{})
	if len(r.Nodes) != 1 || len(r.Pods) != 1 || r.Other != 1 || !r.Now.Equal(at(6, 0).Time) {
		t.Fatalf("%+v", r)
	}
	n := r.Nodes[0]
	taints := []corev1.Taint{{Key: "dedicated", Value: "web", Effect: "NoSchedule"}, {Key: "node.kubernetes.io/memory-pressure", Effect: "NoSchedule"}}
	if diff := cmp.Diff(corev1.NodeSpec{Unschedulable: true, Taints: taints}, n.Spec); diff != "" {
		t.Error(diff)
	}
	c := n.Status.Conditions[0]
	if c.Status != "True" || c.Reason != "KubeletReady" || c.LastHeartbeatTime != at(2, 0) || n.Status.Allocatable.Cpu().MilliValue() != 3920 || n.Status.NodeInfo.KubeletVersion != "v1.35.1" {
		t.Errorf("%v", n.Status)
	}
}

func TestPendingAndTerminating(t *testing.T) {
	const pending = "Name: p\nNamespace: n\nNode: <none>\nStatus: Pending\nContainers:\n  c:\n    Image: i\nConditions:\n  Type Status\n  PodScheduled False\nEvents:\n" +
		"  Warning  FailedScheduling  9m  default-scheduler  old\n  Warning  FailedScheduling  1m  default-scheduler  0/3 nodes are available\n"
	if c := parse(pending, time.Time{}).Pods[0].Status.Conditions[0]; c.Reason != "Unschedulable" || c.Message != "0/3 nodes are available" {
		t.Errorf("%v", c)
	}
	pod := parse(strings.Replace(podText, "Status:           Running", "Status: Terminating (lasts 30s)", 1), time.Time{}).Pods[0]
	if pod.Status.Phase != "Running" || !pod.DeletionTimestamp.Equal(new(at(4, 30))) {
		t.Errorf("%s, deleted %v", pod.Status.Phase, pod.DeletionTimestamp)
	}
}

func TestValueThatCannotBeParsedIsUnseenAndNamed(t *testing.T) {
	for _, value := range []string{"<redacted>", "1e999999999"} {
		r := parse(strings.Replace(podText, "128Mi", value, 1), time.Time{})
		if len(r.Pods) != 1 || !fragment.Unseen(&r.Pods[0].ObjectMeta, fragment.Limits("app")) || len(r.Dropped) != 1 || !strings.Contains(r.Dropped[0], value) {
			t.Errorf("%s: pods %v, dropped %q", value, r.Pods, r.Dropped)
		}
	}
	if r := parse(podText+strings.Replace(nodeText, "3920m", "x", 1), time.Time{}); len(r.Pods) != 1 || len(r.Nodes) != 0 || len(r.Broken) != 1 {
		t.Errorf("%d pods, %d nodes, broken %v", len(r.Pods), len(r.Nodes), r.Broken)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(podText)
	f.Add(nodeText)
	f.Fuzz(func(t *testing.T, text string) {
		r := parse(text, time.Time{})
		for _, pod := range r.Pods {
			if len(pod.Spec.Containers) == 0 {
				t.Errorf("pod %q has no container", pod.Name)
			}
		}
		for _, e := range r.Events {
			if r.Now.IsZero() && !e.LastTimestamp.IsZero() {
				t.Errorf("an event at %v, but no time of printing", e.LastTimestamp)
			}
		}
	})
}
