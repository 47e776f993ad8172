//go:build bench

package main

import (
	"net"
	"net/url"
	"path/filepath"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"
)

// kubeconfigWithDelay returns the administrator's kubeconfig for a relay that adds a round trip time to the link to the API server.
func kubeconfigWithDelay(t *testing.T, cluster *still, roundTrip time.Duration) string {
	t.Helper()
	direct, err := cluster.Kubeconfig("admin", "system:masters")
	noError(t, err)
	config, err := clientcmd.LoadFromFile(direct)
	noError(t, err)
	for _, entry := range config.Clusters {
		server, err := url.Parse(entry.Server)
		noError(t, err)
		entry.Server = "https://" + startRelay(t, server.Host, roundTrip)
	}
	delayed := filepath.Join(t.TempDir(), "kubeconfig")
	noError(t, clientcmd.WriteToFile(*config, delayed))
	return delayed
}

// startRelay forwards TCP connections to a server with a delay until the test ends, and returns its own address.
func startRelay(t *testing.T, server string, roundTrip time.Duration) string {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	noError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	relay := func(client net.Conn) {
		defer client.Close()
		time.Sleep(roundTrip) // TCP's handshake
		upstream, err := new(net.Dialer).DialContext(t.Context(), "tcp", server)
		if err != nil {
			return
		}
		defer upstream.Close()
		go copyWithDelay(client, upstream, roundTrip/2)
		copyWithDelay(upstream, client, roundTrip/2)
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go relay(client)
		}
	}()
	return listener.Addr().String()
}

// copyWithDelay writes what it reads a delay later, without limiting the bandwidth, until the source ends.
func copyWithDelay(destination, source net.Conn, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	inFlight := make(chan packet, 1024)
	go func() {
		defer close(inFlight)
		for {
			data := make([]byte, 32<<10)
			n, err := source.Read(data)
			inFlight <- packet{data[:n], time.Now().Add(delay)}
			if err != nil {
				return
			}
		}
	}()
	for next := range inFlight {
		time.Sleep(time.Until(next.due))
		_, _ = destination.Write(next.data) // if the destination is closed, the source ends soon
	}
}
