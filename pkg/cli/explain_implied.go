package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxImpliedNodes is the most nodes that are explained if none is named.
const maxImpliedNodes = 5

// impliedArgs chooses the subjects of explain if the user gives an input and names no object. No arguments mean the pods and manifests.
// They are chosen unless only nodes or pools have a problem, or the input is about pools.
func (o *ExplainPodOptions) impliedArgs(cmd *cobra.Command) ([]string, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	s, err := o.load()
	if err != nil {
		return nil, err
	}
	defer o.printInputNotes()
	o.subjectImplied = true
	// A missing list is treated as empty.
	pods, _ := s.Pods()
	templates, _ := s.Templates()
	pools, _ := diagnose.NodePools(s, diagnose.Options{})
	hasPods := len(pods)+len(templates) > 0
	asksAboutPods := o.namespaceFlag != "" || o.container != "" || cmd.Flags().Changed("wait")
	if hasPods && asksAboutPods {
		return nil, nil
	}
	found := o.problemsIn(s)
	scanHint := "run: " + o.commandOnSameSource("scan")
	onlyPodsMatter := hasPods && !found.ofNodes && len(pools) == 0
	switch {
	case found.ofPods, onlyPodsMatter:
		o.showsUnreadFiles = !o.forPrograms()
		if found.ofNodes {
			o.summary.Notes = append(o.summary.Notes, "to see the problems of the nodes too, "+scanHint)
		}
		return nil, nil
	case len(pools) > 0 && (!found.hasFaultyNode || !hasPods):
		return withType(kindNodePool, pools), nil
	}
	nodes := found.nodes
	if all := s.NodeNames(); len(nodes) == 0 || len(all) <= maxImpliedNodes { // a row names only one of the nodes that share its cause
		others := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(found.nodes, name) })
		nodes = append(nodes, others...)
	}
	if len(nodes) == 0 {
		return nil, errNothingToExplain(s)
	}
	nodes = nodes[:min(len(nodes), maxImpliedNodes)]
	if len(nodes) < len(s.NodeNames()) {
		o.summary.Notes = append(o.summary.Notes, "to check all nodes, "+scanHint)
	}
	return withType(kindNode, nodes), nil
}

// inputProblems says what the rows of an input's scan are about.
type inputProblems struct {
	ofPods, ofNodes bool
	// hasFaultyNode is set if a node has a problem that is not about scale-down.
	hasFaultyNode bool
	// nodes are those that are the subject of a row, worst first.
	nodes []string
}

func (o *ExplainPodOptions) problemsIn(s *snapshot.Snapshot) (found inputProblems) {
	scanned, err := diagnose.Scan(s, diagnose.Scope{Pods: &workload.Selection{}, Nodes: true}, diagnose.Options{At: o.at})
	if err != nil { // the pods are unreadable, which explain reports
		return inputProblems{ofPods: true}
	}
	for _, row := range scanned.Scan.Rows {
		isOfNode := row.Subject.Kind == "Node"
		isOfScaleDown := row.Code.Group() == report.GroupShrinking
		if !isOfNode && !isOfScaleDown {
			found.ofPods = true
			continue
		}
		found.ofNodes = true
		found.hasFaultyNode = found.hasFaultyNode || !isOfScaleDown
		if isOfNode && row.Subject.Name != "" && !slices.Contains(found.nodes, row.Subject.Name) {
			found.nodes = append(found.nodes, row.Subject.Name)
		}
	}
	return found
}

// withType turns names into TYPE/NAME arguments.
func withType(kind resourceType, names []string) (args []string) {
	for _, name := range names {
		args = append(args, string(kind)+"/"+name)
	}
	return args
}
