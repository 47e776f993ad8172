package apiclient

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// This file defines when a request is retried, and how long a read may go without a response.

const (
	// Attempts is the maximum number of tries per request, including the first.
	Attempts = 4
	// retryAfterAttempts replaces attempts while the server sends Retry-After. kubectl makes as many tries.
	retryAfterAttempts = 11
	// firstBackoff triples with each retry. It is short, because a kubelet that is down fails all attempts.
	firstBackoff = 25 * time.Millisecond
	// maxWait bounds a Retry-After.
	maxWait = 5 * time.Second
	// MinHedge is the minimum wait for a response before a read-only request is sent a second time.
	MinHedge = 2 * time.Second
	// loginPause is how long no read is sent after a failed login, because each would run the credential plugin again.
	loginPause = 10 * time.Second
	// IdleTimeoutDivisor divides --timeout to give the idle timeout of an optional read: 5 s by default.
	IdleTimeoutDivisor = 6
)

// readPolicy is how the reads of a context are sent. The zero value waits until the context ends.
type readPolicy struct {
	// idleTimeout is how long a read may receive no data. It starts once subjectRead is closed. A nil channel counts as closed.
	idleTimeout time.Duration
	subjectRead <-chan struct{}
	// narrow reads are about a few objects, so more of them run at once.
	narrow bool
	// costly reads are slow by nature, and are not sent a second time while the first is under way. Instead, they are retried once after
	// their idle timeout.
	costly bool
	// patient reads wait for a response to begin until their context ends. If one is also costly, it is sent a second time after its idle
	// timeout, while the first request stays open.
	patient bool
}

type readPolicyKey struct{}

func readPolicyFrom(ctx context.Context) readPolicy {
	p, _ := ctx.Value(readPolicyKey{}).(readPolicy)
	return p
}

// withReadPolicy returns a context with a modified copy of the read policy of ctx.
func withReadPolicy(ctx context.Context, change func(*readPolicy)) context.Context {
	p := readPolicyFrom(ctx)
	change(&p)
	return context.WithValue(ctx, readPolicyKey{}, p)
}

// WithIdleTimeout returns a context whose reads are canceled after receiving no data for 1/divisor of the time left until ctx's deadline.
// The timer starts once subjectRead is closed, which signals that the object to diagnose has been read.
func WithIdleTimeout(ctx context.Context, divisor int, subjectRead <-chan struct{}) context.Context {
	end, ok := ctx.Deadline()
	if !ok {
		return ctx
	}
	return withReadPolicy(ctx, func(p *readPolicy) {
		p.idleTimeout = time.Until(end) / time.Duration(divisor)
		p.subjectRead = subjectRead
	})
}

// WithoutIdleTimeout returns a context whose reads have no idle timeout. Use it for reads that the report cannot do without.
func WithoutIdleTimeout(ctx context.Context) context.Context {
	return withReadPolicy(ctx, func(p *readPolicy) { p.idleTimeout = 0 })
}

// WithPatientPolicy returns a context for reads from a server that may be slow to begin its response. The caller bounds the context.
func WithPatientPolicy(ctx context.Context) context.Context {
	return withReadPolicy(ctx, func(p *readPolicy) { p.patient = true })
}

// WithCostlyPolicy returns a context for reads that are expensive for the API server or a kubelet.
func WithCostlyPolicy(ctx context.Context) context.Context {
	return withReadPolicy(ctx, func(p *readPolicy) { p.costly = true })
}

// forFirstAttempt returns the context for the first attempt of a read. For a costly read, the idle timeout starts immediately instead of
// after the subject is read, because no duplicate request is sent if that read hangs.
func forFirstAttempt(ctx context.Context) context.Context {
	if !readPolicyFrom(ctx).costly {
		return ctx
	}
	return withReadPolicy(ctx, func(p *readPolicy) { p.subjectRead = nil })
}

// WithNarrowPolicy returns a context for reads with small responses, so that they do not wait for the slots of large lists.
func WithNarrowPolicy(ctx context.Context) context.Context {
	return withReadPolicy(ctx, func(p *readPolicy) { p.narrow = true })
}

// WithoutNarrowPolicy returns a context for reads with large responses, of which fewer run at once.
func WithoutNarrowPolicy(ctx context.Context) context.Context {
	return withReadPolicy(ctx, func(p *readPolicy) { p.narrow = false })
}

