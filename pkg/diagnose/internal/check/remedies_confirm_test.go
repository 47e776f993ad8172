package check

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestDestructiveSteps(t *testing.T) {
	pod := change.Pod("shop", "web")
	for want, all := range map[bool][]change.Steps{
		true:  {change.Delete(change.Node("n")), change.Delete(change.NodeClaim("c")), change.Delete(pod).Flags("--force"), change.RemoveFinalizers(pod)},
		false: {change.Delete(pod), change.Delete(change.Node("n")).Manual(), change.Cordon("n")},
	} {
		for _, steps := range all {
			f := Finding{Confidence: report.Likely, Remedies: []Remedy{{Steps: steps}}}
			rankFixes(&f)
			if (f.Remedies[0].Steps.Effect() == change.Reads) != want {
				t.Errorf("%s is preceded by %s", steps, f.Remedies[0].Steps)
			}
		}
	}
}

func TestDestructiveFixNeedsTwoSources(t *testing.T) {
	steps := change.Kubectl(change.Deletes, "", "drain", "n", "--force").Destructive(change.Describe(change.Node("n")))
	file := report.Evidence{Source: "node:/var/lib/kubelet/cpu_manager_state"}
	log := report.Evidence{Source: "kubelet:log"}
	for name, c := range map[string]struct {
		confidence report.Confidence
		because    []report.Evidence
		first      change.Effect
	}{
		"two sources": {report.Proven, []report.Evidence{file, log}, change.Deletes},
		"one source":  {report.Proven, []report.Evidence{file, file}, change.Reads},
		"not proven":  {report.Likely, []report.Evidence{file, log}, change.Reads},
	} {
		f := Finding{Confidence: c.confidence, Because: c.because, Remedies: []Remedy{{Steps: steps}}}
		rankFixes(&f)
		first := f.Remedies[0].Steps
		last := f.Remedies[len(f.Remedies)-1].Steps
		if !first.Runnable() || first.Effect() != c.first || !last.Equal(steps) {
			t.Errorf("%s: %+v", name, f.Remedies)
		}
	}
}
