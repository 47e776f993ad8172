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

	"github.com/noderes/kubectl-noderes/pkg/input/machinefile"
	"github.com/noderes/kubectl-noderes/pkg/input/nodefile"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// reading holds the state of building a snapshot from one input.
type reading struct {
	builder  *snapshot.Builder
	manifest snapshot.Manifest
	summary  Summary
	layout   *layout
	root     string
	// machine has the description of a machine, and logNodes are the nodes of pasted logs.
	machine  machinefile.Files
	logNodes []string
	// pasted has the cgroup files and checkpoints of the named files. folderCheckpoint is a file of a folder with one, which is not read.
	pasted           nodefile.Files
	folderCheckpoint string
	// otherTexts counts the files that can only describe a machine, and postponed has those that were not searched yet.
	otherTexts int
	postponed  []folderText
	// repo is the folder of saved files that is being read.
	repo   *repository
	unread []report.UnreadFile
	// dropped are those of them without which no gate may pass.
	dropped []snapshot.FailedRead
	// unreadReleases counts the first of those, which have a HelmRelease.
	unreadReleases int
	// next is the command for the first text that was not understood.
	next string

	// buffered has, by path, the files that can only be processed after all other files are read.
	buffered  map[string][]byte
	truncated map[string]bool // held logs that lack their beginning
	// listed are the kinds that the input has a list or an object of.
	listed map[string]bool
	// allNamespaces has the kinds that were listed in all namespaces, and failed has those for which the collector recorded an error.
	allNamespaces, failed map[string]bool
	// perNamespace says that saved pods were listed namespace by namespace, as kubectl cluster-info dump does.
	perNamespace bool

	files, bytes int // of nodes, held or added
	nodeFiles    int
	sysinfos     int
	warnings     int
}

// newReading returns the empty state for importing one dump.
func newReading() *reading {
	return &reading{
		builder: snapshot.NewBuilder(), buffered: map[string][]byte{}, truncated: map[string]bool{},
		listed: map[string]bool{}, allNamespaces: map[string]bool{}, failed: map[string]bool{},
	}
}

// warnSkipped records a warning that the named part of the input was skipped. Beyond maxWarnings, warnings are only counted.
func (r *reading) warnSkipped(name string, err error) {
	r.warnings++
	if r.warnings <= maxWarnings {
		r.summary.Warnings = append(r.summary.Warnings, fmt.Sprintf("skipped %.200s: %.300s", name, err))
	}
}

// updateCaptureTime sets the snapshot's capture time if at is later than the current value. source says where the time was found.
func (r *reading) updateCaptureTime(at time.Time, source string) {
	if at.After(r.manifest.CapturedAt) {
		r.manifest.CapturedAt = at.UTC().Truncate(time.Second)
		r.summary.TimeFrom = source
	}
}

// readObjectsOfKind returns a read function for files that contain objects of the given kind.
func readObjectsOfKind(kind string) func(*reading, file) error {
	return func(r *reading, f file) error { return r.addObjectList(f, kind) }
}

// addObjectList adds the objects in a file that should list the given kind. If the file is unreadable or invalid, that is recorded as
// a gap in the kind's list.
func (r *reading) addObjectList(f file, kind string) error {
	r.listed[kind] = true
	if failingReader, ok := f.Reader.(failingReader); ok {
		f.Reader = strings.NewReader("")
		f.path = fmt.Sprintf("%s (%v)", f.path, failingReader.err)
	}
	_, err := r.builder.AddObjects(f, f.path, kind)
	if errors.Is(err, snapshot.ErrNoObjects) {
		return nil
	}
	return err
}

// allNamespacesMarker exists in every cluster and holds no workload, so a collector lists it only when it lists all namespaces.
const allNamespacesMarker = "kube-public"

// markPartialLists marks the list of each namespaced kind as incomplete, unless it was collected from all namespaces without an error.
func (r *reading) markPartialLists() {
	for _, kind := range snapshot.NamespacedKinds() {
		if !r.allNamespaces[kind] || r.failed[kind] {
			r.builder.Incomplete("this "+r.summary.Layout+" may not cover all namespaces", kind)
		}
	}
}

// readIntoMemory reads a file of at most maxBytes, and counts it against the limits on files held in memory.
func (r *reading) readIntoMemory(reader io.Reader, maxBytes int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(reader, maxBytes+1))
	switch {
	case err != nil:
		return nil, err
	case int64(len(data)) > maxBytes:
		return nil, skipError{fmt.Errorf("larger than %d MiB", maxBytes>>20)}
	}
	return data, r.reserveMemory(len(data))
}

