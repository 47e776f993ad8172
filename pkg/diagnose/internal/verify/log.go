package verify

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/hidden"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Log is what was seen of a pod or a workload. Its JSON form is [workload.WatchFile].
type Log struct {
	// Subject is as "deployment shop/web".
	Subject string    `json:"subject"`
	UID     types.UID `json:"uid"`
	// For is how long to watch after the rollout, 0 for as long as needed. RolloutTimeout is how long to wait for that.
	For            time.Duration `json:"forNanos,omitempty"`
	RolloutTimeout time.Duration `json:"rolloutTimeoutNanos"`
	// RolloutLimit extends that wait for a rollout that is not stuck.
	RolloutLimit time.Duration `json:"rolloutLimitNanos,omitempty"`
	Target       Target        `json:"target,omitempty"`
	OldValue     OldValue      `json:"oldValue,omitempty"`

	Started time.Time `json:"started"`
	Now     time.Time `json:"now"`
	// RolledOut is when Revision was first seen to have reached all pods.
	RolledOut   time.Time `json:"rolledOut,omitzero"`
	Revision    string    `json:"revision,omitempty"`
	Interrupted bool      `json:"interrupted,omitempty"`
	Pods        []Pod     `json:"pods"`
	// RolloutStarted is when the wait for the latest rollout began, and Progressed when its Progress last grew.
	RolloutStarted time.Time `json:"rolloutStarted,omitzero"`
	Progressed     time.Time `json:"progressed,omitzero"`
	Progress       int       `json:"progress,omitempty"`
	// LastTerminating is when a pod was last seen terminating, and so holding quota that it was about to free.
	LastTerminating time.Time `json:"quiet,omitzero"`
	Jobs            []Job     `json:"jobs,omitempty"`
	// LastReleasing is when a running pod was last seen terminating.
	LastReleasing time.Time `json:"releasing,omitzero"`
	// SyncTimeout is how long to wait for Flux or Argo CD to change a failing template, and Synced is set once the template has changed.
	SyncTimeout time.Duration `json:"syncTimeoutNanos,omitempty"`
	Synced      bool          `json:"synced,omitempty"`
	// DeletedPodFailure is the slowest failure that history or events record of pods that are gone.
	DeletedPodFailure *Failure `json:"storedFailure,omitempty"`
	// FailedBeforePrevious: every such failure belongs to a revision that is older than Previous.
	FailedBeforePrevious bool `json:"failedBeforePrevious,omitempty"`

	// Eviction is set if node pressure has recently evicted a pod of the workload.
	Eviction *PressureEviction `json:"eviction,omitempty"`

	// DebugPodSerials identify, by node, the debug pods of the next samples.
	DebugPodSerials map[string]int `json:"-"`

	// The rest follows from the latest snapshot.
	Ref      workload.Ref    `json:"-"`
	Rollout  facts.Rollout   `json:"-"`
	Workload *facts.Workload `json:"-"` // nil for a pod
	Previous *facts.Revision `json:"-"`
	// history has all revisions, and latest is the present one.
	history changed.History
	latest  facts.Revision
	// olderRevisions are the revisions before Previous.
	olderRevisions []facts.Revision
	// revisionCreated is when the latest revision was created, if that is known. hidden has the groups of its variables and arguments.
	revisionCreated time.Time
	hidden          hidden.Groups
	// denial is why the API server rejects the latest revision's pods, and deniedAt its last known time.
	denial   facts.Denial
	deniedAt time.Time
	// origin is what applies the workload, if that is a GitOps tool, and trouble the state of that tool.
	origin  facts.Origin
	trouble fix.SyncTrouble
	// syncSteps are what a person must do before that tool applies a commit.
	syncSteps change.Steps
	// hasOldValue is set while the change of OldValue has not arrived.
	hasOldValue bool
	// closed: the watch is over, so a further snapshot adds failures and peaks, but no time.
	closed bool
	// resizing: the latest snapshot or the one before it shows a resize that has not reached the containers.
	resizing bool
}

