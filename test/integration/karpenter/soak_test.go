//go:build unix && soak

package karpenter

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

var (
	soakFor  = flag.Duration("duration", 20*time.Minute, "how long the soak asks")
	moments  = flag.String("moments", "", "directory for a bundle of every round, and for each wrong answer")
	baseline = flag.String("baseline", "", "another build of the plugin, which is asked the same; its count is only printed")
)

const (
	askEvery = 8 * time.Second
	// refutedWithin is how long a proven answer has to hold.
	refutedWithin = time.Minute
	// leastLeading is the share of the answers about its subject that a fault has to lead.
	leastLeading = 0.98
	// answersPerMinute is the least that a run has to collect.
	answersPerMinute = 25
)

// A fault is planted once and lasts. Its code has to lead the answer about its subject.
type fault struct{ kind, name, code string }

// The fault of kind node is on both nodes of the Deployment pinned.
var faults = []fault{
	{"nodepool", pdbPool, "pdb-blocks"},
	{"nodepool", frozenPool, "budget-zero-always"},
	{"node", pinnedPool, "pod-do-not-disrupt"},
	{"deploy", "leaks", "container-memory-limit-oom"},
	{"deploy", "typo", "image-not-pulled"},
}

// plantedCodes are the warnings that the faults justify, by the NodePool or Deployment that has them.
var plantedCodes = map[string][]string{
	pdbPool: {"pdb-blocks"}, frozenPool: {"budget-zero-always"}, pinnedPool: {"pod-do-not-disrupt"},
	"leaks": {"container-memory-limit-oom", "crash-loop-backoff"}, "typo": {"image-not-pulled"},
}

type soakReport struct {
	Metadata struct{ Name string }
	Answer   struct{ Code, Confidence, Headline string }
	Findings []struct {
		Code, Severity, Summary string
		Lead, Passing           bool
		Subject                 struct{ Kind, Name string }
		Because                 []struct{ Value string }
	}
}

// A claim is a proven answer that a node stays.
type claim struct {
	node, code string
	at         time.Time
}

// A score counts the answers of one build.
type score struct {
	name, plugin   string
	answers, wrong int
	// kinds counts what was wrong; an answer can have several.
	kinds        map[string]int
	asked, leads map[fault]int
	claims       []claim
}

type soak struct {
	life
	round int
	// poolOf has the NodePool of every node and NodeClaim that was seen, consolidated when Karpenter chose a node for that.
	poolOf       map[string]string
	consolidated map[string]time.Time
	drifted      map[string]bool
}

// TestSoak: in a cluster that is always in motion, nothing healthy gets a warning, and each lasting fault leads its subject's answer.
func TestSoak(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), *soakFor+10*time.Minute)
	defer cancel()
	c := startWith(ctx, t, "soak-stages.yaml", plane.WithoutHeartbeats())
	s := &soak{cluster: c, poolOf: map[string]string{}, consolidated: map[string]time.Time{}, drifted: map[string]bool{}}
	scores := []*score{newScore("plugin", s.plugin)}
	if *baseline != "" {
		scores = append(scores, newScore("baseline", *baseline))
	}
	if *moments != "" {
		if err := os.MkdirAll(*moments, 0o750); err != nil {
			t.Fatal(err)
		}
	}
	s.begin(ctx, t)
	for begin := time.Now(); time.Since(begin) < *soakFor; s.round++ {
		next := time.Now().Add(askEvery)
		if time.Since(begin) >= time.Duration(s.steps)*stepEvery {
			if step := s.step(ctx, t); step != "" {
				t.Logf("round %d, after %.0f s: %s", s.round, time.Since(begin).Seconds(), step)
			}
		}
		s.drain(ctx, t)
		s.askAll(ctx, t, scores)
		time.Sleep(time.Until(next))
	}
	s.readDisruptions(ctx, t)
	t.Logf("%d rounds; Karpenter consolidated %d nodes and replaced %d for drift", s.round, len(s.consolidated), len(s.drifted))
	if missed := len(s.consolidated) == 0 || len(s.drifted) == 0; missed && s.steps > 2*cycle {
		t.Error("the cluster was not disrupted for both reasons")
	}
	for _, sc := range scores {
		s.refute(t, sc)
		t.Log(sc)
	}
	sc := scores[0]
	if float64(sc.answers) < answersPerMinute*soakFor.Minutes() {
		t.Errorf("only %d answers: the host is too slow", sc.answers)
	}
	if sc.wrong > 0 {
		t.Errorf("%d of %d answers are wrong", sc.wrong, sc.answers)
	}
	for _, f := range faults {
		if sc.asked[f] == 0 || float64(sc.leads[f]) < leastLeading*float64(sc.asked[f]) {
			t.Errorf("%s leads %d of %d answers about %s %s", f.code, sc.leads[f], sc.asked[f], f.kind, f.name)
		}
	}
}

