package plane

import (
	"net"
	"sync"
)

// givenPorts are those that FreePort has returned. The kernel offers a port again until its server has started. If etcd then gets the
// port of the API server, it also answers /readyz in its place.
var givenPorts sync.Map

// FreePort returns a port of loopback that nobody listens on now, and never the same one twice.
func FreePort() (string, error) {
	for {
		port, err := unusedPort()
		if err != nil {
			return "", err
		}
		if _, given := givenPorts.LoadOrStore(port, true); !given {
			return port, nil
		}
	}
}

func unusedPort() (string, error) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer listener.Close()
	_, port, err := net.SplitHostPort(listener.Addr().String())
	return port, err
}
