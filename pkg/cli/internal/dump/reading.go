package dump

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// reading is one input while it is read.
type reading struct {
	builder  *snapshot.Builder
	manifest snapshot.Manifest
	summary  Summary
	layout   *layout
	root     string

	// held are files whose place is known only at the end, by path.
	held map[string][]byte
	cut  map[string]bool // held logs that lack their beginning
	// listed are the kinds that the input has a list or an object of.
	listed map[string]bool
	// everywhere are the kinds that were listed in all namespaces, and failed those for which the collector recorded an error.
	everywhere, failed map[string]bool
	// perNamespace says that saved pods were listed namespace by namespace, as kubectl cluster-info dump does.
	perNamespace bool

	files, bytes int // of nodes, held or added
	nodeFiles    int
	sysinfos     int
	warnings     int
}

func newReading() *reading {
	return &reading{
		builder: snapshot.NewBuilder(), held: map[string][]byte{}, cut: map[string]bool{},
		listed: map[string]bool{}, everywhere: map[string]bool{}, failed: map[string]bool{},
	}
}

func (r *reading) warn(name string, err error) {
	if r.warnings++; r.warnings <= maxWarnings {
		r.summary.Warnings = append(r.summary.Warnings, fmt.Sprintf("skipped %.200s: %.300s", name, err))
	}
}

// takenAt notes a time that the input states. The latest counts.
func (r *reading) takenAt(at time.Time, from string) {
	if at.After(r.manifest.CapturedAt) {
		r.manifest.CapturedAt, r.summary.TimeFrom = at.UTC().Truncate(time.Second), from
	}
}

// objectsOf is the rule for files with objects of one kind.
func objectsOf(kind string) func(*reading, file) error {
	return func(r *reading, f file) error { return r.objects(f, kind) }
}

// objects reads a file that stands for a list of this kind. Whatever is wrong with it becomes a gap of that list.
func (r *reading) objects(f file, kind string) error {
	r.listed[kind] = true
	if u, ok := f.Reader.(unopened); ok {
		f.Reader, f.path = strings.NewReader(""), fmt.Sprintf("%s (%v)", f.path, u.err)
	}
	_, err := r.builder.AddObjects(f, f.path, kind)
	if errors.Is(err, snapshot.ErrNoObjects) {
		return nil
	}
	return err
}

// everyNamespace is there in every cluster and holds no workload, so a collector lists it only when it lists all namespaces.
const everyNamespace = "kube-public"

// someNamespaces marks the lists that may lack namespaces.
func (r *reading) someNamespaces() {
	for _, kind := range snapshot.NamespacedKinds() {
		if !r.everywhere[kind] || r.failed[kind] {
			r.builder.Incomplete("this "+r.summary.Layout+" may not cover all namespaces", kind)
		}
	}
}

// content reads a file that is kept in memory.
func (r *reading) content(f io.Reader, maxBytes int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(f, maxBytes+1))
	switch {
	case err != nil:
		return nil, err
	case int64(len(data)) > maxBytes:
		return nil, skipError{fmt.Errorf("larger than %d MiB", maxBytes>>20)}
	}
	return data, r.spend(len(data))
}

func (r *reading) spend(size int) error {
	if r.files == maxNodeFiles || r.bytes+size > maxNodeBytes {
		return skipError{errNodeBudget}
	}
	r.files, r.bytes = r.files+1, r.bytes+size
	return nil
}

// holdLog is the rule for a log whose end finish reads.
func holdLog(r *reading, f file) error {
	var end tail
	if _, err := io.Copy(&end, f); err != nil {
		return err
	}
	return r.holdTail(f.path, &end)
}

func (r *reading) holdTail(name string, log *tail) error {
	data, cut := log.lines()
	err := r.spend(len(data))
	if err == nil {
		r.held[name], r.cut[name] = data, cut
	}
	return err
}

// hold is the rule for files that finish reads.
func hold(r *reading, f file) error {
	data, err := r.content(f, snapshot.MaxFileBytes)
	if err == nil {
		r.held[f.path] = data
	}
	return err
}

// heldPaths are those of the held files, sorted.
func (r *reading) heldPaths() []string { return slices.Sorted(maps.Keys(r.held)) }

// addNodeFile puts a file below nodes/NODE.
func (r *reading) addNodeFile(node, name string, data []byte) {
	err := snapshot.ErrPath
	if node != "" && !strings.ContainsAny(node, `/\`) {
		err = r.builder.Add("nodes/"+node+"/"+name, data)
	}
	if err != nil {
		r.warn(name+" of node "+node, err)
		return
	}
	r.nodeFiles++
}

func (r *reading) addLog(node, name string, data []byte, cut bool) {
	before := r.nodeFiles
	if r.addNodeFile(node, name, data); cut && r.nodeFiles > before {
		r.builder.Gap(snapshot.Gap{Path: "nodes/" + node + "/" + name, Reason: snapshot.ReasonTooLarge, Detail: fmt.Sprintf("only the last %d MiB were read", maxLogBytes>>20)})
	}
}

// nodeOfHost is the node with a host's name, where either may lack the domain. It is empty if there is none, or more than one.
func (r *reading) nodeOfHost(host string) string {
	var found []string
	for _, node := range r.builder.NodeNames() {
		switch name := strings.ToLower(host); {
		case node == name:
			return node
		case strings.HasPrefix(node, name+"."), strings.HasPrefix(name, node+"."):
			found = append(found, node)
		}
	}
	if len(found) != 1 {
		return ""
	}
	return found[0]
}

func (r *reading) build() (*snapshot.Snapshot, Summary, error) {
	if more := r.warnings - maxWarnings; more > 0 {
		r.summary.Warnings = append(r.summary.Warnings, fmt.Sprintf("skipped %d more files or parts that could not be used", more))
	}
	if len(r.listed) == 0 && r.nodeFiles == 0 {
		return nil, Summary{}, fmt.Errorf("%w: %s", ErrUnknown, strings.Join(append([]string{"no pods, nodes or node files in this " + r.summary.Layout}, r.summary.Warnings...), "; "))
	}
	for _, folder := range []string{"cluster", "nodes"} {
		r.builder.Gap(snapshot.Gap{Path: folder, Reason: snapshot.ReasonNotCollected, Detail: "not in this " + r.summary.Layout})
	}
	r.manifest.Tool = r.summary.Layout
	s, err := r.builder.Build(r.manifest)
	return s, r.summary, err
}

// tail keeps the last maxLogBytes of what is written to it.
type tail struct {
	data []byte
	cut  bool
}

func (t *tail) Write(p []byte) (int, error) {
	if t.data = append(t.data, p...); len(t.data) > 2*maxLogBytes {
		t.data, t.cut = append(t.data[:0], t.data[len(t.data)-maxLogBytes:]...), true
	}
	return len(p), nil
}

// lines returns whole lines, and whether earlier ones were dropped.
func (t *tail) lines() ([]byte, bool) {
	if !t.cut && len(t.data) <= maxLogBytes {
		return t.data, false
	}
	_, rest, _ := bytes.Cut(t.data[len(t.data)-maxLogBytes:], []byte("\n"))
	return bytes.Clone(rest), true
}
