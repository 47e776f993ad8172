package snapshot

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A file of objects is a bundle, and a list within a bundle, in each of the forms that people save.
func TestSavedObjects(t *testing.T) {
	const (
		a = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"a"}}`
		b = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"b"}}`
	)
	inUTF16 := "\xff\xfe"
	for _, c := range a {
		inUTF16 += string([]byte{byte(c), 0})
	}
	for name, c := range map[string]struct{ text, pods string }{
		"a list":                 {`{"apiVersion":"v1","kind":"List","items":[` + a + `,` + b + `]}`, "a b"},
		"the API server's list":  {`{"apiVersion":"v1","kind":"PodList","items":[{"metadata":{"name":"a"}}]}`, "a"},
		"one object":             {a, "a"},
		"an object in each line": {a + "\n" + b + "\n", "a b"},
		"YAML":                   {"apiVersion: v1\nkind: List\nitems:\n- " + a + "\n", "a"},
		"documents":              {a + "\n---\n" + b, "a b"},
		"UTF-16":                 {inUTF16, "a"},
		"byte order mark":        {"\ufeff" + a, "a"},
	} {
		file := filepath.Join(t.TempDir(), "pods.yaml")
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		alone, err := Open(file)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if _, err := alone.File("cluster/events.json"); Reason(err) != ReasonNotCollected {
			t.Errorf("%s: events: %v", name, err)
		}
		within, err := FromFS(mapFS(map[string]string{"cluster/pods.yaml": c.text}))
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range []*Snapshot{alone, within} {
			pods, err := s.Pods()
			var names []string
			for _, pod := range pods {
				names = append(names, pod.Name)
			}
			if err != nil || strings.Join(names, " ") != c.pods {
				t.Errorf("%s: %q, %v", name, names, err)
			}
		}
	}
	for _, text := range []string{"NAME READY\n", `{"kind":"Secret"}`, "\x00\x01"} {
		file := filepath.Join(t.TempDir(), "x")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if s, err := Open(file); err == nil || s != nil {
			t.Errorf("%q is a bundle", text)
		} else if text != `{"kind":"Secret"}` && !errors.Is(err, ErrDamaged) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// What is no list of the resource does not say that there are none.
func TestSavedOfOtherKinds(t *testing.T) {
	for _, text := range []string{
		`{"apiVersion":"v1","kind":"Status","status":"Failure"}`,
		`{"apiVersion":"v1","kind":"Node","metadata":{}}`,
	} {
		s, err := FromFS(mapFS(map[string]string{"cluster/pods.json": text}))
		if err != nil {
			t.Fatal(err)
		}
		if pods, err := s.Pods(); err == nil {
			t.Errorf("%s: %d pods, %v", text, len(pods), err)
		}
	}
}

// The log of a kubelet or a kernel alone is a bundle too, of the node that it names.
func TestSavedLog(t *testing.T) {
	const line = `E1120 09:58:12.345678    4242 run.go:74] "command failed" err="x: y"`
	for text, node := range map[string]string{
		"Nov  2 09:58:12 worker-1 kubelet[4242]: " + line:                 "worker-1",
		"2026-11-20T09:58:12+0000 worker-2 k3s[4242]: " + line:            "worker-2",
		line + "\n" + `I1120 09:58:13.0 4242 a.go:1] "b" node="worker-3"`: "worker-3",
		line: "<unknown>",
		"Nov  2 09:58:12 worker-4 kernel: eth0: link up":                                                     "worker-4",
		"[    0.000000] Linux version 6.12.1":                                                                "<unknown>",
		"grep of a day\n[Mon Nov  2 2026] Memory cgroup out of memory: Killed process 7 (java) total-vm:1kB": "<unknown>",
	} {
		file := filepath.Join(t.TempDir(), "kubelet.log")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := Open(file)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if names := s.NodeNames(); len(names) != 1 || names[0] != node {
			t.Errorf("%s: nodes %q, want %s", text, names, node)
		}
	}
}
