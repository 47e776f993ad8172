package check

import (
	"path"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// AnswerOf is the shortest answer that ranked findings give: that of the first, with what would close
// most of the gaps. It is nil without a finding.
func AnswerOf(findings []report.Finding, gaps []report.Gap) *report.Answer {
	if len(findings) == 0 {
		return nil
	}
	return AnswerAt(findings, 0, gaps)
}

// AnswerAt is the answer made from findings[lead].
func AnswerAt(findings []report.Finding, lead int, gaps []report.Gap) *report.Answer {
	f := findings[lead]
	out := &report.Answer{
		State: f.Happened(), Title: f.Heading(), Subject: subjectText(f.Subject), Headline: strings.TrimPrefix(HeadlineOf(f), f.Subject.Container+" "),
		Code: f.Code, Reason: f.Reason, Role: f.Plays(), Confidence: f.Confidence, CauseConfidence: f.CauseConfidence,
		Proof: Proof(f.Because), Figures: f.Figures, Fix: FixOf(f.Remedies), Unread: gap.HelpFor(f.Code, gaps),
	}
	for i, other := range findings {
		if i != lead && other.Severity != report.Info {
			out.More++
		}
	}
	return out
}

// HeadlineOf is a finding's own, else what its code means.
func HeadlineOf(f report.Finding) string {
	if f.Headline != "" {
		return f.Headline
	}
	entry, _ := report.Lookup(f.Code)
	return entry.Title
}

func subjectText(s report.Subject) string {
	name := s.Name
	if s.Namespace != "" {
		name = s.Namespace + "/" + name
	}
	switch s.Kind {
	case "Pod", "":
	case "NodePool", "NodeClaim":
		name = s.Kind + " " + name
	default:
		name = strings.ToLower(s.Kind) + " " + name
	}
	if s.Container != "" {
		name += ", container " + s.Container
	}
	return name
}

// FixOf is the first remedy that has steps or settings and did not fail its check, or else the first. If those steps have a
// cost or only query other nodes, the advice that the rule put before them is said first.
func FixOf(remedies []report.Remedy) *report.Fix {
	if len(remedies) == 0 {
		return nil
	}
	usable := slices.DeleteFunc(slices.Clone(remedies), Failed)
	if len(usable) == 0 {
		usable = remedies
	}
	i := max(0, slices.IndexFunc(usable, func(r report.Remedy) bool { return len(r.Steps)+len(r.Settings) > 0 }))
	r, first := Spelled(usable[i]), usable[0]
	fix := &report.Fix{Summary: r.Summary, Command: r.Command, Edits: r.Edits, Settings: r.Settings, Check: r.Check}
	fix.Cautions = r.Cautions.Essential()
	fix.Caution = fix.Cautions.String()
	advice := first.Cautions.Essential()
	onlyQueries := r.Steps.Runs("kubectl", "noderes", "whatif")
	riskier := (r.Command != "" || len(r.Settings) > 0) && len(fix.Cautions) > 0 && len(advice) == 0
	if i > 0 && (onlyQueries || riskier) {
		fix.Summary = strings.TrimSpace(first.Summary+" "+advice.String()) + " Or: " + fix.Summary
	}
	return fix
}

// Failed reports whether a remedy was checked and does not work.
func Failed(r report.Remedy) bool { return r.Check != nil && r.Check.Outcome == report.Fails }

// Proof names the first few sources of evidence, each once.
func Proof(because []report.Evidence) string {
	const most = 3
	var names []string
	for _, e := range because {
		if name := sourceName(e.Source); name != "" && !slices.Contains(names, name) && len(names) < most {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// sourceName is a source as a person calls it, short for a list.
func sourceName(source string) string {
	kind, where, _ := strings.Cut(source, ":")
	switch kind {
	case "kernel":
		return "kernel log"
	case "node":
		file, _, _ := strings.Cut(where, "@")
		switch {
		case strings.HasPrefix(file, "/sys/devices/"):
			return "sysfs"
		case strings.HasPrefix(file, "/proc/"):
			return file
		}
		return path.Base(file)
	case "kubelet":
		switch where {
		case "/configz":
			return "kubelet configuration"
		case "/stats/summary", "/metrics/cadvisor":
			return "kubelet counters"
		}
		return "kubelet"
	case "api":
		resource, _, _ := strings.Cut(where, "/")
		if strings.HasSuffix(resource, ".metrics.k8s.io") {
			return "Metrics API"
		}
		resource, _, _ = strings.Cut(resource, ".")
		return map[string]string{"pods": "pod", "nodes": "node object", "events": "events", "nodepools": "NodePool", "nodeclaims": "NodeClaim", "persistentvolumes": "PersistentVolume", "persistentvolumeclaims": "claim",
			"poddisruptionbudgets": "PodDisruptionBudget", "resourceclaims": "ResourceClaim", "resourceslices": "ResourceSlice", "configmaps": "Cluster Autoscaler status"}[resource]
	case "karpenter":
		return "Karpenter metrics"
	case "prometheus":
		return "Prometheus"
	}
	return ""
}
