package termination

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestLastWords(t *testing.T) {
	for _, c := range []struct{ said, want string }{
		{"java.lang.OutOfMemoryError: Metaspace", "JVMMetaspaceFull"},
		{"failed to create fsnotify watcher: too many open files", "InotifyInstanceLimit"},
		{"/entrypoint.sh: line 12:    17 Killed                  python train.py", "ChildKilled"},
		{"read /etc/x: resource temporarily unavailable", ""},
		{"3 jobs killed, 137 left", ""},
		{"no such table: users", ""},
	} {
		match, line, ok := exhaustedInMessage(&corev1.ContainerStateTerminated{ExitCode: 1, Reason: "Error", Message: "starting\n" + c.said + "\n"})
		if ok != (c.want != "") || string(match.Reason) != c.want || (ok && line != c.said) {
			t.Errorf("%q: %q, want %q", c.said, match.Reason, c.want)
		}
	}
}
