package verify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// A pod is evicted only while its node is under pressure, so a calm watch shows nothing. This file says what "fixed" then rests on.

// PressureEviction is the last eviction of a watched pod under node pressure before the watch.
type PressureEviction struct {
	Resource string `json:"resource"`
	// Used is the usage of the containers that the kubelet's message lists.
	Used int64     `json:"used,omitempty"`
	At   time.Time `json:"at"`
}

// observeEvictions records the workload's last eviction under node pressure, if that was within a day before the watch.
func (l *Log) observeEvictions(s *snapshot.Snapshot, pods []corev1.Pod) {
	record := func(evicted nodepressure.Eviction) {
		isRecent := evicted.At.Before(l.Started) && l.Started.Sub(evicted.At) < day
		if evicted.Kind != eviction.NodeLow || !isRecent || (l.Eviction != nil && !evicted.At.After(l.Eviction.At)) {
			return
		}
		l.Eviction = &PressureEviction{Resource: evicted.Resource, At: evicted.At.UTC()}
		for _, consumer := range evicted.Consumers {
			const maxAmount = 1 << 50 // keeps the sum from overflowing
			if usage, err := resource.ParseQuantity(consumer.Usage); err == nil {
				l.Eviction.Used += min(usage.Value(), maxAmount)
			}
		}
	}
	for i := range pods {
		if pod := &pods[i]; pod.Status.Reason == reasonEvicted {
			evicted, _ := nodepressure.LastEviction(facts.NewPodWithoutCgroups(facts.NewNode(s, "", time.Time{}), pod))
			record(evicted)
		}
	}
	for _, event := range s.EventsFor(reasonEvicted) {
		if l.ownsGonePod(event.InvolvedObject) {
			record(nodepressure.Eviction{Message: eviction.ParseMessage(event.Message), At: facts.LastSeen(*event)})
		}
	}
}

// isEarlierEviction reports whether a finding is about the eviction of a pod's predecessor before the watch. [Verdict.JudgePressure] decides
// about that.
func (l *Log) isEarlierEviction(f check.Finding) bool {
	if f.Code != report.EvictedNodePressure || l.Eviction == nil || len(f.Because) == 0 {
		return false
	}
	at := f.Because[0].At // of the predecessor's event; the status of an evicted pod has none
	return !at.IsZero() && at.Time.Before(l.Started)
}

// pressure is what the nodes of the watched pods went through.
type pressure struct {
	// node met its threshold last at metAt. It is "" if none did.
	node  string
	metAt string
	// victims are the pods that were evicted meanwhile.
	victims []string
	because []report.Evidence
	// unread is set if the events of a node were not read.
	unread bool
	// covered is set if the request of each pod covers its usage.
	covered bool
}

// JudgePressure completes a verdict without a failure from the last reading. After an eviction, "fixed" needs a pressure that the pods
// have outlasted, or else a request that covers their usage.
func (v *Verdict) JudgePressure(s *snapshot.Snapshot) {
	if v.failed() || v.log.onlyTarget() {
		return
	}
	v.pressure = pressure{covered: true}
	pods, _ := s.Pods()
	seen := map[string]bool{"": true}
	for _, watched := range v.PodsToExplain(maxPods) {
		i := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return pod.UID == watched.UID })
		if i < 0 {
			continue
		}
		pod := &pods[i]
		v.pressure.covered = v.pressure.covered && v.requestCovers(watched, pod)
		if !seen[pod.Spec.NodeName] {
			seen[pod.Spec.NodeName] = true
			v.addPressureOn(facts.NewNode(s, pod.Spec.NodeName, time.Time{}), pod.CreationTimestamp.Time)
		}
	}
	if v.State == report.StateFixed && v.isAboutEviction() && v.pressure.node == "" && !v.pressure.covered {
		v.State = report.StateTooEarly
		v.Reason = NoPressure
	}
}

// isAboutEviction reports whether the fix is taken for that of an eviction, because no other failure is known and it raised no CPU limit.
func (v *Verdict) isAboutEviction() bool {
	return v.log.Eviction != nil && v.before.failure == nil && !v.RaisedCPU() && (v.Reason == NoFailure || v.Reason == NoPressure)
}

