package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/cli/internal/dump"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/inputs"
)

// sourceOptions say which snapshot is asked, a bundle's or a live cluster's, and
// for which moment.
type sourceOptions struct {
	// from is the last value of --from, or "" for a cluster. earlierInputs are the values before it.
	from          string
	earlierInputs []string
	atFlag        string
	// saved is a file for the bundle of what is read of a cluster, "" for none.
	saved string
	// unsaved is why there is no such file after all.
	unsaved error
	// toSave lacks a subject. It is saved if that is explained all the same, as a deleted pod is by its history or events.
	toSave  *snapshot.Snapshot
	cluster *clusterOptions
	values  valuesOptions
	repo    repoOptions
	// readCluster replaces the single reading of a cluster, if it is set.
	readCluster func(context.Context, collect.Request) (*snapshot.Snapshot, map[string]error, *collect.Client, error)
	// input is the command's; sound says that the command line is, for who completes a word reads nothing that is typed.
	input  func() io.Reader
	errOut func() io.Writer
	sound  bool
	opened *snapshot.Snapshot
	// summary says how the input was read, and notesPrinted whether standard error has said so.
	summary      dump.Summary
	notesPrinted bool
	// typeHint is for an argument that names neither a pod nor a controller.
	typeHint error
	// explainsPods is set if the command will read the evidence about pods, so that --from can preload it.
	explainsPods bool
	// showsUnreadFiles is set if the output counts the files that were not read.
	showsUnreadFiles bool
	// aboutMachine is set if the question needs the files of a machine. besidePods has what the files of -f hold other than pods.
	aboutMachine bool
	besidePods   map[string][]byte
	pasted       pastedOptions

	at time.Time
}

func (o *sourceOptions) addFlags(cmd *cobra.Command) {
	o.addFromFlag(cmd)
	cmd.PersistentFlags().StringVar(&o.atFlag, "at", "", "Evaluate the data at this time (RFC 3339) instead of the time it was collected")
	setFlagGroup(cmd.PersistentFlags(), inputFlags, "at")
	mustRegisterCompletion(cmd, "at", cobra.NoFileCompletions)
	o.addSaveFlag(cmd)
}

func (o *sourceOptions) addSaveFlag(cmd *cobra.Command) {
	cmd.PersistentFlags().StringVar(&o.saved, "save-bundle", "", "Also save the collected data to this file, as a bundle for --from")
	setFlagGroup(cmd.PersistentFlags(), inputFlags, "save-bundle")
}

func (o *sourceOptions) complete() error {
	if o.atFlag == "" {
		return nil
	}
	at, err := time.Parse(time.RFC3339, o.atFlag)
	if err != nil {
		return fmt.Errorf("--at=%q is not an RFC 3339 time, such as 2026-11-30T07:07:47Z", o.atFlag)
	}
	o.at = at.UTC()
	return nil
}

func (o *sourceOptions) validate() error {
	if o.from != "" && o.saved != "" {
		return errors.New("--save-bundle needs a live cluster and cannot be used with --from")
	}
	if dry, _ := o.cluster.access.dry(); dry && o.from != "" {
		return errors.New("--dry-run needs a live cluster: --from starts no debug pod")
	}
	if err := errors.Join(o.values.validate(o.inputs()...), o.cluster.check.validate()); err != nil {
		return err
	}
	o.sound = true
	return validateBundlePath(o.saved)
}

// recording is the embedded recording that --from names, if it names one.
func (o *sourceOptions) recording() (name string, ok bool) { return recordingOf(o.from) }

func recordingOf(path string) (name string, ok bool) {
	if path == "demo" {
		return demo.Default, true
	}
	return strings.CutPrefix(path, "demo/")
}

// read is the snapshot that is asked: the bundle that --from names, else what is
// wanted of the cluster. Subjects that the cluster did not give have errors.
func (o *sourceOptions) read(ctx context.Context, want collect.Request) (*snapshot.Snapshot, map[string]error, error) {
	go preloadTables()
	if err := o.readValues(); err != nil {
		return nil, nil, err
	}
	if o.from == "" {
		want.Bundle = o.saved != "" || o.cluster.output.embedsBundle()
		want.Checkout = o.repo.dir != ""
		want.Releases = len(o.values.args) > 0 || want.Checkout
		onlyPlans := want.Plan && !o.cluster.answerFirst // a plan from a part of the cluster is of no use
		want.KeepInterrupted = !onlyPlans && o.saved == ""
		s, failed, client, err := o.readLive(ctx, want)
		if s = o.values.addToSnapshot(s); err == nil && !o.cluster.interrupted {
			s = o.cluster.checkFixes(ctx, client, s)
		}
		if err == nil && o.saved != "" && len(failed) == 0 { // of all subjects or not at all
			o.unsaved = writeBundle(s, o.saved)
		} else if err == nil && o.saved != "" {
			o.toSave = s
		}
		return s, failed, err
	}
	s, err := o.open()
	if err == nil && o.cluster.output.isHTML() {
		s = redactSnapshot(s)
	}
	if err == nil && o.explainsPods {
		go preloadPodEvidence(s)
	}
	return o.values.addToSnapshot(o.cluster.check.hideDryRunsIfLocal(s)), nil, err
}

