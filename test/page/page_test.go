// Package page holds the plugin's HTML pages against a real browser: Chromium, found on PATH.
package page

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// markupPod is a pod whose names and words would be markup if they were not escaped.
const markupPod = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"<script>document.title='run'</script>","namespace":"<img src=x onerror=alert(1)>"},
"spec":{"nodeName":"\"><h1>n</h1>","containers":[{"name":"</title></style><b>","image":"x","resources":{"limits":{"memory":"64Mi"}}}]},
"status":{"phase":"Running","qosClass":"Burstable","containerStatuses":[{"name":"</title></style><b>","restartCount":3,"state":{"waiting":{"reason":"CrashLoopBackOff","message":"<svg onload=alert(1)> javascript:alert(1) \u202e"}},
"lastState":{"terminated":{"exitCode":137,"reason":"OOMKilled","startedAt":"2026-01-01T00:00:00Z","finishedAt":"2026-01-01T00:01:00Z"}}}]}}`

func plugin(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "kubectl-noderes")
	build := exec.Command("go", "build", "-o", program, "./cmd/kubectl-noderes")
	build.Dir = "../.."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}

func output(t *testing.T, program string, args ...string) []byte {
	t.Helper()
	c := exec.Command(program, args...)
	var errOut bytes.Buffer
	c.Stderr = &errOut
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%v: %v: %s", args, err, errOut.String())
	}
	return out
}

func TestPages(t *testing.T) {
	chromium, err := exec.LookPath("chromium")
	if err != nil {
		missing(t, "there is no chromium on PATH")
	}
	axe, err := os.ReadFile("node_modules/axe-core/axe.min.js")
	if err != nil {
		t.Fatalf("make page-test fetches it: %v", err)
	}
	program := plugin(t)
	dir := t.TempDir()
	pod := filepath.Join(dir, "pod.json")
	if err := os.WriteFile(pod, []byte(markupPod), 0o600); err != nil {
		t.Fatal(err)
	}
	b := start(t, chromium)
	for _, p := range []struct {
		name     string
		question []string
	}{
		{"killed", []string{"explain", "pod", "oom", "-n", "shop", "--from", "demo"}},
		{"throttled", []string{"explain", "pod", "throttled", "-n", "shop", "--from", "demo"}},
		{"refused", []string{"explain", "pod", "reject-topology", "-n", "shop", "--from", "demo"}},
		{"pods", []string{"explain", "pods", "-A", "--max-pods", "3", "--from", "demo/numa4"}},
		{"node", []string{"explain", "node", "--from", "demo"}},
		{"placement", []string{"placement", "--from", "demo/numa4"}},
		{"budgets", []string{"budgets", "--for", "3d", "--timezone", "Asia/Seoul", "--from", "demo/karpenter"}},
		{"nodepool", []string{"explain", "nodepool", "--from", "demo/karpenter"}},
		{"whatif", []string{"whatif", "pod/reject-topology", "-n", "shop", "--node", "smt2", "--from", "demo"}},
		{"scan", []string{"scan", "--from", "demo"}},
		{"cgroups", []string{"top", "cgroups", "pod/sidecar", "--from", "demo"}},
		{"scan-fleet", []string{"scan", "-A", "--from", "demo/fleet"}},
		{"scan-weekend", []string{"scan", "-A", "--since=4d", "--owner-label=app", "--from", "demo/fleet"}},
		{"budgets-fleet", []string{"budgets", "--from", "demo/fleet"}},
		{"plan", []string{"plan", "--from", "demo/fleet"}},
		{"workload", []string{"explain", "deploy/checkout", "-n", "shop", "--from", "demo/shop"}},
		{"removals", []string{"explain", "deploy/media", "-n", "video", "--from", "demo/removals"}},
		{"markup", []string{"explain", "pods", "-A", "--from", pod}},
	} {
		t.Run(p.name, func(t *testing.T) {
			file := filepath.Join(dir, p.name+".html")
			if err := os.WriteFile(file, output(t, program, append(p.question, "-o", "html")...), 0o600); err != nil {
				t.Fatal(err)
			}
			b.open(t, "file://"+file)
			checkWhatIsLoaded(t, b, file)
			checkText(t, b, p.name == "markup")
			checkPrint(t, b)
			screenshot(t, b, p.name+"-folded", 1000)
			b.evaluate(t, "document.querySelectorAll('details').forEach(d => d.open = true)", nil)
			b.evaluate(t, string(axe)+"; 0", nil)
			for _, width := range []int{360, 800, 1400} {
				for _, scheme := range []string{"light", "dark"} {
					t.Run(fmt.Sprintf("%d %s", width, scheme), func(t *testing.T) { checkLook(t, b, p.name, width, scheme) })
				}
			}
			checkWhatIsLoaded(t, b, file)
		})
	}
	t.Run("copy button", func(t *testing.T) { checkCopy(t, b, dir) })
	t.Run("link of a scan", func(t *testing.T) { checkScanLink(t, b, dir) })
	t.Run("saved by the browser", func(t *testing.T) { checkSaved(t, b, program, dir) })
}

// checkWhatIsLoaded wants the file alone, and nothing to complain of.
func checkWhatIsLoaded(t *testing.T, b *browser, file string) {
	t.Helper()
	for _, e := range b.seen() {
		switch e.Method {
		case "Network.requestWillBeSent":
			var p struct{ Request struct{ URL string } }
			if json.Unmarshal(e.Params, &p) != nil || p.Request.URL != "file://"+file {
				t.Errorf("a request for %.100s", p.Request.URL)
			}
		case "Runtime.consoleAPICalled", "Runtime.exceptionThrown", "Log.entryAdded", "Page.javascriptDialogOpening":
			t.Errorf("%s: %.400s", e.Method, e.Params)
		}
	}
}

// checkText wants no element that the page's writer does not write.
func checkText(t *testing.T, b *browser, markup bool) {
	t.Helper()
	var foreign []string
	b.evaluate(t, `[...document.querySelectorAll("script ~ script, body script, img, b, iframe, object, embed, form, input, base, link, style ~ style, svg style, [onload], [onerror], [onclick], [style], a:not([href^='#']):not([download])")].map(e => e.outerHTML.slice(0, 100))`, &foreign)
	if len(foreign) > 0 {
		t.Errorf("elements that came from elsewhere: %q", foreign)
	}
	if !markup {
		return
	}
	var text string
	b.evaluate(t, "document.title + document.body.textContent", &text)
	for _, want := range []string{"<script>document.title='run'</script>", "<img src=x onerror=alert(1)>", "</title></style><b>"} {
		if !strings.Contains(text, want) {
			t.Errorf("the page does not show %s as text", want)
		}
	}
	if strings.ContainsRune(text, '\u202e') {
		t.Error("a mark that turns text round is on the page")
	}
}

// checkPrint wants what is folded open on paper.
func checkPrint(t *testing.T, b *browser) {
	t.Helper()
	b.must(t, "Emulation.setEmulatedMedia", map[string]any{"media": "print"}, nil)
	var hidden int
	b.evaluate(t, "new Promise(done => requestAnimationFrame(() => requestAnimationFrame(() => done(0))))", nil) // until it is laid out anew
	b.evaluate(t, `[...document.querySelectorAll("details > :not(summary)")].filter(e => !e.checkVisibility({contentVisibilityAuto: true, visibilityProperty: true}) || e.getBoundingClientRect().height === 0).length`, &hidden)
	if hidden > 0 {
		t.Errorf("%d folded parts are not printed", hidden)
	}
	b.must(t, "Emulation.setEmulatedMedia", map[string]any{"media": ""}, nil)
}

// checkLook looks at the page in one width and colour scheme.
func checkLook(t *testing.T, b *browser, name string, width int, scheme string) {
	setWidth(t, b, width)
	b.must(t, "Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}}, nil)
	var wide []string
	b.evaluate(t, `document.scrollingElement.scrollWidth <= innerWidth ? [] :
		[...document.body.querySelectorAll("*")].filter(e => e.getBoundingClientRect().right > innerWidth + 1 && !e.closest(".scroll")).map(e => e.outerHTML.slice(0, 120))`, &wide)
	if len(wide) > 0 {
		t.Errorf("wider than the window: %q", wide[:min(3, len(wide))])
	}
	var violations []struct {
		ID, Help string
		Nodes    []string
	}
	b.evaluate(t, `axe.run(document, {resultTypes: ["violations"]}).then(r => r.violations.map(v => ({id: v.id, help: v.help, nodes: v.nodes.map(n => n.html.slice(0, 200) + " " + n.failureSummary)})))`, &violations)
	for _, v := range violations {
		t.Errorf("%s: %s: %d times, such as %s", v.ID, v.Help, len(v.Nodes), v.Nodes[0])
	}
	screenshot(t, b, fmt.Sprintf("%s-%d-%s", name, width, scheme), width)
}

// screenshot saves the whole page in the directory $SCREENSHOTS, if that is set.
func screenshot(t *testing.T, b *browser, name string, width int) {
	t.Helper()
	folder := os.Getenv("SCREENSHOTS")
	if folder == "" {
		return
	}
	setWidth(t, b, width)
	var shot struct{ Data string }
	b.must(t, "Page.captureScreenshot", map[string]any{"captureBeyondViewport": true}, &shot)
	data, err := base64.StdEncoding.DecodeString(shot.Data)
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, name+".png"), data, 0o600)
	}
	if err != nil {
		t.Errorf("saving the screenshot: %v", err)
	}
}

func setWidth(t *testing.T, b *browser, width int) {
	t.Helper()
	b.must(t, "Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": width < 500}, nil)
}

// checkCopy presses the button of the first command, and wants that command on the clipboard.
func checkCopy(t *testing.T, b *browser, dir string) {
	b.open(t, "file://"+filepath.Join(dir, "killed.html"))
	b.evaluate(t, `document.addEventListener("copy", () => { window.copied = getSelection().toString(); }); 0`, nil)
	b.must(t, "Runtime.evaluate", map[string]any{"expression": `document.querySelector(".command button").click()`, "userGesture": true}, nil)
	var got struct{ Copied, Command, Label string }
	b.evaluate(t, `({copied: window.copied, command: document.querySelector(".command code").textContent, label: document.querySelector(".command button").ariaLabel})`, &got)
	if got.Command == "" || got.Copied != got.Command {
		t.Errorf("copied %q, want %q; the button says %q", got.Copied, got.Command, got.Label)
	}
}

// checkScanLink wants the rows of a scan folded, and one opened by its link in the table.
func checkScanLink(t *testing.T, b *browser, dir string) {
	b.open(t, "file://"+filepath.Join(dir, "scan.html"))
	const countOpen = `document.querySelectorAll("details[open]").length`
	var before, after int
	b.evaluate(t, countOpen, &before)
	b.evaluate(t, `new Promise(done => { addEventListener("hashchange", () => done(0)); document.querySelector(".causes a").click(); })`, nil)
	b.evaluate(t, countOpen, &after)
	if before != 0 || after != 1 {
		t.Errorf("%d folds were open before the click and %d after it, want 0 and 1", before, after)
	}
}

// download follows the page's link, and gives what the browser has then saved.
func download(t *testing.T, b *browser) []byte {
	t.Helper()
	folder := t.TempDir()
	b.must(t, "Browser.setDownloadBehavior", map[string]any{"behavior": "allow", "downloadPath": folder}, nil)
	b.evaluate(t, "document.querySelector('a[download]').click()", nil)
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for _, e := range b.seen() {
			if e.Method == "Page.downloadProgress" && bytes.Contains(e.Params, []byte(`"completed"`)) {
				data, err := os.ReadFile(filepath.Join(folder, "bundle.tar.gz"))
				if err != nil {
					t.Fatal(err)
				}
				return data
			}
		}
	}
	t.Fatal("the link saves nothing")
	return nil
}

// checkSaved opens what the browser makes of a page when it saves it, and the bundle that
// the page's link saves.
func checkSaved(t *testing.T, b *browser, program, dir string) {
	question := []string{"explain", "pod", "oom", "-n", "shop", "-o", "json", "--from"}
	want := output(t, program, append(slices.Clone(question), "demo")...)
	b.open(t, "file://"+filepath.Join(dir, "killed.html"))
	var markup string
	b.evaluate(t, "document.documentElement.outerHTML", &markup)
	var single struct{ Data string }
	b.must(t, "Page.captureSnapshot", map[string]any{"format": "mhtml"}, &single)
	data := download(t, b)
	for name, text := range map[string]string{
		"as a page":        "<!DOCTYPE html>\n<!-- saved from url=(0014)about:internet -->\n" + markup,
		"as a single file": single.Data,
		"by its link":      string(data),
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "saved")
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			if got := output(t, program, append(slices.Clone(question), file)...); !bytes.Equal(got, want) {
				t.Error("another report")
			}
		})
	}
}
