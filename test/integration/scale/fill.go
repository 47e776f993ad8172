package main

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/integration/standin"
)

var (
	//go:embed node.yaml
	nodeManifest []byte
	//go:embed pod.yaml
	podManifest []byte
)

// cluster has copies of one node with its pods.
type cluster struct {
	plane *plane.Plane
	admin kubernetes.Interface
	nodes int
	node  *corev1.Node
	pods  []*corev1.Pod
}

// fill makes the nodes with their pods. The first node goes through the API server, which adds defaults and managed fields; the others are
// written into its store as copies of that.
func (c *cluster) fill(ctx context.Context, pods int) (err error) {
	c.node, err = first(ctx, c.admin)
	if err != nil {
		return err
	}
	c.pods = make([]*corev1.Pod, pods)
	for i := range c.pods {
		c.pods[i], err = firstPod(ctx, c.admin, c.node.Name, i)
		if err != nil {
			return err
		}
	}
	for n := 1; n < c.nodes && err == nil; n++ {
		err = c.storeCopy(ctx, n)
	}
	return err
}

// storeCopy writes the node with a number, and its pods.
func (c *cluster) storeCopy(ctx context.Context, n int) (err error) {
	c.node.Name = nodeName(n)
	c.node.UID = uid(n, len(c.pods))
	records := make([]plane.Record, 1+len(c.pods))
	records[0], err = record("minions", c.node)
	if err != nil {
		return err
	}
	for i, pod := range c.pods {
		pod.Spec.NodeName = c.node.Name
		pod.Name = podName(n)
		pod.UID = uid(n, i)
		records[1+i], err = record("pods", pod)
		if err != nil {
			return err
		}
	}
	for some := range slices.Chunk(records, 100) {
		if err := c.plane.Store(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

func nodeName(n int) string { return fmt.Sprintf("node-%05d", n) }

func podName(node int) string { return fmt.Sprintf("web-78d4df98df-%05d", node) }

func uid(node, pod int) types.UID {
	return types.UID(fmt.Sprintf("%08x-0000-4000-8000-%012x", node, pod))
}

func first(ctx context.Context, admin kubernetes.Interface) (*corev1.Node, error) {
	var node corev1.Node
	if err := yaml.Unmarshal(nodeManifest, &node); err != nil {
		return nil, err
	}
	node.Name = nodeName(0)
	return admin.CoreV1().Nodes().Create(ctx, &node, metav1.CreateOptions{})
}

// firstPod makes a pod of the first node, in a namespace of its own.
func firstPod(ctx context.Context, admin kubernetes.Interface, node string, i int) (*corev1.Pod, error) {
	var pod corev1.Pod
	if err := yaml.Unmarshal(podManifest, &pod); err != nil {
		return nil, err
	}
	pod.Name = podName(0)
	pod.Namespace = fmt.Sprintf("team-%02d", i)
	pod.Spec.NodeName = node
	if _, err := admin.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{Name: pod.Namespace}, metav1.CreateOptions{}); err != nil {
		return nil, err
	}
	// Nothing runs that would make it.
	account := &corev1.ServiceAccount{Name: "default"}
	if _, err := admin.CoreV1().ServiceAccounts(pod.Namespace).Create(ctx, account, metav1.CreateOptions{}); err != nil {
		return nil, err
	}
	made, err := admin.CoreV1().Pods(pod.Namespace).Create(ctx, &pod, metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	made.Status = pod.Status
	return admin.CoreV1().Pods(pod.Namespace).UpdateStatus(ctx, made, metav1.UpdateOptions{})
}

// record is an object as the API server stores it: in protobuf, without the version, which is the store's.
func record(resource string, object interface {
	runtime.Object
	metav1.Object
}) (plane.Record, error) {
	object.SetResourceVersion("")
	kinds, _, err := scheme.Scheme.ObjectKinds(object)
	if err != nil {
		return plane.Record{}, err
	}
	object.GetObjectKind().SetGroupVersionKind(kinds[0])
	var value bytes.Buffer
	if err := protobuf.NewSerializer(scheme.Scheme, scheme.Scheme).Encode(object, &value); err != nil {
		return plane.Record{}, err
	}
	key := "/registry/" + resource + "/"
	if object.GetNamespace() != "" {
		key += object.GetNamespace() + "/"
	}
	return plane.Record{Key: []byte(key + object.GetName()), Value: value.Bytes()}, nil
}

// serveKubelets has one kubelet answer for all nodes, which share its address, with what a recorded one told.
func serveKubelets(p *plane.Plane) error {
	const name = "smt2"
	recorded, err := demo.Open(name)
	if err != nil {
		return err
	}
	kubelet, err := standin.New(recorded.Node(name), os.DirFS(filepath.Join("testdata", name)), nil, nil)
	if err != nil {
		return err
	}
	return p.ServeKubelet("10.0.0.1", "10250", kubelet)
}
