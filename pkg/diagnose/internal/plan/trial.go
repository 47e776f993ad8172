package plan

import (
	"errors"
	"time"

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
		return p.forecastAfter(p.baseline, editedCluster{overlay}).Settlement
	})
	if err != nil {
		return nil, err
	}
	p.trials[key] = &Trial{Cluster: edited, planner: p}
	return p.trials[key], nil
}

// Effect returns the nodes that the fix frees, and what it saves.
func (t *Trial) Effect() scaledown.Effect {
	unedited := t.planner.cluster
	return scaledown.Judge(unedited, unedited.Settlement(), t.Cluster.Settlement())
}

// HasDoubts reports whether the forecast with the fix may be inaccurate.
func (t *Trial) HasDoubts() bool { return len(t.Cluster.Settlement().Doubts) > 0 }

// Starts returns when the fix takes effect, if it opens a later budget window. Otherwise, it returns the zero time.
func (t *Trial) Starts() time.Time { return scaledown.BaseOverlay(t.Cluster).Starts() }
