package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/repo"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// repoOptions are the checkout in which fixes become diffs.
type repoOptions struct {
	dir string
	// checkout is nil without --repo.
	checkout *repo.Repo
	// command is the one that was run, which knows the flags that a rerun keeps.
	command *cobra.Command
}

func (o *repoOptions) addFlag(cmd *cobra.Command) {
	o.command = cmd
	cmd.PersistentFlags().StringVar(&o.dir, "repo", "", "Root of the checkout that the cluster is deployed from. The fix is shown as a diff of its files, which -o diff prints")
	mustRegisterCompletion(cmd, "repo", cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs))
}

// open reads the checkout before the cluster, so that a wrong path fails early.
func (o *repoOptions) open(output string) (err error) {
	switch {
	case o.dir == "" && output == formatDiff:
		return errors.New("-o diff requires --repo DIR")
	case o.dir == "" || o.checkout != nil:
		return nil
	}
	o.checkout, err = repo.Open(o.dir)
	if err != nil {
		return fmt.Errorf("--repo=%s: %w", o.dir, err)
	}
	return nil
}

// read is [sourceOptions.read], with what a diff needs.
func (o *explainOptions) read(ctx context.Context, want collect.Request) (*snapshot.Snapshot, map[string]error, error) {
	want.Checkout = o.repo.checkout != nil
	return o.sourceOptions.read(ctx, want)
}

// addDiffs gives the leading fix of each report its diff, or the reason why it has none. named are the workloads of the command line.
func (o *explainOptions) addDiffs(s *snapshot.Snapshot, reports []report.Report, named []workload.Ref) {
	if o.repo.checkout == nil {
		return
	}
	cluster := o.repo.checkout.In(s)
	for i := range reports {
		subject := subjectArguments(reports[i])
		if i == 0 && len(named) == 1 && !named[0].Kind.IsCustom() { // a workload outlives its pods, and -o diff takes its first report
			subject[0] = named[0].Argument()
		}
		cluster.AddDiff(&reports[i], o.applyDiffCommand(subject))
	}
}

func subjectArguments(r report.Report) []string {
	subject := strings.ToLower(strings.TrimSuffix(string(r.Kind), "Report")) + "/" + r.Metadata.Name
	return append([]string{subject}, nonEmptyFlags("-n", r.Metadata.Namespace)...)
}

// rerunFlags can change the fix, and hold no credential. A report adds the flags of the connection itself.
var rerunFlags = []string{"container", "at", "since", "until", "access", "check", "karpenter-version", "autoscaler-args"}

// applyDiffCommand asks for the diff of a subject, and pipes it to git apply.
func (o *explainOptions) applyDiffCommand(subject []string) change.Steps {
	args := append([]string{"explain"}, subject...)
	for _, cmd := range append(o.repo.command.Commands(), o.repo.command) {
		for _, name := range rerunFlags {
			if flag := cmd.Flags().Lookup(name); flag != nil && flag.Changed && !slices.Contains(args, "--"+name+"="+flag.Value.String()) {
				args = append(args, "--"+name+"="+flag.Value.String())
			}
		}
	}
	if o.from != "" {
		for _, path := range o.inputs() {
			args = append(args, "--from", path)
		}
	}
	return change.Plugin(append(args, "--repo", o.repo.dir, "-o", formatDiff)...).Pipe("git", "-C", o.repo.dir, "apply")
}

// writeDiff prints the diff of the first fix. Without one, it prints nothing and returns the reason.
func (o *outputOptions) writeDiff(w io.Writer, reports []report.Report) error {
	fixed := slices.DeleteFunc(slices.Clone(reports), func(r report.Report) bool { return r.Answer == nil || r.Answer.Fix == nil || r.Answer.Fix.Diff == nil })
	if len(fixed) == 0 {
		return errors.New("no diff: the answer has no fix that edits an object; run the command without -o diff")
	}
	fix := fixed[0].Answer.Fix
	for _, other := range fixed[1:] {
		if !maps.Equal(editedObjects(other.Answer.Fix), editedObjects(fix)) {
			return errors.New("no diff: the answers have fixes of different objects; name one workload")
		}
	}
	if fix.Diff.Patch == "" {
		return errors.New("no diff: " + fix.Diff.Declined)
	}
	if _, err := io.WriteString(w, fix.Diff.Patch); err != nil {
		return err
	}
	if warning := fix.Cautions.Harmful().String(); warning != "" {
		printMessage(o.warnTo(), "warning: "+warning)
	}
	if len(fix.Steps) > 1 {
		printMessage(o.warnTo(), "note: the fix has further steps; run the command without -o diff to see them")
	}
	return nil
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
