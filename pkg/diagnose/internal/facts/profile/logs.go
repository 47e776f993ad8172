package profile

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// Log holds the known messages (signatures) found at the end of the log of one container run.
type Log struct {
	program.Log
	// Read is false if the log was not collected. Then a missing signature proves nothing.
	Read bool

	source, field string
}

// Find looks for a known log message with one of the given reasons. If there is none, the Presence is Unset. It is Unread instead if the
// log was not collected, or is empty because the program may log to a file.
func (l Log) Find(reasons ...program.Reason) (program.Match, Presence) {
	m, found := l.Log.Find(reasons...)
	return m, presenceOf(found, l.Read && l.Lines > 0)
}

// CurrentLog returns the known messages in the running container's log. It returns an empty Log if the container is not running.
func (p *Profile) CurrentLog() Log {
	if !p.Container.Running() {
		return Log{}
	}
	return p.readLog(false)
}

// HasCurrentLog reports whether the log of a container's current run was read. It costs much less than a profile.
func HasCurrentLog(pod *facts.Pod, container facts.Container) bool {
	return (&Profile{Pod: pod, Container: container}).CurrentLog().Read
}

// LastLog returns the known messages in the log of the last terminated run. If that log was not read, it uses the termination message.
func (p *Profile) LastLog() Log {
	container := p.Container
	end := container.End()
	if end == nil {
		return Log{}
	}
	log := p.readLog(container.Status.State.Terminated == nil)
	if !log.Read && end.Message != "" {
		e := p.Pod.PodField(container.EndField()+".message", "", "")
		return Log{Log: program.ScanLog([]byte(end.Message)), source: e.Source, field: e.Field}
	}
	return log
}

// readLog returns the known messages in the container's collected log. previous selects the log of the previous run, as in
// kubectl logs --previous. A failed read is added to the report's list of unread data.
func (p *Profile) readLog(previous bool) Log {
	pod := p.Pod.Object
	if p.Pod.Snap == nil {
		return Log{}
	}
	file := program.LogFile(pod.Namespace, pod.Name, p.Container.Name, previous)
	const missingData = "the program's own out-of-memory errors"
	data, err := p.Pod.Snap.File(file)
	if err != nil {
		// Only a failed attempt is a gap, because a log adds evidence but never clears a container.
		if failed := (*snapshot.GapError)(nil); errors.As(err, &failed) && failed.Path == file {
			p.Pod.Gaps.AddError(file, err, missingData, "get pods/log")
		}
		return Log{}
	}
	log := Log{source: "api:pods/" + pod.Namespace + "/" + pod.Name + "/log", field: "container " + p.Container.Name}
	if previous {
		log.field += ", previous"
	}
	log.Log, err = program.ParseLog(data)
	log.Read = err == nil
	p.Pod.Gaps.AddError(file, err, missingData, "")
	return log
}

// Evidence returns report evidence for a matched log message. It quotes the known message's text and the numbers that were
// extracted, because the log line itself is not stored.
func (l Log) Evidence(m program.Match, explanation string) report.Evidence {
	var value strings.Builder
	value.WriteString(m.Signature().Text)
	for _, name := range slices.Sorted(maps.Keys(m.Numbers)) {
		fmt.Fprintf(&value, ", %s=%s", name, strconv.FormatFloat(m.Numbers[name], 'f', -1, 64))
	}
	if m.Count > 1 {
		fmt.Fprintf(&value, " (%d lines)", m.Count)
	}
	return report.Evidence{Source: l.source, Field: l.field, Value: check.Clip(value.String()), Means: explanation, At: metav1.NewTime(m.Last)}
}
