//go:build unix

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

const (
	namespace    = "bench"
	templateHash = "5d4f8b7c9"
	podsPerNode  = 20
)

// setup is what every cluster is started with.
type setup struct {
	programs   plane.Programs
	maxSamples int
	// length is that of the stored history, and metrics are those of each container.
	length  time.Duration
	metrics []string
}

// cluster is an API server, and a Prometheus with a history that ends at now.
type cluster struct {
	setup
	*plane.Plane
	client                         kubernetes.Interface
	plugin, kubeconfig, prometheus string
	now                            time.Time
	// workloads counts those that were added.
	workloads int
}

// with calls measure with a new cluster, which it then stops.
func (s setup) with(ctx context.Context, measure func(*cluster) error) error {
	p, err := plane.StartStill(ctx, s.programs)
	if err != nil {
		return err
	}
	defer p.Stop()
	defer p.StopWhenCut()()
	// The number of queries depends on where in a step the period ends, so that is always the same.
	c := &cluster{setup: s, Plane: p, now: time.Now().UTC().Truncate(time.Hour).Add(-traceStep)}
	c.plugin, err = p.Plugin(ctx, filepath.Join("..", ".."))
	if err != nil {
		return err
	}
	c.kubeconfig, err = p.Kubeconfig("admin", "system:masters")
	if err != nil {
		return err
	}
	config, err := clientcmd.BuildConfigFromFlags("", c.kubeconfig)
	if err != nil {
		return err
	}
	config.QPS = -1
	c.client, err = kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	core := c.client.CoreV1()
	if _, err := core.Namespaces().Create(ctx, &corev1.Namespace{Name: namespace}, metav1.CreateOptions{}); err != nil {
		return err
	}
	if _, err := core.ServiceAccounts(namespace).Create(ctx, &corev1.ServiceAccount{Name: "default"}, metav1.CreateOptions{}); err != nil {
		return err
	}
	return measure(c)
}

func workloadName(i int) string { return fmt.Sprintf("work%05d", i) }

func podName(i int) string { return workloadName(i) + "-" + templateHash + "-bbbbb" }

