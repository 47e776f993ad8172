package evictions

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A StatefulSet recreates an evicted pod under the same name, so only events with other UIDs show the earlier evictions.
func TestRepeatedEvictionsOfAStatefulSetPod(t *testing.T) {
	const message = "The node was low on resource: memory. Threshold quantity: 100Mi, available: 80Mi. " +
		"Container app was using 100Mi, request is 1Mi, has larger consumption of memory. "
	for _, c := range []struct {
		name     string
		uids     []types.UID
		count    int
		age      time.Duration
		request  string
		severity report.Severity
	}{
		{"one eviction", []types.UID{"a"}, 1, 30 * time.Minute, "1Mi", report.Warning},
		{"one old eviction", []types.UID{"a"}, 1, 90 * time.Minute, "1Mi", report.Info},
		{"one eviction before a raise", []types.UID{"a"}, 1, 30 * time.Minute, "2Mi", report.Info},
		{"several events of one old eviction", []types.UID{"a", "a", "a"}, 1, 90 * time.Minute, "1Mi", report.Info},
		{"three evictions", []types.UID{"a", "b", "c"}, 3, 30 * time.Minute, "1Mi", report.Warning},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := bundletest.OOMPod(t)
			b.Container("app").Resources.Requests = bundletest.Amounts("memory", c.request)
			for i, uid := range c.uids {
				bundletest.WithEvictionEvent(message, c.age-time.Duration(i)*time.Minute)(b)
				b.Events[len(b.Events)-1].InvolvedObject.UID = uid
			}
			found := findings(b, false)
			i := check.Index(check.FromReport(found), report.EvictedNodePressure)
			if i < 0 {
				t.Fatalf("no eviction in %+v", found)
			}
			counted := strings.Contains(found[i].Headline, fmt.Sprintf("%d times", c.count))
			if found[i].Severity != c.severity || counted != (c.count > 1) {
				t.Errorf("%s: %s", found[i].Severity, found[i].Headline)
			}
		})
	}
}
