package termination

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/internal/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(programLackedMemory, report.ProgramLackedMemory) }

// programLackedMemory reports programs that say in their log or termination message that memory or threads ran out, although the
// kernel killed nothing.
func programLackedMemory(c *facts.Pod) []report.Finding {
	var out []report.Finding
	for _, k := range c.Containers() {
		var f report.Finding
		said, exited := exitComplaint(c, k)
		if exited {
			end := k.End()
			f = report.NewFinding(report.ProgramLackedMemory, report.Likely, c.Subject(k.Name), fmt.Sprintf(
				"Container %s exited at %s with code %d, and its last output shows why: %s. It was not OOM-killed.", k.Name, check.UTC(end.FinishedAt.Time), end.ExitCode, said.Headline),
				said.evidence, c.EndEvidence(k, "the process exited by itself"))
			f.Figures, f.Explains = exits.Figures(c, k, "crashed", ""), []report.Code{report.CrashLoopBackOff}
			f.Past = recovered(c, k)
		} else if running, ok := runningComplaint(c, k); ok {
			said = running
			f = report.NewFinding(report.ProgramLackedMemory, report.Likely, c.Subject(k.Name), fmt.Sprintf(
				"Container %s keeps running, but its log shows that %s. It was not OOM-killed.", k.Name, said.Headline), said.evidence)
			f.State, said.Headline = "out of memory", check.Headline(said.Headline+"; the container keeps running")
			if at := said.evidence.At; !at.IsZero() {
				f.Figures = []report.Figure{{Name: "last", Text: c.Clocks([]time.Time{at.Time})}}
			}
		} else {
			continue
		}
		said.Describe(&f)
		f.Figures = append([]report.Figure{report.FigureMessage.Row(check.Clip(said.line))}, f.Figures...)
		fixExhausted(c, k, said, &f)
		out = append(out, f)
	}
	return out
}

// fixExhausted computes the size that the exhausted resource needs, or else gives the signature's general advice.
func fixExhausted(c *facts.Pod, k facts.Container, said complaint, f *report.Finding) {
	if a, ok := memsize.Exhausted(profile.Of(c, k), said.log, program.Reason(said.Reason)); ok {
		f.Figures = slices.Insert(f.Figures, 1, report.FigureCause.Row(a.Cause))
		f.Because, f.Arithmetic, f.Remedies = append(f.Because, a.Because...), a.Arithmetic, a.Remedies
		if f.CapCause(report.Proven); a.Assumed {
			f.CapCause(report.Likely)
		}
		return
	}
	advice := said.Fix
	if volume, ok := volumeAt(c, k, memsize.DevShm); ok && said.Reason == "SharedMemoryFull" {
		advice = fmt.Sprintf("Raise limits.memory, which also limits volume %s at /dev/shm.", volume)
	}
	if said.Reason == "ThreadLimit" && c.ConfigErr == nil && c.Config.PodPidsLimit > 0 {
		limit := fmt.Sprint(c.Config.PodPidsLimit)
		f.Because = append(f.Because, c.ConfigEvidence("podPidsLimit", limit, "maximum processes and threads per pod on this node"))
		f.Figures = append(f.Figures, report.Figure{Name: "limit", Text: limit + " processes and threads per pod (the kubelet's podPidsLimit)"})
		advice = "Raise podPidsLimit in the kubelet configuration, or start fewer threads. The container runtime may enforce an even lower limit."
	}
	f.Remedies = []report.Remedy{fix.LastLog(c, k.Name, advice)}
	if limit := memsize.Bytes(k.Resources.Limits); said.Reason == "ChildKilled" && limit > 0 {
		want := memsize.Resources(k.Resources, memsize.StepOn(c, limit))
		f.Remedies = []report.Remedy{fix.Change(c, k.Name, fmt.Sprintf("Raise limits.memory to %s, or start fewer processes at once. The kernel kills one of them when the limit is reached.", want.Limits.Memory()), want.Requests, want.Limits)}
	}
}

// volumeAt names the memory-backed volume that a container mounts at a path.
func volumeAt(c *facts.Pod, k facts.Container, path string) (string, bool) {
	for _, v := range exits.MemoryVolumes(c) {
		if slices.ContainsFunc(k.VolumeMounts, func(m corev1.VolumeMount) bool {
			return m.Name == v.Name && strings.TrimSuffix(m.MountPath, "/") == path
		}) {
			return v.Name, true
		}
	}
	return "", false
}
