package lifecycle

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

func TestPortTaken(t *testing.T) {
	node := &corev1.Node{Name: "n1"}
	pod := func(name, kind, owner, hash string) *corev1.Pod {
		yes := true
		return &corev1.Pod{Name: name, Namespace: "net", Labels: map[string]string{"pod-template-hash": hash}, OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: owner, Controller: &yes}},
			Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Ports: []corev1.ContainerPort{{ContainerPort: 8080, HostPort: 443}}}}}}
	}
	for _, c := range []struct {
		name        string
		pod, holder *corev1.Pod
		port, fix   string
		command     string
	}{
		{"a rollout of a DaemonSet", pod("new", "DaemonSet", "web", ""), pod("old", "DaemonSet", "web", ""),
			"443 is taken on n1 by a pod of the same DaemonSet", "Let its rollout end the old pods first.", `"updateStrategy":{"rollingUpdate":{"maxSurge":0,"maxUnavailable":1}}`},
		{"a rollout of a Deployment", pod("new", "ReplicaSet", "web-2", "2"), pod("old", "ReplicaSet", "web-1", "1"),
			"443 is taken on n1 by a pod of the same Deployment", "Let its rollout end the old pods first.", "deployment/web"},
		{"more replicas than nodes", pod("a", "ReplicaSet", "web-2", "2"), pod("b", "ReplicaSet", "web-2", "2"),
			"443 is taken on n1 by a pod of the same Deployment", "Each node can have only one such pod: add a node, or have fewer of them.", ""},
		{"two services of k3s", pod("svclb-web", "DaemonSet", "svclb-web", ""), pod("svclb-traefik", "DaemonSet", "svclb-traefik", ""),
			"443 is taken on n1 by net/svclb-traefik", "--disable=traefik", ""},
		{"the node's network", func() *corev1.Pod { p := pod("a", "DaemonSet", "web", ""); p.Spec.HostNetwork = true; return p }(), pod("b", "DaemonSet", "proxy", ""),
			"443 is taken on n1 by net/b", "Remove hostNetwork", ""},
		{"another workload", pod("a", "DaemonSet", "web", ""), pod("b", "DaemonSet", "proxy", ""),
			"443 is taken on n1 by net/b", "Only one of the two can have the port on a node: remove one, or give it another hostPort.", ""},
	} {
		f, because, remedy, taken := explainHostPortConflict(&facts.Pod{Object: c.pod}, []podfit.Host{{Node: node}, {Node: node, Pods: []*corev1.Pod{c.holder}}})
		if !taken || f.Text != c.port || because.Source != "api:pods/net/"+c.holder.Name || !strings.Contains(remedy.Summary, c.fix) || !strings.Contains(remedy.Steps.String(), c.command) || (c.command == "") != (remedy.Steps.String() == "") {
			t.Errorf("%s: %q, %+v, %+v", c.name, f.Text, because, remedy)
		}
	}
	if _, _, _, taken := explainHostPortConflict(&facts.Pod{Object: pod("a", "DaemonSet", "web", "")}, []podfit.Host{{Node: node}}); taken {
		t.Error("nobody has it")
	}
}
