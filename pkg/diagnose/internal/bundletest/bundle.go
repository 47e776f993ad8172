// Package bundletest builds bundles for the tests of rules, usually by changing one value in a recording.
package bundletest

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Bundle is a bundle in the making: its files as text by path, and the objects
// that stand in cluster/ when it is opened. The first pod is the one that is
// asked about. A list that is nil is a file that is not there.
type Bundle struct {
	T      testing.TB
	Files  map[string]string
	Pods   []corev1.Pod
	Nodes  []corev1.Node
	Events []corev1.Event
	Node   string // whose files stand below nodes/
	Driver cgroup.Driver
}

// Groups on a pod's way to the root, in place of a container's name.
const (
	PodGroup      = "/pod"
	QosGroup      = "/qos"
	KubepodsGroup = "/kubepods"
)

// Recorded takes one pod and its node from a recording below testdata/cases:
// the node's checkpoints, configuration, machine and kernel log, and of its
// cgroups those of the pod and above.
func Recorded(archive, namespace, name string) func(testing.TB) *Bundle {
	cut := sync.OnceValues(func() (*Bundle, error) { return cutOut(archive, namespace, name) })
	return func(t testing.TB) *Bundle {
		t.Helper()
		b, err := cut()
		if err != nil {
			t.Fatalf("%s: %v", archive, err)
		}
		b = b.Clone()
		b.T = t
		return b
	}
}

func cutOut(archive, namespace, name string) (*Bundle, error) {
	all, err := ArchiveFiles(archive)
	if err != nil {
		return nil, err
	}
	pods, errPods := ItemsOf[corev1.Pod](all["cluster/pods.json"])
	nodes, errNodes := ItemsOf[corev1.Node](all["cluster/nodes.json"])
	events, errEvents := ItemsOf[corev1.Event](all["cluster/events.json"])
	if err := errors.Join(errPods, errNodes, errEvents); err != nil {
		return nil, err
	}
	b := &Bundle{Files: map[string]string{}, Nodes: nodes, Events: []corev1.Event{}, Driver: cgroup.Systemd}
	for _, p := range pods {
		if p.Namespace == namespace && p.Name == name {
			b.Pods = append(b.Pods, p)
		}
	}
	if len(b.Pods) != 1 {
		return nil, fmt.Errorf("%d pods %s/%s", len(b.Pods), namespace, name)
	}
	b.Node = b.Pods[0].Spec.NodeName
	if all["nodes/"+b.Node+"/samples/0/root/sys/fs/cgroup/kubepods/cpu.stat"] != "" {
		b.Driver = cgroup.Cgroupfs
	}
	for _, e := range events {
		if o := e.InvolvedObject; o.Kind == "Node" || (o.Namespace == namespace && o.Name == name) {
			b.Events = append(b.Events, e)
		}
	}
	for file := range all {
		if strings.Contains(file, "/sys/fs/cgroup/kubepods/") {
			b.Driver = cgroup.Cgroupfs
		}
	}
	podDir := sync.OnceValue(func() string { return b.Dir(PodGroup) })
	for file, text := range all {
		if b.keeps(file, podDir) {
			b.Files[file] = text
		}
	}
	return b, nil
}

// keeps says whether a file of a recording bears on the bundle's pod.
func (b *Bundle) keeps(file string, podDir func() string) bool {
	if file == "bundle.json" || file == "gaps.json" {
		return true
	}
	rest, ok := strings.CutPrefix(file, "nodes/"+b.Node+"/")
	if !ok {
		return false
	}
	switch {
	case rest == "configz.json", rest == "kernel.log", path.Base(rest) == "at.json":
		return true
	case strings.HasPrefix(rest, "root/var/lib/kubelet/"), strings.HasPrefix(rest, "root/sys/devices/"), strings.HasPrefix(rest, "root/proc/"):
		return true
	}
	_, rest, ok = strings.Cut(rest, "/root/sys/fs/cgroup/")
	if !ok {
		return false
	}
	inTree := "/" + rest
	if inTree == "/system.slice/cpu.weight" || strings.HasPrefix(inTree, podDir()+"/") {
		return true
	}
	return strings.HasPrefix(podDir(), path.Dir(inTree))
}

// archives are the recordings that were unpacked, each once.
var archives sync.Map

