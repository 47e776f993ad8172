package history

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past"
)

// stagedHours is how long the pods of a stage have run. Its questions are about the last two days.
const stagedHours = 52

// stage is a namespace with running pods, for which a test starts its own servers.
type stage struct {
	t                     *testing.T
	client                kubernetes.Interface
	namespace, kubeconfig string
	now                   time.Time
	// cpuLimit is that of the next Deployments, or 0.
	cpuLimit int64
}

// lastAddress numbers the addresses of the stages' nodes and pods.
var lastAddress int

func nextAddress() string {
	lastAddress++
	return fmt.Sprint("10.9.7.", lastAddress)
}

func newStage(t *testing.T, namespace string) *stage {
	s := &stage{t: t, client: admin(t), namespace: namespace, kubeconfig: must[string](t)(live.Kubeconfig("admin", "system:masters")), now: time.Now().UTC().Truncate(time.Minute)}
	core := s.client.CoreV1()
	must[*corev1.Namespace](t)(core.Namespaces().Create(t.Context(), &corev1.Namespace{Name: namespace}, metav1.CreateOptions{}))
	must[*corev1.ServiceAccount](t)(core.ServiceAccounts(namespace).Create(t.Context(), &corev1.ServiceAccount{Name: "default"}, metav1.CreateOptions{}))
	t.Cleanup(func() { // later tests look at the whole cluster
		_ = core.Pods(namespace).DeleteCollection(context.WithoutCancel(t.Context()), metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))}, metav1.ListOptions{})
	})
	return s
}

func (s *stage) ago(hours float64) time.Time {
	return s.now.Add(-time.Duration(hours * float64(time.Hour)))
}

// stagedContainer requests 2 CPUs and 2Gi, and has a limit of 3Gi.
func stagedContainer(name string) corev1.Container {
	return corev1.Container{Name: name, Image: "app", Resources: corev1.ResourceRequirements{
		Requests: corev1.ResourceList{"cpu": resource.MustParse("2"), "memory": resource.MustParse("2Gi")}, Limits: corev1.ResourceList{"memory": resource.MustParse("3Gi")},
	}}
}

// run creates a pod that has run since the start of the stage.
func (s *stage) run(pod *corev1.Pod, address string) *corev1.Pod {
	pods := s.client.CoreV1().Pods(s.namespace)
	pod = must[*corev1.Pod](s.t)(pods.Create(s.t.Context(), pod, metav1.CreateOptions{}))
	start := metav1.NewTime(s.ago(stagedHours))
	running := func(containers []corev1.Container) (statuses []corev1.ContainerStatus) {
		for _, c := range containers {
			statuses = append(statuses, corev1.ContainerStatus{Name: c.Name, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: start}}})
		}
		return statuses
	}
	pod.Status.Phase = corev1.PodRunning
	pod.Status.StartTime = &start
	pod.Status.PodIP = address
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	pod.Status.ContainerStatuses = running(pod.Spec.Containers)
	pod.Status.InitContainerStatuses = running(pod.Spec.InitContainers)
	return must[*corev1.Pod](s.t)(pods.UpdateStatus(s.t.Context(), pod, metav1.UpdateOptions{}))
}

