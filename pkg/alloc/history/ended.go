package history

import (
	"cmp"
	"slices"
	"time"
)

// endedPod is a pod that has ended, with what it held. That is from the record if it is still there, and otherwise replayed.
type endedPod struct {
	Pod
	held
	placed bool
}

// countEnded replays a step again with the ended pods that overlapped its admission. If the step still does not follow, it tries the
// record's entries of inactive pods, whose times may be unknown.
func (r *replay) countEnded(s *Step) {
	at := cmp.Or(s.Pod.Admitted, s.Pod.CreationTimestamp.Time)
	var overlapping []held
	allPlaced := true
	for _, pod := range r.ended() {
		if !pod.Admitted.After(at) && !pod.Ended.Before(at) {
			overlapping = append(overlapping, pod.held)
			allPlaced = allPlaced && pod.placed
		}
	}
	s.OmitsEnded = len(overlapping) > 0
	follows := func(others []held) bool {
		attempt := *s
		if len(others) == 0 || !r.try(&attempt, append(r.holders(s.before), others...)) {
			return false
		}
		s.Trace = attempt.Trace
		return true
	}
	if follows(overlapping) {
		s.Verdict = FollowsListed
		s.OmitsEnded = !allPlaced
	} else if s.Verdict == NotFound && follows(r.stale()) {
		s.Verdict = FollowsListed
	}
}

// placeEnded admits each ended pod at its time.
func (r *replay) placeEnded() (all []endedPod) {
	for _, pod := range slices.Concat(grouped(r.in.Ended, func(pod Pod) time.Time { return pod.Admitted })...) {
		step, holds := r.wants(pod)
		if len(step.Recorded)+len(step.RecordedMemory) > 0 {
			all = append(all, endedPod{Pod: pod, held: r.recordOf(string(pod.UID)), placed: true})
		} else if holds {
			all = append(all, r.placeAfter(pod, all))
		}
	}
	return all
}

// placeAfter admits an ended pod beside the active pods that came before it, and those of ended that were still running.
func (r *replay) placeAfter(pod Pod, ended []endedPod) endedPod {
	earlier := slices.DeleteFunc(slices.Clone(r.in.Active), func(other Pod) bool {
		return cmp.Or(other.Admitted, other.CreationTimestamp.Time).After(pod.Admitted)
	})
	holders := r.holders(earlier)
	for _, other := range ended {
		if other.Ended.After(pod.Admitted) {
			holders = append(holders, other.held)
		}
	}
	state, fits := r.situation(holders...)
	if !fits {
		return endedPod{Pod: pod}
	}
	result := r.run(r.admission(pod, earlier), state, nil)
	return endedPod{Pod: pod, held: result.all, placed: !result.failed && result.refusal == ""}
}
