// Package collect reads one moment of a live cluster into a snapshot. It chooses what to read, judges nothing, and notes what it cannot
// have as a gap. internal/apiclient sends the requests, and internal/debugpods owns the debug pods.
//
// # For contributors
//
// read_plan.go derives the files and samples of a node from the question and the access, and a bundle only adds to them. If a fix needs
// another node or moves a neighbor, the caller adds [WithAllNodes] or [WithAllPDBs], and asks again.
//
// [Collect] runs the steps in steps.go. A step starts its reads in the background, so a request waits only for a result that it needs. Each
// part of the shared state has its own type:
//
//   - objectStore: the redacted API objects, until they are written to the snapshot.
//   - eventLists: one list of events for each namespace.
//   - kubeletReader and usageReader: the reads of kubelets and of the Metrics API.
//   - pendingPods: what the selected pods wait for.
//   - subjectErrors: why an object that the user named could not be read.
//   - failedRequests: each read that failed.
//
// A failed read always leaves a gap, even if its caller ignores the error. The caller only chooses the file that the gap is for
// (recordGap), or says that the read serves less than the whole answer (readingFor).
//
// A live table keeps only the pod fields in pod_shape_fields.go. Pods that are equal in those are decoded once, and enter the snapshot as
// replicas.
package collect

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/debugpods"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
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
	// Checkout also asks which files the other Applications read, if Argo CD applies a subject.
	Checkout bool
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
	// UsageKubelets is how many kubelets a Plan may ask for usage if the Metrics API fails.
	UsageKubelets int
	// Review adds to a Plan the workloads of a namespace and their History. The rest of the cluster is then read only if that is allowed.
	Review *Review
	// Drain adds to a Plan what a simulated drain needs, and leaves out usage. The cluster is then read even if it has no autoscaler.
	Drain bool
	// NodeClasses adds to WholeCluster those that are in use, and Compared the objects of these kinds, for a comparison with files.
	// If Compared is not nil, the cluster is read even if it has no autoscaler.
	NodeClasses bool
	Compared    []string
	// PriorityClasses adds those, for files that name one.
	PriorityClasses bool
	// Access bounds how; the zero value is AccessAPI. NodePods says how node pods
	// are made.
	Access   Access
	NodePods NodePods
	// AccessRequired makes it a failed read if Access is denied. Otherwise Access is only an upper bound.
	AccessRequired bool
	// KeepInterrupted returns what was read when the context is canceled, with gaps for the rest.
	KeepInterrupted bool
	// Placement says that the question is only how CPUs, memory and devices are assigned, which needs no rates.
	Placement bool
	// Bundle reads of each node all that any report looks at, not only what a report of
	// the subjects does.
	Bundle bool
	// Inspect also reads the logs and command lines of the pods asked for, reduced to known signatures and sizing flags.
	// Container limits that to one container of each pod.
	Inspect   bool
	Container string
	// History asks for the past of the pods too; nil does not.
	History *History
	// Forwarding allows a port-forward to Prometheus or Karpenter where the API server's proxy fails.
	Forwarding Forwarding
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

	// running is set by [Top.ShareDebugPods].
	running *debugpods.Streams
}

// collector is one run. Each theme has a type for its own state.
type collector struct {
	client   *Client
	builder  *snapshot.Builder
	store    *objectStore
	failed   *subjectErrors
	requests failedRequests

	// work has the reads that run in the background.
	work sync.WaitGroup
	// wholePods are the reads that replace the selected pods as they were listed.
	wholePods sync.WaitGroup
	// asked holds the requests that are made once in a run.
	asked sync.Map
	// removed is closed when what decides whether nodes go has been read.
	removed chan struct{}

	// lifetime ends with the collection, and closes its port-forwards.
	lifetime   context.Context
	forwarding Forwarding
	history    historyLink

	events   *eventLists
	nodes    *nodeAccess
	kubelets *kubeletReader
	usage    *usageReader
	pending  *pendingPods
	// counting is nil without a census.
	counting *censusState
	// kubeletFailed says that one did not report usage to a table.
	kubeletFailed atomic.Bool
	// shapes is only set for a table.
	shapes *podShapes

	mu sync.Mutex
	// managers are the custom resources that the subjects are generated from.
	managers []values.Source
	// readers are all Applications, encoded. It is nil unless they were listed.
	readers []byte
	// listedPods are the scopes whose pods were all listed.
	listedPods podscope.Record

	// objectsOnly is that of the request.
	objectsOnly bool
	// readsReleases is Releases of the request.
	readsReleases bool
	// hasCheckout is Checkout of the request.
	hasCheckout bool
	// readsRemoval is set if the request reads what decides whether nodes go.
	readsRemoval bool
	// readsProtections is set if the report says which nodes the selected pods keep.
	readsProtections bool
	// readsReplicas is set if the report compares a killed pod with the other pods of its workload.
	readsReplicas bool
}

