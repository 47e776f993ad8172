package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	defaultMaxPods = 10
	// mostMaxPods bounds a report; a larger one would be none, but a dump.
	mostMaxPods = 500
)

func addMaxPodsFlag(cmd *cobra.Command, most *int) {
	cmd.Flags().IntVar(most, "max-pods", defaultMaxPods, "Most pods to read, worst first")
	mustRegisterCompletion(cmd, "max-pods", cobra.NoFileCompletions)
}

func validateMaxPods(most int) error {
	if most < 1 || most > mostMaxPods {
		return fmt.Errorf("--max-pods=%d must be between 1 and %d", most, mostMaxPods)
	}
	return nil
}

func isWorkload(resource string) bool {
	_, ok := workload.Selectable(resource)
	return ok
}

// workloadNames takes the WORKLOAD/NAME arguments out of others.
func workloadNames(args []string) (refs []workload.Ref, others []string, err error) {
	for _, arg := range args {
		resource, name, ok := strings.Cut(arg, "/")
		kind, known := workload.Selectable(resource)
		switch {
		case !ok || !known:
			others = append(others, arg)
		case name == "" || strings.Contains(name, "/"):
			return nil, nil, fmt.Errorf("%q is not a valid %s name", arg, strings.ToLower(kind.Kind))
		default:
			refs = append(refs, workload.Ref{Kind: kind, Name: name})
		}
	}
	return refs, others, nil
}

// commandWords start a command that asks the same question about some pods.
func (o *ExplainPodOptions) commandWords() []string {
	if o.placement {
		return []string{"placement"}
	}
	return []string{"explain", "pods"}
}

// selectionArgs are the arguments that select the same pods again.
func (o *ExplainPodOptions) selectionArgs(sel workload.Selection) []string {
	args := o.commandWords()
	for _, ref := range sel.Workloads {
		args = append(args, ref.Argument())
	}
	args = append(args, nonEmptyFlags("-n", sel.Namespace, "-l", o.selector, "--field-selector", o.fieldSelector, "--at", o.atFlag)...)
	if sel.Most != defaultMaxPods {
		args = append(args, "--max-pods", strconv.Itoa(sel.Most))
	}
	return args
}

// selectionInNamespace is the selection with the namespace that the flags and the context give it.
func (o *ExplainPodOptions) selectionInNamespace(ctx context.Context) (sel workload.Selection, err error) {
	sel = *o.selection
	switch live := o.from == ""; {
	case o.allNamespaces && live && len(sel.Workloads) > 0:
		sel.Namespace, err = o.findNamespace(ctx, sel.Workloads)
	case o.allNamespaces:
		sel.Namespace = ""
	case live:
		sel.Namespace, err = o.cluster.namespace(o.namespace)
	}
	for i := range sel.Workloads {
		sel.Workloads[i].Namespace = sel.Namespace
	}
	return sel, err
}

