package watch

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// observeCustom infers the rollout of a controller whose object is not read. Its template is not known, so every pod counts as new, and
// a pod that it creates restarts the watched time. The rollout timeout bounds that.
func (l *Log) observeCustom(pods []corev1.Pod) error {
	l.Rollout = facts.RolloutOfPods(pods)
	if l.Subject == "" && l.Rollout.Updated == 0 {
		return fmt.Errorf("%s has no running or pending pods to verify", l.Ref)
	}
	replaced := l.Rollout.Updated == 0 || slices.ContainsFunc(pods, func(pod corev1.Pod) bool {
		return !slices.ContainsFunc(l.Pods, func(p Pod) bool { return p.UID == pod.UID })
	})
	if watching := l.Subject != "" && !l.closed; replaced && watching && l.Elapsed() < l.RolloutTimeout {
		l.RolledOut = time.Time{}
		l.beginRollout()
	}
	return nil
}
