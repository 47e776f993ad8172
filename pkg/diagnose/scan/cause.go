// Package scan ranks the reports of pods, nodes and NodePools in one table, with a row for each cause and what it affects.
package scan

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Judged is the report of one pod, node or NodePool, with the group of pods that it represents.
type Judged struct {
	Report report.Report
	// Of is the workload of a pod; its zero value is for nodes and NodePools.
	Of report.Subject
	// Pods counts the pods with the same status, this one included. Down counts those of them that are not ready.
	Pods, Down int
	// Nodes is the number of nodes that the pods run on.
	Nodes       int
	Since, Last time.Time
	Owner       string
	// SettledAt is the result of [SettledAt] for the pods.
	SettledAt time.Time
	// Workloads and Owners are those of the pods where they are several.
	Workloads []report.Subject
	Owners    []string
	// Begins is set if the pod is starting, and may become ready by itself.
	Begins bool
	// Outages are the workloads that are down, and whose pods have the report's problem.
	Outages []report.DownWorkload
	// Onset is an estimate of Since where that is not known. It only orders the rows.
	Onset time.Time
	// Uncreated is set if Pods counts pods that do not exist.
	Uncreated bool
	// Restarts has the restart count of each container of the pod.
	Restarts map[string]int
	// Pool is the node's NodePool or node group, from its labels.
	Pool        string
	IsNodeGroup bool
	// AsInfo makes the rows informational, so that they fail no check.
	AsInfo bool
}

// row is a row that is being built, with its finding.
type row struct {
	report.ScanRow
	finding report.Finding
	pool    string
	nodes   map[string]bool
	// objects are those to change, if the finding is about another. They become the subject once the rows are merged.
	objects []report.Subject
	// onset is when the problem began, by its Since or an estimate.
	onset time.Time
	// blocks is set for a scale-down blocker of the pool reportedBy. Unlike pool, that stays when rows merge.
	blocks     bool
	reportedBy string
	// idle is how long ago ready pods last failed. It is 0 for a problem that lasts.
	idle time.Duration
	// cause is that of the incident to which the row would belong. isRecalled is set if only a history shows the problem.
	cause      Cause
	isRecalled bool
}

// resolve makes a row informational, because its problem needs no action any more.
func (r *row) resolve() {
	r.Over = true
	r.Phase = report.PhaseOver
	if r.Pods > 0 {
		r.Severity = report.Info
		r.finding.Severity = report.Info
	}
}

// rows returns the table rows for one report: one for each distinct problem. Without any, it returns one row if the pod has long been
// unready.
func (j *Judged) rows(at time.Time, period *report.ScanPeriod) []*row {
	var out []*row
	findings := j.Report.Findings
	lead := j.Report.LeadIndex()
	checkFindings := check.FromReport(findings)
	isOver := period != nil && period.IsOver
	for i, f := range findings {
		if len(f.Parts) > 0 && f.Severity != report.Info && !isOver {
			out = append(out, j.rowsOfParts(f)...)
			continue
		}
		if period != nil && f.Episode != nil && f.Subject.Kind == "NodePool" {
			r := j.rowOf(checkFindings, i)
			r.addEpisode(*f.Episode)
			out = append(out, r)
			continue
		}
		if period != nil && (f.FromHistory || isOver) { // an incident has its own row
			continue
		}
		// Without the report of its pool, nothing else says why a node stays.
		keepsNode := i == lead && j.Report.Kind == report.NodeReport && scaledown.BlocksRemoval(checkFindings[i])
		// A manifest has no symptom by which a minor mistake could show later.
		ofManifest := j.Report.Kind == report.PodReport && j.Pods == 0 && f.Code.Has(report.Minor) && f.Confidence != report.Possible
		blocksDrain := j.Report.Kind == report.PodReport && j.Pods == 0 && f.Code.Has(report.BlocksEviction)
		leftPodsBehind := i == lead && f.Past && (f.Code.Group() == report.GroupAdmission || f.Key == check.KeyCuredByLaterJob)
		notable := f.Matters() || keepsNode || blocksDrain || leftPodsBehind || (i == lead && ofManifest) || (i == lead && wastesMuch(j.Report.Pool, checkFindings[i]))
		setAside := isSetAside(f, findings[lead])
		if !notable || len(f.Folded) > 0 || (i != lead && !setAside && redundant(findings, i, lead)) {
			continue
		}
		r := j.rowOf(checkFindings, i)
		if setAside {
			r.Severity = report.Info
			r.finding.Severity = report.Info
		}
		endedPods := r.Restarts > 0 || f.Category() == report.CategoryEvicted || f.Category() == report.CategoryOOMKill
		if j.Pods > 0 && j.Down == 0 && isEvent(f) && !r.Last.IsZero() && endedPods {
			r.idle = max(at.Sub(r.Last.Time), 0)
		}
		if r.idle > report.CurrentFor {
			r.Phase = report.PhaseOver
		}
		if f.Past || j.recovered(f, j.lastSeen(f.Because), at) {
			r.resolve()
		}
		out = append(out, r)
	}
	addFoldedNodes(out, findings)
	unready := j.Down > 0 && !j.Begins
	answered := j.Report.Answer != nil && len(findings) > 0
	if len(out) > 0 || !unready || !answered || isOver {
		return out
	}
	return j.unreadyPodRows(checkFindings, lead, at)
}

