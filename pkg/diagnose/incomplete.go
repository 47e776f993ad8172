package diagnose

import (
	"path"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/brief"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/verify/nodes"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/dryrun"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/inputs"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// This file decides which failed reads make a report incomplete. It starts from the snapshot's gaps and not from those that rules note, so
// that a read counts unless it is excluded here.

// WatchGaps is the prefix of the paths of reads that failed during a watch, before its last snapshot.
const WatchGaps = "watch/"

const (
	eventsFile     = "cluster/events.json"
	nodeClaimsFile = "cluster/nodeclaims.karpenter.sh.json"
)

// readPurpose is what a read is for.
type readPurpose int

const (
	forAnything  readPurpose = iota
	forFix                   // builds or checks a fix
	forUsage                 // pod usage, as a substitute for the kubelet's stats
	forPools                 // NodePools, which also bound the size of a fix
	forBudgets               // what else the budgets of NodePools and node groups need
	forScaleDown             // what else decides whether a node is removed
	forFiles                 // is compared with the files of plan -f, which reports what it could not check
)

// purposeByFile maps the name of a file in cluster/, without its extension, to what its data is needed for.
var purposeByFile = map[string]readPurpose{
	"limitranges": forFix, "resourcequotas": forFix, "horizontalpodautoscalers": forFix, "verticalpodautoscalers": forFix,
	"dry-runs":                forFix,
	"pods.metrics.k8s.io":     forUsage,
	"nodepools.karpenter.sh":  forPools,
	"nodeclaims.karpenter.sh": forBudgets, "provisioners.karpenter.sh": forBudgets,
	"cluster-autoscaler-status": forBudgets, "leases": forBudgets,
	"poddisruptionbudgets": forScaleDown, "karpenter-metrics": forScaleDown,
	"ec2nodeclasses.karpenter.k8s.aws": forFiles, "aksnodeclasses.karpenter.azure.com": forFiles,
	"helmreleases.helm.toolkit.fluxcd.io": forFiles, "kustomizations.kustomize.toolkit.fluxcd.io": forFiles, "applications.argoproj.io": forFiles,
}

// purposeOf returns what the data of a failed read is needed for, judging by its path.
func purposeOf(read snapshot.FailedRead) readPurpose {
	if path.Dir(strings.TrimPrefix(read.Path, WatchGaps)) != "cluster" {
		return forAnything
	}
	return purposeByFile[strings.TrimSuffix(path.Base(read.Path), path.Ext(read.Path))]
}

// withFailedReads adds the failed reads that could have changed a report. If there are any, a healthy result becomes unknown.
func withFailedReads(s *snapshot.Snapshot, r report.Report) report.Report {
	r = readDependenciesOf(r).markIncomplete(s, r)
	hasVerdict := slices.ContainsFunc(r.WhatIf, func(node report.WhatIf) bool { return node.Admitted != nil })
	lacksFile := r.Kind == report.PlacementReport && len(r.Gaps) > 0 && facts.IsPlanned(s, fragment.Unknown)
	if lacksFile || (r.Kind == report.WhatIfReport && !hasVerdict) {
		return markNotSimulated(r)
	}
	return r
}

// markNotSimulated makes a report that simulated nothing incomplete, unless it found a problem all the same.
func markNotSimulated(r report.Report) report.Report {
	hasProblem := slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Severity != report.Info })
	if len(r.Incomplete) == 0 && !hasProblem {
		r.Incomplete = []report.FailedRead{{Request: "simulate the kubelet", Reason: report.FailureNotCollected, Error: "data is missing"}}
	}
	return r
}

// FailedReadsOfEmptySelection returns the failed reads to show when a selection matched no pod. These reads could hide a workload whose
// pods the API server rejects.
func FailedReadsOfEmptySelection(s *snapshot.Snapshot) []report.FailedRead {
	return readDependencies{}.markIncomplete(s, report.Report{}).Incomplete
}

// FailedReads returns the failed reads that could make any report from a snapshot incomplete.
func FailedReads(s *snapshot.Snapshot) []report.FailedRead {
	all := readDependencies{anyNode: true, logsFolder: program.LogsFolder, revisionsFolder: podscope.RevisionGaps, needsFixData: true, needsBudgets: true, needsScaleDown: true,
		hasProblem: true, hasPendingPod: true, needsStatistics: true}
	return all.appendRelevantReads(nil, s.FailedReads())
}

