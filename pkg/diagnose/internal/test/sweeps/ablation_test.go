package sweeps

import (
	"encoding/json"
	"flag"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

var seed = flag.Uint64("seed", 1, "seed of the ablation and renaming tests")

// sources are the kinds of evidence that a user can lack, as patterns of bundle paths.
var sources = []string{
	`nodes/[^/]+/kernel\.log`, `cluster/events\.json`, `nodes/[^/]+/configz\.json`, `nodes/[^/]+/root/var/lib/kubelet`,
	`nodes/[^/]+/samples/1`, `nodes/[^/]+/metrics-cadvisor\.txt`, `nodes/[^/]+/stats-summary\.json`, `nodes/[^/]+/(samples/\d+/)?root/sys/fs/cgroup`,
	`nodes/[^/]+/(root|samples|kernel\.log|kubelet\.log|lscpu\.txt)`, `cluster/poddisruptionbudgets\.json`,
	`cluster/(replicasets|deployments|daemonsets|statefulsets)\.json`, `cluster/karpenter-metrics\.txt`, `cluster/nodeclaims\.karpenter\.sh\.json`,
}

// without removes sources from a bundle and records the gaps, as a collector that was denied them would.
func without(t *testing.T, files map[string]string, patterns []string) map[string]string {
	t.Helper()
	re := regexp.MustCompile(`^(` + strings.Join(patterns, "|") + `)(/|$)`)
	out := map[string]string{}
	gone := map[string]bool{}
	for name, text := range files {
		if m := re.FindStringSubmatch(name); m != nil {
			gone[m[1]] = true
		} else {
			out[name] = text
		}
	}
	var gaps []map[string]any
	if json.Unmarshal([]byte(out["gaps.json"]), &gaps) != nil {
		return out
	}
	for _, path := range slices.Sorted(maps.Keys(gone)) {
		gaps = append(gaps, map[string]any{"path": path, "reason": snapshot.ReasonForbidden})
	}
	text, err := json.Marshal(gaps)
	if err != nil {
		t.Fatal(err)
	}
	out["gaps.json"] = string(text)
	return out
}

const falseAlarm = "a false alarm"

// flipped says how an answer from less evidence contradicts that from all of it, or is "".
func flipped(whole, less report.Report) string {
	allClear := func(a *report.Answer) bool {
		return a.Role == report.RoleHealthy || (a.Code == report.ProbablyRemovable && a.Confidence == report.Proven)
	}
	warns := func(f report.Finding) bool { return f.Severity != report.Info && f.Plays() != report.RoleUnknown }
	unexplained := []report.Code{report.OOMCauseUnproven, report.SIGKILLUnexplained, report.RefusalUnexplained}
	was := whole.Answer
	now := less.Answer
	switch {
	case allClear(now) && !allClear(was) && was.Role != report.RoleUnknown && was.Code != now.Code:
		return "a false all-clear"
	case !slices.ContainsFunc(whole.Findings, warns) && slices.ContainsFunc(less.Findings, warns):
		return falseAlarm
	case now.Confidence == report.Proven && now.Role == report.RoleCause && now.Reason != report.PodsInTrouble && !bundletest.HasCode(whole.Findings, now.Code) && !slices.Contains(unexplained, now.Code):
		return "another proven cause"
	}
	return ""
}

// Less evidence may lower confidence or leave the answer open. It never flips the verdict.
func TestLessEvidenceNeverFlipsTheVerdict(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 0))
	compared := 0
	for _, recording := range allRecorded() {
		rounds := 2
		switch {
		case recording.name == "recordings/smt2-k612/bundle" || recording.name == "recordings/numa4-k61/bundle":
			rounds = 6
		case !strings.HasPrefix(recording.name, "recordings/karpenter-"):
			continue // only recordings are complete
		}
		files, err := bundletest.ArchiveFiles(recording.name)
		if err != nil {
			t.Fatal(err)
		}
		for range rounds {
			var patterns []string
			for _, i := range random.Perm(len(sources))[:1+random.IntN(4)] {
				patterns = append(patterns, sources[i])
			}
			less := askAll(snapshotOf(t, without(t, files, patterns)))
			for key, whole := range recording.reports {
				compared++
				if r, ok := less[key]; !ok {
					t.Errorf("%s %s without %q: no answer", recording.name, key, patterns)
				} else if how := flipped(whole, r); how != "" {
					t.Errorf("%s %s without %q: %s: %s %s, was %s", recording.name, key, patterns, how, r.Answer.Code, r.Answer.Headline, whole.Answer.Code)
				}
			}
		}
	}
	if compared < 300 {
		t.Errorf("only %d answers compared", compared)
	}
}
