// Package collect reads one moment of a live cluster into a snapshot. It is the
// only package that talks to a network; it judges nothing, and what it cannot
// have it notes as a gap.
package collect

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/internal/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Request is what is asked for: nodes with their pods, and pods with the nodes
// they are on.
type Request struct {
	// Context is the name of the kubeconfig context, for the bundle to record.
	Context string
	Pods    []types.NamespacedName
	Nodes   []string
	// Removals also asks who removed those of Nodes that do not exist, and the NodeClaims in GoneClaims.
	Removals   bool
	GoneClaims []string
	// Select asks for the pods of a selection too, as many as its Most from their
	// nodes.
	Select *workload.Selection
	// Watched asks for a pod, or a workload with its revisions and pods, without their nodes. If it is not there, that is the error of
	// the run. ObjectsOnly leaves out what a fix is checked against.
	Watched *workload.Ref
	// EarlierFailures also asks for the events and the history of its pods that are gone.
	EarlierFailures bool
	ObjectsOnly     bool
	// Releases also asks for the other workloads of each Helm release, which a change of its values can reach.
	Releases bool
	// Census asks for what is wrong with many.
	Census *Census
	// NodeLabels asks for the nodes too that it matches, nil for none.
	NodeLabels labels.Selector
	// Templates are pods to make another like them: their objects alone are read.
	Templates []types.NamespacedName
	// NodeUsage adds the Metrics API's usage of nodes to WholeCluster.
	NodeUsage bool
	// Removal is how much is read of what decides whether nodes go. NodePools
	// bounds BudgetsOnly to some; none are all.
	Removal   Removal
	NodePools []string
	// Plan adds to WholeCluster what decides whether a plan may change a workload, and what its pods use.
	Plan bool
	// NodeClasses adds to WholeCluster those that are in use, and Compared the objects of these kinds, for a comparison with files.
	// If Compared is not nil, the cluster is read even if it has no autoscaler.
	NodeClasses bool
	Compared    []string
	// Access bounds how; the zero value is AccessAPI. NodePods says how node pods
	// are made.
	Access   Access
	NodePods NodePods
	// AccessRequired makes it a failed read if Access is denied. Otherwise Access is only an upper bound.
	AccessRequired bool
	// KeepInterrupted returns what was read when the context is canceled, with gaps for the rest.
	KeepInterrupted bool
	// Bundle reads of each node all that any report looks at, not only what a report of
	// the subjects does.
	Bundle bool
	// Inspect also reads the logs and command lines of the pods asked for, reduced to known signatures and sizing flags.
	// Container limits that to one container of each pod.
	Inspect   bool
	Container string
	// History asks for the past of the pods too; nil does not.
	History *History
	// Whole gives all subjects or an error, and reads no node once one is missing.
	Whole bool
	// Without is told of each node whose own files were wanted and could not be read,
	// and why; nil if nobody asks.
	Without func(node, why string)
	// Progress is told how many nodes have been read, by several goroutines at once
	// and so in any order; nil if nobody asks.
	Progress func(read, of int)
	// Tool is what the bundle says of its maker.
	Tool string
	// Now is the moment of the snapshot where no answer of the API server tells it.
	Now time.Time
}

// collector is one run.
type collector struct {
	client  *Client
	builder *snapshot.Builder
	work    sync.WaitGroup
	// wholePods are the reads that replace the selected pods as they were listed.
	wholePods sync.WaitGroup

	mu    sync.Mutex
	lists map[string]map[string]item // by resource, then by namespace and name
	// complete are the resources that were read whole, or were to be.
	complete map[string]bool
	server   string
	failed   map[string]error // subjects that could not be read
	// kubelets are the nodes whose kubelet told anything.
	kubelets map[string]bool
	// unmeasured are the nodes of which neither the kubelet nor a debug pod reported usage.
	unmeasured map[string]bool
	// kubeletFailed says that one did not report usage to a table.
	kubeletFailed atomic.Bool
	// counted are metrics of kubelets that were asked before their nodes are read.
	counted map[string][]byte

	// asked holds the requests that are made once in a run.
	asked sync.Map

	nodes  *nodeAccess
	events *eventLists
	// earlyUsage is nil unless the usage of a pod was requested together with its kubelet's.
	earlyUsage *earlyPodUsage
	// counting is nil without a census.
	counting *censusState
	// unscheduled: a pod that was asked for found no node.
	unscheduled bool
	// unbound are the namespaces of those that lack a volume.
	unbound map[string]bool
	// holders are the namespaces whose pods were read for who holds a volume.
	holders map[string]bool
	// managers are the custom resources that the subjects are generated from.
	managers []values.Source
	// listedPods are the scopes whose pods were all listed.
	listedPods podscope.Record
	// objectsOnly is that of the request.
	objectsOnly bool
	// readsReleases is Releases of the request.
	readsReleases bool
	// readsRemoval is set if the request reads what decides whether nodes go.
	readsRemoval bool
	// removed is closed when what decides whether nodes go has been read.
	removed chan struct{}
}

