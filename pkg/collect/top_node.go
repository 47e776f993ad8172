package collect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/debugpods"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/promtext"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// kubeletFile is an answer of a kubelet that tables are made from.
type kubeletFile struct {
	file, endpoint string
	query          url.Values
}

var (
	// topConfig does not change while a kubelet runs.
	topConfig  = kubeletFile{"configz.json", "configz", nil}
	topSummary = kubeletFile{"stats-summary.json", "stats/summary", url.Values{"only_cpu_and_memory": {"true"}}}
	// topUse stands in for a node's files.
	topUse = []kubeletFile{
		topSummary,
		{metricsFile, "metrics/cadvisor", nil},
	}
)

// node reads the use of a node: in its own files by a node pod, where one is wanted,
// or as its kubelet tells it. Once are the answers that do not change, by path. NoPod
// is why no node pod reads the files.
func (t *Top) node(ctx context.Context, c *collector, n topNode) (once map[string][]byte, noPod error) {
	once = map[string][]byte{}
	path := kubeletPath(n.name, topConfig.endpoint)
	config := func() error {
		data, known := t.once[path]
		var err error
		if !known {
			data, err = t.ask(ctx, n.name, topConfig)
		}
		if err == nil {
			once[path] = data
		}
		c.keepAnswer(n.name, topConfig, data, err)
		return err
	}
	if t.streams == nil {
		const why = "node files cannot be read through the API server"
		c.builder.Gap(snapshot.Gap{Path: "nodes/" + n.name, Reason: snapshot.ReasonRefused, Detail: why})
		c.work.Go(func() { t.use(ctx, c, n.name) })
		if unanswered(config()) == nil {
			c.readContainers(ctx, n.name, once[path])
		}
		return once, nil
	}
	silent := unanswered(config())
	if silent == nil {
		if noPod = t.files(ctx, c, n); noPod == nil {
			return once, nil
		}
	}
	c.missingNode(n.name, cmp.Or(silent, noPod))
	t.use(ctx, c, n.name)
	return once, noPod
}

// files reads those of a node by its node pod.
func (t *Top) files(ctx context.Context, c *collector, n topNode) error {
	var more time.Duration
	if !t.begun {
		more = t.want.NodePods.Sample
	}
	readings, kubelet, err := t.streams.Latest(ctx, n.name, n.podUIDs, more)
	if err != nil {
		return err
	}
	c.treeOf(n.name, t.want.NodePods).keepShown(readings, kubelet)
	return nil
}

// use asks a kubelet for the use of its node and pods.
func (t *Top) use(ctx context.Context, c *collector, node string) {
	var work sync.WaitGroup
	for _, f := range topUse {
		work.Go(func() {
			data, err := t.ask(ctx, node, f)
			c.keepAnswer(node, f, data, err)
			if err != nil {
				c.kubeletFailed.Store(true)
			}
		})
	}
	work.Wait()
}

func (t *Top) ask(ctx context.Context, node string, f kubeletFile) ([]byte, error) {
	return getFromKubelet(ctx, t.client.api, node, f.endpoint, f.query)
}

// keepAnswer puts a kubelet's answer into the snapshot, or why there is none.
func (c *collector) keepAnswer(node string, f kubeletFile, data []byte, err error) {
	path := "nodes/" + node + "/" + f.file
	if err == nil {
		err = c.builder.Add(path, slices.Clone(data))
	}
	if err != nil {
		c.recordGap(path, err, apiclient.ProxyRight)
	}
}

// errNoSeries counts like a 404, because some kinds of node export none.
var errNoSeries = errors.New("the kubelet's response has no cAdvisor series")

// trimMetrics keeps the series that are read.
func trimMetrics(data []byte) ([]byte, error) {
	kept := promtext.Keep(data, kubeletstats.Series()...)
	if len(kept) == 0 {
		return nil, errNoSeries
	}
	return kept, nil
}

// isAnswer says whether a file of a node is what its kubelet answered.
func isAnswer(file string) bool {
	return file == topConfig.file || slices.ContainsFunc(topUse, func(f kubeletFile) bool { return f.file == file })
}

// KubeletGaps tells in one line which kubelets did not answer, and why; "" where
// all did.
func (r TopReading) KubeletGaps() string {
	gaps, _ := r.Snapshot.Gaps()
	var all []nodeReason
	for _, g := range gaps {
		parts := strings.Split(g.Path, "/")
		if len(parts) == 3 && parts[0] == "nodes" && isAnswer(parts[2]) {
			all = append(all, nodeReason{parts[1], (&snapshot.GapError{Gap: g}).Error()})
		}
	}
	return perReason(all)
}

// APIGaps returns a line for each failed read of API objects. Of the denials, it names only those that cost the table its requests or usage.
func (r TopReading) APIGaps() (lines []string) {
	for _, read := range r.Snapshot.FailedReads() {
		file := path.Base(read.Path)
		fillsColumns := file == "pods.json" || strings.Contains(file, ".metrics.k8s.io")
		isOtherFailure := !strings.HasPrefix(read.Path, "nodes/") && read.Reason != snapshot.ReasonForbidden
		line := "could not " + read.Request + ": " + (&snapshot.GapError{Gap: read.Gap}).Error()
		if (fillsColumns || isOtherFailure) && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// PodGaps tells in one line which nodes' files no node pod reads, and why; "" where
// that is not wanted, or all are read.
func (r TopReading) PodGaps() string {
	var all []nodeReason
	for _, node := range slices.Sorted(maps.Keys(r.NoPods)) {
		_, detail := debugpods.FailureOf(r.NoPods[node])
		all = append(all, nodeReason{node, detail})
	}
	return perReason(all)
}

type nodeReason struct{ node, reason string }

// perReason names each reason once, with the first of its nodes.
func perReason(all []nodeReason) string {
	var reasons []string
	nodes := map[string][]string{}
	for _, r := range all {
		if !slices.Contains(reasons, r.reason) {
			reasons = append(reasons, r.reason)
		}
		if !slices.Contains(nodes[r.reason], r.node) {
			nodes[r.reason] = append(nodes[r.reason], r.node)
		}
	}
	var out []string
	for _, reason := range reasons {
		text := "node " + nodes[reason][0]
		if more := len(nodes[reason]) - 1; more > 0 {
			text += fmt.Sprintf(" and %d more", more)
		}
		out = append(out, text+": "+reason)
	}
	return strings.Join(out, "; ")
}
