package diagnose

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/cpu"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/lifecycle"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/memory"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/verify"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/runs"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file answers the command verify: did a fix that was applied work?

// WatchedPods is how many pods of a workload a watch samples and explains. Of the others it reads the status.
const WatchedPods = 10

// WatchOptions select the subject and the duration of a watch.
type WatchOptions struct {
	// Of is a workload, or a pod by [workload.Pod].
	Of workload.Ref
	// For is how long to watch after the rollout; 0 is as long as needed. RolloutTimeout is how long to wait for the rollout.
	For, RolloutTimeout time.Duration
	// RolloutLimit, if it is longer than RolloutTimeout, extends the wait for a rollout that is not stuck.
	RolloutLimit time.Duration
	// Target is what a placement fix promised: admitted, pinned, pinned=CONTAINER or aligned. Without For, the watch ends with the rollout.
	Target string
	// ChangedFrom is a field with its value before the fix, such as app:limits.memory=256Mi. The watch first waits for any other value.
	ChangedFrom string
}

// Watch follows a pod or a workload after a fix, one snapshot at a time.
type Watch struct{ log *verify.Log }

// NewWatch returns a Watch that has observed nothing yet.
func NewWatch(o WatchOptions) *Watch {
	return &Watch{&verify.Log{Ref: o.Of, For: o.For, RolloutTimeout: o.RolloutTimeout, RolloutLimit: o.RolloutLimit, Target: verify.Target(o.Target),
		OldValue: verify.OldValue(o.ChangedFrom)}}
}

// Observe records the state of the watched workload and its pods from a snapshot, including their Prometheus history.
// An error means that the workload cannot be verified.
func (w *Watch) Observe(s *snapshot.Snapshot) error {
	owner, pods, err := findWorkloadAndPods(s, &w.log.Ref)
	if err == nil {
		err = w.log.Observe(s, owner, pods)
	}
	if err == nil {
		w.log.AddHistory(Options{}.podHistory(s, &gap.Log{}))
	}
	return err
}

// Sample records the CPU and memory usage of the watched pods from a snapshot. Call it after [Watch.Observe].
func (w *Watch) Sample(s *snapshot.Snapshot) { w.log.Sample(s) }

// SetDebugPodSerials identifies, by node, the debug pods of the following samples. CPU is not judged between the samples of two debug pods,
// because their replacement competes for it.
func (w *Watch) SetDebugPodSerials(serials map[string]int) { w.log.DebugPodSerials = serials }

// Record adds the container runs that recorder has captured to the watch, and returns the pods to record next.
// s is the snapshot that was passed to [Watch.Observe].
func (w *Watch) Record(s *snapshot.Snapshot, recorder *runs.Recorder) []corev1.Pod {
	pods, _ := s.Pods()
	recorder.Observe(pods, s.Manifest().CapturedAt)
	w.log.AddRuns(recorder.Runs())
	return w.log.PodsToRecord(pods, WatchedPods)
}

// Inspect adds a detailed snapshot of the pods in [WatchProgress.Explain]. It can show that memory grows only because a heap or cache is
// still filling, in which case the watch continues.
func (w *Watch) Inspect(s *snapshot.Snapshot) { w.log.RecordMemoryCeiling(s) }

// WatchProgress is how far a watch is.
type WatchProgress struct {
	// Done is true if more samples would not change the answer, or if the time is up.
	Done      bool
	RolledOut bool
	Text      string
	// Sample are the pods whose usage the watch needs, and Explain those whose nodes its last snapshot needs.
	Sample, Explain []string
	// Hurried is true if a container may finish within seconds, so the next sample should follow soon.
	Hurried bool
	// Phase changes when Text changes in more than its times. Extension is why the watch takes longer than usual, or "".
	Phase, Extension string
	// Elapsed is the time since the first snapshot. The watch is done when it reaches Bound, which Plan puts into a sentence.
	Elapsed, Bound time.Duration
	Plan           string
	// RunNow starts the Job that the watch of a CronJob waits for.
	RunNow change.Steps
}

