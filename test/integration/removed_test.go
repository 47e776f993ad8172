package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
)

var removalsRecording = flag.String("removals-recording", "", "save the bundle of demo/removals to this file")

const removalsNamespace = "video"

// removalScene has the real controllers remove pods. kwok writes no events, so the scene writes the two of a kubelet.
type removalScene struct {
	t *testing.T
	*cluster
}

func (s removalScene) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s removalScene) until(what string, is func() bool) {
	s.t.Helper()
	if err := wait.PollUntilContextTimeout(s.t.Context(), 250*time.Millisecond, 3*time.Minute, true, func(context.Context) (bool, error) { return is(), nil }); err != nil {
		s.t.Fatalf("%s: %v", what, err)
	}
}

func (s removalScene) addNodes(pool string, names ...string) {
	room := corev1.ResourceList{"cpu": resource.MustParse("2"), "memory": resource.MustParse("8Gi"), "pods": resource.MustParse("20")}
	for _, name := range names {
		s.must(s.admin.CoreV1().Nodes().Create(s.t.Context(), &corev1.Node{Name: name, Labels: map[string]string{"removals": pool, corev1.LabelHostname: name},
			Status: corev1.NodeStatus{Capacity: room, Allocatable: room}}, metav1.CreateOptions{}))
		s.t.Cleanup(func() { _ = s.admin.CoreV1().Nodes().Delete(context.Background(), name, metav1.DeleteOptions{}) })
		s.until("node "+name, func() bool {
			node, err := s.admin.CoreV1().Nodes().Get(s.t.Context(), name, metav1.GetOptions{})
			return err == nil && len(node.Spec.Taints) == 0
		})
	}
}

func removalTemplate(app, cpu string, on map[string]string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{Labels: map[string]string{"app": app}, Spec: corev1.PodSpec{NodeSelector: on,
		Containers: []corev1.Container{{Name: "app", Image: "app.invalid/app:1", Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{"cpu": resource.MustParse(cpu)}}}}}}
}

// deploy returns the pods when all are running.
func (s removalScene) deploy(replicas int32, template corev1.PodTemplateSpec) []corev1.Pod {
	app := template.Labels["app"]
	s.must(s.admin.AppsV1().Deployments(removalsNamespace).Create(s.t.Context(), &appsv1.Deployment{Name: app,
		Spec: appsv1.DeploymentSpec{Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template}}, metav1.CreateOptions{}))
	return s.running(app, int(replicas))
}

// running waits until an app has that many pods, all running and none of those that are to go. They are sorted by node.
func (s removalScene) running(app string, count int, gone ...corev1.Pod) (pods []corev1.Pod) {
	s.until("the pods of "+app, func() bool {
		list, err := s.admin.CoreV1().Pods(removalsNamespace).List(s.t.Context(), metav1.ListOptions{LabelSelector: "app=" + app})
		if err != nil {
			return false
		}
		pods = list.Items
		return len(pods) == count && !slices.ContainsFunc(pods, func(p corev1.Pod) bool {
			return p.Status.Phase != corev1.PodRunning || p.DeletionTimestamp != nil || slices.ContainsFunc(gone, func(old corev1.Pod) bool { return old.UID == p.UID })
		})
	})
	slices.SortFunc(pods, func(left, right corev1.Pod) int { return strings.Compare(left.Spec.NodeName, right.Spec.NodeName) })
	return pods
}

func (s removalScene) kubeletEvent(ctx context.Context, node string, of corev1.ObjectReference, reason, message string) {
	now := metav1.Now()
	namespace := of.Namespace
	if namespace == "" {
		namespace = metav1.NamespaceDefault
	}
	// The second Killing of a pod is rejected by its name.
	name := of.Name + "." + strings.ToLower(reason) + "." + string(of.UID)
	if of.Kind == "Node" {
		name = fmt.Sprint(of.Name, ".", now.UnixNano())
	}
	_, _ = s.admin.CoreV1().Events(namespace).Create(ctx, &corev1.Event{Name: name, InvolvedObject: of, Reason: reason,
		Message: message, Type: corev1.EventTypeNormal, Source: corev1.EventSource{Component: "kubelet", Host: node}, FirstTimestamp: now, LastTimestamp: now, Count: 1}, metav1.CreateOptions{})
}

// reportStops writes Killing for each pod that is deleted, except on a node whose kubelet is dead.
func (s removalScene) reportStops(deadNode string) {
	ctx := s.t.Context()
	watch, err := s.admin.CoreV1().Pods(removalsNamespace).Watch(ctx, metav1.ListOptions{})
	s.must(nil, err)
	go func() {
		defer watch.Stop()
		for change := range watch.ResultChan() {
			if pod, ok := change.Object.(*corev1.Pod); ok && pod.DeletionTimestamp != nil && pod.Spec.NodeName != deadNode {
				s.kubeletEvent(ctx, pod.Spec.NodeName, corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID, FieldPath: "spec.containers{app}"},
					"Killing", "Stopping container app")
			}
		}
	}()
}

