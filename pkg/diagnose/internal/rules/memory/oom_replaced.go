package memory

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// reasonReplacedPod marks the kill of the pod that this one replaced.
const reasonReplacedPod report.Reason = "ReplacedPod"

// replacedAfterKill reports a pod that its controller created because the previous one was OOM-killed. Only the kernel log shows this,
// because the previous pod is deleted. It applies only to restartPolicy Never: other pods restart their containers after a kill, and are
// replaced for other reasons, such as a fix.
func replacedAfterKill(pod *facts.Pod) []check.Finding {
	if pod.Object.Spec.RestartPolicy != corev1.RestartPolicyNever || metav1.GetControllerOfNoCopy(pod.Object) == nil || pod.Node.PodsErr != nil {
		return nil
	}
	for _, container := range pod.Containers() {
		kills := killsOfPredecessors(pod, container)
		if len(kills) == 0 {
			continue
		}
		v := oomVerdict{container: container, limit: limitContainer, kills: kills}
		last := kills[len(kills)-1]
		limit := formatLimitAsInSpec(pod, container, reachedLimitBytes(pod, v))
		f := check.NewFinding(report.ContainerMemoryLimitOOM, report.Likely, pod.Subject(container.Name), fmt.Sprintf(
			"A deleted pod with the same program and the same memory limit of %s was OOM-killed at %s, just before this pod was created. This pod most likely replaced it.", limit, check.UTC(last.Time.Wall)),
			killEvidence(last, "a kill in a pod that no longer exists"), killLimitEvidence(last), pod.PodField("metadata.creationTimestamp", check.UTC(pod.Object.CreationTimestamp.Time), "just after the kill"))
		f.Reason = reasonReplacedPod
		f.Severity = report.Warning
		f.Harm = float64(len(kills))
		f.Headline = fmt.Sprintf("the previous pod hit the same %s memory limit", limit)
		var at []time.Time
		for _, kill := range kills[max(0, len(kills)-maxFigures):] {
			at = append(at, kill.Time.Wall)
		}
		f.Figures = []report.Figure{report.FigureKilled.Row(fmt.Sprintf("%s, in %s", pod.Clocks(at), check.Plural(len(kills), "earlier pod")))}
		if more, ok := memsize.RaiseLimit(pod, container, false, memsize.Need{}); ok {
			f.Remedies = []check.Remedy{more}
		}
		return []check.Finding{f}
	}
	return nil
}

// killsOfPredecessors returns the last kill of each deleted pod that had the same memory limit as the container and ran one of its
// programs, oldest first. It returns nothing unless the latest of these kills happened just before this pod was created.
func killsOfPredecessors(pod *facts.Pod, container facts.Container) []podKill {
	const (
		maxReplacementDelay = 2 * time.Minute
		skew                = 5 * time.Second
	)
	created := pod.Object.CreationTimestamp.Time
	limits := memcg.ContainerLimits(container)
	if len(limits) == 0 || !container.Running() {
		return nil
	}
	var out []podKill
	seen := map[string]bool{}
	for _, kill := range slices.Backward(oomOf(pod).log.Kills) {
		uid := cgroup.ParsePath(victimCgroup(kill)).PodUID
		candidate := podKill{Kill: kill}
		inDeletedPod := uid != "" && podsByUID(pod.Node)[uid] == nil
		beforeCreation := kill.Time.HasWall && !kill.Time.Wall.After(created.Add(skew))
		if !inDeletedPod || seen[uid] {
			continue
		}
		if candidate.limitBytes() != limits[0] || !beforeCreation {
			continue
		}
		latestTooOld := len(out) == 0 && created.Sub(kill.Time.Wall) > maxReplacementDelay
		if latestTooOld || kill.Time.Wall.Before(pod.WorkloadCreated()) {
			break
		}
		if slices.ContainsFunc(profile.Of(pod, container).Processes, func(p profile.Process) bool { return p.Name == kill.Task }) {
			out = append(out, candidate)
			seen[uid] = true
		}
	}
	slices.Reverse(out)
	return out
}
