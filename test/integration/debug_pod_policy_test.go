package main

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// The names in docs/rbac/debug-pod.yaml.
const (
	policyNamespace = "noderes"
	policyName      = "noderes-debug-pod"
)

func TestDebugPodPolicy(t *testing.T) {
	defer live.noLeftover(t)
	applyDebugPodManifest(t)
	pods := live.admin.CoreV1().Pods(policyNamespace)
	admit := func(pod *corev1.Pod) error {
		_, err := pods.Create(t.Context(), pod, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err
	}
	usual := debugPodForms()[0]
	privileged := nodepod.Pod(nodepod.Options{Image: nodepod.DefaultImage, Privileged: true}, nodepod.Run{Node: recording, ID: "policy"})
	eventually(t, func(context.Context) error { return wantPolicyDenial(admit(privileged)) })

	t.Run("every unprivileged form is admitted", func(t *testing.T) {
		for _, pod := range debugPodForms() {
			noError(t, admit(pod))
		}
	})
	for name, change := range otherPods {
		t.Run(name+" is refused", func(t *testing.T) {
			pod := usual.DeepCopy()
			change(&pod.Spec)
			noError(t, wantPolicyDenial(admit(pod)))
		})
	}
	t.Run("later changes are refused", func(t *testing.T) {
		pod := usual.DeepCopy()
		pod.Spec.NodeName = "no-such-node" // nothing updates its status
		pod, err := pods.Create(t.Context(), pod, metav1.CreateOptions{})
		noError(t, err)
		defer func() { noError(t, pods.Delete(t.Context(), pod.Name, *metav1.NewDeleteOptions(0))) }()
		debugged := pod.DeepCopy()
		debugged.Spec.EphemeralContainers = []corev1.EphemeralContainer{{Name: "more", Image: nodepod.DefaultImage}}
		_, err = pods.UpdateEphemeralContainers(t.Context(), pod.Name, debugged, metav1.UpdateOptions{})
		noError(t, wantPolicyDenial(err))
		otherPods["another image"](&pod.Spec)
		_, err = pods.Update(t.Context(), pod, metav1.UpdateOptions{})
		noError(t, wantPolicyDenial(err))
	})
	t.Run("the role proves a cause", func(t *testing.T) {
		user := live.userWith(t, roleOf(t, "read-only.yaml"))
		_, err := live.admin.RbacV1().RoleBindings(policyNamespace).Create(t.Context(), &rbacv1.RoleBinding{
			Name:     policyName,
			RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: policyName},
			Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: "User", Name: userName(t)}},
		}, metav1.CreateOptions{})
		noError(t, err)
		client := live.as(t, userName(t))
		eventually(t, func(ctx context.Context) error {
			_, err := client.CoreV1().Pods(policyNamespace).Create(ctx, usual, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
			return err
		})
		out, errs, err := live.noderes(t, user, "explain", "pod", "oom", "-n", "shop", "--access=node", "--node-pod-namespace", policyNamespace,
			"-o", "jsonpath={.answer.code} {.answer.confidence}")
		if want := "container-memory-limit-oom proven"; err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("got %q, want %q: %v\n%s", out, want, err, errs)
		}
	})
}

func wantPolicyDenial(err error) error {
	if err == nil {
		return errors.New("the pod was admitted")
	}
	if strings.Contains(err.Error(), "ValidatingAdmissionPolicy '"+policyName+"'") {
		return nil
	}
	return err
}

func applyDebugPodManifest(t *testing.T) {
	t.Helper()
	paths := map[string]string{
		"ValidatingAdmissionPolicy":        "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies",
		"ValidatingAdmissionPolicyBinding": "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings",
		"Namespace":                        "/api/v1/namespaces",
		"Role":                             "/apis/rbac.authorization.k8s.io/v1/namespaces/" + policyNamespace + "/roles",
	}
	manifest, err := os.ReadFile("../../docs/rbac/debug-pod.yaml")
	noError(t, err)
	for document := range strings.SplitSeq(string(manifest), "\n---\n") {
		object, err := yaml.YAMLToJSONStrict([]byte(document))
		noError(t, err)
		live.post(t, paths[mustJSON[metav1.TypeMeta](t, object).Kind], string(object))
	}
}

