package cli

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/cases"
)

var failReadsOfCases = flag.String("fail-reads-of", "", "a pattern of cases whose reads TestSweepEachReadFails fails, in place of its own list")

// A liveQuestion is a command, asked of a cluster that serves a bundle of the cases.
type liveQuestion struct{ bundle, command string }

// liveQuestions have a case of each command that reads a cluster, and of each family of rules.
var liveQuestions = []liveQuestion{
	{"memory/group-kill-of-one/bundle", "explain pod web -n shop"},
	{"memory/init-oom-limitrange/bundle", "explain pod web-5d7f9c8b6b-x2x4z -n shop"},
	{"cpu/cpu-use-at-its-limit/bundle", "explain pod kv-0 -n apps"},
	{"fixes/another-node-has-room/bundle", "explain pod db-0 -n shop"},
	{"evictions/evicted-and-succeeded/bundle", "explain pod reporter-7b5c9d8f64-m4q8w -n apps"},
	{"nodes/dead-kubelet-under-karpenter/bundle", "explain node ip-1"},
	{"placement/daemonset-rejection-loop/bundle", "explain node worker-1"},
	{"pods/liveness-kill-with-any-exit-code/bundle", "explain deploy/ranker -n shop"},
	{"pods/crio-pids-limit-causes-crash-loop/bundle", "explain pod coredns-7c65d6cfc9-4hr9x -n kube-system"},
	{"removals/azure-spot-eviction/bundle", "explain pod reviews-64d89c4dfc-f6zt4 -n shop-68"},
	{"removals/preempted/bundle", "explain deploy/orders -n shop-51"},
	{"rollouts/new-image-in-a-statefulset/bundle", "explain sts/ledger -n ledger"},
	{"scale-down/pdb-single-replica/bundle", "explain node node-a"},
	{"scale-down/ca-cooldown-never-ends/bundle", "explain node n2"},
	{"scale-down/short-expiry-drains-the-services/bundle", "explain nodepool compute"},
	{"unschedulable/cloud-has-no-gpu-instance/bundle", "explain deploy/infer -n ml"},
	{"unschedulable/no-pool-is-ready-and-karpenter-is-silent/bundle", "explain deploy/shop -n apps"},
	{"capacity/scan-reports-recent-permanent-failures/bundle", "scan -A"},
	{"capacity/filtered-scan-shows-the-owners-blocker/bundle", "scan -n chat"},
	{"budgets/plan-keeps-the-night-window/bundle", "plan"},
	{"budgets/plan-keeps-the-night-window/bundle", "budgets"},
	{"pull-requests/pool-would-allow-only-small-instances/bundle", "plan -f pool.yaml"},
	{"nodes/aks-surges-in-any-zone/bundle", "plan --upgrade"},
	{"nodes/drain-each-lists-every-cause/bundle", "plan --drain-each"},
	{"placement/empty-node-needs-no-checkpoint/bundle", "whatif -f pod.yaml --node w1"},
	{"placement/isolated-cpus-in-the-shared-pool/bundle", "placement worker-1"},
	{"capacity/full-by-usage/bundle", "top nodes"},
	{"capacity/a-fifth-used-and-yet-full/bundle", "top nodepools"},
	{"capacity/requests-by-namespace-workload-and-team/bundle", "top workloads -A"},
	{"capacity/requests-by-namespace-workload-and-team/bundle", "top pods -A"},
	{"rollouts/lowered-limit-of-a-jvm/bundle", "verify pod/ledger-67b557c97b-ddddd -n pay --for 1s --sample 0"},
	{"rollouts/lowered-limit-of-a-jvm/bundle", "explain pod ledger-67b557c97b-ddddd -n pay"},
	{"rollouts/lowered-limit-of-a-jvm/bundle", "collect deploy/ledger -n pay -o saved.tar.gz"},
	{"rollouts/lowered-limit-of-a-jvm/bundle", "cleanup"},
}

// Each request of a run is denied, and then fails with status 500. The cause and the fix must stay, or the screen must name the request.
func TestSweepEachReadFails(t *testing.T) {
	for _, question := range questionsToFail(t) {
		t.Run(question.bundle+" "+question.command, func(t *testing.T) {
			t.Parallel()
			cluster := newFailingCluster(t, question)
			truth := cluster.ask(t)
			if truth.answer == "" {
				if *failReadsOfCases == "" {
					t.Errorf("no answer:\n%s", truth.screen())
				}
				return
			}
			truthScreen := truth.screen()
			requests := cluster.requests()
			t.Logf("%d requests: %.100s", len(requests), truthScreen)
			for _, request := range requests {
				for _, status := range []int{http.StatusForbidden, http.StatusInternalServerError} {
					fault := readFault{request, status}
					cluster.setFault(fault)
					got := cluster.ask(t)
					if wrong := fault.judge(truth, got, truthScreen); wrong != "" {
						t.Errorf("%d for %s: %s\n%s\nwithout the failure:\n%s", status, request, wrong, got.screen(), truthScreen)
					}
				}
			}
		})
	}
}

