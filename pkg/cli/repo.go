package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/repo"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// repoOptions are the checkout in which fixes become diffs.
type repoOptions struct {
	dir, file string
	// checkout is nil without --repo.
	checkout *repo.Repo
	// cluster has what is known of the checkout for the snapshot, once a fix has needed it.
	cluster  *repo.Cluster
	snapshot *snapshot.Snapshot
	// command is the one that was run, which knows the flags that a rerun keeps.
	command *cobra.Command
}

func (o *repoOptions) addFlag(cmd *cobra.Command) {
	o.command = cmd
	cmd.PersistentFlags().StringVar(&o.dir, "repo", "", "Root of the checkout that the cluster is deployed from. The fix is shown as a diff of its files, which -o diff prints")
	cmd.PersistentFlags().StringVar(&o.file, "repo-file", "", "With --repo, the PATH[:LINE] that has the present value. The diff edits it without proof that it is the right place")
	mustRegisterCompletion(cmd, "repo", cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs))
}

// open reads the checkout before the cluster, so that a wrong path fails early.
func (o *repoOptions) open(output string) (err error) {
	switch {
	case o.dir == "" && output == formatDiff:
		return errors.New("-o diff requires --repo DIR")
	case o.dir == "" && o.file != "":
		return errors.New("--repo-file requires --repo DIR")
	case o.dir == "" || o.checkout != nil:
		return nil
	}
	o.checkout, err = repo.Open(o.dir)
	if err != nil {
		return fmt.Errorf("--repo=%s: %w", o.dir, err)
	}
	if o.file == "" {
		return nil
	}
	return o.placeError(o.checkout.Confirm(o.file))
}

func (o *repoOptions) placeError(err error) error {
	if err != nil {
		return fmt.Errorf("--repo-file=%s: %w", o.file, err)
	}
	return nil
}

func (o *repoOptions) in(s *snapshot.Snapshot) *repo.Cluster {
	if o.snapshot != s {
		o.snapshot = s
		o.cluster = o.checkout.In(s)
	}
	return o.cluster
}

// ask answers a question, and answers it again if the checkout has values or a deployer for its fix. No bundle gets those.
func (o *repoOptions) ask(s *snapshot.Snapshot, question func(*snapshot.Snapshot) (report.Report, error)) (report.Report, error) {
	r, err := question(s)
	if err != nil || o.checkout == nil {
		return r, err
	}
	if completed := o.in(s).WithSources(r); completed != nil {
		return question(completed)
	}
	return r, nil
}

// addDiffs gives the leading fix of each report its diff, or the reason why it has none. named are the workloads of the command line. It is
// an error if --repo-file fits no fix.
func (o *explainOptions) addDiffs(s *snapshot.Snapshot, reports []report.Report, named []workload.Ref) (err error) {
	for i := range reports {
		subject := subjectArguments(reports[i])
		if i == 0 && len(named) == 1 && !named[0].Kind.IsCustom() { // a workload outlives its pods, and -o diff takes its first report
			subject[0] = named[0].Argument()
		}
		err = cmp.Or(err, o.addDiff(s, &reports[i], append([]string{"explain"}, subject...)))
	}
	if slices.ContainsFunc(reports, func(r report.Report) bool { return diffOf(r) != nil && diffOf(r).Confirmed }) {
		return nil
	}
	return err
}

// addDiff adds the diff to a report, or the hint to --repo. question has the arguments that ask for the report, without flags.
func (o *explainOptions) addDiff(s *snapshot.Snapshot, r *report.Report, question []string) error {
	switch {
	case o.repo.checkout != nil:
		return o.repo.placeError(o.repo.in(s).AddDiff(r, repo.Rerun{Command: o.rerunCommand(question), Dir: o.repo.dir}))
	case o.repo.command != nil:
		repo.Suggest(s, r)
	}
	return nil
}

func diffOf(r report.Report) *report.Diff {
	switch {
	case r.Plan != nil:
		return r.Plan.Diff
	case r.Review != nil:
		return r.Review.Diff
	case r.Answer != nil && r.Answer.Fix != nil:
		return r.Answer.Fix.Diff
	}
	return nil
}

func subjectArguments(r report.Report) []string {
	subject := strings.ToLower(strings.TrimSuffix(string(r.Kind), "Report")) + "/" + r.Metadata.Name
	return append([]string{subject}, nonEmptyFlags("-n", r.Metadata.Namespace)...)
}

// rerunFlags can change the fix, or are needed to read the same data. A report adds the flags of the connection itself.
var rerunFlags = lazyregexp.New(`^(?:container|at|since|until|access|check|karpenter-version|autoscaler-args|prices|set|timezone|window|drain|drain-each|upgrade|accept|` +
	`no-inspect|sample|via|privileged|timeout|max-nodes|node-pod-.*|prometheus.*)$`)

