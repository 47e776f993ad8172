package apiclient

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"
)

// forwardFunc opens a port-forward connection to a pod.
type forwardFunc func(pod types.NamespacedName) (httpstream.Connection, error)

// AllowForward lets the client reach pod ports as kubectl port-forward does, over WebSockets or else SPDY. It opens no local port.
func (c *Client) AllowForward(config *rest.Config) {
	c.forward = func(pod types.NamespacedName) (httpstream.Connection, error) {
		u := c.base
		u.Path = strings.TrimSuffix(u.Path, "/") + PodPath(pod.Namespace, pod.Name) + "/portforward"
		socket, err := portforward.NewSPDYOverWebsocketDialerForStreaming(&u, config)
		if err != nil {
			return nil, err
		}
		transport, upgrader, err := spdy.RoundTripperFor(config)
		if err != nil {
			return nil, err
		}
		dialer := portforward.NewFallbackDialerForStreaming(socket, spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: transport}, http.MethodPost, &u), func(err error) bool {
			return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
		})
		conn, _, err := dialer.Dial(portforward.PortForwardProtocolV1Name)
		return conn, err
	}
}

// CanForward reports whether AllowForward was called.
func (c *Client) CanForward() bool { return c.forward != nil }

// ForwardPort returns a transport that sends every request to one port of a pod. The caller calls stop to close the port-forward.
func (c *Client) ForwardPort(pod types.NamespacedName, port int) (_ http.RoundTripper, stop func()) {
	forwarder := &portForwarder{port: port, open: func() (httpstream.Connection, error) { return c.forward(pod) }}
	transport := &http.Transport{DialContext: forwarder.dial}
	return transport, func() {
		transport.CloseIdleConnections()
		forwarder.close()
	}
}

// portForwarder dials connections to one port of a pod over a shared port-forward.
type portForwarder struct {
	open func() (httpstream.Connection, error)
	port int

	mu            sync.Mutex
	conn          httpstream.Connection
	lastRequestID int
}

// dial opens a connection to the pod's port, for use as an http.Transport's DialContext. It returns when ctx ends, although the
// port-forward library ignores contexts.
func (f *portForwarder) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	done := make(chan result, 1)
	go func() {
		conn, err := f.connect()
		done <- result{conn, err}
	}()
	select {
	case r := <-done:
		return r.conn, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// connect opens a new stream to the pod's port. The first call also opens the port-forward.
func (f *portForwarder) connect() (net.Conn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.conn == nil {
		conn, err := f.open()
		if err != nil {
			return nil, err
		}
		f.conn = conn
	}
	f.lastRequestID++
	header := http.Header{}
	header.Set(corev1.StreamType, corev1.StreamTypeError)
	header.Set(corev1.PortHeader, strconv.Itoa(f.port))
	header.Set(corev1.PortForwardRequestIDHeader, strconv.Itoa(f.lastRequestID))
	errorStream, err := f.conn.CreateStream(header)
	if err != nil {
		return nil, err
	}
	errorStream.Close() // nothing is written to it
	header.Set(corev1.StreamType, corev1.StreamTypeData)
	data, err := f.conn.CreateStream(header)
	if err != nil {
		return nil, err
	}
	conn := &forwardedConn{Stream: data, remove: func() { f.conn.RemoveStreams(errorStream, data) }}
	go func() {
		if message, _ := io.ReadAll(io.LimitReader(errorStream, 1<<10)); len(message) > 0 {
			conn.fail(errors.New(strings.TrimSpace(string(message))))
		}
	}()
	return conn, nil
}

// close closes the port-forward, and with it every dialed connection.
func (f *portForwarder) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.conn != nil {
		_ = f.conn.Close()
	}
}

// forwardedConn adapts a port-forward stream to net.Conn.
type forwardedConn struct {
	httpstream.Stream
	remove func()

	mu     sync.Mutex
	failed error
}

// fail records why the kubelet could not reach the port, and resets the stream.
func (c *forwardedConn) fail(err error) {
	c.mu.Lock()
	c.failed = err
	c.mu.Unlock()
	_ = c.Reset()
}

func (c *forwardedConn) Read(p []byte) (int, error) {
	n, err := c.Stream.Read(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil && c.failed != nil {
		err = c.failed
	}
	return n, err
}

func (c *forwardedConn) Close() error {
	err := c.Reset()
	c.remove()
	return err
}

func (*forwardedConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (*forwardedConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (*forwardedConn) SetDeadline(time.Time) error      { return nil }
func (*forwardedConn) SetReadDeadline(time.Time) error  { return nil }
func (*forwardedConn) SetWriteDeadline(time.Time) error { return nil }