// Pod is a pod that was seen at least once.
type Pod struct {
	Name     string    `json:"name"`
	UID      types.UID `json:"uid"`
	Revision string    `json:"revision"`
	Created  time.Time `json:"created"`
	// Template names the object of that revision, if Revision does not. Job is the run of a CronJob that the pod belongs to.
	Template string `json:"template,omitempty"`
	Job      string `json:"job,omitempty"`
	// Resized: its spec may have changed in place, so an earlier failure says nothing about the present limits.
	Resized bool `json:"resized,omitempty"`
	// BeforeResize has the limits that a resize was seen to replace, or that the original of a copy had.
	BeforeResize []Container `json:"beforeResize,omitempty"`
	// WasLive and WasReady hold for any reading.
	WasLive  bool `json:"wasLive,omitempty"`
	WasReady bool `json:"wasReady,omitempty"`
	// Live: it is neither deleted nor over.
	Live      bool `json:"live,omitempty"`
	Scheduled bool `json:"scheduled,omitempty"`
	Admitted  bool `json:"admitted,omitempty"`
	Ran       bool `json:"ran,omitempty"`
	Ready     bool `json:"ready,omitempty"`
	// LostReadiness: it was Ready after the rollout, and then was not.
	LostReadiness bool `json:"lostReadiness,omitempty"`
	// Vanished: after the rollout, it was live at one reading and gone at the next, so nothing shows how it ended.
	Vanished bool `json:"vanished,omitempty"`
	// Waiting is why it does not start, as its status has it. Initializing: an init container runs, or a startup probe has not passed yet.
	Waiting      string `json:"waiting,omitempty"`
	Initializing bool   `json:"initializing,omitempty"`
	// Peak is memory.peak of the pod's cgroup, which outlives its containers.
	Peak       uint64      `json:"peak,omitempty"`
	PeakAt     time.Time   `json:"peakAt,omitzero"`
	Containers []Container `json:"containers"`
	Failures   []Failure   `json:"ends,omitempty"`
}

// Container is one of a [Pod].
type Container struct {
	Name string `json:"name"`
	// Init: it runs to completion before the others start.
	Init bool `json:"init,omitempty"`
	// A container without a limit of its own has that of its pod.
	MemoryLimit uint64 `json:"memoryLimit,omitempty"`
	MilliCPU    int64  `json:"milliCPULimit,omitempty"`
	Restarts    int32  `json:"restarts,omitempty"`
	// Started is when its latest run began, and Finished when it succeeded.
	Started  time.Time `json:"started,omitzero"`
	Finished time.Time `json:"finished,omitzero"`

	// Peak is its highest usage without page cache, and Cache the most page cache. ExactPeak is set if the kernel recorded the peak, so
	// that no spike between two samples is missing.
	Peak      uint64 `json:"peak,omitempty"`
	Cache     uint64 `json:"cache,omitempty"`
	ExactPeak bool   `json:"exact,omitempty"`
	// FinalPeak is set if a recording read the peak after the container had finished.
	FinalPeak bool `json:"final,omitempty"`
	// Ceiling is the heap or the cache that the program fills by design, if that fits the limit.
	Ceiling uint64 `json:"ceiling,omitempty"`
	// Kills are the processes that were OOM-killed while it kept running, KillsBefore of them before a resize.
	Kills       uint64       `json:"kills,omitempty"`
	KillsBefore uint64       `json:"killsBefore,omitempty"`
	Samples     []Sample     `json:"samples,omitempty"`
	Stored      *StoredUsage `json:"stored,omitempty"`
}

// Failure is a failure of a container, or of the whole pod if Container is empty.
type Failure struct {
	Container string    `json:"container,omitempty"`
	Reason    string    `json:"reason,omitempty"`
	ExitCode  int32     `json:"exitCode,omitempty"`
	Started   time.Time `json:"started,omitzero"`
	At        time.Time `json:"at,omitzero"`
	// BeforeFix is set if the failure happened before the watch, and a fix may have followed it.
	BeforeFix bool `json:"earlier,omitempty"`
}

// OOM reports whether the container was OOMKilled.
func (f Failure) OOM() bool { return f.Reason == facts.ReasonOOMKilled }

// isLostStatus reports whether the kubelet only lost track of the container, as after an eviction. Nothing dates that.
func (f Failure) isLostStatus() bool { return f.Reason == "ContainerStatusUnknown" && f.At.IsZero() }

// RunTime returns how long the container ran before it failed, at most a year, or 0 if that is not known.
func (f Failure) RunTime() time.Duration {
	if f.Started.Unix() <= 0 { // runtimes report 1970 for a container that never started
		return 0
	}
	return min(max(f.At.Sub(f.Started), 0), 365*24*time.Hour)
}

