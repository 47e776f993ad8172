package collect

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/debugpods"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// nodeAccess is how files of nodes are read in one run.
type nodeAccess struct {
	access Access
	// required is Request.AccessRequired.
	required bool
	options  NodePods
	pods     *debugpods.Manager
	plan     readPlan
	mark     uint32
	without  func(node, why string)
	subjects subjects
	programs *programAccess

	// execSlot bounds the commands that run at once.
	execSlot chan struct{}

	execMu sync.Mutex
	exec   map[string]func() error // the denial, by namespace
}

func newNodeAccess(ctx context.Context, client *Client, want Request) *nodeAccess {
	a := &nodeAccess{access: want.Access, required: want.AccessRequired, options: want.NodePods, plan: newReadPlan(want), mark: want.NodePods.Mark, without: want.Without, execSlot: make(chan struct{}, 2*apiclient.Parallel), exec: map[string]func() error{}}
	a.programs = newProgramAccess(want)
	if want.Access == AccessNode {
		a.pods = debugpods.NewManager(ctx, client.api, want.NodePods.config())
		a.pods.Running = want.running
	}
	return a
}

// nodeFiles reads the files of a node, as far as it may: by a node pod, else the
// cgroups of the containers asked for. Object is the node as the API server gives
// it, configz its kubelet's configuration; nil where they are not known. Silent is
// the error of a kubelet that does not answer: no command reaches a pod there.
// All says that a node pod read them.
func (c *collector) nodeFiles(ctx context.Context, node string, object, configz []byte, silent error) (all bool) {
	// Covers what nothing below names.
	c.builder.Gap(snapshot.Gap{Path: "nodes/" + node, Reason: snapshot.ReasonRefused, Detail: c.nodes.bound(platformOf(c.store, node))})
	var err error
	switch c.nodes.access {
	case AccessNode:
		if c.counting.withholdsDebugPod(node) {
			return false
		}
		if c.shouldSkipDebugPod(node) {
			c.missingNode(node, debugpods.RuledOut(skippedForTimerMessage))
			return false
		}
		if err = cmp.Or(silent, debugpods.CheckNode(object)); err == nil {
			err = c.readNode(ctx, node, object)
			c.failedOnNode("nodes/"+node+"/root", err, "read node files")
		}
		if err == nil {
			return true
		}
	case AccessExec:
		err = silent
	default:
		return false
	}
	if err != nil {
		c.missingNode(node, err)
	}
	if silent == nil {
		c.readContainers(ctx, node, configz)
	}
	return false
}

// failedOnNode records a debug pod that failed.
func (c *collector) failedOnNode(path string, err error, request string) {
	if c.nodes.isFailedRead(err) {
		reason, detail := debugpods.FailureOf(err)
		c.builder.FailedRead(snapshot.FailedRead{Gap: snapshot.Gap{Path: path, Reason: reason, Detail: detail}, Request: request})
	}
}

// isFailedRead judges the error of a debug pod or an exec. With the default access, they are used only where the cluster allows it,
// so only a failure of the connection counts.
func (a *nodeAccess) isFailedRead(err error) bool {
	return err != nil && (apiclient.IsConnectionFailure(err) || (a.required && !debugpods.IsRuledOut(err)))
}

// readNode reads a node by a node pod. It is an error only if that told nothing.
// A pod that comes or goes restarts Karpenter's clock of the node
// (consolidateAfter), so what is asked of that is read before.
func (c *collector) readNode(ctx context.Context, node string, object []byte) error {
	<-c.removed // ends with ctx too
	var meta struct {
		Metadata struct{ Labels map[string]string }
	}
	if pods := c.nodes.options; pods.ResetsTimer != nil && json.Unmarshal(object, &meta) == nil && meta.Metadata.Labels[poolLabel] != "" && c.nodes.pods.Permitted() {
		pods.ResetsTimer(node)
	}
	o := c.options(node)
	reading, kubelet, err := c.nodes.pods.Read(ctx, node, o)
	if len(reading.Samples)+len(reading.Once) == 0 {
		return err
	}
	c.keepReading(node, o, reading, kubelet, err)
	c.failedOnNode("nodes/"+node+"/reader", err, "read all node files")
	return nil
}

// options are what is read of a node.
func (c *collector) options(node string) reader.Options {
	o := reader.Options{Scope: c.nodes.plan.scope, Sample: c.sampleInterval(node), Programs: c.programsToInspect(node), Mark: c.nodes.mark}
	if o.Scope == reader.Pods {
		// A pod's status lags behind a restart, so the node has the last word on whether nothing runs.
		o.OnlyIfRunning = o.Sample < c.nodes.plan.interval
		o.Sample = c.nodes.plan.interval
		for _, name := range c.nodes.subjects.on(node) {
			o.Pods = append(o.Pods, podUID(c.store, name))
		}
	}
	return o
}

// podUID is what the names of a pod's cgroups have of it.
func podUID(store *objectStore, name types.NamespacedName) string {
	var pod corev1.Pod
	_ = json.Unmarshal(store.object("pods", name), &pod) // it has told its node before
	return cgroup.PodUID(&pod)
}

// bound is why nothing more is read of a node.
func (a *nodeAccess) bound(p platform.Platform) string {
	switch {
	case a.access == AccessNode:
		return notRead
	case a.access == AccessExec && p.NoDebugPod:
		return debugpods.PlatformRefusal(p)
	case a.access == AccessExec:
		return "--access=exec reads only the cgroups of the selected containers; use --access=node"
	case p.NoDebugPod:
		return "not read with --access=api; use --access=exec"
	}
	return "not read with --access=api; use --access=node"
}

// storedNode is a node that this run has read, or nil.
func storedNode(store *objectStore, name string) *corev1.Node {
	var node corev1.Node
	if json.Unmarshal(store.object("nodes", types.NamespacedName{Name: name}), &node) != nil {
		return nil
	}
	return &node
}

func platformOf(store *objectStore, node string) platform.Platform {
	return platform.Of(storedNode(store, node))
}

// unanswered is the error of a request to a kubelet that nobody answered; nil for
// every other.
func unanswered(err error) error {
	for _, code := range []int{http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout} {
		if apiclient.HasStatus(err, code) {
			return fmt.Errorf("the API server cannot reach the node's kubelet, so exec would fail too (%v)", err)
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the node's kubelet does not respond, so it cannot start a debug pod: %w", err)
	}
	return nil
}

// isNodePod says whether an object of a list of pods is a node pod, of this run
// or of another: none is a part of what is to be explained.
func isNodePod(object json.RawMessage) bool {
	if !bytes.Contains(object, []byte(nodepod.RunID)) {
		return false
	}
	var pod struct {
		Metadata struct {
			Labels map[string]string `json:"labels"`
		} `json:"metadata"`
	}
	if json.Unmarshal(object, &pod) != nil || pod.Metadata.Labels[nodepod.RunID] == "" {
		return false
	}
	var whole corev1.Pod
	return json.Unmarshal(object, &whole) == nil && nodepod.Ours(&whole)
}
