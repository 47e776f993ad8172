package render

import (
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// findingSubject names what a finding is about, escaped, as far as the heading
// of its report has not named it.
func findingSubject(s report.Subject, r report.Report) string {
	kind := lower(s.Kind)
	subject := kind + " " + qualified(s.Namespace, s.Name)
	if kind == kindNoun(r) && s.Namespace == r.Metadata.Namespace && s.Name == r.Metadata.Name {
		subject = kind
		if s.Container != "" {
			subject = ""
		}
	}
	if s.Container != "" {
		subject += " container " + Escape(s.Container)
	}
	return strings.TrimSpace(subject)
}

// exhibit is a piece of evidence, escaped but for what it means.
type exhibit struct {
	field, value, origin, means string
}

// gap is the space between two columns.
const gap = 2

// fits tells whether a line of that many cells can be shown.
func (p *page) fits(cells int) bool { return p.style.Width <= 0 || cells <= p.style.Width }

// fieldName gives the field of evidence, escaped; a file of one value is its
// own field.
func fieldName(e report.Evidence) string {
	if e.Field == "" && strings.HasPrefix(e.Source, nodePrefix) {
		return trimRight(Escape(fileName(e.Source)))
	}
	return trimRight(Escape(e.Field))
}

// fileName gives the last element of a source, without its sample.
func fileName(source string) string {
	file, _, _ := strings.Cut(source[strings.LastIndexByte(source, '/')+1:], "@")
	return file
}

// shown gives a value escaped, with quotes where blanks at an end would not show.
func shown(value string) string {
	switch {
	case value == "":
		return "(empty)"
	case strings.TrimSpace(value) != value:
		return `"` + Escape(value) + `"`
	}
	return Escape(value)
}

// clock gives the time of day, with the date where it is not that of the report.
func clock(at, observed metav1.Time) string {
	full := rfc3339(at)
	date, time, _ := strings.Cut(full, "T")
	if !observed.IsZero() && strings.HasPrefix(rfc3339(observed), date+"T") {
		return time
	}
	return full
}

// byteRemark gives the usual unit of a value that the kernel writes in bytes.
func byteRemark(e report.Evidence) string {
	if !inBytes(fileName(e.Source), e.Field) {
		return ""
	}
	n, err := strconv.ParseUint(e.Value, 10, 64)
	if err != nil || n < 1024 {
		return ""
	}
	return " (" + byteSize(n) + ")"
}

// inBytes knows the files and fields of a cgroup that hold bytes (kernel,
// Documentation/admin-guide/cgroup-v2.rst).
func inBytes(file, field string) bool {
	switch file {
	case "memory.current", "memory.peak", "memory.max", "memory.high", "memory.low", "memory.min",
		"memory.swap.current", "memory.swap.peak", "memory.swap.max", "memory.swap.high":
		return true
	case "memory.stat", "kernel:log": // the log of an OOM kill quotes that file
		switch field {
		case "anon", "file", "kernel", "kernel_stack", "pagetables", "sec_pagetables", "percpu", "sock", "vmalloc", "shmem",
			"file_mapped", "file_dirty", "file_writeback", "swapcached", "inactive_anon", "active_anon", "inactive_file",
			"active_file", "unevictable", "slab_reclaimable", "slab_unreclaimable", "slab":
			return true
		}
	}
	return false
}
