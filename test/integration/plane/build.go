// Package plane runs the control plane of Kubernetes 1.37 and kwok as plain processes on loopback, for tests.
package plane

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// kubernetesVersion is the version of binaries/kubernetes/go.mod: without it the API server would call itself v0.0.0.
const kubernetesVersion = "v1.37.2"

// karpenterVersion is the version of binaries/karpenter/go.mod: Karpenter is told its own by the linker.
const karpenterVersion = "1.16.0"

// Those of binaries/containerd/go.mod and binaries/runc/go.mod.
const (
	containerdVersion = "v2.4.2"
	runcVersion       = "1.5.3"
)

// What is built only for those who ask for it.
const (
	Flux       = "flux"
	Karpenter  = "karpenter"
	Node       = "node" // what runs on a node: kubelet, containerd, runc
	Prometheus = "prometheus"
)

// A source is a nested module that pins the programs it builds.
type source struct {
	module   string // folder below binaries
	part     string // "" for what every control plane needs
	packages []string
	programs []string // what go build makes of packages
	ldflags  string
	tags     string
	cgo      bool
	// uninlined are the patterns of packages to compile without inlining, which saves a quarter of their compile time.
	uninlined []string
}

// kubernetesFlags are the linker's for programs of Kubernetes.
const kubernetesFlags = "-s -w -X k8s.io/component-base/version.gitVersion=" + kubernetesVersion +
	" -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=37"

// serverPackages are the large packages that the plugin does not import. The others must keep their flags to share its build cache.
var serverPackages = []string{
	"k8s.io/kubernetes/...", "k8s.io/apiserver/...", "k8s.io/apiextensions-apiserver/...", "k8s.io/kube-aggregator/...",
	"k8s.io/client-go/informers/...", "k8s.io/client-go/listers/...", "k8s.io/cri-api/...", "k8s.io/dynamic-resource-allocation/...",
	"k8s.io/kubelet/...", "k8s.io/metrics/...", "sigs.k8s.io/kwok/...", "github.com/google/cel-go/...", "github.com/google/cadvisor/...",
	"github.com/antlr4-go/...", "go.etcd.io/...", "go.opentelemetry.io/...", "google.golang.org/grpc/...",
}

var sources = []source{
	{
		module: "kubernetes",
		packages: []string{
			"k8s.io/kubernetes/cmd/kube-apiserver", "k8s.io/kubernetes/cmd/kube-controller-manager", "k8s.io/kubernetes/cmd/kube-scheduler",
			"./etcd", "sigs.k8s.io/kwok/cmd/kwok",
		},
		programs: []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "etcd", "kwok"},
		ldflags:  kubernetesFlags, uninlined: serverPackages,
	},
	{
		module: "karpenter", part: Karpenter, packages: []string{"."}, programs: []string{"karpenter"},
		ldflags: "-s -w -X sigs.k8s.io/karpenter/pkg/operator.Version=" + karpenterVersion,
	},
	{
		module: "kubernetes", part: Node, packages: []string{"k8s.io/kubernetes/cmd/kubelet"}, programs: []string{"kubelet"},
		ldflags: kubernetesFlags, uninlined: serverPackages,
	},
	{
		module: "containerd", part: Node,
		packages: []string{
			"github.com/containerd/containerd/v2/cmd/containerd", "github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2", "github.com/containerd/containerd/v2/cmd/ctr",
		},
		programs: []string{"containerd", "containerd-shim-runc-v2", "ctr"},
		ldflags:  "-s -w -X github.com/containerd/containerd/v2/version.Version=" + containerdVersion,
		tags:     "no_btrfs,no_zfs,no_devmapper",
	},
	{
		module: "prometheus", part: Prometheus,
		packages: []string{"github.com/prometheus/prometheus/cmd/prometheus", "github.com/prometheus/prometheus/cmd/promtool"},
		programs: []string{"prometheus", "promtool"}, ldflags: "-s -w", tags: "remove_all_sd",
	},
	{
		module: "flux", part: Flux,
		packages: []string{"github.com/fluxcd/helm-controller", "github.com/fluxcd/kustomize-controller"},
		programs: []string{"helm-controller", "kustomize-controller"}, ldflags: "-s -w",
	},
	// runc enters namespaces in C. Static, for the C library of the node is another.
	{
		module: "runc", part: Node, packages: []string{"github.com/opencontainers/runc"}, programs: []string{"runc"},
		ldflags: "-s -w -extldflags -static -X main.version=" + runcVersion, tags: "seccomp,netgo,osusergo", cgo: true,
	},
}

