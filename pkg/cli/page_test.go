package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/pkg/render/page"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/cases"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

func outputOf(t *testing.T, args ...string) string {
	t.Helper()
	out, _ := run(t, ExitReport, args...)
	return out
}

// TestSweepPageOpensAgain asks pages what they were made from: the same report, and the same page.
func TestSweepPageOpensAgain(t *testing.T) {
	for _, question := range [][]string{
		{"explain", "pod", "oom", "-n", "shop", "--from", "demo"},
		{"explain", "pods", "-A", "--max-pods", "3", "--from", "demo/numa4"},
		{"placement", "--from", cases.Path(t, "recordings/smt2-k612/bundle")},
		{"budgets", "np-ceil", "--from", "demo/karpenter", "--timezone", "Asia/Seoul"},
		{"whatif", "pod/frac", "-n", "shop", "--node", "smt2", "--from", "demo"},
	} {
		t.Run(strings.Join(question[:2], " "), func(t *testing.T) {
			text := outputOf(t, append(question, "-o", "html")...)
			file := filepath.Join(t.TempDir(), "report.html")
			if err := os.WriteFile(file, []byte(strings.ReplaceAll(text, "\n", "\r\n")), 0o600); err != nil {
				t.Fatal(err)
			}
			again := append([]string{}, question...)
			for i := range again {
				if again[i] == "--from" {
					again[i+1] = file
				}
			}
			got := outputOf(t, append(again, "-o", "json")...)
			want := outputOf(t, append(question, "-o", "json")...)
			if got != want {
				t.Errorf("another report; first difference:\n%s", firstDifference(want, got))
			}
			if got := outputOf(t, append(again, "-o", "html")...); got != text {
				t.Errorf("another page; first difference:\n%.300s", firstDifference(text, got))
			}
		})
	}
}

// TestPageOfClusterIsThatOfItsBundle compares a live run with what its own page tells.
func TestPageOfClusterIsThatOfItsBundle(t *testing.T) {
	config := liveCluster(t, nil)
	live := outputOf(t, "explain", "pod", "web-0", "-o", "HTML", "--kubeconfig", config, "--access=api")
	file := filepath.Join(t.TempDir(), "report.html")
	if err := os.WriteFile(file, []byte(live), 0o600); err != nil {
		t.Fatal(err)
	}
	if again := outputOf(t, append([]string{"explain", "pod", "web-0", "-o", "html"}, asLive(file, config)...)...); again != live {
		t.Errorf("another page; first difference:\n%.300s", firstDifference(live, again))
	}
}

func TestPageIsNotForTerminals(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		prerequisite.Missing(t, "no terminal can be opened: %v", err)
	}
	defer terminal.Close()
	for _, question := range [][]string{{"explain", "pod", "oom"}, {"whatif", "pod/frac", "-n", "shop", "--node", "smt2"}} {
		var errOut strings.Builder
		code := Main(t.Context(), append(question, "--from", "demo", "-o", "html"), genericiooptions.IOStreams{In: strings.NewReader(""), Out: terminal, ErrOut: &errOut})
		if code != ExitError || !strings.Contains(errOut.String(), "-o html > report.html") {
			t.Errorf("%v: status %d: %s", question, code, errOut.String())
		}
	}
}

func TestArchiveBuffer(t *testing.T) {
	b := archiveBuffer{limit: 5}
	for _, text := range []string{"abc", "de", "f", "g"} {
		if n, err := b.Write([]byte(text)); n != len(text) || err != nil {
			t.Error(n, err)
		}
		if want := b.size <= 5; want != (b.kept.Len() == int(b.size)) || (!want && b.kept.Len() > 0) {
			t.Errorf("%d bytes written, %d kept", b.size, b.kept.Len())
		}
	}
	if page.MostBundle*4/3 > 7_000_000 {
		t.Error("a page with the largest bundle has more than the 7 MB that are promised")
	}
}

// A page made from what kubectl printed shows no secret, holds none, and holds nothing with --no-bundle.
func TestPageIsRedacted(t *testing.T) {
	pod := func(namespace, message string) string {
		return `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"web","namespace":"` + namespace + `","annotations":{"note":"hush"}},
			"spec":{"containers":[{"name":"app"}]},"status":{"phase":"Running","containerStatuses":[{"name":"app","restartCount":5,
			"state":{"waiting":{"reason":"CrashLoopBackOff"}},"lastState":{"terminated":{"exitCode":1,"reason":"Error","message":"` + message + `"}}}]}}`
	}
	file := filepath.Join(t.TempDir(), "pods.json")
	write(t, file, `{"apiVersion":"v1","kind":"List","items":[`+pod("shop", "no postgres://app:hush@db")+","+pod("bank", "hush")+"]}")
	question := []string{"explain", "pod", "web", "-n", "shop", "--from", file, "-o", "html"}
	text := outputOf(t, question...)
	s, err := snapshot.Read(strings.NewReader(text), "report.html")
	if err != nil {
		t.Fatal(err)
	}
	pods, err := s.File("cluster/pods.json")
	if err != nil || strings.Contains(text+string(pods), "hush") || !strings.Contains(string(pods), "postgres://xxxxx@db") {
		t.Errorf("%v: %s", err, pods)
	}
	bare := outputOf(t, append(question, "--no-bundle")...)
	if _, err := snapshot.Read(strings.NewReader(bare), "report.html"); err == nil || strings.Contains(bare, "hush") || !strings.Contains(bare, "web") {
		t.Errorf("--no-bundle: %v", err)
	}
}

// TestPageKeepsCustomWorkloads checks that a page has the templates of a custom resource, and none of its other fields.
func TestPageKeepsCustomWorkloads(t *testing.T) {
	const template = "{metadata: {annotations: {note: hush}}, spec: {containers: [{name: %s, image: app, args: [--token=hush], env: [{name: KEY, value: hush}], resources: {limits: {memory: 2Mi}}}]}}"
	directory := t.TempDir()
	manifests := filepath.Join(directory, "app.yaml")
	page := filepath.Join(directory, "report.html")
	write(t, manifests, fmt.Sprintf("{apiVersion: example.com/v1, kind: Plain, metadata: {name: one}, spec: {password: hush, template: "+template+"}}\n---\n"+
		"{apiVersion: example.com/v1, kind: Nested, metadata: {name: two}, spec: {password: hush, groups: [{template: "+template+"}, {template: "+template+"}]}}\n", "a", "b", "c"))
	text := outputOf(t, "scan", "-A", "--from", manifests, "-o", "html")
	write(t, page, text)
	want := outputOf(t, "scan", "-A", "--from", manifests, "-o", "csv")
	if got := outputOf(t, "scan", "-A", "--from", page, "-o", "csv"); got != want || !strings.Contains(got, "Plain") || !strings.Contains(got, "Nested") {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := outputOf(t, "scan", "-A", "--from", page, "-o", "html"); got != text {
		t.Errorf("another page; first difference:\n%.300s", firstDifference(text, got))
	}
	s, err := snapshot.Read(strings.NewReader(text), "report.html")
	if err != nil {
		t.Fatal(err)
	}
	if kept, err := s.CustomList(snapshot.OtherWorkloadsResource); err != nil || strings.Contains(text+string(kept), "hush") {
		t.Errorf("%v: %s", err, kept)
	}
}