// reserveMemory counts a file of this size against the limits on files held in memory. It returns a skipError if they would be exceeded.
func (r *reading) reserveMemory(size int) error {
	if r.files == maxNodeFiles || r.bytes+size > maxNodeBytes {
		return skipError{errNodeBudget}
	}
	r.files++
	r.bytes += size
	return nil
}

// bufferLog keeps the end of a log in memory, for the layout's finish function to process.
func bufferLog(r *reading, f file) error {
	var end tail
	if _, err := io.Copy(&end, f); err != nil {
		return err
	}
	return r.bufferTail(f.path, &end)
}

// bufferTail stores the end of a log under name, for the layout's finish function, and records whether the log was truncated.
func (r *reading) bufferTail(name string, log *tail) error {
	data, cut := log.lines()
	err := r.reserveMemory(len(data))
	if err == nil {
		r.buffered[name] = data
		r.truncated[name] = cut
	}
	return err
}

// bufferFile keeps a file in memory, for the layout's finish function to process.
func bufferFile(r *reading, f file) error {
	data, err := r.readIntoMemory(f, snapshot.MaxFileBytes)
	if err == nil {
		r.buffered[f.path] = data
	}
	return err
}

// bufferedPaths returns the sorted paths of the buffered files.
func (r *reading) bufferedPaths() []string { return slices.Sorted(maps.Keys(r.buffered)) }

// addNodeFile adds a file to the snapshot as nodes/NODE/NAME. A failure, such as an invalid node name, becomes a warning.
func (r *reading) addNodeFile(node, name string, data []byte) {
	err := snapshot.ErrPath
	if node != "" && !strings.ContainsAny(node, `/\`) {
		err = r.builder.Add("nodes/"+node+"/"+name, data)
	}
	if err != nil {
		r.warnSkipped(name+" of node "+node, err)
		return
	}
	r.nodeFiles++
}

// addLog adds a node's log to the snapshot. If truncated is set, it also records that the beginning of the log is missing.
func (r *reading) addLog(node, name string, data []byte, truncated bool) {
	before := r.nodeFiles
	r.addNodeFile(node, name, data)
	if truncated && r.nodeFiles > before {
		r.builder.Gap(snapshot.Gap{Path: "nodes/" + node + "/" + name, Reason: snapshot.ReasonTooLarge, Detail: fmt.Sprintf("only the last %d MiB were read", maxLogBytes>>20)})
	}
}

// nodeOfHost returns the name of the node that matches a host name. Either name may lack the domain.
// It returns "" if no node or more than one node matches.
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

// build returns the finished snapshot and a summary of what was read. It fails if the input had no objects and no node files.
func (r *reading) build() (*snapshot.Snapshot, Summary, error) {
	if onlyManifests := r.hasWorkloads() && !r.builder.HasCluster() && !r.listed["Event"]; !onlyManifests {
		searchTexts(&r.machine, r.postponed)
		r.postponed = nil
	}
	if err := r.storeUnread(); err != nil {
		return nil, Summary{}, err
	}
	if more := r.warnings - maxWarnings; more > 0 {
		r.summary.Warnings = append(r.summary.Warnings, fmt.Sprintf("skipped %d more files or parts that could not be used", more))
	}
	if len(r.listed) == 0 && r.nodeFiles == 0 && !r.hasOnlyMachine() && r.summary.cgroup == nil {
		return nil, Summary{}, r.errNothingRead()
	}
	r.summary.OnlyManifests = r.layout == &savedFiles && !r.builder.HasCluster() && !r.listed["Event"] && r.nodeFiles == 0
	for _, folder := range []string{"cluster", "nodes"} {
		r.builder.Gap(snapshot.Gap{Path: folder, Reason: snapshot.ReasonNotCollected, Detail: "not in this " + r.summary.Layout})
	}
	r.manifest.Tool = r.summary.Layout
	s, err := r.builder.Build(r.manifest)
	if err == nil && r.hasMachine() {
		s, err = r.addMachine(s)
	} else if len(r.postponed) > 0 {
		r.summary.machine = r.newMachine(s)
	}
	return s, r.summary, err
}

// tail keeps the last maxLogBytes of what is written to it.
type tail struct {
	data []byte
	cut  bool
}

func (t *tail) Write(p []byte) (int, error) {
	t.data = append(t.data, p...)
	if len(t.data) > 2*maxLogBytes {
		t.data = append(t.data[:0], t.data[len(t.data)-maxLogBytes:]...)
		t.cut = true
	}
	return len(p), nil
}

// lines returns the last maxLogBytes written, starting at a line boundary, and reports whether earlier data was dropped.
func (t *tail) lines() ([]byte, bool) {
	if !t.cut && len(t.data) <= maxLogBytes {
		return t.data, false
	}
	_, rest, _ := bytes.Cut(t.data[len(t.data)-maxLogBytes:], []byte("\n"))
	return bytes.Clone(rest), true
}