// deploy creates a Deployment with one pod, and returns the past of that pod, in which each container has the given life.
func (s *stage) deploy(name string, life past.Life, sidecars ...string) past.Pod {
	labels := map[string]string{"app": name, "pod-template-hash": "5d4f8b7c9"}
	template := corev1.PodTemplateSpec{Labels: labels, Spec: corev1.PodSpec{Containers: []corev1.Container{stagedContainer("app")}}}
	if s.cpuLimit > 0 {
		template.Spec.Containers[0].Resources.Limits["cpu"] = *resource.NewQuantity(s.cpuLimit, resource.DecimalSI)
	}
	for _, sidecar := range sidecars {
		container := stagedContainer(sidecar)
		container.RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
		template.Spec.InitContainers = append(template.Spec.InitContainers, container)
	}
	selector := &metav1.LabelSelector{MatchLabels: labels}
	apps := s.client.AppsV1()
	deployment := must[*appsv1.Deployment](s.t)(apps.Deployments(s.namespace).Create(s.t.Context(),
		&appsv1.Deployment{Name: name, Spec: appsv1.DeploymentSpec{Selector: selector, Template: template}}, metav1.CreateOptions{}))
	ownedBy := func(owner metav1.Object, kind string) []metav1.OwnerReference {
		return []metav1.OwnerReference{*metav1.NewControllerRef(owner, appsv1.SchemeGroupVersion.WithKind(kind))}
	}
	set := must[*appsv1.ReplicaSet](s.t)(apps.ReplicaSets(s.namespace).Create(s.t.Context(), &appsv1.ReplicaSet{Name: name + "-5d4f8b7c9", Labels: labels,
		OwnerReferences: ownedBy(deployment, "Deployment"), Spec: appsv1.ReplicaSetSpec{Selector: selector, Template: template}}, metav1.CreateOptions{}))
	template.Spec.NodeName = "staged"
	pod := s.run(&corev1.Pod{Name: set.Name + "-bbbbb", GenerateName: set.Name + "-", Labels: labels, OwnerReferences: ownedBy(set, "ReplicaSet"), Spec: template.Spec}, "")
	life.Start = s.ago(stagedHours)
	out := past.Pod{Namespace: s.namespace, Name: pod.Name, UID: string(pod.UID), Node: pod.Spec.NodeName, Began: life.Start}
	for _, container := range append([]string{"app"}, sidecars...) {
		out.Containers = append(out.Containers, past.Container{Name: container, MemoryLimit: 3072 * mebi, CPULimit: float64(s.cpuLimit), Lives: []past.Life{life}})
	}
	return out
}

// schedule creates an hourly CronJob, and returns the past of its runs, whose pods are gone. life gives that of the run at a time.
func (s *stage) schedule(name string, life func(start time.Time) past.Life) (runs []past.Pod) {
	job := batchv1.JobSpec{Template: corev1.PodTemplateSpec{Spec: corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever, Containers: []corev1.Container{stagedContainer("app")}}}}
	cronJob := &batchv1.CronJob{Name: name, Spec: batchv1.CronJobSpec{Schedule: "0 * * * *", JobTemplate: batchv1.JobTemplateSpec{Spec: job}}}
	must[*batchv1.CronJob](s.t)(s.client.BatchV1().CronJobs(s.namespace).Create(s.t.Context(), cronJob, metav1.CreateOptions{}))
	for start := s.ago(stagedHours).Truncate(time.Hour); start.Before(s.ago(0.2)); start = start.Add(time.Hour) {
		pod := fmt.Sprintf("%s-%d-bbbbb", name, start.Unix()/60)
		run := life(start)
		runs = append(runs, past.Pod{Namespace: s.namespace, Name: pod, UID: pod, Node: "staged", Began: start, Gone: run.End.Add(2 * time.Minute),
			Containers: []past.Container{{Name: "app", MemoryLimit: 3072 * mebi, Lives: []past.Life{run}}}})
	}
	return runs
}

// startPrometheus starts a server with the series, which runs until the test ends.
func (s *stage) startPrometheus(series ...[]past.Series) *url.URL {
	t := s.t
	all := slices.Concat(series...)
	slices.SortStableFunc(all, func(left, right past.Series) int {
		return strings.Compare(left.Labels["__name__"], right.Labels["__name__"])
	})
	dir := t.TempDir()
	var samples strings.Builder
	if err := past.OpenMetrics(&samples, all); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"samples.txt": samples.String(), "prometheus.yml": "{}\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	backfill := exec.CommandContext(t.Context(), live.promtool, "tsdb", "create-blocks-from", "openmetrics", "--max-block-duration=200h", "--quiet", "samples.txt", "stored")
	backfill.Dir = dir
	if out, err := backfill.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	address := &url.URL{Scheme: "http", Host: "127.0.0.1:" + must[string](t)(plane.FreePort())}
	process := must[*plane.Process](t)(live.Run(live.prometheus, "--config.file="+filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path="+filepath.Join(dir, "stored"), "--web.listen-address="+address.Host))
	t.Cleanup(process.Stop)
	if err := wait.PollUntilContextTimeout(t.Context(), 100*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) {
		response, err := http.Get(address.String() + "/-/ready")
		if err != nil {
			return false, process.Running()
		}
		return response.StatusCode == http.StatusOK, response.Body.Close()
	}); err != nil {
		t.Fatal(err)
	}
	return address
}

// balanced passes each request to one of the servers, at random.
func balanced(servers ...*url.URL) http.Handler {
	return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(servers[rand.N(len(servers))]) }}
}

