package dump

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// maxMachineBytes bounds the files of a folder that are searched for a machine. lscpu -e prints less for the largest one.
const maxMachineBytes = 256 << 10

// mayDescribeMachine reports whether a file that holds no objects has a name that people give to a command's output or a configuration.
func mayDescribeMachine(name string) bool {
	hasExtension := slices.Contains([]string{"", ".txt", ".out", ".csv", ".conf"}, path.Ext(name))
	namesCommand := strings.Contains(name, "lscpu") || strings.Contains(name, "numactl")
	isContainerLog := name == "logs.txt"
	return namesCommand || (hasExtension && !isContainerLog)
}

// readMachineFile reads a file of a folder that is wanted only if it describes a machine.
func readMachineFile(r *reading, f file) error {
	if !confidential().MatchString(f.path) {
		if _, found := r.extractMachine(f); found {
			return nil
		}
	}
	r.summary.Files--
	r.summary.Skipped++
	return nil
}

// extractMachine takes the description of a machine out of a small file, and returns the rest. A read error is left to the next reader.
func (r *reading) extractMachine(f file) (rest io.Reader, found bool) {
	start, err := io.ReadAll(io.LimitReader(f, maxMachineBytes))
	if err == nil && len(start) < maxMachineBytes {
		start, found = r.machine.Extract(f.path, start)
	}
	return io.MultiReader(bytes.NewReader(start), f), found
}

// isClusterInfoDump reports whether a text is that dump. What its containers have logged about a machine does not count.
func isClusterInfoDump(data []byte, name string) bool {
	_, summary, _ := readRaw(bytes.NewReader(data), name)
	return summary.Layout == snapshot.ClusterInfoDump
}

// readWithMachine builds a snapshot from a text that describes a machine, and may hold other things too.
func readWithMachine(data []byte, name string, at time.Time) (*snapshot.Snapshot, Summary, error) {
	set := &fileSet{reading: newReading(), texts: &paste{name: name}, at: at}
	set.summary.Layout = snapshot.PastedText
	if err := set.addFile(io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), name); err != nil {
		return nil, Summary{}, err
	}
	return set.finish()
}

// addMachine gives the files of a machine to the input's only node. Without any node, they are a new one that has no pods.
func (r *reading) addMachine() error {
	if !r.machine.Found() {
		return nil
	}
	nodes := slices.Compact(slices.Concat(r.builder.NodeNames(), r.logNodes))
	if len(nodes) > 1 || (len(nodes) == 0 && r.listed["NodePool"]) {
		r.warnSkipped("the files of a machine", errors.New("nothing shows which node they describe"))
		return nil
	}
	files, err := r.machine.NodeFiles()
	if err != nil {
		return err
	}
	r.summary.OnlyMachine = len(r.listed)+r.nodeFiles == 0
	if len(nodes) == 0 {
		nodes = []string{fragment.Unknown}
		_, err = r.builder.AddObjects(strings.NewReader(`{"apiVersion":"v1","kind":"PodList","items":[]}`), "", "Pod")
		r.builder.Incomplete("the files of a machine have no pods of a cluster", "Pod")
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		r.addNodeFile(nodes[0], name, files[name])
	}
	return err
}
