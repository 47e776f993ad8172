//go:build unix

package main

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	metrics "k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

const (
	poolCount = 5
	replicas  = 20
	// One of this many workloads has a PodDisruptionBudget.
	workloadsPerPDB = 5
	// mostOfDescribe bounds the CPU time, as a share of that of kubectl describe nodes.
	mostOfDescribe = 0.5
	// fixedRequests are allowed besides one for each page of a list.
	fixedRequests = 10
	pageItems     = 500

	podMetricsPath = "/apis/metrics.k8s.io/v1beta1/pods"
	protobufType   = "application/vnd.kubernetes.protobuf"

	nodePoolDefinition = `{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"nodepools.karpenter.sh"},
"spec":{"group":"karpenter.sh","scope":"Cluster","names":{"plural":"nodepools","kind":"NodePool"},
"versions":[{"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}}`
)

func appName(node int) string { return fmt.Sprint("app-", node/replicas) }

// addAutoscaler puts the nodes into NodePools, and divides the pods into Deployments of which some have a PodDisruptionBudget.
func (c *cluster) addAutoscaler(ctx context.Context) error {
	post := func(path, object string) error {
		return c.admin.CoreV1().RESTClient().Post().AbsPath(path).SetHeader("Content-Type", "application/json").Body([]byte(object)).Do(ctx).Error()
	}
	if err := post("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", nodePoolDefinition); err != nil {
		return err
	}
	for i := range poolCount {
		pool := fmt.Sprintf(`{"apiVersion":"karpenter.sh/v1","kind":"NodePool","metadata":{"name":"pool-%d"},"spec":{}}`, i)
		isCreated := func(context.Context) (bool, error) { return post("/apis/karpenter.sh/v1/nodepools", pool) == nil, nil }
		if err := wait.PollUntilContextTimeout(ctx, time.Second, time.Minute, true, isCreated); err != nil {
			return fmt.Errorf("NodePools are not served: %w", err)
		}
	}
	for n := range c.nodes {
		c.node.Labels["karpenter.sh/nodepool"] = fmt.Sprint("pool-", n%poolCount)
		for _, pod := range c.pods {
			pod.Labels["app"] = appName(n)
			pod.OwnerReferences[0].Name = appName(n) + "-" + pod.Labels["pod-template-hash"]
			if n%(replicas*workloadsPerPDB) != 0 {
				continue
			}
			budget := fmt.Sprintf(`{"metadata":{"name":%q},"spec":{"maxUnavailable":0,"selector":{"matchLabels":{"app":%[1]q}}}}`, appName(n))
			if err := post("/apis/policy/v1/namespaces/"+pod.Namespace+"/poddisruptionbudgets", budget); err != nil {
				return err
			}
		}
		if err := c.storeCopy(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// podMetrics returns the usage of all pods in protobuf, and in one page, as metrics-server serves it.
func (c *cluster) podMetrics() ([]byte, error) {
	list := metrics.PodMetricsList{APIVersion: metrics.SchemeGroupVersion.String(), Kind: "PodMetricsList"}
	for n := range c.nodes {
		usage := corev1.ResourceList{"cpu": resource.MustParse(fmt.Sprint(40_000_001+97*n, "n")), "memory": resource.MustParse(fmt.Sprint(50_001+n, "Ki"))}
		containers := []metrics.ContainerMetrics{{Name: "app", Usage: usage}, {Name: "proxy", Usage: usage}}
		for _, pod := range c.pods {
			list.Items = append(list.Items, metrics.PodMetrics{
				Namespace: pod.Namespace, Name: podName(n), Labels: pod.Labels, Timestamp: metav1.Now(), Containers: containers,
			})
		}
	}
	var data bytes.Buffer
	err := protobuf.NewSerializer(scheme.Scheme, scheme.Scheme).Encode(&list, &data)
	return data.Bytes(), err
}

// listMetrics is the least that a client can do to know the usage of all pods.
func listMetrics(client kubernetes.Interface) error {
	if err := metrics.AddToScheme(scheme.Scheme); err != nil {
		return err
	}
	return client.CoreV1().RESTClient().Get().AbsPath(podMetricsPath).SetHeader("Accept", protobufType).Do(context.Background()).Into(&metrics.PodMetricsList{})
}

// front is a proxy of the API server that adds the Metrics API, and counts the requests.
type front struct {
	*httptest.Server
	kubeconfig string
	requests   atomic.Int64
}

func startFront(p *plane.Plane, kubeconfig string, podMetrics []byte) (*front, error) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, err
	}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: strings.TrimPrefix(p.Server, "https://")})
	proxy.Transport, err = rest.TransportFor(config)
	if err != nil {
		return nil, err
	}
	file, err := clientcmd.LoadFromFile(kubeconfig)
	if err != nil {
		return nil, err
	}
	f := &front{kubeconfig: filepath.Join(p.Dir(), "front.kubeconfig")}
	f.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.requests.Add(1)
		if r.URL.Path != podMetricsPath {
			proxy.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", protobufType)
		_, _ = w.Write(podMetrics)
	}))
	f.EnableHTTP2 = true
	f.StartTLS()
	for _, entry := range file.Clusters {
		entry.Server = f.URL
		entry.CertificateAuthority = ""
		entry.CertificateAuthorityData = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: f.Certificate().Raw})
	}
	return f, clientcmd.WriteToFile(*file, f.kubeconfig)
}

