package debugpods

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
)

const (
	// createMore is how long the answer to a creation is waited for after the run
	// was ended: who goes earlier does not know whether there is a pod.
	createMore = 2 * time.Second
	// reserve is what reading leaves of a run's time for what comes after.
	reserve = 2 * time.Second
	// MaxPods bounds the node pods that are there at once.
	MaxPods = 8
)

// Manager creates and deletes the debug pods of one run.
type Manager struct {
	Config
	run    context.Context
	client *apiclient.Client
	slot   chan struct{}
	denied func() []nodepod.Right
	// left takes over a pod whose deletion failed.
	left func(*corev1.Pod, error)
	// capacities has the nodeCapacity of each node that the run has already read.
	capacities *sync.Map
	reads      *sync.WaitGroup
}

func NewManager(ctx context.Context, client *apiclient.Client, o Config) *Manager {
	p := &Manager{Config: o, run: ctx, client: client, slot: make(chan struct{}, MaxPods), denied: sync.OnceValue(func() []nodepod.Right {
		return deniedRights(ctx, client, o.Namespace, nodepod.Rights)
	})}
	p.left = p.warnNotDeleted
	// A stream copies the manager, and shares these with it.
	p.capacities = &sync.Map{}
	p.reads = &sync.WaitGroup{}
	return p
}

// readAndDelete creates a pod on the node, reads in it, and deletes it. It passes a complete reading to done before the deletion.
func (p *Manager) readAndDelete(ctx context.Context, node string, want reader.Options, done func(reader.Reading, nodepod.Kubelet)) (reading reader.Reading, kubelet nodepod.Kubelet, err error) {
	select {
	case p.slot <- struct{}{}:
		defer func() { <-p.slot }()
	case <-ctx.Done():
		return reading, kubelet, ctx.Err()
	}
	life := nodepod.MaxLife
	if end, ok := ctx.Deadline(); ok {
		life = time.Until(end) + RemovalTimeout
	}
	ctx, cancel := WithReserve(ctx)
	defer cancel()
	err = p.withRunningOrNewPod(ctx, singleReading(node, life), func(at place) (err error) {
		kubelet = at.kubelet
		p.phase(node, "reading its files")
		reading, err = p.client.ReadIn(ctx, at.namespace, at.pod, at.container, at.readerOptions(want))
		if err == nil {
			done(reading, kubelet)
		}
		return err
	})
	return reading, kubelet, err
}

// singleReading is the debug pod that reads all files once. It lives for seconds, so it takes all the CPU that the node can spare.
func singleReading(node string, life time.Duration) nodepod.Run {
	return nodepod.Run{Node: node, Life: life, Kubelet: nodepod.Kubelet{Devices: true}, ExtraMilliCPU: math.MaxInt64}
}

func (p *Manager) phase(node, what string) {
	if p.Phase != nil {
		p.Phase(node, what)
	}
}

// A place is a container that sees the files of its node.
type place struct {
	namespace, pod, container string
	// of is the UID of a node pod, "" for another.
	of types.UID
	// root is where another pod has the node's /.
	root    string
	kubelet nodepod.Kubelet
}

// with makes a pod, lets use read in it, and takes it away, or lets it read in one that
// is there. Ctx bounds the time until it runs.
func (p *Manager) with(ctx context.Context, run nodepod.Run, use func(place) error) error {
	if p.Via != (nodepod.Via{}) {
		return p.withViaPod(ctx, run.Node, use)
	}
	var found nodeCapacity
	var looked sync.WaitGroup
	looked.Go(func() { found = p.checkCapacity(ctx, run.Node) })
	denied := p.denied()
	looked.Wait()
	if found.platform.NoDebugPod { // before permissions, which would not help
		return RuledOut(PlatformRefusal(found.platform))
	}
	if len(denied) > 0 {
		return &deniedError{denied, p.Namespace}
	}
	if found.room.Full() {
		return found.podLimitError()
	}
	run = found.fit(run)
	for {
		run.ID = p.RunID()
		lacks, err := p.once(ctx, run, use)
		var refused *unadmittedError
		switch {
		case slices.ContainsFunc(lacks, func(file string) bool { return !slices.Contains(run.Kubelet.Without, file) }):
			run.Kubelet.Without = append(run.Kubelet.Without, lacks...)
		case rejectsExtraCPU(run, err):
			run.ExtraMilliCPU = 0
		case !errors.As(err, &refused):
			return err
		case refused.lack == corev1.ResourcePods:
			return found.podLimitError()
		case run.AsksNothing:
			return err
		default: // others were faster, or the kubelet counts what is not to be seen
			run.AsksNothing = true
			run.ExtraMilliCPU = 0
		}
	}
}