func newCollector(ctx context.Context, client *Client, want Request) *collector {
	builder := snapshot.NewBuilder()
	store := newObjectStore()
	c := &collector{
		client: client, builder: builder, store: store, failed: newSubjectErrors(), removed: make(chan struct{}),
		lifetime: ctx, forwarding: want.Forwarding,

		requests: failedRequests{all: map[failedRequest]bool{}},
		events:   &eventLists{client: client, needs: newEventNeeds(want)},
		nodes:    newNodeAccess(ctx, client, want),
		kubelets: newKubeletReader(client, builder),
		usage:    &usageReader{client: client, builder: builder, store: store, unmeasured: map[string]bool{}},
		pending:  &pendingPods{volumeNamespaces: map[string]bool{}},

		objectsOnly: want.ObjectsOnly, readsReleases: want.Releases, hasCheckout: want.Checkout, readsRemoval: want.Removal != NoRemoval,
		readsProtections: !want.ObjectsOnly && !want.Placement && want.Watched == nil,
		readsReplicas:    !want.ObjectsOnly && want.Watched == nil && want.Census == nil,
	}
	if want.Census != nil {
		c.counting = newCensusState(*want.Census)
		c.counting.keepsOutlines = want.History != nil && want.History.Since > 0
	}
	return c
}

// Collect reads what is asked for until it has all or ctx is done. Pods and
// nodes that are not there, or whose own object may not be read, are errors by
// "namespace/name" or "name"; everything else that is missing is a gap of the
// snapshot. The error is about the run as a whole.
func Collect(ctx context.Context, client *Client, want Request) (*snapshot.Snapshot, map[string]error, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	subjectRead := make(chan struct{})
	markSubjectRead := sync.OnceFunc(func() { close(subjectRead) })
	defer markSubjectRead()
	ctx = apiclient.WithIdleTimeout(ctx, apiclient.IdleTimeoutDivisor, subjectRead)
	if want.Census == nil && want.Removal == NoRemoval && len(want.Nodes) == 0 && want.NodeLabels == nil {
		ctx = apiclient.WithNarrowPolicy(ctx)
	}
	if want.Census != nil {
		ctx = context.WithValue(ctx, scanKey{}, true)
	}
	c := newCollector(ctx, client, want)
	ctx = c.readingFor(ctx, unread.ForCause)
	var version string
	if !want.ObjectsOnly {
		c.work.Go(func() { version = c.serverVersion(ctx) })
	}
	c.startClusterReads(ctx, want)
	if want.Census != nil {
		markSubjectRead() // its pods are a required read
	}

	found, err := c.findSubjects(ctx, want)
	if len(want.Pods)+len(want.Templates)+len(want.Nodes) == 0 {
		markSubjectRead()
	}
	if unknown := c.checkSelectedNamespace(ctx, want); unknown != nil {
		err = unknown
	}
	switch {
	case errors.Is(ctx.Err(), context.Canceled) && (err != nil || !want.KeepInterrupted):
		return nil, nil, apiclient.ErrInterrupted
	case err != nil:
		return nil, nil, err
	}

	c.startSubjectReads(ctx, want, found.selected)
	c.readNamedPods(ctx, want, found.nodes)
	c.startPendingPodReads(ctx, want)
	nodes := c.nodeObjects(ctx, found.nodes, want.Nodes)
	markSubjectRead()
	if err := c.missingSubjects(ctx, want); err != nil {
		return nil, nil, err
	}

	c.startHistoryReads(ctx, want, found.withHistory)
	c.readNodesAndWait(ctx, want, nodes)
	if err := c.missingSubjects(ctx, want); err != nil {
		return nil, nil, err
	}
	s, err := c.buildSnapshot(ctx, snapshot.Manifest{Tool: want.Tool, Server: version, Context: want.Context}, want.Now)
	if err != nil {
		return nil, nil, err
	}
	return s, c.failed.all(), nil
}

// missingSubjects is the error of a run that was interrupted, and of a request that wants all
// of its subjects and lacks some.
func (c *collector) missingSubjects(ctx context.Context, want Request) error {
	if errors.Is(ctx.Err(), context.Canceled) && !want.KeepInterrupted {
		return apiclient.ErrInterrupted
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
	var errs []error
	for _, subject := range subjects {
		errs = append(errs, c.failed.errorFor(subject))
	}
	return errors.Join(errs...)
}

// serverVersion returns the API server's version, or "".
func (c *collector) serverVersion(ctx context.Context) string {
	if !c.readsRemoval { // otherwise it also decides how evictions and Cluster Autoscaler are simulated
		ctx = c.readingFor(ctx, unread.ForFix)
	}
	data, err := c.client.api.Get(apiclient.WithNarrowPolicy(ctx), "/version", nil)
	var v struct {
		GitVersion string `json:"gitVersion"`
	}
	if err != nil || json.Unmarshal(data, &v) != nil {
		return ""
	}
	return v.GitVersion
}
