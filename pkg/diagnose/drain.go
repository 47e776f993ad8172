package diagnose

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/drain"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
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
	state.NoteIn(&gap.Log{}) // what the fixes of PDBs miss about scale-down is no gap of a drain
	findings, answer := withFinalizedFixes(s, state.explainer.DrainQuestion(asked, simulated)).Answer()
	return withFailedReads(s, report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.DrainReport,
		Metadata:   report.Metadata{Name: strings.Join(d.Nodes, ",") + asked.Selector},
		ObservedAt: metav1.NewTime(state.At),
		Answer:     answer,
		Findings:   check.Output(findings),
		Drain:      simulated.Drain,
		Gaps:       state.Gaps.List(),
	}), nil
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
		return nil, fmt.Errorf("a drain cannot be simulated without the nodes: %w", err)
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
