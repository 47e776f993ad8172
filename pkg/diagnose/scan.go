package diagnose

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/outage"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Scope is what a scan looks at.
type Scope struct {
	// Pods are those of a selection, nil for none.
	Pods *workload.Selection
	// Nodes adds the nodes and their scale-down blockers. NodePool limits nodes and pods to one pool.
	Nodes    bool
	NodePool string
	// OwnerLabel is the label that names the owner of a pod or node. By default the namespace is the owner.
	OwnerLabel string
	// Sought are the names and the owner by which the rows will be filtered.
	Sought []workload.Sought
	// JoinJobs puts the Jobs of a CronJob into one row.
	JoinJobs bool
	// Protected adds the workloads that keep nodes.
	Protected bool
	// Gate makes the rules judge a pod of every workload. AllNodes makes a scan incomplete if a default has left nodes unread.
	Gate, AllNodes bool
	// Since adds the problems of a period that ends at Until, or else now. A saved scan has its own period.
	Since time.Duration
	Until time.Time
}

// scanner is one scan.
type scanner struct {
	snap    *snapshot.Snapshot
	scope   Scope
	options Options
	gaps    *gap.Log
	out     report.Scan
	results []scan.Judged
	// hosts are read once for all of their pods: a kernel log can be long.
	hosts map[string]*scannedHost
	// metrics are parsed once for all hosts.
	metrics facts.PodMetrics
	// notReadySince has the time since which each NotReady node has been in that state.
	notReadySince map[string]time.Time
	// podsOnNotReady has, by node, the pods on NotReady nodes that show no other problem.
	podsOnNotReady map[string]*notReadyNodePods
	// invalid has what could not be checked, such as pod templates, nodes or the history.
	invalid []report.FailedRead
	// usesMetricsAPI is set if the usage of a pod is not from its node.
	usesMetricsAPI bool
	// specNotes counts the notes of the manifests.
	specNotes *screen.Spec
	outages   *outage.Observer
	// owners is built on first use.
	owners *ownerLabels
}

// Scan diagnoses the pods and nodes in scope, and returns one report with a row for each problem, most severe first.
func Scan(s *snapshot.Snapshot, scope Scope, o Options) (report.Report, error) {
	timeGiven := !o.At.IsZero()
	o.At = moment(s, o)
	scanner := &scanner{snap: s, scope: scope, options: o, gaps: &gap.Log{}, hosts: map[string]*scannedHost{}, metrics: facts.ReadPodMetrics(s), out: report.Scan{Rows: []report.ScanRow{}}}
	if _, recorded := s.Now(); !recorded && !timeGiven {
		scanner.gaps.Add(facts.NoCaptureTimeGap())
	}
	if o.History == nil {
		scanner.options.History = ReadHistory(s, scope.Since, scope.Until)
	}
	scanner.options.Shrink.Since = scope.Since
	scanner.options.Shrink.Until = scope.Until
	scanner.findPeriod()
	scanner.out.Context = s.Manifest().Context
	scanner.outages = outage.NewObserver(s, nil)
	scanner.findNotReadyNodes()
	if scope.Pods != nil {
		if err := scanner.scanPodScope(); err != nil {
			return report.Report{}, err
		}
	}
	nodesOnly := scope.Nodes && scope.Pods == nil
	if _, err := s.Nodes(); nodesOnly && snapshot.Reason(err) == snapshot.ReasonForbidden {
		return report.Report{}, fmt.Errorf("nodes: %w", err)
	}
	var unsavedLists []string
	if scope.Nodes {
		scanner.scanNodes()
		names := scanner.scanPools()
		unsavedLists = scanner.scanPartialScaleDown(names)
		scanner.scanUngroupedNodes(names)
		if scope.NodePool != "" && scanner.out.Nodes.Total == 0 && !slices.Contains(names, scope.NodePool) {
			return report.Report{}, &facts.NotFoundError{What: "nodepools.karpenter.sh", Name: scope.NodePool, In: "what was read", Known: names}
		}
	}
	scanner.recordUnreadableObjects()
	incidents := scanner.scanPeriod()
	selection := cmp.Or(scope.Pods, &workload.Selection{})
	findings := scan.Rank(scanner.results, scan.Context{At: o.At, OwnerOf: scanner.ownerOfObject, Allows: selection.FieldsAllow, Incidents: incidents}, &scanner.out)
	scanner.noteExcerpt()
	scanner.noteNotFound()
	r := report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.ScanReport,
		ObservedAt: metav1.NewTime(o.At),
		Findings:   findings,
		Scan:       &scanner.out,
		Spec:       scanner.specNotes,
		Gaps:       scanner.gaps.List(),
		Incomplete: append(scanner.unsavedReads(unsavedLists), scanner.invalid...),
	}
	r.Answer = scan.Answer(scanner.out.Rows)
	dependencies := readDependenciesOf(r)
	dependencies.usageMeasured = dependencies.usageMeasured && !scanner.usesMetricsAPI
	dependencies.needsBudgets = scope.Nodes
	dependencies.needsScaleDown = scope.Nodes
	return dependencies.markIncomplete(s, withoutPlaceholderNames(r)), nil
}

