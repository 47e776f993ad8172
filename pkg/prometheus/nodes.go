package prometheus

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// NodesIndexFile lists the queries for the history of the nodes from which pods were removed.
const NodesIndexFile = Folder + "/nodes/queries.json"

// Names of the series about nodes.
const (
	NodeInfo        = "kube_node_info"
	NodeTaint       = "kube_node_spec_taint"
	ClaimsDisrupted = claimsDisrupted
)

// NodeQueries returns the queries for the lifetime and taints of the nodes, and for Karpenter's disruption reasons. If pods is set, it adds
// a query for the pods that ran on them.
func NodeQueries(w Window, nodes []string, pods bool, match []string) (out []Query) {
	names := []string{NodeInfo, NodeTaint}
	if pods {
		names = append(names, PodInfo)
	}
	named := Subject{Match: append([]string{"node=~" + strconv.Quote(Named(nodes...))}, match...)}
	for _, name := range names {
		out = append(out, Metric{Name: name}.Queries(named, Labels{}, w, "")...)
	}
	return append(out, Metric{Name: claimsDisrupted}.Queries(Subject{Match: match}, Labels{}, w, "")...)
}

// Nodes is the history of some nodes.
type Nodes struct {
	Window
	// Last has the last sample of each node.
	Last   map[string]time.Time
	Taints map[string][]Tainted
	// Disruptions are the increases of Karpenter's counter, which names no node.
	Disruptions []Disrupted
	Stays       []Stay
}

// Tainted is the time for which a node had a taint, by the first and last sample.
type Tainted struct {
	Key, Value  string
	First, Last time.Time
}

// Disrupted is a sample at which Karpenter had counted more disruptions for a reason.
type Disrupted struct {
	At     time.Time
	Reason string
}

// ReadNodes parses the node history that is stored in a bundle. Its arguments are those of [Read].
func ReadNodes(file func(string) ([]byte, error), since time.Duration, until time.Time) (*Nodes, error) {
	w, all, err := readController(file, NodesIndexFile, "node", since, until)
	if err != nil {
		return nil, err
	}
	n := &Nodes{Window: w, Last: map[string]time.Time{}, Taints: map[string][]Tainted{}}
	for _, s := range all {
		s.Points = slices.DeleteFunc(s.Points, func(p Point) bool { return p.At().Before(w.From) || p.At().After(w.Until) })
		if len(s.Points) > 0 {
			n.addSeries(s)
		}
	}
	n.Stays = mergeStays(n.Stays)
	return n, nil
}

// addSeries records one series: the last sample of a node, the periods of a taint, the time that a pod ran on a node, or Karpenter's
// disruptions.
func (n *Nodes) addSeries(s Series) {
	label := func(name string) string { return cmp.Or(s.Labels["exported_"+name], s.Labels[name]) }
	node := s.Labels["node"]
	first := s.Points[0].At()
	last := s.Points[len(s.Points)-1].At()
	switch s.Labels["__name__"] {
	case NodeInfo:
		if last.After(n.Last[node]) {
			n.Last[node] = last
		}
	case NodeTaint:
		n.addTaintPeriods(node, s)
	case PodInfo:
		n.Stays = append(n.Stays, Stay{Pod: types.NamespacedName{Namespace: label("namespace"), Name: label("pod")}, UID: types.UID(s.Labels["uid"]), Node: node,
			OwnerKind: s.Labels["created_by_kind"], OwnerName: s.Labels["created_by_name"], First: first, Last: last})
	case claimsDisrupted:
		n.addDisruptions(s)
	}
}

// addTaintPeriods records the periods in which a node had the taint of a series.
func (n *Nodes) addTaintPeriods(node string, s Series) {
	for i, p := range s.Points {
		if i == 0 || p.At().Sub(s.Points[i-1].At()) > 2*n.Step { // after a pause, the taint was removed and added again
			n.Taints[node] = append(n.Taints[node], Tainted{Key: s.Labels["key"], Value: s.Labels["value"], First: p.At()})
		}
		n.Taints[node][len(n.Taints[node])-1].Last = p.At()
	}
}

// addDisruptions records each sample at which Karpenter's disruption counter increased.
func (n *Nodes) addDisruptions(s Series) {
	before := s.Points[0].Value
	if s.Points[0].At().Sub(n.From) > n.Step { // Karpenter starts a series with its first disruption
		before = 0
	}
	for _, p := range s.Points {
		if p.Value > before {
			n.Disruptions = append(n.Disruptions, Disrupted{p.At(), s.Labels["reason"]})
		}
		before = p.Value
	}
}

// Ended reports whether a series whose last sample is at that time stopped before the end of the window.
func (w Window) Ended(last time.Time) bool { return w.Until.Sub(last) > max(3*w.Step, 5*time.Minute) }
