package cli

import (
	"bytes"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestVerifyAfterALateLastReading(t *testing.T) {
	const endOfWatch = 130 * time.Second
	var runs sync.WaitGroup // they only wait, so -parallel need not limit them
	var polling sync.Mutex  // one watch polls at a time, so that load times out no request
	expect := func(want, latePath string) {
		runs.Go(func() {
			s := &scene{before: "128Mi", after: "512Mi", oldRun: time.Minute, usage: steady}
			polling.Lock()
			endPolling := sync.OnceFunc(polling.Unlock)
			defer endPolling()
			killed := want == "failing"
			samplesLeft := 2 // the last poll ends with two requests to the kubelet
			wasLate := false
			s.hangs = func(r *http.Request) bool {
				if samplesLeft > 0 {
					if s.elapsed == endOfWatch && strings.Contains(r.URL.Path, "/proxy/") {
						samplesLeft--
					}
					return false
				}
				endPolling()
				if killed {
					s.newRun = s.elapsed
				}
				isLate := strings.Contains(r.URL.Path, latePath)
				wasLate = wasLate || isLate
				return isLate
			}
			out, _, err := s.verify(t.Context(), t, "deploy/web", "--timeout=12s", "-o", "jsonpath={.answer.state}")
			if strings.TrimSpace(out) != want || (err != nil) != killed || !wasLate {
				t.Errorf("%s is late (%t): %s, %v; want %s", latePath, wasLate, out, err, want)
			}
		})
	}
	for _, path := range []string{"/", "/deployments", "/replicasets", "/pods", "/pods/", "/events", "/nodes", "/limitranges", "/proxy/", "/log"} {
		expect("fixed", path)
	}
	expect("failing", "/proxy/")
	runs.Wait()
}

func TestVerifyKnowsPodLevelLimits(t *testing.T) {
	ofContainer := regexp.MustCompile(`,("resources":\{"requests":\{[^}]*\},"limits":\{[^}]*\}\})\}\]`)
	for want, s := range map[string]*scene{
		"fixed NoFailure 536870912 128Mi":   {before: "128Mi", after: "512Mi", usage: steady},
		"failing Throttled 536870912 128Mi": {before: "128Mi", after: "512Mi", usage: steady, throttled: 0.6},
		"worse OOMKilled 134217728 512Mi":   {before: "512Mi", after: "128Mi", newRun: 5 * time.Second, usage: steady},
	} {
		s.at = func(_ time.Duration, files map[string][]byte) {
			for name, data := range files {
				if bytes.HasPrefix(data, []byte(`{"items"`)) {
					files[name] = ofContainer.ReplaceAll(data, []byte("}],$1"))
				}
			}
		}
		const fields = `{.answer.state} {.answer.reason} {.verification.containers[0].limitBytes} {.verification.changes[?(@.field=="resources.limits.memory")].old}`
		if out, _, err := s.verify(t.Context(), t, "deploy/web", "-o", "jsonpath="+fields); strings.TrimSpace(out) != want {
			t.Errorf("%q, %v; want %q", out, err, want)
		}
	}
}

// A real kubelet evicted four pods for their storage limit, which was then raised.
func TestVerifyIgnoresEvictionsBeforeTheFix(t *testing.T) {
	out, _ := run(t, ExitReport, "verify", "deploy/writer", "--from", "testdata/verify/evicted-before.tar.gz", "-o", "jsonpath={.answer.state} {.answer.action}")
	if strings.TrimSpace(out) != "fixed OK" {
		t.Error(out)
	}
}