// rerunCommand asks a question again, with the same data and the checkout. It returns nil if that takes a pipe or a credential.
func (o *explainOptions) rerunCommand(args []string) change.Steps {
	isRepeatable := true
	for _, cmd := range append(o.repo.command.Commands(), o.repo.command) {
		cmd.Flags().Visit(func(flag *pflag.Flag) {
			if !rerunFlags().MatchString(flag.Name) {
				return
			}
			for _, value := range valuesOfFlag(flag) {
				isRepeatable = isRepeatable && !mayHoldCredential(change.Flag{Name: flag.Name, Value: value})
				args = append(args, "--"+flag.Name+"="+value)
			}
		})
	}
	for _, argument := range o.values.args {
		_, file := splitValuesArg(argument)
		isRepeatable = isRepeatable && !isPipe(file)
		args = append(args, "--values", argument)
	}
	if o.from != "" {
		for _, path := range o.inputs() {
			isRepeatable = isRepeatable && !isPipe(path)
			args = append(args, "--from", path)
		}
	}
	if !isRepeatable {
		return nil
	}
	return change.Plugin(append(args, "--repo", o.repo.dir)...)
}

func valuesOfFlag(flag *pflag.Flag) []string {
	if list, isList := flag.Value.(pflag.SliceValue); isList {
		return list.GetSlice()
	}
	return []string{flag.Value.String()}
}

func isPipe(file string) bool {
	info, err := os.Stat(file)
	return file == "-" || (err == nil && info.Mode()&fs.ModeNamedPipe != 0)
}

// writeDiff prints the diff of a plan or of the first fix. Without one, it prints nothing and returns the reason.
func (o *outputOptions) writeDiff(w io.Writer, reports []report.Report) error {
	recommended := compose.ForDiff(reports)
	o.printOmissions(reports, recommended)
	fixed := slices.DeleteFunc(slices.Clone(reports), func(r report.Report) bool { return diffOf(r) == nil || recommended.Endangers(r.Answer) })
	if len(fixed) == 0 {
		return errors.New("no diff: the answer has no fix that edits an object; run the command without -o diff")
	}
	first := fixed[0]
	for _, other := range fixed[1:] {
		if !maps.Equal(editedObjects(other.Answer.Fix), editedObjects(first.Answer.Fix)) {
			return errors.New("no diff: the answers have fixes of different objects; name one workload")
		}
	}
	if repo.AwaitsProtection(first) {
		return errors.New("no diff: protect the running pods first")
	}
	if first.Review != nil {
		o.noteLeftOut(first.Review)
	}
	if err := writePatch(w, *diffOf(first)); err != nil {
		return err
	}
	warnings, hasFurtherSteps := repo.Caveats(first)
	if first.Plan == nil && first.Review == nil {
		warnings = warnings.And(first.Answer.Fix.Cautions.Harmful())
		hasFurtherSteps = hasFurtherSteps || len(first.Answer.Fix.Steps) > 1
	}
	for _, text := range diffOf(first).Warnings {
		warnings = warnings.Warn(report.CautionPrecondition, text)
	}
	if len(warnings) > 0 {
		printMessage(o.warnTo(), "warning: "+warnings.String())
	}
	if hasFurtherSteps {
		printMessage(o.warnTo(), "note: the fix has further steps; run the command with -o wide to see them")
	}
	return nil
}

// noteLeftOut lists the workloads that the diff of a review lacks, and the step of each release among them.
func (o *outputOptions) noteLeftOut(review *report.Review) {
	if review.Diff.Patch != "" { // otherwise the error lists them
		for _, field := range compose.LeftOut(*review.Diff) {
			printMessage(o.warnTo(), hinted+"the diff lacks "+field.Name+": "+field.Values)
		}
	}
	for _, step := range compose.ValuesSteps(review) {
		printMessage(o.warnTo(), step.Manual)
		fmt.Fprintln(o.warnTo(), "  "+render.Escape(strings.ReplaceAll(step.Command, "\n", " "))) // unwrapped, so that it can be pasted
	}
}

func writePatch(w io.Writer, diff report.Diff) error {
	if diff.Patch != "" {
		_, err := io.WriteString(w, diff.Patch)
		return err
	}
	message := "no diff: " + strings.TrimSuffix(compose.WhyNoDiff(diff), ".")
	if diff.Command != "" {
		message += ". Confirm a place with --repo-file PATH:LINE"
	}
	var objects []string
	for _, field := range compose.DiffObjects(diff) {
		objects = append(objects, field.Name+": "+field.Values)
	}
	return withLines(errors.New(message), objects)
}

func editedObjects(fix *report.Fix) map[change.Object]bool {
	objects := map[change.Object]bool{}
	for _, edit := range fix.Edits {
		if edit.Kind != "Pod" {
			objects[edit.Object] = true
		}
	}
	return objects
}
