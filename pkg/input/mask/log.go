package mask

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Log masks each line of a log, and reduces the kernel's command line in it.
func Log(data []byte) []byte {
	out := make([]byte, 0, len(data))
	for line := range bytes.Lines(data) {
		out = appendLine(out, line)
	}
	return out
}

// appendLine masks one log line and appends it to out.
func appendLine(out, line []byte) []byte {
	text := string(bytes.TrimRight(line, "\r\n"))
	end := line[len(text):]
	if before, parameters, ok := strings.Cut(text, "ommand line: "); ok { // the kernel logs "Command line" and "Kernel command line"
		text = before + "ommand line: " + KernelParameters(parameters)
	}
	text = maskLabelled(Text(text))
	if start := strings.Index(text, " output="); start >= 0 { // the kubelet logs a probe's output
		text = maskHex(text, start)
	}
	if masked := maskRandom(text); masked != text {
		head := journalHead().FindString(text) // a host's name can look random, and identifies the log's node
		text = head + maskRandom(text[len(head):])
	}
	return append(append(out, text...), end...)
}

var journalHead = lazyregexp.New(`^.{0,60}?[0-9]{2}:[0-9]{2}\S* (?:[A-Z]{3,5} )?\S+ \S+: `)

// LogReader is [Log] for a stream. A line of more than 64 KiB is masked in parts.
func LogReader(r io.Reader) io.Reader { return &logReader{in: bufio.NewReaderSize(r, 64<<10)} }

type logReader struct {
	in           *bufio.Reader
	line, unread []byte
	err          error
}

func (r *logReader) Read(p []byte) (n int, err error) {
	for n < len(p) {
		if len(r.unread) == 0 {
			if r.err != nil {
				return n, r.err
			}
			line, err := r.in.ReadSlice('\n')
			if !errors.Is(err, bufio.ErrBufferFull) {
				r.err = err
			}
			r.line = appendLine(r.line[:0], line)
			r.unread = r.line
		}
		copied := copy(p[n:], r.unread)
		n += copied
		r.unread = r.unread[copied:]
	}
	return n, nil
}

// KernelParameters reduces a kernel command line to its parameters about CPUs, cgroups and memory. Others may hold a join token or the URL
// of a machine's configuration.
func KernelParameters(line string) string {
	return strings.Join(slices.DeleteFunc(strings.Fields(line), func(word string) bool { return !kernelParameter().MatchString(word) }), " ")
}

var kernelParameter = lazyregexp.New(`^(isolcpus|nohz_full|rcu_nocbs|nosmt|maxcpus|numa|psi|swapaccount|cgroup[\w.]*|systemd\.unified_cgroup_hierarchy|\w*hugepage\w*)(=[\w,:/-]*)?$`)
