package diagnose

import (
	"cmp"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/coverage"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/cpu"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/lifecycle"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/past"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/removed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/revert"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/verify"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Pod explains one pod. Without a namespace the only pod of that name is
// meant. Errors: *NotFoundError, *AmbiguousError, or pods that the snapshot
// cannot give.
func Pod(s *snapshot.Snapshot, namespace, name string, o Options) (report.Report, error) {
	pods, err := s.Pods()
	if err != nil {
		if r, ok := explainDeletedPod(s, nil, namespace, name, o); ok {
			return r, nil
		}
		return report.Report{}, facts.NoPodsError{Err: err}
	}
	if s.Unnamed() && len(pods) == 1 { // the excerpt does not contradict any name
		return explainPod(s, &pods[0], o)
	}
	pod, err := facts.FindPod(pods, namespace, name)
	if missing := (*facts.NotFoundError)(nil); errors.As(err, &missing) {
		if r, ok := explainDeletedPod(s, pods, namespace, name, o); ok {
			return withBudgetMistakes(s, r, o), nil
		}
	}
	if err != nil {
		return report.Report{}, err
	}
	return explainPod(s, pod, o)
}

func explainPod(s *snapshot.Snapshot, pod *corev1.Pod, o Options) (report.Report, error) {
	if o.Container != "" && !facts.HasContainer(pod, o.Container) {
		return report.Report{}, &facts.NotFoundError{What: "containers", Name: o.Container, In: "pod " + pod.Namespace + "/" + pod.Name, Known: facts.ContainerNames(pod)}
	}
	if s.IsManifest(pod) {
		r := barePodReports(s, pod, o)[0]
		if o.OfWorkload {
			r = withUnreadWorkloads(s, r)
		}
		return r, nil
	}
	if r, found := pastedCgroupReport(s, pod, o); found {
		return r, nil
	}
	n := facts.NewNode(s, pod.Spec.NodeName, o.At)
	c := facts.NewPod(n, pod)
	findings, answer, decision := answerWithDecision(c, o)
	placed, resources := kubelet.PlacementOf(c), cpu.Resources(c)
	r := report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PodReport,
		Metadata:   report.Metadata{Namespace: pod.Namespace, Name: pod.Name, UID: string(pod.UID), Node: pod.Spec.NodeName},
		ObservedAt: metav1.NewTime(n.At),
		Versions:   n.Versions(),
		Answer:     answer,
		Findings:   check.Output(findings),
		Placement:  placed,
		Decision:   decision,
		Resources:  resources,
		Gaps:       n.Gaps.List(),
		Workload:   workloadSubject(c),
		Protected:  protectionOf(s, pod, n.At),
	}
	r.IsTerminating = pod.DeletionTimestamp != nil
	r.Run = reportedRun(c, findings[r.LeadIndex()])
	if c.IsFragment() {
		addMissingFieldsGap(c, &r)
	}
	return withBudgetMistakes(s, withFailedReads(s, withoutPlaceholderNames(r)), o), nil
}

// workloadSubject returns the workload that a fix of the pod edits, such as the CronJob of its Job, or else its controller or the pod.
func workloadSubject(pod *facts.Pod) report.Subject {
	if owner := pod.Workload(); owner != nil {
		return report.Subject{Kind: owner.Kind, Namespace: pod.Object.Namespace, Name: owner.Name}
	}
	return scan.SubjectOf(workload.SubjectOf(&pod.Object.ObjectMeta))
}

// podQuestion asks what is wrong with a pod, for explain and for scan.
func podQuestion(c *facts.Pod, o Options) check.Question {
	c.Only = o.Container
	c.OfWorkload = o.OfWorkload
	var history *prometheus.History
	withHistory := check.Combiner[*facts.Pod]{Combine: func(c *facts.Pod, findings []check.Finding) []check.Finding {
		if history = o.historyOf(c.Snap, c.Object, c.Gaps); history != nil {
			findings = removed.WithHistory(c, past.Merge(c, findings, history), o.removalHistory(c.Node))
		}
		check.Order(findings)
		return findings
	}}
	return check.Question{
		Run: func() []check.Finding {
			found := check.Apply(podRules, c)
			diagnosis.CapConfigFileConfidence(c.Node, found)
			return found
		},
		Combine: check.Combiners(c, slices.Concat(presentCombiners, []check.Combiner[*facts.Pod]{withHistory}, podCombiners)),
		CheckFixes: func(findings []check.Finding) {
			finalizePodFixes(c, findings)
			verify.AddVerifyCommands(c, findings, history)
		},
		Weigh: wayBack(c, nil).Offer,
		Tiers: func(r check.Ranking) []check.Tier { return podTiers(r, coverage.Healthy(c, r.Findings)) },
		Gaps:  c.Gaps.List,
		Describe: func(findings []check.Finding, lead int, d *check.Draft) {
			revert.ShowChange(c, &findings[lead], d)
			describePod(c, findings, d)
			if history == nil {
				suggestSinceFlag(c, findings, d)
			}
			showLocalTime(c, d, o.Zone)
			if c.IsFragment() {
				describeMissingFields(c, d)
			}
		},
	}
}

// onlyContainer narrows the findings to the container that was asked about. It follows the rules for which the other containers matter.
func onlyContainer(c *facts.Pod, findings []check.Finding) []check.Finding {
	if findings = check.FilterByContainer(findings, c.Only); len(findings) > 0 {
		return findings
	}
	return coverage.EvidenceMissing.Combine(c, lifecycle.StillWaiting.Combine(c, nil))
}

func describePod(c *facts.Pod, findings []check.Finding, d *check.Draft) {
	if d.Code.Group() == report.GroupStart || d.Code.Has(report.StatusOnly) || lifecycle.Waiting(d.Finding) {
		d.Gaps = nil // no file on the node explains these
	}
	if coverage.Healthy(c, findings) {
		coverage.DescribeHealthy(c, findings, d)
	} else {
		status := statusReasonsOf(c, d.Subject.Container)
		d.Status = status.statusLine(d.Heading(), cmp.Or(d.Occurred, &report.Occurrences{}).Count)
		for i, f := range findings { // the status has the exit code and the restarts
			restates := termination.RestatesStatus(f) || diagnosis.RestatesProbeKill(f.Finding, d.Finding.Finding)
			findings[i].Repeats = f.Repeats || (!f.Lead && f.Subject == d.Subject && restates)
		}
	}
	coverage.WithdrawUncheckedVerdict(c, findings, d)
	showServingState(c, d)
	describeVersion(c.Node, d)
	if !c.Snap.Unnamed() && !fragment.IsUnknown(c.Object.Name) && !fragment.IsUnknown(c.Object.Namespace) {
		d.RerunCommand = rerunCommand(c)
	}
	d.SubjectText = fragmentSubjectText(c, d.Subject, d.SubjectText)
	describeRemovals(d)
	describeRun(c, d)
}