// Progress evaluates the samples so far, and returns whether the watch is done, its status text, and the pods to read next.
func (w *Watch) Progress() WatchProgress {
	v := w.log.Judge()
	p := WatchProgress{Done: v.Final, RolledOut: !w.log.RolledOut.IsZero(), Sample: w.log.PodsToSample(WatchedPods), Hurried: w.log.NeedsFrequentSamples()}
	p.Text, p.Phase = v.Progress()
	p.Extension = v.ExtensionNotice()
	p.Elapsed = w.log.Elapsed()
	p.Bound = w.log.MaxTotalTime()
	p.Plan = w.log.DescribeTimeouts()
	p.RunNow = v.StartJobSteps()
	for _, pod := range v.PodsToExplain(WatchedPods) {
		p.Explain = append(p.Explain, pod.Name)
	}
	return p
}

// AddTo returns the last snapshot of a watch with all samples added, so that [Watched] can build the report from it.
func (w *Watch) AddTo(s *snapshot.Snapshot, interrupted bool) (*snapshot.Snapshot, error) {
	w.log.Interrupted = interrupted
	data, err := json.Marshal(w.log)
	if err != nil {
		return nil, err
	}
	return s.WithFile(workload.WatchFile, append(data, '\n'))
}

// findWorkloadAndPods returns the workload that ref names and its pods, and fills in the namespace of ref. The workload is nil for a pod or
// a custom kind.
func findWorkloadAndPods(s *snapshot.Snapshot, ref *workload.Ref) (*facts.Workload, []corev1.Pod, error) {
	if ref.IsPod() {
		pods, err := s.Pods()
		if err != nil {
			return nil, nil, err
		}
		pod, err := facts.FindPod(pods, ref.Namespace, ref.Name)
		if err != nil {
			return nil, nil, err
		}
		ref.Namespace = pod.Namespace
		return nil, []corev1.Pod{*pod}, nil
	}
	if ref.Kind.IsCustom() {
		found, err := Select(s, workload.Selection{Workloads: []workload.Ref{*ref}})
		if len(found.Pods) > 0 {
			ref.Namespace = found.Pods[0].Namespace
		} else if errors.As(err, new(*workload.NoPodsError)) { // the workload may be replacing its only pod
			err = nil
		}
		return nil, found.Pods, err
	}
	objects, _ := workloads(s, ref.Kind)
	if _, _, namespaces := objectOf(objects, *ref); len(namespaces) == 1 {
		ref.Namespace = namespaces[0]
	}
	found, err := Select(s, workload.Selection{Workloads: []workload.Ref{*ref}})
	if err != nil && !errors.As(err, new(*workload.NoPodsError)) {
		return nil, nil, err
	}
	owner := facts.ReadWorkloads(s)[facts.ObjectRefOf(*ref)]
	if owner == nil {
		return nil, nil, &workload.NotFoundError{Ref: *ref, In: "the bundle"}
	}
	return owner, found.Pods, nil
}

// Watched builds the verify report, which says whether a fix worked, from the watch samples stored in the snapshot.
// Without stored samples, it evaluates the snapshot alone.
func Watched(s *snapshot.Snapshot, o WatchOptions) (report.Report, error) {
	if _, _, err := findWorkloadAndPods(s, &o.Of); err != nil {
		return report.Report{}, err
	}
	log, err := verify.Read(s, o.Of)
	w := &Watch{cmp.Or(log, NewWatch(o).log)} // log is nil without stored samples
	if target := verify.Target(o.Target); target != "" && target != w.log.Target {
		w.log.Target = target
		w.log.For = o.For
	}
	w.log.OldValue = cmp.Or(verify.OldValue(o.ChangedFrom), w.log.OldValue)
	if err = errors.Join(err, w.Observe(s)); err != nil {
		return report.Report{}, err
	}
	w.Sample(s)
	w.Inspect(s)
	verdict := w.log.Judge()
	pod, q := w.choosePodToReport(s, &verdict)
	verdict.JudgePressure(s)
	verification := verdict.Verification()
	findings, answer := watchQuestion(s, pod, q, &verdict, verification).Answer()
	r := report.Report{APIVersion: report.APIVersion, Kind: report.VerifyReport, Metadata: report.Metadata{Namespace: o.Of.Namespace, Name: o.Of.Name, UID: string(w.log.UID)},
		ObservedAt: metav1.NewTime(s.Manifest().CapturedAt), Answer: answer, Findings: check.Output(findings), Verification: verification}
	if pod != nil {
		r.Versions = pod.Versions()
		r.Gaps = pod.Gaps.List()
		r.Run = reportedRun(pod, findings[r.LeadIndex()])
	}
	dependencies := readDependenciesOf(r)
	dependencies.watchComplete = verdict.IsComplete()
	if dependencies.lacksOnlyLogs(s) {
		const advice = "The log could not be read. To verify without it, use --no-inspect, which misses out-of-memory errors that the program survives."
		dependencies.workarounds = []check.Remedy{check.Next(advice, verdict.Command().Flags("--no-inspect"))}
	}
	return dependencies.markIncomplete(s, r), nil
}

