package watch

import (
	"slices"
	"time"
)

// baseline is how the subject did before the fix, as far as that is known.
type baseline struct {
	// failure is the earlier failure that took longest, nil if none was seen. replaced: it happened under another spec.
	failure  *End
	replaced bool
	// sameTemplate: the latest template has failed before the watch.
	sameTemplate bool
	// old are the pods of earlier revisions, and previous those of them that the latest revision replaced.
	old, previous []*Pod
}

func (l *Log) baseline() baseline {
	b := baseline{old: l.pods(false)}
	take := func(e *End, replaced bool) {
		if e.Container != "" && (b.failure == nil || e.Lasted() > b.failure.Lasted()) {
			b.failure = e
			b.replaced = replaced
		}
	}
	for _, p := range b.old {
		for i := range p.Ends {
			take(&p.Ends[i], true)
		}
		if p.WasLive && (l.Previous == nil || p.template() == l.Previous.Name) {
			b.previous = append(b.previous, p)
		}
	}
	for _, p := range l.pods(true) {
		for i := range p.Ends {
			if e := &p.Ends[i]; e.Earlier {
				take(e, p.Resized)
				b.sameTemplate = b.sameTemplate || (e.Container != "" && !p.Resized)
			}
		}
	}
	if l.StoredFailure != nil {
		take(l.StoredFailure, false)
	}
	for _, job := range l.Jobs {
		if job.Failed == "" || (!job.Earlier && job.Revision == l.Rollout.Revision) {
			continue
		}
		b.sameTemplate = b.sameTemplate || job.Earlier
		if b.failure == nil { // its pods are gone
			b.failure = &End{Reason: job.Failed}
		}
	}
	return b
}

func (b baseline) lasted() time.Duration {
	if b.failure == nil {
		return 0
	}
	return b.failure.Lasted()
}

// killed reports whether the container is known to have been OOMKilled before.
func (b baseline) killed(container string) bool {
	return b.failure != nil && b.failure.OOM() && b.failure.Container == container
}

// healthy reports whether pods of the previous revision were seen, and all were Ready without a failure.
func (b baseline) healthy() bool {
	return len(b.previous) > 0 && !slices.ContainsFunc(b.previous, func(p *Pod) bool { return !p.Ready || p.hasFailed() })
}

// stillHealthy reports whether such pods keep running beside the new ones, which excludes a cause that affects both.
func (b baseline) stillHealthy() bool {
	return b.healthy() && slices.ContainsFunc(b.previous, func(p *Pod) bool { return p.Live })
}

// neededAfter is how long to watch for a failure that took so long: twice that. Beyond a day, which covers a daily peak, a quarter more
// is enough.
func neededAfter(lasted time.Duration) time.Duration {
	return min(2*lasted, max(day, lasted+lasted/4))
}