// rowsOfParts returns a row for each part of a finding.
func (j *Judged) rowsOfParts(f report.Finding) (rows []*row) {
	for _, part := range f.Parts {
		part.Cap(f.Confidence)
		if j.AsInfo {
			part.Severity = report.Info
		}
		const noLead = -1
		answer := j.answerForRow(check.FromReport([]report.Finding{part}), 0, noLead)
		rows = append(rows, j.newRow(part, &answer))
	}
	return rows
}

// isSetAside reports whether a pool's answer has put aside a mistake in its budgets, and may itself get no row. The mistake then gets one
// that fails no check.
func isSetAside(f, lead report.Finding) bool {
	isMistake := f.Code.Has(report.Budgeted) && f.Code.Role() == report.RoleContext
	return isMistake && f.Repeats && (lead.Code.Has(report.Need) || !lead.Matters())
}

// rowOf returns the row of the report's finding at index i.
func (j *Judged) rowOf(checkFindings []check.Finding, i int) *row {
	f := j.Report.Findings[i]
	answer := j.answerForRow(checkFindings, i, j.Report.LeadIndex())
	answer.More = 0
	if f.Severity == report.Info && j.Report.Kind == report.NodePoolReport {
		f.Subject = report.Subject{Kind: "NodePool", Name: j.Report.Metadata.Name} // the saving is the pool's, whichever node shows it
	}
	if j.AsInfo {
		f.Severity = report.Info
	}
	r := j.newRow(f, &answer)
	if r.blocks && f.Subject.Kind == "Node" { // the pool's answer counts all causes with this code
		answer.Headline = check.HeadlineOf(checkFindings[i])
	}
	return r
}

// addFoldedNodes counts the nodes without a finding of their own toward the row that shows their problem.
func addFoldedNodes(rows []*row, findings []report.Finding) {
	for _, f := range findings {
		i := slices.IndexFunc(rows, func(r *row) bool { return r.Code == f.Code })
		if i < 0 || len(f.Parts) > 0 {
			continue
		}
		for _, name := range f.Folded {
			rows[i].nodes[name] = true
		}
	}
}

// unreadyPodRows returns one warning row for a pod that is not ready although no finding is notable. It returns nil if the pod may only be
// starting. The report must have an answer.
func (j *Judged) unreadyPodRows(checkFindings []check.Finding, lead int, at time.Time) []*row {
	f := j.Report.Findings[lead]
	if f.Code != report.CrashLoopBackOff && (j.Since.IsZero() || at.Sub(j.Since) < passing.Rollout) {
		return nil
	}
	f.ShortFix = cmp.Or(shortFix(f), "check the container's log")
	f.Severity = report.Warning // the finding is only informational, but the pod is not ready
	answer := *j.Report.Answer
	if f.Code.Has(report.Coverage) && j.Report.Metadata.Node != "" {
		d := check.NewDraft(checkFindings, lead)
		d.SetState("not ready")
		d.Status = answer.Status
		d.Gaps = j.Report.Gaps
		answer = *check.NewAnswer(d)
	}
	return []*row{j.newRow(f, &answer)}
}

// answerForRow returns the answer for the row of the finding at index i. The lead keeps the report's own answer. A node's fix that may
// leave other blockers is replaced with the advice to explain that node.
func (j *Judged) answerForRow(checkFindings []check.Finding, i, lead int) report.Answer {
	f := checkFindings[i]
	d := check.NewDraft(checkFindings, i)
	answer := *check.NewAnswer(d)
	switch {
	case f.Subject.Kind == "Node" && mayLeaveBlockers(answer.Fix):
		d.Remedies = []check.Remedy{{
			Summary: "Removing only this blocker may not free the node. Explain the node to get a fix that covers all its blockers.",
			Steps:   change.ExplainNode(f.Subject.Name),
		}}
		return *check.NewAnswer(d)
	case i == lead && j.Report.Answer != nil && j.Report.Answer.Code == f.Code:
		return *j.Report.Answer
	}
	return answer
}

