package sweeps

import (
	"flag"
	"maps"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/pkg/workload/debugpod"
	"github.com/noderes/kubectl-noderes/test/cases"
)

const (
	root     = "../../../../../" // of the repository
	podsFile = "cluster/pods.json"
)

// recorded is a bundle of test/cases with every question that can be asked of it.
type recorded struct {
	name    string // as bundletest.ArchiveFiles takes it
	s       *snapshot.Snapshot
	reports map[string]report.Report
}

var onlyBundles = flag.String("bundles", "", "regexp of the recorded bundles to check, to repeat a failure of a sweep quickly")

var allRecorded = sync.OnceValue(func() []recorded { return openRecorded(cases.Bundles()) })

func openRecorded(names []string) (out []recorded) {
	selected := regexp.MustCompile(*onlyBundles)
	out = make([]recorded, len(names))
	inParallel(len(names), func(i int) {
		if !selected.MatchString(names[i]) {
			return
		}
		if s, err := bundletest.CaseSnapshot(names[i]); err == nil {
			out[i] = recorded{names[i], s, askAll(s)}
		}
	})
	return slices.DeleteFunc(out, func(recording recorded) bool { return recording.s == nil })
}

// inParallel calls do with 0 to n-1, on all CPUs.
func inParallel(n int, do func(i int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				do(i)
			}
		})
	}
	workers.Wait()
}

// askAll asks about the pods, nodes and pools of a snapshot. The keys are such as "pod/shop/web".
func askAll(s *snapshot.Snapshot) map[string]report.Report {
	const (
		mostPods  = 40
		mostNodes = 12
	)
	out := map[string]report.Report{}
	ask := func(key string, question func() (report.Report, error)) {
		if r, err := question(); err == nil && r.Answer != nil {
			out[key] = r
		}
	}
	o := diagnose.Options{Removal: diagnose.ReadRemoval(s, diagnose.Options{})}
	pods, _ := s.Pods()
	for _, p := range pods[:min(len(pods), mostPods)] {
		ask("pod/"+p.Namespace+"/"+p.Name, func() (report.Report, error) { return diagnose.Pod(s, p.Namespace, p.Name, o) })
	}
	pools, _ := diagnose.NodePools(s, o)
	for _, name := range pools {
		ask("nodepool/"+name, func() (report.Report, error) { return diagnose.NodePool(s, name, o) })
	}
	nodes := s.NodeNames()
	for _, name := range nodes[:min(len(nodes), mostNodes)] {
		ask("node/"+name, func() (report.Report, error) { return diagnose.Node(s, name, o) })
	}
	return out
}

func eachReport(t *testing.T, visit func(at string, r report.Report)) {
	t.Helper()
	atLeast(t, len(allRecorded()), 400, "bundles")
	for _, recording := range allRecorded() {
		for _, key := range slices.Sorted(maps.Keys(recording.reports)) {
			visit(recording.name+" "+key, recording.reports[key])
		}
	}
}

// snapshotOf opens files that a test has changed.
func snapshotOf(t *testing.T, files map[string]string) *snapshot.Snapshot {
	t.Helper()
	return (&bundletest.Bundle{T: t, Files: files}).Open()
}

func TestSweepEveryFixIsSafeToPaste(t *testing.T) {
	withEdits := 0
	eachReport(t, func(at string, r report.Report) {
		for _, f := range r.Findings {
			for _, remedy := range f.Remedies {
				withEdits += min(len(remedy.Edits), 1)
				switch {
				case remedy.Command != remedy.Steps.String():
					t.Errorf("%s: %s: a command without steps: %s", at, f.Code, remedy.Command)
				case len(remedy.Edits) > 0 && (remedy.Check == nil || remedy.Check.Outcome == report.Fails):
					t.Errorf("%s: %s: edits with the outcome %+v", at, f.Code, remedy.Check)
				case remedy.Check != nil && remedy.Check.Outcome == report.NotChecked && (remedy.Check.Reason == "" || remedy.Check.Detail == ""):
					t.Errorf("%s: %s: unchecked without a reason: %+v", at, f.Code, remedy.Check)
				case remedy.Steps.Runnable() && remedy.Steps.Effect() == change.Deletes && remedy.Cautions.String() == "":
					t.Errorf("%s: %s: deletes without a warning: %s", at, f.Code, remedy.Command)
				case len(remedy.Edits)+len(remedy.Settings) > 0 && remedy.Undo == nil:
					t.Errorf("%s: %s: edits without an undo: %s", at, f.Code, remedy.Summary)
				case strings.Contains(remedy.Command, "replace --force"):
					t.Errorf("%s: %s: %s", at, f.Code, remedy.Command)
				}
				for _, program := range programs(remedy.Steps) {
					if !slices.Contains([]string{"kubectl", "ssh", "talosctl", "kubeadm", "echo", "docker", "podman"}, program) { // the last two run the node
						t.Errorf("%s: %s: %s is not on every user's machine", at, f.Code, program)
					}
				}
			}
		}
	})
	if withEdits < 200 {
		t.Errorf("only %d fixes have edits", withEdits)
	}
}