// WithSlowQueryPolicy returns a context for a slow query that has its own time limit. The query gets no idle timeout, and no duplicate
// is sent while its response is pending.
func WithSlowQueryPolicy(ctx context.Context) context.Context {
	return withReadPolicy(ctx, func(p *readPolicy) {
		p.idleTimeout = 0
		p.costly = true
	})
}

// withRetries runs a request without side effects and retries transient failures. attempt returns the server's Retry-After, or a negative
// duration if there is none.
func (c *Client) withRetries(ctx context.Context, attempt func() ([]byte, time.Duration, error)) ([]byte, error) {
	backoff := firstBackoff
	retriedLogin := false
	mayRetryTimeout := readPolicyFrom(ctx).costly
	for n := 1; ; n++ {
		if err := c.recentLoginError(); err != nil {
			return nil, err
		}
		data, wait, err := attempt()
		limit := Attempts
		if wait >= 0 {
			limit = retryAfterAttempts
		}
		var server *serverError
		switch {
		case errors.As(err, &server) && server.login == loginRejected && !retriedLogin && !c.ServerTime().IsZero():
			// The server has answered before, so the token expired during the run. client-go has fetched another, so retry once.
			wait = 0
			retriedLogin = true
		case server != nil && server.login != loginOK: // any other login failure is final
			c.recordLoginError(err)
			return nil, err
		case mayRetryTimeout && isTimeout(err) && ctx.Err() == nil: // a costly read is never sent twice at once, so it is retried once
			wait = 0
			mayRetryTimeout = false
		case wait < 0 && isTransient(err):
			wait = backoff
			backoff = 3 * backoff
		}
		if isFinal := wait < 0; isFinal || n >= limit {
			return data, err
		}
		select {
		case <-time.After(min(wait, maxWait)):
		case <-ctx.Done():
			return nil, err // more informative than the context's error
		}
	}
}

// isTransient reports whether an error is transient, so that a retry may succeed.
func isTransient(err error) bool {
	var server *serverError
	var status *StatusError
	return (errors.As(err, &server) && server.passing) || (errors.As(err, &status) && isUnavailable(status.Code)) || isOverloaded(err)
}

// isTimeout reports whether a request was given up because no response came.
func isTimeout(err error) bool {
	var server *serverError
	return errors.Is(err, context.DeadlineExceeded) || (errors.As(err, &server) && server.reason == snapshot.ReasonTimeout)
}

func isUnavailable(code int) bool {
	return code == http.StatusBadGateway || code == http.StatusServiceUnavailable || code == http.StatusGatewayTimeout
}

// isConnectionDropped reports whether a connection was reset or closed. Windows has its own error number for a reset.
func isConnectionDropped(err error) bool {
	return utilnet.IsConnectionReset(err) || utilnet.IsProbableEOF(err) || utilnet.IsHTTP2ConnectionLost(err) || errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF) || strings.Contains(err.Error(), "forcibly closed")
}

// hasNoSideEffects reports whether a request that is not a GET can be repeated safely.
func hasNoSideEffects(path string, query url.Values) bool {
	return query.Has("dryRun") || strings.HasPrefix(path, "/apis/authorization.k8s.io/")
}

// retryAfter returns the Retry-After delay of a 429 or 5xx response, as client-go reads it. It returns -1 for any other response, and if
// the header is missing, invalid or longer than an hour.
func retryAfter(resp *http.Response) time.Duration {
	if resp.StatusCode != http.StatusTooManyRequests && resp.StatusCode < http.StatusInternalServerError {
		return -1
	}
	seconds, err := strconv.Atoi(resp.Header.Get("Retry-After"))
	if err != nil || seconds < 0 || seconds > 3600 {
		return -1
	}
	return time.Duration(seconds) * time.Second
}

// recordLoginError records a failed login, so that reads fail at once for loginPause instead of running the credential plugin again.
func (c *Client) recordLoginError(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loginErr = err
	c.loginAt = time.Now()
}

// recentLoginError returns the error of a login that failed within the last loginPause, or nil.
func (c *Client) recentLoginError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.loginAt) < loginPause {
		return c.loginErr
	}
	return nil
}

// hedgeDelay returns how long to wait for a response before sending a duplicate request. It grows with the slowest response so far, so that
// a slow server gets no additional load.
func (c *Client) hedgeDelay() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(MinHedge, 2*c.slowest)
}

