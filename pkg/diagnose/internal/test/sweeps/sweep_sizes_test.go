package sweeps

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/cases"
)

const historyDays = 14

// A bundle without a history gets one in which CPU requests are too high and memory requests too low, so that raises meet their checks.
func TestSweepPlanOffersOnlyEditsOfTheReview(t *testing.T) {
	selected := regexp.MustCompile(*onlyBundles)
	names := slices.DeleteFunc(slices.Clone(cases.Bundles()), func(name string) bool { return !selected.MatchString(name) })
	var compared atomic.Int64
	inParallel(len(names), func(i int) {
		s := withHistory(t, names[i])
		if s == nil {
			return
		}
		planned, err := diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})
		if err != nil { // the cluster has no autoscaler
			return
		}
		edits := resizesOf(planned.Plan)
		if len(edits) == 0 {
			return
		}
		reviewed, err := diagnose.Review(s, diagnose.ReviewOptions{Since: historyDays * 24 * time.Hour}, diagnose.Options{})
		if err != nil {
			t.Errorf("%s: %v", names[i], err)
		}
		for _, edit := range edits {
			compared.Add(1)
			isSame := func(other change.Edit) bool {
				return other.Object == edit.Object && slices.Equal(other.Patch, edit.Patch)
			}
			if !slices.ContainsFunc(reviewed.Review.Fixes, func(fix report.ReviewFix) bool { return slices.ContainsFunc(fix.Remedy.Edits, isSame) }) {
				t.Errorf("%s: the review does not offer %s for %s", names[i], edit.Patch, edit.Object)
			}
		}
	})
	atLeast(t, int(compared.Load()), 10, "edits of requests")
}

// resizesOf returns the edits by which a plan changes requests.
func resizesOf(plan *report.Plan) (edits []change.Edit) {
	for _, step := range plan.Steps {
		for _, edit := range step.Edits {
			if edit.RollsOut() && edit.Reaches("requests") {
				edits = append(edits, edit)
			}
		}
	}
	return edits
}

// withHistory opens a bundle with a history of its workloads, and with the lists that a size needs. It is nil without workloads or nodes.
func withHistory(t *testing.T, name string) *snapshot.Snapshot {
	s, err := bundletest.CaseSnapshot(name)
	if err != nil || len(s.NodeNames()) == 0 || len(facts.ReadWorkloads(s)) == 0 {
		return nil
	}
	files, _ := bundletest.ArchiveFiles(name) // the snapshot has read them
	if files[usage.File] != "" {
		return s
	}
	now, _ := s.Now()
	history := usage.History{From: now.AddDate(0, 0, -historyDays), Until: now, StepSeconds: 24 * 3600}
	for object, stored := range facts.ReadWorkloads(s) {
		if stored.Spec == nil {
			continue
		}
		record := usage.Workload{Kind: object.Kind, Namespace: object.Namespace, Name: object.Name}
		for _, container := range stored.Spec.Containers {
			milliCPU := int32(container.Resources.Requests.Cpu().MilliValue()/10) + 1
			mebibytes := int32(container.Resources.Requests.Memory().Value()>>20)*5/4 + 1
			record.Containers = append(record.Containers, usage.Container{Name: container.Name, MilliCPUP99: &milliCPU,
				MilliCPU: slices.Repeat(usage.Steps{milliCPU}, historyDays), MemoryMiB: slices.Repeat(usage.Steps{mebibytes}, historyDays)})
		}
		history.Workloads = append(history.Workloads, record)
	}
	data, err := json.Marshal(history)
	if err != nil {
		t.Error(err)
	}
	completed := map[string]string{usage.File: string(data)}
	for _, resource := range []string{"horizontalpodautoscalers", "limitranges", "resourcequotas"} {
		completed["cluster/"+resource+".json"] = `{"items": []}`
	}
	maps.Copy(completed, files)
	return snapshotOf(t, completed)
}
