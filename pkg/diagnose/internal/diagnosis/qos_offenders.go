package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// qosLack is what a container lacks for the Guaranteed class. container is empty for pod-level resources.
type qosLack struct{ container, text string }

func qosLacks(offenders []alloc.Offender) (lacks []qosLack) {
	for i, o := range offenders {
		text := fmt.Sprintf("%s %s", o.Resource, RequestAndLimit(o))
		if o.Request == nil && o.Limit == nil {
			text = fmt.Sprintf("%s not set", o.Resource)
		}
		if i > 0 && offenders[i-1].Container == o.Container {
			lacks[len(lacks)-1].text += "; " + text
		} else {
			lacks = append(lacks, qosLack{o.Container, text})
		}
	}
	return lacks
}

// RequestAndLimit formats the amounts of an offender, as in "request 1, limit none".
func RequestAndLimit(o alloc.Offender) string {
	orNone := func(amount *resource.Quantity) string {
		if amount == nil {
			return "none"
		}
		return amount.String()
	}
	return "request " + orNone(o.Request) + ", limit " + orNone(o.Limit)
}

// sharedLack is what some containers lack alike. It has no containers for pod-level resources.
type sharedLack struct {
	containers []string
	text       string
}

func groupLacks(lacks []qosLack) (groups []sharedLack) {
	for _, lack := range lacks {
		if lack.container == "" {
			groups = append(groups, sharedLack{text: lack.text})
		} else if i := slices.IndexFunc(groups, func(group sharedLack) bool { return group.containers != nil && group.text == lack.text }); i >= 0 {
			groups[i].containers = append(groups[i].containers, lack.container)
		} else {
			groups = append(groups, sharedLack{[]string{lack.container}, lack.text})
		}
	}
	return groups
}

// OffenderFigures has one row for the containers that keep the pod from being Guaranteed in the same way, and counts those that do not fit.
func OffenderFigures(offenders []alloc.Offender) (figures []report.Figure) {
	lacks := qosLacks(offenders)
	named := lacks
	if len(lacks) > report.MaxFigures {
		named = lacks[:report.MaxFigures-1]
	}
	for _, group := range groupLacks(named) {
		if group.containers == nil {
			figures = append(figures, report.Figure{Name: "pod", Label: screen.Pods, Text: group.text})
		} else {
			figures = append(figures, report.Figure{Name: "container", Label: screen.Detail, Prefix: check.Noun(len(group.containers), "container") + " ",
				Text: check.Join(group.containers) + ": " + group.text})
		}
	}
	if more := len(lacks) - len(named); more > 0 {
		figures = append(figures, report.FigureOthers.Row(fmt.Sprintf("and %d more containers", more)))
	}
	return figures
}

// offendersText is [OffenderFigures] as one phrase.
func offendersText(offenders []alloc.Offender) string {
	const maxNamed = 6
	lacks := qosLacks(offenders)
	named := lacks[:min(len(lacks), maxNamed)]
	var parts []string
	for _, group := range groupLacks(named) {
		if group.containers == nil {
			return "spec.resources (" + group.text + ")"
		}
		parts = append(parts, check.Join(group.containers)+" ("+group.text+")")
	}
	if more := len(lacks) - len(named); more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", more))
	}
	return check.Noun(len(lacks), "container") + " " + strings.Join(parts, ", ")
}
