package snapshot

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	kjson "sigs.k8s.io/json"

	"github.com/noderes/kubectl-noderes/pkg/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Pods are the items of cluster/pods.json, Nodes, Events and ReplicaSets those
// of their own files: decoded once, in the file's order. Items of another kind
// are left out, and so is a broken one, which [Snapshot.Partial] then reports.
// An absent or wholly unreadable file is an error, never an empty list.
func (s *Snapshot) Pods() ([]corev1.Pod, error) { return s.pods() }

// Nodes are the items of cluster/nodes.json, see [Snapshot.Pods].
func (s *Snapshot) Nodes() ([]corev1.Node, error) { return s.nodeObjects() }

// PodsOf are those of [Snapshot.Pods] that are assigned to a node.
func (s *Snapshot) PodsOf(node string) ([]corev1.Pod, error) {
	pods, err := s.pods()
	if err != nil || node == "" {
		return nil, err
	}
	of := s.podsByNode()[node]
	if len(of) == 0 {
		return nil, nil
	}
	out := make([]corev1.Pod, 0, len(of))
	for _, i := range of {
		out = append(out, pods[i])
	}
	return out, nil
}

// Replicas are those of [Snapshot.Pods] that belong to a workload, or to a controller of another kind. The caller must not change them.
func (s *Snapshot) Replicas(of workload.Subject) []*corev1.Pod { return s.podsByOwner()[of] }

func (s *Snapshot) indexOwners() map[workload.Subject][]*corev1.Pod {
	pods, _ := s.pods()
	out := map[workload.Subject][]*corev1.Pod{}
	for i := range pods {
		of := workload.SubjectOf(&pods[i].ObjectMeta)
		out[of] = append(out[of], &pods[i])
	}
	return out
}

func (s *Snapshot) indexPods() map[string][]int {
	pods, _ := s.pods()
	out := map[string][]int{}
	for i := range pods {
		out[pods[i].Spec.NodeName] = append(out[pods[i].Spec.NodeName], i)
	}
	return out
}

// NodeNamed is the one of [Snapshot.Nodes] with a name, the last if there are
// several; nil if there is none.
func (s *Snapshot) NodeNamed(name string) (*corev1.Node, error) {
	nodes, err := s.nodeObjects()
	if i, ok := s.nodesByName()[name]; ok && err == nil {
		return &nodes[i], nil
	}
	return nil, err
}

func (s *Snapshot) indexNodes() map[string]int {
	nodes, _ := s.nodeObjects()
	out := make(map[string]int, len(nodes))
	for i := range nodes {
		out[nodes[i].Name] = i
	}
	return out
}

// Events are the items of cluster/events.json, see [Snapshot.Pods].
func (s *Snapshot) Events() ([]corev1.Event, error) { return s.events() }

// EventsFor are those of [Snapshot.Events] with one of the reasons.
func (s *Snapshot) EventsFor(reasons ...string) []*corev1.Event {
	events, _ := s.events()
	var of []int
	for _, reason := range reasons {
		of = append(of, s.eventsFor()[reason]...)
	}
	slices.Sort(of)
	var out []*corev1.Event
	for _, i := range slices.Compact(of) {
		out = append(out, &events[i])
	}
	return out
}

func (s *Snapshot) indexEvents() map[string][]int {
	events, _ := s.events()
	out := map[string][]int{}
	for i := range events {
		out[events[i].Reason] = append(out[events[i].Reason], i)
	}
	return out
}

type eventSubject struct{ kind, namespace, name string }

// EventsAbout are those of [Snapshot.Events] about an object of that name. The caller must not change them.
func (s *Snapshot) EventsAbout(kind, namespace, name string) []*corev1.Event {
	return s.eventsAbout()[eventSubject{kind, namespace, name}]
}

func (s *Snapshot) indexEventSubjects() map[eventSubject][]*corev1.Event {
	events, _ := s.events()
	out := map[eventSubject][]*corev1.Event{}
	for i := range events {
		about := events[i].InvolvedObject
		if about.Kind == "Node" { // some components set a namespace
			about.Namespace = ""
		}
		key := eventSubject{about.Kind, about.Namespace, about.Name}
		out[key] = append(out[key], &events[i])
	}
	return out
}

// ReplicaSets are the items of cluster/replicasets.json, see [Snapshot.Pods].
func (s *Snapshot) ReplicaSets() ([]appsv1.ReplicaSet, error) { return s.replicaSets() }

