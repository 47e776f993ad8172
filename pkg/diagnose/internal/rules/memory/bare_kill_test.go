package memory

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// loneLine leaves of the node's data one line of the kernel log, about a process with
// the container's oom_score_adj or one more, so long after the container's end.
func loneLine(begin string, more int, after time.Duration) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.ForgetTree()
		adj, _, err := cgroup.OOMScoreAdj(b.Pod(), "app", b.Object().Status.Capacity.Memory().Value(), 36)
		if err != nil {
			b.T.Fatal(err)
		}
		b.KernelLog(fmt.Sprintf("%s smt2 kernel: %sKilled process 288 (eat) total-vm:1329244kB, anon-rss:69596kB, file-rss:0kB, shmem-rss:1548kB, UID:0 pgtables:216kB oom_score_adj:%d\n",
			b.LastExit("app").FinishedAt.Add(after).UTC().Format(time.RFC3339), begin, adj+more))
	}
}

// A log of which grep left the "Killed process" lines.
func loneLinesFamily() bundletest.Family {
	const (
		memcg  = "Memory cgroup out of memory: "
		global = "Out of memory: "
	)
	byStatus := []string{"container-memory-limit-oom@app likely"}
	return bundletest.Family{Name: "a line of a kill alone", Codes: oomLimitCodes, Cases: []bundletest.RuleCase{
		{Name: "at some cgroup's limit", On: bundletest.OOMPod, Edit: loneLine(memcg, 0, -time.Second), Want: []string{"container-memory-limit-oom@app likely"},
			Reason: "ContainerLimit", CauseConfidence: report.Likely, Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Has: details{Values: []string{"288 eat"}}},
		{Name: "of the node's memory", On: bundletest.OOMPod, Edit: loneLine(global, 0, -time.Second), Want: []string{"node-oom@app likely"}},
		{Name: "of a process that changed its oom_score_adj", On: bundletest.OOMPod, Edit: loneLine(memcg, 1, -time.Second), Want: []string{"container-memory-limit-oom@app likely"}},
		{Name: "half a minute before, by oom_score_adj", On: bundletest.OOMPod, Edit: loneLine(memcg, 0, -30*time.Second), Want: []string{"container-memory-limit-oom@app likely"}},
		{Name: "of another process, by oom_score_adj", On: bundletest.OOMPod, Edit: loneLine(memcg, 1, -30*time.Second), Want: byStatus, Reason: "ContainerLimit",
			CauseConfidence: report.Likely, Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, HasNot: details{Values: []string{"288"}}},
		{Name: "of another time", On: bundletest.OOMPod, Edit: loneLine(memcg, 0, -time.Hour), Want: byStatus, Reason: "ContainerLimit", CauseConfidence: report.Likely,
			Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, HasNot: details{Values: []string{"288"}}},
		{Name: "the runtime missed it", On: bundletest.OOMPod, Edit: bundletest.InOrder(loneLine(memcg, 0, -time.Second), endedAs("Error")), Want: []string{"container-memory-limit-oom@app likely"}},
		{Name: "the runtime missed it, of another process", On: bundletest.OOMPod, Edit: bundletest.InOrder(loneLine(memcg, 1, -time.Second), endedAs("Error")), Want: nil},
		{Name: "the runtime missed it, at a time that is not known", On: bundletest.OOMPod, Edit: bundletest.InOrder(untimedLine("eat"), endedAs("Error")), Want: []string{"container-memory-limit-oom@app likely"}},
		{Name: "of another program, at a time that is not known, and nothing else was killed", On: bundletest.OOMPod, Edit: bundletest.InOrder(untimedLine("chrome"), endedAs("Error"), func(b *bundletest.Bundle) {
			b.Pods = []corev1.Pod{*b.Pod()}
		}), Want: []string{"container-memory-limit-oom@app possible"}, Reason: "ContainerLimit", CauseConfidence: report.Possible,
			Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Wording: bundletest.InFigures},
		{Name: "of another program, at a time that is not known, and another container was killed", On: bundletest.OOMPod, Edit: bundletest.InOrder(untimedLine("chrome"), endedAs("Error"), func(b *bundletest.Bundle) {
			twin := *b.Pod().DeepCopy()
			twin.Name = "twin"
			twin.UID = bundletest.OtherUID
			b.Pods = append(b.Pods, twin)
		}), Want: nil},
		{Name: "in a run before the last, which ended otherwise", On: bundletest.OOMPod, Edit: bundletest.InOrder(untimedLine("eat"), endedAs("Unknown"), withExitCode(255)), Want: []string{"container-memory-limit-oom@app likely"},
			Reason: "ContainerLimit", Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Wording: bundletest.InFigures},
		{Name: "of another program, in a run before the last", On: bundletest.OOMPod, Edit: bundletest.InOrder(untimedLine("chrome"), endedAs("Unknown"), withExitCode(255)), Want: nil},
		{Name: "another signal", On: bundletest.OOMPod, Edit: bundletest.InOrder(loneLine(memcg, 0, -time.Hour), endedAs("Error")), Want: nil},
	}}
}

