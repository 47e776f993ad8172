package autoscaler

import (
	"bytes"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// plainStart begins the status as the autoscaler wrote it before 1.30 (clusterstate/api/utils.go: GetReadableString).
const plainStart = "Cluster-autoscaler status at "

var (
	conditionLine = lazyregexp.New(`^\s*(Health|ScaleUp|ScaleDown):\s+(\S+)`)
	countPattern  = lazyregexp.New(`(\w+)=(\d{1,15})`)
)

// parseTextStatus parses Cluster Autoscaler's plain-text status from before 1.30: the conditions of the whole cluster, then a block for
// each node group. It skips unknown lines.
func parseTextStatus(text string) Status {
	s := Status{Running: "Running"}
	head, rest, _ := strings.Cut(strings.TrimPrefix(text, plainStart), "\n")
	s.Time = parseGoTime(strings.TrimSuffix(strings.TrimSpace(head), ":"))
	var condition *Condition
	for line := range strings.SplitSeq(rest, "\n") {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "Name:"); ok && len(s.Groups) < maxGroups {
			s.Groups = append(s.Groups, Group{Name: strings.TrimSpace(name)})
			condition = nil
			continue
		}
		if m := conditionLine().FindStringSubmatch(line); m != nil {
			counts := map[string]int64{}
			for _, c := range countPattern().FindAllStringSubmatch(line, -1) {
				counts[c[1]], _ = strconv.ParseInt(c[2], 10, 64)
			}
			condition = s.currentCondition(m[1], counts)
			condition.Status = m[2]
			condition.Candidates = counts["candidates"]
			continue
		}
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch {
		case condition == nil:
			continue
		case name == "LastProbeTime":
			condition.Probed = parseGoTime(value)
		case name == "LastTransitionTime":
			condition.Since = parseGoTime(value)
		}
	}
	return s
}

// currentCondition returns the Health, ScaleUp or ScaleDown condition of the last parsed node group, or of the cluster before the first
// group. For Health it also stores the counts.
func (s *Status) currentCondition(kind string, counts map[string]int64) *Condition {
	health := &s.Health
	up := &s.ScaleUp
	down := &s.ScaleDown
	if len(s.Groups) > 0 {
		g := &s.Groups[len(s.Groups)-1]
		health = &g.Health
		up = &g.ScaleUp
		down = &g.ScaleDown
		if kind == "Health" {
			g.Target = counts["cloudProviderTarget"]
			g.Min = counts["minSize"]
			g.Max = counts["maxSize"]
		}
	}
	switch kind {
	case "ScaleUp":
		return up
	case "ScaleDown":
		return down
	}
	health.Total = counts["registered"]
	health.Ready = counts["ready"]
	health.Unready = counts["unready"]
	health.NotStarted = counts["notStarted"]
	health.LongUnregistered = counts["longUnregistered"]
	return &health.Condition
}

// parseGoTime parses a time in the format of time.Time.String, with or without the monotonic clock reading.
func parseGoTime(text string) time.Time {
	text, _, _ = strings.Cut(strings.TrimSpace(text), " m=")
	return instant(text)
}

// statusFromDescribe extracts the status and namespace from the output of `kubectl describe configmap`. It returns any other text
// unchanged.
func statusFromDescribe(text []byte) (status []byte, namespace string) {
	if !bytes.HasPrefix(text, []byte("Name:")) {
		return text, ""
	}
	head, rest, ok := bytes.Cut(text, []byte("\nstatus:\n----\n"))
	if !ok {
		return text, ""
	}
	for line := range strings.SplitSeq(string(head), "\n") {
		if v, is := strings.CutPrefix(line, "Namespace:"); is {
			namespace = strings.TrimSpace(v)
		}
	}
	for _, end := range []string{"\nBinaryData\n====", "\nEvents:"} {
		rest, _, _ = bytes.Cut(rest, []byte(end))
	}
	return rest, namespace
}
