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

// replacedAfterKill reports a pod that its controller created because the previous one was OOM-killed. That pod is gone, and this
// one has a clean status, so only the kernel log remembers. A pod that restarts its containers is replaced for other reasons, such
// as a fix.
func replacedAfterKill(c *facts.Pod) []check.Finding {
	if c.Object.Spec.RestartPolicy != corev1.RestartPolicyNever || metav1.GetControllerOfNoCopy(c.Object) == nil || c.Node.PodsErr != nil {
		return nil
	}
	for _, k := range c.Containers() {
		kills := killsOfPredecessors(c, k)
		if len(kills) == 0 {
			continue
		}
		v := oomVerdict{container: k, limit: limitContainer, kills: kills}
		last, limit := kills[len(kills)-1], asWritten(c, k, metLimit(c, v))
		f := check.NewFinding(report.ContainerMemoryLimitOOM, report.Likely, c.Subject(k.Name), fmt.Sprintf(
			"A deleted pod with the same program and the same memory limit of %s was OOM-killed at %s, just before this pod was created. This pod most likely replaced it.", limit, check.UTC(last.Time.Wall)),
			killEvidence(last, "a kill in a pod that no longer exists"), killLimitEvidence(last), c.PodField("metadata.creationTimestamp", check.UTC(c.Object.CreationTimestamp.Time), "just after the kill"))
		f.Reason, f.Severity, f.Harm = reasonReplacedPod, report.Warning, float64(len(kills))
		f.Headline = fmt.Sprintf("the previous pod hit the same %s memory limit", limit)
		var at []time.Time
		for _, kill := range kills[max(0, len(kills)-maxFigures):] {
			at = append(at, kill.Time.Wall)
		}
		f.Figures = []report.Figure{report.FigureKilled.Row(fmt.Sprintf("%s, in %s", c.Clocks(at), check.Plural(len(kills), "earlier pod")))}
		if more, ok := memsize.RaiseLimit(c, k, false, memsize.Need{}); ok {
			f.Remedies = []check.Remedy{more}
		}
		return []check.Finding{f}
	}
	return nil
}

// killsOfPredecessors are the last kill of each deleted pod that had the container's limit and one of its programs, oldest first.
// It is empty unless the latest came just before the pod was created.
func killsOfPredecessors(c *facts.Pod, k facts.Container) []podKill {
	const soon, skew = 2 * time.Minute, 5 * time.Second
	created, own := c.Object.CreationTimestamp.Time, memcg.ContainerLimits(k)
	if len(own) == 0 || !k.Running() {
		return nil
	}
	var out []podKill
	seen := map[string]bool{}
	for _, kill := range slices.Backward(oomOf(c).log.Kills) {
		uid, candidate := cgroup.ParsePath(victimGroup(kill)).PodUID, podKill{Kill: kill}
		inDeletedPod := uid != "" && podsByUID(c.Node)[uid] == nil
		beforeCreation := kill.Time.HasWall && !kill.Time.Wall.After(created.Add(skew))
		if !inDeletedPod || seen[uid] {
			continue
		}
		if candidate.limitBytes() != own[0] || !beforeCreation {
			continue
		}
		latestTooOld := len(out) == 0 && created.Sub(kill.Time.Wall) > soon
		if latestTooOld || kill.Time.Wall.Before(c.WorkloadCreated()) {
			break
		}
		if slices.ContainsFunc(profile.Of(c, k).Processes, func(p profile.Process) bool { return p.Name == kill.Task }) {
			out, seen[uid] = append(out, candidate), true
		}
	}
	slices.Reverse(out)
	return out
}
