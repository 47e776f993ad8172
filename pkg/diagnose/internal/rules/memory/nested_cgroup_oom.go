package memory

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { podRule(nestedCgroupOOM, report.NestedCgroupOOM) }

// nestedCgroupOOM speaks of groups that the application made inside its
// container (systemd, a job runner) and that hit a limit of their own:
// memory.events of the container counts those kills too, memory.events.local
// does not.
func nestedCgroupOOM(c *facts.Pod) []check.Finding {
	e := oomOf(c)
	var out []check.Finding
	seen := map[string]bool{}
	for _, n := range e.Nested {
		oom, _ := n.LocalCount("oom")
		kills, _ := n.LocalCount("oom_kill")
		if oom == 0 && kills == 0 {
			continue
		}
		limit, err := n.Group.MemoryMax()
		if oom == 0 && (err != nil || limit.Max) {
			continue // killed here, but by a limit further up
		}
		name, path := ownerInPod(c, n.Group.Path)
		seen[name] = true
		size := "of unknown size"
		because := eventsEvidence(c.Node, n, true, "the nested cgroup", "oom", "oom_kill")
		if err == nil {
			size = "(none set)"
			if !limit.Max {
				size = "of " + check.BytesWithExact(limit.Bytes)
			}
			because = append(because, c.FileEvidence(n.Group.File("memory.max"), "", limit.String(), "the nested cgroup's limit"))
		}
		if scope, ok := e.Scopes[name]; ok {
			because = append(because, eventsEvidence(c.Node, scope, false, "container "+name, "oom_kill")...)
			because = append(because, eventsEvidence(c.Node, scope, true, "container "+name, "oom_kill")...)
		}
		confidence := report.Proven
		own, isCounted := e.Scopes[name].LocalCount("oom")
		if !isCounted || own > 0 || oom == 0 {
			confidence = report.Likely
		}
		ownLimit := "The container's limit was not reached."
		effect := "Raising limits.memory has no effect, because the container's limit was not reached."
		switch {
		case !isCounted:
			ownLimit = "Whether the container has also reached its own limit is not known."
			effect = "Raising limits.memory does not raise the limit of that cgroup."
		case own > 0:
			ownLimit = "The container has also reached its own limit."
			effect = "The container has also reached its own limit, so limits.memory may have to rise too."
		}
		f := check.NewFinding(report.NestedCgroupOOM, confidence, c.Subject(name),
			fmt.Sprintf("%s in nested cgroup %q of container %s hit that cgroup's memory limit %s. %s", killsText(kills), path, name, size, ownLimit), because...)
		f.Headline, f.Harm = nestedHeadline(kills, limit.Bytes), float64(kills)
		f.Figures = []report.Figure{{Name: "cgroup", Label: screen.Detail, Prefix: "cgroup: ", Text: path}}
		f.Remedies = []check.Remedy{{
			Summary: fmt.Sprintf("Raise the memory limit that the application sets on %q.", path),
			Effect:  effect,
		}, check.Instead("Reduce memory usage in that cgroup.")}
		out = append(out, f)
	}
	// The group may be gone: the kernel log still names it.
	for _, v := range oomVerdicts(c) {
		if v.limit != limitNested || seen[v.container.Name] {
			continue
		}
		kill := v.kills[len(v.kills)-1]
		size := "of unknown size"
		if kill.HasLimit {
			size = "of " + check.BytesWithExact(kill.LimitKB*1024)
		}
		f := check.NewFinding(report.NestedCgroupOOM, v.confidence, c.Subject(v.container.Name),
			fmt.Sprintf("%s in nested cgroup %q of container %s hit that cgroup's memory limit %s. The container's limit was not reached.",
				killsText(uint64(len(kill.Victims))), kill.limit.Nested, v.container.Name, size), v.because...)
		f.Headline = nestedHeadline(uint64(len(kill.Victims)), kill.limitBytes())
		f.Figures = []report.Figure{{Name: "cgroup", Label: screen.Detail, Prefix: "cgroup: ", Text: kill.limit.Nested}}
		f.Remedies = []check.Remedy{{Summary: fmt.Sprintf("Raise the memory limit that the application sets on %q.", kill.limit.Nested)}, check.Instead("Reduce memory usage in that cgroup.")}
		out = append(out, f)
	}
	return out
}

// nestedHeadline says that the limit is one that the application made; bytes is 0
// where its size is not known.
func nestedHeadline(kills, bytes uint64) string {
	limit := "a nested cgroup's limit"
	if bytes > 0 {
		limit += " of " + check.Bytes(bytes)
	}
	return fmt.Sprintf("%s killed at %s", killsText(kills), limit)
}

func killsText(n uint64) string {
	if n == 1 {
		return "1 process"
	}
	return fmt.Sprintf("%d processes", n)
}

// ownerInPod is the container whose cgroup a path lies in, and the path below it.
func ownerInPod(c *facts.Pod, path string) (name, rest string) {
	for _, k := range c.Containers() {
		if g, ok := c.ContainerGroup(k.Name); ok && below(path, g.Path) {
			return k.Name, strings.TrimPrefix(path, g.Path+"/")
		}
	}
	return "", path
}

// below says whether a cgroup path lies strictly below another.
func below(path, parent string) bool { return strings.HasPrefix(path, parent+"/") }