// unadmittedError is that of a node pod for which the kubelet had no room.
type unadmittedError struct {
	lack corev1.ResourceName
	text string
}

func (e *unadmittedError) Error() string { return e.text }

// WithReserve ends a little earlier than a run: see reserve.
func WithReserve(run context.Context) (context.Context, context.CancelFunc) {
	end, ok := run.Deadline()
	if !ok {
		return context.WithCancel(run)
	}
	return context.WithDeadline(run, end.Add(-min(reserve, time.Until(end)/4)))
}

// outlasting ends a while after a run.
func outlasting(run context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	ctx, end := context.WithCancelCause(context.WithoutCancel(run))
	stop := context.AfterFunc(run, func() {
		time.AfterFunc(by, func() { end(context.DeadlineExceeded) })
	})
	return ctx, func() {
		stop()
		end(nil)
	}
}

// once is one attempt. Lacks are paths that the node turned out not to have.
func (p *Manager) once(ctx context.Context, run nodepod.Run, use func(place) error) (lacks []string, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	wanted := nodepod.Pod(p.Options, run)
	if p.Making != nil {
		p.Making(wanted)
	}
	pod, err := p.create(ctx, wanted)
	if pod == nil && !madeNothing(err) {
		pod = wanted // perhaps
	}
	if pod != nil {
		defer func() {
			if failed := p.remove(pod); failed != nil {
				p.left(pod, failed)
			}
		}()
	}
	if err != nil {
		return nil, err
	}
	if lacks, err = p.running(ctx, pod, run.Kubelet); err != nil {
		return lacks, err
	}
	return nil, use(place{namespace: pod.Namespace, pod: pod.Name, container: nodepod.Container, of: pod.UID, kubelet: run.Kubelet})
}

// create makes the pod. It outlasts the run by a little: see createMore.
func (p *Manager) create(ctx context.Context, pod *corev1.Pod) (*corev1.Pod, error) {
	unbroken, cancel := outlasting(ctx, createMore)
	defer cancel()
	data, err := p.client.Send(unbroken, http.MethodPost, apiclient.PodsPath(pod.Namespace), nil, pod)
	if err != nil {
		if unbroken.Err() != nil {
			err = ctx.Err()
		}
		return nil, refusal(p.Options, err)
	}
	var made corev1.Pod
	if err := json.Unmarshal(data, &made); err != nil || made.UID == "" || made.Name != pod.Name || made.Namespace != pod.Namespace {
		return nil, errors.New("the response to creating the debug pod is not a pod")
	}
	return &made, nil
}

// refusedError is the API server's, in our words.
type refusedError struct {
	text string
	code int
	// namesCPU is set if the server's message mentions CPU.
	namesCPU bool
}

func (e *refusedError) Error() string { return e.text }

// refusal is a refusedError where the answer to a creation proves that no pod was
// made, else the error as it is.
func refusal(o nodepod.Options, err error) error {
	var status *apiclient.StatusError
	if errors.As(err, &status) && nodepod.Refuses(status.Code, status.Message) {
		return &refusedError{nodepod.Refusal(o, status.Code, status.Message), status.Code, mentionsCPU(status.Message)}
	}
	return err
}

// mentionsCPU ignores the volume with the CPU Manager's checkpoint, which a refusal of hostPath volumes names.
func mentionsCPU(message string) bool {
	withoutVolume := strings.NewReplacer("cpu-manager-state", "", "cpu_manager_state", "").Replace(strings.ToLower(message))
	return strings.Contains(withoutVolume, "cpu")
}

// rejectsExtraCPU reports whether a quota, a LimitRange or a policy may admit the pod without its extra CPU.
func rejectsExtraCPU(run nodepod.Run, err error) bool {
	var refused *refusedError
	return run.ExtraMilliCPU > 0 && errors.As(err, &refused) && refused.namesCPU
}