// Read returns the watch log that the snapshot stores for ref, or nil if there is none. The file has one record for each watched object.
func Read(s *snapshot.Snapshot, ref workload.Ref) (*Log, error) {
	data, err := s.File(workload.WatchFile)
	if facts.IsAbsent(err) {
		return nil, nil
	}
	records := json.NewDecoder(bytes.NewReader(data))
	var found *Log
	for first := true; ; first = false {
		l := &Log{Ref: ref, closed: true}
		switch err := cmp.Or(err, records.Decode(l)); { // an error from reading the file takes precedence
		case errors.Is(err, io.EOF) && !first: // a file without any record is invalid
			return found, nil
		case err != nil || max(len(l.Pods), len(l.Jobs)) > maxPods:
			return nil, fmt.Errorf("%s is not the record of a watch", workload.WatchFile)
		case l.Subject == ref.String():
			found = l
		}
	}
}

// maxPods bounds a log, as a controller can create failing pods without end.
const maxPods = 2000

// Observe updates the log from one snapshot of the watched workload and its pods. owner is nil for a single pod or a custom controller. It
// returns an error if the object cannot be verified.
func (l *Log) Observe(s *snapshot.Snapshot, owner *facts.Workload, pods []corev1.Pod) error {
	if err := l.Target.validate(pods); err != nil {
		return err
	}
	var uid types.UID
	l.Workload = owner
	if owner != nil {
		uid = owner.Meta.UID
		l.Rollout = owner.Rollout(s)
		l.awaitParallelPods(s, pods)
	} else if l.Ref.Kind.IsCustom() {
		if err := l.observeCustom(pods); err != nil {
			return err
		}
	} else {
		before := l.Rollout
		uid = pods[0].UID
		l.Rollout = facts.RolloutOfPod(&pods[0])
		// The rollout of a single pod is its resize. It counts as in progress if it is incomplete now, or was at the previous reading.
		l.resizing = before.Updated < before.Wanted || l.Rollout.Updated == 0
	}
	now, _ := s.Now()
	first := l.Subject == ""
	if first {
		l.Subject = l.Ref.String()
		l.UID = uid
		l.Started = now
	}
	switch {
	case uid != l.UID:
		return fmt.Errorf("%s was deleted and created again during the watch", l.Ref)
	case l.Rollout.Wanted == 0:
		return fmt.Errorf("%s has no pods to verify: it wants 0 replicas", l.Ref)
	}
	if !l.closed {
		l.Now = now
	}
	newRevision := l.Rollout.Revision != "" && l.Rollout.Revision != l.Revision
	newResize := l.Ref.IsPod() && l.Rollout.Updated == 0 && !l.RolledOut.IsZero()
	newRollout := newRevision || newResize
	if newRollout {
		l.Revision = l.Rollout.Revision
		l.RolledOut = time.Time{}
	}
	l.observeJobs(l.Rollout.Runs, first)
	l.observePods(pods)
	l.observeTermination(pods)
	if newRollout && !first {
		l.beginRollout()
		l.Synced = l.SyncTimeout > 0 // if a GitOps sync was expected, this is it
	}
	l.observeProgress(pods)
	if owner != nil {
		l.observeHistory(changed.HistoryOf(s, owner))
		l.observeDenial(s, pods)
		l.observeSync(s, first)
	} else if l.Ref.Kind.IsCustom() && len(pods) > 0 {
		l.observeCustomSync(s, &pods[0])
	}
	if err := l.observeOldValue(pods, first); err != nil {
		return err
	}
	if first {
		l.observeEvents(s)
	}
	if first || l.closed {
		l.observeEvictions(s, pods)
	}
	if l.Rollout.Done && l.RolledOut.IsZero() {
		l.RolledOut = l.Now
	}
	return nil
}

// observePods updates the entries of all pods, and marks those that lost readiness after the rollout.
func (l *Log) observePods(pods []corev1.Pod) {
	l.observeVanished(pods)
	for i := range l.Pods {
		l.Pods[i].Live = false
	}
	for i := range pods {
		p := l.findOrAddPod(&pods[i])
		if p == nil {
			continue
		}
		wasReady := p.Ready
		l.update(p, &pods[i])
		becameUnready := wasReady && p.Live && !p.Ready
		if becameUnready && !l.RolledOut.IsZero() && pods[i].Spec.RestartPolicy == corev1.RestartPolicyAlways {
			p.LostReadiness = true
		}
	}
}

