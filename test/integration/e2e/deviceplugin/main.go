// Command deviceplugin offers two resources to the kubelet of the emulated machine. Like an SR-IOV plugin, example.com/nic names PCI
// devices by their addresses. The IDs of example.com/gpu do not show where the devices are.
//
// It speaks the three calls that it needs by hand, which keeps gRPC and k8s.io/kubelet out of this module.
package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

var sockets = flag.String("sockets", "/var/lib/kubelet/device-plugins", "the directory of the kubelet's and the plugins' sockets")

func main() {
	flag.Parse()
	for name, devices := range map[string]map[string]uint64{"nic": testDevices(), "gpu": {"first": 0, "second": 1}} {
		go func() {
			for ; ; time.Sleep(time.Second) {
				log.Print(offer(name, devices))
			}
		}()
	}
	select {}
}

// testDevices are the NUMA nodes of QEMU's pci-testdev devices, by address.
func testDevices() map[string]uint64 {
	read := func(dir, file string) string {
		data, _ := os.ReadFile(filepath.Join(dir, file))
		return strings.TrimSpace(string(data))
	}
	devices := map[string]uint64{}
	dirs, _ := filepath.Glob("/sys/bus/pci/devices/*")
	for _, dir := range dirs {
		if node, err := strconv.ParseUint(read(dir, "numa_node"), 10, 64); err == nil && read(dir, "vendor") == "0x1b36" && read(dir, "device") == "0x0005" {
			devices[filepath.Base(dir)] = node
		}
	}
	return devices
}

// offer serves a resource until its socket is gone. A kubelet removes the sockets when it starts, so that the plugins register again.
func offer(name string, devices map[string]uint64) error {
	socket := filepath.Join(*sockets, name+".sock")
	os.Remove(socket)
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	server := &http.Server{Protocols: &protocols, Handler: plugin(devices)}
	go func() { log.Print(server.Serve(listener)) }()
	defer server.Close()

	if err := register(name, &protocols); err != nil {
		return err
	}
	for ; ; time.Sleep(time.Second) {
		if _, err := os.Stat(socket); err != nil {
			return err
		}
	}
}

func register(name string, protocols *http.Protocols) error {
	client := &http.Client{Transport: &http.Transport{Protocols: protocols, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(*sockets, "kubelet.sock"))
	}}}
	request := frame(text(1, "v1beta1"), text(2, name+".sock"), text(3, "example.com/"+name))
	response, err := client.Post("http://localhost/v1beta1.Registration/Register", "application/grpc", bytes.NewReader(request))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return err
	}
	if response.Trailer.Get("Grpc-Status") != "0" {
		return fmt.Errorf("registration: %v %v", response.Header, response.Trailer)
	}
	return nil
}

func plugin(devices map[string]uint64) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		var fields [][]byte
		method := path.Base(r.URL.Path)
		switch method {
		case "ListAndWatch":
			for id, node := range devices {
				numa := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), node)
				fields = append(fields, message(1, text(1, id), text(2, "Healthy"), message(3, message(1, numa))))
			}
		case "Allocate": // one container, with an environment variable that no bundle may hold
			fields = append(fields, message(1, message(1, text(1, "LICENSE_KEY"), text(2, "hush"))))
		}
		w.Header().Set("Content-Type", "application/grpc")
		_, _ = w.Write(frame(fields...))
		_ = http.NewResponseController(w).Flush()
		if method == "ListAndWatch" {
			<-r.Context().Done()
		}
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	}
}

func message(number protowire.Number, fields ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(fields...))
}

func text(number protowire.Number, value string) []byte { return message(number, []byte(value)) }

// frame is an uncompressed gRPC message.
func frame(fields ...[]byte) []byte {
	body := slices.Concat(fields...)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
}