func questionsToFail(t *testing.T) []liveQuestion {
	if *failReadsOfCases == "" {
		return liveQuestions
	}
	pattern, err := regexp.Compile(*failReadsOfCases)
	if err != nil {
		t.Fatal(err)
	}
	var chosen []liveQuestion
	for _, question := range questions() {
		isFirst := len(chosen) == 0 || chosen[len(chosen)-1].bundle != question.bundle
		if isFirst && pattern.MatchString(question.Case.Name) && !slices.Contains(question.args, "-o") && question.args[0] != "verify" {
			chosen = append(chosen, liveQuestion{question.bundle, strings.Join(question.args, " ")})
		}
	}
	return chosen
}

// A readFault answers one request with an error.
type readFault struct {
	request string
	status  int
}

// judge returns what is wrong with the outcome of a run with the fault, or "".
func (fault readFault) judge(truth, got liveOutcome, truthScreen string) string {
	opensGate := got.status == ExitReport && truth.status != ExitReport
	if got.answer == truth.answer && !opensGate {
		return ""
	}
	isDenial := fault.status == http.StatusForbidden
	switch {
	case !fault.isNamed(truthScreen, got.screen()):
		return "the answer changes, and the screen does not name the request"
	case opensGate && !isDenial:
		return "the gate passes"
	case got.isProven && !fault.isOfNode():
		return "the answer changes, and is proven"
	case got.isComplete && !isDenial:
		return "the answer changes, and the report is complete"
	}
	return ""
}

var (
	requestedResource = regexp.MustCompile(`^/(?:api|apis/[^/]+)/[^/]+/(?:namespaces/[^/]+/)?([^/?]+)`)
	denialWords       = regexp.MustCompile(`(?i)forbidden|needs|needed|denies|not read`)
	failureWords      = regexp.MustCompile(`500|not read`)
)

// isNamed reports whether the screen has changed, and names the request and its error.
func (fault readFault) isNamed(before, after string) bool {
	name, _, _ := strings.Cut(fault.request, "?")
	if strings.Contains(name, "/proxy/") {
		name = "proxy|kubelet"
	} else if match := requestedResource.FindStringSubmatch(name); match != nil {
		name = match[1]
	} else {
		name = path.Base(name) // discovery, or the version
	}
	words := failureWords
	if fault.status == http.StatusForbidden {
		words = denialWords
	}
	return regexp.MustCompile("(?i)"+name).MatchString(after) && words.MatchString(strings.Join(strings.Fields(after), " ")) && after != before
}

// isOfNode reports whether the fault withholds only what a node reports, or denies the node's objects. A cause can be proven without them.
func (fault readFault) isOfNode() bool {
	isNodeObject := strings.Contains(fault.request, "/nodes/") || strings.Contains(fault.request, "spec.nodeName") || strings.Contains(fault.request, "kind%3DNode")
	return strings.Contains(fault.request, "/proxy/") || strings.Contains(fault.request, "/metrics.k8s.io/") || (isNodeObject && fault.status == http.StatusForbidden)
}

// liveOutcome is the result of a command.
type liveOutcome struct {
	status int
	// answer has the causes and fixes of a report, or all of a table. It is "" after an error.
	answer               string
	isProven, isComplete bool
	// screen runs the command again for its default output, with standard error.
	screen func() string
}

// failingCluster serves a bundle as a cluster in which all may be read, apart from one request.
type failingCluster struct {
	bundle *bundledCluster
	args   []string

	mu        sync.Mutex
	fault     readFault
	started   time.Time
	responses map[string]*httptest.ResponseRecorder
}

func newFailingCluster(t *testing.T, question liveQuestion) *failingCluster {
	t.Helper()
	files, err := cases.Files(question.bundle)
	if err != nil {
		t.Fatal(err)
	}
	cluster := &failingCluster{bundle: clusterOfFiles(t, files), started: time.Now(), responses: map[string]*httptest.ResponseRecorder{}}
	server := httptest.NewServer(cluster)
	t.Cleanup(server.Close)
	dir := cases.Get(t, path.Dir(question.bundle)).TempDir(t)
	args := strings.Fields(question.command)
	for i := 1; i < len(args); i++ {
		if _, err := os.Stat(filepath.Join(dir, args[i])); err == nil || args[i] == savedBundle {
			args[i] = filepath.Join(dir, args[i])
		}
	}
	if !slices.Contains([]string{"plan", "budgets", "cleanup"}, args[0]) {
		args = append(args, "--access=api")
	}
	if slices.Contains([]string{"explain", "scan", "plan", "budgets"}, args[0]) {
		args = append(args, "--fail-on=warning")
	}
	cluster.args = append(args, "--kubeconfig", configOf(t, server.URL, nil))
	return cluster
}

