package collect

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
)

// One sample is enough where the kubelet has counted for the pod and for each of its
// running containers, long enough before or soon.
func TestPauses(t *testing.T) {
	const slice = "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod00000000_1111_2222_3333_444444444444.slice"
	own := slice + "/cri-containerd-" + containerID[:63] + "0.scope"
	now := noon
	told := func(id string, ago time.Duration, more string) string {
		at := now.Add(-ago).UnixMilli()
		return fmt.Sprintf("%s{id=%q} 7 %d\n", kubeletstats.UsageSeconds, id, at) + strings.ReplaceAll(more, "ID", fmt.Sprintf("{id=%q}", id))
	}
	const sample = 5 * time.Second
	fresh := told("/", 0, "")
	full := "container_spec_memory_limit_bytesID 100\ncontainer_memory_usage_bytesID 99\n"
	for _, c := range []struct {
		name, metrics string
		change        func(*Request)
		pause         time.Duration
		wait          time.Duration // before the only sample
	}{
		{"counted before", fresh + told(slice, 12*time.Second, "") + told(own, 8*time.Second, ""), nil, 0, 0},
		{"counted just now", fresh + told(slice, 12*time.Second, "") + told(own, 2*time.Second, ""), nil, 0, 3 * time.Second},
		{"too old", fresh + told(slice, 12*time.Second, "") + told(own, 61*time.Second, ""), nil, sample, 0},
		{"the kubelet stands still", told(slice, 3*time.Minute, "") + told(own, 3*time.Minute, ""), nil, sample, 0},
		{"a new container", fresh + told(slice, 12*time.Second, "") + told(own+"1", 8*time.Second, ""), nil, sample, 0},
		{"no times", kubeletstats.UsageSeconds + "{id=\"" + own + "\"} 7\n", nil, sample, 0},
		{"nothing", "", nil, sample, 0},
		{"memory that is waited for", fresh + told(slice, 12*time.Second, "") + told(own, 8*time.Second, full+kubeletstats.MemoryWaiting+"ID 3\n"), nil, sample, 0},
		{"memory full of what can go", fresh + told(slice, 12*time.Second, "") + told(own, 8*time.Second, full+kubeletstats.MemoryWaiting+"ID 0.2\n"), nil, 0, 0},
		{"a bundle", fresh + told(slice, 12*time.Second, "") + told(own, 8*time.Second, ""), func(r *Request) { r.Bundle = true }, sample, 0},
		{"a time that was asked for", fresh + told(slice, 12*time.Second, "") + told(own, 8*time.Second, ""), func(r *Request) { r.NodePods.AsNeeded = false }, sample, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newPodServer(t)
			s.withContainers("app")
			s.atNoon()
			s.kubelet["metrics/cadvisor"] = c.metrics
			want := web
			want.Access = AccessNode
			want.NodePods.Sample = sample
			want.NodePods.AsNeeded = true
			if c.change != nil {
				c.change(&want)
			}
			run := newCollector(t.Context(), s.client, want)
			name := types.NamespacedName{Namespace: "shop", Name: "web-0"}
			run.nodes.subjects.add("n1", name)
			for _, pod := range s.objects["pods"] {
				if pod["metadata"].(map[string]any)["name"] == name.Name {
					object, err := json.Marshal(pod)
					if err != nil {
						t.Fatal(err)
					}
					run.store.putAll("pods", map[string]item{name.String(): {object: object}})
				}
			}
			serverVersion(t.Context(), run.client) // tells the time
			if run.nodes.readsCountersFirst() {
				run.useSingleSampleIfPossible("n1", nil, []byte(c.metrics), now)
			}
			pause, after := run.nodes.pauses.forNode("n1")
			if pause != c.pause || (pause == 0 && after.Sub(now) != c.wait) {
				t.Errorf("a pause of %s, or one sample in %s", pause, after.Sub(now))
			}
		})
	}
}

// A clock of whole seconds is known to less than one by the uptimes at which it was read.
func TestWallAt(t *testing.T) {
	at := func(seconds, uptime float64) reader.Clock {
		return reader.Clock{Node: time.UnixMicro(int64(seconds * 1e6)), Uptime: time.Duration(uptime * 1e9), HasUptime: true}
	}
	for _, c := range []struct {
		begin, end reader.Clock
		want       float64 // at an uptime of 101 s
	}{
		{at(1000, 100), at(1002, 102), 1001.5},    // the clock said 1000 to 1001 at 100 s
		{at(1000, 100), at(1001, 101.9), 1001.05}, // and was below 1002 at 101.9 s
		{at(1000, 100), at(1002, 101.1), 1001.95}, // or 1002 at 101.1 s already
		{at(1000.25, 100), at(1002.25, 102), 1001.25},
		{at(1000, 100), at(1007, 102), 1003.5}, // it was set
	} {
		if got := wallAt(101*time.Second, c.begin, c.end).Sub(time.Unix(0, 0)).Seconds(); math.Abs(got-c.want) > 1e-6 {
			t.Errorf("%v to %v: %v, want %v", c.begin, c.end, got, c.want)
		}
	}
}

func TestDebugPodStartsWhileTheKubeletCollectsCounters(t *testing.T) {
	t.Parallel()
	s := newPodServer(t)
	created := make(chan struct{})
	s.refuse = func(http.ResponseWriter) bool {
		close(created)
		return false
	}
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/stats/summary") {
			select {
			case <-created:
			case <-r.Context().Done():
			}
		}
		return s.podAnswer(w, r)
	}
	snap, _ := s.read(t, t.Context(), Request{Pods: web.Pods})
	if _, err := snap.File("nodes/n1/stats-summary.json"); err != nil {
		t.Errorf("the debug pod waited for the kubelet's summary: %v", err)
	}
}
