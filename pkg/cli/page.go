package cli

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/moby/term"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/render/page"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// rejectHTMLOnTerminal rejects HTML output to a terminal, because the embedded bundle is megabytes of text. Call it before reading the cluster.
func (o *outputOptions) rejectHTMLOnTerminal(out io.Writer) error {
	if _, isTerminal := term.GetFdInfo(out); !isTerminal || !o.isHTML() {
		return nil
	}
	return errors.New("HTML is not written to a terminal: redirect it to a file with -o html > report.html")
}

func (o *outputOptions) isHTML() bool { return strings.EqualFold(o.output, formatHTML) }

// embedsBundle reports whether the output embeds the collected data.
func (o *outputOptions) embedsBundle() bool { return o.isHTML() && !o.noBundle }

// redactSnapshot returns a copy of the snapshot with secrets redacted, so that an HTML page cannot quote them. If the snapshot cannot
// be archived, it is returned unchanged; the page then says so and embeds no bundle.
func redactSnapshot(s *snapshot.Snapshot) *snapshot.Snapshot {
	redacted, err := collect.Redacted(s)
	if err != nil {
		return s
	}
	return redacted
}

// writeHTML writes the reports as an HTML page. Unless --no-bundle is set, the page embeds the snapshot that they were built from.
func (o *outputOptions) writeHTML(w io.Writer, reports []report.Report, selection *report.Selection) error {
	options := page.Options{Selection: selection}
	if o.data != nil && o.embedsBundle() {
		options.Bundle = newPageBundle(o.data, reports, func(namespace string) bool { return isNamespaceOfPage(namespace, o, reports) })
		// The page shows the command that reproduces its reports from the embedded bundle.
		words := o.asked
		if len(words) == 0 {
			words = argsToReproduce(reports)
		}
		options.Bundle.Live = o.live
		options.Bundle.Question = commandName + " " + change.Line(append(words, "--from", "report.html")...)
	}
	return page.Write(w, reports, options)
}

// isNamespaceOfPage reports whether an HTML page is about a namespace: one that was scanned or, for other commands, one that has a report.
// The placeholder for an unknown namespace always counts.
func isNamespaceOfPage(namespace string, o *outputOptions, reports []report.Report) bool {
	if fragment.IsUnknown(namespace) {
		return true
	}
	if o.scanned != nil {
		return o.scanned.HasNamespace(namespace)
	}
	return slices.ContainsFunc(reports, func(r report.Report) bool { return r.Metadata.Namespace == namespace })
}

// newPageBundle redacts and archives a snapshot for embedding in an HTML page, and describes its contents.
// inScope selects the namespaces that the page is about. An archive above the size limit is left out.
func newPageBundle(s *snapshot.Snapshot, reports []report.Report, inScope func(namespace string) bool) *page.Bundle {
	b := &page.Bundle{Holds: describeBundle(s), CapturedAt: s.Manifest().CapturedAt}
	if nodes := s.ReadNodes(); len(nodes) > 0 {
		b.Files = formatNames("node", nodes)
	}
	archive := &archiveBuffer{limit: page.MostBundle}
	excerpts, err := diagnose.ExcerptsFor(reports)
	if err == nil {
		err = collect.WriteForPage(archive, s, inScope, excerpts)
	}
	if err != nil {
		b.Unpacked = err.Error()
		return b
	}
	b.Size = archive.size
	if b.Size <= page.MostBundle {
		b.Archive = archive.kept.Bytes()
	}
	return b
}

// archiveBuffer counts all bytes written, and keeps them only while they are within the limit.
type archiveBuffer struct {
	kept  bytes.Buffer
	limit int
	size  int64
}

func (b *archiveBuffer) Write(data []byte) (int, error) {
	b.size += int64(len(data))
	if b.size <= int64(b.limit) {
		return b.kept.Write(data)
	}
	b.kept = bytes.Buffer{}
	return len(data), nil
}

// argsToReproduce returns the arguments that reproduce the first report.
func argsToReproduce(reports []report.Report) []string {
	words := []string{"explain", "pods", "-A"}
	if len(reports) > 0 {
		m := reports[0].Metadata
		switch reports[0].Kind {
		case report.PodReport:
			words = []string{"explain", "pod", m.Name, "-n", m.Namespace}
		case report.NodeReport:
			words = []string{"explain", "node", m.Name}
		case report.NodePoolReport:
			words = []string{"explain", "nodepool", m.Name}
		case report.BudgetReport:
			words = []string{"budgets", m.Name}
		case report.WhatIfReport:
			words = []string{"whatif", "-f", "pod.yaml"}
			if m.Node != "" {
				words = append(words, "--node", m.Node)
			}
		}
	}
	return words
}

// nonEmptyFlags takes alternating flag names and values, and returns them without the flags whose value is empty.
func nonEmptyFlags(pairs ...string) []string {
	var words []string
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			words = append(words, pairs[i], pairs[i+1])
		}
	}
	return words
}