func ArchiveFiles(archive string) (map[string]string, error) {
	load, _ := archives.LoadOrStore(archive, sync.OnceValues(func() (map[string]string, error) {
		return unpack(filepath.Join(casesFolder(), filepath.FromSlash(archive)+".tar.gz"))
	}))
	return load.(func() (map[string]string, error))()
}

// casesFolder is testdata/cases of package diagnose, for itself and the packages below it.
func casesFolder() string {
	folder := filepath.Join("testdata", "cases")
	for range 5 {
		if _, err := os.Stat(folder); err == nil {
			break
		}
		folder = filepath.Join("..", folder)
	}
	return folder
}

func unpack(name string) (map[string]string, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for r := tar.NewReader(unzipped); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return withoutTopFolder(files), nil
		}
		if err != nil {
			return nil, err
		}
		if h.Typeflag != tar.TypeReg {
			continue
		}
		data, err := io.ReadAll(r)
		if err != nil {
			return nil, err
		}
		files[path.Clean(h.Name)] = string(data)
	}
}

// withoutTopFolder moves a bundle that was packed inside a folder to the top.
func withoutTopFolder(files map[string]string) map[string]string {
	for name := range files {
		if folder, ok := strings.CutSuffix(name, "/bundle.json"); ok && !strings.Contains(folder, "/") {
			out := map[string]string{}
			for name, text := range files {
				out[strings.TrimPrefix(name, folder+"/")] = text
			}
			return out
		}
	}
	return files
}

func ItemsOf[T any](list string) ([]T, error) {
	var l struct{ Items []T }
	err := json.Unmarshal([]byte(list), &l)
	return l.Items, err
}

// Clone gives a bundle that can be changed apart from b.
func (b *Bundle) Clone() *Bundle {
	bundle := *b
	bundle.Files = maps.Clone(b.Files)
	bundle.Pods = nil
	bundle.Nodes = nil
	for i := range b.Pods {
		bundle.Pods = append(bundle.Pods, *b.Pods[i].DeepCopy())
	}
	for i := range b.Nodes {
		bundle.Nodes = append(bundle.Nodes, *b.Nodes[i].DeepCopy())
	}
	bundle.Events = slices.Clone(b.Events)
	return &bundle
}

// Fsys is the bundle as a tree.
func (b *Bundle) Fsys() Tree {
	b.T.Helper()
	t := newTree(len(b.Files))
	for file, text := range b.Files {
		t.Add(file, []byte(text))
	}
	list := func(resource string, items any, absent bool) {
		if absent {
			return
		}
		data, err := json.Marshal(map[string]any{"kind": "List", "apiVersion": "v1", "items": items})
		if err != nil {
			b.T.Fatal(err)
		}
		t.Add("cluster/"+resource+".json", data)
	}
	list("pods", b.Pods, b.Pods == nil)
	list("nodes", b.Nodes, b.Nodes == nil)
	list("events", b.Events, b.Events == nil)
	return t
}

func (b *Bundle) Open() *snapshot.Snapshot {
	b.T.Helper()
	s, err := snapshot.FromFS(b.Fsys())
	if err != nil {
		b.T.Fatal(err)
	}
	return s
}

func (b *Bundle) Pod() *corev1.Pod { return &b.Pods[0] }

// Object is the bundle's node.
func (b *Bundle) Object() *corev1.Node { return &b.Nodes[0] }

// Container is a container of the pod's spec.
func (b *Bundle) Container(name string) *corev1.Container {
	b.T.Helper()
	container, ok := cgroup.FindContainer(b.Pod(), name)
	if !ok {
		b.T.Fatalf("no container %q", name)
	}
	return container
}

// Status is a container's status.
func (b *Bundle) Status(name string) *corev1.ContainerStatus {
	b.T.Helper()
	for _, list := range [][]corev1.ContainerStatus{b.Pod().Status.InitContainerStatuses, b.Pod().Status.ContainerStatuses} {
		if s := facts.StatusOf(list, name); s != nil {
			return s
		}
	}
	b.T.Fatalf("no status of container %q", name)
	return nil
}

// End is a container's last exit, which it has to have.
func (b *Bundle) End(name string) *corev1.ContainerStateTerminated {
	b.T.Helper()
	s := b.Status(name)
	if t := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated); t != nil {
		return t
	}
	b.T.Fatalf("container %q has not ended", name)
	return nil
}

// OtherUID is of a pod that the recordings do not have.
const OtherUID = "00000000-0000-4000-8000-000000000009"

