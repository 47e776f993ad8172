package main

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
)

// A busyHour is a namespace and its nodes, in which the real controllers carry out random actions. It knows who removed each pod.
type busyHour struct {
	removalScene
	namespace string
	random    *rand.Rand
	workloads []*busyWorkload

	mu    sync.Mutex
	nodes map[string]*busyNode
	pods  map[types.UID]*corev1.Pod
	// claimed are the pods that an action removes itself, or that are on a node that it removes.
	claimed map[types.UID]truth
	removed map[types.UID]truth
}

// truth is one removal as it happened.
type truth struct {
	pod, node string
	workload  *busyWorkload
	at        time.Time
	blame
	// alternative is set if a controller may have deleted the pod before the node's end or a drain did.
	alternative blame
	ran         bool
	cordoned    bool
}

type blame struct {
	actor string
	cause noderes.Reason
}

type busyWorkload struct {
	kind, resource, name string
	replicas             int32
	// release is the present template, and releases the number of all so far.
	release, releases int
	hasHPA            bool
	// blame is for the pods that its controller deletes, by its last action.
	blame blame
}

type busyNode struct {
	cordoned, tainted bool
	// end is why it was deleted, and silent is set if its kubelet ended with it.
	end    noderes.Reason
	silent bool
}

func newBusyHour(scene removalScene, seed uint64) *busyHour {
	h := &busyHour{removalScene: scene, namespace: fmt.Sprint("busy-", seed), random: rand.New(rand.NewPCG(seed, 85)),
		nodes: map[string]*busyNode{}, pods: map[types.UID]*corev1.Pod{}, claimed: map[types.UID]truth{}, removed: map[types.UID]truth{}}
	h.cluster.namespace(h.t, metav1.ObjectMeta{Name: h.namespace})
	h.t.Cleanup(h.clear)
	h.watchPods()
	for range 6 {
		h.addNode()
	}
	h.workloads = []*busyWorkload{
		{kind: "Deployment", resource: "deployments", name: largeWorkload, replicas: 26 + h.random.Int32N(10)},
		{kind: "Deployment", resource: "deployments", name: "web-api", replicas: 3},
		{kind: "Deployment", resource: "deployments", name: "recreated", replicas: 2},
		{kind: "Deployment", resource: "deployments", name: "scaled", replicas: 6, hasHPA: true},
		{kind: "StatefulSet", resource: "statefulsets", name: "db", replicas: 3},
		{kind: "StatefulSet", resource: "statefulsets", name: "shard", replicas: 8},
		{kind: "DaemonSet", resource: "daemonsets", name: "logs"},
		{kind: "ReplicationController", resource: "replicationcontrollers", name: "legacy", replicas: 3},
		{kind: "ReplicaSet", resource: "replicasets", name: "plain", replicas: 3},
		{kind: "Job", resource: "jobs", name: "import", replicas: 2},
		{kind: "CronJob", resource: "cronjobs", name: "report", blame: blame{"CronJob", "Replaced"}},
	}
	for _, w := range h.workloads {
		h.create(w)
	}
	h.settle(h.workloads...)
	return h
}

func (h *busyHour) template(w *busyWorkload) corev1.PodTemplateSpec {
	template := removalTemplate(w.name, "10m", map[string]string{"removals": h.namespace})
	template.Spec.Containers[0].Image = imageOfRelease(w.release)
	if w.kind == "Job" || w.kind == "CronJob" {
		template.Spec.RestartPolicy = corev1.RestartPolicyNever
	}
	return template
}

func imageOfRelease(release int) string { return fmt.Sprint("app.invalid/app:", release) }