// replica is a pod behind a Service. The API server's proxy reaches proxied, and a port-forward reaches the server itself.
type replica struct {
	server  *url.URL
	proxied http.Handler
}

// serve runs a replica as a pod on a node of its own. Both get the labels.
func (s *stage) serve(t *testing.T, name string, labels map[string]string, port int, r replica) *corev1.Pod {
	core := s.client.CoreV1()
	host := nextAddress()
	node := must[*corev1.Node](t)(core.Nodes().Create(t.Context(), &corev1.Node{Name: name, Labels: labels, Status: corev1.NodeStatus{
		Addresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: host}}, DaemonEndpoints: corev1.NodeDaemonEndpoints{KubeletEndpoint: corev1.DaemonEndpoint{Port: 10250}},
	}}, metav1.CreateOptions{}))
	t.Cleanup(func() { _ = core.Nodes().Delete(context.WithoutCancel(t.Context()), node.Name, metav1.DeleteOptions{}) })
	pod := s.run(&corev1.Pod{Name: node.Name, Labels: labels, Spec: corev1.PodSpec{NodeName: node.Name, Containers: []corev1.Container{{Name: "server", Image: "server"}}}}, nextAddress())
	for _, err := range []error{live.ServeKubelet(host, "10250", forwarder(r.server)), live.ServePod(pod.Status.PodIP, fmt.Sprint(port), r.proxied)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return pod
}

// expose creates a Service whose label says what kind of server it is, until the test ends.
func (s *stage) expose(t *testing.T, name, kind string, replicas ...replica) {
	const port = 9090
	later := context.WithoutCancel(t.Context())
	core := s.client.CoreV1()
	selector := map[string]string{"server": name}
	must[*corev1.Service](t)(core.Services(s.namespace).Create(t.Context(), &corev1.Service{Name: name, Labels: map[string]string{"app.kubernetes.io/name": kind},
		Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone, Ports: []corev1.ServicePort{{Name: "web", Port: port}}, Selector: selector}}, metav1.CreateOptions{}))
	t.Cleanup(func() { _ = core.Services(s.namespace).Delete(later, name, metav1.DeleteOptions{}) })
	slice := &discoveryv1.EndpointSlice{Name: name, Labels: map[string]string{discoveryv1.LabelServiceName: name}, AddressType: discoveryv1.AddressTypeIPv4,
		Ports: []discoveryv1.EndpointPort{{Name: new("web"), Port: new(int32(port))}}}
	for i, r := range replicas {
		pod := s.serve(t, fmt.Sprint(name, "-", i), selector, port, r)
		slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{Addresses: []string{pod.Status.PodIP}, Conditions: discoveryv1.EndpointConditions{Ready: new(true)},
			TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: s.namespace, Name: pod.Name, UID: pod.UID}})
	}
	must[*discoveryv1.EndpointSlice](t)(s.client.DiscoveryV1().EndpointSlices(s.namespace).Create(t.Context(), slice, metav1.CreateOptions{}))
}

// ask runs the plugin about the last two days of the namespace. Its flags follow two words, and can override those.
func (s *stage) ask(t *testing.T, args ...string) (out []byte, said string, err error) {
	out, errs, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), s.kubeconfig, slices.Concat(args[:2], []string{"-n", s.namespace, "--since=2d", "-o=json"}, args[2:])...)
	return out, string(errs), err
}

// review returns the rows of the review by workload and container, and what the plugin wrote to standard error.
func (s *stage) review(t *testing.T, args ...string) (map[string]report.ReviewRow, string) {
	t.Helper()
	out, said, err := s.ask(t, append([]string{"top", "workloads"}, args...)...)
	var r report.Report
	if json.Unmarshal(out, &r) != nil || r.Review == nil {
		t.Fatalf("%v\n%s%s", err, said, out)
	}
	rows := map[string]report.ReviewRow{}
	for _, row := range r.Review.Rows {
		rows[row.Name+"/"+row.Container] = row
	}
	return rows, said
}