// lacksOnlyLogs reports whether a container's log could not be read, and every other read that matters succeeded or is forbidden.
func (d readDependencies) lacksOnlyLogs(s *snapshot.Snapshot) bool {
	failed := slices.DeleteFunc(slices.Clone(s.FailedReads()), func(read snapshot.FailedRead) bool {
		return !d.includes(read) || toReportedRead(read).LacksPermission()
	})
	return len(failed) > 0 && !slices.ContainsFunc(failed, func(read snapshot.FailedRead) bool { return !strings.HasPrefix(read.Path, program.LogsFolder+"/") })
}

// choosePodToReport diagnoses the watched pods, and returns the first whose findings overrule the verdict from the samples, or else the
// first pod, with its diagnosis. Without pods, it returns nil and the diagnosis of rejected pod creations.
func (w *Watch) choosePodToReport(s *snapshot.Snapshot, verdict *verify.Verdict) (*facts.Pod, check.Question) {
	newQuestion := func(pod *corev1.Pod) (*facts.Pod, check.Question) {
		podFacts := facts.NewPod(facts.NewNode(s, pod.Spec.NodeName, time.Time{}), pod)
		q := podQuestion(podFacts, Options{History: &History{}}) // the watch has already evaluated the history
		q.Combine = append(q.Combine, func(findings []check.Finding) []check.Finding {
			return verdict.DropUnsampledCPUProblems(podFacts, w.log.DowngradePastFailures(podFacts, findings))
		})
		return podFacts, q
	}
	pods, _ := s.Pods()
	var first *corev1.Pod
	for _, p := range verdict.PodsToExplain(WatchedPods) {
		i := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return pod.UID == p.UID && pod.Name == p.Name })
		if i < 0 {
			continue
		}
		if podFacts, q := newQuestion(&pods[i]); verdict.ApplyFindings(podFacts, q.Findings()) {
			return newQuestion(&pods[i]) // q has already been evaluated, so the caller gets a fresh one
		}
		if first == nil || p == verdict.Pod {
			first = &pods[i]
		}
	}
	if first != nil {
		return newQuestion(first)
	}
	var rejections []check.Finding
	n := facts.NewNode(s, "", time.Time{})
	for _, r := range rejectionsOf(s, n, workload.Selection{Workloads: []workload.Ref{w.log.Ref}}) {
		rejections = append(rejections, lifecycle.NotCreated(n, r))
	}
	return nil, questionOf(s, rejections)
}