// scanPodScope adds the results for the selected manifests, pods and rejected pods to the scan. It fails if the pods cannot be read,
// unless the input simply has no pod list and there are manifests or nodes to scan instead.
func (s *scanner) scanPodScope() error {
	s.out.Of = s.scope.Pods.String()
	hasManifests := s.scanManifests()
	if err := s.scanPods(); err != nil && !(hasManifests && absent(err)) {
		if !s.scope.Nodes || !absent(err) {
			return err
		}
		s.gaps.AddError(podsFile, err, "what is wrong with the pods", "")
		s.out.Of = "nodes only: the pods were not read"
		s.out.Pods.AtLeast = true
	}
	if s.scope.NodePool == "" { // a rejected pod has no node, so it belongs to no pool
		s.addRejectedPods()
	}
	return nil
}

// recordUnreadableObjects adds a gap for each file with unreadable objects. If these are pods or nodes, their count becomes a lower bound.
func (s *scanner) recordUnreadableObjects() {
	for _, g := range s.snap.Unreadable() {
		s.gaps.AddError(g.Path, &snapshot.GapError{Gap: g}, "problems of the objects that could not be read", "")
		s.out.Pods.AtLeast = s.out.Pods.AtLeast || g.Path == podsFile
		s.out.Nodes.AtLeast = s.out.Nodes.AtLeast || g.Path == "cluster/nodes.json"
	}
}

// scannedHost is a node whose pods are scanned.
type scannedHost struct {
	*facts.Node
	// gaps are the gaps that the node's first pod recorded. They are reused, because the gap log grows with each pod and the pods' gaps
	// have the same cause.
	gaps []report.Gap
}

// cachedHost returns the parsed data of a node, which is created on first use and shared by all of its pods.
func (s *scanner) cachedHost(name string) *scannedHost {
	if s.hosts[name] == nil {
		s.hosts[name] = &scannedHost{Node: facts.NewNode(s.snap, name, s.options.At)}
		s.hosts[name].PodMetrics = s.metrics
	}
	return s.hosts[name]
}

// podReport builds the part of a pod's report that a scan row needs, with the same ranking and fix as explain.
func (h *scannedHost) podReport(pod *corev1.Pod, o Options) report.Report {
	podFacts := facts.NewPod(h.Node, pod)
	q := podQuestion(podFacts, o)
	q.Gaps = func() []report.Gap {
		if h.gaps == nil {
			h.gaps = h.Gaps.List()
		}
		return h.gaps
	}
	findings, answer := q.Answer()
	return report.Report{Metadata: report.Metadata{Namespace: pod.Namespace, Name: pod.Name, Node: h.Name}, Answer: answer, Findings: check.Output(findings), Gaps: h.gaps,
		Workload: workloadSubject(podFacts)}
}

// inScope reports whether the scan includes a pod.
func (s *scanner) inScope(pod *corev1.Pod) bool {
	sel := s.scope.Pods
	switch {
	case sel.Namespace != "" && pod.Namespace != sel.Namespace,
		sel.Labels != nil && !sel.Labels.Matches(labels.Set(pod.Labels)),
		sel.Fields != nil && !sel.Fields.Matches(workload.PodFields(pod)):
		return false
	}
	return s.scope.NodePool == "" || s.poolOf(pod.Spec.NodeName) == s.scope.NodePool
}

// poolOf returns the name of a node's Karpenter NodePool, or "".
func (s *scanner) poolOf(node string) string {
	if object, err := s.snap.NodeNamed(node); err == nil && object != nil {
		return object.Labels[karpenter.NodePoolLabel]
	}
	return ""
}

// loadCensus returns the pod counts of the scan, grouped by workload and status. It uses the counts stored in the snapshot, which may keep
// only example pods, or else counts the given pods.
func (s *scanner) loadCensus(pods []corev1.Pod) *workload.Census {
	stored, err := storedCensus(s.snap)
	if err != nil {
		s.gaps.AddError(workload.CensusFile, err, "how many pods look like those that are explained", "")
	}
	if stored != nil {
		return stored
	}
	census := &workload.Census{At: s.options.At}
	counted := map[string]bool{} // concatenated lists can repeat a pod
	for i := range pods {
		name := pods[i].Namespace + "/" + pods[i].Name
		if s.inScope(&pods[i]) && !s.snap.IsManifest(&pods[i]) && !counted[name] {
			counted[name] = true
			census.Count(&pods[i])
		}
	}
	census.Close()
	return census
}

