package scaledowntest

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// recordedCluster is a generated cluster, and what the real Cluster Autoscaler did with it (docs/development/measurements.md).
type recordedCluster struct {
	ID string
	// Files are those of a bundle.
	Files map[string]string
	// Nodes has the autoscaler's reasons for keeping each node as its only candidate; none if it removes the node.
	Nodes map[string][]string
	// Groups has the size of each node group now, and the least and the most at which it came to rest.
	Groups map[string]struct{ Now, Least, Most int }
}

var codesOfReason = map[string][]report.Code{
	"NotUnderutilized":             {report.CANotUnderutilized},
	"NodeGroupMinSizeReached":      {report.CAMinSize},
	"MinimalResourceLimitExceeded": {report.CAMinSize},
	"NotAutoscaled":                {report.NotManaged},
	"ScaleDownDisabledAnnotation":  {report.CAScaleDownDisabled},
	"NotReplicated":                {report.CAPodWithoutController},
	"LocalStorageRequested":        {report.CALocalStorage},
	"NotSafeToEvictAnnotation":     {report.CAPodNotSafeToEvict},
	"BlockedByOnCompletionPod":     {report.CAPodNotSafeToEvict},
	"UnmovableKubeSystemPod":       {report.CASystemPodWithoutPDB},
	"NotEnoughPdb":                 {report.PDBBlocks},
	"DrainFailed":                  {report.PDBBlocks, report.SeveralPDBs},
	"NoPlaceToMovePods":            {report.PodsFitNowhere, report.AntiAffinityFloor, report.TopologySpreadFloor, report.VolumeZone},
}

func TestAgainstRecordedAutoscaler(t *testing.T) {
	data, err := os.ReadFile("testdata/autoscaler.json.gz")
	if err != nil {
		t.Fatal(err)
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	var clusters []recordedCluster
	if err := json.NewDecoder(unpacked).Decode(&clusters); err != nil || len(clusters) == 0 {
		t.Fatalf("%d clusters: %v", len(clusters), err)
	}
	for _, c := range clusters {
		t.Run(c.ID, func(t *testing.T) {
			files := fstest.MapFS{}
			for name, text := range c.Files {
				files[name] = &fstest.MapFile{Data: []byte(text)}
			}
			s, err := snapshot.FromFS(files)
			if err != nil {
				t.Fatal(err)
			}
			o := diagnose.Options{Removal: diagnose.ReadRemoval(s, diagnose.Options{})}
			for _, name := range slices.Sorted(maps.Keys(c.Nodes)) {
				r, err := diagnose.Node(s, name, o)
				if err != nil {
					t.Fatal(err)
				}
				checkRecordedNode(t, r, c.Nodes[name])
			}
			c.checkForecasts(t, s, o)
		})
	}
}

func checkRecordedNode(t *testing.T, r report.Report, reasons []string) {
	t.Helper()
	name := r.Metadata.Name
	a := r.Answer
	v := r.Consolidation
	if removed := v != nil && v.Verdict == report.FateDeleted; removed != (len(reasons) == 0) {
		t.Errorf("%s: verdict %+v; the autoscaler's reasons are %v", name, v, reasons)
	}
	found := slices.ContainsFunc(reasons, func(reason string) bool {
		return slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return slices.Contains(codesOfReason[reason], f.Code) })
	})
	if len(reasons) > 0 && !found {
		t.Errorf("%s: %v, want a finding for %v", name, spelled(r.Findings), reasons)
	}
	switch {
	case v == nil, a.Code.Group() != report.GroupShrinking:
		return
	case len(reasons) == 0 && a.State != "can go":
		t.Errorf("%s is removed, but the answer is %s %q", name, a.Code, a.State)
	case v.Unblocked == report.FateNeeded && !a.Code.Has(report.Need) && !slices.Contains(fixCheck(r).Frees, name):
		t.Errorf("%s is needed regardless, but %s leads", name, a.Code)
	case a.Fix != nil && len(a.Fix.Edits) > 0 && len(a.Fix.Check.Frees) == 0:
		t.Errorf("%s: the fix of %s has edits and frees nothing: %+v", name, a.Code, a.Fix.Check)
	}
}

// checkForecasts wants a group at rest exactly, and one that shrinks within one node, from plan and from the group's own report.
func (c recordedCluster) checkForecasts(t *testing.T, s *snapshot.Snapshot, o diagnose.Options) {
	t.Helper()
	planned, err := diagnose.Plan(s, diagnose.PlanOptions{}, o)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range c.Groups {
		i := slices.IndexFunc(planned.Plan.Pools, func(p report.PlanPool) bool { return p.Name == name })
		if i < 0 {
			t.Fatalf("the plan has no group %s", name)
		}
		pool := planned.Plan.Pools[i]
		slack := min(1, want.Now-want.Least)
		if got := pool.Settled.Nodes; pool.Now.Nodes != want.Now || got < want.Least-slack || got > want.Most+slack {
			t.Errorf("%s: from %d to %d nodes, want %+v", name, pool.Now.Nodes, got, want)
		}
		if want.Now == 0 {
			continue
		}
		r, err := diagnose.NodePool(s, name, o)
		if err != nil || r.Pool == nil || r.Pool.Settled == nil || r.Pool.Settled.Nodes != pool.Settled.Nodes {
			t.Errorf("%s: explain has %+v (%v), and plan %d nodes", name, r.Pool, err, pool.Settled.Nodes)
		} else if shrinks := want.Now - pool.Settled.Nodes; shrinks > 0 && r.Answer.State != "can go" && !outranks(r, shrinks) {
			t.Errorf("%s shrinks by %d, but the answer is %s %q, whose fix frees %v", name, shrinks, r.Answer.Code, r.Answer.State, fixCheck(r).Frees)
		}
	}
}

// outranks reports whether an answer matters more than the removal of some nodes: its fix frees more, or any if it is a warning.
func outranks(r report.Report, removed int) bool {
	freed := len(fixCheck(r).Frees)
	return freed > removed || (freed > 0 && r.Findings[slices.IndexFunc(r.Findings, func(f report.Finding) bool { return f.Lead })].Severity != report.Info)
}