// wanted are the sources of a control plane, and of the parts beyond it that are named.
func wanted(more []string) []source {
	return slices.DeleteFunc(slices.Clone(sources), func(s source) bool { return s.part != "" && !slices.Contains(more, s.part) })
}

// Programs maps the name of a program to its path.
type Programs map[string]string

// ErrNotBuilt is what Find says of programs that Build has not made yet.
var ErrNotBuilt = errors.New("the control plane is not built")

// Find looks the programs of the nested modules below binaries up in the cache: those of a control plane, and more that are named.
func Find(binaries string, more ...string) (Programs, error) {
	found := Programs{}
	for _, s := range wanted(more) {
		dir, err := s.cached(binaries)
		if err != nil {
			return nil, err
		}
		for _, name := range s.programs {
			found[name] = filepath.Join(dir, name)
		}
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%w: %s", ErrNotBuilt, s.module)
		} else if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// Build makes what the cache lacks of what Find looks for. It tells log what it begins; what is built when ctx ends stays in Go's
// build cache.
func Build(ctx context.Context, binaries string, log func(string), more ...string) error {
	for _, part := range more {
		if !slices.ContainsFunc(sources, func(s source) bool { return s.part == part }) {
			return fmt.Errorf("%q is nothing to build: try %s, %s, %s or %s", part, Flux, Karpenter, Node, Prometheus)
		}
	}
	for _, s := range wanted(more) {
		dir, err := s.cached(binaries)
		if err != nil {
			return err
		}
		if _, err := os.Stat(dir); err == nil {
			continue
		}
		log("building " + strings.Join(s.programs, ", "))
		if err := s.build(ctx, binaries, dir); err != nil {
			return fmt.Errorf("%s: %w", s.module, err)
		}
	}
	return nil
}

func (s source) build(ctx context.Context, binaries, dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	// Renamed when whole, so that two builds at once and one that was cut off do no harm.
	made, err := os.MkdirTemp(filepath.Dir(dir), "building-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(made)
	cmd := exec.CommandContext(ctx, "go", s.buildArgs(made)...)
	cmd.Dir = filepath.Join(binaries, s.module)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	if s.cgo {
		cmd.Env = append(cmd.Env, "CGO_ENABLED=1")
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return fmt.Errorf("%w\n%s", err, out.Bytes())
	}
	for _, name := range s.programs {
		if _, err := os.Stat(filepath.Join(made, name)); err != nil {
			return err
		}
	}
	if err := os.Chmod(made, 0o755); err != nil {
		return err
	}
	if err := os.Rename(made, dir); err != nil {
		if _, there := os.Stat(dir); there == nil {
			return nil
		}
		return err
	}
	return nil
}

// buildArgs are the arguments of the go command that writes the programs to dir.
func (s source) buildArgs(dir string) []string {
	args := []string{"build", "-trimpath", "-tags", s.tags, "-ldflags", s.ldflags, "-o", dir + string(filepath.Separator)}
	for _, pattern := range s.uninlined {
		args = append(args, "-gcflags="+pattern+"=-l -dwarf=false")
	}
	return append(args, s.packages...)
}

// cached is the folder of the user's cache for just these versions, flags and this compiler.
func (s source) cached(binaries string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	fmt.Fprintln(sum, runtime.Version(), runtime.GOOS, runtime.GOARCH, s.packages, s.ldflags, s.tags+strings.Join(s.uninlined, " "))
	module := os.DirFS(filepath.Join(binaries, s.module))
	err = fs.WalkDir(module, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(module, file)
		fmt.Fprintln(sum, file, len(data))
		sum.Write(data)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("module %s in %s: %w", s.module, binaries, err)
	}
	return filepath.Join(cache, "kubectl-noderes", "integration", s.module+"-"+hex.EncodeToString(sum.Sum(nil)[:8])), nil
}
