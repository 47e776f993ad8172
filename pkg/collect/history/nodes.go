package history

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

// maxNodes limits how many nodes of terminated pods have their history read.
const maxNodes = 100

// ReadNodes queries a server for deleted nodes and their pods. It returns the responses by bundle path, or an error if any query
// fails.
func ReadNodes(ctx context.Context, server Server, w prometheus.Window, nodes, match []string) (map[string][]byte, error) {
	return readQuerySet(ctx, server, prometheus.NodesIndexFile, w, prometheus.NodeQueries(w, nodes, true, match),
		func(file func(string) ([]byte, error), since time.Duration, until time.Time) (*prometheus.Nodes, error) {
			n, err := prometheus.ReadNodes(file, since, until)
			if err == nil && len(n.Last) == 0 {
				err = errNoNodes
			}
			return n, err
		})
}

// noNodesError is [ErrNothing] for nodes.
type noNodesError struct{}

var errNoNodes error = noNodesError{}

func (noNodesError) Error() string { return "it has no data for these nodes in that time range" }

func (noNodesError) Is(target error) bool { return target == ErrNothing }

// addNodeHistory queries the history of the nodes that hosted terminated pods, and adds the responses or the error to a.
// match has the label matchers that select the cluster.
func (a Answers) addNodeHistory(ctx context.Context, server Server, index prometheus.Index, match []string) {
	nodes := a.nodesOfEndedPods(index)
	if len(nodes) == 0 {
		return
	}
	files, err := readQuerySet(ctx, server, prometheus.NodesIndexFile, index.Window, prometheus.NodeQueries(index.Window, nodes, false, match), prometheus.ReadNodes)
	if err != nil {
		a.Failed[strings.TrimPrefix(prometheus.NodesIndexFile, prometheus.Folder+"/")] = err
	}
	for name, data := range files {
		a.Files[strings.TrimPrefix(name, prometheus.Folder+"/")] = data
	}
}

// nodesOfEndedPods returns up to maxNodes nodes that hosted a pod whose kube_pod_info series has ended, most recent first.
func (a Answers) nodesOfEndedPods(index prometheus.Index) []string {
	type podOnNode struct{ node, name, uid string }
	lastSeen := map[podOnNode]time.Time{}
	for _, q := range index.Queries {
		if q.Metric != prometheus.PodInfo {
			continue
		}
		all, _ := prometheus.ParseAnswer(a.Files[q.File]) // the report names a response that cannot be parsed
		for _, s := range all {
			key := podOnNode{node: s.Labels["node"], name: s.Labels[q.Labels.Pod], uid: s.Labels["uid"]}
			if n := len(s.Points); n > 0 && key.node != "" && s.Points[n-1].At().After(lastSeen[key]) {
				lastSeen[key] = s.Points[n-1].At()
			}
		}
	}
	lastEndByNode := map[string]time.Time{}
	for key, at := range lastSeen {
		if index.Ended(at) && at.After(lastEndByNode[key.node]) {
			lastEndByNode[key.node] = at
		}
	}
	nodes := slices.Sorted(maps.Keys(lastEndByNode))
	slices.SortStableFunc(nodes, func(a, b string) int { return lastEndByNode[b].Compare(lastEndByNode[a]) })
	return nodes[:min(len(nodes), maxNodes)]
}
