package cli

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/input/unwrap/unwraptest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func pasted(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "pastes", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func runWithInput(t *testing.T, input string, args ...string) (out, errOut string, status int) {
	var buf, stderr bytes.Buffer
	status = Main(t.Context(), args, genericiooptions.IOStreams{In: strings.NewReader(input), Out: &buf, ErrOut: &stderr})
	return buf.String(), stderr.String(), status
}

// explainPaste returns the reports of explain pod, and their JSON.
func explainPaste(t *testing.T, text string) (reports []report.Report, out, errOut string) {
	out, errOut, _ = runWithInput(t, text, "explain", "pod", "--from=-", "-o", "json")
	var list struct {
		report.Report
		Items []report.Report
	}
	if json.Unmarshal([]byte(out), &list) == nil && list.Answer != nil { // a log has the report of its node
		return []report.Report{list.Report}, out, errOut
	}
	return list.Items, out, errOut
}

func TestSweepEveryWrapperGivesTheCleanAnswer(t *testing.T) {
	pick := rand.New(rand.NewPCG(57, 1)).IntN
	const pool = "apiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata:\n  name: a\nspec:\n  disruption:\n    consolidateAfter: 0s\n    budgets:\n    - nodes: \"0\"\n"
	inputs := map[string][]string{pool: {"budgets", "-f", "-", "--at", "2026-01-05T10:00:00Z", "-o", "json"}, pasted(t, "chart.yaml"): {"scan", "--from=-", "-o", "json"}}
	for _, name := range []string{"pod.yaml", "mask-url.json", "describe.txt", "from-last-state.txt", "status.yaml", "events.txt", "journal.txt", "sidecar.yaml"} {
		inputs[pasted(t, name)] = []string{"explain", "pod", "--from=-", "-o", "json"}
	}
	for _, text := range slices.Sorted(maps.Keys(inputs)) {
		want, errOut, status := runWithInput(t, text, inputs[text]...)
		if status != 0 {
			t.Fatalf("%.60q: %s", text, errOut)
		}
		unwraptest.Each(text, 10, pick, func(name, wrapped string) {
			got, errOut, _ := runWithInput(t, wrapped, inputs[text]...)
			got = strings.ReplaceAll(got, "\u00a0", " ") // within the strings of JSON they are valid, and stay
			if got != want || strings.Contains(errOut, "warning") {
				t.Errorf("%.40q in %s: %.300s%.600s", text, name, errOut, cmp.Diff(want, got))
			}
		})
	}
}

func TestEveryWrapperGivesTheCleanPrices(t *testing.T) {
	const table = "instance_type,zone,capacity_type,usd_per_hour\nm5.large,*,on-demand,0.096\nm5.large, zone-a, on demand, 0.04\n"
	want, err := parsePrices([]byte(table))
	if err != nil {
		t.Fatal(err)
	}
	unwraptest.Each(table, 200, rand.New(rand.NewPCG(57, 2)).IntN, func(name, wrapped string) {
		if got, err := parsePrices([]byte(wrapped)); err != nil || !cmp.Equal(want, got) {
			t.Errorf("%s: %v, %v", name, got.Types, err)
		}
	})
	if _, err := parsePrices([]byte("```\n" + table + "```\n```\n" + table + "```\n")); err == nil {
		t.Error("two prices for one offering are accepted")
	}
}

// An answer from any run of lines has the kill if the lines have it, and no fact of the other lines.
func TestSweepEveryCutOfDescribeOutput(t *testing.T) {
	lines := slices.Collect(strings.Lines(pasted(t, "describe.txt")))
	// A fact appears in the answer, as the first matches, only if the cut has the second.
	facts := map[string]string{
		`192Mi`: "192Mi", `96Mi`: "96Mi", `worker-7`: "worker-7", `x2k9q`: "x2k9q", `137`: "137", `"server"`: " server", `6 restarts`: "Count:  6",
		`OOMKilled`: "OOMKilled", `(?i)deployment|replicaset`: "Controlled By",
	}
	invented := regexp.MustCompile(`unnamed|"(?:name|namespace|node|container)": "(?:node|\\u003c|<)|no memory limit|has no [a-z ]*(?:limit|probe|controller|request)|in-place|not assigned|\b0 restarts|` +
		`node-oom|kubectl[^"]*unknown|exit code 0|BestEffort`)
	patterns := map[*regexp.Regexp]string{}
	for pattern, source := range facts {
		patterns[regexp.MustCompile(pattern)] = source
	}
	failures := 0
	for from := range lines {
		for to := from + 1; to <= len(lines) && failures < 20; to++ {
			if from > 0 && to < len(lines) && (from+to)%*cutEvery != 0 {
				continue
			}
			cut := strings.Join(lines[from:to], "")
			reports, out, errOut := explainPaste(t, cut)
			wrong := invented.FindString(out)
			for pattern, source := range patterns {
				if pattern.MatchString(out) && !strings.Contains(cut, source) {
					wrong = pattern.String()
				}
			}
			hasKill := slices.ContainsFunc(reports, func(r report.Report) bool { return r.Answer.Title == "OOMKilled" })
			if strings.Contains(cut, "OOMKilled") && !hasKill {
				wrong = "no kill; " + errOut
			}
			if wrong != "" {
				failures++
				t.Errorf("lines %d to %d: %s", from+1, to, wrong)
			}
		}
	}
}

var cutEvery = flag.Int("cut-every", 5, "of the cuts of describe output at both ends, try one of so many")

func TestFragments(t *testing.T) {
	const kill = "    Last State:     Terminated\n      Reason:       OOMKilled\n      Exit Code:    137\n"
	const (
		own      = report.ContainerMemoryLimitOOM
		unproven = report.OOMCauseUnproven
	)
	describe := pasted(t, "describe.txt")
	for name, c := range map[string]struct {
		text, name string
		code       report.Code
		shows      string
	}{
		"from Last State":          {pasted(t, "from-last-state.txt"), "", own, "128Mi"},
		"from State":               {pasted(t, "from-state.txt"), "", own, "128Mi"},
		"Slack":                    {"```" + describe + "```", "api-5d8f7c9b64-x2k9q", own, "192Mi"},
		"no indentation":           {regexp.MustCompile(`(?m)^ +`).ReplaceAllString(describe, ""), "api-5d8f7c9b64-x2k9q", own, "192Mi"},
		"only Last State":          {"Name: api\nContainers:\n  app:\n" + kill, "api", unproven, "LimitNotInInput"},
		"grep -n":                  {"31:      Reason:       OOMKilled\n32-      Exit Code:    137\n", "", unproven, "LimitNotInInput"},
		"limits apart":             {"```\n" + kill + "```\nNow I use:\n```\nresources:\n  limits:\n    memory: 1Gi\n```\n", "", unproven, "LimitNotInInput"},
		"status":                   {pasted(t, "status.yaml"), "", unproven, "4 restarts"},
		"inside a status":          {"        exitCode: 137\n        reason: OOMKilled\n    name: app\n    restartCount: 4\n    state:\n      running: {}\n", "", unproven, "4 restarts"},
		"JSON":                     {`"lastState": {"terminated": {"exitCode": 137, "reason": "OOMKilled"}},` + "\n" + `"name": "app",` + "\n", "", unproven, `"app"`},
		"pod with an elision":      {strings.Replace(pasted(t, "pod.yaml"), "status:", "...\nstatus:", 1), "api", own, "128Mi"},
		"events":                   {pasted(t, "events.txt"), "", report.EvictedNodePressure, "900Mi"},
		"kubectl get events":       {"2m  Warning  SMTAlignmentError  pod/db-0  SMT Alignment Error: requested 3 cpus not multiple cpus per core = 2\n", "db-0", report.SMTAlignmentRefused, "requests 3 CPUs"},
		"journal with ** as host":  {"```\n" + pasted(t, "journal.txt") + "```\n", "", report.PodsOOMKilled, "512Mi"},
		"a word before it":         {"error:\n\n" + kill, "", unproven, `"subject": "the container"`},
		"spec and status":          {"  containers:\n  - resources:\n      limits:\n        memory: 300Mi\n....\nlastState:\n    terminated:\n      exitCode: 137\n      reason: OOMKilled\n", "", own, "300Mi"},
		"kubectl get pods":         {"NAME  READY  STATUS  RESTARTS  AGE\nweb-0  1/2  OOMKilled  3 (5s ago)  2m\n", "web-0", unproven, "3 restarts"},
		"a message alone":          {"It says `The node was low on resource: memory. Container app was using 2048Ki, which exceeds its request of 0.`\n", "", report.EvictedNodePressure, "2Mi"},
		"events after a rejection": {"Warning  SMTAlignmentError  9s  kubelet  SMT Alignment Error: requested 3 cpus not multiple cpus per core = 2\nWarning  FailedCreatePodSandBox  2s  kubelet  gone\n", "", report.SMTAlignmentRefused, "requests 3 CPUs"},
		"no container":             {"Name: web-0\nNamespace: shop\nPriority: 0\nNode: w1/192.0.2.1\n", "web-0", report.EvidenceMissing, "NotChecked"},
		"resources":                {"resources:\n  limits:\n    memory: 512m\n", "", report.ContainerStartOOM, "512Mi"},
	} {
		reports, out, errOut := explainPaste(t, c.text)
		if len(reports) != 1 {
			t.Errorf("%s: %d reports: %s", name, len(reports), errOut)
			continue
		}
		if r := reports[0]; r.Answer.Code != c.code || r.Metadata.Name != c.name || !strings.Contains(out, c.shows) {
			t.Errorf("%s: %s of %q: %s", name, r.Answer.Code, r.Metadata.Name, r.Answer.Headline)
		}
	}
}

func TestFragmentHasNoStandInNameInAnyFormat(t *testing.T) {
	standIn := regexp.MustCompile(`unnamed|nodes/node\b|kubectl -n|in-place|(?:name|node|namespace)"?: "?(?:<|\\u003c)unknown`)
	for _, command := range [][]string{
		{"explain", "pod", "text", "wide", "json", "yaml", "markdown", "html", "junit"},
		{"scan", "pods", "text", "wide", "json", "markdown", "csv", "jsonl", "prometheus", "name", "html", "junit"},
	} {
		for _, format := range command[2:] {
			out, errOut, status := runWithInput(t, pasted(t, "from-state.txt"), command[0], command[1], "--from=-", "-o", format)
			if found := standIn.FindString(out); status != 0 || found != "" || (format != "name" && !strings.Contains(strings.ToLower(out), "oom")) {
				t.Errorf("%s -o %s: %q %s", command[0], format, found, errOut)
			}
		}
	}
}

func TestDroppedLinesAreNamed(t *testing.T) {
	text := strings.Replace(pasted(t, "from-state.txt"), "128Mi", "<redacted>", 1)
	reports, _, errOut := explainPaste(t, text)
	if len(reports) != 1 || reports[0].Answer.Code != report.OOMCauseUnproven || !strings.Contains(errOut, "<redacted>") {
		t.Errorf("%v: %s", reports, errOut)
	}
}

func TestWholeIssueIsRead(t *testing.T) {
	issue := "### What happened?\n\nTwo pods fail.\n"
	for _, name := range []string{"pod.yaml", "describe.txt", "journal.txt", "sidecar.yaml"} {
		issue += fmt.Sprintf("<details>\n\n```\n%s```\n</details>\n\nAnd there is more.\n", pasted(t, name))
	}
	out, errOut, _ := runWithInput(t, issue, "scan", "--from=-", "-o", "jsonpath={range .scan.rows[*]}{.subject.kind}:{.code} {end}")
	want := []string{"Deployment:container-memory-limit-oom", "Deployment:sidecar-breaks-guaranteed", "Node:pods-oom-killed", "Pod:container-memory-limit-oom"}
	if got := slices.Sorted(slices.Values(strings.Fields(out))); !slices.Equal(got, want) {
		t.Errorf("%q: %s", got, errOut)
	}
}

func TestManifests(t *testing.T) {
	const rows = "jsonpath={range .scan.rows[*]}{.subject.name}:{.answer.reason} {end}{.scan.manifests}"
	out, errOut, status := runWithInput(t, pasted(t, "chart.yaml"), "scan", "--from=-", "--fail-on=warning", "-o", rows)
	want := []string{"4", "front:HeapExceedsLimit", "orders:HeapExceedsLimit", "report:MemoryLimitTooSmall"}
	if got := slices.Sorted(slices.Values(strings.Fields(out))); !slices.Equal(got, want) || status == 0 {
		t.Errorf("%q, status %d: %s", got, status, errOut)
	}

	reports, _, errOut := explainPaste(t, pasted(t, "sidecar.yaml"))
	if len(reports) != 1 {
		t.Fatal(errOut)
	}
	if a := reports[0].Answer; a.Code != report.SidecarBreaksGuaranteed || a.Confidence != report.Likely || !strings.Contains(a.Fix.Summary, "helper") || a.Fix.Command != "" {
		t.Errorf("%+v, fix %+v", a, a.Fix)
	}

	fixed := strings.Replace(pasted(t, "sidecar.yaml"), "requests: {cpu: 2,", "requests: {cpu: 4,", 1)
	if out, errOut, status := runWithInput(t, fixed, "scan", "--from=-", "--fail-on=warning", "-o", rows); out != "1" || status != 0 {
		t.Errorf("%q, status %d: %s", out, status, errOut)
	}
	if out, _, _ := runWithInput(t, fixed, "explain", "deploy/myapp", "--from=-", "-o", "jsonpath={.items[*].answer.role} {.items[*].answer.reason}"); out != "unknown SpecOnly" {
		t.Errorf("a manifest without a problem is %q", out)
	}
}

func TestSecretsInMessagesReachNoFormat(t *testing.T) {
	secret := regexp.MustCompile(`MARKER|hunter2|12ab/cd`)
	for _, name := range []string{"secrets.yaml", "mask-needless.json", "mask-url.json"} {
		for _, format := range []string{"text", "json", "html"} {
			out, errOut, status := runWithInput(t, pasted(t, name), "explain", "pod", "--from=-", "-o", format)
			if format == "html" {
				s, err := snapshot.Read(strings.NewReader(out), "page")
				if err != nil {
					t.Fatal(err)
				}
				out += string(filesOf(t, s)["cluster/pods.json"])
			}
			if found := secret.FindString(out + errOut); status != 0 || found != "" || !strings.Contains(out, "xxxxx") {
				t.Errorf("%s -o %s: %q, status %d", name, format, found, status)
			}
		}
	}
}

func TestImpossibleCPUMaxIsAGap(t *testing.T) {
	s, err := demo.Open(demo.Default)
	if err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	if err := s.WriteArchiveOf(&archive, func(name string, data []byte) []byte {
		if filepath.Base(name) == "cpu.max" {
			return []byte("5000 1\n")
		}
		return data
	}); err != nil {
		t.Fatal(err)
	}
	out, errOut := askBundle(t, archive.Bytes(), "json", "explain", "pod", "shop/throttled")
	var r report.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatal(err, errOut)
	}
	isGap := slices.ContainsFunc(r.Gaps, func(g report.Gap) bool { return strings.HasSuffix(g.Wanted, "cpu.max") })
	if !isGap || strings.Contains(out, "5000 CPUs") || r.Answer.Code == report.CPUFilesDifferFromSpec {
		t.Errorf("%s: %s; gaps %v", r.Answer.Code, r.Answer.Headline, r.Gaps)
	}
}

