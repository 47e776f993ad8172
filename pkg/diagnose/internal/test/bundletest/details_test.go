package bundletest

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestCheckDetails(t *testing.T) {
	findings := []report.Finding{{
		Reason:     "ContainerLimit",
		Summary:    "Container app hit the limit of 128Mi (16 kills).",
		Arithmetic: "oom_kill 32 − oom_group_kill 16 = 16 processes",
		Because:    []report.Evidence{{Field: "oom_kill", Value: "32"}},
	}}
	for name, c := range map[string]struct {
		has, hasNot Details
		passes      bool
	}{
		"figures in any order":  {has: Details{Values: []string{"16 128Mi"}}, passes: true},
		"figures of two texts":  {has: Details{Values: []string{"32 128Mi"}}},
		"part of a figure":      {has: Details{Values: []string{"28Mi"}}},
		"a figure twice":        {has: Details{Values: []string{"128Mi 128Mi"}}},
		"a calculation":         {has: Details{Arithmetic: []string{"32 − 16 = 16"}}, passes: true},
		"swapped operands":      {has: Details{Arithmetic: []string{"16 − 32 = 16"}}},
		"evidence":              {has: Details{Evidence: []string{"oom_kill", "oom_kill=32"}}, passes: true},
		"an unwanted reason":    {hasNot: Details{Reasons: []report.Reason{"ContainerLimit"}}},
		"a phrase":              {has: Details{Values: []string{"hit the limit"}}},
		"an unwanted phrase":    {hasNot: Details{Values: []string{"never restarted"}}},
		"a phrase as a part":    {has: Details{Parts: []string{"hit the"}}},
		"an absent part, as is": {hasNot: Details{Parts: []string{"hunter2"}}, passes: true},
	} {
		if wrong := CheckDetails(findings, c.has, c.hasNot); (len(wrong) == 0) != c.passes {
			t.Errorf("%s: %q", name, wrong)
		}
	}
}
