package history

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/test/past"
)

var noon = time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC)

// Days are read one after the other, and what happened between two of them is counted once.
func TestSum(t *testing.T) {
	ago := func(hours float64) time.Time { return noon.Add(-time.Duration(hours * float64(time.Hour))) }
	pod := past.Pod{Namespace: "shop", Name: "web-0", UID: "u", Began: ago(1000), Containers: []past.Container{{Name: "app", MemoryLimit: 512, CPULimit: 1}}}
	begin := 1000.0
	for _, end := range []float64{140, 96.1, 96, 95.9, 48, 24.01, 3} {
		pod.Containers[0].Lives = append(pod.Containers[0].Lives, past.Life{
			Start: ago(begin), End: ago(end), Reason: "OOMKilled", ExitCode: 137, Anon: past.Held(500), Use: past.Always(0.25), Throttled: past.Always(0.1), Waiting: past.Always(0.2),
		})
		begin = end
	}
	pod.Containers[0].Lives = append(pod.Containers[0].Lives, past.Life{Start: ago(begin), Anon: past.Held(100), Use: past.Always(0.25), Throttled: past.Always(0.1), Waiting: past.Always(0.2)})
	world := past.World{Pods: []past.Pod{pod}, Every: time.Minute}
	server := past.Server(world.Scrape(ago(24*7+1), noon))
	var mu sync.Mutex // queries run concurrently
	most := 0
	counted := Server{Name: "a test", Get: func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		data, err := server.Get(ctx, path, query)
		mu.Lock()
		defer mu.Unlock()
		most = max(most, len(data))
		return data, err
	}}
	totals := prometheus.Totals{}
	ask := Ask{Window: prometheus.NewWindow(noon, 7*24*time.Hour), Subjects: []prometheus.Subject{{Namespace: "shop", Pods: ".+"}}}
	if err := Sum(t.Context(), counted, ask, totals); err != nil {
		t.Fatal(err)
	}
	got := totals.Sorted()
	if len(got) != 1 {
		t.Fatalf("%d rows", len(got))
	}
	about := func(got, want float64) bool { return got > 0.95*want && got < 1.05*want }
	total := got[0]
	if *total.Restarts != 7 || *total.Kills != 7 || !about(total.Throttled/total.Periods, 0.1) || !about(total.CPUSeconds/total.CPUTime, 0.25) || !about(total.CPUWaited/total.WaitedTime, 0.2) || total.Memory != 500 || total.Limit != 512 {
		t.Errorf("%d restarts, %d kills, throttled %.3f, used %.3f, waited %.3f, held %.0f of %.0f", *total.Restarts, *total.Kills, total.Throttled/total.Periods, total.CPUSeconds/total.CPUTime, total.CPUWaited/total.WaitedTime, total.Memory, total.Limit)
	}
	if most > 10_000 { // one series of a day, not of a week
		t.Errorf("an answer of %d bytes was asked for", most)
	}
}

func service(name string, ports []corev1.ServicePort, labels ...string) corev1.Service {
	s := corev1.Service{Namespace: "monitoring", Name: name, Labels: map[string]string{}, Spec: corev1.ServiceSpec{Ports: ports}}
	for i := 0; i+1 < len(labels); i += 2 {
		s.Labels[labels[i]] = labels[i+1]
	}
	return s
}