func (o *sourceOptions) readLive(ctx context.Context, want collect.Request) (*snapshot.Snapshot, map[string]error, *collect.Client, error) {
	if o.readCluster != nil {
		return o.readCluster(ctx, want)
	}
	return o.cluster.read(ctx, want)
}

func (o *sourceOptions) readValues() error {
	if len(o.values.args) == 0 {
		return nil
	}
	return o.values.read(o.input())
}

// withUnsaved adds that the bundle could not be written, on a full disk for one. The answer was given before, for nothing that it
// needs is missing. It also fails a run that printed its report after a signal.
func (o *sourceOptions) withUnsaved(err *error) {
	if o.from == "" && o.cluster.interrupted && (*err == nil || errors.Is(*err, errFinding)) {
		*err = errInterrupted
	}
	if o.toSave != nil && (*err == nil || errors.Is(*err, errFinding)) {
		o.unsaved = writeBundle(o.toSave, o.saved)
	}
	if o.unsaved == nil {
		return
	}
	unsaved := fmt.Errorf("--save-bundle=%s: the bundle was not saved: %w", o.saved, o.unsaved)
	if *err == nil || errors.Is(*err, errFinding) {
		*err = unsaved
		return
	}
	*err = errors.Join(*err, unsaved)
}

// Tests replace these, to open each recording once.
var demoOpener, pathOpener = demo.Open, dump.Options.Open

// open reads the input, and says on standard error how it was read.
func (o *sourceOptions) open() (*snapshot.Snapshot, error) {
	s, err := o.load()
	if err == nil {
		o.printInputNotes()
	}
	return s, err
}

// load reads the input only once, because it may be standard input.
func (o *sourceOptions) load() (*snapshot.Snapshot, error) {
	if o.opened != nil {
		return o.opened, nil
	}
	s, summary, err := o.readInputs()
	var dropped []string
	if summary.Standalone != "" && o.sound {
		dropped = o.earlierInputs
		o.earlierInputs = nil
		printMessage(o.errOut(), fmt.Sprintf("warning: only the last input, %s, is read: %s is a bundle, dump or demo, which cannot be combined", o.from, summary.Standalone))
	}
	if err == nil && o.aboutMachine {
		s, err = summary.WithMachine(s, o.besidePods)
	}
	if err == nil && !o.aboutMachine {
		s, o.pasted.doubt, err = summary.WithCgroup(s, o.pasted.asked)
	}
	if err != nil {
		return nil, withNextCommand(err)
	}
	for _, path := range dropped {
		gap := snapshot.Gap{Path: inputs.DroppedInput, Reason: snapshot.ReasonUnreadable, Detail: "a bundle, dump or demo is read only alone"}
		s = s.WithDroppedInput(snapshot.FailedRead{Gap: gap, Request: "read " + path})
	}
	if o.cluster != nil {
		o.cluster.recordedContext = s.Manifest().Context
	}
	o.opened = s
	o.summary = summary
	return s, nil
}

// readInputs reads the inputs together, or only the last one if they cannot be combined.
func (o *sourceOptions) readInputs() (*snapshot.Snapshot, dump.Summary, error) {
	paths := o.inputs()
	demoIndex := slices.IndexFunc(paths, func(path string) bool {
		_, isDemo := recordingOf(path)
		return isDemo
	})
	switch {
	case o.readsStdin() && !o.sound:
		return nil, dump.Summary{}, errors.New("standard input is not read yet")
	case len(paths) <= 1:
		return o.readLastInput()
	case demoIndex < 0:
		return o.dumpOptions().OpenAll(paths, o.input())
	}
	s, summary, err := o.readLastInput()
	summary.Standalone = paths[demoIndex]
	return s, summary, err
}

func (o *sourceOptions) readLastInput() (*snapshot.Snapshot, dump.Summary, error) {
	if name, isDemo := o.recording(); isDemo {
		s, err := demoOpener(name)
		return s, dump.Summary{}, err
	}
	if o.from != "-" {
		return pathOpener(o.dumpOptions(), o.from)
	}
	in := bufio.NewReader(o.input())
	if _, empty := in.Peek(1); empty != nil {
		return nil, dump.Summary{}, errors.New("--from=-: standard input is empty: did the command before it fail?")
	}
	s, summary, err := o.dumpOptions().Read(in, "standard input")
	if err != nil {
		err = fmt.Errorf("--from=-: %w", err)
	}
	return s, summary, err
}
