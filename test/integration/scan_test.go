package main

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/test/printed"
)

// TestScan: a scan of the whole cluster finds what was recorded of its node, with the documented rights, and the bundle that it saves
// says the same. Who may read one namespace is told of that.
func TestScan(t *testing.T) {
	live.withWorkloads(t)
	user := live.userWith(t, rightsOf(apiOnly(t)))
	bundle := filepath.Join(t.TempDir(), "scan.tar.gz")
	at := live.recorded.Manifest().CapturedAt.Format(time.RFC3339)
	got, errs, err := live.noderes(t, user, "scan", "-A", "--at", at, "--save-bundle", bundle)
	if err != nil || len(errs) > 0 {
		t.Fatalf("%v\n%s", err, errs)
	}
	for _, want := range []string{"OOMKilled", "pod/oom ", "pod/reject-smt ", "pod/throttled "} {
		if !strings.Contains(string(got), want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
	if strings.Contains(string(got), "excl-a") {
		t.Errorf("a healthy pod has a row:\n%s", got)
	}
	want, errs, err := live.noderes(t, "", "scan", "-A", "--at", at, "--from", bundle)
	if err != nil || !printed.SameButForFrom(got, want) {
		t.Errorf("%v\n%s\nlive\n%s\nfrom the bundle\n%s", err, errs, got, want)
	}
}

func TestScanOfOneNamespace(t *testing.T) {
	namespace := live.pods[0].Namespace
	user := live.nodeUserWith(t, []right{{verb: "list", resource: "namespaces"}}, namespace, []right{{verb: "list", resource: "pods"}})
	out, _, err := live.noderes(t, user, "scan", "-A")
	if err != nil || !strings.Contains(string(out), namespace+" ") || !strings.Contains(string(out), "pod/oom ") || !strings.Contains(string(out), " or more") {
		t.Errorf("%v\n%s", err, out)
	}
	if out, errs, err := live.noderes(t, user, "scan", "-n", "default"); err == nil || !strings.Contains(string(errs), "list pods in namespace \"default\"") {
		t.Errorf("%v\n%s%s", err, out, errs)
	}
}

// TestScanByNodePod: the nodes that matter most are read by node pods too, of which none is left, and a scan that goes on keeps them.
func TestScanByNodePod(t *testing.T) {
	defer live.noLeftover(t)
	user := live.nodeUser(t, "default", roleOf(t, "node.yaml"))
	file := filepath.Join(t.TempDir(), "scan.tar.gz")
	args := []string{"scan", "throttled", "-n", live.pods[0].Namespace, "--at", live.recorded.Manifest().CapturedAt.Format(time.RFC3339), "--resume", file}
	first, errs, err := live.noderes(t, user, append(args, "--access=node", "--sample=1s")...)
	if err != nil || !strings.Contains(string(first), "cpu.max, cpu.stat") {
		t.Fatalf("%v\n%s%s", err, first, errs)
	}
	live.noLeftover(t)
	next, errs, err := live.noderes(t, user, args...)
	next = bytes.ReplaceAll(next, []byte(" --access=api"), nil) // printed commands repeat the flag
	if err != nil || !bytes.Equal(first, next) {
		t.Errorf("%v\n%s\nfirst\n%s\nthen\n%s", err, errs, first, next)
	}
}
