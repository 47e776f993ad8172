package exits

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestProbeAnswers(t *testing.T) {
	for _, m := range [][3]string{
		{`Readiness probe failed: Get "http://192.0.2.5:8080/": dial tcp 192.0.2.5:8080: connect: connection refused`, "connection refused", "port 8080"},
		{`Readiness probe errored: rpc error: code = Unknown desc = failed to exec in container: OCI runtime exec failed: exec failed: unable to start container process: exec: "curl": executable file not found in $PATH: unknown`, "curl is not in the image", "use an image"},
		{"Liveness probe errored and resulted in unknown state: rpc error: code = DeadlineExceeded desc = failed to exec in container: timeout 1s exceeded", "timed out", "timeoutSeconds"},
		{`Liveness probe failed: command timed out: "/bin/bash -c bundle exec sidekiqmon" timed out after 1s`, "timed out", "starts bundle exec"},
		{`Readiness probe failed: Get "http://192.0.2.5:8080/": net/http: HTTP/1.x transport connection broken: malformed HTTP response "\x15\x03\x01"`, "the port serves HTTPS, but the probe uses HTTP", "scheme: HTTPS"},
		{`Readiness probe failed: Get "https://192.0.2.5:8080/": http: server gave HTTP response to HTTPS client`, "the port serves HTTP, but the probe uses HTTPS", "scheme: HTTPS"},
		{"Readiness probe failed: calico/node is not ready: BIRD is not ready: BGP not established with 192.0.2.7", "BGP is not established with 192.0.2.7", "port 179"},
		{`Readiness probe errored: strconv.Atoi: parsing "http": invalid syntax`, "the container has no port named http", "Name the port"},
		{"Readiness probe failed: HTTP probe failed with statuscode: 400", "HTTP status 400", "scheme: HTTPS"},
		{"Readiness probe failed: no leader yet", "no leader yet", "Check the log"},
		{"something else", "", "Check the log"},
	} {
		text, fix := ProbeFailure{UnhealthyEvent: &corev1.Event{Message: m[0]}}.ResultAndFix()
		if text != m[1] || !strings.Contains(fix, m[2]) {
			t.Errorf("%s\n%q: %q", m[0], text, fix)
		}
	}
}
