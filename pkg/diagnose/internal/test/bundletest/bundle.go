// Package bundletest builds bundles for the tests of rules, usually by changing one value in a recording.
package bundletest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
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
	"github.com/noderes/kubectl-noderes/test/cases"
)

// Bundle is an editable test bundle: its files as text by path, and the API objects that are written to cluster/ when it is opened. The
// first pod is the one to diagnose. A nil list means that its file is missing.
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

// Recorded returns a function that builds a fresh test bundle for one pod of a recording in test/cases. The bundle has the node's
// checkpoints, configuration, topology and kernel log, and the cgroups of the pod and its ancestors.
func Recorded(archive, namespace, name string) func(testing.TB) *Bundle {
	extract := sync.OnceValues(func() (*Bundle, error) { return extractPodBundle(archive, namespace, name) })
	return func(t testing.TB) *Bundle {
		t.Helper()
		b, err := extract()
		if err != nil {
			t.Fatalf("%s: %v", archive, err)
		}
		b = b.Clone()
		b.T = t
		return b
	}
}

// extractPodBundle builds a bundle with only the named pod of a recording, its events and the node files that are relevant to it.
func extractPodBundle(archive, namespace, name string) (*Bundle, error) {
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
		if b.isRelevantFile(file, podDir) {
			b.Files[file] = text
		}
	}
	return b, nil
}

// isRelevantFile reports whether a file of a recording is needed to diagnose the bundle's pod. podDir returns the pod's cgroup path.
func (b *Bundle) isRelevantFile(file string, podDir func() string) bool {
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
	return strings.HasPrefix(podDir(), path.Dir(inTree)) // a file of one of the pod's ancestor cgroups
}

// archives are the recordings that were unpacked, each once.
var archives sync.Map

// ArchiveFiles returns the files of a bundle of test/cases, by path. Each bundle is read only once.
func ArchiveFiles(archive string) (map[string]string, error) {
	load, _ := archives.LoadOrStore(archive, sync.OnceValues(func() (map[string]string, error) {
		files, err := cases.Files(archive)
		texts := make(map[string]string, len(files))
		for name, data := range files {
			texts[name] = string(data)
		}
		return texts, err
	}))
	return load.(func() (map[string]string, error))()
}

// ItemsOf decodes the items of a Kubernetes list in JSON.
func ItemsOf[T any](list string) ([]T, error) {
	var l struct{ Items []T }
	err := json.Unmarshal([]byte(list), &l)
	return l.Items, err
}

// Clone returns a copy of the bundle that can be changed without affecting b.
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

// Fsys returns the bundle as a file system, with its pods, nodes and events encoded as JSON lists.
func (b *Bundle) Fsys() Tree {
	b.T.Helper()
	t := newTree(len(b.Files))
	for file, text := range b.Files {
		t.Add(file, []byte(text))
	}
	addList := func(resource string, items any, absent bool) {
		if absent {
			return
		}
		data, err := json.Marshal(map[string]any{"kind": "List", "apiVersion": "v1", "items": items})
		if err != nil {
			b.T.Fatal(err)
		}
		t.Add("cluster/"+resource+".json", data)
	}
	addList("pods", b.Pods, b.Pods == nil)
	addList("nodes", b.Nodes, b.Nodes == nil)
	addList("events", b.Events, b.Events == nil)
	return t
}

// Open returns the bundle as a snapshot, and fails the test on an error.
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

// Container returns the named container of the pod's spec, and fails the test if there is none.
func (b *Bundle) Container(name string) *corev1.Container {
	b.T.Helper()
	container, ok := cgroup.FindContainer(b.Pod(), name)
	if !ok {
		b.T.Fatalf("no container %q", name)
	}
	return container
}

// Status returns the status of the named container, and fails the test if there is none.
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

// LastExit returns the named container's latest termination, and fails the test if there is none.
func (b *Bundle) LastExit(name string) *corev1.ContainerStateTerminated {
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

// SetKubeletConfig sets fields of the kubelet's configuration. A nil value removes the field.
func (b *Bundle) SetKubeletConfig(fields map[string]any) {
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

// UseCgroupfs renames the pod's cgroups from the systemd driver's layout to that of the cgroupfs driver.
func (b *Bundle) UseCgroupfs() {
	b.T.Helper()
	// The deepest folder comes first, because only the first match is replaced.
	oldDirs := []string{b.Dir(PodGroup), b.Dir(QosGroup), b.Dir(KubepodsGroup)}
	b.Driver = cgroup.Cgroupfs
	newDirs := []string{b.Dir(PodGroup), b.Dir(QosGroup), b.Dir(KubepodsGroup)}
	for file, text := range maps.Clone(b.Files) {
		for i := range oldDirs {
			if strings.Contains(file, oldDirs[i]+"/") {
				delete(b.Files, file)
				file = strings.Replace(file, oldDirs[i]+"/", newDirs[i]+"/", 1)
				file = strings.ReplaceAll(strings.ReplaceAll(file, "cri-containerd-", ""), ".scope/", "/")
				b.Files[file] = text
				break
			}
		}
	}
}

// KernelLog replaces the node's kernel log with the given blocks, such as those that [Bundle.OOMReport] returns.
func (b *Bundle) KernelLog(blocks ...string) {
	b.Files["nodes/"+b.Node+"/kernel.log"] = strings.Join(blocks, "")
}

// OOMReport returns the kernel's OOM report in testdata/rules/NAME.log, with its cgroup paths replaced by those of the bundle's pod and of
// the container with the given ID.
func (b *Bundle) OOMReport(name, id string) string {
	b.T.Helper()
	data, err := os.ReadFile(filepath.Join(cases.Root, "pkg", "diagnose", "testdata", "rules", name+".log"))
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

// EndedID returns the container ID of the named container's latest terminated run.
func (b *Bundle) EndedID(name string) string {
	b.T.Helper()
	return cgroup.ContainerID(b.LastExit(name).ContainerID)
}

// Event adds an event about the pod that occurred at the given time. If container is not "", the event refers to that container.
func (b *Bundle) Event(reason, container, message string, at time.Time) {
	p := b.Pod()
	o := corev1.ObjectReference{Kind: "Pod", Namespace: p.Namespace, Name: p.Name, UID: p.UID}
	if container != "" {
		o.FieldPath = "spec.containers{" + container + "}"
	}
	b.Events = append(b.Events, corev1.Event{
		Namespace: p.Namespace, Name: fmt.Sprintf("%s.%d", p.Name, len(b.Events)),
		InvolvedObject: o, Reason: reason, Message: message, FirstTimestamp: metav1.NewTime(at), LastTimestamp: metav1.NewTime(at), Count: 1,
	})
}

// Amounts builds a resource list from pairs of name and quantity, as in Amounts("cpu", "1", "memory", "64Mi").
func Amounts(pairs ...string) corev1.ResourceList {
	out := corev1.ResourceList{}
	for i := 0; i+1 < len(pairs); i += 2 {
		out[corev1.ResourceName(pairs[i])] = resource.MustParse(pairs[i+1])
	}
	return out
}

func DecimalText(n int64) string { return strconv.FormatInt(n, 10) }
