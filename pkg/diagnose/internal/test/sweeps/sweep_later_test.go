package sweeps

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Once its timers have run out, a cluster gets the same steps, savings and targets. The clock stands still and the timers are moved, so
// that budget windows, expiry and the ages of passing states stay as they are.
func TestSweepLater(t *testing.T) {
	t.Parallel()
	compared := 0
	for _, recording := range allRecorded() {
		cluster := diagnose.ReadRemoval(recording.s, diagnose.Options{}).Cluster
		if len(cluster.NodePools()) == 0 || len(cluster.Nodes) > scaledown.LargeCluster || hasRestartingTimer(cluster) {
			continue
		}
		const longAgo = 1000 * 24 * time.Hour
		later := promisesOf(withTimersStarted(t, recording.name, cluster.At.Add(-longAgo), 1))
		variants := map[string]*snapshot.Snapshot{
			"as recorded":                    recording.s,
			"after pod events on some nodes": withTimersStarted(t, recording.name, cluster.At.Add(-5*time.Second), 2),
		}
		for name, variant := range variants {
			if hasRestartingTimer(diagnose.ReadRemoval(variant, diagnose.Options{}).Cluster) {
				continue
			}
			now := promisesOf(variant)
			for question, want := range later {
				compared += min(len(want), 1)
				if got := now[question]; !slices.Equal(got, want) {
					t.Errorf("%s, %s: %s promises\n%q, and after the timers\n%q", recording.name, name, question, got, want)
				}
			}
		}
	}
	atLeast(t, compared, 100, "answers with a saving")
}

func hasRestartingTimer(cluster *scaledown.Cluster) bool {
	return slices.ContainsFunc(cluster.Nodes, func(node *disruption.Node) bool { return scaledown.BaseOverlay(cluster).ChurnOn(node) != nil })
}

// withTimersStarted returns a recording in which every nth NodeClaim had its last pod event at the given time.
func withTimersStarted(t *testing.T, bundle string, at time.Time, nth int) *snapshot.Snapshot {
	t.Helper()
	const claims = "cluster/nodeclaims.karpenter.sh.json"
	files, err := bundletest.ArchiveFiles(bundle)
	if err != nil {
		t.Fatal(err)
	}
	var list struct {
		APIVersion string           `json:"apiVersion"`
		Kind       string           `json:"kind"`
		Items      []map[string]any `json:"items"`
	}
	if json.Unmarshal([]byte(files[claims]), &list) != nil {
		return snapshotOf(t, files) // without NodeClaims, no timer is known
	}
	for i, claim := range list.Items {
		if status, isSet := claim["status"].(map[string]any); isSet && i%nth == 0 {
			status["lastPodEventTime"] = at.UTC().Format(time.RFC3339)
		}
	}
	text, err := json.Marshal(list)
	if err != nil {
		t.Fatal(err)
	}
	files = maps.Clone(files)
	files[claims] = string(text)
	return snapshotOf(t, files)
}

// promisesOf returns the edits, savings and targets that the plan and the answer of each NodePool promise, by question.
func promisesOf(s *snapshot.Snapshot) map[string][]string {
	promises := map[string][]string{}
	options := diagnose.Options{Removal: diagnose.ReadRemoval(s, diagnose.Options{})}
	if planned, err := diagnose.Plan(s, diagnose.PlanOptions{}, options); err == nil {
		promises["plan"] = nil
		for _, step := range planned.Plan.Steps {
			promises["plan"] = appendPromise(promises["plan"], step.Edits, step.Saves.HourlyCost, step.Verify)
		}
	}
	for _, pool := range options.Removal.NodePools() {
		explained, err := diagnose.NodePool(s, pool, options)
		if err != nil || explained.Answer == nil {
			continue
		}
		if explained.Answer.Code == report.ProbablyRemovable { // it announces removals, and leaves what follows them to the plan
			continue
		}
		promises[pool] = nil
		if fix := explained.Answer.Fix; explained.Answer.Action == report.ActionFix && promisesSaving(fix) {
			promises[pool] = appendPromise(nil, fix.Edits, fix.Check.HourlySaving, fix.Verify)
		}
	}
	return promises
}

func promisesSaving(fix *report.Fix) bool {
	return fix != nil && fix.Check != nil && len(fix.Check.Frees) > 0 && !fix.Check.ShrinksAnyway
}

// appendPromise leaves out a step that only shortens a timer, because it has no purpose once that has elapsed.
func appendPromise(promises []string, edits []change.Edit, hourlySaving *float64, verify string) []string {
	var patches []string
	for _, edit := range edits {
		patches = append(patches, edit.Object.String()+" "+string(edit.Patch))
	}
	if len(edits) == 1 && shortensTimer(edits[0]) {
		return promises
	}
	target, _, _ := strings.Cut(verify, " --for")
	return append(promises, fmt.Sprintf("%s saves $%.0f; %s", patches, ptr.Deref(hourlySaving, 0)*report.HoursPerMonth, target))
}

// shortensTimer reports whether an edit sets consolidateAfter to another value than the one that replaces Never.
func shortensTimer(edit change.Edit) bool {
	patch := string(edit.Patch)
	return strings.Contains(patch, "consolidateAfter") && !strings.Contains(patch, `"5m"`)
}
