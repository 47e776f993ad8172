package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// The answers of verify.
const (
	stateFixed    = "fixed"
	stateFailing  = "failing"
	stateWorse    = "worse"
	stateTooEarly = "too-early"
)

// A report is the part of the plugin's JSON that the loop acts on. No sentence is read, except to find the name of a setting.
type report struct {
	Answer struct {
		State, Code, Reason, Confidence, CauseConfidence string
		Fix                                              fix
	}
	Findings []struct {
		Code, Reason, Severity string
		Remedies               []fix
	}
	screen string
	bundle string // its path
	took   time.Duration
}

type fix struct {
	Command, Verify string
	Settings        []setting
	Edits           []struct {
		Kind, Name, Subresource string
		Patch                   json.RawMessage
	}
}

// A setting is a flag, variable or line that the user must change in the image.
type setting struct {
	Name, Value, Argument string
	Source, In, Old       string
	ByCommand             bool
}

func (r report) String() string {
	return fmt.Sprintf("%s/%s (%s)", r.Answer.Code, r.Answer.Reason, cmp.Or(r.Answer.CauseConfidence, r.Answer.Confidence))
}

// warnings returns the codes of the findings that are warnings or worse.
func (r report) warnings() []string {
	var codes []string
	for _, f := range r.Findings {
		if f.Severity == "warning" || f.Severity == "critical" {
			codes = append(codes, f.Code)
		}
	}
	return codes
}

// sizingAdvice returns the first remedy of each finding, if it changes resources.
func (r report) sizingAdvice() []fix {
	var advice []fix
	for _, f := range r.Findings {
		if len(f.Remedies) > 0 && len(f.Remedies[0].Edits) > 0 && strings.Contains(string(f.Remedies[0].Edits[0].Patch), "resources") {
			advice = append(advice, f.Remedies[0])
		}
	}
	return advice
}

var forFlag = regexp.MustCompile(`--for \w+`)

var rolloutCommand = regexp.MustCompile(`^kubectl -n ` + namespace + ` rollout (undo [a-z0-9/-]+ --to-revision=\d+|restart [a-z0-9/-]+)$`)

// script is the command if it edits the cluster or rolls a workload out. Any other, such as ssh to the node's name, would reach beyond the lab and is never run.
func (f fix) script() string {
	if len(f.Edits) == 0 && !rolloutCommand.MatchString(f.Command) {
		return ""
	}
	return f.Command
}

func (f fix) empty() bool { return f.script() == "" && len(f.Settings) == 0 && !f.forNextJob() }

// forNextJob reports whether the fix is an edit for the manifest of a Job that has completed. It has no command.
func (f fix) forNextJob() bool {
	return f.Command == "" && len(f.Edits) == 1 && f.Edits[0].Kind == "Job"
}

// keepsPod reports whether the pod under test stays: the fix resizes it in place, or changes only other workloads.
func (f fix) keepsPod(workload string) bool {
	for _, e := range f.Edits {
		if e.Subresource != "resize" && strings.HasPrefix(e.Name, workload) {
			return false
		}
	}
	return len(f.Edits) > 0
}

// workload is the owner of the current pod, as TYPE/NAME.
func (t *trial) workload() string {
	switch t.kind {
	case job:
		return "job/" + t.pod.Labels[batchv1.JobNameLabel]
	case barePod:
		return "pod/" + t.pod.Name
	}
	return t.kind.String() + "/" + t.name
}

// ask explains the current pod with the plugin's defaults.
func (t *trial) ask(ctx context.Context, label string) (report, error) {
	return t.question(ctx, label, []string{"explain", "pod", t.pod.Name}, "--timeout=5m")
}

// verify asks whether the last change of the workload worked, for as long as its fix printed. If the answer is to watch longer, it does
// that once.
func (t *trial) verify(ctx context.Context, label string) (report, error) {
	watch := func(label, duration string) (report, error) {
		return t.question(ctx, label, []string{"verify", t.workload()}, strings.Fields(duration+" "+*verifyFlags)...)
	}
	r, err := watch(label, t.watchFor)
	longer := forFlag.FindString(r.Answer.Fix.Command)
	if err != nil || r.Answer.State != stateTooEarly || longer == "" {
		return r, err
	}
	t.notef("verify asks for %s: %s", longer, r.Answer.Reason)
	return watch(label+"-longer", longer)
}

// question runs a command live, saves its bundle and screen as NAME.LABEL, and reads the report from the bundle.
func (t *trial) question(ctx context.Context, label string, command []string, live ...string) (report, error) {
	base, err := t.lab.savedAs(t.name + "." + label)
	if err != nil {
		return report{}, err
	}
	os.Remove(base + ".tar.gz")
	live = append(live, "--save-bundle", base+".tar.gz")
	if *via {
		live = append(live, "--via=pod/default/"+reader)
	}
	start := time.Now()
	screen, err := t.lab.noderes(ctx, t.lab.kubeconfig, slices.Concat(command, live)...)
	if err != nil {
		return report{}, err
	}
	took := time.Since(start)
	if err := os.WriteFile(base+".txt", screen, 0o644); err != nil {
		return report{}, err
	}
	r, err := t.lab.replay(ctx, base+".tar.gz", command...)
	if err != nil {
		return r, err
	}
	r.screen, r.took = string(screen), took
	logf("%s: answer %s after %d s: %s\n%s", t.pod.Name, label, int(r.took.Seconds()), r, screen)
	return r, nil
}

// savedAs is the path of a bundle or screen, without its extension.
func (l *lab) savedAs(name string) (string, error) {
	dir, err := filepath.Abs(cmp.Or(*bundles, l.dir))
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, name), os.MkdirAll(dir, 0o755)
}

// noderes runs the plugin in the lab's namespace.
func (l *lab) noderes(ctx context.Context, kubeconfig string, args ...string) ([]byte, error) {
	out, stderr, err := plane.Noderes(ctx, l.plugin, l.dir, kubeconfig, slices.Concat(args, []string{"-n", namespace})...)
	// Verify exits with 2 for every answer but fixed.
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != 2) {
		return nil, fmt.Errorf("%v: %w: %s", args, err, stderr)
	}
	return out, nil
}

// replay reads the report of a command from a bundle.
func (l *lab) replay(ctx context.Context, bundle string, command ...string) (report, error) {
	r := report{bundle: bundle}
	data, err := l.noderes(ctx, "", slices.Concat(command, []string{"--from", bundle, "-o", "json"})...)
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	return r, err
}