// OtherScope is the cgroup of a container in it.
var OtherScope = "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod" + strings.ReplaceAll(OtherUID, "-", "_") + ".slice/cri-containerd-" + strings.Repeat("9", 64) + ".scope"

// Config changes fields of the kubelet's configuration; nil takes one away.
func (b *Bundle) Config(fields map[string]any) {
	b.T.Helper()
	file := "nodes/" + b.Node + "/configz.json"
	var doc struct {
		Config map[string]any `json:"kubeletconfig"`
	}
	if err := json.Unmarshal([]byte(b.Files[file]), &doc); err != nil {
		b.T.Fatal(err)
	}
	for name, value := range fields {
		doc.Config[name] = value
		if value == nil {
			delete(doc.Config, name)
		}
	}
	data, err := json.Marshal(doc)
	if err != nil {
		b.T.Fatal(err)
	}
	b.Files[file] = string(data)
}

// UseCgroupfs renames the pod's groups as the driver cgroupfs names them.
func (b *Bundle) UseCgroupfs() {
	b.T.Helper()
	names := map[string]string{}
	for _, who := range []string{KubepodsGroup, QosGroup, PodGroup} {
		names[b.Dir(who)] = ""
	}
	old := []string{b.Dir(PodGroup), b.Dir(QosGroup), b.Dir(KubepodsGroup)}
	b.Driver = cgroup.Cgroupfs
	now := []string{b.Dir(PodGroup), b.Dir(QosGroup), b.Dir(KubepodsGroup)}
	for file, text := range maps.Clone(b.Files) {
		for i := range old {
			if strings.Contains(file, old[i]+"/") {
				delete(b.Files, file)
				file = strings.Replace(file, old[i]+"/", now[i]+"/", 1)
				file = strings.ReplaceAll(strings.ReplaceAll(file, "cri-containerd-", ""), ".scope/", "/")
				b.Files[file] = text
				break
			}
		}
	}
}

// KernelLog makes blocks of testdata/rules the whole kernel log. Their victim
// becomes the named container as the API last saw it, or where id is given the
// container of that id.
func (b *Bundle) KernelLog(blocks ...string) {
	b.Files["nodes/"+b.Node+"/kernel.log"] = strings.Join(blocks, "")
}

// Block is a kernel's report of an OOM, as recorded, with the cgroups of this
// pod in it.
func (b *Bundle) Block(name, id string) string {
	b.T.Helper()
	data, err := os.ReadFile(filepath.Join(casesFolder(), "..", "rules", name+".log"))
	if err != nil {
		b.T.Fatal(err)
	}
	pod := b.Dir(PodGroup)
	scope := b.ScopeName(id)
	return strings.NewReplacer(
		"/kubepods.slice/kubepods-pod1.slice/cri-containerd-aaaa.scope", pod+"/"+scope,
		"/kubepods.slice/kubepods-pod9.slice/cri-containerd-a9.scope", pod+"/"+scope,
		"/kubepods.slice/kubepods-pod1.slice", pod,
		"cri-containerd-aaaa.scope", scope,
		"cri-containerd-a9.scope", scope,
		"kubepods-pod9.slice", path.Base(pod),
	).Replace(string(data))
}

// EndedID is the runtime's id of the container's last exit.
func (b *Bundle) EndedID(name string) string {
	b.T.Helper()
	return cgroup.ContainerID(b.End(name).ContainerID)
}

// Event adds an event of the pod, last seen at a moment.
func (b *Bundle) Event(reason, container, message string, at time.Time) {
	p := b.Pod()
	o := corev1.ObjectReference{Kind: "Pod", Namespace: p.Namespace, Name: p.Name, UID: p.UID}
	if container != "" {
		o.FieldPath = "spec.containers{" + container + "}"
	}
	b.Events = append(b.Events, corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: p.Namespace, Name: fmt.Sprintf("%s.%d", p.Name, len(b.Events))},
		InvolvedObject: o, Reason: reason, Message: message, FirstTimestamp: metav1.NewTime(at), LastTimestamp: metav1.NewTime(at), Count: 1,
	})
}

// list makes a list of resources: amounts("cpu", "1", "memory", "64Mi").
func Amounts(pairs ...string) corev1.ResourceList {
	out := corev1.ResourceList{}
	for i := 0; i+1 < len(pairs); i += 2 {
		out[corev1.ResourceName(pairs[i])] = resource.MustParse(pairs[i+1])
	}
	return out
}

func DecimalText(n int64) string { return strconv.FormatInt(n, 10) }