func (h *busyHour) create(w *busyWorkload) {
	ctx := h.t.Context()
	meta := metav1.ObjectMeta{Name: w.name}
	template := h.template(w)
	selector := &metav1.LabelSelector{MatchLabels: template.Labels}
	options := metav1.CreateOptions{}
	apps := h.admin.AppsV1()
	job := batchv1.JobSpec{Template: template, BackoffLimit: new(int32(100))}
	switch w.kind {
	case "Deployment":
		spec := appsv1.DeploymentSpec{Replicas: &w.replicas, Selector: selector, Template: template}
		if w.name == "recreated" {
			spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
		}
		h.must(apps.Deployments(h.namespace).Create(ctx, &appsv1.Deployment{ObjectMeta: meta, Spec: spec}, options))
	case "StatefulSet":
		h.must(apps.StatefulSets(h.namespace).Create(ctx, &appsv1.StatefulSet{ObjectMeta: meta, Spec: appsv1.StatefulSetSpec{Replicas: &w.replicas, Selector: selector, Template: template}}, options))
	case "DaemonSet":
		h.must(apps.DaemonSets(h.namespace).Create(ctx, &appsv1.DaemonSet{ObjectMeta: meta, Spec: appsv1.DaemonSetSpec{Selector: selector, Template: template}}, options))
	case "ReplicaSet":
		h.must(apps.ReplicaSets(h.namespace).Create(ctx, &appsv1.ReplicaSet{ObjectMeta: meta, Spec: appsv1.ReplicaSetSpec{Replicas: &w.replicas, Selector: selector, Template: template}}, options))
	case "ReplicationController":
		h.must(h.admin.CoreV1().ReplicationControllers(h.namespace).Create(ctx, &corev1.ReplicationController{ObjectMeta: meta,
			Spec: corev1.ReplicationControllerSpec{Replicas: &w.replicas, Selector: template.Labels, Template: &template}}, options))
	case "Job":
		job.Parallelism = &w.replicas
		h.must(h.admin.BatchV1().Jobs(h.namespace).Create(ctx, &batchv1.Job{ObjectMeta: meta, Spec: job}, options))
	case "CronJob":
		h.must(h.admin.BatchV1().CronJobs(h.namespace).Create(ctx, &batchv1.CronJob{ObjectMeta: meta,
			Spec: batchv1.CronJobSpec{Schedule: "* * * * *", ConcurrencyPolicy: batchv1.ReplaceConcurrent, JobTemplate: batchv1.JobTemplateSpec{Spec: job}}}, options))
	}
	if w.hasHPA {
		h.must(h.admin.AutoscalingV2().HorizontalPodAutoscalers(h.namespace).Create(ctx, &autoscalingv2.HorizontalPodAutoscaler{Name: "scaler",
			Spec: autoscalingv2.HorizontalPodAutoscalerSpec{MinReplicas: &w.replicas, MaxReplicas: w.replicas,
				ScaleTargetRef: autoscalingv2.CrossVersionObjectReference{APIVersion: "apps/v1", Kind: w.kind, Name: w.name}}}, options))
	}
}

// clear does not wait for the namespace controller, so that later tests find no pod.
func (h *busyHour) clear() {
	ctx := context.Background()
	_ = h.admin.CoreV1().Namespaces().Delete(ctx, h.namespace, metav1.DeleteOptions{})
	_ = h.admin.CoreV1().Pods(h.namespace).DeleteCollection(ctx, metav1.DeleteOptions{GracePeriodSeconds: new(int64)}, metav1.ListOptions{})
	_ = h.admin.CoreV1().Nodes().DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{LabelSelector: "removals=" + h.namespace})
}

func (h *busyHour) addNode() {
	h.mu.Lock()
	name := fmt.Sprintf("%s-n%d", h.namespace, len(h.nodes))
	h.nodes[name] = &busyNode{}
	h.mu.Unlock()
	room := corev1.ResourceList{"cpu": resource.MustParse("8"), "memory": resource.MustParse("8Gi"), "pods": resource.MustParse("110")}
	h.must(h.admin.CoreV1().Nodes().Create(h.t.Context(), &corev1.Node{Name: name, Labels: map[string]string{"removals": h.namespace, corev1.LabelHostname: name},
		Status: corev1.NodeStatus{Capacity: room, Allocatable: room}}, metav1.CreateOptions{}))
}

