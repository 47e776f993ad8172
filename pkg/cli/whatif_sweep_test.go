package cli

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"time"
)

// A pod that is larger than any node is never admitted, whatever the node's policies are and whatever was read of it.
func TestWhatIfOnEveryNode(t *testing.T) {
	limits := []string{`cpu: "900", memory: 100Mi`, `cpu: 100m, memory: 900Ti`}
	files := []string{podFile(t, limits[0]), podFile(t, limits[1])}
	bundles, err := filepath.Glob("../diagnose/testdata/*/*/*.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	rejected := 0
	for _, bundle := range bundles {
		s, _, err := pathOpener(bundle, time.Time{})
		if err != nil {
			continue // some cases are of broken input
		}
		nodes, _ := s.Nodes()
		if len(nodes) == 0 {
			continue
		}
		for i := range limits {
			out, errOut := answered(t, "whatif", "-f", files[i], "--node", nodes[0].Name, "--from", bundle, "-o", "json")
			var r struct{ WhatIf []struct{ Admitted *bool } }
			switch err := json.Unmarshal([]byte(out), &r); {
			case err != nil || len(r.WhatIf) != 1:
				t.Errorf("%s, %s: %v\n%s", bundle, limits[i], err, errOut)
			case r.WhatIf[0].Admitted == nil:
				continue
			case *r.WhatIf[0].Admitted:
				t.Errorf("%s: a pod with %s is admitted", bundle, limits[i])
			default:
				rejected++
			}
		}
	}
	if rejected < len(bundles) {
		t.Errorf("%d rejections on %d bundles", rejected, len(bundles))
	}
}
