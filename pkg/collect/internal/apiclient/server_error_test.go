package apiclient

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

type failingTransport struct{ err error }

func (f failingTransport) RoundTrip(*http.Request) (*http.Response, error) { return nil, f.err }

// The user learns the cause and where to look; a bundle does not learn where the
// server is.
func TestServerErrors(t *testing.T) {
	base, err := url.Parse("https://jane:hush@api.corp.example:6443")
	if err != nil {
		t.Fatal(err)
	}
	address := &net.TCPAddr{IP: net.IPv4(10, 9, 8, 7), Port: 6443}
	dial := func(op string, err error) error { return &net.OpError{Op: op, Net: "tcp", Addr: address, Err: err} }
	untrusted := func(err error) error { return &tls.CertificateVerificationError{Err: err} }
	certificate := &x509.Certificate{DNSNames: []string{"api.corp.example"}}
	for name, c := range map[string]struct {
		err                  error
		reason, detail, want string
	}{
		"refused":     {dial("dial", os.NewSyscallError("connect", syscall.ECONNREFUSED)), snapshot.ReasonUnreadable, "cannot connect to the API server: connection refused", "kubectl config view"},
		"name":        {dial("dial", &net.DNSError{Err: "no such host", Name: "api.corp.example"}), snapshot.ReasonUnreadable, "the name of the API server does not resolve", "kubectl config view"},
		"dial":        {dial("dial", os.ErrDeadlineExceeded), snapshot.ReasonTimeout, "the request to the API server timed out", "i/o timeout"},
		"proxy":       {dial("proxyconnect", errors.New("connection refused")), snapshot.ReasonUnreadable, "cannot connect to the proxy in front of the API server", "HTTPS_PROXY"},
		"authority":   {untrusted(x509.UnknownAuthorityError{}), snapshot.ReasonUnreadable, "the certificate of the API server is not trusted", "certificate-authority"},
		"other name":  {untrusted(x509.HostnameError{Certificate: certificate, Host: "10.9.8.7"}), snapshot.ReasonUnreadable, "the certificate of the API server is not trusted", "--tls-server-name"},
		"expired":     {untrusted(x509.CertificateInvalidError{Cert: certificate, Reason: x509.Expired}), snapshot.ReasonUnreadable, "the certificate of the API server is not trusted", "clock"},
		"own expired": {dial("remote error", tls.AlertError(45)), snapshot.ReasonUnreadable, "the API server rejected the TLS handshake", "expired certificate"},
		"credentials": {errors.New("getting credentials: exec: executable aws not found\n\nA lesson"), snapshot.ReasonForbidden, "there are no credentials for the API server", "executable aws not found); the credentials may have expired"},
		"broken":      {io.ErrUnexpectedEOF, snapshot.ReasonUnreadable, "cannot connect to the API server: unexpected EOF", "kubectl config view"},
	} {
		client := New(&http.Client{Transport: failingTransport{c.err}}, base)
		_, err := client.Get(t.Context(), "/version", nil)
		if text := fmt.Sprint(err); !strings.HasPrefix(text, c.detail) || !strings.Contains(text, c.want) || !strings.Contains(text, "https://jane:xxxxx@api.corp.example") || strings.Contains(text, "\n") {
			t.Errorf("%s: %s", name, text)
		}
		if reason, detail := ReasonOf(err, "get pods"); reason != c.reason || detail != c.detail {
			t.Errorf("%s: %s, %s", name, reason, detail)
		}
	}
}