// wastesMuch reports whether an informational finding of a pool deserves a row: its fix frees at least a tenth of the nodes in the
// simulation, or the autoscaler has long kept nodes that look removable.
func wastesMuch(pool *report.PoolSummary, f check.Finding) bool {
	if unexplained := scaledown.BlocksRemoval(f) && f.Code.Role() == report.RoleUnknown; unexplained && pool != nil {
		return true
	}
	c := check.FirstFixCheck(f)
	if pool == nil || c == nil {
		return false
	}
	return len(c.Frees) > 0 && 10*len(c.Frees) >= pool.Now.Nodes
}

// redundant reports whether findings[i] needs no row, because the row of another finding already represents it.
func redundant(findings []report.Finding, i, lead int) bool {
	// An informational cause cannot stand for a problem, because its row fails no check.
	followsProblem := findings[i].Consequence && slices.ContainsFunc(findings, func(cause report.Finding) bool {
		return cause.Severity != report.Info && slices.Contains(cause.Explains, findings[i].Code)
	})
	return findings[i].Repeats || followsProblem || coveredByOtherRow(findings, i, lead)
}

// recovered reports whether all pods are ready, and were replaced as intended, last failed long ago, or failed only at their start.
func (j *Judged) recovered(f report.Finding, lastFailure, at time.Time) bool {
	if j.Pods <= 0 || j.Down != 0 {
		return false
	}
	longAgo := isEvent(f) && !lastFailure.IsZero() && at.Sub(lastFailure) > resolvedAfter
	return f.Code == report.PodDisrupted || longAgo || j.hasSettled(f, lastFailure, at)
}

// mayLeaveBlockers reports whether a node is still blocked after the fix, or the scan had too many fixes to check that. Only "explain node"
// searches for the edits that remove all blockers.
func mayLeaveBlockers(fix *report.Fix) bool {
	if fix == nil || fix.Check == nil || len(fix.Check.Frees) > 0 {
		return false
	}
	isBlocker := func(code report.Code) bool { return !code.Has(report.Need) }
	return fix.Check.Reason == scaledown.ReasonTooManyFixes || slices.ContainsFunc(fix.Check.Remaining, isBlocker)
}

// shortFix returns a finding's leading fix in a few words.
func shortFix(f report.Finding) string {
	i := slices.IndexFunc(f.Remedies, func(r report.Remedy) bool { return r.Leads })
	if i >= 0 && f.Remedies[i].Short != "" {
		return f.Remedies[i].Short
	}
	if len(f.Remedies) > 0 && i != 0 { // the words of the finding are for its first remedy
		return "run explain on it"
	}
	return cmp.Or(f.ShortFix, f.Code.Fix())
}

// isEvent reports whether a finding is about a one-time event. Findings about a measured or configured state stay valid, however long ago
// the pod last restarted.
func isEvent(f report.Finding) bool {
	return !f.Code.Has(report.Standing) && f.Code.Group() != report.GroupCPU && f.Code.Group() != report.GroupPlacement
}

// OfNode reports whether the pod in report r has no problem of its own: its lead finding results from a node that is not ready, or is only
// informational.
func OfNode(r report.Report) bool {
	if len(r.Findings) == 0 {
		return false
	}
	lead := r.Findings[r.LeadIndex()]
	return lead.Code.Has(report.FollowsNodeLoss) || lead.Severity == report.Info
}

// coveredByOtherRow reports whether the row of the lead or of an earlier finding also represents findings[i]. That is so for the same event
// of the same object, and for the rejection that an admission loop repeats. Scale-down blockers are never covered, because each needs its
// own fix.
func coveredByOtherRow(findings []report.Finding, i, lead int) bool {
	f := findings[i]
	covers := func(other report.Finding) bool {
		otherSubject := other.Subject
		ownSubject := f.Subject
		otherSubject.Container = ""
		ownSubject.Container = ""
		if f.Code == report.AdmissionLoop {
			return other.Severity != report.Info && other.Code.Group() == report.GroupAdmission && other.Code != f.Code
		}
		hasRow := other.Severity != report.Info && !other.Repeats && !other.Consequence
		sameCause := other.Subject == f.Subject && diagnosis.SharedCauseOf(other) == diagnosis.SharedCauseOf(f)
		sameEvent := sameCause || (otherSubject == ownSubject && other.Happened() == f.Happened())
		return hasRow && sameEvent && f.Code.Group() != report.GroupShrinking
	}
	return covers(findings[lead]) || slices.ContainsFunc(findings[:i], covers)
}