// readDependencies are the reads on which a report depends.
type readDependencies struct {
	// anyNode is true if the report depends on every node that was read. Otherwise it depends on those in nodes.
	anyNode bool
	nodes   []string
	// logsFolder is the folder of the container logs that the report uses, or "".
	logsFolder                                 string
	needsFixData, needsBudgets, needsScaleDown bool
	// revisionsFolder has the lists of revisions and replicas that could change the report's fix, or is "".
	revisionsFolder string
	// usageMeasured is true if usage was checked, so a missing permission for another source on the node changes nothing.
	usageMeasured bool
	// needsStatistics is true if the report looks for throttling and for memory near its limit.
	needsStatistics bool
	// watchComplete is true if the samples of a watch confirm a fix without its last reading.
	watchComplete bool
	// workarounds confirm a fix without the reads that failed.
	workarounds []check.Remedy
	// onlyEvents is true if a watch saw nodes go. It cannot run without the nodes and pods, and events show which pods moved.
	onlyEvents bool
	// onlyDrain is true for a simulated drain or a review, which need neither a sample of usage nor prices.
	onlyDrain bool
	// onlyManifests is true for a manifest, which depends on nothing of a cluster.
	onlyManifests bool
	// pricesOptional is true for plan -f, which reports the pods that it cannot place without Karpenter's metrics.
	pricesOptional bool
	// hasProblem is true if the report has a problem or a fix, and hasPendingPod if it is about a pod without a node.
	hasProblem, hasPendingPod bool
	// hasRemovals is true if the report says who removed a pod or node, which the events of nodes and the NodePools decide.
	hasRemovals bool
	// settingsOptional is true for the reports that need no permission for ConfigMaps.
	settingsOptional bool
}

// readDependenciesOf returns which reads could have changed a report, based on its kind and findings.
func readDependenciesOf(r report.Report) readDependencies {
	var d readDependencies
	// Quotas, LimitRanges and the like matter only for a plan, or for a problem whose fix is checked against them.
	d.needsFixData = r.Plan != nil || r.Review != nil || r.Drain != nil || r.Upgrade != nil || slices.ContainsFunc(r.Findings, func(f report.Finding) bool {
		return f.Severity != report.Info && slices.ContainsFunc(f.Remedies, func(fix report.Remedy) bool { return fix.Check != nil })
	})
	d.hasProblem = d.needsFixData || (r.Answer != nil && r.Answer.Fix != nil) || slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Severity != report.Info })
	d.pricesOptional = r.Plan != nil && r.Plan.Applied != nil
	d.settingsOptional = r.Plan != nil && r.Plan.Applied == nil
	d.needsStatistics = slices.Contains([]report.Kind{report.PodReport, report.NodeReport, report.ScanReport}, r.Kind)
	switch r.Kind {
	case report.PodReport:
		d.nodes = []string{r.Metadata.Node}
		d.hasPendingPod = r.Metadata.Node == ""
		d.logsFolder = path.Join(program.LogsFolder, r.Metadata.Namespace, r.Metadata.Name)
		d.usageMeasured = r.Answer != nil && r.Answer.Role == report.RoleHealthy
		if !d.usageMeasured {
			d.revisionsFolder = path.Join(podscope.RevisionGaps, r.Metadata.Namespace, r.Workload.Name)
		}
	case report.VerifyReport:
		d.anyNode = true
		d.logsFolder = path.Join(program.LogsFolder, r.Metadata.Namespace)
		d.usageMeasured = r.Answer.State == report.StateFixed
		if !d.usageMeasured {
			d.revisionsFolder = podscope.RevisionGaps
		}
		d.needsBudgets = r.Verification.Nodes != nil
		d.needsScaleDown = d.needsBudgets
		d.onlyEvents = r.Answer.Reason == nodes.NodesWent
	case report.NodeReport:
		d.nodes = []string{r.Metadata.Name}
		d.needsBudgets = true
		d.needsScaleDown = true
	case report.PlacementReport:
		d.nodes = []string{r.Metadata.Name}
	case report.WhatIfReport:
		for _, w := range r.WhatIf {
			d.nodes = append(d.nodes, w.Node)
		}
	case report.ScanReport:
		d.settingsOptional = true
		d.hasPendingPod = slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Code == report.PodUnschedulable })
		d.revisionsFolder = podscope.RevisionGaps
		d.anyNode = true
		d.usageMeasured = r.Scan.Pods.Total > 0 && r.Scan.Pods.Measured >= r.Scan.Pods.Total
	case report.DrainReport, report.UpgradeReport:
		d.onlyDrain = true
		d.needsBudgets = true
		d.needsScaleDown = true
	case report.ReviewReport:
		d.onlyDrain = true
		d.settingsOptional = true
		d.needsBudgets = true
		d.needsScaleDown = true
	case report.BudgetReport:
		d.needsBudgets = true
	default:
		d.needsBudgets = true
		d.needsScaleDown = true
	}
	return d
}

