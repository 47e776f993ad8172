package sweeps

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// sampled is a recorded node with all its files.
func sampled(t *testing.T, archive string) *bundletest.Bundle {
	t.Helper()
	files, err := bundletest.ArchiveFiles(archive)
	if err != nil {
		t.Fatal(err)
	}
	b := &bundletest.Bundle{T: t, Files: files, Driver: cgroup.Systemd}
	b = b.Clone()
	b.T = t
	b.Pods, err = bundletest.ItemsOf[corev1.Pod](files[podsFile])
	if err != nil {
		t.Fatal(err)
	}
	b.Nodes, err = bundletest.ItemsOf[corev1.Node](files["cluster/nodes.json"])
	if err != nil {
		t.Fatal(err)
	}
	b.Events, err = bundletest.ItemsOf[corev1.Event](files["cluster/events.json"])
	if err != nil {
		t.Fatal(err)
	}
	b.Node = b.Nodes[0].Name
	return b
}

// scraped is what the kubelet told of the recorded node smt2, two minutes after its
// last sample.
func scraped(t testing.TB) string {
	t.Helper()
	f, err := os.Open(root + "test/integration/testdata/smt2/metrics-cadvisor.txt.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	r, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// told writes the counters of the first sample as a kubelet tells them, which has read
// each cgroup at a time of its own: on the way from the first sample to the second.
func told(b *bundletest.Bundle) string {
	b.T.Helper()
	samples := b.Open().Node(b.Node).Samples()
	first := samples[0]
	last := samples[1]
	var out strings.Builder
	prefix := fmt.Sprintf("nodes/%s/samples/0/root/sys/fs/cgroup", b.Node)
	var groups []string
	for file := range b.Files {
		if rest, ok := strings.CutPrefix(file, prefix); ok && path.Base(rest) == "cpu.stat" {
			groups = append(groups, path.Dir(rest))
		}
	}
	slices.Sort(groups)
	for i, id := range groups {
		if level := cgroup.ParsePath(id); (level.Level == cgroup.Other && id != "/") || level.Nested != "" {
			continue // none that a kubelet watches
		}
		part := float64(i%7) / 20
		at := first.Time.Add(time.Duration(part * float64(last.Time.Sub(first.Time))))
		line := func(series string, value float64, stamped bool) {
			fmt.Fprintf(&out, "%s{cpu=\"total\",id=%q} %v", series, id, value)
			if stamped {
				fmt.Fprintf(&out, " %d", at.UnixMilli())
			}
			out.WriteByte('\n')
		}
		before := cgroup.Group{FS: first.Files, Path: id}
		after := cgroup.Group{FS: last.Files, Path: id}
		between := func(a, b uint64) float64 { return float64(a) + float64(int64(part*(float64(b)-float64(a)))) }
		was, errA := before.CPUStat()
		is, errB := after.CPUStat()
		if errA != nil || errB != nil {
			continue
		}
		cpuCounters := was.Counters()
		counters := is.Counters()
		line(kubeletstats.UsageSeconds, between(cpuCounters.UsageUsec, counters.UsageUsec)/1e6, true)
		if quota, err := before.CPUMax(); err == nil {
			line(kubeletstats.Period, float64(quota.Period), false)
			if !quota.Max {
				line(kubeletstats.Quota, float64(quota.Quota), false)
				line(kubeletstats.Periods, between(uint64(cpuCounters.Periods), uint64(counters.Periods)), true)
				line(kubeletstats.ThrottledPeriods, between(uint64(cpuCounters.Throttled), uint64(counters.Throttled)), true)
				line(kubeletstats.ThrottledSeconds, between(cpuCounters.ThrottledUsec, counters.ThrottledUsec)/1e6, true)
			}
		}
		for resource, series := range map[string][2]string{"cpu": {kubeletstats.CPUWaiting, kubeletstats.CPUStalled}, "memory": {kubeletstats.MemoryWaiting, kubeletstats.MemoryStalled}} {
			was, errA := before.Pressure(resource)
			is, errB := after.Pressure(resource)
			if errA == nil && errB == nil && was.Some != nil && is.Some != nil && was.Full != nil && is.Full != nil {
				line(series[0], between(was.Some.Total, is.Some.Total)/1e6, true)
				line(series[1], between(was.Full.Total, is.Full.Total)/1e6, true)
			}
		}
	}
	return out.String()
}

// One sample and the kubelet's counters give each pod of a recorded node the verdicts
// that two samples give.
func TestKubeletsReadingStandsIn(t *testing.T) {
	scrape := func(b *bundletest.Bundle) string { return scraped(b.T) }
	// The container ran again between the node's reading and the kubelet's, and was
	// throttled then.
	again := map[string]string{"oom-init": "cpu-init-throttled@migrate proven"}
	for _, c := range []struct {
		name, archive string
		metrics       func(*bundletest.Bundle) string
		forget        int
		// lost is a verdict that one sample does not give, by pod.
		lost map[string]string
	}{
		{"smt2", "recordings/smt2-k612/bundle", told, 0, nil},
		// The root of that node counts half of what its groups do, so that nothing tells
		// which CPUs were idle.
		{"numa4", "recordings/numa4-k61/bundle", told, 0, map[string]string{"starved": "cpu-shared-pool-crowded@app likely"}},
		{"smt2, told after the first sample", "recordings/smt2-k612/bundle", scrape, 1, again},
		{"smt2, told after the second sample", "recordings/smt2-k612/bundle", scrape, 0, again},
	} {
		t.Run(c.name, func(t *testing.T) {
			both := sampled(t, c.archive)
			one := both.Clone()
			one.T = t
			one.Files["nodes/"+one.Node+"/"+facts.CadvisorFile] = c.metrics(both)
			one.ForgetKnown(fmt.Sprintf("nodes/%s/samples/%d", one.Node, c.forget))
			whole := both.Open()
			half := one.Open()
			rates := 0
			for _, p := range both.Pods {
				want, _ := verdictsOf(t, whole, p)
				want = slices.DeleteFunc(want, func(v string) bool { return v == c.lost[p.Name] })
				got, told := verdictsOf(t, half, p)
				if !slices.Equal(want, got) {
					t.Errorf("%s/%s\n two samples: %v\n one: %v", p.Namespace, p.Name, want, got)
				}
				rates += told
			}
			if rates < 5 {
				t.Errorf("%d findings quote the kubelet's reading", rates)
			}
		})
	}
}

// verdictsOf are a pod's findings, and how many of them quote the kubelet's counters.
func verdictsOf(t *testing.T, s *snapshot.Snapshot, p corev1.Pod) (all []string, told int) {
	t.Helper()
	r, err := diagnose.Pod(s, p.Namespace, p.Name, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range r.Findings {
		all = append(all, bundletest.FormatFinding(f))
		if slices.ContainsFunc(f.Because, func(e report.Evidence) bool { return e.Source == facts.CadvisorSource && !e.At.IsZero() }) {
			told++
		}
	}
	slices.Sort(all)
	return all, told
}

// What the kubelet tells is no first reading where it is of another cgroup, was set
// back, is too old or has no time: the totals of a life then stand in, and nothing is
// proven by them.
func TestKubeletsReadingIsRefused(t *testing.T) {
	edit := func(change func(line string) string) func(string) string {
		return func(text string) string {
			var out strings.Builder
			for line := range strings.Lines(text) {
				out.WriteString(change(line))
			}
			return out.String()
		}
	}
	stamps := regexp.MustCompile(` (\d{13})\n`)
	moved := func(by time.Duration) func(string) string {
		return func(text string) string {
			return stamps.ReplaceAllStringFunc(text, func(stamp string) string {
				ms, _ := strconv.ParseInt(strings.TrimSpace(stamp), 10, 64)
				return fmt.Sprintf(" %d\n", ms+by.Milliseconds())
			})
		}
	}
	const (
		proven = "cpu-quota-throttled@app proven"
		likely = "cpu-quota-throttled@app likely"
	)
	for _, c := range []struct {
		name string
		edit func(string) string
		want string
		gap  string
	}{
		{"as it is", func(s string) string { return s }, proven, ""},
		// The pod's cgroup, which repeats the limit, was there before.
		{"another container's", func(s string) string { return strings.ReplaceAll(s, "/cri-containerd-", "/cri-containerd-0") }, proven, "no reading of container app"},
		{"no times", func(s string) string { return stamps.ReplaceAllString(s, "\n") }, likely, "no reading of container app"},
		{"a second before the node's", func(s string) string {
			return stamps.ReplaceAllString(s, " 1796022308666\n")
		}, likely, "no reading of container app"},
		{"six minutes old", moved(-6 * time.Minute), likely, "no reading of container app"},
		{"before the node's boot", moved(-100 * time.Hour), likely, "no reading of container app"},
		{"a clock that is wrong by a few seconds", moved(15 * time.Second), likely, "do not fit into"},
		{"set back", edit(func(line string) string {
			if strings.HasPrefix(line, kubeletstats.Periods) {
				return strings.Replace(line, "} ", "} 1", 1)
			}
			return line
		}), likely, "went down"},
		{"another quota", edit(func(line string) string {
			if strings.HasPrefix(line, kubeletstats.Quota) {
				return strings.Replace(line, "} ", "} 1", 1)
			}
			return line
		}), likely, "cpu.max changed"},
		{"no pressure", edit(func(line string) string {
			if strings.HasPrefix(line, "container_pressure") {
				return ""
			}
			return line
		}), proven, ""},
		{"nothing", func(string) string { return "" }, likely, ""},
		{"rubbish", func(s string) string { return strings.ReplaceAll(s, "=", "") }, likely, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := bundletest.ThrottledPod(t)
			metrics := told(b)
			b.OneReading()
			b.Files["nodes/"+b.Node+"/"+facts.CadvisorFile] = c.edit(metrics)
			r, err := diagnose.Pod(b.Open(), b.Pod().Namespace, b.Pod().Name, diagnose.Options{})
			if err != nil {
				t.Fatal(err)
			}
			if !slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return bundletest.FormatFinding(f) == c.want }) {
				t.Errorf("no %s in %v", c.want, r.Findings)
			}
			if !slices.ContainsFunc(r.Gaps, func(g report.Gap) bool { return strings.Contains(g.Reason, c.gap) }) && c.gap != "" {
				t.Errorf("no gap %q in %v", c.gap, r.Gaps)
			}
			for _, m := range bundletest.Malformed(r.Findings) {
				t.Error(m)
			}
		})
	}
}

// Usage and throttling need two readings, but the findings of these nodes need only one.
func TestNodeFindingsNeedOneReading(t *testing.T) {
	findingsOf := func(b *bundletest.Bundle) []report.Finding {
		r, err := diagnose.Node(b.Open(), b.Node, diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		findings := r.Findings
		for i := range findings {
			if findings[i].Code == report.NodeHealthy {
				findings[i].Headline = "" // it says whether growth was measured
			}
		}
		return findings
	}
	for _, archive := range []string{"recordings/smt2-k612/bundle", "recordings/numa4-k61/bundle"} {
		two := sampled(t, archive)
		one := two.Clone()
		one.T = t
		one.OneReading()
		want, errWant := json.Marshal(findingsOf(two))
		got, errGot := json.Marshal(findingsOf(one))
		if errWant != nil || errGot != nil || string(want) != string(got) {
			t.Errorf("%s: another report: %s", archive, cmp.Diff(string(want), string(got)))
		}
	}
}