func (s removalScene) patchNode(name, patch string) {
	s.must(s.admin.CoreV1().Nodes().Patch(s.t.Context(), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{}))
}

func (s removalScene) patchDeployment(name, patch string) {
	s.must(s.admin.AppsV1().Deployments(removalsNamespace).Patch(s.t.Context(), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{}))
}

func (s removalScene) awaitEvent(namespace, name, reason string) {
	s.until(reason+" of "+name, func() bool {
		list, err := s.admin.CoreV1().Events(namespace).List(s.t.Context(), metav1.ListOptions{FieldSelector: "involvedObject.name=" + name + ",reason=" + reason})
		return err == nil && len(list.Items) > 0
	})
}

// play returns, by workload and pod, the removals as "node actor cause".
func (s removalScene) play() map[string]map[string]string {
	ctx := s.t.Context()
	nodes := s.admin.CoreV1().Nodes()
	s.must(s.admin.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{Name: removalsNamespace}, metav1.CreateOptions{}))
	s.must(s.admin.SchedulingV1().PriorityClasses().Create(ctx, &schedulingv1.PriorityClass{Name: "indexing", Value: 1000}, metav1.CreateOptions{}))
	s.t.Cleanup(func() {
		ctx := context.Background()
		_ = s.admin.CoreV1().Namespaces().Delete(ctx, removalsNamespace, metav1.DeleteOptions{})
		_ = s.admin.AppsV1().Deployments(removalsNamespace).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{})
		_ = s.admin.AppsV1().ReplicaSets(removalsNamespace).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{})
		_ = s.admin.CoreV1().Pods(removalsNamespace).DeleteCollection(ctx, metav1.DeleteOptions{GracePeriodSeconds: new(int64)}, metav1.ListOptions{})
		_ = s.admin.SchedulingV1().PriorityClasses().Delete(ctx, "indexing", metav1.DeleteOptions{})
	})
	s.reportStops("worker-lost")
	inMedia := map[string]string{"removals": "media"}
	inOther := map[string]string{"removals": "other"}

	// The garbage collector takes a minute, so this comes first.
	s.addNodes("other", "worker-lost")
	gateway := s.deploy(1, removalTemplate("gateway", "100m", inOther))
	s.awaitEvent(metav1.NamespaceDefault, "worker-lost", "RegisteredNode") // or the node controller misses its deletion too
	s.must(nil, nodes.Delete(ctx, "worker-lost", metav1.DeleteOptions{}))
	s.addNodes("other", "worker-other")

	s.addNodes("media", "worker-a", "worker-b", "worker-c")
	media := s.deploy(3, removalTemplate("media", "1500m", inMedia))
	s.addNodes("media", "worker-d", "worker-e", "worker-f")
	indexer := removalTemplate("indexer", "1500m", map[string]string{corev1.LabelHostname: "worker-a"})
	indexer.Spec.PriorityClassName = "indexing"
	s.deploy(1, indexer)
	s.patchNode("worker-b", `{"spec":{"taints":[{"key":"maintenance","effect":"NoExecute"}]}}`)
	s.running("media", 3, media[:2]...)
	s.patchNode("worker-c", `{"spec":{"unschedulable":true}}`)
	s.kubeletEvent(ctx, "worker-c", corev1.ObjectReference{Kind: "Node", Name: "worker-c", UID: "worker-c"}, "NodeNotSchedulable", "Node worker-c status is now: NodeNotSchedulable")
	s.must(nil, s.admin.CoreV1().Pods(removalsNamespace).EvictV1(ctx, &policyv1.Eviction{Name: media[2].Name}))
	s.running("media", 3, media...)
	s.awaitEvent(metav1.NamespaceDefault, "worker-c", "RegisteredNode")
	s.must(nil, nodes.Delete(ctx, "worker-c", metav1.DeleteOptions{}))

	basket := s.deploy(1, removalTemplate("basket", "100m", inOther))
	s.patchDeployment("basket", `{"spec":{"template":{"metadata":{"annotations":{"release":"2"}}}}}`)
	s.running("basket", 1, basket...)
	profile := s.deploy(2, removalTemplate("profile", "100m", inOther))
	s.patchDeployment("profile", `{"spec":{"replicas":1}}`)
	kept := s.running("profile", 1)[0]
	profile = slices.DeleteFunc(profile, func(p corev1.Pod) bool { return p.UID == kept.UID })
	s.deploy(1, removalTemplate("quiet", "100m", inOther))

	job := removalTemplate("report", "100m", inOther)
	job.Spec.RestartPolicy = corev1.RestartPolicyNever
	s.must(s.admin.BatchV1().Jobs(removalsNamespace).Create(ctx, &batchv1.Job{Name: "report", Spec: batchv1.JobSpec{Template: job}}, metav1.CreateOptions{}))
	reports := s.running("report", 1)
	s.must(s.admin.BatchV1().Jobs(removalsNamespace).Patch(ctx, "report", types.MergePatchType, []byte(`{"spec":{"activeDeadlineSeconds":1}}`), metav1.PatchOptions{}))
	s.running("report", 0)
	s.running("gateway", 1, gateway...)
	s.awaitEvent(removalsNamespace, "report", "DeadlineExceeded")
	s.awaitEvent(metav1.NamespaceDefault, "worker-c", "RemovingNode")
	s.awaitEvent(metav1.NamespaceDefault, "worker-lost", "RemovingNode")
	return map[string]map[string]string{
		"deploy/media":   {media[0].Name: "worker-a Scheduler Preempted", media[1].Name: "worker-b TaintManager Tainted", media[2].Name: "worker-c  Drained"},
		"deploy/gateway": {gateway[0].Name: "worker-lost  NodeDeleted"},
		"deploy/basket":  {basket[0].Name: "worker-other Deployment Rollout"},
		"deploy/profile": {profile[0].Name: "worker-other Deployment ScaledIn"},
		"deploy/quiet":   {},
		"job/report":     {reports[0].Name: "worker-other Job DeadlineExceeded", "report": " Job DeadlineExceeded"},
	}
}

