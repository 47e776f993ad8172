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
	for _, c := range []struct {
		name     string
		uids     []types.UID
		count    int
		severity report.Severity
	}{
		{"one eviction", []types.UID{"a"}, 1, report.Info},
		{"several events of one eviction", []types.UID{"a", "a", "a"}, 1, report.Info},
		{"three evictions", []types.UID{"a", "b", "c"}, 3, report.Warning},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := bundletest.OOMPod(t)
			for i, uid := range c.uids {
				bundletest.WithEvictionEvent(bundletest.LowOnMemory, time.Duration(30-i)*time.Minute)(b)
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
