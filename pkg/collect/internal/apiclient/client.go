package apiclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const (
	// Parallel bounds the reads under way at once, and parallelNarrow those of a question about a few objects.
	Parallel       = 8
	parallelNarrow = 32

	// ProxyRight is what a request to a kubelet takes.
	ProxyRight = "get nodes/proxy"
)

// Media types. The second leaves of each object what all kinds have, where the
// server knows it.
const (
	WholeObjects = "application/json, */*;q=0.5"
	MetadataOnly = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json"
)

// Client reads from one API server. It changes nothing there but node pods.
type Client struct {
	http *http.Client
	base url.URL
	// slot and narrowSlot hold a token for each read that is under way.
	slot, narrowSlot chan struct{}
	// Exec and forward are nil where they are not allowed.
	Exec    ExecFunc
	forward forwardFunc
	// connects says that a request had its credentials and went for a connection.
	connects atomic.Bool

	mu       sync.Mutex
	requests int
	bytes    int64
	date     time.Time
	// slowest is the longest time that the API server took to begin a response.
	slowest time.Duration
	pending []*pendingRequest
	// loginErr is that of the last failed login, at loginAt.
	loginErr error
	loginAt  time.Time
}

// New reads from the server at base, such as
// "https://127.0.0.1:6443/prefix", through an HTTP client that authenticates.
func New(client *http.Client, base *url.URL) *Client {
	return &Client{http: client, base: *base, slot: make(chan struct{}, Parallel), narrowSlot: make(chan struct{}, parallelNarrow)}
}

// Cost is how many requests were answered or failed, and the bytes of the
// answers' bodies after decompression.
func (c *Client) Cost() (requests int, bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.requests, c.bytes
}

// StatusError is an answer other than 200.
type StatusError struct {
	Code    int
	Message string
	// WholeMessage is that of a Status, with all of its lines.
	WholeMessage string
	// Proxied says that it is a kubelet's or a pod's, to whom the API server spoke.
	Proxied bool
	// next is the token by which a list goes on whose own has expired: from the same place, in the state of now.
	next string
}

func (e *StatusError) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("%d %s", e.Code, http.StatusText(e.Code))
	}
	return fmt.Sprintf("%d %s: %s", e.Code, http.StatusText(e.Code), e.Message)
}

func HasStatus(err error, code int) bool {
	var status *StatusError
	return errors.As(err, &status) && status.Code == code
}

// Refuses says whether the API server does not let something be done, or not by who
// asks. It may well let it be done later if it is only overloaded, or starts.
func Refuses(err error) bool {
	var server *serverError
	var status *StatusError
	return errors.As(err, &server) && server.reason == snapshot.ReasonForbidden ||
		errors.As(err, &status) && status.Code < 500 && status.Code != http.StatusTooManyRequests
}

// Get reads one answer whole. Path is relative to the server, its elements
// already escaped.
func (c *Client) Get(ctx context.Context, path string, query url.Values) ([]byte, error) {
	data, err := whole(c.get(ctx, path, query, WholeObjects, nil))
	return data, observed(ctx, path, err)
}

// whole is an answer that is decoded at once, if it is JSON.
func whole(data []byte, err error) ([]byte, error) {
	if err == nil && bytes.HasPrefix(bytes.TrimLeft(data[:min(len(data), 1<<10)], " \t\r\n"), []byte("{")) {
		err = Sparse(data)
	}
	if err != nil {
		return nil, err
	}
	return data, nil
}

// GetAs is get of one media type. The answer overwrites into, if that is large enough.
func (c *Client) GetAs(ctx context.Context, path string, query url.Values, accept string, into []byte) ([]byte, error) {
	data, err := c.get(ctx, path, query, accept, into)
	return data, observed(ctx, path, err)
}

func (c *Client) get(ctx context.Context, path string, query url.Values, accept string, into []byte) ([]byte, error) {
	slot := c.slot
	if readPolicyFrom(ctx).narrow {
		slot = c.narrowSlot
	}
	next := forFirstAttempt(ctx)
	return c.withRetries(ctx, func() ([]byte, time.Duration, error) {
		attempt := next
		next = ctx
		select {
		case slot <- struct{}{}:
			defer func() { <-slot }()
		case <-ctx.Done():
			return nil, -1, c.unreached(ctx.Err(), false)
		}
		if err := c.recentLoginError(); err != nil { // while this read waited for its slot
			return nil, -1, err
		}
		return c.exchange(attempt, http.MethodGet, path, query, http.Header{"Accept": {accept}}, nil, into)
	})
}

// exchange makes one request and reads the answer whole. Wait is the server's Retry-After, negative without one. It ends with ctx.
func (c *Client) exchange(ctx context.Context, method, path string, query url.Values, header http.Header, body, into []byte) (data []byte, wait time.Duration, err error) {
	resp, data, err := c.roundTrip(ctx, method, path, query, header, body, into, snapshot.MaxFileBytes+1)
	if resp == nil {
		return nil, -1, err
	}
	recordWarnings(ctx, method, resp)
	proxied := strings.Contains(path, "/proxy/")
	wrong := c.answerError(resp, data, proxied)
	c.count(resp, len(data), !proxied && !errors.As(wrong, new(*serverError)))
	switch {
	case wrong != nil:
		return nil, retryAfter(resp), wrong
	case err != nil:
		return nil, -1, err
	case len(data) > snapshot.MaxFileBytes:
		return nil, -1, snapshot.ErrFileTooLarge
	}
	return data, -1, nil
}

