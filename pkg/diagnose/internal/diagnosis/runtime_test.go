package diagnosis_test

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// CRI-O hands on the whole log of runc: the warnings in it are no cause.
func TestWarningsOfARuntimeAreNoCause(t *testing.T) {
	const log = "container create failed: time=\"2026-11-30T07:00:00Z\" level=warning msg=\"openat2 /sys/fs/cgroup/x/cgroup.freeze: no such file or directory\"\n" +
		"time=\"2026-11-30T07:00:00Z\" level=error msg=\"container_linux.go:380: starting container process caused: exec: \\\"/manager\\\": stat /manager: no such file or directory\""
	if got, _ := diagnosis.Recognize(new(facts.Node), log, diagnosis.RuntimeErrors); got.Reason != "ExecutableNotFound" || got.Key != "/manager" {
		t.Error(got)
	}
	for _, m := range [][2]string{
		{log, `exec: "/manager": stat /manager: no such file or directory`},
		{"failed to create containerd task: failed to create shim task: OCI runtime create failed: unable to do it: unknown", "unable to do it"},
		{`MountVolume.SetUp failed for volume "data" : rpc error: code = Internal desc = too hot`, "too hot"},
		{"rpc error: code = Unknown desc = ", "rpc error: code = Unknown desc ="},
		{"plain words", "plain words"},
	} {
		if got := facts.InnermostError(m[0]); got != m[1] {
			t.Errorf("%s\n%s", m[0], got)
		}
	}
}

func TestUnknownErrorsOfResources(t *testing.T) {
	pod := &facts.Pod{Node: &facts.Node{}}
	for message, want := range map[string]report.Reason{
		"write /sys/fs/cgroup/pod5b/cpuset.mems: device or resource busy": "CpusetWriteFailed",
		"writing file `pids.max`: Operation not supported":                "CgroupWriteFailed",
		"open /data/memory.max: input/output error":                       "",
	} {
		if got, _ := diagnosis.RuntimeCause(pod, message); got.Reason != want {
			t.Errorf("%s: %q, want %q", message, got.Reason, want)
		}
	}
}
