package revert

import (
	"fmt"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// CuredCronJob marks the failures of an ended pod as past once a later Job has succeeded with a changed template. Kubernetes keeps the
// last failed Job until another one fails.
var CuredCronJob = check.Combiner[*facts.Pod]{Combine: func(pod *facts.Pod, findings []check.Finding) []check.Finding {
	if !pod.Ended() || pod.Snap == nil {
		return findings
	}
	job := changed.CuredBy(pod)
	if job == nil {
		return findings
	}
	completed := job.Status.CompletionTime.Time
	for i := range findings {
		f := &findings[i]
		if f.Severity == report.Info || f.OfWorkload || f.Subject.Kind != "Pod" {
			continue
		}
		f.Severity = report.Info
		f.Past = true
		f.Key = check.KeyCuredByLaterJob
		f.ShortFix = "none: a later Job succeeded"
		f.RunShows = ""
		f.Because = append(f.Because, report.Evidence{Source: "api:jobs/" + job.Namespace + "/" + job.Name, Field: "status.completionTime",
			Value: check.UTC(completed), Means: "a later Job with a changed template has succeeded"})
		f.Remedies = []check.Remedy{check.NoChange(fmt.Sprintf("The template has changed since, and Job %s succeeded with it at %s.", job.Name, pod.Clocks([]time.Time{completed})))}
	}
	return findings
}}
