package compose

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file says which recommendations a format holds. It holds a fix whole, or not at all.

// Omission is why a format does not hold a fix.
type Omission string

const (
	notAChange     Omission = "the screen recommends no change now"
	notAnEdit      Omission = "the fix is a command or a manual change"
	partlyManual   Omission = "a part of the fix is a manual change"
	notInValues    Omission = "no known key of a chart's values holds the whole fix"
	endangersPods  Omission = "its rollout could replace working pods with failing ones"
	curedByOther   Omission = "another fix removes the cause"
	afterRejection Omission = "the rejected replicas come first"
	unprotected    Omission = "running pods have to be protected first"
	onlyInPlace    Omission = "a rollout would delete its data, so the fix resizes the running pod"
	contradictsOne Omission = "another fix sets the same field to another value"
	// nothingToHold needs no note: the finding has no edit, or an earlier fix stands for it.
	nothingToHold Omission = "there is nothing to hold"
)

// ForPatch returns the recommendations of -o patch and -o kustomize, except for the steps of a plan.
func ForPatch(reports []report.Report) Recommendations {
	return recommendationsOf(reports).joined(func(fix Recommendation) Omission {
		setsByHand := func(step change.Step) bool { return step.Sets != nil && len(step.Edits) == 0 }
		switch {
		case len(fix.Edits) == 0:
			return notAnEdit
		case len(report.ManualSettings(fix.Settings)) > 0, slices.ContainsFunc(fix.Steps, setsByHand):
			return partlyManual
		}
		return ""
	})
}

// ForValues returns the recommendations of -o values. Of a plan, it has only the steps that are left out.
func ForValues(reports []report.Report) Recommendations {
	all := recommendationsOf(reports).joined(func(fix Recommendation) Omission {
		switch {
		case !fix.isShown():
			return nothingToHold
		case fix.Values == nil || fix.Values.YAML == "" || !FitsValues(fix.Steps, *fix.Values):
			return notInValues
		}
		return ""
	})
	for _, r := range reports {
		if r.Plan == nil {
			continue
		}
		for i, step := range HeldSteps(r.Plan) {
			if !slices.ContainsFunc(step.Values, func(v report.Values) bool { return v.YAML != "" && FitsValues(step.Steps, v) }) {
				all = append(all, Recommendation{subject: report.Subject{Kind: "step", Name: strconv.Itoa(i + 1)}, omission: notInValues})
			}
		}
	}
	return all
}

// FitsValues reports whether the values of a release hold all that a fix needs. No key is known for the strategy of a rollout.
func FitsValues(steps change.Steps, values report.Values) bool {
	return !values.Partial && !slices.ContainsFunc(steps, func(step change.Step) bool { return step.Enables })
}

// ForDiff returns the recommendations of -o diff, except for the steps of a plan. A checkout can also hold the settings of a program.
func ForDiff(reports []report.Report) Recommendations {
	return recommendationsOf(reports).joined(func(fix Recommendation) Omission {
		switch {
		case !fix.isShown():
			return nothingToHold
		case len(fix.Edits)+len(fix.Settings) == 0:
			return notAnEdit
		}
		return ""
	})
}

func (r Recommendation) isShown() bool { return r.answer != nil || r.isListed }

// joined marks, in place, the fixes that a format cannot express, and those that must not be applied together with the others.
func (all Recommendations) joined(inFormat func(Recommendation) Omission) Recommendations {
	var protected []report.Subject
	for i, fix := range all {
		if fix.protectsOlderPods() {
			protected = append(protected, fix.subject)
		}
		if fix.omission == "" {
			all[i].omission = fix.ownOmission(inFormat)
		}
	}
	set := fieldValues{}
	for i, fix := range all {
		switch {
		case fix.omission != "":
			continue
		case !fix.protectsOlderPods() && slices.ContainsFunc(protected, fix.rollsOut):
			all[i].omission = endangersPods
		case all.cures(fix):
			all[i].omission = curedByOther
		default:
			all[i].omission = set.add(fix)
		}
	}
	return all
}