// madeNothing says whether an error proves that no pod was made.
func madeNothing(err error) bool {
	return errors.As(err, new(*refusedError)) || apiclient.WasNotSent(err)
}

// running waits until the pod runs, or will not.
func (p *Manager) running(ctx context.Context, pod *corev1.Pod, kubelet nodepod.Kubelet) (lacks []string, err error) {
	var why string
	var lost error // of the last look
	created := time.Now()
	waited := created
	slow := newSlowStart(pod.Spec.NodeName, p.SlowStart)
	defer slow.end()
	for {
		now, err := getPod(ctx, p.client, pod.Namespace, pod.Name)
		if ctx.Err() == nil {
			lost = err
		}
		switch {
		case apiclient.HasStatus(err, http.StatusNotFound) || err == nil && now.UID != pod.UID:
			return nil, errors.New("the debug pod was deleted by another client")
		case err != nil && ctx.Err() == nil && apiclient.Refuses(err):
			return nil, err
		case err == nil && now.Status.Phase == corev1.PodRunning && ready(now):
			return nil, nil
		case err == nil:
			var events []corev1.Event
			if time.Since(waited) > 2*time.Second {
				waited = time.Now()
				events = eventsOf(ctx, p.client, pod)
			}
			if lacks := kubelet.Lacks(events); len(lacks) > 0 {
				return lacks, fmt.Errorf("the node has no %s", lacks[0])
			}
			reason, final := nodepod.Waits(p.Options, now, events)
			if lack := nodepod.Unadmitted(now); lack != "" {
				return nil, &unadmittedError{lack, reason}
			}
			if final {
				return nil, errors.New(reason)
			}
			slow.observe(now)
			if reason != "" && reason != why {
				why = reason
				p.phase(pod.Spec.NodeName, reason)
			}
		}
		select {
		case <-time.After(startPollInterval(time.Since(created))):
		case <-ctx.Done():
			if lost != nil {
				return nil, lost
			}
			if why == "" {
				why = nodepod.Late(p.Options)
			}
			return nil, fmt.Errorf("%s: %w", why, ctx.Err())
		}
	}
}

// startPollInterval grows with the wait, so that noticing the start adds about a twentieth to it. A watch would need another permission.
func startPollInterval(waited time.Duration) time.Duration {
	return min(max(waited/20, 100*time.Millisecond), time.Second)
}

// ready says whether the container runs.
func ready(pod *corev1.Pod) bool {
	for _, c := range pod.Status.ContainerStatuses {
		if c.Name == nodepod.Container && c.State.Running != nil {
			return true
		}
	}
	return false
}

func getPod(ctx context.Context, client *apiclient.Client, namespace, name string) (*corev1.Pod, error) {
	data, err := client.Get(ctx, apiclient.PodPath(namespace, name), nil)
	return decodePod(data, err)
}

// getPodNow is getPod without waiting for other requests, nor long.
func getPodNow(ctx context.Context, client *apiclient.Client, namespace, name string) (*corev1.Pod, error) {
	ctx, cancel := context.WithTimeout(ctx, RemovalTimeout)
	defer cancel()
	data, err := client.Send(ctx, http.MethodGet, apiclient.PodPath(namespace, name), nil, nil)
	return decodePod(data, err)
}

func decodePod(data []byte, err error) (*corev1.Pod, error) {
	if err != nil {
		return nil, err
	}
	var pod corev1.Pod
	if err := json.Unmarshal(data, &pod); err != nil {
		return nil, errors.New("the response is not a pod")
	}
	return &pod, nil
}

// eventsOf are those about a pod, none where they may not be listed.
func eventsOf(ctx context.Context, client *apiclient.Client, pod *corev1.Pod) []corev1.Event {
	query := url.Values{"limit": {"100"}, "fieldSelector": {fields.Set{"involvedObject.uid": string(pod.UID)}.AsSelector().String()}}
	data, err := client.Get(ctx, "/api/v1/namespaces/"+url.PathEscape(pod.Namespace)+"/events", query)
	var list corev1.EventList
	if err != nil || json.Unmarshal(data, &list) != nil {
		return nil
	}
	return list.Items
}