// ask returns the removals in the answer, and the answer. Its bundle must give the same.
func (s removalScene) ask(user string, args ...string) (map[string]string, []byte) {
	s.t.Helper()
	bundle := filepath.Join(s.t.TempDir(), "bundle.tar.gz")
	args = append([]string{"explain", "-o", "json"}, args...)
	out, errs, err := s.noderes(s.t, user, append(args, "--save-bundle", bundle)...)
	if len(out) == 0 {
		s.t.Fatalf("%v: %v\n%s", args, err, errs)
	}
	spell := func(out []byte) map[string]string {
		got := map[string]string{}
		for _, r := range append(mustJSON[noderes.List](s.t, out).Items, mustJSON[noderes.Report](s.t, out)) {
			for _, f := range r.Findings {
				for _, removal := range f.Removals {
					got[removal.Subject.Name] = removal.Node + " " + removal.Actor + " " + string(removal.Cause)
				}
			}
		}
		return got
	}
	if again, errs, _ := s.noderes(s.t, user, append(args, "--from", bundle, "--context=")...); !bytes.Equal(out, again) {
		s.t.Errorf("%v: the bundle gives another answer:\n%s\n%s%s", args, out, again, errs)
	}
	return spell(out), out
}

// userOfNamespace may read only that namespace.
func (s removalScene) userOfNamespace(namespace string) string {
	rbac := s.admin.RbacV1()
	meta := metav1.ObjectMeta{Name: "reader"}
	s.must(rbac.Roles(namespace).Create(s.t.Context(), &rbacv1.Role{ObjectMeta: meta,
		Rules: []rbacv1.PolicyRule{{APIGroups: []string{"*"}, Resources: []string{"*"}, Verbs: []string{"get", "list"}}}}, metav1.CreateOptions{}))
	s.must(rbac.RoleBindings(namespace).Create(s.t.Context(), &rbacv1.RoleBinding{ObjectMeta: meta, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: meta.Name},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: namespace + "-reader"}}}, metav1.CreateOptions{}))
	user, err := s.Kubeconfig(namespace + "-reader")
	s.must(nil, err)
	return user
}

// prevention is the remedy of an answer about removals whose command has a text, or nil.
func (s removalScene) prevention(user, subject, text string) *noderes.Remedy {
	_, out := s.ask(user, subject, "-n", removalsNamespace)
	for _, r := range append(mustJSON[noderes.List](s.t, out).Items, mustJSON[noderes.Report](s.t, out)) {
		for _, f := range r.Findings {
			for _, remedy := range f.Remedies {
				if len(f.Removals) > 0 && strings.Contains(remedy.Command, text) {
					return &remedy
				}
			}
		}
	}
	return nil
}

