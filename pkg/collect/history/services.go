package history

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// serviceSignature identifies a kind of server by the labels of its Service.
type serviceSignature struct {
	labels map[string]string
	// path is the URL prefix of its API.
	path string
}

// knownServices are in order of preference: the cluster's own Prometheus comes before servers that aggregate several.
var knownServices = []serviceSignature{
	{labels: map[string]string{"operated-prometheus": "true"}},
	{labels: map[string]string{"app": "kube-prometheus-stack-prometheus"}},
	{labels: map[string]string{"app": "rancher-monitoring-prometheus"}},
	{labels: map[string]string{"app": "prometheus-operator-prometheus"}},
	{labels: map[string]string{"app.kubernetes.io/name": "prometheus", "app.kubernetes.io/component": "server"}},
	{labels: map[string]string{"app.kubernetes.io/name": "prometheus"}},
	{labels: map[string]string{"app": "prometheus", "component": "server"}},
	{labels: map[string]string{"app": "prometheus"}},
	{labels: map[string]string{"app": "prometheus-server"}},
	{labels: map[string]string{"app.kubernetes.io/name": "vmsingle"}},
	{labels: map[string]string{"app.kubernetes.io/name": "victoria-metrics-single"}},
	{labels: map[string]string{"app.kubernetes.io/name": "vmselect"}, path: "/select/0/prometheus"},
	{labels: map[string]string{"app.kubernetes.io/name": "victoria-metrics-cluster", "app": "vmselect"}, path: "/select/0/prometheus"},
	{labels: map[string]string{"app.kubernetes.io/name": "victoria-metrics-cluster", "app.kubernetes.io/component": "vmselect"}, path: "/select/0/prometheus"},
	{labels: map[string]string{"app.kubernetes.io/name": "thanos-query-frontend"}},
	{labels: map[string]string{"app.kubernetes.io/name": "thanos", "app.kubernetes.io/component": "query-frontend"}},
	{labels: map[string]string{"app.kubernetes.io/name": "thanos-query"}},
	{labels: map[string]string{"app.kubernetes.io/name": "thanos", "app.kubernetes.io/component": "query"}},
	{labels: map[string]string{"app.kubernetes.io/name": "mimir", "app.kubernetes.io/component": "query-frontend"}, path: "/prometheus"},
}

// Selectors returns label selectors that together match the Services of all known Prometheus-compatible Helm charts.
// Each selector needs its own list request.
func Selectors() []string {
	values := map[string][]string{}
	var keys []string
	for _, signature := range knownServices {
		// One label of a signature is enough to list its Services, so use the first of these that it has.
		for _, key := range []string{"app.kubernetes.io/name", "app", "operated-prometheus"} {
			value, ok := signature.labels[key]
			if !ok {
				continue
			}
			if values[key] == nil {
				keys = append(keys, key)
			}
			if !slices.Contains(values[key], value) {
				values[key] = append(values[key], value)
			}
			break
		}
	}
	out := make([]string, len(keys))
	for i, key := range keys {
		out[i] = key + " in (" + strings.Join(values[key], ",") + ")"
	}
	return out
}

// Service is a Service that looks like a Prometheus-compatible server.
type Service struct {
	types.NamespacedName
	Port corev1.ServicePort
	// Path is the URL prefix of its API.
	Path string
	// Selector finds the pods behind it.
	Selector map[string]string
}

// String returns "service NAMESPACE/NAME".
func (s Service) String() string { return "service " + s.Namespace + "/" + s.Name }

// OpenShift reports whether the Service is part of OpenShift's monitoring stack, which requires a bearer token.
func (s Service) OpenShift() bool {
	return s.Namespace == "openshift-monitoring" || s.Namespace == "openshift-user-workload-monitoring"
}

// TLS reports whether the Service's port serves HTTPS, judging by its name and number.
func (s Service) TLS() bool {
	openShiftWebPort := s.OpenShift() && s.Port.Port == 9091
	return strings.Contains(s.Port.Name, "https") || s.Port.Port == 443 || openShiftWebPort
}

// Proxied returns the path of the Service's API through the API server's proxy.
func (s Service) Proxied() string {
	name := s.Name + ":" + strconv.Itoa(int(s.Port.Port))
	if s.TLS() {
		name = "https:" + name
	}
	return "/api/v1/namespaces/" + s.Namespace + "/services/" + name + "/proxy" + s.Path
}

// apiPorts are the usual names and numbers of the API port, in order of preference.
var apiPorts = []string{"http-web", "web", "http-query", "query", "http", "http-metrics", "https", "9090", "9091", "10902", "8429", "8428", "8481", "80", "8080"}

// Find returns the Services that look like a Prometheus-compatible server, in order of preference.
func Find(services []corev1.Service) []Service {
	type ranked struct {
		Service
		rank int
	}
	var all []ranked
	for _, s := range services {
		rank := slices.IndexFunc(knownServices, func(signature serviceSignature) bool {
			for key, value := range signature.labels {
				if s.Labels[key] != value {
					return false
				}
			}
			return true
		})
		port, ok := apiPort(s.Spec.Ports)
		if rank < 0 || !ok || isOtherComponent(s) {
			continue
		}
		name := types.NamespacedName{Namespace: s.Namespace, Name: s.Name}
		service := Service{NamespacedName: name, Port: port, Path: knownServices[rank].path, Selector: s.Spec.Selector}
		all = append(all, ranked{Service: service, rank: rank})
	}
	slices.SortFunc(all, func(left, right ranked) int {
		return cmp.Or(left.rank-right.rank, strings.Compare(left.String(), right.String()))
	})
	var out []Service
	for _, r := range all {
		out = append(out, r.Service)
	}
	return out
}

// isOtherComponent reports whether a Service belongs to a part of a monitoring stack that serves no queries, such as Alertmanager.
func isOtherComponent(s corev1.Service) bool {
	for _, part := range []string{"alertmanager", "node-exporter", "kube-state-metrics", "pushgateway", "operator", "adapter", "sidecar", "storegateway", "compactor", "kubelet"} {
		if strings.HasSuffix(s.Name, part) || s.Labels["app.kubernetes.io/component"] == part || s.Labels["component"] == part {
			return true
		}
	}
	return false
}

// apiPort returns the port that most likely serves the Prometheus API, judging by its name or number.
func apiPort(all []corev1.ServicePort) (corev1.ServicePort, bool) {
	for _, want := range apiPorts {
		for _, p := range all {
			if p.Name == want || strconv.Itoa(int(p.Port)) == want {
				return p, true
			}
		}
	}
	return corev1.ServicePort{}, false
}
