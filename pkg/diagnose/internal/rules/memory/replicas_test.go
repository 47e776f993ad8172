package memory

import (
	"maps"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// TestSiblingsTellWhatIsNeeded: a killed container gets a quarter more than a healthy replica of it ever held, where that is above its
// limit; one that met its own limit tells nothing.
func TestSiblingsTellWhatIsNeeded(t *testing.T) {
	yes := true
	owner := []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "web", Controller: &yes}}
	for name, c := range map[string]struct {
		peak, met     string
		summary, size string
	}{
		"more than the limit": {"314572800", "0", "peaked at 300Mi", "memory=384Mi"},
		"less":                {"94371840", "0", "peaked at 90Mi", "memory=512Mi"},
		"up to its own limit": {"314572800", "7", "is a guess", "memory=512Mi"},
	} {
		t.Run(name, func(t *testing.T) {
			b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "oom")(t)
			well := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "burst")(t)
			well.Put("app", "memory.peak", c.peak+"\n")
			well.Put("app", "memory.events", "low 0\nhigh 0\nmax "+c.met+"\noom 0\noom_kill 0\noom_group_kill 0\n")
			maps.Copy(b.Files, well.Files)
			b.Pods = append(b.Pods, *well.Pod())
			for i := range b.Pods {
				b.Pods[i].OwnerReferences = owner
			}
			for _, f := range findings(b, false) {
				if f.Code != "container-memory-limit-oom" {
					continue
				}
				if r := f.Remedies[0]; !strings.Contains(r.Summary, c.summary) || !bundletest.HasChange(bundletest.Changes(r.Edits), "limits."+c.size) {
					t.Errorf("got %q and %s, want %q and %s", r.Summary, r.Command, c.summary, c.size)
				}
				return
			}
			t.Error("no kill")
		})
	}
}
