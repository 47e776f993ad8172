package sweeps

import (
	"errors"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/dryrun"
)

// An omission leaves evidence out of a bundle.
type omission struct {
	name     string
	patterns []string
	// unmeasured: a resource then has no measurement at all.
	unmeasured bool
}

const (
	cgroupFiles  = `nodes/[^/]+/(samples/\d+/)?root/(containers/[^/]+/)?sys/fs/cgroup`
	procFiles    = `nodes/[^/]+/(samples/\d+/)?root/proc/`
	otherSources = `nodes/[^/]+/(metrics-cadvisor\.txt|stats-summary\.json)|cluster/[^/]*metrics\.k8s\.io\.json|cluster/history`
)

var omissions = []omission{
	{"node files", []string{`nodes/[^/]+/(root|samples|kernel\.log|kubelet\.log|lscpu\.txt)`}, false},
	{"Karpenter's metrics and device files", []string{`cluster/karpenter-metrics\.txt`, `nodes/[^/]+/(podresources\.json|root/var/lib/kubelet/device-plugins)`}, false},
	{"command lines", []string{`nodes/[^/]+/(samples/\d+/)?root/(containers/[^/]+/)?proc/\d+/cmdline`}, false},
	{"all but API objects", []string{`nodes/[^/]+`, otherSources}, true},
	{"CPU measurements", []string{cgroupFiles + `/.*cpu(acct)?\.(stat|stat\.local|pressure|usage)`, procFiles + `(stat|loadavg|pressure/cpu)`, otherSources}, true},
	{"memory measurements", []string{cgroupFiles + `/.*memory\.(current|peak|stat|events|events\.local|pressure|usage_in_bytes|oom_control)`, procFiles + `(meminfo|vmstat|pressure/memory)`, otherSources}, true},
}

// An ablation is one question, answered with all of a bundle and with less.
type ablation struct {
	omission
	at          string
	whole, less report.Report
	// unreadChecks is computed at once, so that the snapshot need not be kept.
	unreadChecks []report.CheckName
}

var allAblations []ablation

// ablations applies each omission to each bundle that has such evidence, once for all tests.
func ablations(t *testing.T) []ablation {
	t.Helper()
	if allAblations != nil {
		return allAblations
	}
	bundles := swept()
	of := make([][]ablation, len(bundles))
	t.Run("ablate", func(t *testing.T) {
		for i, recording := range bundles {
			t.Run(recording.name, func(t *testing.T) {
				t.Parallel()
				of[i] = ablate(t, recording)
			})
		}
	})
	allAblations = slices.Concat(of...)
	return allAblations
}

func ablate(t *testing.T, recording recorded) (out []ablation) {
	t.Helper()
	files, err := bundletest.ArchiveFiles(recording.name)
	if err != nil {
		t.Fatal(err)
	}
	tried := []map[string]string{files}
	for _, o := range omissions {
		rest := without(t, files, o.patterns)
		if slices.ContainsFunc(tried, func(other map[string]string) bool { return sameNames(rest, other) }) {
			continue
		}
		if o.unmeasured {
			tried = append(tried, rest)
		}
		s := snapshotOf(t, rest)
		ask := asker(s)
		for _, key := range recording.keys() {
			if less, err := ask(key); err == nil {
				_, unread := checksWithoutInput(s, less)
				out = append(out, ablation{o, recording.name + " " + key + " without " + o.name, recording.reports[key], less, unread})
			}
		}
	}
	return out
}

func sameNames(a, b map[string]string) bool {
	return maps.EqualFunc(a, b, func(string, string) bool { return true })
}

func TestSweepMissingMeasurementGivesNoProvenAllClear(t *testing.T) {
	for _, a := range ablations(t) {
		was := a.whole.Answer
		now := a.less.Answer
		completed := now.Reason == "Completed" // its status proves that, and nothing is left to measure
		if now.Role != report.RoleHealthy || now.Confidence != report.Proven || completed {
			continue
		}
		hadProblem := was.Role != report.RoleUnknown && a.whole.Findings[a.whole.LeadIndex()].Severity != report.Info
		if hadProblem || (a.unmeasured && a.less.Kind != report.NodePoolReport) {
			t.Errorf("%s: proven %s; with it: %s %s", a.at, now.Code, was.Confidence, was.Code)
		}
	}
	atLeast(t, len(ablations(t)), 1000, "answers")
}

var changedValue = regexp.MustCompile(`=.*`)

// changedFields leaves out the values, because more evidence may give a better size.
func changedFields(remedy report.Remedy) string {
	return changedValue.ReplaceAllString(strings.Join(bundletest.Changes(remedy.Edits), "\n"), "")
}

