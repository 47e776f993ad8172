package main

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

const (
	nodeName  = "worker-1"
	namespace = "shop"
	// console is the pod through which the lab, but not the plugin, reaches the node.
	console = "console"
	// reader is the pod that the plugin uses with -via.
	reader = "reader"
)

// files has the configuration of the node, and the programs of the images.
//
//go:embed node app
var files embed.FS

// tree is the base layer of every image.
var tree = machine.Tree{
	"default-jre-headless", "gawk", "gunicorn", "haproxy", "jq", "lua5.4", "make", "mariadb-server", "mbuffer", "memcached", "mosquitto", "nginx",
	"nodejs", "perl", "php-cli", "php-fpm", "postgresql", "puma", "python3", "redis-server", "squid", "tcl", "uwsgi-plugin-python3", "valkey-server",
	"xz-utils", "zstd",
}

// A lab is a cluster with one emulated node.
type lab struct {
	dir, kubeconfig, kubectl, plugin string
	client                           kubernetes.Interface
	plane                            *plane.Plane // nil if another run owns the cluster
	layers                           [][]byte
}

// install puts everything that the lab needs on this host.
func install(ctx context.Context) error {
	log := func(what string) { logf("%s", what) }
	needs := machine.Needs{"javac": "default-jdk-headless"}
	maps.Copy(needs, machine.ToBoot)
	if err := machine.InstallOnHost(ctx, log, needs.Missing()); err != nil {
		return err
	}
	for _, step := range []func(context.Context, func(string)) error{machine.Download, machine.DownloadPlane, machine.Build, tree.Build} {
		if err := step(ctx, log); err != nil {
			return err
		}
	}
	return nil
}

func openLab(ctx context.Context) (*lab, error) {
	if err := install(ctx); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "noderes-programs-")
	if err != nil {
		return nil, err
	}
	l := &lab{dir: dir, kubeconfig: *attach}
	if err := l.start(ctx); err != nil {
		if l.plane != nil {
			fmt.Print(l.plane.Logs())
		}
		l.close()
		return nil, err
	}
	return l, nil
}

func (l *lab) close() {
	if l.plane != nil {
		l.plane.Stop()
	}
	os.RemoveAll(l.dir)
}

func (l *lab) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Minute)
	defer cancel()
	programs, err := clusterPrograms()
	if err != nil {
		return err
	}
	l.kubectl = programs["kubectl"]
	l.layers, err = layers(ctx, l.dir)
	if err != nil {
		return err
	}
	if !*hold && !*check {
		l.plugin, err = plane.BuildPlugin(ctx, filepath.Join("..", ".."), l.dir)
		if err != nil {
			return err
		}
	}
	if l.kubeconfig != "" {
		return l.connect()
	}
	l.plane, err = plane.Start(ctx, programs)
	if err != nil {
		return err
	}
	l.kubeconfig, err = l.plane.Kubeconfig("admin", "system:masters")
	if err != nil {
		return err
	}
	if err := l.connect(); err != nil {
		return err
	}
	if _, err := l.client.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{Name: namespace}, metav1.CreateOptions{}); err != nil {
		return err
	}
	// With CPUs that are emulated in parallel, the kernel sometimes panics while it patches its own code at boot.
	const mostBoots = 3
	for boots := 1; ; boots++ {
		computer, err := l.boot(ctx, programs)
		if err != nil {
			return err
		}
		if err = l.awaitNode(ctx, computer); err == nil || computer.Running() == nil || boots == mostBoots {
			return err
		}
		logf("the machine stopped during its boot, and is started again")
	}
}

// clusterPrograms returns the programs of Kubernetes. The container runtime is always Debian's.
func clusterPrograms() (plane.Programs, error) {
	programs, err := machine.Downloaded()
	if err != nil || !*compiled {
		return programs, err
	}
	built, err := plane.Find("binaries", plane.Node)
	for name := range programs {
		programs[name] = cmp.Or(built[name], programs[name])
	}
	return programs, err
}

func (l *lab) connect() error {
	config, err := clientcmd.BuildConfigFromFlags("", l.kubeconfig)
	if err == nil {
		// every trial polls
		config.QPS = 50
		config.Burst = 100
		l.client, err = kubernetes.NewForConfig(config)
	}
	return err
}

