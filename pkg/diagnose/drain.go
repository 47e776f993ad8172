package diagnose

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/drain"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
)

// DrainOptions say which nodes to drain.
type DrainOptions struct {
	// Nodes are names. Without any, Selector chooses the nodes, and nil chooses all.
	Nodes    []string
	Selector labels.Selector
	// Each drains every node alone. Otherwise the nodes are cordoned together.
	Each bool
	// Accept are the outcomes that do not count for the severity.
	Accept []report.DrainOutcome
	// Progress is called before each drain of Each, and its error ends the simulation. It may be nil.
	Progress func(done, of int) error
}

// Drain simulates kubectl drain, and says what becomes of each pod. It needs no autoscaler. An unknown name is a *NotFoundError.
func Drain(s *snapshot.Snapshot, d DrainOptions, o Options) (report.Report, error) {
	nodes, err := d.nodesIn(s)
	if err != nil {
		return report.Report{}, err
	}
	state := o.scaleDownState(s, &gap.Log{})
	asked := drain.Simulation{Cluster: state.Cluster, Nodes: nodes, Accept: d.Accept}
	if len(d.Nodes) == 0 && d.Selector != nil {
		asked.Selector = d.Selector.String()
	}
	simulated, err := d.simulate(asked)
	if err != nil {
		return report.Report{}, err
	}
	simulated.Nodes = nodes
	header := report.Report{Kind: report.DrainReport, Metadata: report.Metadata{Name: strings.Join(d.Nodes, ",") + asked.Selector}}
	return drainReport(state, asked.Guard(), header, simulated, asked.Command()), nil
}

// drainReport completes the report of a drain or an upgrade. question is the command that asks for it.
func drainReport(state *Removal, guard scaledown.Guard, r report.Report, simulated drain.Simulated, question change.Steps) report.Report {
	state.NoteIn(&gap.Log{}) // what the fixes of PDBs miss about scale-down is no gap of a drain
	pipeline := state.explainer.DrainQuestion(simulated)
	pipeline.CheckFixes = func(findings []check.Finding) { finalizeFixesOf(state.Snap, guard, findings, question) } // the simulation has tried them
	findings, answer := pipeline.Answer()
	r.APIVersion = report.APIVersion
	r.ObservedAt = metav1.NewTime(state.At)
	r.Answer = answer
	r.Findings = check.Output(findings)
	r.Drain = simulated.Drain
	r.Upgrade = simulated.Upgrade
	r.Gaps = state.Gaps.List()
	return withFailedReads(state.Snap, r)
}

func (d DrainOptions) simulate(asked drain.Simulation) (drain.Simulated, error) {
	if !d.Each {
		return asked.Together(), nil
	}
	return asked.Each(func(done int) error {
		if d.Progress == nil {
			return nil
		}
		return d.Progress(done, len(asked.Nodes))
	})
}

// nodesIn returns the nodes to drain, in kubectl's order: as they were named, or else by name.
func (d DrainOptions) nodesIn(s *snapshot.Snapshot) (chosen []string, err error) {
	nodes, err := s.Nodes()
	if err != nil {
		return nil, noNodesError("a drain", err)
	}
	var known []string
	for i := range nodes {
		known = append(known, nodes[i].Name)
		if len(d.Nodes) == 0 && (d.Selector == nil || d.Selector.Matches(labels.Set(nodes[i].Labels))) {
			chosen = append(chosen, nodes[i].Name)
		}
	}
	slices.Sort(chosen)
	for _, name := range d.Nodes {
		if !slices.Contains(known, name) {
			return nil, &facts.NotFoundError{What: "node", Name: name, In: "what was read", Known: known}
		}
		if !slices.Contains(chosen, name) {
			chosen = append(chosen, name)
		}
	}
	if len(chosen) > 0 {
		return chosen, nil
	}
	if len(known) == 0 {
		return nil, errors.New("there is no node to drain")
	}
	return nil, fmt.Errorf("none of the %s matches the selector %q", check.Plural(len(known), "node"), d.Selector)
}

// noNodesError returns the error of a simulation whose nodes were not read.
func noNodesError(simulation string, err error) error {
	text := simulation + " cannot be simulated without the nodes"
	if snapshot.Reason(err) == snapshot.ReasonNotCollected {
		return fmt.Errorf("%w: %w", topic.Unsaved(text), snapshot.ErrNotCollected)
	}
	return fmt.Errorf("%s: %w", text, err)
}