// newRow returns the table row for a finding, with the pods, workloads and nodes that it affects.
func (j *Judged) newRow(f report.Finding, answer *report.Answer) *row {
	r := &row{finding: f, pool: j.Pool, objects: j.objectsOf(f), nodes: map[string]bool{},
		Code: f.Code, Severity: f.Severity, Subject: f.Subject, Owner: j.Owner, Fix: shortFix(f), Answer: answer, Nodes: j.Nodes}
	if f.Subject.Kind == "ClusterAutoscaler" {
		r.ExplainedBy = j.explainArgument()
	}
	if category := f.Category(); (category == report.CategoryOOMKill || category == report.CategoryTerminated) && !f.Code.Has(report.ChildProcess) {
		r.Restarts = j.Restarts[f.Subject.Container]
	}
	r.Subject.Container = ""
	r.finding.Lead = false
	r.Phase = cmp.Or(f.Phase, report.PhaseNow)
	r.cause, _ = CauseOf(j.Of, f)
	r.Since.Time, r.Last.Time = j.timesOf(f)
	r.onset = cmp.Or(r.Since.Time, j.Onset, r.Last.Time)
	if !isEvent(f) { // the last time of a state is only that of its reading
		r.onset = r.Since.Time
	}
	if len(j.Workloads) > 0 { // a node's report, with the workloads on that node
		r.Pods = j.Pods
		r.Down = j.Down
		r.Workloads = j.Workloads
		r.Owners = j.Owners
	} else if j.Pods > 0 {
		r.Pods = j.Pods
		r.Down = j.Down
		r.Examples = []report.Metadata{{Namespace: j.Report.Metadata.Namespace, Name: j.Report.Metadata.Name, Node: j.Report.Metadata.Node}}
		r.Workloads = []report.Subject{j.Of}
		r.TopWorkloads = []report.Subject{j.Report.Workload}
		if f.Subject.Kind == "Pod" {
			r.Subject = j.Of
		}
	}
	switch {
	case j.Report.Metadata.Node != "":
		r.nodes[j.Report.Metadata.Node] = true
	case f.Subject.Kind == "Node":
		r.nodes[f.Subject.Name] = true
	}
	for _, b := range j.Report.Budgets { // a problem of the NodePool affects all of its nodes
		if f.Subject.Kind == "NodePool" && b.NodePool == f.Subject.Name && b.Nodes != nil {
			r.Nodes = *b.Nodes
		}
	}
	r.blocks = j.blocksScaleDown(r)
	r.reportedBy = j.Pool
	return r
}

// timesOf returns the first and last time of a finding's problem. An event has its own times. A state lasts until its newest evidence.
func (j *Judged) timesOf(f report.Finding) (since, last time.Time) {
	occurred := f.Occurred
	switch {
	case f.OfWorkload && len(f.Removals) > 0:
		return f.Removals[0].At.Time, f.Removals[len(f.Removals)-1].At.Time
	case occurred == nil && f.Episode != nil && f.FromHistory:
		return f.Episode.First.Time, f.Episode.Last.Time
	case occurred == nil && !j.hasTimesOf(f):
		return time.Time{}, time.Time{}
	case occurred == nil:
		ended := f.Category() != report.CategoryOther
		return j.Since, j.lastSeen(slices.DeleteFunc(slices.Clone(f.Because), func(e report.Evidence) bool { return ended && isReading(e) }))
	}
	since = j.Since
	if !occurred.First.IsZero() && occurred.First.Before(cmp.Or(since, occurred.Last)) {
		since = occurred.First
	}
	if j.Pods > 1 && j.Last.After(occurred.Last) { // of another pod in the group
		return since, j.Last
	}
	return since, occurred.Last
}

// hasTimesOf reports whether the times in the pods' status and events can be those of a finding. A measured state leaves none there, unless
// it is the only reason why the pods fail.
func (j *Judged) hasTimesOf(f report.Finding) bool {
	endsPods := func(other report.Finding) bool {
		hasEnded := other.Category() == report.CategoryOOMKill || other.Category() == report.CategoryTerminated
		return hasEnded && !slices.Contains(f.Explains, other.Code)
	}
	return isEvent(f) || !slices.ContainsFunc(j.Report.Findings, endsPods)
}

// isReading reports whether evidence has the time at which it was read, and not that of what it shows.
func isReading(e report.Evidence) bool {
	isFrom := func(source string) bool { return strings.HasPrefix(e.Source, source) }
	return slices.ContainsFunc([]string{"node:", "kubelet:", "prometheus:container_memory_"}, isFrom)
}

// lastSeen returns the newest time in the pods' status and in the evidence.
func (j *Judged) lastSeen(evidence []report.Evidence) time.Time {
	last := j.Last
	for _, e := range evidence {
		if j.Pods > 0 && e.At.After(last) {
			last = e.At.Time
		}
	}
	return last
}

// SubjectOf converts a workload's subject to a report's subject.
func SubjectOf(s workload.Subject) report.Subject {
	return report.Subject{Kind: s.Kind, Namespace: s.Namespace, Name: s.Name}
}

func compareSubjects(left, right report.Subject) int {
	return cmp.Or(strings.Compare(left.Kind, right.Kind), strings.Compare(left.Namespace, right.Namespace), strings.Compare(left.Name, right.Name))
}