func TestSweepEveryAnswerCanBeUndoneOrWarns(t *testing.T) {
	withCommand := 0
	eachReport(t, func(at string, r report.Report) {
		fix := r.Answer.Fix
		if fix == nil || (len(fix.Edits)+len(fix.Settings) == 0 && fix.Undo == nil) {
			return
		}
		switch u := fix.Undo; {
		case u == nil, u.Command == "" && len(u.Edits) == 0 && u.Irreversible == "" && u.Manual == "":
			t.Errorf("%s: no undo for %s", at, fix.Summary)
		case u.Irreversible != "" && len(fix.Cautions) == 0:
			t.Errorf("%s: irreversible without a warning: %s", at, u.Irreversible)
		case fix.Command == "" && fix.Values == nil && u.Command != "": // a rollback also undoes values that were upgraded by hand
			t.Errorf("%s: a command undoes a fix that has none: %s", at, u.Command)
		case strings.Contains(u.Command, mask.Masked):
			t.Errorf("%s: writes a masked value: %s", at, u.Command)
		case u.Command != "":
			withCommand++
		}
	})
	if withCommand < 100 {
		t.Errorf("only %d fixes have a command that undoes them", withCommand)
	}
}

func programs(steps change.Steps) (out []string) {
	for _, step := range steps {
		for _, argv := range step.Pipeline {
			out = append(out, argv[0])
		}
	}
	return out
}

func TestSweepAnswerIsOfTheLead(t *testing.T) {
	eachReport(t, func(at string, r report.Report) {
		if lead := r.Findings[r.LeadIndex()]; !lead.Lead || lead.Code != r.Answer.Code {
			t.Errorf("%s: the answer is %s, the lead %s", at, r.Answer.Code, lead.Code)
		}
	})
}

// For each pod whose answer is a warning, the scan has a row with that code.
func TestSweepScanListsWhatExplainWarnsAbout(t *testing.T) {
	t.Parallel()
	for _, recording := range allRecorded() {
		all, err := diagnose.Scan(recording.s, diagnose.Scope{Pods: &workload.Selection{}, Nodes: true}, diagnose.Options{})
		if err != nil {
			continue // a bundle without pods
		}
		for key, r := range recording.reports {
			lead := r.Findings[r.LeadIndex()]
			if r.Kind != report.PodReport || lead.Severity == report.Info || lead.Plays() == report.RoleUnknown {
				continue
			}
			if strings.HasPrefix(r.Metadata.Name, debugpod.NamePrefix) {
				continue // the scan leaves out the plugin's own pods
			}
			if lead.Code == report.ResizeInfeasible && !slices.Contains(recording.s.ReadNodes(), r.Metadata.Node) {
				continue // docs/limits.md: the pod is Ready, so the scan examines it only if it measures its node
			}
			if strings.HasPrefix(recording.name, "rollouts/scan-without-the-older-revision/") && lead.Code == report.PodUnschedulable {
				continue // the bundle is of a scan with a selector, which does not match that pod
			}
			// The pods on a node that is not ready share its row, and those that a pool keeps evicting share the pool's.
			// The remaining pods of a workload share the row of those that the kubelet evicted.
			if !bundletest.HasCode(all.Findings, lead.Code, report.NodeNotReady, diagnosis.CodeOfEvictedPods(lead)) && !(lead.Code == report.WorkloadEvicted && bundletest.HasCode(all.Findings, report.HighTurnover)) {
				t.Errorf("%s %s: scan has no row for %s", recording.name, key, lead.Code)
			}
		}
	}
}