// duplicateAfter returns how long a repeatable read waits for a response before it is sent a second time, or 0 if it never is.
func (c *Client) duplicateAfter(policy readPolicy) time.Duration {
	switch {
	case !policy.costly:
		return c.hedgeDelay()
	case policy.patient && policy.idleTimeout > 0:
		return c.idleLimit(policy)
	}
	return 0
}

// idleLimit returns the policy's idle timeout, extended for a slow server.
func (c *Client) idleLimit(policy readPolicy) time.Duration {
	return max(policy.idleTimeout, 2*c.hedgeDelay())
}

// startIdleTimer returns a context that is canceled when the idle timeout of ctx's read policy expires, if it has one.
// The caller calls reset whenever data arrives, and stop when the read is done.
func (c *Client) startIdleTimer(ctx context.Context) (limited context.Context, reset, stop func()) {
	policy := readPolicyFrom(ctx)
	limited, cancel := context.WithCancelCause(ctx)
	stop = func() { cancel(nil) }
	if policy.idleTimeout <= 0 {
		return limited, func() {}, stop
	}
	progress := make(chan struct{}, 1)
	go c.cancelWhenIdle(limited, cancel, policy, progress)
	reset = func() {
		select {
		case progress <- struct{}{}:
		default: // a reset is already pending
		}
	}
	return limited, reset, stop
}

// cancelWhenIdle calls cancel if nothing arrives on progress for the policy's idle limit. It starts counting once the subject has been read
// and, for a patient read, its response has begun. It returns when ctx ends.
func (c *Client) cancelWhenIdle(ctx context.Context, cancel context.CancelCauseFunc, policy readPolicy, progress <-chan struct{}) {
	if policy.subjectRead != nil {
		select {
		case <-policy.subjectRead:
		case <-ctx.Done():
		}
	}
	if policy.patient {
		select {
		case <-progress:
		case <-ctx.Done():
		}
	}
	for ctx.Err() == nil {
		select {
		case <-progress:
		case <-ctx.Done():
		case <-time.After(c.idleLimit(policy)):
			cancel(context.DeadlineExceeded)
		}
	}
}

// notifyingReader calls a function on every Read.
type notifyingReader struct {
	io.Reader
	onRead func()
}

func (r notifyingReader) Read(p []byte) (int, error) {
	r.onRead()
	return r.Reader.Read(p)
}

// do sends a request. If no response begins within a positive hedge, it sends a second copy, and returns the first response. It returns
// when the request's context ends, even though a credential plugin ignores that context. The caller cancels the context after
// reading the body.
func (c *Client) do(req *http.Request, hedge time.Duration) (*http.Response, error) {
	type result struct {
		resp *http.Response
		err  error
	}
	results := make(chan result)
	abandoned := make(chan struct{})
	defer close(abandoned)
	c.mu.Lock()
	c.requests++ // counted once, because only one response is used
	c.mu.Unlock()
	start := func() {
		attempt := req.Clone(req.Context())
		if req.GetBody != nil {
			attempt.Body, _ = req.GetBody() // cannot fail: the body is in memory
		}
		go func() {
			begin := time.Now()
			resp, err := c.http.Do(attempt)
			select {
			case results <- result{resp, err}:
				c.recordLatency(time.Since(begin), err == nil && !isProxiedPath(req.URL.Path))
			case <-abandoned:
				if err == nil {
					resp.Body.Close()
				}
			}
		}()
	}
	start()
	var hedgeTimer <-chan time.Time
	if hedge > 0 {
		hedgeTimer = time.After(hedge)
	}
	for {
		select {
		case r := <-results:
			if r.err == nil {
				c.connects.Store(true)
			}
			return r.resp, r.err
		case <-hedgeTimer:
			if c.connects.Load() { // before the first response, a duplicate would only wait for the same login
				start()
			}
		case <-req.Context().Done():
			return nil, context.Cause(req.Context())
		}
	}
}

// isProxiedPath reports whether the API server forwards requests for this path to a kubelet or a pod.
func isProxiedPath(path string) bool {
	return strings.Contains(path, "/proxy/") || strings.HasSuffix(path, "/log")
}

// recordLatency updates the slowest response time seen so far. It counts only responses from the API server itself.
func (c *Client) recordLatency(took time.Duration, fromAPIServer bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if fromAPIServer {
		c.slowest = max(c.slowest, took)
	}
}
