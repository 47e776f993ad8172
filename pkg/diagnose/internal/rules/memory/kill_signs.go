package memory

import (
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// killMatch is the evidence that a kill without a cgroup happened in a given container.
type killMatch struct {
	sameName     bool         // the victim has the name of the container's program
	sameScoreAdj facts.Answer // it has the container's oom_score_adj; unknown for values that many containers share
	nearLimit    bool         // it held most of the container's limit
}

func (m killMatch) isStrong() bool { return m.sameName || m.sameScoreAdj == facts.Yes }

// matchKill compares a kill with a container's spec.
func matchKill(pod *corev1.Pod, n *facts.Node, container facts.Container, kill kernlog.Kill) (match killMatch) {
	match.sameName = slices.ContainsFunc(likelyProcessNames(container), func(name string) bool { return isProcessOf(kill.Task, name) })
	if runtime, name, _ := program.OfProcess(kill.Task); !match.sameName && runtime != program.Go {
		match.sameName = profile.SpecSuggestsRuntime(container, runtime)
	} else if !match.sameName {
		match.sameName = program.RowOf(name).HasImage(container.Image) // Go programs share no process name
	}
	if len(kill.Victims) == 0 {
		return match
	}
	victim := kill.Victims[0]
	if victim.HasOOMScoreAdj && n.Object != nil {
		adj, _, err := cgroup.OOMScoreAdj(pod, container.Name, n.Object.Status.Capacity.Memory().Value(), n.KubeletMinor())
		sharedByMany := adj <= 2 || adj >= 1000 // the values of Guaranteed and BestEffort pods
		switch {
		case err == nil && adj != victim.OOMScoreAdj:
			match.sameScoreAdj = facts.No
		case err == nil && !sharedByMany:
			match.sameScoreAdj = facts.Yes
		}
	}
	held := (victim.AnonRSSKB + victim.FileRSSKB + victim.ShmemRSSKB) << 10
	limit := uint64(container.Resources.Limits.Memory().Value())
	match.nearLimit = kill.Constraint == kernlog.ConstraintMemcg && held <= limit && held > limit/10*6
	return match
}

// likelyProcessNames returns the names that a container's processes probably have, from its image, command and arguments.
func likelyProcessNames(container facts.Container) []string {
	image, _, _ := strings.Cut(path.Base(container.Image), "@")
	image, _, _ = strings.Cut(image, ":")
	out := []string{image}
	for _, words := range [][]string{container.Command, container.Args} {
		if len(words) > 0 && !strings.HasPrefix(words[0], "-") {
			out = append(out, path.Base(words[0]))
		}
	}
	return out
}

// matchesOtherExit reports whether a container on the node that was OOM-killed at the same time matches the kill at least as well as this
// pod's containers do.
func matchesOtherExit(pod *facts.Pod, kill kernlog.Kill) bool {
	named := slices.ContainsFunc(pod.Containers(), func(container facts.Container) bool { return matchKill(pod.Object, pod.Node, container, kill).sameName })
	return slices.ContainsFunc(containersOOMKilledAt(pod.Node, kill.Time.Wall), func(o owner) bool {
		return slices.ContainsFunc(facts.ContainersOf(o.Pod), func(container facts.Container) bool {
			match := matchKill(o.Pod, pod.Node, container, kill)
			atLeastAsWell := match.sameName || !named
			return container.Name == o.Container && match.sameScoreAdj != facts.No && atLeastAsWell
		})
	})
}

// matchesOtherPod reports whether a container of another pod on the node matches the kill equally well.
func matchesOtherPod(podFacts *facts.Pod, kill kernlog.Kill, own killMatch) bool {
	for i := range podFacts.Pods {
		pod := &podFacts.Pods[i]
		if pod.UID == podFacts.Object.UID {
			continue
		}
		for _, container := range facts.ContainersOf(pod) {
			match := matchKill(pod, podFacts.Node, container, kill)
			sameName := match.sameName && own.sameName
			sameScore := match.sameScoreAdj == facts.Yes && own.sameScoreAdj == facts.Yes
			if sameName || sameScore {
				return true
			}
		}
	}
	return false
}

// likelyVictimContainer returns the one container on the node that best matches a kill without a cgroup: one that exited by SIGKILL at that
// time, or else one with that program or oom_score_adj.
func likelyVictimContainer(n *facts.Node, kill kernlog.Kill) (owner, bool) {
	var exitedAtKill, matching []owner
	id, _, invoked := cgroup.ParseContainerDir(kill.InvokedIn)
	invoked = invoked && kill.Constraint == kernlog.ConstraintMemcg // the process that hits a limit is in that cgroup
	for i := range n.Pods {
		pod := &n.Pods[i]
		for _, container := range facts.ContainersOf(pod) {
			match := matchKill(pod, n, container, kill)
			end := container.End()
			o := owner{Pod: pod, PodUID: string(pod.UID), Container: container.Name}
			killed := exits.BySIGKILL(end)
			switch {
			case invoked && slices.Contains(container.IDs(), id):
				return o, true
			case match.sameScoreAdj == facts.No:
				continue
			case killed && kill.Time.HasWall && end.FinishedAt.Sub(kill.Time.Wall).Abs() <= 2*time.Second:
				exitedAtKill = append(exitedAtKill, o)
			case match.isStrong() && facts.IsActivePod(pod):
				matching = append(matching, o)
			}
		}
	}
	switch {
	case len(exitedAtKill) == 1:
		return exitedAtKill[0], true
	case len(exitedAtKill) == 0 && len(matching) == 1:
		return matching[0], true
	}
	return owner{}, false
}

// exitedBySIGKILL reports whether the container's last exit code was 137.
func exitedBySIGKILL(o owner) bool {
	return slices.ContainsFunc(facts.ContainersOf(o.Pod), func(container facts.Container) bool {
		return container.Name == o.Container && exits.BySIGKILL(container.End())
	})
}

// isProcessOf reports whether a process has one of the names under which a program usually runs.
func isProcessOf(task, name string) bool {
	const maxCommLength = 15
	if name == "postgresql" && task == "postgres" {
		return true
	}
	return task == name[:min(len(name), maxCommLength)] || task == name+"d" || task == name+"-server"
}