// watchPods records each removal, and writes the kubelet's event for it, which kwok does not.
func (h *busyHour) watchPods() {
	ctx := h.t.Context()
	changes, err := h.admin.CoreV1().Pods(h.namespace).Watch(ctx, metav1.ListOptions{})
	h.must(nil, err)
	go func() {
		defer changes.Stop()
		for change := range changes.ResultChan() {
			pod, isPod := change.Object.(*corev1.Pod)
			if isPod && h.notePod(pod, change.Type == watch.Deleted) {
				go h.kubeletEvent(ctx, pod.Spec.NodeName, corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID, FieldPath: "spec.containers{app}"},
					"Killing", "Stopping container app")
			}
		}
	}()
}

// notePod reports whether a kubelet now stops the pod.
func (h *busyHour) notePod(pod *corev1.Pod, isGone bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	before := h.pods[pod.UID]
	h.pods[pod.UID] = pod
	if isGone {
		delete(h.pods, pod.UID)
	}
	if _, known := h.removed[pod.UID]; known || (!isGone && pod.DeletionTimestamp == nil) {
		return false
	}
	removal, isClaimed := h.claimed[pod.UID]
	removal.workload = h.workloads[slices.IndexFunc(h.workloads, func(w *busyWorkload) bool { return w.name == pod.Labels["app"] })]
	node := h.nodes[pod.Spec.NodeName]
	switch {
	case !isClaimed:
		removal.blame = removal.workload.blame
		removal.at = time.Now()
	case removal.cause == "NodeDeleted" || removal.cause == "Tainted":
		if !h.isSettled(removal.workload) || removal.workload.kind == "CronJob" {
			removal.alternative = removal.workload.blame
		}
	case removal.cause == "Drained" && removal.workload.kind == "Deployment":
		// The ReplicaSet of an outdated pod shrinks at the same time, and need not replace it. No event then tells the two apart.
		if pod.Spec.Containers[0].Image != imageOfRelease(removal.workload.release) {
			removal.alternative = removal.workload.blame
		}
	}
	removal.pod = pod.Name
	removal.node = pod.Spec.NodeName
	removal.ran = before != nil && before.Status.Phase != corev1.PodPending
	removal.cordoned = node != nil && node.cordoned
	h.removed[pod.UID] = removal
	return removal.ran && node != nil && !node.silent
}

// isSettled reports whether a workload's last action is over. The caller holds the lock.
func (h *busyHour) isSettled(w *busyWorkload) bool {
	count := int32(0)
	for _, pod := range h.pods {
		if pod.Labels["app"] != w.name {
			continue
		}
		count++
		if pod.DeletionTimestamp != nil || pod.Status.Phase != corev1.PodRunning || pod.Spec.Containers[0].Image != imageOfRelease(w.release) {
			return false
		}
	}
	// A Job replaces a failed pod only after a back-off.
	hasNoCount := w.kind == "DaemonSet" || w.kind == "CronJob" || w.kind == "Job"
	return hasNoCount || count == w.replicas
}

// settle waits until every action on the workloads is over, and their pods on deleted nodes are collected.
func (h *busyHour) settle(workloads ...*busyWorkload) {
	h.until("the end of all actions", func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		orphaned := slices.ContainsFunc(slices.Collect(maps.Values(h.pods)), func(pod *corev1.Pod) bool {
			node := h.nodes[pod.Spec.NodeName]
			owns := func(w *busyWorkload) bool { return w.name == pod.Labels["app"] }
			return node != nil && node.end != "" && slices.ContainsFunc(workloads, owns)
		})
		return !orphaned && !slices.ContainsFunc(workloads, func(w *busyWorkload) bool { return !h.isSettled(w) })
	})
}
