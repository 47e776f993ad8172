package nodes

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

func TestUnitOfLog(t *testing.T) {
	for text, want := range map[string]string{
		"n1 kubelet[1]: x":                                  "",
		"n1 k3s[1]: Starting k3s agent v1.30.4+k3s1":        "k3s-agent",
		"n1 k3s[1]: Starting k3s v1.30.4+k3s1":              "k3s",
		"n1 systemd[1]: rke2-server.service: Failed":        "rke2-server",
		"n1 microk8s.daemon-kubelite[1]: Starting kubelite": "snap.microk8s.daemon-kubelite",
	} {
		if got := detectSystemdUnit([]byte(text)); got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

// A log is read as people paste it: by its last word on each matter.
func TestReadLog(t *testing.T) {
	const (
		noNetwork = `E1120 09:58:12.345678    4242 kubelet.go:2855] "Container runtime network not ready" networkReady="NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized"`
		hangs     = `E1120 09:58:13.345678    4242 kubelet.go:2370] "Skipping pod synchronization" err="PLEG is not healthy: pleg was last seen active 4m20.1s ago; threshold is 3m0s"`
		swap      = `E1120 09:58:12.345678    4242 run.go:74] "command failed" err="failed to run Kubelet: running with swap on is not supported"`
		lease     = `E1120 09:58:14.345678    4242 controller.go:145] "Failed to ensure lease exists, will retry" err="Unauthorized"`
		goesRound = `I1120 09:58:20.345678    4242 kubelet.go:2421] "SyncLoop ADD" source="api" pods=["kube-system/a"]`
		ready     = `I1120 09:58:20.345678    4242 kubelet_node_status.go:724] "Recording event message for node" node="n1" event="NodeReady"`
		later     = `I1120 10:03:20.345678    4242 a.go:1] "something else"`
		service   = "Nov 20 09:58:12 n1 systemd[1]: "
	)
	for _, c := range []struct {
		name  string
		lines []string
		want  string // the matter, and a part of its words
	}{
		{"network", []string{noNetwork}, "network: cni plugin not initialized"},
		{"network, long ago", []string{noNetwork, later}, ""},
		{"network, mended", []string{noNetwork, ready}, "runs"},
		{"runtime", []string{hangs}, "runtime: PLEG is not healthy"},
		{"runtime, and it goes on", []string{hangs, goesRound}, "runs"},
		{"old words", []string{`I1120 09:58:12.345678    4242 kubelet.go:1846] skipping pod synchronization - [container runtime is down]`}, "runtime: container runtime is down"},
		{"the condition itself", []string{`I1120 09:58:12.345678    4242 setters.go:549] "Node became not ready" node="n1" condition={"type":"Ready","status":"False","message":"container runtime is down"}`}, "runtime: container runtime is down"},
		{"newest line first", []string{goesRound, swap}, "runs"},
		{"oldest line first", []string{swap, strings.Replace(swap, "09:58:12", "09:58:22", 1), service + "Stopped kubelet: The Kubernetes Node Agent."}, "ended: running with swap on"},
		{"an old kubelet's last line", []string{`F1120 09:58:12.345678    4242 server.go:198] unrecognized feature gate: DynamicKubeletConfig`}, "ended: unrecognized feature gate"},
		{"k3s", []string{`Nov 20 09:58:12 n1 k3s[900]: time="2026-11-20T09:58:12Z" level=fatal msg="failed to find memory cgroup (v2)"`}, "ended: failed to find memory cgroup (v2)"},
		{"k3s on a terminal", []string{`FATA[0012] starting kubernetes: preparing server: x`}, "ended: starting kubernetes: preparing server: x"},
		{"k3s, whose kubelet ended", []string{`time="2026-11-20T09:58:12Z" level=error msg="kubelet exited: failed to run Kubelet: running with swap on is not supported"`}, "ended: running with swap on"},
		{"k3s waits", []string{`time="2026-11-20T09:58:12Z" level=info msg="Waiting to retrieve agent configuration; server is not ready: Node password rejected"`}, "unheard: Node password rejected"},
		{"its certificate", []string{`E1120 09:58:12.1    42 bootstrap.go:266] part of the existing bootstrap client certificate in /etc/kubernetes/kubelet.conf is expired: 2026-11-18 05:12:33 +0000 UTC`,
			`E1120 09:58:12.2    42 run.go:74] "command failed" err="failed to run Kubelet: unable to load bootstrap kubeconfig: stat /x: no such file or directory"`}, "ended: part of the existing bootstrap client certificate"},
		{"somebody stopped it", []string{goesRound, service + "Stopping kubelet: The Kubernetes Node Agent...", service + "Stopped kubelet: The Kubernetes Node Agent."}, "ended: it was stopped Nov 20 09:58:12"},
		{"somebody restarted it", []string{goesRound, service + "Stopped kubelet: The Kubernetes Node Agent.", service + "Started kubelet: The Kubernetes Node Agent."}, "runs"},
		{"switched off", []string{"     Loaded: loaded (/lib/systemd/system/kubelet.service; disabled; vendor preset: enabled)", "     Active: inactive (dead)"}, "ended: Active: inactive (dead), and disabled"},
		{"a command before the start", []string{"     Active: failed (Result: start-limit-hit) since Thu 2026-04-18 18:42:20 UTC; 14min ago", "  Process: 1437 ExecStartPre=/sbin/sysctl -w a=1 (code=exited, status=255)",
			"  Process: 1434 ExecStartPre=/bin/true (code=exited, status=0/SUCCESS)", "   Main PID: 12 (code=exited, status=1/FAILURE)"}, "ended: ExecStartPre=/sbin/sysctl -w a=1"},
		{"not heard", []string{lease}, "unheard: Unauthorized"},
		{"not registered", []string{`E1120 09:58:12.1    42 kubelet.go:2448] "Error getting node" err="node \"n1\" not found"`}, `unheard: not registered: node "n1" not found`},
	} {
		r := logReader{node: "n1"}
		for line := range facts.LogTail([]byte(strings.Join(c.lines, "\n")), maxLogBytes) {
			r.read(line)
		}
		log := r.result()
		got := ""
		switch {
		case log.exitCause.found():
			got = "ended: " + log.exitCause.message
		case log.apiError.found():
			got = "unheard: " + log.apiError.message
		case log.runtime.found():
			got = "runtime: " + log.runtime.message
		case log.network.found():
			got = "network: " + log.network.message
		case log.running:
			got = "runs"
		}
		head, words, _ := strings.Cut(c.want, ": ")
		if !strings.HasPrefix(got, head) || !strings.Contains(got, words) || (c.want == "" && got != "") {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