func TestFind(t *testing.T) {
	web := []corev1.ServicePort{{Name: "reloader-web", Port: 8080}, {Name: "http-web", Port: 9090}}
	found := Find([]corev1.Service{
		service("stack-alertmanager", web, "app.kubernetes.io/name", "prometheus"),
		service("thanos-query", []corev1.ServicePort{{Name: "grpc", Port: 10901}, {Name: "http", Port: 10902}}, "app.kubernetes.io/name", "thanos-query"),
		service("vmselect-main", []corev1.ServicePort{{Name: "http", Port: 8481}}, "app.kubernetes.io/name", "vmselect"),
		service("stack-prometheus", web, "app", "kube-prometheus-stack-prometheus"),
		service("secured", []corev1.ServicePort{{Name: "https", Port: 9091}}, "operated-prometheus", "true"),
		service("web", web, "app", "web"),
		service("vm-vmselect", []corev1.ServicePort{{Name: "http", Port: 8481}}, "app.kubernetes.io/name", "victoria-metrics-cluster", "app", "vmselect"),
		service("vm-vminsert", []corev1.ServicePort{{Name: "http", Port: 8480}}, "app.kubernetes.io/name", "victoria-metrics-cluster", "app", "vminsert"),
	})
	var got []string
	for _, s := range found {
		got = append(got, s.Proxied())
	}
	want := []string{
		"/api/v1/namespaces/monitoring/services/https:secured:9091/proxy",
		"/api/v1/namespaces/monitoring/services/stack-prometheus:9090/proxy",
		"/api/v1/namespaces/monitoring/services/vmselect-main:8481/proxy/select/0/prometheus",
		"/api/v1/namespaces/monitoring/services/vm-vmselect:8481/proxy/select/0/prometheus",
		"/api/v1/namespaces/monitoring/services/thanos-query:10902/proxy",
	}
	if !slices.Equal(got, want) {
		t.Errorf("found\n%s", strings.Join(got, "\n"))
	}
	for _, s := range Selectors() {
		if !strings.Contains(s, " in (") {
			t.Errorf("%q selects nothing", s)
		}
	}
}

// Credentials go to the address that was named, not to where it sends us.
func TestCredentials(t *testing.T) {
	var elsewhere []string
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { elsewhere = append(elsewhere, r.URL.String()) }))
	defer other.Close()
	var seen http.Header
	named := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen = r.Header
		if r.Method == http.MethodPost && r.URL.Path == "/prefix/api/v1/read-only" {
			w.WriteHeader(http.StatusMethodNotAllowed)
			return
		}
		if r.URL.Path == "/prefix/api/v1/moved" {
			http.Redirect(w, r, other.URL, http.StatusFound)
			return
		}
		fmt.Fprint(w, r.FormValue("query"))
	}))
	defer named.Close()
	file := func(text string) string {
		name := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	at := strings.Replace(named.URL, "http://", "http://ann:secret@", 1) + "/prefix/api/v1/"
	for _, c := range []struct {
		address string
		with    Credentials
		want    string
	}{
		{at, Credentials{}, "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:secret"))},
		{named.URL + "/prefix", Credentials{TokenFile: file("abc\n")}, "Bearer abc"},
		{named.URL + "/prefix/", Credentials{BasicFile: file("bob:x:y")}, "Basic " + base64.StdEncoding.EncodeToString([]byte("bob:x:y"))},
	} {
		server, err := AtURL(c.address, c.with)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(server.Name, "secret") {
			t.Errorf("the name tells the password: %s", server.Name)
		}
		for _, path := range []string{"/api/v1/query_range", "/api/v1/read-only"} {
			data, err := server.Get(t.Context(), path, url.Values{"query": {"up"}})
			if err != nil || string(data) != "up" || seen.Get("Authorization") != c.want {
				t.Errorf("%s: %q, %v, Authorization %q", path, data, err, seen.Get("Authorization"))
			}
		}
		if _, err := server.Get(t.Context(), "/api/v1/moved", nil); err == nil || len(elsewhere) > 0 {
			t.Errorf("followed to %v, %v", elsewhere, err)
		}
	}
	for _, address := range []string{"", "prometheus:9090", "ftp://x", "http://"} {
		if _, err := AtURL(address, Credentials{}); err == nil {
			t.Errorf("%q is taken for an address", address)
		}
	}
	for _, text := range []string{"", "a\nb"} {
		if _, err := AtURL(named.URL, Credentials{TokenFile: file(text)}); err == nil {
			t.Errorf("%q is taken for a token", text)
		}
	}
}