// untimedLine leaves a line without time or oom_score_adj, as of dmesg that a person cut short, about a program that the container runs or not.
func untimedLine(task string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.ForgetTree()
		b.Container("app").Command = []string{"/usr/bin/eat"}
		b.KernelLog(fmt.Sprintf("Memory cgroup out of memory: Killed process 288 (%s)\ntotal-vm:1329244kB, anon-rss:69596kB\n", task))
	}
}

// inLog replaces text in the kernel log.
func inLog(old, replacement string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		file := "nodes/" + b.Node + "/kernel.log"
		b.Files[file] = strings.ReplaceAll(b.Files[file], old, replacement)
	}
}

// withExitCode gives them another exit code.
func withExitCode(code int32) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		s := b.Status("app")
		for _, end := range []*corev1.ContainerStateTerminated{s.State.Terminated, s.LastTerminationState.Terminated} {
			if end != nil {
				end.ExitCode = code
			}
		}
	}
}

// endedAs gives the container's ends another reason.
func endedAs(reason string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		s := b.Status("app")
		for _, end := range []*corev1.ContainerStateTerminated{s.State.Terminated, s.LastTerminationState.Terminated} {
			if end != nil {
				end.Reason = reason
			}
		}
	}
}

// A line alone of a container that lives on: who it was is told by name, oom_score_adj or size, and never proven.
func lonelyChildFamily() bundletest.Family {
	lost := func(confidence string) []string { return []string{"oom-victim-child@app " + confidence} }
	line := func(at, task string, rssKB, adj int) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.ForgetTree()
			container := b.Container("app")
			container.Image = "registry.example/shop/worker-pool:2"
			container.Command = []string{"/usr/bin/gunicorn", "app"}
			container.Args = nil
			container.Resources.Requests[corev1.ResourceMemory] = resource.MustParse("64Mi")
			container.Resources.Limits[corev1.ResourceMemory] = resource.MustParse("128Mi")
			if at != "" {
				when := b.Status("app").State.Running.StartedAt
				after, err := time.ParseDuration(at)
				if err != nil {
					b.T.Fatal(err)
				}
				at = when.Add(after).UTC().Format(time.RFC3339) + " smt2 kernel: "
			}
			own, _, err := cgroup.OOMScoreAdj(b.Pod(), "app", b.Object().Status.Capacity.Memory().Value(), 36)
			if err != nil {
				b.T.Fatal(err)
			}
			b.KernelLog(fmt.Sprintf("%sMemory cgroup out of memory: Killed process 288 (%s) total-vm:1329244kB, anon-rss:%dkB, file-rss:0kB, shmem-rss:0kB, UID:0 pgtables:216kB oom_score_adj:%d\n", at, task, rssKB, own+adj))
		}
	}
	return bundletest.Family{Name: "a line of a child's kill alone", Codes: []report.Code{report.OOMVictimChild}, Cases: []bundletest.RuleCase{
		{Name: "by its program", On: bundletest.ThrottledPod, Edit: line("5s", "gunicorn", 9000, 1), Want: lost("likely"),
			Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Has: details{Values: []string{"gunicorn"}}, Wording: bundletest.InSummary},
		{Name: "by its image", On: bundletest.ThrottledPod, Edit: line("5s", "worker-pool", 9000, 1), Want: lost("likely")},
		{Name: "by its oom_score_adj", On: bundletest.ThrottledPod, Edit: line("5s", "other", 9000, 0), Want: lost("likely"),
			Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Has: details{Values: []string{"oom_score_adj"}}},
		{Name: "at a time that is not known", On: bundletest.ThrottledPod, Edit: line("", "gunicorn", 9000, 0), Want: lost("possible")},
		{Name: "by its size alone", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(line("5s", "other", 100<<10, 0), inLog(" oom_score_adj:", " other:")), Want: lost("possible")},
		{Name: "by its size alone, when the node ran out of memory", On: bundletest.ThrottledPod,
			Edit: bundletest.InOrder(line("5s", "other", 100<<10, 0), inLog(" oom_score_adj:", " other:"), inLog("Memory cgroup out of", "Out of")), Want: nil},
		{Name: "before it began", On: bundletest.ThrottledPod, Edit: line("-5s", "gunicorn", 9000, 0), Want: nil},
		{Name: "one that held more than its limit", On: bundletest.ThrottledPod, Edit: line("5s", "gunicorn", 200<<10, 0), Want: nil},
		{Name: "one of another pod", On: bundletest.ThrottledPod, Edit: line("5s", "other", 9000, 1), Want: nil},
		{Name: "one that another pod may have lost", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(line("5s", "gunicorn", 9000, 0), func(b *bundletest.Bundle) {
			twin := *b.Pod().DeepCopy()
			twin.Name = "twin"
			twin.UID = bundletest.OtherUID
			b.Pods = append(b.Pods, twin)
		}), Want: lost("possible")},
	}}
}
