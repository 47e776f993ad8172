package removed_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals/removalstest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestEvictionsBeforeARaiseNeedNoFix(t *testing.T) {
	const storage = "containers: [{name: app, resources: {limits: {ephemeral-storage: %s}}}]"
	for _, c := range []struct{ message, spec string }{
		{"Pod ephemeral local storage usage exceeds the total limit of containers 100Mi. ", storage},
		{`Container app exceeded its local ephemeral storage limit "100Mi". `, storage},
		{`Usage of EmptyDir volume "tmp" exceeds the limit "100Mi". `, "containers: [{name: app}], volumes: [{name: tmp, emptyDir: {sizeLimit: %s}}]"},
		{"The node was low on resource: memory. Container app was using 150Mi, request is 10Mi, has larger consumption of memory. ",
			"containers: [{name: app, resources: {requests: {memory: %s}}}]"},
	} {
		for size, want := range map[string]report.Severity{"50Mi": report.Warning, "100Mi": report.Warning, "200Mi": report.Info} {
			scene := deployment(1, "")
			scene[len(scene)-1] = strings.Replace(scene[len(scene)-1], "containers: [{name: app}]", fmt.Sprintf(c.spec, size), 1)
			s := removalstest.Snapshot(t, slices.Concat(scene, loop("kubelet@n1 Evicted "+c.message))...)
			r, err := diagnose.Pod(s, "shop", "web-5d8f-zzzzz", diagnose.Options{})
			if err != nil {
				t.Fatal(err)
			}
			lead := r.Findings[r.LeadIndex()]
			if lead.Code != report.WorkloadEvicted || lead.Severity != want || (r.Answer.Action == report.ActionOK) != (want == report.Info) {
				t.Errorf("%s now, after %q: %s, %s", size, c.message, lead.Code, spell(r))
			}
		}
	}
}
