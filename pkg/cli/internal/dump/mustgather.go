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
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

var mustGather = layout{
	name: "must-gather",
	rules: []rule{
		named("cluster-scoped-resources/core/*", 2),
		named("cluster-scoped-resources/core/*/*", 2),
		{pattern: "cluster-scoped-resources/karpenter.sh/nodepools/*.yaml", read: objectsOf("NodePool")},
		{pattern: "cluster-scoped-resources/karpenter.sh/nodeclaims/*.yaml", read: objectsOf("NodeClaim")},
		named("namespaces/*/core/*", 3),
		named("namespaces/*/apps/*", 3),
		named("namespaces/*/batch/*", 3),
		named("namespaces/*/policy/*", 3),
		{pattern: "namespaces/*/pods/*/*.yaml", wants: func(parts []string) bool { return stem(parts[4]) == parts[3] }, read: objectsOf("Pod")},
		{pattern: "host_service_logs/*/kubelet_service.log", read: readJournals},
		{pattern: "nodes/*/sysinfo.tgz", read: readSysinfo},
		{pattern: "nodes/*/dmesg", read: readDmesg, common: true},
		{pattern: "nodes/*/lscpu", read: nodeFile("lscpu.txt"), common: true},
		{pattern: "nodes/*/podresources.json", read: nodeFile("podresources.json"), common: true},
		{pattern: "nodes/*/*_logs_kubelet.gz", read: readNodeJournal},
		{pattern: "timestamp", read: hold, common: true},
	},
	finish: finishMustGather,
	nested: true,
}

// journalPrefix marks the held kubelet logs, which are followed by their host's name.
const journalPrefix = "/journal/"

func finishMustGather(r *reading) {
	r.someNamespaces()
	hasLog := map[string]bool{} // a control plane node has its kubelet log in two places
	for _, name := range r.heldPaths() {
		if host, ok := strings.CutPrefix(name, journalPrefix); ok {
			switch node := r.nodeOfHost(host); {
			case node == "":
				r.warn("the kubelet log of host "+host, errors.New("no node has that name"))
			case !hasLog[node]:
				hasLog[node] = true
				r.addLog(node, "kubelet.log", r.held[name], r.cut[name])
			}
		} else if path.Base(name) == "timestamp" {
			r.takenAt(lastTimestamp(r.held[name]), "its timestamp file")
		}
	}
}

// lastTimestamp is the latest of lines such as "2021-09-13 17:34:43.222134208 +0200 CEST m=+214.3".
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

var journalHost = regexp.MustCompile(`^[A-Z][a-z]{2} [ 0-9]{2} [0-9:.]{8,18} ([A-Za-z0-9.-]{1,253}) `)

// readJournals splits a file that holds the journals of several hosts.
func readJournals(r *reading, f file) error {
	logs := map[string]*tail{}
	var log *tail // that of the last line that named its host
	in := bufio.NewReaderSize(f, 64<<10)
	for whole := true; ; {
		line, err := in.ReadSlice('\n')
		if m := journalHost.FindSubmatch(line); whole && m != nil {
			if log = logs[string(m[1])]; log == nil {
				if len(logs)+len(r.cut) >= maxLogHosts {
					return skipError{fmt.Errorf("more than %d hosts", maxLogHosts)}
				}
				log = &tail{}
				logs[string(m[1])] = log
			}
		}
		if log != nil && !bytes.HasPrefix(line, []byte("-- ")) {
			_, _ = log.Write(line)
		}
		if whole = err == nil; err == io.EOF {
			break
		} else if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
	for _, host := range slices.Sorted(maps.Keys(logs)) {
		if err := r.holdTail(journalPrefix+host, logs[host]); err != nil {
			return err
		}
	}
	return nil
}

// readNodeJournal reads the compressed kubelet log in a node's own folder.
func readNodeJournal(r *reading, f file) error {
	name := journalPrefix + f.parts[1]
	if _, held := r.held[name]; !held && len(r.cut) >= maxLogHosts {
		return skipError{fmt.Errorf("more than %d hosts", maxLogHosts)}
	}
	in, err := gzip.NewReader(f)
	if err != nil {
		return skipError{damaged(err)}
	}
	var end tail
	if _, err := io.Copy(&end, &metered{r: in, left: maxJournalBytes}); errors.Is(err, errTooManyBytes) {
		return skipError{fmt.Errorf("more than %d MiB when unpacked", maxJournalBytes>>20)}
	} else if err != nil { // without its end the log would describe an earlier state
		return skipError{damaged(err)}
	}
	if len(end.data) == 0 {
		return skipError{errors.New("it is empty")}
	}
	return r.holdTail(name, &end)
}

func readDmesg(r *reading, f file) error {
	var end tail
	if _, err := io.Copy(&end, f); err != nil {
		return err
	}
	data, cut := end.lines()
	err := r.spend(len(data))
	if err == nil {
		r.addLog(f.parts[1], "kernel.log", data, cut)
	}
	return err
}

// nodeFile is the rule for a file in a node's folder that has this name in a bundle.
func nodeFile(name string) func(*reading, file) error {
	return func(r *reading, f file) error {
		data, err := r.content(f, snapshot.MaxFileBytes)
		if err == nil {
			r.addNodeFile(f.parts[1], name, data)
		}
		return err
	}
}

// readSysinfo takes a node's sys/ and proc/ whole or not at all: a part would be another machine.
func readSysinfo(r *reading, f file) error {
	const maxBytes = 64 << 20
	files := map[string][]byte{}
	if r.sysinfos++; r.sysinfos > maxSysinfos {
		return skipError{errNodeBudget}
	}
	err := walkTar(tarGzip, f, maxBytes, func(e entry) error {
		if e.err != nil || !isNodeFile(e.path) {
			return nil
		}
		in, _ := e.open()
		data, err := r.content(in, maxBytes)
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