// savedBundle is the file to which collect writes. Its answer is that of a scan of the file.
const savedBundle = "saved.tar.gz"

func (c *failingCluster) ask(t *testing.T) liveOutcome {
	args := c.args
	if args[0] == "collect" {
		if status, _, errOut := runWithStatus(t, args...); status != ExitReport {
			return liveOutcome{status: status, screen: func() string { return errOut }}
		}
		args = []string{"scan", "--from", args[slices.Index(args, "-o")+1]}
	}
	if args[0] == "top" || args[0] == "cleanup" {
		status, out, errOut := runWithStatus(t, args...)
		return liveOutcome{status: status, answer: fmt.Sprint(status, out), screen: func() string { return out + errOut }}
	}
	status, out, _ := runWithStatus(t, append(slices.Clip(args), "-o", "json")...)
	outcome := liveOutcome{status: status, screen: sync.OnceValue(func() string {
		_, text, errOut := runWithStatus(t, args...)
		return text + errOut
	})}
	var document judgedReport
	if json.Unmarshal([]byte(out), &document) != nil {
		return outcome
	}
	outcome.isComplete = true
	for _, r := range append(document.Items, document) {
		answer, _ := json.Marshal([]any{r.Answer.judgedAnswer, r.Scan, r.Plan}) // it was decoded from JSON
		outcome.answer += string(answer)
		statesCause := r.Answer.Code != string(report.EvidenceMissing)
		outcome.isProven = outcome.isProven || (r.Answer.Confidence == "proven" && statesCause)
		outcome.isComplete = outcome.isComplete && len(r.Incomplete) == 0
	}
	return outcome
}

// judgedReport has the causes and fixes of a report or a list of reports.
type judgedReport struct {
	Items      []judgedReport
	Incomplete []json.RawMessage
	Answer     struct {
		judgedAnswer
		Confidence string
	}
	Scan struct {
		Rows []struct {
			Code   string
			Answer judgedAnswer
		}
	}
	Plan struct {
		Steps   []struct{ Edits json.RawMessage }
		Applied struct{ Verdict struct{ Title string } }
	}
}

type judgedAnswer struct {
	Code, Reason string
	Fix          struct {
		Summary, Command string
		Edits            json.RawMessage
	}
}

func (c *failingCluster) setFault(fault readFault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault = fault
	c.started = time.Now()
}

// requests returns those that were served so far.
func (c *failingCluster) requests() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.responses))
}

func (c *failingCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	request := r.URL.RequestURI()
	if c.responses[request] == nil {
		c.responses[request] = c.respond(r)
	}
	response := c.responses[request]
	maps.Copy(w.Header(), response.Header())
	if c.args[0] == "verify" { // a watch goes by the server's clock
		w.Header().Set("Date", c.bundle.at.Add(time.Since(c.started)).UTC().Format(http.TimeFormat))
	}
	if request == c.fault.request {
		w.WriteHeader(c.fault.status)
		fmt.Fprint(w, `{"kind":"Status","message":"injected"}`)
		return
	}
	w.WriteHeader(response.Code)
	_, _ = w.Write(response.Body.Bytes())
}

// respond returns the bundle's response. Where the bundle would deny an API object that it lacks, the cluster has none.
func (c *failingCluster) respond(r *http.Request) *httptest.ResponseRecorder {
	response := httptest.NewRecorder()
	c.bundle.ServeHTTP(response, r)
	const emptyList = `{"kind":"List","apiVersion":"v1","items":[]}`
	group, version, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/apis/"), "/")
	isDenied := response.Code == http.StatusForbidden && !strings.Contains(r.URL.Path, "/proxy/")
	isDiscovery := strings.HasPrefix(r.URL.Path, "/apis/") && version == ""
	isList := r.URL.Query().Has("limit") || r.URL.Query().Has("labelSelector") || r.URL.Query().Has("fieldSelector")
	switch {
	case (isDenied || isDiscovery) && !c.serves(group):
		response.Code = http.StatusNotFound
	case isDiscovery && response.Code == http.StatusNotFound, isDenied && isList:
		response.Code = http.StatusOK
		response.Body.Reset()
		response.Body.WriteString(emptyList)
	case isDenied:
		response.Code = http.StatusNotFound
	}
	return response
}

// serves reports whether the cluster has an API group.
func (c *failingCluster) serves(group string) bool {
	if isBuiltIn := !strings.Contains(group, ".") || group == "coordination.k8s.io"; isBuiltIn {
		return true
	}
	for name, data := range c.bundle.files {
		if strings.HasSuffix(name, "."+group+".json") || (path.Dir(name) == "cluster" && strings.Contains(string(data[:min(len(data), 300)]), `"`+group+"/v")) {
			return true
		}
	}
	return false
}