// watchQuestion extends q, the diagnosis of one watched pod, so that its answer is the verdict of verify. If the fix made things worse, the
// answer offers the undo.
func watchQuestion(s *snapshot.Snapshot, pod *facts.Pod, q check.Question, verdict *verify.Verdict, verification *report.Verification) check.Question {
	q.Combine = append(q.Combine, func(findings []check.Finding) []check.Finding {
		findings = verdict.AddFinding(pod, findings)
		if verdict.State == report.StateFixed && pod != nil { // the verdict is now the last finding
			findings[len(findings)-1].Remedies = rightsizingRemedies(pod, verdict, findings)
		}
		return findings
	})
	if checkFixes := q.CheckFixes; pod != nil {
		q.CheckFixes = func(findings []check.Finding) {
			checkFixes(findings)
			verdict.AddVerifyCommands(pod, findings)
		}
		q.Weigh = wayBack(pod, verdict.SeenWell()).Offer
	}
	q.Tiers = watchTiers
	q.Describe = func(findings []check.Finding, lead int, d *check.Draft) {
		// Pods that the fix's own rollout removed are a repeat, as are those that it cured. The answer shows the fix as Applied.
		for i, f := range findings {
			findings[i].Repeats = f.Repeats || (f.OfWorkload && (f.Reason == trace.Rollout || f.Past))
		}
		verify.MarkShown(findings)
		verdict.Describe(d)
		if verdict.State == report.StateFailing && pod != nil {
			wayBack(pod, verdict.SeenWell()).ShowChangeBeforeRaise(findings[lead], d)
		}
		if verdict.IsComplete() && slices.ContainsFunc(s.FailedReads(), isLateLastRead) {
			d.Unread = "parts of the last reading, which came too late; the verdict is that of the watch"
		}
		d.RerunCommand = verdict.Command()
		if pod != nil && d.Severity != report.Info {
			d.Status = statusReasonsOf(pod, d.Subject.Container).statusLine("", 0)
		}
		if verdict.State == report.StateWorse {
			d.Remedies, verification.Undo = undoOfWatchedFix(s, pod, verdict)
		}
		if verdict.Regression != nil {
			undo, _ := undoOfWatchedFix(s, pod, verdict.Regression)
			d.Remedies = slices.Concat(d.Remedies, verdict.AsAlternatives(undo))
		}
	}
	return q
}

// undoOfWatchedFix returns the remedies that revert a fix that made things worse, and the same undo in its form for the report.
func undoOfWatchedFix(s *snapshot.Snapshot, pod *facts.Pod, verdict *verify.Verdict) ([]check.Remedy, *report.Undo) {
	findings := []check.Finding{{Remedies: []check.Remedy{verdict.Undo(s, pod)}}} // finalizeFixes works on findings
	finalizeFixes(s, findings)
	remedies := findings[0].Remedies
	remedies[0].Verify = verdict.CommandAfter(pod, remedies[0])
	undo := &report.Undo{Command: remedies[0].Steps.String()}
	if !remedies[0].Steps.Runnable() {
		undo.Irreversible = remedies[0].Summary
	}
	return remedies, undo
}

// rightsizingRemedies returns the fixes that adjust limits and requests to the measured usage. They follow the verdict's conclusion. One fix
// lowers all that the watched fix made too large.
// It also removes the fixes from the healthy findings, in place.
func rightsizingRemedies(pod *facts.Pod, verdict *verify.Verdict, findings []check.Finding) []check.Remedy {
	if verdict.Reason == verify.TargetReached { // no usage was measured
		return []check.Remedy{verdict.Conclusion()}
	}
	demands := verdict.Demands()
	lowering := memory.LowerLimitFixes(pod, demands)
	lowersCPU := map[string]bool{}
	for _, demand := range verdict.CPUDemands() {
		if r, found := cpu.LowerRequestFix(pod, demand); found {
			lowering = append(lowering, r)
			lowersCPU[demand.Container] = true
		}
	}
	lowering = fix.Together("Lower the raised amounts to the measured peaks, with headroom.", lowering...)
	var cpuFixes []check.Remedy
	for i, f := range findings {
		if container := f.Subject.Container; f.Reason == cputime.RequestDiffersFromUsage && verdict.CanSizeCPURequest(container) && !lowersCPU[container] {
			cpuFixes = append(cpuFixes, f.Remedies[0])
		}
		if f.Plays() == report.RoleHealthy { // these fixes are based on a single sample of a single pod
			findings[i].Remedies = nil
		}
	}
	isKnownRaise := len(lowersCPU) > 0 || slices.ContainsFunc(demands, func(demand verify.Demand) bool { return demand.FailedLimit > 0 })
	if len(lowering) == 0 || (verdict.RaisedCPU() && !isKnownRaise) {
		return slices.Concat([]check.Remedy{verdict.Conclusion()}, cpuFixes, lowering)
	}
	for i := range cpuFixes { // the screen has room for one, and lowering saves more
		cpuFixes[i].Alternative = true
	}
	return slices.Concat([]check.Remedy{verdict.Conclusion()}, lowering, cpuFixes)
}
