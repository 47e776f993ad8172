package facts

import (
	"bytes"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// KlogHead matches a klog header, after any journald prefix, and captures the severity and the time.
var KlogHead = lazyregexp.New(`^.{0,100}?\b([IWEF])([0-9]{4} [0-9]{2}:[0-9]{2}:[0-9]{2})[0-9.]* +[0-9]+ [\w.-]+:[0-9]+\] `)

// LogTail yields the newest lines of a klog file, up to maxBytes, oldest first. It detects and reverses a log that lists the newest line
// first, as log viewers often do.
func LogTail(data []byte, maxBytes int) iter.Seq[string] {
	if isKlogOldestFirst(data) {
		return strings.SplitSeq(string(data[max(0, len(data)-maxBytes):]), "\n")
	}
	all := strings.Split(string(data[:min(maxBytes, len(data))]), "\n")
	slices.Reverse(all)
	return slices.Values(all)
}

// isKlogOldestFirst reports whether a klog file lists its oldest line first, judging by its first and last timestamp.
func isKlogOldestFirst(data []byte) bool {
	const probeBytes = 16 << 10 // how much of each end to search for a timestamp
	first := ""
	last := ""
	for line := range bytes.SplitSeq(data[:min(probeBytes, len(data))], []byte("\n")) {
		if m := KlogHead().FindSubmatch(line); m != nil && first == "" {
			first = string(m[2])
		}
	}
	for line := range bytes.SplitSeq(data[max(0, len(data)-probeBytes):], []byte("\n")) {
		if m := KlogHead().FindSubmatch(line); m != nil {
			last = string(m[2])
		}
	}
	spansNewYear := (isDecember(first) && isJanuary(last)) || (isJanuary(first) && isDecember(last))
	if spansNewYear { // the timestamps have no year, so January sorts before the December that precedes it
		return first > last
	}
	return first <= last
}

func isJanuary(klogTime string) bool  { return strings.HasPrefix(klogTime, "01") }
func isDecember(klogTime string) bool { return strings.HasPrefix(klogTime, "12") }

// readKubeletLogTail returns the last ten minutes of the kubelet log, newest first, up to a few thousand lines. It is empty if the log ended
// days before the node was read.
func (n *Node) readKubeletLogTail() []string {
	const (
		maxBytes = 512 << 10
		window   = 10 * time.Minute
		maxAge   = 48 * time.Hour
	)
	data, _ := n.Files.File("kubelet.log")
	var out []string
	var end time.Time
	for _, line := range slices.Backward(slices.Collect(LogTail(data, maxBytes))) {
		if at, ok := parseLogTime(n.At, line); ok {
			if end.IsZero() { // the newest timestamp of the log
				end = at
			}
			outdated := n.Object != nil && n.At.Sub(at) > maxAge
			if end.Sub(at).Abs() > window || outdated {
				break
			}
		}
		out = append(out, strings.TrimSpace(line))
	}
	return out
}

var logTime = lazyregexp.New(`\b[IWEF]([0-9]{4} [0-9:]{8})|"ts": ?([0-9]{10})`)

// parseLogTime returns the timestamp of a klog or JSON log line. A klog timestamp has no year or time zone, so the year is inferred and UTC
// is assumed.
func parseLogTime(now time.Time, line string) (time.Time, bool) {
	m := logTime().FindStringSubmatch(line)
	if m == nil {
		return time.Time{}, false
	}
	if seconds, err := strconv.ParseInt(m[2], 10, 64); err == nil {
		return time.Unix(seconds, 0), true
	}
	at, err := time.Parse("0102 15:04:05", m[1])
	at = at.AddDate(now.Year(), 0, 0)
	if at.Sub(now) > 24*time.Hour { // too far in the future for a time zone offset, so it is from last year
		at = at.AddDate(-1, 0, 0)
	}
	return at, err == nil
}

// KubeletLogEvidence quotes a line of the kubelet log as evidence.
func KubeletLogEvidence(line, meaning string) report.Evidence {
	return report.Evidence{Source: "kubelet:log", Value: check.Clip(line), Means: meaning}
}