// includes reports whether a failed read makes the report incomplete.
func (d readDependencies) includes(read snapshot.FailedRead) bool {
	return d.requires(read) || (d.mayUse(read) && read.Reason != snapshot.ReasonForbidden)
}

// isNamedDenial reports whether a read was denied, and the report names it but stays complete.
func (d readDependencies) isNamedDenial(read snapshot.FailedRead) bool {
	purpose, _ := unread.PurposeOf(strings.TrimPrefix(read.Path, WatchGaps))
	return d.mayUse(read) && !d.includes(read) && purpose != unread.ForCheck
}

// mayUse reports whether a read that few users may make could have changed the report.
func (d readDependencies) mayUse(read snapshot.FailedRead) bool {
	if d.onlyManifests || d.onlyEvents || (d.watchComplete && isLateLastRead(read)) {
		return false
	}
	purpose, isRequest := unread.PurposeOf(strings.TrimPrefix(read.Path, WatchGaps))
	switch {
	case purposeOf(read) == forPools:
		return d.hasPendingPod || d.hasRemovals
	case !isRequest:
		return (d.hasPendingPod && read.Path == nodeClaimsFile) || (d.hasRemovals && read.Path == eventsFile)
	case purpose == unread.ForScheduling:
		return d.hasPendingPod
	case purpose == unread.ForFix, purpose == unread.ForCheck:
		return d.hasProblem
	}
	return !d.onlyDrain || path.Base(read.Path) != "events"
}

// requires reports whether a failed read makes the report incomplete even if it was denied.
func (d readDependencies) requires(read snapshot.FailedRead) bool {
	if _, isRequest := unread.PurposeOf(strings.TrimPrefix(read.Path, WatchGaps)); isRequest {
		return false
	}
	ofLastSample := read.Path == WatchGaps+"sample" || read.Node != ""
	if d.watchComplete && (isLateLastRead(read) || ofLastSample) {
		return false
	}
	read.Path = strings.TrimPrefix(read.Path, WatchGaps)
	purpose := purposeOf(read)
	switch {
	case d.onlyManifests:
		return read.Path == inputs.DroppedInput
	case d.onlyDrain && (purpose == forUsage || read.Path == scaledown.MetricsFile || read.Path == eventsFile):
		return false
	case d.onlyEvents:
		return read.Path == eventsFile
	case read.Node != "" && !d.anyNode && !slices.Contains(d.nodes, read.Node):
		return false // the report does not depend on that node
	case d.watchComplete && purpose == forUsage:
		return false // the samples have everything that this read would add
	case read.Node != "" && read.Reason == snapshot.ReasonNotFound: // the kubelet has no statistics
		return d.needsStatistics && !d.usageMeasured
	case read.Node != "" || purpose == forUsage:
		// If usage was measured, a missing permission for another source changes nothing.
		return !d.usageMeasured || !toReportedRead(read).LacksPermission()
	case strings.HasPrefix(read.Path, program.LogsFolder+"/"):
		return d.logsFolder != "" && strings.HasPrefix(read.Path, d.logsFolder+"/")
	case strings.HasPrefix(read.Path, podscope.RevisionGaps+"/"):
		return d.revisionsFolder != "" && strings.HasPrefix(read.Path, d.revisionsFolder+"/")
	case purpose == forFiles:
		return false // plan -f itself reports what it could not check
	case d.pricesOptional && read.Path == scaledown.MetricsFile, d.settingsOptional && read.Path == program.ConfigMapsFile:
		return !toReportedRead(read).LacksPermission()
	case purpose == forFix:
		return d.needsFixData
	case purpose == forPools:
		return d.needsBudgets || d.needsFixData // NodePools also bound the size of a fix
	case purpose == forBudgets:
		return d.needsBudgets
	case purpose == forScaleDown:
		return d.needsScaleDown
	}
	return true
}

// isLateLastRead reports whether a read of a watch's last reading timed out, or got no answer from a node.
func isLateLastRead(read snapshot.FailedRead) bool {
	fromNode := read.Node != "" || strings.HasPrefix(read.Path, program.LogsFolder+"/")
	late := read.Reason == snapshot.ReasonTimeout || (fromNode && read.Reason == snapshot.ReasonUnreadable)
	return late && !strings.HasPrefix(read.Path, WatchGaps)
}

