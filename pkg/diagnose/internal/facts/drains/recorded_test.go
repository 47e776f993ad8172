package drains_test

import (
	"compress/gzip"
	"encoding/json"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// recording is a generated cluster on Kubernetes 1.34, which kubectl drained three times. Only the kubelets were stand-ins.
type recording struct {
	ID, Theme string
	// Verdict is "varies" if some order of the scheduler would change it.
	Verdict string
	Drain   []string
	// Culprits are the workloads that are harmed in every order, and Suspects those that are in some.
	Culprits, Suspects []string
	CapturedAt         time.Time
	Cluster            map[string][]json.RawMessage
}

func require(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func snapshotOf(t *testing.T, lists map[string][]json.RawMessage, at time.Time) *snapshot.Snapshot {
	t.Helper()
	builder := snapshot.NewBuilder()
	for resource, items := range lists {
		data, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": items})
		require(t, err)
		require(t, builder.Add("cluster/"+resource+".json", data))
	}
	s, err := builder.Build(snapshot.Manifest{FormatVersion: 1, CapturedAt: at})
	require(t, err)
	return s
}

func readRecordings[T any](t *testing.T, name string, count int) (all []T) {
	t.Helper()
	file, err := os.Open("testdata/" + name + ".jsonl.gz")
	require(t, err)
	defer func() { require(t, file.Close()) }()
	unpacked, err := gzip.NewReader(file)
	require(t, err)
	for decoder := json.NewDecoder(unpacked); decoder.More(); {
		var next T
		require(t, decoder.Decode(&next))
		all = append(all, next)
	}
	if len(all) != count {
		t.Fatalf("%d recordings, want %d", len(all), count)
	}
	return all
}

func TestRecordedDrains(t *testing.T) {
	for _, recorded := range readRecordings[recording](t, "recorded", 80) {
		if recorded.Verdict == "varies" {
			continue
		}
		t.Run(recorded.ID+"-"+recorded.Theme, func(t *testing.T) {
			// The cluster was at rest. An hour later, no unready pod looks as if it were starting.
			s := snapshotOf(t, recorded.Cluster, recorded.CapturedAt.Add(time.Hour))
			checkRecording(t, recorded, drains.Of(s).Simulate(drains.Request{Nodes: recorded.Drain}))
		})
	}
}

func checkRecording(t *testing.T, recorded recording, result drains.Result) {
	t.Helper()
	var harmed []string
	for _, pod := range result.With(report.DrainBlocked, report.DrainPending, report.DrainLost) {
		harmed = append(harmed, pod.Workload.Name)
	}
	if isHarmful := recorded.Verdict == "harmful"; isHarmful != (len(harmed) > 0) || result.Has(report.DrainUnknown) || result.DependsOnOrder {
		t.Fatalf("the drain was %s; got %s, with harm to %v", recorded.Verdict, result.Outcome(), harmed)
	}
	for _, culprit := range recorded.Culprits {
		if !slices.Contains(harmed, culprit) {
			t.Errorf("%s was harmed; got %v", culprit, harmed)
		}
	}
	isSuspect := func(name string) bool { return slices.Contains(recorded.Suspects, name) }
	if len(harmed) > 0 && !slices.ContainsFunc(harmed, isSuspect) {
		t.Errorf("got %v, want one of %v", harmed, recorded.Suspects)
	}
}
