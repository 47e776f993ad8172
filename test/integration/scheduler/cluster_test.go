package scheduler

import (
	"context"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// cluster is an API server and a scheduler, without controllers.
type cluster struct {
	t          *testing.T
	api        typedcorev1.CoreV1Interface
	kubeconfig string
	claims     []*corev1.PersistentVolumeClaim
	volumes    []*corev1.PersistentVolume
}

// scene has the objects as the API server stored them.
type scene struct {
	Nodes   []*corev1.Node
	Running []*corev1.Pod
	Claims  []*corev1.PersistentVolumeClaim
	Volumes []*corev1.PersistentVolume
	Pod     *corev1.Pod

	// node is where the scheduler put the pod, and message why it found none.
	node, message string
}

func require(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func decode[T any](t *testing.T, text string) *T {
	t.Helper()
	object := new(T)
	require(t, yaml.UnmarshalStrict([]byte(text), object))
	return object
}

func create[T any](t *testing.T, post func(context.Context, *T, metav1.CreateOptions) (*T, error), text string) *T {
	t.Helper()
	stored, err := post(t.Context(), decode[T](t, text), metav1.CreateOptions{})
	require(t, err)
	return stored
}

func startCluster(t *testing.T) *cluster {
	t.Helper()
	programs, err := plane.Find("../binaries")
	require(t, err)
	server, err := plane.StartStill(t.Context(), programs)
	require(t, err)
	t.Cleanup(server.Stop)
	t.Cleanup(server.StopWhenCut())
	file, err := server.Kubeconfig("admin", "system:masters")
	require(t, err)
	config, err := clientcmd.BuildConfigFromFlags("", file)
	require(t, err)
	config.QPS = -1
	config.WarningHandler = rest.NoWarnings{}
	c := &cluster{t: t, kubeconfig: file, api: typedcorev1.NewForConfigOrDie(config)}
	for _, name := range []string{"shop", "other"} {
		create(t, c.api.Namespaces().Create, fmt.Sprintf("{metadata: {name: %s, labels: {team: %[1]s}}}", name))
		create(t, c.api.ServiceAccounts(name).Create, "{metadata: {name: default}}")
	}
	for _, volume := range volumes {
		c.volumes = append(c.volumes, create(t, c.api.PersistentVolumes().Create, fmt.Sprintf(
			"{metadata: {name: %s, labels: {%s}}, spec: {accessModes: [%s], capacity: {storage: 1Gi}, %s csi: {driver: example.org, volumeHandle: %[1]s}}}",
			volume.name, volume.labels, volume.mode, volume.affinity)))
		c.claims = append(c.claims, create(t, c.api.PersistentVolumeClaims("shop").Create, fmt.Sprintf(
			"{metadata: {name: %s, annotations: {pv.kubernetes.io/bind-completed: 'yes'}}, spec: {accessModes: [%s], volumeName: %[1]s, resources: {requests: {storage: 1Gi}}}}",
			volume.name, volume.mode)))
	}
	require(t, server.StartScheduler())
	return c
}

// play generates a scene, lets the scheduler decide it, and empties the cluster again.
func (c *cluster) play(random generator, name string) scene {
	played := scene{Claims: c.claims, Volumes: c.volumes}
	for i := range 1 + random.IntN(5) {
		played.Nodes = append(played.Nodes, c.addNode(random.node(fmt.Sprintf("%s-node-%d", name, i), i)))
	}
	c.awaitNode(played.Nodes[len(played.Nodes)-1])
	for i := range random.IntN(2*len(played.Nodes) + 2) {
		node := played.Nodes[random.IntN(len(played.Nodes))]
		played.Running = append(played.Running, c.addPod(random.runningPod(fmt.Sprintf("%s-pod-%d", name, i), node.Name)))
	}
	played.Pod = c.addPod(random.newPod(name))
	c.await(played.Pod, func(pod *corev1.Pod) bool {
		played.node = pod.Spec.NodeName
		for _, condition := range pod.Status.Conditions {
			if condition.Reason == corev1.PodReasonUnschedulable {
				played.message = condition.Message
			}
		}
		return played.node != "" || played.message != ""
	})
	c.deletePods(played.Pod)
	c.deletePods(played.Running...)
	require(c.t, c.api.Nodes().DeleteCollection(c.t.Context(), metav1.DeleteOptions{}, metav1.ListOptions{}))
	return played
}

func (c *cluster) addNode(text string) *corev1.Node {
	node := create(c.t, c.api.Nodes().Create, text)
	node.Spec = decode[corev1.Node](c.t, text).Spec // without the not-ready taint that admission adds
	node.Labels["name"] = node.Name
	node, err := c.api.Nodes().Update(c.t.Context(), node, metav1.UpdateOptions{})
	require(c.t, err)
	return node
}

func (c *cluster) addPod(text string) *corev1.Pod {
	return create(c.t, c.api.Pods(decode[corev1.Pod](c.t, text).Namespace).Create, text)
}

// awaitNode returns once the scheduler has seen the update of a node, and so all earlier changes of nodes. Pods reach it in order too.
func (c *cluster) awaitNode(node *corev1.Node) {
	probe := c.addPod(fmt.Sprintf(
		"{metadata: {namespace: shop, name: %s}, spec: {nodeSelector: {name: %[1]s}, tolerations: [{operator: Exists}], containers: [{name: app, image: app.invalid/app}]}}",
		node.Name))
	c.await(probe, func(pod *corev1.Pod) bool { return pod.Spec.NodeName != "" })
	c.deletePods(probe)
}

func (c *cluster) await(pod *corev1.Pod, done func(*corev1.Pod) bool) {
	require(c.t, wait.PollUntilContextTimeout(c.t.Context(), 15*time.Millisecond, time.Minute, false, func(ctx context.Context) (bool, error) {
		current, err := c.api.Pods(pod.Namespace).Get(ctx, pod.Name, metav1.GetOptions{})
		return err == nil && done(current), err
	}))
}

func (c *cluster) deletePods(pods ...*corev1.Pod) {
	for _, pod := range pods {
		require(c.t, c.api.Pods(pod.Namespace).Delete(c.t.Context(), pod.Name, *metav1.NewDeleteOptions(0)))
	}
}
