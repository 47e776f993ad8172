package apiclient

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// serverError is one of the API server as a whole, whatever it was asked: it is not
// reached, what answers is none, or it does not know who asks.
type serverError struct {
	// what names neither the server nor its addresses: bundles keep it.
	what   string
	reason string // of a gap
	// server and cause are for the user alone; cause may be "".
	server, cause string
	remedy        string
	// unsent says that the server cannot have carried out the request.
	unsent bool
	// passing says that another attempt may succeed at once.
	passing bool
	// lost says that the connection broke during this request.
	lost  bool
	login loginFailure
}

type loginFailure int

const (
	loginOK       loginFailure = iota
	loginFailed                // the credential plugin gave no credentials
	loginRejected              // the API server answered 401
)

func (e *serverError) Error() string {
	at := e.server
	if e.cause != "" {
		at += ": " + e.cause
	}
	return fmt.Sprintf("%s (%s); %s", e.what, at, e.remedy)
}

const (
	seeServer      = "check that it is running, and the server in kubectl config view --minify"
	seeCredentials = "the credentials may have expired: log in again, or check the user in kubectl config view --minify"
	seeProxy       = "a proxy or a sign-in page may be in front of it: check HTTPS_PROXY, and server and proxy-url in kubectl config view --minify"
	tryAgain       = "try again"
	seeTimeout     = "see --timeout, --request-timeout"
)

// unreached explains the error of a request without an answer; sent says whether it
// was made. A timeout stays one once the server has answered: what is asked for may be
// what takes long.
func (c *Client) unreached(err error, sent bool) error {
	if errors.Is(err, context.Canceled) {
		return ErrInterrupted
	}
	e := &serverError{server: c.base.Redacted(), reason: snapshot.ReasonUnreadable, remedy: seeServer, unsent: !sent}
	var (
		wrapped     *url.Error
		operation   *net.OpError
		certificate *tls.CertificateVerificationError
		timeout     net.Error
	)
	if errors.As(err, &wrapped) {
		err = wrapped.Err
	}
	text, _, _ := strings.Cut(err.Error(), "\n")
	credentials, noCredentials := strings.CutPrefix(text, "getting credentials: ")
	over := errors.Is(err, context.DeadlineExceeded)
	switch {
	case noCredentials:
		e.what, e.cause, e.reason, e.remedy = "there are no credentials for the API server", credentials, snapshot.ReasonForbidden, seeCredentials
		e.login = loginFailed
	case over && !c.ServerTime().IsZero():
		return err
	case over && !c.connects.Load():
		e.what, e.reason, e.remedy = "the kubeconfig's credential plugin timed out", snapshot.ReasonTimeout, seeCredentials
	case over:
		e.what, e.reason, e.remedy = "the request to the API server timed out", snapshot.ReasonTimeout, seeTimeout
	case errors.As(err, &operation) && operation.Op == "proxyconnect":
		e.what, e.cause, e.remedy = "cannot connect to the proxy in front of the API server", text, seeProxy
	case errors.As(err, &timeout) && timeout.Timeout(): // of a connection's own
		e.what, e.cause, e.reason = "the request to the API server timed out", text, snapshot.ReasonTimeout
	case errors.As(err, new(*net.DNSError)):
		e.what = "the name of the API server does not resolve"
	case errors.As(err, &certificate):
		e.what, e.cause, e.remedy = "the certificate of the API server is not trusted", certificate.Err.Error(), certificateRemedy(certificate.Err)
	case errors.As(err, new(tls.RecordHeaderError)), strings.Contains(text, "HTTP response to HTTPS client"):
		e.what, e.remedy = "the server is not a Kubernetes API server: it does not use TLS", seeProxy
	case errors.As(err, new(tls.AlertError)), strings.Contains(text, "remote error: tls: "):
		e.what, e.cause, e.remedy = "the API server rejected the TLS handshake", text, seeCredentials
	case sent:
		e.what, e.passing = "the connection to the API server was lost: "+innermost(err), true
		e.lost = true
	default:
		e.what, e.passing = "cannot connect to the API server: "+innermost(err), isConnectionDropped(err)
	}
	return e
}

func certificateRemedy(err error) string {
	if errors.As(err, new(x509.HostnameError)) {
		return "see --server and --tls-server-name"
	}
	if errors.As(err, new(x509.CertificateInvalidError)) {
		return "it may have expired, or this machine's clock may be wrong"
	}
	return "see certificate-authority in kubectl config view --minify"
}

// innermost is an error without the addresses that the net package puts around it.
func innermost(err error) string {
	var operation *net.OpError
	for errors.As(err, &operation) {
		err = operation.Err
	}
	if next := errors.Unwrap(err); next != nil { // "connect: "
		err = next
	}
	return err.Error()
}

// answerError explains an answer that is not the one wanted; nil if it may be.
// Proxied answers are a kubelet's or a pod's.
func (c *Client) answerError(resp *http.Response, data []byte, proxied bool) error {
	code := resp.StatusCode
	status, ofAPI := statusIn(data)
	page := !ofAPI && strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html")
	// The API server's own answer to a path that it does not serve is text.
	foreign := page || code >= 300 && code < 400 || code == http.StatusNotFound && !ofAPI && len(data) > 0 && !strings.HasPrefix(string(data), "404 page not found")
	said := fmt.Sprintf("%d %s", code, http.StatusText(code))
	switch {
	case !proxied && page && isUnavailable(code):
		return &serverError{what: "a gateway in front of the API server answered " + said, reason: snapshot.ReasonUnreadable, server: c.base.Redacted(), remedy: tryAgain, passing: true}
	case !proxied && foreign:
		return &serverError{what: "the server is not a Kubernetes API server: " + said, reason: snapshot.ReasonUnreadable, server: c.base.Redacted(), remedy: seeProxy, unsent: code < 500}
	case code == http.StatusUnauthorized && (!proxied || ofAPI) && !IsPolicyDenial(status.Message):
		return &serverError{what: "the API server does not accept the credentials: " + said, reason: snapshot.ReasonForbidden, server: c.base.Redacted(),
			remedy: seeCredentials, unsent: true, login: loginRejected}
	case code < 200 || code > 299:
		return &StatusError{Code: code, Message: message(data), WholeMessage: status.Message, Proxied: proxied && !ofAPI, next: status.Continue}
	}
	return nil
}