// checkPreventions runs the printed commands and their undo. A change is offered only while it is not made.
func (s removalScene) checkPreventions(user, drained string) {
	t := s.t
	ctx := s.t.Context()
	shell := s.terminalOf(t, "admin", "system:masters")
	try := func(subject, text string, applied func() bool) {
		remedy := s.prevention(user, subject, text)
		if remedy == nil || remedy.Undo == nil {
			t.Fatalf("%s: the remedy with %q is %+v", subject, text, remedy)
		}
		// The commands repeat the kubeconfig of the user, who may only read.
		asAdmin := strings.NewReplacer(" --kubeconfig "+user, "")
		shell.must(t, asAdmin.Replace(remedy.Command))
		s.until("the effect of "+remedy.Command, applied)
		if again := s.prevention(user, subject, text); again != nil {
			t.Errorf("%s: offered again: %s", subject, again.Command)
		}
		shell.must(t, asAdmin.Replace(remedy.Undo.Command))
		s.until("the effect of "+remedy.Undo.Command, func() bool { return !applied() })
	}
	allowsOne := func(name string, replicas int32) func() bool {
		return func() bool {
			pdb, err := s.admin.PolicyV1().PodDisruptionBudgets(removalsNamespace).Get(ctx, name, metav1.GetOptions{})
			return err == nil && pdb.Status.ExpectedPods == replicas && pdb.Status.DisruptionsAllowed == 1
		}
	}
	try("pod/"+drained, "create poddisruptionbudget", allowsOne("media", 3))

	// No autoscaler runs here, so the scene evicts a pod as Cluster Autoscaler does.
	pod := s.running("quiet", 1)[0]
	now := metav1.Now()
	s.must(s.admin.CoreV1().Events(removalsNamespace).Create(ctx, &corev1.Event{Name: pod.Name + ".scaledown",
		InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID}, Reason: "ScaleDown", Message: "deleting pod for node scale down",
		Source: corev1.EventSource{Component: "cluster-autoscaler"}, FirstTimestamp: now, LastTimestamp: now, Count: 1}, metav1.CreateOptions{}))
	s.must(nil, s.admin.CoreV1().Pods(removalsNamespace).EvictV1(ctx, &policyv1.Eviction{Name: pod.Name}))
	s.running("quiet", 1, pod)
	try("deploy/quiet", "--replicas=2", allowsOne("quiet", 2))
	s.running("quiet", 1)
	try("deploy/quiet", "safe-to-evict", func() bool {
		return s.running("quiet", 1)[0].Annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"] == "false"
	})
}

func TestRemovals(t *testing.T) {
	s := removalScene{t, live}
	user := live.userWith(t, rightsOf(apiOnly(t)))
	want := s.play()
	reader := s.userOfNamespace(removalsNamespace)
	expect := func(want map[string]string, user string, args ...string) []byte {
		t.Helper()
		got, out := s.ask(user, args...)
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%v: %q, want %q", args, got, want)
		}
		return out
	}
	var drained string
	for workload, pods := range want {
		if out := expect(pods, user, workload, "-n", removalsNamespace); workload == "deploy/media" && !bytes.Contains(out, []byte(`"detail": "video/indexer-`)) {
			t.Errorf("the preemptor is not named:\n%s", out)
		}
		for pod, removal := range pods {
			if strings.HasSuffix(removal, "Drained") {
				drained = pod
			}
			if pod != "report" {
				expect(map[string]string{pod: removal}, user, "pod", pod, "-n", removalsNamespace)
			}
		}
	}
	expect(map[string]string{"worker-c": "worker-c  Drained", drained: "worker-c  Drained"}, user, "node", "worker-c")
	want["deploy/gateway"]["worker-lost"] = "worker-lost  NodeDeleted"
	expect(want["deploy/gateway"], user, "node", "worker-lost")

	// Without the events of nodes, the drain is not known, and the answer says what is missing.
	want["deploy/media"][drained] = "worker-c  Unknown"
	if out := expect(want["deploy/media"], reader, "deploy/media", "-n", removalsNamespace); !bytes.Contains(out, []byte("the events of nodes: needs list events in namespace default")) {
		t.Errorf("nothing is missing:\n%s", out)
	}
	if _, errs, err := live.noderes(t, user, "explain", "node", "worker-never"); err == nil || !bytes.Contains(errs, []byte("not found")) || !bytes.Contains(errs, []byte("--since")) {
		t.Errorf("a node without a trace: %v, %s", err, errs)
	}
	if *removalsRecording != "" {
		out, errs, err := live.noderes(t, user, "explain", "deploy/media", "-n", removalsNamespace, "--save-bundle", *removalsRecording)
		t.Logf("%s%s%v", out, errs, err)
	}

	s.checkPreventions(user, drained)

	s.must(nil, live.admin.BatchV1().Jobs(removalsNamespace).Delete(t.Context(), "report", metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}))
	expect(want["job/report"], user, "job/report", "-n", removalsNamespace)
}
