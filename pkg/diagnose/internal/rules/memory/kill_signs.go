package memory

import (
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// signs are the evidence that a kill without a cgroup happened in a given container.
type signs struct {
	named  bool         // the victim has the name of the container's program
	scored facts.Answer // it has the container's oom_score_adj; unknown for values that many containers share
	sized  bool         // it held most of the container's limit
}

func (s signs) strong() bool { return s.named || s.scored == facts.Yes }

// signsOf compares a kill with a container's spec.
func signsOf(pod *corev1.Pod, n *facts.Node, container facts.Container, kill kernlog.Kill) (s signs) {
	s.named = slices.ContainsFunc(programsOf(container), func(name string) bool { return isProcessOf(kill.Task, name) })
	if runtime, name, _ := program.OfProcess(kill.Task); !s.named && runtime != program.Go {
		s.named = profile.SpecSuggestsRuntime(container, runtime)
	} else if !s.named {
		s.named = program.RowOf(name).HasImage(container.Image) // Go programs share no process name
	}
	if len(kill.Victims) == 0 {
		return s
	}
	victim := kill.Victims[0]
	if victim.HasOOMScoreAdj && n.Object != nil {
		adj, _, err := cgroup.OOMScoreAdj(pod, container.Name, n.Object.Status.Capacity.Memory().Value(), n.KubeletMinor())
		sharedByMany := adj <= 2 || adj >= 1000
		switch {
		case err == nil && adj != victim.OOMScoreAdj:
			s.scored = facts.No
		case err == nil && !sharedByMany:
			s.scored = facts.Yes
		}
	}
	held := (victim.AnonRSSKB + victim.FileRSSKB + victim.ShmemRSSKB) << 10
	limit := uint64(container.Resources.Limits.Memory().Value())
	s.sized = kill.Constraint == kernlog.ConstraintMemcg && held <= limit && held > limit/10*6
	return s
}

// programsOf are the names that a container's processes may well have.
func programsOf(container facts.Container) []string {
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

// matchesOtherExit reports whether a container that was OOM-killed at the same time matches the kill at least as well as this pod's.
func matchesOtherExit(pod *facts.Pod, kill kernlog.Kill) bool {
	named := slices.ContainsFunc(pod.Containers(), func(container facts.Container) bool { return signsOf(pod.Object, pod.Node, container, kill).named })
	return slices.ContainsFunc(oomEnds(pod.Node, kill.Time.Wall), func(o owner) bool {
		return slices.ContainsFunc(facts.ContainersOf(o.Pod), func(container facts.Container) bool {
			s := signsOf(o.Pod, pod.Node, container, kill)
			atLeastAsWell := s.named || !named
			return container.Name == o.Container && s.scored != facts.No && atLeastAsWell
		})
	})
}

// othersFit reports whether a container of another pod on the node matches the kill equally well.
func othersFit(podFacts *facts.Pod, kill kernlog.Kill, own signs) bool {
	for i := range podFacts.Pods {
		pod := &podFacts.Pods[i]
		if pod.UID == podFacts.Object.UID {
			continue
		}
		for _, container := range facts.ContainersOf(pod) {
			s := signsOf(pod, podFacts.Node, container, kill)
			sameName := s.named && own.named
			sameScore := s.scored == facts.Yes && own.scored == facts.Yes
			if sameName || sameScore {
				return true
			}
		}
	}
	return false
}

// likelyOwner is the one container on the node that a kill without a cgroup fits best: one that ended by
// SIGKILL then, else one that runs such a program or has that oom_score_adj.
func likelyOwner(n *facts.Node, kill kernlog.Kill) (owner, bool) {
	var ended, runs []owner
	id, _, invoked := cgroup.ParseContainerDir(kill.InvokedIn)
	invoked = invoked && kill.Constraint == kernlog.ConstraintMemcg // the process that hits a limit is in that cgroup
	for i := range n.Pods {
		pod := &n.Pods[i]
		for _, container := range facts.ContainersOf(pod) {
			s := signsOf(pod, n, container, kill)
			end := container.End()
			o := owner{Pod: pod, PodUID: string(pod.UID), Container: container.Name}
			killed := end != nil && end.ExitCode == exits.SIGKILL
			switch {
			case invoked && slices.Contains(container.IDs(), id):
				return o, true
			case s.scored == facts.No:
				continue
			case killed && kill.Time.HasWall && check.AbsDuration(end.FinishedAt.Sub(kill.Time.Wall)) <= 2*time.Second:
				ended = append(ended, o)
			case s.strong() && facts.IsActivePod(pod):
				runs = append(runs, o)
			}
		}
	}
	switch {
	case len(ended) == 1:
		return ended[0], true
	case len(ended) == 0 && len(runs) == 1:
		return runs[0], true
	}
	return owner{}, false
}

// endedBySIGKILL reports whether the container's last exit code was 137.
func endedBySIGKILL(o owner) bool {
	return slices.ContainsFunc(facts.ContainersOf(o.Pod), func(container facts.Container) bool {
		return container.Name == o.Container && container.End() != nil && container.End().ExitCode == exits.SIGKILL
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