func newScore(name, plugin string) *score {
	return &score{name: name, plugin: plugin, kinds: map[string]int{}, asked: map[fault]int{}, leads: map[fault]int{}}
}

func (sc *score) String() string {
	lines := []string{fmt.Sprintf("%s: %d of %d answers are wrong", sc.name, sc.wrong, sc.answers)}
	for _, kind := range slices.Sorted(maps.Keys(sc.kinds)) {
		lines = append(lines, fmt.Sprintf("%5d %s", sc.kinds[kind], kind))
	}
	for _, f := range faults {
		lines = append(lines, fmt.Sprintf("%s leads %d of %d answers", f.code, sc.leads[f], sc.asked[f]))
	}
	return strings.Join(lines, "\n")
}

// observe notes what Karpenter is doing, and returns the nodes of the healthy pool.
func (s *soak) observe(ctx context.Context, t *testing.T) (healthy []string) {
	t.Helper()
	for _, claim := range s.list(ctx, t, nodeClaims) {
		node, _, _ := unstructured.NestedString(claim.Object, "status", "nodeName")
		pool := claim.GetLabels()[poolLabel]
		s.poolOf[node] = pool
		s.poolOf[claim.GetName()] = pool
		if node != "" && pool == healthyPool {
			healthy = append(healthy, node)
		}
		switch {
		case !is(claim, "DisruptionReason"):
			continue
		case is(claim, "Drifted"):
			s.drifted[node] = true
		case s.consolidated[node].IsZero():
			s.consolidated[node] = time.Now()
		}
	}
	return healthy
}

// readDisruptions adds the nodes that Karpenter removed between two observations, from its events.
func (s *soak) readDisruptions(ctx context.Context, t *testing.T) {
	t.Helper()
	for _, event := range s.list(ctx, t, events) {
		message, _, _ := unstructured.NestedString(event.Object, "message")
		node, _, _ := unstructured.NestedString(event.Object, "involvedObject", "name")
		switch reason, ok := strings.CutPrefix(message, "Disrupting Node: "); {
		case !ok:
			continue
		case strings.HasPrefix(reason, "Drifted"):
			s.drifted[node] = true
		case s.consolidated[node].IsZero():
			s.consolidated[node] = event.GetCreationTimestamp().Time
		}
	}
}

// askAll asks one round of questions. A command with several names gives an answer for each.
func (s *soak) askAll(ctx context.Context, t *testing.T, scores []*score) {
	t.Helper()
	healthy := s.observe(ctx, t)
	pinned := s.places(ctx, t)[pinnedPool]
	someNodes := []string{"explain", "node", pinned}
	if len(healthy) > 0 {
		someNodes = append(someNodes, healthy[s.round%len(healthy)])
	}
	var replies []*reply
	var asking sync.WaitGroup
	for _, question := range [][]string{
		{"scan", "-A"},
		{"explain", "nodepool", healthyPool, pdbPool, frozenPool},
		someNodes,
		{"explain", "deploy", []string{"web", "api"}[s.round%2]},
		{"explain", "deploy", []string{"leaks", "typo"}[s.round%2]},
	} {
		for _, sc := range scores {
			r := &reply{score: sc, question: question}
			replies = append(replies, r)
			asking.Go(func() { // no debug pods: kwok cannot run them
				r.out, r.errs, r.err = plane.Noderes(ctx, sc.plugin, s.Dir(), s.kubeconfig, slices.Concat(question, []string{"--access=api", "--timeout=2m", "-o", "json"})...)
			})
		}
	}
	asking.Wait()
	s.observe(ctx, t)
	for _, r := range replies {
		s.judge(ctx, t, r, pinned)
	}
	if *moments != "" {
		file := filepath.Join(*moments, fmt.Sprintf("%03d.tar.gz", s.round))
		if _, errs, err := plane.Noderes(ctx, s.plugin, s.Dir(), s.kubeconfig, "collect", "nodepool", "--access=api", "--timeout=2m", "-o", file); err != nil {
			t.Errorf("collect: %v\n%s", err, errs)
		}
	}
}

// A reply is the output of one command.
type reply struct {
	score     *score
	question  []string
	out, errs []byte
	err       error
}

