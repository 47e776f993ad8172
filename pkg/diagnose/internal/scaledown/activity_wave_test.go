package scaledown

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// An empty node has left without a replacement, and three young ones wait.
func TestWaveHasNoMoreNodesThanItsPool(t *testing.T) {
	now := time.Date(2026, 7, 14, 9, 0, 0, 0, time.UTC)
	drift := turnover.Disruption{Reason: turnover.Drifted, At: now}
	activity := Activity{Departures: []Departure{newDeparture(report.StageLeft, drift)}}
	for _, name := range []string{"a", "b", "c"} {
		claim := &karpenter.NodeClaim{Name: name, CreationTimestamp: metav1.NewTime(now.Add(-time.Minute))}
		activity.staying = append(activity.staying, &disruption.Node{NodeClaim: claim})
		activity.Departures = append(activity.Departures, newDeparture(report.StageQueued, drift))
	}
	if wave, found := activity.Wave(); !found || wave.Size != 4 || len(wave.Departures) != 4 {
		t.Errorf("got %d of %d nodes, found: %t", len(wave.Departures), wave.Size, found)
	}
}