// requestCovers reports whether a pod requests its peak during the watch. The usage at the eviction counts too, unless the fix has changed
// the program and a peak was measured since.
func (v *Verdict) requestCovers(watched *Pod, pod *corev1.Pod) bool {
	if v.log.Eviction == nil {
		return false
	}
	name := corev1.ResourceName(v.log.Eviction.Resource)
	var peak uint64
	for _, container := range watched.Containers {
		if name == corev1.ResourceMemory && !container.Init {
			peak += container.Peak
		}
	}
	changedProgram := slices.ContainsFunc(v.changes, func(d facts.Difference) bool { return d.Kind != facts.ResourcesDifference })
	if peak == 0 || !changedProgram {
		peak = max(peak, uint64(max(v.log.Eviction.Used, 0)))
	}
	return peak > 0 && uint64(max(eviction.Request(pod, name, true), 0)) >= peak
}

// addPressureOn records whether a node met an eviction threshold during the watch, after the pod was created.
func (v *Verdict) addPressureOn(node *facts.Node, created time.Time) {
	since := slices.MaxFunc([]time.Time{v.log.Started, created}, time.Time.Compare)
	_, err := node.Snap.Events()
	lacksEvents := func(read snapshot.FailedRead) bool {
		return read.Path == "cluster/events.json" && cmp.Or(read.Node, node.Name) == node.Name
	}
	v.pressure.unread = v.pressure.unread || err != nil || slices.ContainsFunc(node.Snap.FailedReads(), lacksEvents)
	met := func(at time.Time, evidence report.Evidence) {
		v.pressure.node = node.Name
		v.pressure.metAt = node.Clocks([]time.Time{at})
		v.pressure.because = append(v.pressure.because, evidence)
	}
	isRelevant := func(resource string) bool { return v.log.Eviction == nil || resource == v.log.Eviction.Resource }
	for _, event := range node.EventsOf(node.IsNodeEvent, "EvictionThresholdMet") {
		if facts.LastSeen(event).After(since) && isRelevant(strings.TrimPrefix(event.Message, "Attempting to reclaim ")) {
			met(facts.LastSeen(event), facts.EventEvidence(event, "the node met an eviction threshold during the watch"))
		}
	}
	for _, victim := range nodepressure.VictimsOn(node) {
		if victim.At.After(since) && isRelevant(victim.Resource) {
			met(victim.At, victim.Evidence)
			v.pressure.victims = append(v.pressure.victims, victim.Pod.String())
		}
	}
}

// pressureFigure returns the row that says whether a node met its threshold. A calm node gets one only after an eviction.
func (v *Verdict) pressureFigure() []report.Figure {
	var text string
	switch seen := v.pressure; {
	case len(seen.victims) > 0:
		text = fmt.Sprintf("%s met its eviction threshold at %s, and evicted %s", seen.node, seen.metAt, screen.FirstNames(slices.Compact(seen.victims)))
	case seen.node != "":
		text = fmt.Sprintf("%s met its eviction threshold at %s", seen.node, seen.metAt)
	case !v.isAboutEviction():
		return nil
	case seen.unread:
		text = "its events were not read, so it may have met its eviction threshold"
	default:
		text = "did not meet its eviction threshold during the watch"
	}
	return []report.Figure{{Name: "pressure", Label: screen.Node, Text: text}}
}

// evictionConclusion says what the verdict "fixed" rests on after an eviction.
func (v *Verdict) evictionConclusion() string {
	switch seen := v.pressure; {
	case len(seen.victims) > 0:
		return fmt.Sprintf("Its pods outlasted the pressure, but the kubelet evicted %s instead.", screen.FirstNames(slices.Compact(seen.victims)))
	case seen.node != "":
		return "Its pods outlasted the pressure."
	}
	return fmt.Sprintf("No pressure has tested the fix. This rests on requests.%s, which covers the usage.", v.log.Eviction.Resource)
}

// awaitPressure is the next step if neither a pressure nor a request confirms the fix.
func (v *Verdict) awaitPressure() check.Remedy {
	summary := "Verify again at a time when the node used to run low."
	if v.log.Eviction.Resource == string(corev1.ResourceMemory) {
		summary = "requests.memory does not cover the usage. Raise it, or verify again at a time when the node used to run low."
	}
	return check.Next(summary, v.verifyCommand(0))
}