// ownOmission returns why a format does not hold a fix, whatever the other fixes are, or "".
func (r Recommendation) ownOmission(inFormat func(Recommendation) Omission) Omission {
	couldEdit := func(remedy report.Remedy) bool { return len(remedy.Edits) > 0 || remedy.Harm != "" }
	switch {
	case r.Harm != "":
		return notAChange
	case len(r.Edits) > 0 && len(r.Steps.Protection()) > 0:
		return unprotected
	case slices.ContainsFunc(r.Steps, func(step change.Step) bool { return step.SparesRollout }):
		return onlyInPlace
	case len(r.Edits) > 0, r.isShown() && r.Action == report.ActionFix:
		return inFormat(r)
	case r.isShown() && slices.ContainsFunc(r.alternatives, couldEdit):
		return notAChange
	}
	return nothingToHold
}

// cures reports whether stopgap scales a workload to zero, while a fix that the format holds edits its template.
func (all Recommendations) cures(stopgap Recommendation) bool {
	stopped, stops := stopgap.stops()
	return stops && slices.ContainsFunc(all, func(fix Recommendation) bool {
		return fix.omission == "" && fix.rollsOut(report.Subject{Kind: stopped.Kind, Namespace: stopped.Namespace, Name: stopped.Name})
	})
}

// fieldValues has what the fixes so far set, by the field without its values.
type fieldValues map[change.FieldChange]fieldValue

type fieldValue struct {
	value string
	code  report.Code
}

// add records the fields of a fix, unless an earlier fix has given one of them another value.
func (set fieldValues) add(fix Recommendation) Omission {
	own := fieldValues{}
	for _, c := range fix.Changes {
		if c.Object == (change.Object{}) { // a setting of a program
			continue
		}
		field := change.FieldChange{Object: c.Object, Container: c.Container, Field: c.Field}
		earlier, isSet := set[field]
		if !isSet {
			own[field] = fieldValue{c.New, fix.Code}
		} else if earlier.value != c.New && earlier.code == fix.Code { // the same problem in another replica
			return nothingToHold
		} else if earlier.value != c.New {
			return contradictsOne
		}
	}
	maps.Copy(set, own)
	return ""
}

// Held returns the fixes that the format holds.
func (all Recommendations) Held() Recommendations {
	return slices.DeleteFunc(slices.Clone(all), func(fix Recommendation) bool { return fix.omission != "" })
}

// Endangers reports whether the fix of an answer is left out because of the pods that another answer protects.
func (all Recommendations) Endangers(answer *report.Answer) bool {
	return answer != nil && slices.ContainsFunc(all, func(fix Recommendation) bool { return fix.answer == answer && fix.omission == endangersPods })
}

// OmittedFixes are those that a format leaves out for one reason.
type OmittedFixes struct {
	Reason Omission
	// Subjects name each workload with the code of its finding.
	Subjects []string
}

// Omitted returns the fixes that the format leaves out, by reason.
func (all Recommendations) Omitted() (groups []OmittedFixes) {
	named := map[string]bool{}
	for _, fix := range all.Held() { // another replica may have the fix
		named[fix.name()] = true
	}
	for _, fix := range all {
		name := fix.name()
		if fix.omission == nothingToHold || named[name] {
			continue
		}
		named[name] = true
		i := slices.IndexFunc(groups, func(group OmittedFixes) bool { return group.Reason == fix.omission })
		if i < 0 {
			i = len(groups)
			groups = append(groups, OmittedFixes{Reason: fix.omission})
		}
		groups[i].Subjects = append(groups[i].Subjects, name)
	}
	return groups
}

func (r Recommendation) name() string {
	name := r.subject.Kind + " " + strings.TrimPrefix(r.subject.Namespace+"/"+r.subject.Name, "/")
	if r.Code == "" {
		return name
	}
	return name + " (" + string(r.Code) + ")"
}
