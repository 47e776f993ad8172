package fixtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const (
	ofAKS      = "labels: {kubernetes.azure.com/managedby: aks},"
	ofOperator = "ownerReferences: [{apiVersion: example.com/v1, kind: Database, name: main, uid: main, controller: true}],"
)

// replicaObjects returns StatefulSet web with further metadata, its node, and the pods as web-0, web-1 and so on.
func replicaObjects(metadata string, pods ...exitedPod) []string {
	objects := []string{nodeWith(newKubelet), `{apiVersion: apps/v1, kind: StatefulSet, metadata: {` + metadata + ` name: web, namespace: shop, uid: set},
		spec: {selector: {matchLabels: {app: web}}, template: {spec: {containers: [{name: app, image: 'example.com/app:1', resources: ` + usual + `}]}}}}`}
	for i, pod := range pods {
		pod.name = fmt.Sprint("web-", i)
		pod.metadata += "labels: {app: web}, " + ownedBySet + ","
		objects = append(objects, pod.String())
	}
	return objects
}

func verdictsOf(t *testing.T, s *snapshot.Snapshot, replicas int) []report.Verdict {
	t.Helper()
	var reports []report.Report
	for i := range replicas {
		reports = append(reports, explainPod(t, s, fmt.Sprint("web-", i)))
	}
	return diagnose.Verdicts(reports)
}

func TestOneAnswerAndOneRowForOneCause(t *testing.T) {
	exited := func(code int, stopped bool) exitedPod {
		return exitedPod{reason: "Error", code: code, ran: time.Minute, since: time.Minute, stopped: stopped}
	}
	for name, c := range map[string]struct {
		metadata string
		pods     []exitedPod
		want     int
	}{
		"phases of one loop":       {"", []exitedPod{exited(1, true), exited(1, false)}, 1},
		"other exit codes":         {"", []exitedPod{exited(1, true), exited(2, false)}, 2},
		"exit codes after a probe": {"", []exitedPod{probed(137, 55*time.Second), probed(143, 55*time.Second)}, 1},
		"an add-on":                {ofAKS, []exitedPod{oomKilled(time.Second, time.Minute, true), oomKilled(time.Hour, time.Minute, false)}, 1},
	} {
		s := snapshotOf(t, replicaObjects(c.metadata, c.pods...)...)
		if got := verdictsOf(t, s, len(c.pods)); len(got) != c.want || len(got[0].Codes) == 0 {
			t.Errorf("%s: got the verdicts %+v, want %d", name, got, c.want)
		}
		r := scanOf(t, s)
		if len(r.Scan.Rows) != c.want || r.Scan.Rows[0].Code != r.Findings[0].Code {
			t.Errorf("%s: got the rows %+v, want %d", name, r.Scan.Rows, c.want)
		}
	}
}

func TestReplicasThatDoNotServeStandApart(t *testing.T) {
	ready := exitedPod{reason: "Completed", restarts: 1, since: time.Minute}
	unready := ready
	unready.unready = true
	terminating := ready
	terminating.metadata = "deletionTimestamp: " + ago(-time.Second) + ","
	if got := verdictsOf(t, snapshotOf(t, replicaObjects("", ready, unready, terminating, ready)...), 4); len(got) != 3 {
		t.Errorf("got %+v, want 3 verdicts", got)
	}
}

func TestAdviceInWordsNamesTheOwner(t *testing.T) {
	for metadata, owner := range map[string]string{ofAKS: "AKS", ofOperator: "Database main"} {
		unlimited := replicaObjects(metadata, oomKilled(time.Hour, time.Minute, false))
		for i := range unlimited {
			unlimited[i] = strings.ReplaceAll(unlimited[i], usual, "{}")
		}
		for _, objects := range [][]string{unlimited, replicaObjects(metadata, probed(143, 55*time.Second))} {
			answer := explainPod(t, snapshotOf(t, objects...), "web-0").Answer
			wantText(t, textOf(answer.Fix), []string{owner}, nil)
			if metadata == ofAKS && answer.Action != report.ActionNext {
				t.Errorf("%s of an add-on: got the action %s", answer.Code, answer.Action)
			}
		}
	}
}

func TestLongerRunOfAnotherReplicaIsShown(t *testing.T) {
	s := snapshotOf(t, replicaObjects("", oomKilled(2*time.Second, time.Minute, true), oomKilled(14*time.Hour, time.Minute, false))...)
	answer := explainPod(t, s, "web-0").Answer
	if !slices.ContainsFunc(answer.Figures, func(f report.Figure) bool { return f.Kind == report.FigureUptime && strings.Contains(f.Text, "14 h") }) {
		t.Errorf("got %+v", answer.Figures)
	}
}
