package collect

import (
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// A kubelet is slowest when its node is in trouble, which is when its data matter. So a question about a few nodes waits for one that is
// Ready until shortly before the time limit, and tries the node's files meanwhile.

// patience bounds the waits for one node's kubelet.
type patience struct {
	// waits is set unless the node is NotReady or one of the many of a scan.
	waits bool
	// headStart is how long the kubelet may be silent before the node's files are tried.
	headStart time.Duration
	// usualEnd is when its requests end if waits is not set.
	usualEnd time.Time
	cancel   context.CancelCauseFunc
}

// withPatience returns the context for the first requests to a node's kubelet. The caller must call [patience.end].
func (c *collector) withPatience(ctx context.Context) (context.Context, *patience) {
	end, isBounded := ctx.Deadline()
	reserve := time.Until(end) / apiclient.IdleTimeoutDivisor // for the reads that follow
	wait := &patience{waits: isBounded && c.counting == nil, headStart: reserve, usualEnd: time.Now().Add(kubeletTimeout(ctx))}
	ctx, wait.cancel = context.WithCancelCause(ctx)
	if !wait.waits {
		return ctx, wait
	}
	wait.endAt(ctx, slices.MaxFunc([]time.Time{wait.usualEnd, end.Add(-reserve)}, time.Time.Compare))
	return context.WithValue(apiclient.WithPatientPolicy(ctx), patientKey{}, true), wait
}

// endAt lets the requests time out at a time.
func (p *patience) endAt(ctx context.Context, at time.Time) {
	timer := time.AfterFunc(time.Until(at), func() { p.cancel(context.DeadlineExceeded) })
	context.AfterFunc(ctx, func() { timer.Stop() })
}

func (p *patience) end() { p.cancel(nil) }

// loseIfNotReady returns to the usual time for a node that is known not to be Ready. node may be nil.
func (p *patience) loseIfNotReady(ctx context.Context, node *corev1.Node) {
	isDown := node != nil && slices.ContainsFunc(node.Status.Conditions, func(condition corev1.NodeCondition) bool {
		return condition.Type == corev1.NodeReady && condition.Status != corev1.ConditionTrue
	})
	if p.waits && isDown {
		p.waits = false
		p.endAt(ctx, p.usualEnd)
	}
}

// await waits for some requests to the kubelet, and reports whether they have finished. It does not wait for a slow kubelet beyond the
// head start.
func (p *patience) await(requests *sync.WaitGroup) (finished bool) {
	if !p.waits {
		requests.Wait()
		return true
	}
	done := make(chan struct{})
	go func() {
		requests.Wait()
		close(done)
	}()
	select {
	case <-done:
		return true
	case <-time.After(p.headStart):
		return false
	}
}