// debugPodForms returns the unprivileged debug pod in each combination of what the flags and the node can change.
func debugPodForms() (pods []*corev1.Pod) {
	metadata := &nodepod.Metadata{Labels: map[string]string{"team": "sre"}, Annotations: map[string]string{"ticket": "1"}}
	options := []nodepod.Options{{}, {PullSecret: "mirror", PullPolicy: corev1.PullAlways, Metadata: metadata}, {PriorityClass: "system-node-critical"}}
	runs := []nodepod.Run{{Life: time.Hour}, {Life: 45 * time.Second}, {Life: 299 * time.Second}, {AsksNothing: true}, {ExtraMilliCPU: 64000}, {SELinuxType: "spc_t"}}
	kubelets := []nodepod.Kubelet{
		{}, {Devices: true}, {Without: nodepod.Kubelet{}.Files()},
		{Dir: "/var/lib/k0s/kubelet"}, {Dir: "/var/snap/microk8s/common/var/lib/kubelet"}, {Dir: "/data/kubelet", Devices: true},
	}
	for _, option := range options {
		option.Image = nodepod.DefaultImage
		for _, run := range runs {
			run.Node = recording
			run.ID = "policy"
			for _, kubelet := range kubelets {
				run.Kubelet = kubelet
				pods = append(pods, nodepod.Pod(option, run))
			}
		}
	}
	return pods
}

// otherPods turn the debug pod into one that the policy must refuse.
var otherPods = map[string]func(*corev1.PodSpec){
	"another image":     func(spec *corev1.PodSpec) { spec.Containers[0].Image = "app.invalid/app" },
	"another command":   func(spec *corev1.PodSpec) { spec.Containers[0].Command = []string{"echo", "1"} },
	"another directory": func(spec *corev1.PodSpec) { spec.Volumes[0].HostPath.Path = "/var/log" },
	"another file": func(spec *corev1.PodSpec) {
		spec.Volumes[len(spec.Volumes)-1].HostPath.Path = "/var/lib/kubelet/config.yaml"
	},
	"another volume": func(spec *corev1.PodSpec) { spec.Volumes[0].HostPath = nil },
	"a subPath":      func(spec *corev1.PodSpec) { spec.Containers[0].VolumeMounts[0].SubPath = "1" },
	"a writable mount": func(spec *corev1.PodSpec) {
		spec.Containers[0].VolumeMounts[0] = corev1.VolumeMount{Name: spec.Volumes[0].Name, MountPath: "/host/proc"}
	},
	"another capability":                   func(spec *corev1.PodSpec) { spec.Containers[0].SecurityContext.Capabilities.Add[0] = "SYS_PTRACE" },
	"another user":                         func(spec *corev1.PodSpec) { spec.Containers[0].SecurityContext.RunAsUser = new(int64(1000)) },
	"no security context":                  func(spec *corev1.PodSpec) { spec.Containers[0].SecurityContext = nil },
	"no seccomp profile":                   func(spec *corev1.PodSpec) { spec.SecurityContext.SeccompProfile = nil },
	"hostPID":                              func(spec *corev1.PodSpec) { spec.HostPID = true },
	"hostNetwork":                          func(spec *corev1.PodSpec) { spec.HostNetwork = true },
	"a token":                              func(spec *corev1.PodSpec) { spec.AutomountServiceAccountToken = nil },
	"no deadline":                          func(spec *corev1.PodSpec) { spec.ActiveDeadlineSeconds = nil },
	"more memory":                          func(spec *corev1.PodSpec) { spec.Containers[0].Resources.Limits["memory"] = resource.MustParse("1Gi") },
	"a longer sleep":                       func(spec *corev1.PodSpec) { spec.Containers[0].Command[1] = "301" },
	"a sleep in days":                      func(spec *corev1.PodSpec) { spec.Containers[0].Command[1] = "1d" },
	"a grace period":                       func(spec *corev1.PodSpec) { spec.TerminationGracePeriodSeconds = nil },
	"no node":                              func(spec *corev1.PodSpec) { spec.NodeName = "" },
	"another group":                        func(spec *corev1.PodSpec) { spec.SecurityContext.SupplementalGroups = []int64{6} },
	"a node-critical pod with requests":    func(spec *corev1.PodSpec) { spec.PriorityClassName = "system-node-critical" },
	"a cluster-critical pod with requests": func(spec *corev1.PodSpec) { spec.PriorityClassName = "system-cluster-critical" },
	"a request for storage": func(spec *corev1.PodSpec) {
		spec.Containers[0].Resources.Requests["ephemeral-storage"] = resource.MustParse("80Gi")
	},
	"a kubelet in /tmp": func(spec *corev1.PodSpec) {
		spec.Volumes[len(spec.Volumes)-1].HostPath.Path = "/tmp/kubelet/cpu_manager_state"
	},
	"an init container": func(spec *corev1.PodSpec) {
		spec.InitContainers = []corev1.Container{{Name: "more", Image: nodepod.DefaultImage}}
	},
	"a second container": func(spec *corev1.PodSpec) {
		spec.Containers = append(spec.Containers, corev1.Container{Name: "more", Image: nodepod.DefaultImage})
	},
}
