package cli

import (
	"strings"
	"testing"
)

// Unlike top's other tables, the tree uses a debug pod unless it is told not to.
func TestTopCgroupsAccess(t *testing.T) {
	const pod = `{"metadata":{"name":"web-0","namespace":"shop","uid":"u1"},"status":{"phase":"Running"},
		"spec":{"nodeName":"n1","priority":2000001000,"containers":[{"name":"app","resources":{"limits":{"memory":"64Mi"}}}]}}`
	config := liveCluster(t, map[string]string{
		"/api/v1/pods":                       `{"kind":"PodList","metadata":{},"items":[` + pod + `]}`,
		"/api/v1/namespaces/shop/pods/web-0": pod,
	})
	for variable, wantsPod := range map[string]bool{"": true, "api": false} {
		t.Setenv(accessVariable, variable)
		if out, _ := run(t, ExitReport, "top", "cgroups", "n1", "--dry-run", "--kubeconfig", config); strings.Contains(out, "kind: Pod") != wantsPod {
			t.Errorf("with %s=%q:\n%s", accessVariable, variable, out)
		}
	}
	for _, subject := range []string{"n1", "pod/web-0"} {
		out, _ := run(t, ExitReport, "top", "cgroups", subject, "--access=api", "--watch", "--count=1", "--kubeconfig", config)
		if !strings.Contains(out, "~64Mi") || !strings.Contains(out, "never") {
			t.Errorf("%s lacks the expected limit, or the pod's priority:\n%s", subject, out)
		}
	}
}
