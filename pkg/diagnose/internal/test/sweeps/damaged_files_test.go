package sweeps

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Each node file of the recordings is cut, emptied and removed once, together with a random eighth of the others.
func TestSweepDamagedNodeFiles(t *testing.T) {
	const groups = 8
	harms := map[string]func(files map[string]string, name string, random *rand.Rand){
		"cut": func(files map[string]string, name string, random *rand.Rand) {
			files[name] = strings.TrimRight(files[name][:random.IntN(max(len(files[name]), 1))], "\n")
		},
		"emptied": func(files map[string]string, name string, _ *rand.Rand) { files[name] = "" },
		"removed": func(files map[string]string, name string, _ *rand.Rand) { delete(files, name) },
	}
	for _, recording := range []string{"recordings/smt2-k612/bundle", "recordings/numa4-k61/bundle"} {
		files, err := bundletest.ArchiveFiles(recording)
		if err != nil {
			t.Fatal(err)
		}
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(files)), func(name string) bool { return !strings.HasPrefix(name, "nodes/") })
		whole := askAll(snapshotOf(t, files))
		if len(names) < 500 || len(whole) < 10 {
			t.Fatalf("%s: only %d files and %d answers", recording, len(names), len(whole))
		}
		for how, harm := range harms {
			t.Run(recording+"/"+how, func(t *testing.T) {
				t.Parallel()
				random := rand.New(rand.NewPCG(*seed, uint64(len(how))))
				order := random.Perm(len(names))
				for group := range groups {
					damaged := maps.Clone(files)
					for i := group; i < len(order); i += groups {
						harm(damaged, names[order[i]], random)
					}
					answers := askAll(snapshotOf(t, damaged))
					for key, was := range whole {
						if r, ok := answers[key]; !ok {
							t.Errorf("group %d, %s: no answer", group, key)
						} else if fault := flipped(was, withoutTrueWarnings(was, r)); fault != "" && !sameQuota(was, r) {
							t.Errorf("group %d, %s: %s: %s %s, was %s", group, key, fault, r.Answer.Code, r.Answer.Headline, was.Answer.Code)
						}
					}
				}
			})
		}
	}
}

// sameQuota: a container inherits its pod's limit, so without the container's cpu.max the pod's cgroup proves the same throttling.
func sameQuota(was, now report.Report) bool {
	return was.Answer.Code == report.CPUQuotaThrottled && now.Answer.Code == report.CPUParentThrottled
}

// withoutTrueWarnings drops the warnings that damage makes true, so that they hide no false ones. A crash can leave a checkpoint cut or
// empty, and the kubelet would not start with it. Without a second reading, throttling since the start is not known to be over.
func withoutTrueWarnings(was, now report.Report) report.Report {
	now.Findings = slices.DeleteFunc(slices.Clone(now.Findings), func(f report.Finding) bool {
		throttled := f.Code == report.CPUQuotaThrottled || f.Code == report.CPUQuotaBurstThrottled
		return (f.Code == report.KubeletCheckpointInvalid && f.Confidence != report.Proven) || (throttled && bundletest.HasCode(was.Findings, report.CPUThrottleHistoryOnly))
	})
	return now
}
