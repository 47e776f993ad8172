// Package reader reads the files of a node with a shell script, and takes apart
// the stream that the script writes. Who runs the script where is not its
// business; that the stream comes from a stranger is.
package reader

import (
	_ "embed"
	"fmt"
	"strings"
	"time"
)

//go:embed reader.sh
var script string

// MaxSample bounds the time between two samples.
const MaxSample = 4 * time.Minute

// Options say what the script reads.
type Options struct {
	// Root is where the node's file system is mounted, "" for /.
	Root string
	// Sample is the time between two samples, in whole seconds; 0 takes one sample.
	Sample time.Duration
	// OnlyIfRunning drops the second sample unless the node has the cgroup of a container of Pods.
	OnlyIfRunning bool
	// Within is how long the reading may take, 0 for as long as it does: the second
	// sample is taken earlier if need be.
	Within time.Duration
	// SkipPod is the UID of the pod whose cgroup is left out.
	SkipPod string
	// KubeletDir is the kubelet's root directory, "" for the usual one.
	KubeletDir string
	Scope      Scope
	// Devices adds the device manager's checkpoint and the NUMA nodes of PCI devices.
	Devices bool
	// Pods are the UIDs of the pods that are reported on.
	Pods []string
	// Programs says whose threads and command lines are read.
	Programs Programs
	// Records allows [Samples.Record] in the scope [Table].
	Records bool
	// Mark is a number that nobody on the node can know: it tells what the script
	// writes from what is in the files.
	Mark uint32
}

// Command runs a shell that reads the script from its standard input.
func (o Options) Command() []string { return []string{"sh", "-s", "--", o.Root} }

// Script is the POSIX-shell script, with what it is to read.
func (o Options) Script() string {
	names := o.filesToRead()
	last := 0
	if o.Sample > 0 {
		last = 1
	}
	var b strings.Builder
	set := func(name string, value any) { fmt.Fprintf(&b, "%s='%v'\n", name, value) }
	set("mark", o.mark())
	set("most", maxFileBytes+1)
	set("most_errors", maxErrors)
	set("pause", int(o.Sample/time.Second))
	set("within", int(o.Within/time.Second))
	set("last", last)
	set("only_if_running", map[bool]string{true: "1"}[o.OnlyIfRunning])
	set("skip", lastPart(o.SkipPod))
	set("pods", request(o.Pods))
	set("checkpoint", names.checkpoint)
	set("levels", names.levels)
	set("asked", map[bool]string{true: "1"}[o.Scope.isOnRequest()])
	set("services", map[bool]string{true: "1"}[o.Scope == NodeTree])
	set("only_pinned", map[bool]string{true: "1"}[o.Scope == Pods])
	set("skip_units", map[bool]string{true: "1"}[o.Scope == Pods || o.Scope == Node])
	set("sample_processes", map[bool]string{true: "1"}[o.Scope.isOnRequest() && len(names.process) > 0])
	set("later", map[bool]string{true: "later"}[len(names.otherPodsOnce) > 0])
	for _, f := range names.fileLists() {
		// A name is a pattern of the shell, which it replaces by what is there.
		fmt.Fprintf(&b, "%s() { :", f.name)
		if len(f.files) > 0 {
			fmt.Fprintf(&b, `; names "$1"/%s`, strings.Join(f.files, ` "$1"/`))
		}
		b.WriteString("; }\n")
	}
	if o.Scope == Table {
		b.WriteString(recordScript())
	}
	return b.String() + o.programScript() + script
}

// mark is a path that leads to / on ways of which there are as many as numbers: each
// bit is a step that leads nowhere.
func (o Options) mark() string {
	var b strings.Builder
	for bit := range 32 {
		b.WriteString("/")
		if o.Mark>>bit&1 == 1 {
			b.WriteString(".")
		}
	}
	return b.String()
}

// lastPart is what of a UID is the same in all names of cgroups; "" for what is none.
func lastPart(uid string) string {
	uid = uid[strings.LastIndexByte(uid, '-')+1:]
	if strings.Trim(uid, "0123456789abcdefABCDEF") != "" {
		return ""
	}
	return uid
}

// request is the UIDs as the script knows them.
func request(pods []string) string {
	var parts []string
	for _, uid := range pods {
		if part := lastPart(uid); part != "" {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, " ")
}
