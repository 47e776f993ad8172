package main

import (
	"slices"
	"testing"
)

func TestLoopFaults(t *testing.T) {
	for want, edit := range map[string]func(*report){
		"":                                    func(*report) {},
		"running: not the cause of its truth": func(r *report) { r.Answer.Reason = "ManyWorkers" },
		"running: another cause":              func(r *report) { r.Answer.Reason = "CacheExceedsLimit" },
		"running: no fix":                     func(r *report) { r.Answer.Fix.Settings = nil },
		"running: another fix":                func(r *report) { r.Answer.Fix.Settings = []setting{{Name: "-Xmx", Value: "64m"}} },
		"running: no whole run was recorded on the node": func(r *report) { r.Run.Reason = "" },
		"running: the peak differs from the kernel's":    func(r *report) { r.Run.PeakBytes = 89 },
	} {
		var good report
		good.Answer.Reason = "HeapExceedsLimit"
		good.Answer.Fix.Settings = []setting{{Name: "-Xmx", Value: "112m"}}
		good.Run = recordedRun{Source: "node", Reason: "OOMKilled", PeakBytes: 91}
		r := loopResult{cause: pool, answers: [...]report{good, good}, peak: 100}
		edit(&r.answers[1])
		if got := r.faults(); !slices.Equal(got, slices.DeleteFunc([]string{want}, func(s string) bool { return s == "" })) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
