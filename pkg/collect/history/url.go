package history

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/input/textfile"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Credentials are sent only to the server that the user named.
type Credentials struct {
	Header http.Header
	// TokenFile has a bearer token, BasicFile USER:PASSWORD.
	TokenFile, BasicFile string
	// CAFile has certificates to trust instead of the system's.
	CAFile string
}

// AtURL returns a Server that queries the Prometheus API at address with the given credentials. address includes the API's path prefix.
func AtURL(address string, credentials Credentials) (Server, error) {
	base, err := url.Parse(address)
	if err != nil || !isHTTPURL(base) {
		return Server{}, errors.New("is not a URL such as https://prometheus.example.org")
	}
	header := credentials.Header.Clone()
	if header == nil {
		header = http.Header{}
	}
	if credentials.TokenFile != "" {
		token, err := readCredentialFile(credentials.TokenFile)
		if err != nil {
			return Server{}, err
		}
		header.Set("Authorization", "Bearer "+token)
	}
	user := base.User
	if credentials.BasicFile != "" {
		pair, err := readCredentialFile(credentials.BasicFile)
		if err != nil {
			return Server{}, err
		}
		name, password, ok := strings.Cut(pair, ":")
		if !ok {
			return Server{}, fmt.Errorf("%s has no USER:PASSWORD", credentials.BasicFile)
		}
		user = url.UserPassword(name, password)
	}
	client, err := newPrometheusClient(credentials.CAFile)
	if err != nil {
		return Server{}, err
	}
	parameters := base.RawQuery // such as VictoriaMetrics' extra_label
	base.User = nil
	base.RawQuery = ""
	base.Fragment = ""
	base.Path = strings.TrimSuffix(strings.TrimSuffix(base.Path, "/"), "/api/v1")
	root := base.String()
	return Through(client, root, root, func(req *http.Request) {
		req.URL.RawQuery = strings.Trim(parameters+"&"+req.URL.RawQuery, "&")
		maps.Copy(req.Header, header)
		if user != nil {
			password, _ := user.Password()
			req.SetBasicAuth(user.Username(), password)
		}
	}), nil
}

// newPrometheusClient returns an HTTP client that follows no redirects. If caFile is set, it trusts only the certificates in that file.
func newPrometheusClient(caFile string) (*http.Client, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if caFile != "" {
		pem, err := os.ReadFile(caFile)
		if err != nil {
			return nil, err
		}
		pool := x509.NewCertPool()
		if !pool.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s has no certificate", caFile)
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: pool}
	}
	client := &http.Client{
		Transport: transport,
		// A redirect must not receive the credentials.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return client, nil
}

func isHTTPURL(u *url.URL) bool { return (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" }

// Through returns a Server that sends its queries with client to the base URL root. prepare, if not nil, modifies each request.
func Through(client *http.Client, name, root string, prepare func(*http.Request)) Server {
	return Server{Name: name, Get: func(ctx context.Context, path string, query url.Values) ([]byte, error) {
		send := func(method, target, body string) ([]byte, error) {
			req, err := http.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
			if err != nil {
				return nil, err
			}
			if body != "" {
				req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			}
			if prepare != nil {
				prepare(req)
			}
			return doRequest(client, req)
		}
		// POST first, because a query can exceed the length of a URL. Read-only proxies may reject it.
		data, err := send(http.MethodPost, root+path, query.Encode())
		var status *StatusError
		if errors.As(err, &status) && (status.Code == http.StatusMethodNotAllowed || status.Code == http.StatusNotImplemented) {
			return send(http.MethodGet, root+path+"?"+query.Encode(), "")
		}
		return data, err
	}}
}

// Fetch returns the body of the response to a GET request.
func Fetch(ctx context.Context, client *http.Client, address string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	return doRequest(client, req)
}

// readCredentialFile returns the single line of a token or password file.
func readCredentialFile(file string) (string, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	text := strings.TrimSpace(string(textfile.Decode(data)))
	if text == "" || strings.ContainsAny(text, "\r\n") {
		return "", fmt.Errorf("%s contains no credential", file)
	}
	return text, nil
}

// doRequest sends a request and returns the whole response body. A status other than 2xx is a [StatusError].
func doRequest(client *http.Client, req *http.Request) ([]byte, error) {
	resp, err := client.Do(req)
	if err != nil {
		if wrapped, ok := errors.AsType[*url.Error](err); ok {
			err = wrapped.Err // without the query
		}
		return nil, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, snapshot.MaxFileBytes+1))
	switch {
	case resp.StatusCode < 200 || resp.StatusCode > 299:
		return nil, &StatusError{Code: resp.StatusCode, Text: errorText(data), RetryAfter: resp.Header.Get("Retry-After")}
	case err != nil:
		return nil, err
	case len(data) > snapshot.MaxFileBytes:
		return nil, snapshot.ErrFileTooLarge
	}
	return data, nil
}

// errorText returns a short message from the body of an error response: JSON as it is, "a web page" for HTML, or else the first line.
func errorText(data []byte) string {
	const maxBytes = 2000
	text := strings.TrimSpace(string(data[:min(len(data), maxBytes)]))
	if strings.HasPrefix(text, "{") {
		return text
	}
	text, _, _ = strings.Cut(text, "\n")
	if strings.HasPrefix(text, "<") {
		return "a web page"
	}
	return strings.ToValidUTF8(text[:min(len(text), 300)], "")
}
