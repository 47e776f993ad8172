package sweeps

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func screenOf(t *testing.T, r report.Report) string {
	t.Helper()
	var b strings.Builder
	if err := render.Answer(&b, []report.Report{r}, render.Style{Width: 80, Unicode: true}); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// What kubectl shows for the pod, or for the container that the answer is about, is on the screen unchanged.
func TestSweepStatusReasonReachesTheScreen(t *testing.T) {
	seen := map[string]bool{}
	for _, recording := range allRecorded() {
		pods, _ := recording.s.Pods()
		for _, p := range pods {
			r, ok := recording.reports["pod/"+p.Namespace+"/"+p.Name]
			if !ok {
				continue
			}
			reasons := []string{p.Status.Reason}
			for _, status := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
				if status.Name != r.Findings[r.LeadIndex()].Subject.Container {
					continue
				}
				if w := status.State.Waiting; w != nil {
					reasons = append(reasons, w.Reason)
				}
				if end := status.State.Terminated; end != nil && end.ExitCode != 0 {
					reasons = append(reasons, end.Reason)
				}
			}
			screen := screenOf(t, r)
			for _, reason := range reasons {
				// Old kubelets put whole messages into the field.
				seen[reason] = true
				if !strings.Contains(reason, " ") && !strings.Contains(screen, reason) {
					t.Errorf("%s %s: no %s in\n%s", recording.name, p.Name, reason, screen)
				}
			}
		}
	}
	for _, reason := range []string{"OOMKilled", "CrashLoopBackOff", "SMTAlignmentError", "TopologyAffinityError", "Evicted"} {
		if !seen[reason] {
			t.Errorf("no recorded case has %s", reason)
		}
	}
}

// privateWords are paraphrases of terms that Kubernetes users know under another name.
var privateWords = regexp.MustCompile(`(?i)\b(anew|mend(s|ed|ing)?|may go|hurts?|booked|the past|node pods?|for want of)\b`)

func TestSweepStandardTerms(t *testing.T) {
	// Promised values and keys, and a message of the kubelet about calico-node.
	promised := regexp.MustCompile(`"state":"[^"]*"|"hurt":|-node pod=`)
	checked := map[string]bool{}
	eachReport(t, func(at string, r report.Report) {
		data, _ := json.Marshal(r)
		for field := range strings.SplitSeq(string(data), `,"`) { // most repeat themselves
			if checked[field] {
				continue
			}
			checked[field] = true
			if word := privateWords.FindString(promised.ReplaceAllString(`"`+field, "")); word != "" {
				t.Errorf("%s: %q in %s", at, word, field)
			}
		}
	})
	pages, _ := filepath.Glob(root + "docs/*.md")
	findings, _ := filepath.Glob(root + "docs/findings/*.md")
	top, _ := filepath.Glob(root + "*.md")
	for _, path := range slices.Concat(top, pages, findings) {
		text, _ := os.ReadFile(path)
		if word := privateWords.Find(regexp.MustCompile("`[^`\n]*`").ReplaceAll(text, nil)); word != nil {
			t.Errorf("%s: %q", path, word)
		}
	}
}
