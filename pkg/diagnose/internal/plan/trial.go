package plan

import (
	"errors"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// ErrTooManyTrials means that the command has already tried as many fixes as the planner allows.
var ErrTooManyTrials = errors.New("too many trials")

// Trial is the simulation of a fix that a rule proposes, as opposed to one that the search finds.
type Trial struct {
	// Cluster has the fix applied, so that the rules can run on it. Its forecast is computed on first use, because the rules alone
	// can judge many fixes.
	Cluster *scaledown.Cluster
	planner *Planner
	timings map[string]Timing // by node
}

// Try applies the edits of a fix to a copy of the cluster. The edits must only remove blockers. Many nodes have the same fix, so equal
// edits share one trial.
func (p *Planner) Try(edits []change.Edit) (*Trial, error) {
	key := editsKey(edits)
	if trial := p.trials[key]; trial != nil {
		return trial, nil
	}
	if len(p.trials) >= p.passLimit() {
		return nil, ErrTooManyTrials
	}
	edited, err := scaledown.AfterFix(p.cluster, edits, func(overlay scaledown.Overlay) *scaledown.Settlement {
		p.prepare()
		from := p.present
		if overlay.IsAfterTimers() {
			from = p.baseline
		}
		return p.forecastAfter(from, editedCluster{overlay}).Settlement
	})
	if err != nil {
		return nil, err
	}
	p.trials[key] = &Trial{Cluster: edited, planner: p, timings: map[string]Timing{}}
	return p.trials[key], nil
}

// Effect returns the nodes that the fix frees, and what it saves once the running timers have elapsed.
func (t *Trial) Effect() scaledown.Effect {
	unedited := t.planner.cluster
	return scaledown.Judge(unedited, unedited.SettlementAfterTimers(), t.Cluster.SettlementAfterTimers())
}

// HasDoubts reports whether the forecast with the fix may be inaccurate.
func (t *Trial) HasDoubts() bool { return len(t.Cluster.SettlementAfterTimers().Doubts) > 0 }

// Opening returns the timing of a fix that frees no node: the start of a later budget window that it opens, if any.
func (t *Trial) Opening() Timing {
	return Timing{}.notBefore(scaledown.BaseOverlay(t.Cluster).Starts())
}

// Timing returns when the fix frees a node, or the nodes of its effect if node is "".
func (t *Trial) Timing(node string) Timing {
	timing, known := t.timings[node]
	if !known {
		t.planner.prepare()
		timing = t.planner.timingOf(editedCluster{scaledown.OverlayOf(t.Cluster)}, t.Effect(), node).notBefore(t.Opening().Starts)
		t.timings[node] = timing
	}
	return timing
}
