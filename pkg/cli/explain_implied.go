package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxImpliedNodes is the most nodes that are explained if none is named.
const maxImpliedNodes = 5

// impliedArgs chooses the subjects of explain if the user gives an input and names no object. No arguments mean the pods and manifests.
// They are chosen unless only nodes or pools have a problem, theirs is worse than that of any manifest, or the input is about pools.
func (o *ExplainPodOptions) impliedArgs(cmd *cobra.Command) ([]string, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	o.pasted.asked = o.askedContainers()
	s, err := o.load()
	if err != nil {
		return nil, err
	}
	defer o.printInputNotes()
	// A missing list is treated as empty.
	pods, _ := s.Pods()
	templates, _ := s.Templates()
	pools, _ := diagnose.NodePools(s, diagnose.Options{})
	hasPods := len(pods)+len(templates) > 0
	if note := unrenderedPoolsNote(s); note != "" && (hasPods || len(pools)+len(s.NodeNames()) > 0) { // otherwise the error says it
		o.summary.Notes = append(o.summary.Notes, note)
	}
	asksAboutPods := o.namespaceFlag != "" || o.container != "" || cmd.Flags().Changed("wait")
	if hasPods && asksAboutPods {
		return nil, nil
	}
	found := o.problemsIn(s)
	found.ofNodes = found.ofNodes && len(s.NodeNames())+len(pools) > 0 // the error of a drain names only a pod
	scanHint := "run: " + o.commandOnSameSource("scan")
	onlyPodsMatter := hasPods && !found.ofNodes && len(pools) == 0
	if found.podsLead() || onlyPodsMatter {
		o.showsUnreadFiles = !o.forPrograms()
		if len(pools) > 0 && len(s.NodeNames()) == 0 {
			o.noteUnexplained(formatCount(len(pools), "NodePool"), "nodepools")
		} else if found.ofNodes {
			o.summary.Notes = append(o.summary.Notes, "to see the problems of the nodes too, "+scanHint)
		}
		return nil, nil
	}
	if found.manifests > 0 {
		o.noteUnexplained(formatCount(found.manifests, "workload"), "pods")
	}
	if len(pools) > 0 && (!found.hasFaultyNode || !hasPods) {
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

// noteUnexplained names the part of the input that the answer leaves out, because one output has one kind of report.
func (o *ExplainPodOptions) noteUnexplained(what, resource string) {
	o.summary.Notes = append(o.summary.Notes, "to explain the input's "+what+" too, run: "+o.commandOnSameSource("explain", resource))
}

// inputProblems says what the rows of an input's scan are about.
type inputProblems struct {
	ofPods, ofManifests, ofNodes bool
	// manifestRank and nodeRank are the highest severities, as indexes of severityOrder.
	manifestRank, nodeRank int
	// manifests counts the workloads that exist only as manifests.
	manifests int
	// hasFaultyNode is set if a node has a problem that is not about scale-down.
	hasFaultyNode bool
	// nodes are those that are the subject of a row, worst first.
	nodes []string
}

var severityOrder = []report.Severity{report.Info, report.Warning, report.Critical}

// podsLead reports whether pods or manifests have the problem to explain. A manifest must not hide a worse problem from --fail-on.
func (p inputProblems) podsLead() bool {
	return p.ofPods || (p.ofManifests && p.manifestRank >= p.nodeRank)
}

func (o *ExplainPodOptions) problemsIn(s *snapshot.Snapshot) (found inputProblems) {
	scanned, err := diagnose.Scan(s, diagnose.Scope{Pods: &workload.Selection{}, Nodes: true}, diagnose.Options{At: o.at})
	if err != nil { // the pods are unreadable, which explain reports
		return inputProblems{ofPods: true}
	}
	found.manifests = scanned.Scan.Manifests
	for i, row := range scanned.Scan.Rows {
		if row.ExplainedBy != "" { // explain takes the node that shows the problem
			row.Subject = scanned.Findings[i].Subject
		}
		isOfNode := row.Subject.Kind == "Node" && !(row.Pods > 0 && o.knowsOnlyPodsOf(s, row.Subject.Name))
		isOfScaleDown := row.Code.Group() == report.GroupShrinking
		rank := slices.Index(severityOrder, row.Severity)
		if !isOfNode && !isOfScaleDown {
			if found.manifests > 0 && row.Pods == 0 {
				found.ofManifests = true
				found.manifestRank = max(found.manifestRank, rank)
			} else {
				found.ofPods = true
			}
			continue
		}
		found.nodeRank = max(found.nodeRank, rank)
		found.ofNodes = true
		found.hasFaultyNode = found.hasFaultyNode || !isOfScaleDown
		if isOfNode && row.Subject.Name != "" && !slices.Contains(found.nodes, row.Subject.Name) {
			found.nodes = append(found.nodes, row.Subject.Name)
		}
	}
	return found
}

// knowsOnlyPodsOf reports whether a node only joins the rows of several pods, because the input is a paste of those or does not name it.
func (o *ExplainPodOptions) knowsOnlyPodsOf(s *snapshot.Snapshot, node string) bool {
	if node == "" {
		return !slices.ContainsFunc(s.ReadNodes(), fragment.IsUnknown)
	}
	object, _ := s.NodeNamed(node) // a paste may have no list of nodes
	isPaste := o.summary.Layout != "" && !o.summary.IsDump()
	return isPaste && object == nil && !slices.Contains(s.ReadNodes(), node)
}

// withType turns names into TYPE/NAME arguments.
func withType(kind resourceType, names []string) (args []string) {
	for _, name := range names {
		args = append(args, string(kind)+"/"+name)
	}
	return args
}
