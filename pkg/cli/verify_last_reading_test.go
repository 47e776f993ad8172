package cli

import (
	"bytes"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestVerifyAfterALateLastReading(t *testing.T) {
	for _, c := range []struct {
		late, want string
		killed     bool
	}{
		{"/proxy/", "fixed", false},
		{"/log", "fixed", false},
		{"/", "fixed", false},
		{"/proxy/", "failing", true},
	} {
		t.Run(c.late, func(t *testing.T) {
			t.Parallel()
			s := &scene{before: "128Mi", after: "512Mi", oldRun: time.Minute, usage: steady}
			isLast := false
			s.hangs = func(r *http.Request) bool {
				isLast = isLast || r.URL.Path == "/version" // a poll does not ask for it
				if isLast && c.killed {
					s.newRun = s.elapsed
				}
				return isLast && strings.Contains(r.URL.Path, c.late)
			}
			out, _, err := s.verify(t.Context(), t, "deploy/web", "--timeout=3s", "-o", "jsonpath={.answer.state}")
			if strings.TrimSpace(out) != c.want || (err != nil) != c.killed || !isLast {
				t.Errorf("%s, %v", out, err)
			}
		})
	}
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
