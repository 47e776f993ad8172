package dump

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

var mustGather = layout{
	name: "must-gather",
	rules: []rule{
		kindFromPathRule("cluster-scoped-resources/core/*", 2),
		kindFromPathRule("cluster-scoped-resources/core/*/*", 2),
		{pattern: "cluster-scoped-resources/karpenter.sh/nodepools/*.yaml", read: readObjectsOfKind("NodePool")},
		{pattern: "cluster-scoped-resources/karpenter.sh/nodeclaims/*.yaml", read: readObjectsOfKind("NodeClaim")},
		kindFromPathRule("namespaces/*/core/*", 3),
		kindFromPathRule("namespaces/*/apps/*", 3),
		kindFromPathRule("namespaces/*/batch/*", 3),
		kindFromPathRule("namespaces/*/policy/*", 3),
		{pattern: "namespaces/*/pods/*/*.yaml", wants: func(parts []string) bool { return trimObjectExt(parts[4]) == parts[3] }, read: readObjectsOfKind("Pod")},
		{pattern: "host_service_logs/*/kubelet_service.log", read: readJournals},
		{pattern: "nodes/*/sysinfo.tgz", read: readSysinfo},
		{pattern: "nodes/*/dmesg", read: readDmesg, common: true},
		{pattern: "nodes/*/lscpu", read: readAsNodeFile("lscpu.txt"), common: true},
		{pattern: "nodes/*/podresources.json", read: readAsNodeFile("podresources.json"), common: true},
		{pattern: "nodes/*/*_logs_kubelet.gz", read: readNodeJournal},
		{pattern: "timestamp", read: bufferFile, common: true},
	},
	finish: finishMustGather,
	nested: true,
}

// journalPrefix starts the key of a buffered kubelet log. The rest of the key is the host's name.
const journalPrefix = "/journal/"

// finishMustGather runs after all files of a must-gather are read. It assigns the buffered kubelet logs to their nodes, sets the
// capture time, and marks the lists that may lack namespaces.
func finishMustGather(r *reading) {
	r.markPartialLists()
	hasLog := map[string]bool{} // a control plane node has its kubelet log in two places
	for _, name := range r.bufferedPaths() {
		if host, ok := strings.CutPrefix(name, journalPrefix); ok {
			switch node := r.nodeOfHost(host); {
			case node == "":
				r.warnSkipped("the kubelet log of host "+host, errors.New("no node has that name"))
			case !hasLog[node]:
				hasLog[node] = true
				r.addLog(node, "kubelet.log", r.buffered[name], r.truncated[name])
			}
		} else if path.Base(name) == "timestamp" {
			r.updateCaptureTime(lastTimestamp(r.buffered[name]), "its timestamp file")
		}
	}
}

// lastTimestamp returns the latest time in a must-gather's timestamp file, whose lines look like
// "2021-09-13 17:34:43.222134208 +0200 CEST m=+214.3".
func lastTimestamp(data []byte) time.Time {
	var last time.Time
	for line := range strings.Lines(string(data)) {
		if f := strings.Fields(line); len(f) >= 3 {
			if at, err := time.Parse("2006-01-02 15:04:05 -0700", strings.Join(f[:3], " ")); err == nil && at.After(last) {
				last = at
			}
		}
	}
	return last
}

var journalHost = lazyregexp.New(`^[A-Z][a-z]{2} [ 0-9]{2} [0-9:.]{8,18} ([A-Za-z0-9.-]{1,253}) `)

// readJournals splits a kubelet journal that mixes several hosts by host name, and buffers the end of each host's log.
func readJournals(r *reading, f file) error {
	logs := map[string]*tail{}
	var log *tail // the log of the most recently named host
	in := bufio.NewReaderSize(f, 64<<10)
	atLineStart := true // false within a line that is longer than the buffer
	for {
		line, err := in.ReadSlice('\n')
		if m := journalHost().FindSubmatch(line); atLineStart && m != nil {
			log = logs[string(m[1])]
			if log == nil {
				if len(logs)+len(r.truncated) >= maxLogHosts { // r.truncated has an entry for each log that is already buffered
					return skipError{fmt.Errorf("more than %d hosts", maxLogHosts)}
				}
				log = &tail{}
				logs[string(m[1])] = log
			}
		}
		if log != nil && !bytes.HasPrefix(line, []byte("-- ")) { // journalctl's own remarks, such as "-- Reboot --"
			_, _ = log.Write(line)
		}
		atLineStart = err == nil
		if err == io.EOF {
			break
		} else if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
	for _, host := range slices.Sorted(maps.Keys(logs)) {
		if err := r.bufferTail(journalPrefix+host, logs[host]); err != nil {
			return err
		}
	}
	return nil
}

// readNodeJournal decompresses the kubelet log in a node's folder of a must-gather, and buffers its end.
func readNodeJournal(r *reading, f file) error {
	name := journalPrefix + f.parts[1]
	if _, held := r.buffered[name]; !held && len(r.truncated) >= maxLogHosts { // r.truncated has an entry for each buffered log
		return skipError{fmt.Errorf("more than %d hosts", maxLogHosts)}
	}
	in, err := gzip.NewReader(f)
	if err != nil {
		return skipError{wrapArchiveError(err)}
	}
	var end tail
	if _, err := io.Copy(&end, &limitedReader{r: in, left: maxJournalBytes}); errors.Is(err, errTooManyBytes) {
		return skipError{fmt.Errorf("more than %d MiB when unpacked", maxJournalBytes>>20)}
	} else if err != nil { // without its end the log would describe an earlier state
		return skipError{wrapArchiveError(err)}
	}
	if len(end.data) == 0 {
		return skipError{errors.New("it is empty")}
	}
	return r.bufferTail(name, &end)
}

// readDmesg adds the end of a node's dmesg output to the snapshot as its kernel log.
func readDmesg(r *reading, f file) error {
	var end tail
	if _, err := io.Copy(&end, f); err != nil {
		return err
	}
	data, cut := end.lines()
	err := r.reserveMemory(len(data))
	if err == nil {
		r.addLog(f.parts[1], "kernel.log", data, cut)
	}
	return err
}

// readAsNodeFile returns a read function that stores a file of a must-gather's nodes/NODE folder under the given name for that node.
func readAsNodeFile(name string) func(*reading, file) error {
	return func(r *reading, f file) error {
		data, err := r.readIntoMemory(f, snapshot.MaxFileBytes)
		if err == nil {
			r.addNodeFile(f.parts[1], name, data)
		}
		return err
	}
}

// readSysinfo adds a node's sys/ and proc/ files from its sysinfo.tgz. It adds all or none of them, because a subset would
// misrepresent the hardware.
func readSysinfo(r *reading, f file) error {
	const maxBytes = 64 << 20
	files := map[string][]byte{}
	r.sysinfos++
	if r.sysinfos > maxSysinfos {
		return skipError{errNodeBudget}
	}
	err := walkTar(tarGzip, f, maxBytes, func(e entry) error {
		if e.err != nil || !isNodeFile(e.path) {
			return nil
		}
		in, _ := e.open()
		data, err := r.readIntoMemory(in, maxBytes)
		files[e.path] = data
		return err
	})
	if err != nil {
		return skipError{err}
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		r.addNodeFile(f.parts[1], "root/"+name, files[name])
	}
	return nil
}