// growTo adds Deployments with one pod each, and nodes with room for them, until there are count.
func (c *cluster) growTo(ctx context.Context, count int, requests corev1.ResourceList) error {
	for ; c.workloads < count; c.workloads++ {
		node := fmt.Sprint("node-", c.workloads/podsPerNode)
		if c.workloads%podsPerNode == 0 {
			if err := c.addNode(ctx, node); err != nil {
				return err
			}
		}
		name := workloadName(c.workloads)
		labels := map[string]string{"app": name, "pod-template-hash": templateHash}
		spec := corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app", Resources: corev1.ResourceRequirements{Requests: requests}}}}
		deployment := &appsv1.Deployment{Name: name, Spec: appsv1.DeploymentSpec{
			Selector: &metav1.LabelSelector{MatchLabels: labels}, Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: spec}}}
		if _, err := c.client.AppsV1().Deployments(namespace).Create(ctx, deployment, metav1.CreateOptions{}); err != nil {
			return err
		}
		owner := metav1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: name + "-" + templateHash, UID: "set", Controller: new(true)}
		pod := &corev1.Pod{Name: podName(c.workloads), Labels: labels, OwnerReferences: []metav1.OwnerReference{owner}, Spec: spec}
		pod.Spec.NodeName = node
		if _, err := c.client.CoreV1().Pods(namespace).Create(ctx, pod, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) addNode(ctx context.Context, name string) error {
	room := corev1.ResourceList{"cpu": resource.MustParse("192"), "memory": resource.MustParse("1536Gi"), "pods": resource.MustParse("110")}
	status := corev1.NodeStatus{Capacity: room, Allocatable: room, Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}
	node, err := c.client.CoreV1().Nodes().Create(ctx, &corev1.Node{Name: name, Status: status}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	node.Spec.Taints = nil // admission adds one for a node controller to remove
	_, err = c.client.CoreV1().Nodes().Update(ctx, node, metav1.UpdateOptions{})
	return err
}

// usageFunc returns what a workload used before its scrape of that number, in millicores and MiB. Nil is a missing sample.
type usageFunc func(workload, scrape int) (milliCPU, memoryMiB *float64)

// startPrometheus stores a kubelet's metrics of the period before now, one block at a time, and starts the server.
func (c *cluster) startPrometheus(ctx context.Context, workloads int, every time.Duration, usage usageFunc) (err error) {
	s := &sampleWriter{start: c.now.Add(-c.length), metrics: c.metrics, every: every, usage: usage, cpuSeconds: make([]float64, workloads)}
	scrapes := int(c.length / every)
	for first := 0; first < scrapes; {
		end := first + 1
		for end < scrapes && s.block(end) == s.block(first) {
			end++
		}
		if err := c.Backfill(ctx, c.programs, func(w io.Writer) error { return s.write(w, first, end) }); err != nil {
			return err
		}
		first = end
	}
	c.prometheus, err = c.RunPrometheus(ctx, c.programs, "--query.max-samples="+strconv.Itoa(c.maxSamples))
	return err
}

// sampleWriter writes the samples of workloads.
type sampleWriter struct {
	start   time.Time
	every   time.Duration
	metrics []string
	usage   usageFunc
	// cpuSeconds has the counter of each workload.
	cpuSeconds []float64
}

func (s *sampleWriter) unixTime(scrape int) int64 {
	return s.start.Add(time.Duration(scrape+1) * s.every).Unix()
}

func (s *sampleWriter) block(scrape int) int64 {
	return s.unixTime(scrape) / int64(plane.BlockDuration.Seconds())
}

// write writes the scrapes from first to before end as OpenMetrics.
func (s *sampleWriter) write(to io.Writer, first, end int) error {
	w := bufio.NewWriter(to)
	var line []byte
	for _, metric := range s.metrics {
		fmt.Fprintf(w, "# TYPE %s unknown\n", metric)
		for i := range s.cpuSeconds {
			series := fmt.Sprintf(`%s{container="app",namespace=%q,pod=%q} `, metric, namespace, podName(i))
			if metric == prometheus.PodReason {
				series = strings.Replace(series, `container="app"`, `reason="Evicted"`, 1)
			}
			for scrape := first; scrape < end; scrape++ {
				value, isPresent := s.value(metric, i, scrape)
				if isPresent {
					line = append(strconv.AppendFloat(append(line[:0], series...), value, 'f', 3, 64), ' ')
					line = append(strconv.AppendInt(line, s.unixTime(scrape), 10), '\n')
					_, _ = w.Write(line) // Flush reports it
				}
			}
		}
	}
	fmt.Fprintln(w, "# EOF")
	return w.Flush()
}

func (s *sampleWriter) value(metric string, workload, scrape int) (value float64, isPresent bool) {
	milliCPU, memoryMiB := s.usage(workload, scrape)
	switch {
	case (metric == prometheus.WorkingSet || metric == prometheus.Anon) && memoryMiB != nil:
		return *memoryMiB * (1 << 20), true
	case metric == prometheus.CPUSeconds && milliCPU != nil:
		s.cpuSeconds[workload] += *milliCPU / 1000 * s.every.Seconds()
		return s.cpuSeconds[workload], true
	case metric == prometheus.Periods:
		return 10 * s.every.Seconds() * float64(scrape), true
	case metric == prometheus.ThrottledPeriods && workload < throttledWorkloads:
		return 5 * s.every.Seconds() * float64(scrape), true
	case metric == prometheus.ThrottledPeriods:
		return float64(scrape / 3), true
	}
	return 0, metric == prometheus.Restarts || metric == prometheus.OOMEvents || metric == prometheus.PodReason
}

// ask runs the plugin for all namespaces, and returns its report and the state of its process.
func (c *cluster) ask(ctx context.Context, args ...string) (r report.Report, process *os.ProcessState, err error) {
	cmd := exec.CommandContext(ctx, c.plugin, append(args, "-A", "-o=json")...)
	cmd.Env = []string{"HOME=" + c.Dir(), "KUBECONFIG=" + c.kubeconfig}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &r)
	}
	if err != nil {
		return r, nil, fmt.Errorf("%s: %w\n%s", args[0], err, &stderr)
	}
	return r, cmd.ProcessState, nil
}

// withHistory returns the arguments with the flags for the whole stored history.
func (c *cluster) withHistory(args ...string) []string {
	return append(args, "--since="+c.length.String(), "--until="+c.now.Format(time.RFC3339), "--prometheus="+c.prometheus)
}

// review returns the review of all workloads, and the state of its process.
func (c *cluster) review(ctx context.Context) (*report.Review, *os.ProcessState, error) {
	r, process, err := c.ask(ctx, c.withHistory("top", "workloads")...)
	if err == nil && (len(r.Incomplete) > 0 || r.Review == nil || len(r.Review.Rows) != c.workloads) {
		err = fmt.Errorf("the review lacks some of %d workloads: %+v", c.workloads, r.Incomplete)
	}
	return r.Review, process, err
}