// Deployments are the items of cluster/deployments.json, see [Snapshot.Pods].
func (s *Snapshot) Deployments() ([]appsv1.Deployment, error) { return s.deployments() }

// DaemonSets are the items of cluster/daemonsets.json, see [Snapshot.Pods].
func (s *Snapshot) DaemonSets() ([]appsv1.DaemonSet, error) { return s.daemonSets() }

// StatefulSets reads cluster/statefulsets.json.
func (s *Snapshot) StatefulSets() ([]appsv1.StatefulSet, error) { return s.statefulSets() }

// Jobs reads cluster/jobs.json.
func (s *Snapshot) Jobs() ([]batchv1.Job, error) { return s.jobs() }

// CronJobs reads cluster/cronjobs.json.
func (s *Snapshot) CronJobs() ([]batchv1.CronJob, error) { return s.cronJobs() }

// HorizontalPodAutoscalers reads cluster/horizontalpodautoscalers.json.
func (s *Snapshot) HorizontalPodAutoscalers() ([]autoscalingv2.HorizontalPodAutoscaler, error) {
	return s.hpas()
}

// LimitRanges reads cluster/limitranges.json.
func (s *Snapshot) LimitRanges() ([]corev1.LimitRange, error) { return s.limitRanges() }

// ResourceQuotas reads cluster/resourcequotas.json.
func (s *Snapshot) ResourceQuotas() ([]corev1.ResourceQuota, error) { return s.quotas() }

// PodDisruptionBudgets are the items of cluster/poddisruptionbudgets.json, see
// [Snapshot.Pods].
func (s *Snapshot) PodDisruptionBudgets() ([]policyv1.PodDisruptionBudget, error) { return s.pdbs() }

// PersistentVolumes are the items of cluster/persistentvolumes.json, see
// [Snapshot.Pods].
func (s *Snapshot) PersistentVolumes() ([]corev1.PersistentVolume, error) { return s.volumes() }

// PersistentVolumeClaims are the items of cluster/persistentvolumeclaims.json,
// see [Snapshot.Pods].
func (s *Snapshot) PersistentVolumeClaims() ([]corev1.PersistentVolumeClaim, error) {
	return s.claims()
}

// CustomList is the file of a custom resource, such as
// "nodepools.karpenter.sh": a List whose items are for the caller to decode.
// It is bounded like every other list, and no quantity in it is endless.
func (s *Snapshot) CustomList(resource string) ([]byte, error) {
	if resource == nodePoolsResource {
		s.undecodedPools() // records what the caller will fail to decode
	}
	return s.customList(resource)
}

func (s *Snapshot) customList(resource string) ([]byte, error) {
	if data, ok := s.edited[resource]; ok {
		return bytes.Clone(data), nil
	}
	data, name, err := s.readListFile(resource)
	if err != nil {
		return nil, err
	}
	data = bytes.Clone(data)
	if n := bytes.Count(data, []byte(",")); n > maxListCommas {
		return nil, fmt.Errorf("%s: a list of %d values: %w", name, n, ErrTooManyEntries)
	}
	if err = CheckQuantities(data); err == nil {
		data, err = intake.JSON(data)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return data, nil
}

// listItems takes a list apart; nil is the API's empty typed list.
func listItems(data []byte) ([]json.RawMessage, error) {
	var sound struct {
		Kind  string            `json:"kind"`
		Items []json.RawMessage `json:"items"`
	}
	if kjson.UnmarshalCaseSensitivePreserveInts(data, &sound) == nil && sound.Items != nil && (sound.Kind == "" || strings.HasSuffix(sound.Kind, "List")) {
		return sound.Items, nil
	}
	// What is wrong with it is found step by step.
	var list struct {
		Kind  string          `json:"kind"`
		Items json.RawMessage `json:"items"`
	}
	if err := kjson.UnmarshalCaseSensitivePreserveInts(data, &list); err != nil {
		return nil, harmless(err)
	}
	if list.Kind != "" && !strings.HasSuffix(list.Kind, "List") {
		return nil, fmt.Errorf("a %s, not a List", quote(list.Kind))
	}
	switch {
	case list.Items == nil:
		return nil, errors.New("no items")
	case string(list.Items) == "null": // the API's empty typed list
		return nil, nil
	}
	var raws []json.RawMessage
	if err := kjson.UnmarshalCaseSensitivePreserveInts(list.Items, &raws); err != nil {
		return nil, fmt.Errorf("items is not a list: %s", quote(list.Items))
	}
	return raws, nil
}