// roundTrip sends a request and reads up to limit bytes of its response. A response with an error has a body that was cut off.
func (c *Client) roundTrip(ctx context.Context, method, path string, query url.Values, header http.Header, body, into []byte, limit int64) (*http.Response, []byte, error) {
	target := strings.TrimSuffix(c.base.String(), "/") + path
	if len(query) > 0 {
		target += "?" + query.Encode()
	}
	repeatable := method == http.MethodGet || hasNoSideEffects(path, query)
	if repeatable {
		defer c.trackRequest(path)()
	} else {
		ctx = WithoutIdleTimeout(ctx)
	}
	ctx, heard, stop := c.startIdleTimer(ctx)
	defer stop()
	var sent atomic.Bool
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn:      func(string) { c.connects.Store(true) },
		WroteHeaders: func() { sent.Store(true) },
	})
	req, err := http.NewRequestWithContext(traced, method, target, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	req.Header = header
	failure := func(err error, sent bool) error {
		if ended := ctx.Err(); ended != nil { // the transport reports the cause, such as a signal, or only that it was canceled
			if err = ended; errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
				err = context.DeadlineExceeded
			}
		}
		return c.unreached(err, sent)
	}
	var hedge time.Duration
	if repeatable {
		hedge = c.duplicateAfter(readPolicyFrom(ctx))
	}
	resp, err := c.do(req, hedge)
	if err != nil {
		return nil, nil, failure(err, sent.Load())
	}
	defer resp.Body.Close()
	answer := bytes.NewBuffer(into[:0])
	if _, err = answer.ReadFrom(io.LimitReader(notifyingReader{resp.Body, heard}, limit)); err != nil {
		err = failure(err, true)
	}
	return resp, answer.Bytes(), err
}

// count keeps the newest date of the API server's own answers: its clock is the
// one by which its objects are dated. Proxied answers carry the kubelet's.
func (c *Client) count(resp *http.Response, n int, own bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes += int64(n)
	if date, err := http.ParseTime(resp.Header.Get("Date")); err == nil && own && date.After(c.date) {
		c.date = date.UTC()
	}
}

func (c *Client) ServerTime() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.date
}

// Message is what an error answer says: a Status of the API, or a line of text.
func message(data []byte) string {
	const most = 300
	text := string(data[:min(len(data), 4*most)])
	if status, ok := statusIn(data); ok {
		text = status.Message
	}
	text, _, _ = strings.Cut(strings.TrimSpace(text), "\n")
	if strings.HasPrefix(text, "<") { // a page
		return ""
	}
	return strings.ToValidUTF8(text[:min(len(text), most)], "")
}

// maxStatus bounds a Status: what is larger is not decoded to see whether it is one.
const maxStatus = 1 << 20

// statusIn is the Status by which the API answers where it does not give what is
// wanted, in JSON or protobuf.
func statusIn(data []byte) (status metav1.Status, ok bool) {
	if len(data) > maxStatus {
		return status, false
	}
	enveloped, ok := bytes.CutPrefix(data, protobufMark)
	if !ok {
		ok = bytes.Contains(data, []byte(`"Status"`)) && json.Unmarshal(data, &status) == nil && status.Kind == "Status"
		return status, ok
	}
	var envelope runtime.Unknown
	ok = envelope.Unmarshal(enveloped) == nil && envelope.Kind == "Status" && status.Unmarshal(envelope.Raw) == nil
	return status, ok
}

// ReasonOf is the reason word of a gap. Right is the permission that the request
// needed; a refusal's own words would name the user.
func ReasonOf(err error, right string) (reason, detail string) {
	var server *serverError
	var status *StatusError
	var network net.Error
	switch {
	case errors.As(err, &server):
		return server.reason, server.what
	case errors.As(err, &status):
		refused := status.Code == http.StatusForbidden || status.Code == http.StatusUnauthorized
		switch {
		case refused && status.Proxied && right == ProxyRight:
			return snapshot.ReasonForbidden, fmt.Sprintf("the kubelet rejects the API server, whose user needs the ClusterRole system:kubelet-api-admin (%s)", status)
		case refused && !status.Proxied:
			return describeForbidden(status.Message, right)
		case status.Code == http.StatusNotFound:
			return snapshot.ReasonNotFound, status.Error()
		case status.Code == http.StatusGatewayTimeout:
			return snapshot.ReasonTimeout, status.Error()
		}
		return snapshot.ReasonUnreadable, status.Error()
	case errors.Is(err, context.Canceled):
		return snapshot.ReasonUnreadable, ErrInterrupted.Error()
	case errors.Is(err, snapshot.ErrFileTooLarge):
		return snapshot.ReasonTooLarge, err.Error()
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, errTimedOut), errors.As(err, &network) && network.Timeout():
		return snapshot.ReasonTimeout, "timed out"
	}
	return snapshot.ReasonUnreadable, err.Error()
}