// observeVanished marks the pods that are gone without having been seen terminating, apart from those that a scale-down explains.
func (l *Log) observeVanished(pods []corev1.Pod) {
	if l.RolledOut.IsZero() || l.Rollout.Batch || l.closed {
		return
	}
	live := slices.DeleteFunc(l.podsByRevision(true), func(p *Pod) bool { return !p.Live })
	// A scale-down explains as many missing pods as exceed the wanted replicas.
	surplus := len(live) - int(l.Rollout.Wanted)
	exists := make(map[types.UID]bool, len(pods))
	for i := range pods {
		exists[pods[i].UID] = true
	}
	for _, p := range live {
		if !exists[p.UID] {
			p.Vanished = surplus <= 0
			surplus--
		}
	}
}

// earlierRevision matches no real revision, so a pod with it counts as an old one.
const earlierRevision = "earlier"

// findOrAddPod returns the log's entry for the pod, and adds one if needed. It returns nil if the log is full.
func (l *Log) findOrAddPod(pod *corev1.Pod) *Pod {
	if i := slices.IndexFunc(l.Pods, func(p Pod) bool { return p.UID == pod.UID && p.Name == pod.Name }); i >= 0 {
		return &l.Pods[i]
	}
	if len(l.Pods) == maxPods {
		return nil
	}
	p := Pod{Name: pod.Name, UID: pod.UID, Created: pod.CreationTimestamp.UTC(), Revision: facts.RevisionOfPod(l.Ref.Kind, pod)}
	if l.Ref.Kind.Kind == workload.DaemonSet.Kind {
		p.Template = l.Ref.Name + "-" + pod.Labels[appsv1.ControllerRevisionHashLabelKey]
	}
	if l.Workload != nil && l.Workload.LimitsPredate(pod) {
		p.Revision = earlierRevision
	}
	l.Pods = append(l.Pods, p)
	return &l.Pods[len(l.Pods)-1]
}

// Container returns the container with the given name, or nil.
func (p *Pod) Container(name string) *Container {
	if i := slices.IndexFunc(p.Containers, func(container Container) bool { return container.Name == name }); i >= 0 {
		return &p.Containers[i]
	}
	return nil
}

// podsByRevision returns the pods of the latest revision if latest is true, and otherwise the pods of all other revisions.
func (l *Log) podsByRevision(latest bool) []*Pod {
	var out []*Pod
	for i := range l.Pods {
		if isLatest := l.Rollout.Revision != "" && l.Pods[i].Revision == l.Rollout.Revision; isLatest == latest {
			out = append(out, &l.Pods[i])
		}
	}
	return out
}

// PodsToSample returns the names of up to limit pods whose usage should be read. Pods that were sampled before come first.
func (l *Log) PodsToSample(limit int) []string {
	if l.onlyTarget() {
		return nil
	}
	var sampled, unsampled []string
	for _, p := range l.podsByRevision(true) {
		switch {
		case p.sampled() && (p.Live || p.justFinished(l.Now)):
			sampled = append(sampled, p.Name)
		case p.Live && p.Scheduled:
			unsampled = append(unsampled, p.Name)
		}
	}
	all := append(sampled, unsampled...)
	return all[:min(len(all), limit)]
}

func (p *Pod) sampled() bool {
	return slices.ContainsFunc(p.Containers, func(container Container) bool { return len(container.Samples) > 0 })
}

// justFinished reports whether the cgroup of a completed pod may still be there, with its peak.
func (p *Pod) justFinished(now time.Time) bool {
	return slices.ContainsFunc(p.Containers, func(container Container) bool { return !container.Init && now.Sub(container.Finished) < 10*time.Second })
}

// NeedsFrequentSamples reports whether a young pod has a Job or init container that may finish before the next regular sample.
func (l *Log) NeedsFrequentSamples() bool {
	return slices.ContainsFunc(l.podsByRevision(true), func(p *Pod) bool {
		young := l.Now.Sub(p.Created) < 5*time.Minute
		return p.Live && young && l.isShortLived(p)
	})
}
