package apiclient

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// answering returns a client of a server that gives every request the same response.
func answering(t *testing.T, body string) *Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }))
	t.Cleanup(server.Close)
	return New(server.Client(), &url.URL{Scheme: "http", Host: server.Listener.Addr().String()})
}

// enveloped encodes a list as the API server does in protobuf.
func enveloped(t *testing.T, list *corev1.PodList) []byte {
	raw, err := list.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	envelope, err := (&runtime.Unknown{Raw: raw}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return slices.Concat(protobufMark, envelope)
}
