package reader

import (
	_ "embed"
	"fmt"
	"strings"
)

//go:embed record.sh
var recordFunctions string

// recordedCgroupFiles are the files of each cgroup in a sample of [Samples.Record].
var recordedCgroupFiles = []string{"cpu.max", "cpu.stat", "memory.current", "memory.events", "memory.max", "memory.peak", "memory.stat", "pids.current"}

// recordScript returns record.sh, preceded by the list of cgroup files that it reads.
func recordScript() string {
	return fmt.Sprintf("recorded='%s'\n", strings.Join(recordedCgroupFiles, "\n")) + recordFunctions
}

// recordedFiles returns the patterns of the /proc files that the node script may send for [Samples.Record].
func (p Programs) recordedFiles() []string {
	files := []string{"proc/[0-9]*/cgroup", "proc/[0-9]*/status"}
	if p.CommandLines {
		files = append(files, commandLines)
	}
	return files
}

// Detail selects what a sample of [Samples.Record] reads in addition to the cgroups that the script has already located.
type Detail struct {
	// Locate searches the node for the pods' cgroups. It is needed whenever the pods change.
	Locate bool
	// Find searches the node for the pods' processes, and reads their command lines if [Programs.CommandLines] is set.
	Find bool
	// Status reads the processes that were found last.
	Status bool
}

// Record takes a quick sample of the cgroups of the pods with the given UIDs. Its timestamps have only the node's uptime.
// After an error, no more samples can be taken.
func (s *Samples) Record(podUIDs []string, d Detail) (Reading, error) {
	uids := strings.ReplaceAll(request(podUIDs), " ", "|")
	line := "record"
	if d.Locate {
		line += " locate"
	}
	if d.Find && uids != "" { // an empty pattern would match every pod
		line += " find"
	}
	if d.Status || d.Find {
		line += " status"
	}
	return s.answer(line + ":" + uids)
}
