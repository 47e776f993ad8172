package collect

import (
	"net/http"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
)

func TestVolumesOfARunningPodAreOptional(t *testing.T) {
	for _, denied := range []bool{false, true} {
		s := newServer(t)
		s.pod("db", "n1")
		pod := s.objects["pods"][len(s.objects["pods"])-1]
		nestedMap(pod, "spec")["volumes"] = []any{map[string]any{"name": "data", "persistentVolumeClaim": map[string]any{"claimName": "data"}}}
		s.add("persistentvolumeclaims", "shop", "data", map[string]any{"spec": map[string]any{"volumeName": "pv1"}})
		s.add("persistentvolumes", "", "pv1", map[string]any{"spec": map[string]any{}})
		s.answer = func(w http.ResponseWriter, r *http.Request) bool {
			forbidden := denied && strings.Contains(r.URL.Path, "persistentvolume")
			if forbidden {
				w.WriteHeader(http.StatusForbidden)
			}
			return forbidden
		}
		snap := s.collect(t, podRequest("db"))
		claims, _ := snap.PersistentVolumeClaims()
		volumes, _ := snap.PersistentVolumes()
		if wereRead := len(claims) == 1 && len(volumes) == 1; wereRead == denied {
			t.Errorf("denied %t: got %d claims and %d volumes", denied, len(claims), len(volumes))
		}
		for _, read := range requiredFailedReads(snap) {
			if strings.Contains(read.Path, "persistentvolume") {
				t.Errorf("got the failed read %+v, which changes the exit status", read)
			}
		}
		if record, _ := snap.File(podscope.File); !podscope.Decode(record).Has(podscope.OfNode("n1")) {
			t.Errorf("got the record %s, want all pods of n1", record)
		}
	}
}