func (s *soak) judge(ctx context.Context, t *testing.T, got *reply, pinned string) {
	t.Helper()
	sc := got.score
	question := got.question
	out := got.out
	err := got.err
	var list struct {
		soakReport
		Items []soakReport
	}
	if err == nil {
		err = json.Unmarshal(out, &list)
	}
	if err != nil {
		if removed := question[1] == "node" && !slices.Contains(s.observe(ctx, t), question[len(question)-1]); !removed {
			sc.answers++
			s.wrong(t, sc, out, map[string]string{"error": fmt.Sprintf("%v: %v: %s", question, err, got.errs)})
		}
		return
	}
	if list.Items == nil {
		list.Items = []soakReport{list.soakReport}
	}
	for _, r := range list.Items {
		sc.answers++
		s.wrong(t, sc, out, s.falseAlarms(ctx, t, r))
		subject := r.Metadata.Name
		switch {
		case question[1] == "deploy":
			subject = question[2]
		case subject == pinned:
			subject = pinnedPool
		}
		if i := slices.IndexFunc(faults, func(f fault) bool { return f.kind == question[1] && f.name == subject }); i >= 0 {
			sc.asked[faults[i]]++
			if r.Answer.Code == faults[i].code {
				sc.leads[faults[i]]++
			} else {
				t.Logf("%s, round %d: %s leads for %s: %s", sc.name, s.round, r.Answer.Code, subject, r.Answer.Headline)
			}
		}
		if question[1] == "node" && r.Answer.Confidence == "proven" && r.saysItStays() {
			sc.claims = append(sc.claims, claim{r.Metadata.Name, r.Answer.Code, time.Now()})
		}
	}
}

// saysItStays leaves out the answers about a state with an end of its own, such as a PodDisruptionBudget during a rollout.
func (r soakReport) saysItStays() bool {
	for _, f := range r.Findings {
		if f.Lead && f.Passing {
			return false
		}
	}
	timed := []string{"already-disrupting", "nodeclaim-not-initialized", "consolidate-after-running", "budget-used-up"}
	return slices.Contains(keeps, r.Answer.Code) && !slices.Contains(timed, r.Answer.Code)
}

// falseAlarms are the summaries of the warnings and critical findings that no fault justifies, by code.
func (s *soak) falseAlarms(ctx context.Context, t *testing.T, r soakReport) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, f := range r.Findings {
		owner, _, _ := strings.Cut(f.Subject.Name, "-") // a pod's Deployment
		if pool, ok := s.poolOf[f.Subject.Name]; ok {
			owner = pool
		}
		if f.Severity == "info" || slices.Contains(plantedCodes[owner], f.Code) {
			continue
		}
		ofHealthyPool := slices.Contains([]string{healthyPool, "web", "api"}, owner)
		if ofTurnover := f.Code == "high-turnover" || f.Code == "workload-evicted"; !ofTurnover || !ofHealthyPool || !s.churns(ctx, t) {
			out[f.Code] = fmt.Sprint(f.Summary, " ", f.Because)
		}
	}
	return out
}

// churns reports whether Karpenter has consolidated the healthy pool three times. Its load returns every 5 minutes, so that is a
// real loop. Whether it happens depends on where the scheduler has put the pods.
func (s *soak) churns(ctx context.Context, t *testing.T) bool {
	t.Helper()
	const loop = 3
	s.readDisruptions(ctx, t)
	removed := 0
	for node := range s.consolidated {
		if s.poolOf[node] == healthyPool {
			removed++
		}
	}
	return removed >= loop
}

// wrong counts an answer that has any of the problems, and saves it.
func (s *soak) wrong(t *testing.T, sc *score, answer []byte, problems map[string]string) {
	t.Helper()
	if len(problems) == 0 {
		return
	}
	sc.wrong++
	for kind, text := range problems {
		const examples = 3
		sc.kinds[kind]++
		if sc.kinds[kind] <= examples {
			t.Logf("%s, round %d: %s: %s", sc.name, s.round, kind, text)
		}
	}
	if *moments != "" && len(answer) > 0 {
		if err := os.WriteFile(filepath.Join(*moments, fmt.Sprintf("%03d-%s-%d.json", s.round, sc.name, sc.wrong)), answer, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// refute counts the proven answers that a node stays which Karpenter then consolidated, although no workload had shrunk.
func (s *soak) refute(t *testing.T, sc *score) {
	t.Helper()
	for _, c := range sc.claims {
		chosen := s.consolidated[c.node]
		soonAfter := chosen.After(c.at) && chosen.Sub(c.at) <= refutedWithin
		shrank := slices.ContainsFunc(s.shrunk, func(at time.Time) bool { return at.After(c.at) && at.Before(chosen) })
		if soonAfter && !shrank {
			s.wrong(t, sc, nil, map[string]string{"refuted " + c.code: fmt.Sprintf("Karpenter chose node %s %.0f s later", c.node, chosen.Sub(c.at).Seconds())})
		}
	}
}