// storedCensus returns the census of a snapshot, or nil if it has none or that is damaged.
func storedCensus(s *snapshot.Snapshot) (*workload.Census, error) {
	data, err := s.File(workload.CensusFile)
	if err != nil {
		return nil, nil
	}
	census := &workload.Census{}
	if err := json.Unmarshal(data, census); err != nil {
		return nil, err
	}
	if slices.Contains(census.Looks, nil) {
		return nil, errors.New("a group of pods is null")
	}
	return census, nil
}

// scanPods counts the selected pods, groups those with problems, and adds a result for each group to the scan.
func (s *scanner) scanPods() error {
	pods, err := s.snap.Pods()
	if err != nil {
		return facts.NoPodsError{Err: err}
	}
	census := s.loadCensus(pods)
	s.outages = outage.NewObserver(s.snap, census.Looks)
	byName := map[string]*corev1.Pod{}
	for i := range pods {
		if s.inScope(&pods[i]) && !s.snap.IsManifest(&pods[i]) {
			byName[pods[i].Namespace+"/"+pods[i].Name] = &pods[i]
		}
	}
	s.takeCensusTotals(census)
	s.requireAllNodes(census, pods)
	for _, group := range census.Looks {
		var examples []*corev1.Pod
		for _, name := range group.Judged { // the pods that the census chose as examples
			if pod := byName[group.Of.Namespace+"/"+name]; pod != nil {
				examples = append(examples, pod)
			}
		}
		if len(examples) > 0 {
			s.explainGroupOrParts(group, examples)
		}
	}
	s.out.NotJudged += census.Left
	if census.Left > 0 {
		s.gaps.AddText(podsFile, check.Plural(census.Left, "pod")+" have too many different statuses to be grouped", "what is wrong with them", "a narrower selection: -n or -l")
	}
	s.scanHealthyLookingPods(byName)
	if s.scope.Protected {
		s.out.Protected = s.protectedWorkloads(byName)
	}
	s.out.Missing = s.missingAccess()
	return nil
}

// takeCensusTotals copies the number of pods from the census into the scan, if both cover the same selection or the scan selects only by
// namespace. A scan without a filter adopts the selection of the census.
func (s *scanner) takeCensusTotals(census *workload.Census) {
	selection := s.scope.Pods
	byNamespace := selection.Labels == nil && !selection.SelectsPodFields() && s.scope.NodePool == ""
	if census.Of != "" && byNamespace && selection.Namespace == "" && selection.Fields == nil {
		s.out.Of = census.Of // the selection that the bundle was collected with
	}
	switch {
	case census.Of == "" || census.Of == s.out.Of:
		s.out.Pods.Total = census.Pods
		s.out.Pods.AtLeast = census.Partial
	case byNamespace && census.Namespaces != nil:
		for namespace, pods := range census.Namespaces {
			if selection.HasNamespace(namespace) {
				s.out.Pods.Total += pods
			}
		}
		s.out.Pods.AtLeast = census.Partial || census.Of != workload.Selection{}.String()
	}
}

// explainGroup diagnoses the example pods of a group of pods with the same status, and adds the results to the scan.
// The first example represents the whole group. An example with a different cause gets its own result, which counts as one pod.
func (s *scanner) explainGroup(group *workload.Look, examples []*corev1.Pod) {
	firstKey := "" // the verdict of the example that represents the group, once there is one
	firstIndex := len(s.results)
	for _, pod := range examples {
		host := s.cachedHost(pod.Spec.NodeName)
		r := host.podReport(pod, s.options)
		result := scan.Judged{
			Report: r, Of: scan.SubjectOf(group.Of), Pods: group.Pods, Down: group.Down, Nodes: len(group.On), Since: s.problemStart(group, pod), Last: group.Last,
			Owner: s.ownerOf(pod.Labels, pod.Namespace), Pool: s.poolOf(pod.Spec.NodeName), Begins: s.isStarting(pod), Restarts: restartCounts(pod),
			SettledAt: scan.SettledAt(examples, group.Last), Onset: estimatedOnset(group, pod),
		}
		result.Outages = s.outageBy(group, result.Owner)
		if s.scope.JoinJobs && r.Workload.Kind == workload.CronJob.Kind {
			result.Of = r.Workload
		}
		if since, notReady := s.notReadySince[pod.Spec.NodeName]; notReady && scan.OfNode(r) {
			result.Since = since
			if s.scope.Nodes { // the node's row counts these pods, and the next example represents the rest
				group = s.attributeToNotReadyNodes(group, result.Owner)
				continue
			}
		}
		key := verdictKey(r)
		switch {
		case firstKey == "":
			firstKey = key
		case key == firstKey:
			continue
		default: // a different cause, so move this pod out of the first result's counts
			first := &s.results[firstIndex]
			result.Pods = 1
			result.Down = min(first.Down, 1)
			result.Nodes = min(len(group.On), 1)
			first.Pods -= result.Pods
			first.Down -= result.Down
		}
		s.results = append(s.results, result)
	}
	if firstKey == "" {
		s.out.NotJudged += group.Pods
	}
}