// markIncomplete returns r with the relevant failed reads in Incomplete, merged by request and reason. If there are any, a healthy answer
// becomes unknown, and a scan is marked incomplete. Except for a scan, it also chooses what the default screen shows, because the answer
// is then final.
func (d readDependencies) markIncomplete(s *snapshot.Snapshot, r report.Report) report.Report {
	d.hasRemovals = len(r.Findings) > 0 && len(r.Findings[r.LeadIndex()].Removals) > 0
	failed := slices.Concat(s.FailedReads(), s.FailedParses(), failedDryRuns(s, r))
	r.Incomplete = d.appendRelevantReads(r.Incomplete, failed)
	r.Denied = slices.DeleteFunc(appendReads(nil, failed, d.isNamedDenial), func(denied report.FailedRead) bool {
		return slices.ContainsFunc(r.Incomplete, func(read report.FailedRead) bool { return read.Request == denied.Request })
	})
	if slices.ContainsFunc(s.FailedReads(), d.leavesDoubt) {
		r = check.Unproven(r)
	}
	if r.Scan != nil {
		r.Scan.Incomplete = r.Scan.Incomplete || len(r.Incomplete) > 0
		return r
	}
	if len(r.Incomplete) > 0 {
		r.Answer = check.Incomplete(r, d.workarounds...)
	}
	return brief.Add(r)
}

// leavesDoubt reports whether a failed read keeps the report's cause from being proven. What a node reports is an exception, because each
// rule takes its confidence from those of the node's sources that it has. So is a denied read of the node's objects.
func (d readDependencies) leavesDoubt(read snapshot.FailedRead) bool {
	file := strings.TrimPrefix(read.Path, WatchGaps)
	isNodeSource := (strings.HasPrefix(file, "nodes/") && path.Base(file) != "pods.json") || strings.HasPrefix(file, program.LogsFolder+"/") || purposeOf(read) == forUsage
	decidesRemoval := d.hasRemovals && file == eventsFile
	isDeniedNode := read.Node != "" && read.Reason == snapshot.ReasonForbidden && !decidesRemoval
	return !isNodeSource && !isDeniedNode && (d.includes(read) || d.isNamedDenial(read))
}

// appendRelevantReads appends to reported the failed reads that make the report incomplete.
func (d readDependencies) appendRelevantReads(reported []report.FailedRead, failed []snapshot.FailedRead) []report.FailedRead {
	return appendReads(reported, failed, d.includes)
}

// appendReads appends the wanted failed reads to reported. Reads with the same request and reason become one entry, which lists their nodes.
func appendReads(reported []report.FailedRead, failed []snapshot.FailedRead, isWanted func(snapshot.FailedRead) bool) []report.FailedRead {
	type key struct {
		request string
		reason  report.GapFailure
	}
	index := map[key]int{}
	for _, failedRead := range failed {
		if !isWanted(failedRead) {
			continue
		}
		read := toReportedRead(failedRead)
		i, known := index[key{read.Request, read.Reason}]
		if !known {
			i = len(reported)
			reported = append(reported, read)
			index[key{read.Request, read.Reason}] = i
		}
		if failedRead.Node != "" {
			reported[i].Nodes = append(reported[i].Nodes, failedRead.Node)
		}
	}
	for i, read := range reported {
		reported[i].Nodes = slices.Compact(slices.Sorted(slices.Values(read.Nodes)))
	}
	return reported
}

// failedDryRuns returns, as failed reads, the dry runs in a pod report's namespace that admission neither accepted nor denied.
// A dry run that RBAC forbids does not count, just as a forbidden debug pod does not.
func failedDryRuns(s *snapshot.Snapshot, r report.Report) (reads []snapshot.FailedRead) {
	if r.Kind != report.PodReport {
		return nil
	}
	data, err := s.File(dryrun.File)
	if err != nil {
		return nil
	}
	for _, result := range dryrun.Decode(data) {
		if result.Verdict == dryrun.Failed && result.Object.Namespace == r.Metadata.Namespace {
			reads = append(reads, snapshot.FailedRead{
				Path: dryrun.File, Reason: snapshot.ReasonUnreadable, Detail: result.Message,
				Request: "check the fix of " + result.Object.Kind + " " + result.Object.Name + " by dry run",
			})
		}
	}
	return reads
}

// toReportedRead converts a snapshot's failed read to its form in a report. For an RBAC denial, the request is the missing permission.
func toReportedRead(failed snapshot.FailedRead) report.FailedRead {
	const (
		maxRequest = 200
		maxError   = 500
	)
	read := report.FailedRead{Request: failed.Request, Reason: report.GapFailure(snapshot.Reason(&snapshot.GapError{Gap: failed.Gap})), Error: check.Truncate(failed.Detail, maxError)}
	// A bundle records a denial by RBAC as "needs" and the permission.
	if permission, ok := strings.CutPrefix(failed.Detail, "needs "); ok && failed.Reason == snapshot.ReasonForbidden {
		read.Request = permission
		read.Error = ""
	}
	read.Request = check.Truncate(read.Request, maxRequest)
	return read
}
