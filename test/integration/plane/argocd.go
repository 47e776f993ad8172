package plane

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
)

// ErrNotIsolated says that the process shares a network with the machine.
var ErrNotIsolated = errors.New("the network namespace has an interface other than loopback")

// StartArgoCD starts Redis, and Argo CD's repo server and controllers for the namespace argocd, which has to have its settings. The programs
// argocd and redis-server are taken from the PATH.
//
// The application controller serves its metrics on all addresses, so the process must be in a network namespace of its own. That also
// keeps the fixed ports free.
func (p *Plane) StartArgoCD() error {
	const (
		redis      = "127.0.0.1:6379"
		repoServer = "127.0.0.1:8081"
	)
	if err := CheckIsolated(); err != nil {
		return err
	}
	config, err := p.Kubeconfig("argocd", "system:masters")
	if err != nil {
		return err
	}
	settings := p.path("argocd")
	if err := os.Mkdir(settings, 0o700); err != nil {
		return err
	}
	if _, err := p.Run("redis-server", "--bind", "127.0.0.1", "--save", "", "--appendonly", "no"); err != nil {
		return err
	}
	env := []string{"KUBECONFIG=" + config, "NAMESPACE=argocd", "TMPDIR=" + settings, "ARGOCD_FAKE_IN_CLUSTER=true", "ARGOCD_GPG_ENABLED=false",
		"ARGOCD_ASK_PASS_SOCK=" + p.path("ask.sock"), "ARGOCD_SSH_DATA_PATH=" + settings, "ARGOCD_TLS_DATA_PATH=" + settings,
		"ARGOCD_APP_CONF_PATH=" + settings, "ARGOCD_PLUGINSOCKFILEPATH=" + settings}
	ofController := []string{"--kubeconfig=" + config, "--namespace=argocd", "--repo-server-plaintext", "--repo-server-timeout-seconds=240"}
	for name, args := range map[string][]string{
		"argocd-repo-server": {"--address=127.0.0.1", "--metrics-address=127.0.0.1", "--redis=" + redis, "--disable-tls", "--parallelismlimit=2"},
		"argocd-application-controller": slices.Concat(ofController,
			[]string{"--redis=" + redis, "--repo-server=" + repoServer, "--commit-server=127.0.0.1:8086", "--status-processors=4", "--operation-processors=4"}),
		"argocd-applicationset-controller": slices.Concat(ofController, []string{"--argocd-repo-server=" + repoServer, "--enable-scm-providers=false",
			"--metrics-addr=127.0.0.1:9080", "--probe-addr=127.0.0.1:9081", "--webhook-addr=127.0.0.1:9082"}),
	} {
		process, err := start(p.dir, name, append(slices.Clip(env), "ARGOCD_BINARY_NAME="+name), "argocd", args...)
		if err != nil {
			return err
		}
		p.processes = append(p.processes, process)
	}
	return nil
}

// CheckIsolated returns [ErrNotIsolated] unless loopback is the only network interface that is up.
func CheckIsolated() error {
	interfaces, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, device := range interfaces {
		if device.Flags&net.FlagUp != 0 && device.Flags&net.FlagLoopback == 0 {
			return fmt.Errorf("%w: %s", ErrNotIsolated, device.Name)
		}
	}
	return nil
}
