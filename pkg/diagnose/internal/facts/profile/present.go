package profile

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Present returns a copy of the profile with the flags and limits of the workload's current pod template, or p if they are the same.
// A fix edits the template, which may have changed since the pod was created.
func (p *Profile) Present() *Profile {
	template := p.Pod.Template(p.Container.Name)
	if p.PodProfile != nil || template == nil {
		return p
	}
	revision := p.Pod.Revision(p.Pod.Workload())
	if revision == facts.CurrentRevision { // any difference comes from admission or a resize
		return p
	}
	updated := *p
	updated.PodProfile = p
	updated.Container.Container = *template
	podFlags := p.specFlags()
	templateFlags := updated.specFlags()
	added := slices.DeleteFunc(slices.Clone(templateFlags), func(f Flag) bool { return slices.ContainsFunc(podFlags, f.equals) || p.ignoresFlag(f) })
	removedFromTemplate := func(f Flag) bool {
		// Without the revisions, a flag that only the pod has may come from a webhook.
		edited := revision == facts.OutdatedRevision || slices.ContainsFunc(added, f.sameNameAndSource)
		return edited && slices.ContainsFunc(podFlags, f.equals) && !slices.ContainsFunc(templateFlags, f.equals)
	}
	kept := slices.DeleteFunc(slices.Clone(p.Flags), removedFromTemplate)
	if flagsUnchanged := len(added) == 0 && len(kept) == len(p.Flags); flagsUnchanged {
		updated.Container = p.Container
	}
	updated.Flags = withTemplateFlags(kept, added, p.Flags)
	updated.Container.Resources.Limits = facts.MergeResourceLists(p.Container.Resources.Limits, template.Resources.Limits)
	if len(updated.TemplateChanges()) == 0 {
		return p
	}
	return &updated
}

// withTemplateFlags appends the flags that a template added to kept, and sorts the result by precedence. An added flag that only changes
// the value of one of podFlags inherits the precedence that was observed for it.
func withTemplateFlags(kept, added, podFlags []Flag) []Flag {
	for _, f := range added {
		if i := slices.IndexFunc(podFlags, f.sameNameAndSource); i >= 0 {
			f.Observed = podFlags[i].Observed
			f.precedence = podFlags[i].precedence
		}
		kept = append(kept, f)
	}
	return sortByPrecedence(kept)
}

func (f Flag) sameNameAndSource(other Flag) bool {
	return f.Name == other.Name && f.Source == other.Source && f.Variable == other.Variable
}

func (f Flag) equals(other Flag) bool { return f.sameNameAndSource(other) && f.Value == other.Value }

// TemplateChanges describes each flag and limit in which the workload's current template differs from the pod.
// It returns nil unless p is a changed profile that [Profile.Present] returned.
func (p *Profile) TemplateChanges() (out []string) {
	if p.PodProfile == nil {
		return nil
	}
	for _, f := range p.Flags {
		if !slices.ContainsFunc(p.PodProfile.Flags, f.equals) {
			out = append(out, f.Text())
		}
	}
	for _, f := range p.PodProfile.Flags {
		if !slices.ContainsFunc(p.Flags, f.sameNameAndSource) {
			out = append(out, "no "+f.Name)
		}
	}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if limit := p.Container.Resources.Limits[name]; !limit.Equal(p.PodProfile.Container.Resources.Limits[name]) {
			out = append(out, fmt.Sprintf("a %s limit of %s", name, &limit))
		}
	}
	return out
}

// TemplateFlagFor returns the current template's flag with the same role as f, a flag of the pod, or nil if it has none. It returns f if
// the template is unchanged.
func (p *Profile) TemplateFlagFor(f *Flag) *Flag {
	if p.PodProfile == nil || f == nil {
		return f
	}
	if now, presence := p.Flag(f.Role); presence == Set {
		return &now
	}
	return nil
}