// More evidence keeps a simulated cure. It may replace a fix that is only admissible, but for the same cause not by none.
func TestSweepMoreEvidenceKeepsACure(t *testing.T) {
	cures := 0
	changesSomething := func(remedy report.Remedy) bool { return len(remedy.Edits)+len(remedy.Settings) > 0 }
	for _, a := range ablations(t) {
		for _, f := range a.less.Findings {
			i := slices.IndexFunc(a.whole.Findings, func(finding report.Finding) bool {
				return finding.Code == f.Code && finding.Subject == f.Subject && finding.Key == f.Key
			})
			if i < 0 {
				continue // more evidence shows another problem, or none
			}
			whole := a.whole.Findings[i]
			for _, cure := range f.Remedies {
				kept := true
				// Only the lead has the first step of the pool's plan, and with prices another step comes first.
				ledByPlan := a.less.Kind == report.NodePoolReport && f.Lead && !whole.Lead && a.whole.Answer.Fix != nil && len(a.whole.Answer.Fix.Edits) > 0
				switch {
				case cure.Check == nil, !changesSomething(cure), ledByPlan:
					continue
				case f.Code.Group() == report.GroupShrinking && len(cure.Check.Frees) == 0: // lifts a blocker, which alone is no cure
					continue
				case cure.Check.Outcome == report.Clears:
					cures++
					kept = slices.ContainsFunc(whole.Remedies, func(remedy report.Remedy) bool { return changedFields(remedy) == changedFields(cure) })
				case cure.Check.Outcome == report.Admissible && f.Reason == whole.Reason:
					cures++
					kept = slices.ContainsFunc(whole.Remedies, changesSomething)
				}
				if !kept {
					t.Errorf("%s: %s: only then is there the fix (%s) %q", a.at, f.Code, cure.Check.Outcome, bundletest.Changes(cure.Edits))
				}
			}
		}
	}
	atLeast(t, cures, 50, "checked fixes")
}

// statedCause is the reason of an answer that says why a memory limit is full, "" if it says no more than that it is.
func statedCause(a *report.Answer) report.Reason {
	vague := []report.Reason{"ContainerLimit", "PodLimit"}
	if a.Code.Group() != report.GroupMemory || a.CauseConfidence == "" || a.CauseConfidence == report.Possible || slices.Contains(vague, a.Reason) {
		return ""
	}
	return a.Reason
}

// tunesProgram reports whether a fix leaves the memory limit as it is, and bets on a setting of the program instead.
func tunesProgram(fix *report.Fix) bool {
	if fix == nil {
		return false
	}
	changes := strings.Join(bundletest.Changes(fix.Edits), "\n")
	return !strings.Contains(changes, "limits.memory") && (len(fix.Settings) > 0 || strings.Contains(changes, "env"))
}

// With less evidence, the cause of a full memory limit may get vaguer, but not different, and its fix may not get bolder.
func TestSweepLessEvidenceGivesNoOtherCauseOrBolderFix(t *testing.T) {
	compared := 0
	for _, a := range ablations(t) {
		was := a.whole.Answer
		now := a.less.Answer
		if a.less.Kind != report.PodReport || was.Code.Group() != report.GroupMemory || now.Code.Group() != report.GroupMemory {
			continue
		}
		compared++
		before := statedCause(was)
		after := statedCause(now)
		vaguer := after == "" || (before == "JVMIgnoresLimit" && after == "HeapExceedsLimit") // the first says why the heap is too large
		if before != "" && before != after && !vaguer {
			t.Errorf("%s: the cause is %s (%s); with it: %s", a.at, after, now.CauseConfidence, before)
		}
		if tunesProgram(now.Fix) && !tunesProgram(was.Fix) {
			t.Errorf("%s: only then does the fix for %s change a setting: %v", a.at, now.Reason, now.Fix.Changes)
		}
	}
	atLeast(t, compared, 100, "answers about memory")
}

// inputWasRead reports whether a snapshot has the data that a check runs on.
func inputWasRead(s *snapshot.Snapshot, name report.CheckName) bool {
	var err error
	switch name {
	case report.CheckLimitRanges:
		_, err = s.LimitRanges()
	case report.CheckResourceQuotas:
		_, err = s.ResourceQuotas()
	case report.CheckAPIServer, report.CheckAdmissionPolicies:
		_, err := s.File(dryrun.File)
		return err == nil
	case report.CheckScheduler:
		_, err = s.Nodes()
	case report.CheckKubeletManagers:
		return slices.ContainsFunc(s.NodeNames(), func(node string) bool {
			_, err := s.Node(node).File("configz.json")
			return err == nil
		})
	default:
		return false
	}
	return err == nil || errors.Is(err, fs.ErrNotExist) // known not to exist
}

// checksWithoutInput lists the checks that a report claims although their data was not read.
func checksWithoutInput(s *snapshot.Snapshot, r report.Report) (claimed int, unread []report.CheckName) {
	for _, f := range r.Findings {
		for _, remedy := range f.Remedies {
			if remedy.Check == nil {
				continue
			}
			claimed += len(remedy.Check.Passed)
			for _, name := range remedy.Check.Passed {
				if !inputWasRead(s, name) {
					unread = append(unread, name)
				}
			}
		}
	}
	return claimed, unread
}

func TestSweepChecksRanOnDataThatWasRead(t *testing.T) {
	checks := 0
	sweepReports(func(at string, recording recorded, r report.Report) {
		claimed, unread := checksWithoutInput(recording.s, r)
		checks += claimed
		if len(unread) > 0 {
			t.Errorf("%s: passed %q without their data", at, unread)
		}
	})
	for _, a := range ablations(t) {
		if len(a.unreadChecks) > 0 {
			t.Errorf("%s: passed %q without their data", a.at, a.unreadChecks)
		}
	}
	atLeast(t, checks, 100, "passed checks")
}
