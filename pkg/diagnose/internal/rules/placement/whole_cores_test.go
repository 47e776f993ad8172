package placement

import (
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var reservesOneCore = map[string]any{"reservedSystemCPUs": "0-1"}

func TestOddRequestIsRoundedUpAndSimulated(t *testing.T) {
	b := bundletest.OnMachine(bundletest.AdjacentThreads(16, 2, 16, 16), reservesOneCore, "0-1,5-15", bundletest.CPUAssignments("a app 2-4"), bundletest.GuaranteedPod("a", 1, "3"))(t)
	r := found(t, b, report.SMTSiblingShared).Remedies[0]
	const both = `{"limits":{"cpu":"4"},"requests":{"cpu":"4"}}`
	if edits := r.Steps.Edits(); len(edits) != 1 || !strings.Contains(string(edits[0].Patch), both) || check.ChangesKubelet(r) {
		t.Errorf("got %+v, want only %s", edits, both)
	}
	if r.Check == nil || r.Check.Outcome != report.Clears {
		t.Errorf("got the check %+v, want %s", r.Check, report.Clears)
	}
}

func TestOptionComesWithItsDrainAndThePodsThatItRejects(t *testing.T) {
	b := bundletest.OnMachine(bundletest.AdjacentThreads(16, 2, 16, 16), reservesOneCore, "0-1,3,5,9-15", bundletest.CPUAssignments("a app 2,4", "b app 6-8"),
		bundletest.GuaranteedPod("a", 1, "2"), bundletest.GuaranteedPod("b", 2, "3"))(t)
	bundletest.WithVersion("v1.34.3")(b) // it checks running pods for whole cores too
	r := nodefix.Complete(b.Open(), found(t, b, report.SMTSiblingShared).Remedies[0])
	if !check.ChangesKubelet(r) || r.Steps[0].Instruction != "Drain the node." {
		t.Errorf("got %+v, want a drain, and then the option", r.Steps)
	}
	if warning := r.Cautions.String(); !strings.Contains(warning, "rejects pod ns/b,") {
		t.Errorf("got the warning %q, want it to name only pod b", warning)
	}
}

func TestAlphaOptionComesWithItsGate(t *testing.T) {
	for version, needsGate := range map[string]bool{"v1.32.8": true, "v1.35.0": false} {
		on := bundletest.OnMachine(bundletest.AdjacentThreads(16, 2, 16, 8), reservesOneCore, "0-5,10-15", bundletest.CPUAssignments("a app 6-9"), bundletest.GuaranteedPod("a", 1, "4"))
		b := bundletest.InVersion(on, version)(t)
		edit, ok := nodefix.ConfigEdit(found(t, b, report.UncoreCacheSplit).Remedies[0].Steps)
		if !ok || edit.Touches("CPUManagerPolicyAlphaOptions") != needsGate {
			t.Errorf("%s: got %s, want the gate: %t", version, edit.Patch, needsGate)
		}
	}
}

func TestFractionIsRoundedToAnAdmittedSize(t *testing.T) {
	for _, c := range []struct {
		wholeCores, request string
		want                int64
	}{{"false", "2500m", 3}, {"true", "2500m", 4}, {"true", "8500m", 8}} {
		config := map[string]any{"reservedSystemCPUs": "0-1", "topologyManagerPolicy": "single-numa-node", "cpuManagerPolicyOptions": map[string]string{"full-pcpus-only": c.wholeCores}}
		b := bundletest.OnMachine(bundletest.AdjacentThreads(16, 2, 8, 8), config, "0-15", nil, bundletest.GuaranteedPod("a", 1, c.request))(t)
		r := found(t, b, report.SharedFractionalCPU).Remedies[0]
		if pod, resizes := fix.PodWithNewResources(r); !resizes || pod.Spec.Containers[0].Resources.Requests.Cpu().Value() != c.want {
			t.Errorf("%+v: got %s", c, r.Steps)
		}
	}
}