func newCollector(ctx context.Context, client *Client, want Request) *collector {
	c := &collector{
		client: client, builder: snapshot.NewBuilder(), nodes: newNodeAccess(ctx, client, want), removed: make(chan struct{}), objectsOnly: want.ObjectsOnly,
		lists: map[string]map[string]item{}, complete: map[string]bool{}, unbound: map[string]bool{}, holders: map[string]bool{}, failed: map[string]error{}, kubelets: map[string]bool{}, unmeasured: map[string]bool{}, counted: map[string][]byte{},
	}
	c.readsRemoval, c.readsReleases = want.Removal != NoRemoval, want.Releases
	c.events = &eventLists{client: client, needs: newEventNeeds(want)}
	if want.Census != nil {
		c.counting = &censusState{want: *want.Census, nodesWithPods: map[string]bool{}, scannedBefore: map[string]bool{},
			keepAllKnown: make(chan struct{}), counted: make(chan struct{})}
	}
	return c
}

var errInterrupted = errors.New("interrupted")

// Collect reads what is asked for until it has all or ctx is done. Pods and
// nodes that are not there, or whose own object may not be read, are errors by
// "namespace/name" or "name"; everything else that is missing is a gap of the
// snapshot. The error is about the run as a whole.
func Collect(ctx context.Context, client *Client, want Request) (*snapshot.Snapshot, map[string]error, error) {
	subjectRead := make(chan struct{})
	markSubjectRead := sync.OnceFunc(func() { close(subjectRead) })
	defer markSubjectRead()
	ctx = withIdleTimeout(ctx, patienceShare, subjectRead)
	ctx = withReadPolicy(ctx, func(p *readPolicy) {
		p.narrow = want.Census == nil && want.Removal == NoRemoval && len(want.Nodes) == 0 && want.NodeLabels == nil
	})
	c := newCollector(ctx, client, want)
	if !want.ObjectsOnly {
		c.work.Go(func() { c.version(withNarrowPolicy(ctx)) })
	}
	c.work.Go(func() {
		defer close(c.removed)
		if want.Removal != NoRemoval {
			c.removal(ctx, want)
		} else {
			c.counting.setKeepAll(false)
		}
	})
	if want.Census != nil {
		c.work.Go(func() { c.countPods(ctx) })
	}
	if want.Census != nil || want.Select != nil {
		startEventLists(ctx, c)
	}
	nodes := map[string]bool{}
	for _, name := range want.Nodes {
		nodes[name] = true
	}
	if want.Census != nil {
		markSubjectRead() // its pods are a required read
	}
	chosen, err := c.resolve(ctx, want, nodes)
	c.events.needs.setSelectedPods(nil) // unless resolve has set some
	withHistory := chosen
	if err == nil && want.Watched != nil {
		withHistory, err = c.readWatchedObjects(ctx, *want.Watched)
		if err == nil && want.EarlierFailures {
			c.readRestartEvents(ctx, *want.Watched)
			readWatchedManagers(ctx, c, *want.Watched)
		}
	}
	if len(want.Pods)+len(want.Templates)+len(want.Nodes) == 0 {
		markSubjectRead()
	}
	if unknown := c.checkNamespaceExists(ctx, want); unknown != nil {
		err = unknown
	}
	switch {
	case errors.Is(ctx.Err(), context.Canceled) && (err != nil || !want.KeepInterrupted):
		return nil, nil, errInterrupted
	case err != nil:
		return nil, nil, err
	}
	if len(want.Nodes) > 0 || want.NodeLabels != nil || want.Removal != NoRemoval {
		c.readPermissions(ctx, metav1.NamespaceDefault)
	}
	for _, pod := range chosen {
		c.work.Go(func() { c.readPodEvents(ctx, pod.name) })
		c.work.Go(func() { c.readPeerRemovals(ctx, &pod.pod.ObjectMeta, len(want.Select.Workloads) > 0) })
		c.readOwnerChain(ctx, &pod.pod.ObjectMeta)
		c.readNamespaceConstraints(ctx, pod.name.Namespace)
		c.notePendingPod(pod.name.Namespace, &pod.pod.Spec, &pod.pod.Status)
		if pod.node != "" {
			c.nodes.subjects.add(pod.node, pod.name)
		}
	}
	var mu sync.Mutex
	var pods sync.WaitGroup
	for _, pod := range slices.Compact(slices.SortedFunc(slices.Values(want.Pods), func(a, b types.NamespacedName) int { return strings.Compare(a.String(), b.String()) })) {
		c.work.Go(func() { c.readPodEventsOnce(ctx, pod) })
		pods.Go(func() {
			node, err := c.readNamedPod(ctx, pod)
			if err != nil {
				if c.recordSubjectError(pod.String(), err); IsGone(err) && !want.Whole {
					c.work.Go(func() { c.readDeletedPod(ctx, pod, want.History != nil && want.History.Since > 0) })
				}
				return
			}
			c.work.Go(func() {
				c.readPodEventsOnce(ctx, pod)
				c.readAttachConflicts(ctx, pod)
			})
			mu.Lock()
			defer mu.Unlock()
			if node != "" {
				nodes[node] = true
				c.nodes.subjects.add(node, pod)
			}
		})
	}
	for _, pod := range want.Templates {
		pods.Go(func() {
			if _, err := c.readNamedPod(ctx, pod); err != nil {
				c.recordSubjectError(pod.String(), err)
			}
		})
	}
	pods.Wait()
	if c.unscheduled && !want.ObjectsOnly && want.Removal != WholeCluster { // which has them
		for _, list := range cluster[:2] {
			c.work.Go(func() { _ = c.whole(ctx, list.resource, list.path, "") })
		}
	}
	c.readVolumeClaims(ctx, want.Removal == WholeCluster)
	objects := c.nodeObjects(ctx, nodes, want.Nodes)
	markSubjectRead()
	if err := c.missing(ctx, want); err != nil {
		return nil, nil, err
	}
	if want.Removals {
		c.work.Go(func() { c.readDeletedNodes(ctx, want) })
	}
	if want.History != nil {
		c.work.Go(func() { c.collectHistory(ctx, want, withHistory, false) })
		if want.History.Peaks && want.History.Since > 0 {
			c.work.Go(func() { c.collectHistory(ctx, want, nil, true) })
		}
	}
	tell := func(read int32) {
		if want.Progress != nil {
			want.Progress(int(read), len(objects))
		}
	}
	var read atomic.Int32
	tell(0)
	defer requestUsageEarly(ctx, c, objects)()
	var nodeReads sync.WaitGroup
	for name, object := range objects {
		nodeReads.Go(func() {
			c.node(ctx, name, object)
			tell(read.Add(1))
		})
	}
	nodeReads.Wait()
	var usageRead sync.WaitGroup
	usageRead.Go(func() { c.readFallbackMetrics(ctx) })
	c.work.Wait()
	c.wholePods.Wait()
	c.work.Go(func() { c.readFailedPodEvents(ctx, want.Nodes) })
	c.readDRAObjects(ctx, objects)
	usageRead.Wait()
	if err := c.missing(ctx, want); err != nil {
		return nil, nil, err
	}
	if err := c.finish(); err != nil {
		return nil, nil, err
	}
	at := c.client.serverTime()
	if at.IsZero() {
		at = want.Now.UTC()
	}
	s, err := c.builder.Build(snapshot.Manifest{CapturedAt: at, Tool: want.Tool, Server: c.server, Context: want.Context})
	return s, c.failed, err
}

// missing is the error of a run that was interrupted, and of a request that wants all
// of its subjects and lacks some.
func (c *collector) missing(ctx context.Context, want Request) error {
	if errors.Is(ctx.Err(), context.Canceled) && !want.KeepInterrupted {
		return errInterrupted
	}
	if !want.Whole {
		return nil
	}
	subjects := slices.Clone(want.Nodes)
	for _, pod := range slices.Concat(want.Pods, want.Templates) {
		subjects = append(subjects, pod.String())
	}
	if want.Select != nil {
		for _, ref := range want.Select.Workloads {
			subjects = append(subjects, ref.String())
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var errs []error
	for _, subject := range subjects {
		errs = append(errs, c.failed[subject])
	}
	return errors.Join(errs...)
}

// version asks for the server's; a bundle does without.
func (c *collector) version(ctx context.Context) {
	data, err := c.client.get(ctx, "/version", nil)
	var v struct {
		GitVersion string `json:"gitVersion"`
	}
	if err == nil && json.Unmarshal(data, &v) == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.server = v.GitVersion
	}
}