// measureAccount measures the tables that group pods, in a cluster with the Metrics API, NodePools and PodDisruptionBudgets.
func (c *cluster) measureAccount(ctx context.Context, self, plugin, kubeconfig string, runs int) error {
	kubectl, err := exec.LookPath("kubectl")
	if err != nil {
		return err
	}
	if err := c.addAutoscaler(ctx); err != nil {
		return err
	}
	usage, err := c.podMetrics()
	if err != nil {
		return err
	}
	server, err := startFront(c.plane, kubeconfig, usage)
	if err != nil {
		return err
	}
	defer server.Close()
	commands := []*command{
		{name: "a client that drops the pods and their metrics", argv: []string{self, "-list", server.kubeconfig, "-metrics"}, maxMB: math.MaxInt32},
		{name: "top nodepools", argv: []string{plugin, "top", "nodepools", "--timeout=5m"}, shows: "used (one sample)"},
		{name: "top workloads -A", argv: []string{plugin, "top", "workloads", "-A", "--timeout=5m"}, shows: ": PDB", lines: c.nodes * len(c.pods) / replicas},
	}
	mostRequests := int64(fixedRequests + c.nodes*(len(c.pods)+2)/pageItems)
	for range runs {
		for _, measured := range commands {
			if err := measured.run(ctx, c.plane.Dir(), server.kubeconfig); err != nil {
				return err
			}
			if requests := server.requests.Swap(0); requests > mostRequests {
				return fmt.Errorf("%s: %d requests, more than %d", measured.name, requests, mostRequests)
			}
		}
	}
	errs := []error{compare(commands, c.nodes)}
	describe := &command{name: "kubectl describe nodes", argv: []string{kubectl, "describe", "nodes"}, lines: c.nodes}
	if err := describe.run(ctx, c.plane.Dir(), server.kubeconfig); err != nil { // once, because it makes several requests for each node
		return err
	}
	for _, measured := range commands[1:] {
		ratio := median(measured.cpu).Seconds() / describe.cpu[0].Seconds()
		fmt.Printf("%s: %.2f times the CPU time of %s\n", measured.name, ratio, describe.name)
		if ratio > mostOfDescribe && c.nodes >= large {
			errs = append(errs, fmt.Errorf("%s: more than %g times the CPU time of %s", measured.name, mostOfDescribe, describe.name))
		}
	}
	return errors.Join(errs...)
}
