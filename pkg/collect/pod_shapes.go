package collect

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// A podShape is the protobuf of the fields that a table reads of a pod, without those that differ between replicas. Decoding takes most of
// the time in a large cluster, so pods with the same shape are decoded once.
type podShape struct {
	fields    string
	namespace string
	finished  bool
	// isController is set for an autoscaler, whose settings are read too.
	isController bool
	// stored is the namespace/name of the pod that stands for the shape in the snapshot.
	stored string
}

// listedPod is a pod of a table. received is the full API object, if that may still be needed.
type listedPod struct {
	snapshot.Replica
	shape    *podShape
	received apiclient.ListItem
}

// podShapes finds the shapes of the pods of one reading. It is safe for concurrent use.
type podShapes struct {
	filter messageFilter
	// folds leaves the further pods of a shape out of the stored list, and collects them in replicas.
	folds bool

	mu       sync.Mutex
	known    map[string]*podShape
	buffer   []byte
	size     int
	replicas []snapshot.Replica
}

var (
	errNoPod       = errors.New("a list item is not a pod")
	errTooManyPods = errors.New("too many pods to compare: specify a namespace or a node")
)

func newPodShapes(want TopRequest) *podShapes {
	shapes := &podShapes{filter: rowFields, folds: want.FoldReplicas, known: map[string]*podShape{}}
	if want.OfNodes || want.OfPools || want.OfOwners {
		shapes.filter = accountFields
	}
	return shapes
}

// read returns the name and shape of a listed pod. The shape is nil for a debug pod.
func (p *podShapes) read(item apiclient.ListItem) (pod listedPod, err error) {
	message, err := podProtobuf(item)
	if err != nil {
		return pod, errNoPod
	}
	pod.Replica = identityOf(message)
	if strings.HasPrefix(pod.Name, nodepod.NamePrefix) {
		var whole corev1.Pod
		if err := whole.Unmarshal(message); err != nil || nodepod.Ours(&whole) {
			return pod, err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.buffer, err = p.filter.appendTo(p.buffer[:0], message)
	if err != nil {
		return pod, err
	}
	pod.shape = p.known[string(p.buffer)]
	if pod.shape == nil {
		pod.shape = newPodShape(p.buffer)
		p.known[pod.shape.fields] = pod.shape
		p.size += len(p.buffer)
	}
	if pod.shape.isController {
		pod.received = apiclient.ListItem{Data: slices.Clone(message), Protobuf: true}
	}
	p.size += len(pod.Name) + len(pod.UID) + len(pod.Node) + len(pod.received.Data)
	if p.size > snapshot.MaxFileBytes {
		return pod, errTooManyPods
	}
	return pod, nil
}

func podProtobuf(item apiclient.ListItem) ([]byte, error) {
	if item.Protobuf {
		return item.Data, nil
	}
	if err := snapshot.CheckQuantities(item.Data); err != nil {
		return nil, err
	}
	var pod corev1.Pod
	if err := item.Decode(&pod); err != nil {
		return nil, err
	}
	return pod.Marshal()
}

// identityOf returns the fields of a pod's protobuf in which replicas differ.
func identityOf(pod []byte) snapshot.Replica {
	seconds := func(timestamp []byte) int64 {
		value, _ := protowire.ConsumeVarint(fieldAt(timestamp, 1))
		return int64(value)
	}
	metadata := fieldAt(pod, fieldMetadata)
	return snapshot.Replica{
		Name: string(fieldAt(metadata, 1)), UID: types.UID(fieldAt(metadata, 5)), Created: seconds(fieldAt(metadata, 8)),
		Node:    string(fieldAt(fieldAt(pod, fieldSpec), fieldNodeName)),
		Started: seconds(fieldAt(fieldAt(pod, fieldStatus), 7)),
	}
}

func newPodShape(pod []byte) *podShape {
	var metadata metav1.ObjectMeta
	_ = metadata.Unmarshal(fieldAt(pod, fieldMetadata)) // store reports the error
	return &podShape{
		fields: string(pod), namespace: metadata.Namespace,
		finished:     isTerminalPhase(corev1.PodPhase(fieldAt(fieldAt(pod, fieldStatus), 1))),
		isController: settingsBy(func(key string) string { return metadata.Labels[key] }) != nil,
	}
}

// store adds a pod to the snapshot, as a replica if one with its shape is there.
func (p *podShapes) store(objects *objectStore, listed listedPod) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	shape := listed.shape
	// A replica bypasses the snapshot's validation of names.
	mayFold := p.folds && !shape.isController && isPlainName(listed.Name) && isPlainName(listed.Node)
	if mayFold && shape.stored != "" {
		listed.Of = shape.stored
		p.replicas = append(p.replicas, listed.Replica)
		return nil
	}
	message := []byte(shape.fields)
	if shape.isController {
		message = listed.received.Data
	}
	var pod corev1.Pod
	if err := pod.Unmarshal(message); err != nil {
		return errNoPod
	}
	listed.Apply(&pod)
	object, err := podBeside(&pod)
	if err != nil {
		return err
	}
	key := shape.namespace + "/" + listed.Name
	objects.putRedacted("pods", key, object)
	if mayFold {
		shape.stored = key
	}
	return nil
}

func isPlainName(name string) bool {
	return !strings.HasPrefix(name, "-") && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-.") == ""
}

// list stores the unfinished pods of a list, or none of them.
func (p *podShapes) list(ctx context.Context, c *collector, path string, query url.Values) (pods []listedPod, err error) {
	err = c.client.api.Each(ctx, path, query, apiclient.Protobuf, func(item apiclient.ListItem) error {
		pod, err := p.read(item)
		if err == nil && pod.shape != nil && !pod.shape.finished {
			pods = append(pods, pod)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, pod := range pods {
		if err := p.store(c.store, pod); err != nil {
			return nil, err
		}
	}
	c.store.markRead("pods")
	return pods, nil
}