func TestFragmentsInventNothing(t *testing.T) {
	const kill = "Last State: Terminated\n  Reason: OOMKilled\n  Exit Code: 137\nRestart Count: 1\nLimits:\n  memory: 128Mi\n"
	const owned = "Name: web-0\nNamespace: shop\nControlled By: StatefulSet/web\nContainers:\n  app:\n"
	for _, text := range []string{
		kill, owned + kill,
		"Node didn't have enough resource: cpu, requested: 500, used: 1900, capacity: 2000\n",
		"Warning  NodeAffinity  9s  kubelet  Predicate NodeAffinity failed\n",
		"Warning  UnexpectedAdmissionError  9s  kubelet  Unexpected error while attempting to recover from admission failure: preemption: error finding a set of pods to preempt: no set of running pods found to reclaim resources: [(res: memory, q: 1048576), ]\n",
	} {
		out, errOut, status := runWithInput(t, text, "explain", "pod", "--from=-")
		if found := regexp.MustCompile(`<none>|<unknown|one pending`).FindString(out); found != "" || status != 0 {
			t.Errorf("%q in %s%s", found, out, errOut)
		}
	}
}

func TestManifestChangesHaveOldValues(t *testing.T) {
	reports, _, errOut := explainPaste(t, pasted(t, "sidecar.yaml"))
	if len(reports) != 1 {
		t.Fatal(errOut)
	}
	if got := reports[0].Answer.Fix.Changes; len(got) != 1 || got[0].Field != "requests.cpu" || got[0].Old != "2" || got[0].New != "4" {
		t.Errorf("%+v", got)
	}
}

func TestTooManyFragments(t *testing.T) {
	const kill = "    Last State:     Terminated\n      Reason:       OOMKilled\n"
	for text, want := range map[string]string{
		strings.Repeat(kill, 1001):                            "more than 1000 parts",
		strings.Repeat("web-0  1/2  OOMKilled  3  2m\n", 501): "after the first 500",
	} {
		if _, _, errOut := explainPaste(t, text); !strings.Contains(errOut, want) {
			t.Errorf("no %q in %s", want, errOut)
		}
	}
}
