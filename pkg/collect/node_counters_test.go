package collect

import (
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
)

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