func (l *lab) boot(ctx context.Context, programs plane.Programs) (*plane.Process, error) {
	system, err := machine.Find()
	if err != nil {
		return nil, err
	}
	spec := machine.Spec{Name: nodeName, Shape: machine.TwoCPUs, Busybox: nodepod.DefaultImage}
	spec.Tree, err = tree.Find()
	if err != nil {
		return nil, err
	}
	spec.Files, err = readDir(files, "node", "")
	if err != nil {
		return nil, err
	}
	spec.Files["base.tar"], err = machine.Archive(machine.Image{Names: []string{"shop/base:1"}, Layers: l.layers[:1]})
	if err != nil {
		return nil, err
	}
	return machine.Start(ctx, l.plane, system, programs, spec)
}

// awaitNode returns once the node runs the console, and the reader if it is wanted.
func (l *lab) awaitNode(ctx context.Context, computer *plane.Process) error {
	err := l.awaitHostPod(ctx, computer, console, "100m")
	if err == nil && *via {
		err = l.awaitHostPod(ctx, computer, reader, "200m")
	}
	if err == nil {
		logf("the node runs pods")
	}
	return err
}

// awaitHostPod starts a pod with the node's files at /host. The reader needs privileges for the kernel log.
func (l *lab) awaitHostPod(ctx context.Context, computer *plane.Process, name, cpu string) error {
	pod := &corev1.Pod{Name: name, Spec: corev1.PodSpec{
		HostNetwork: true, AutomountServiceAccountToken: new(false),
		Volumes: []corev1.Volume{{Name: "root", HostPath: &corev1.HostPathVolumeSource{Path: "/"}}},
		Containers: []corev1.Container{{
			Name: name, Image: nodepod.DefaultImage, VolumeMounts: []corev1.VolumeMount{{Name: "root", MountPath: "/host", ReadOnly: name == reader}},
			Resources: corev1.ResourceRequirements{Requests: resources(cpu, "")}, SecurityContext: &corev1.SecurityContext{Privileged: new(name == reader)},
		}},
	}}
	pods := l.client.CoreV1().Pods(metav1.NamespaceDefault)
	return until(ctx, func(ctx context.Context) (bool, error) {
		now, err := pods.Get(ctx, name, metav1.GetOptions{})
		if errors.IsNotFound(err) {
			// Rejected until the namespace has its service account.
			now, err = pods.Create(ctx, pod, metav1.CreateOptions{})
		}
		return err == nil && now.Status.Phase == corev1.PodRunning, computer.Running()
	})
}

// shell runs a script as a user's terminal would, with kubectl on PATH.
func (l *lab) shell(ctx context.Context, stdin []byte, script string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", slices.Concat([]string{"-e", "-o", "pipefail", "-c", script, "bash"}, args)...)
	cmd.Dir = l.dir
	cmd.Stdin = bytes.NewReader(stdin)
	cmd.WaitDelay = time.Second
	cmd.Env = []string{"HOME=" + l.dir, "KUBECONFIG=" + l.kubeconfig, "PATH=" + filepath.Dir(l.kubectl) + ":" + os.Getenv("PATH")}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", script, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, err
}

// onNode runs a script in the node's root file system.
func (l *lab) onNode(ctx context.Context, stdin []byte, script string) ([]byte, error) {
	return l.shell(ctx, stdin, `kubectl -n default exec -i `+console+` -- chroot /host /bin/sh -c "$1"`, "PATH=/usr/bin; "+script)
}

func until(ctx context.Context, done wait.ConditionWithContextFunc) error {
	return wait.PollUntilContextCancel(ctx, 2*time.Second, true, done)
}

// readDir returns the files of a directory, with a prefix before their names.
func readDir(from fs.FS, dir, prefix string) (map[string][]byte, error) {
	entries, err := fs.ReadDir(from, dir)
	if err != nil {
		return nil, err
	}
	read := map[string][]byte{}
	for _, entry := range entries {
		read[prefix+entry.Name()], err = fs.ReadFile(from, path.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
	}
	return read, nil
}