// runSelection explains the pods that look worst of those selected.
func (o *ExplainPodOptions) runSelection(ctx context.Context) (err error) {
	defer o.withUnsaved(&err)
	sel, err := o.selectionInNamespace(ctx)
	if err != nil {
		return err
	}
	want := collect.Request{Select: &sel, Container: o.container, Placement: o.placement}
	if o.from == "" {
		if want.History, err = o.history.request(); err != nil {
			return err
		}
	}
	o.cluster.check.reports = podReportsFunc(want, diagnose.Options{At: o.at, Container: o.container, Placement: o.placement}, o.history.read)
	s, failed, err := o.read(ctx, want)
	if o.isEmptyNamespace(err) {
		return o.writeNoPods(sel)
	}
	if err != nil {
		return err
	}
	if node, ok := s.OnlyLog(); ok {
		return o.explainLog(ctx, s, node)
	}
	o.data, o.live = s, o.from == ""
	o.asked = o.selectionArgs(sel)
	options := diagnose.Options{At: o.at, Container: o.container, Placement: o.placement, OfWorkload: true, Zone: o.karpenter.zone, History: o.history.read(s)}
	var errs []error
	reports := diagnose.NotCreated(s, sel, options)
	manifests := diagnose.Manifests(s, sel, options)
	there := sel
	there.Workloads = nil
	for _, ref := range sel.Workloads {
		if err := failed[ref.String()]; err != nil {
			errs = append(errs, diagnose.WithoutExplained(err, reports))
			continue
		}
		there.Workloads = append(there.Workloads, ref)
	}
	found := diagnose.Selected{Of: sel.String()}
	if len(sel.Workloads) == 0 || len(there.Workloads) > 0 {
		if found, err = diagnose.Select(s, there); err != nil && !explainsAll(manifests, there) {
			errs = append(errs, diagnose.WithoutExplained(err, reports))
		}
		found.Of = cmp.Or(found.Of, sel.String())
	}
	jobs, err := diagnose.EndedJobs(s, errors.Join(errs...), options)
	reports, errs = append(reports, jobs...), []error{err}
	pods := found.Pods
	for i := range pods[:min(len(pods), sel.Most)] {
		if err := ctx.Err(); err != nil {
			return err
		}
		r, err := o.repo.ask(s, func(s *snapshot.Snapshot) (report.Report, error) {
			return diagnose.Pod(s, pods[i].Namespace, pods[i].Name, options)
		})
		if err != nil {
			errs = append(errs, err)
			continue
		}
		reports = append(reports, r)
	}
	manifests = manifestsBeside(reports, manifests, len(sel.Workloads) > 0)
	reports = append(reports, manifests[:min(len(manifests), sel.Most)]...)
	beyondLimit := manifests[min(len(manifests), sel.Most):]
	gone := diagnose.GonePods(s, sel, options)
	reports = append(reports, gone[:min(len(gone), sel.Most)]...)
	errs = []error{diagnose.WithoutExplained(errors.Join(errs...), gone)}
	if len(reports) == 0 {
		return o.answerWithoutReports(s, sel, errors.Join(errs...))
	}
	if err := o.values.checkOneRelease(reports); err != nil {
		return err
	}
	if err := o.addDiffs(s, reports, sel.Workloads); err != nil {
		return err
	}
	o.addressCommandsOfAll(reports, o.output)
	list := report.NewList(report.PodReport, reports)
	list.Selection = &report.Selection{
		Of: found.Of, Pods: max(len(pods), len(manifests)), Explained: len(reports),
		Refused: found.Refused,
		// What is read live is all of it.
		Partial:      o.from != "" && found.Partial,
		Verdicts:     diagnose.Verdicts(reports),
		NotExplained: found.NotExplained(sel.Most),
		Gaps:         found.Gaps,
		NotRead:      diagnose.UnreadFiles(s),
	}
	if len(list.Selection.NotExplained) > 0 {
		list.Selection.JudgedBy = found.JudgedBy()
	}
	list, err = o.withAllManifests(list, beyondLimit, pods[min(len(pods), sel.Most):], options)
	if err != nil {
		return err
	}
	if err := o.document(o.Out, list, func(w io.Writer) error {
		switch o.output {
		case formatText:
			return render.SelectionAnswer(w, list, o.style(w))
		case formatWide:
			return render.Selection(w, list, o.wideStyle(w))
		case formatMarkdown:
			return errors.Join(o.reports(w, list.Items), render.SelectionMarkdown(w, *list.Selection))
		case formatHTML:
			return o.writeHTML(w, list.Items, list.Selection)
		}
		return o.reports(w, list.Items)
	}); err != nil {
		return err
	}
	o.printItemsHint()
	if len(list.Selection.NotExplained) > 0 && !o.forPrograms() && !restFailedAlike(pods, sel.Most) {
		o.printHint(o.ErrOut, "to see the other pods, run: "+o.restCommand(sel, len(pods)))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return o.checkFailOn(slices.Concat(reports, list.Items))
}

// answerWithoutReports answers a selection that has neither pods nor a rejection that lasts. A failed read may hide such a rejection.
func (o *ExplainPodOptions) answerWithoutReports(s *snapshot.Snapshot, sel workload.Selection, err error) error {
	reads := diagnose.FailedReadsOfEmptySelection(s)
	switch {
	case !errors.As(err, new(*workload.NoPodsError)):
		return err
	case !o.live || len(sel.Workloads) > 0 || !o.isEmptyNamespace(err):
		return errors.Join(err, incompleteError(reads))
	}
	if err := o.writeNoPods(sel); err != nil {
		return err
	}
	return o.checkFailedReads(reads, false, false)
}

// isEmptyNamespace reports whether a selection without pods gets an empty answer. A label selector that matches nothing is most often a
// typo, and stays an error. So does a file that cannot be written.
func (o *ExplainPodOptions) isEmptyNamespace(err error) bool {
	return errors.As(err, new(*workload.NoPodsError)) && o.selector == "" && o.saved == "" && !o.isHTML()
}

// explainsAll reports whether the reports of manifests answer a selection that has no pods.
func explainsAll(manifests []report.Report, sel workload.Selection) bool {
	return len(manifests) > 0 && len(manifests) >= len(sel.Workloads)
}

// writeNoPods answers as kubectl get does: with an empty list for a program, and with a message for a person.
func (o *ExplainPodOptions) writeNoPods(sel workload.Selection) error {
	list := report.NewList(report.PodReport, []report.Report{})
	list.Selection = &report.Selection{Of: sel.String(), Verdicts: diagnose.Verdicts(nil)}
	return o.document(o.Out, list, func(w io.Writer) error {
		if o.forPrograms() {
			return o.reports(w, nil)
		}
		printMessage(o.ErrOut, noResourcesMessage(sel.Namespace))
		return nil
	})
}

// restFailedAlike reports whether the explained pods were all rejected or evicted for one reason, and so were the others or are about to be.
func restFailedAlike(pods []corev1.Pod, explained int) bool {
	if len(pods) <= explained || pods[0].Status.Reason == "" {
		return false
	}
	for i := range pods {
		status := &pods[i].Status
		failedAlike := status.Phase == corev1.PodFailed && status.Reason == pods[0].Status.Reason
		awaitsAdmission := pods[i].Spec.NodeName != "" && status.Phase == corev1.PodPending && status.StartTime == nil
		if !failedAlike && (i < explained || !awaitsAdmission) {
			return false
		}
	}
	return true
}

// restCommand shows the pods that are not explained: in a table, or those of workloads, which a table does not know, explained too.
func (o *ExplainPodOptions) restCommand(sel workload.Selection, pods int) string {
	words := []string{"top", "pods"}
	if len(sel.Workloads) > 0 || o.fieldSelector != "" {
		words = o.commandWords()
		for _, ref := range sel.Workloads {
			words = append(words, ref.Argument())
		}
	}
	if o.selector != "" {
		words = append(words, "-l", o.selector)
	}
	if o.fieldSelector != "" {
		words = append(words, "--field-selector", o.fieldSelector)
	}
	if words[0] != "top" {
		words = append(words, "--max-pods", strconv.Itoa(min(pods, mostMaxPods)))
	}
	switch {
	case sel.Namespace != "":
		words = append(words, "-n", sel.Namespace)
	case o.from == "" || o.allNamespaces:
		words = append(words, "-A")
	}
	return o.commandOnSameSource(words...)
}
