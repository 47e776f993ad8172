package fix

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file joins several fixes of one pod into one edit.

// Together returns the first fix, extended with the others and their warnings under a new summary. Those that go to another place, such
// as an injector, follow it unchanged.
func Together(summary string, fixes ...check.Remedy) []check.Remedy {
	if len(fixes) < 2 {
		return fixes
	}
	joined := fixes[0]
	original, ok := joined.Intent.(*intent)
	if !ok || (original.want.Volume == "" && !original.isPlainContainerChange()) {
		return append(fixes[:1:1], Together(summary, fixes[1:]...)...)
	}
	all := *original
	all.summary = summary
	var apart []check.Remedy
	for _, r := range fixes[1:] {
		if in, isChange := r.Intent.(*intent); isChange && in.isPlainContainerChange() {
			all.want = withPart(all.want, in.want)
			joined.Cautions = joined.Cautions.And(r.Cautions)
		} else {
			apart = append(apart, r)
		}
	}
	if len(apart) == len(fixes)-1 {
		return fixes
	}
	return append([]check.Remedy{replanned(joined, *original, all)}, apart...)
}

// withPart adds the change of one container to want. Where both set an amount, that of want stays.
func withPart(want, part change.Resources) change.Resources {
	parts := splitByContainer(want)
	i := slices.IndexFunc(parts, func(other change.Resources) bool { return cmp.Or(other.Container, part.Container) == part.Container })
	if i < 0 {
		return joinContainers(append(parts, part))
	}
	same := &parts[i]
	same.Container = part.Container
	same.Init = part.Init
	same.Own.Limits = facts.MergeResourceLists(part.Own.Limits, same.Own.Limits)
	same.Own.Requests = facts.MergeResourceLists(part.Own.Requests, same.Own.Requests)
	same.NoLimit = cmp.Or(same.NoLimit, part.NoLimit)
	return joinContainers(parts)
}

func isContainerFailure(f check.Finding) bool {
	group := f.Code.Group()
	lacksResources := group == report.GroupMemory || group == report.GroupCPU || f.Category() == report.CategoryTerminated
	return lacksResources && f.Subject.Container != "" && f.Severity != report.Info && !f.Past && f.Plays() == report.RoleCause
}

// cure is the change that ends a container's failure.
type cure struct {
	intent
	// afterKill is set for the lasting throttling of a container that is also OOMKilled.
	afterKill bool
}

// curesOf returns the first fix of each failing container, if a patch of that container makes all of it. An OOMKilled container can have
// a second one for its CPU limit, unless only its restarts are throttled.
func curesOf(findings []check.Finding) (cures []cure) {
	for _, f := range findings {
		if !isContainerFailure(f) {
			continue
		}
		in, isPlain := leadingPlainChange(f)
		if !isPlain || in.corrects || in.want.Volume != "" || len(in.program.Settings)+len(in.program.Arguments) > 0 {
			continue
		}
		isKilled := slices.ContainsFunc(findings, func(other check.Finding) bool { return other.Subject == f.Subject && isOOMKill(other) && !other.Past })
		next := cure{in, isKilled && !isOOMKill(f)}
		if next.afterKill && (!f.Lasting || in.hasSizedSettings() || in.isNonResourceChange()) {
			continue
		}
		if !slices.ContainsFunc(cures, func(other cure) bool { return other.sharesContainer(in) && other.afterKill == next.afterKill }) {
			cures = append(cures, next)
		}
	}
	return cures
}

// joinCures extends the first fix of a failure with the other cures of its pod. A cure stays apart if it would keep that fix from being
// applied as it is.
func joinCures(f *check.Finding, cures []cure) {
	original, isPlain := leadingPlainChange(*f)
	if !isPlain || original.corrects {
		return
	}
	all := original
	isJoined := false
	for _, other := range cures {
		wider, isWider := all.withCure(other, isOOMKill(*f))
		if !isWider {
			continue
		}
		if e := wider.evaluate(); e.rejection == nil && e.noFit == nil && e.plan.delivery == original.buildPlan().delivery {
			all = wider
			isJoined = true
		}
	}
	if isJoined { // the fix alone stays behind it, in case the API server denies the rest
		f.Remedies = append([]check.Remedy{replanned(f.Remedies[0], original, all)}, f.Remedies...)
	}
}

// withCure returns the intent with a further cure, or false if that adds nothing. ofKill is set if the intent is that of an OOM kill.
func (in intent) withCure(other cure, ofKill bool) (intent, bool) {
	name := other.want.Container
	changesContainer := slices.ContainsFunc(splitByContainer(in.want), func(part change.Resources) bool { return part.Container == name })
	if other.pod.Object != in.pod.Object || (changesContainer && !(ofKill && other.afterKill)) {
		return in, false
	}
	text := fmt.Sprintf("This also fixes container %s.", name)
	if in.sharesContainer(other.intent) {
		text = "The container is throttled too, so this also lifts limits.cpu."
	} else if other.afterKill {
		text = fmt.Sprintf("It lifts limits.cpu of %s too.", name)
	}
	in.want = withPart(in.want, other.want)
	in.alsoCures = check.Sentences(in.alsoCures, text)
	return in, true
}
