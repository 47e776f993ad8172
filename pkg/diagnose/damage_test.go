package diagnose

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// exhaustive damages every file in every way, which takes minutes; else each is
// damaged in one way, in turn.
var exhaustive = flag.Bool("exhaustive", false, "damage every file in every way")

// damages are what a file may hold by accident or by malice.
var damages = map[string]string{
	"empty":    "",
	"garbage":  "\x1b]0;zq9\a { \"a\": [ -0x \xff\xfe",
	"max":      "max\n",
	"negative": "-1\n",
	"2^64":     "18446744073709551616\n",
	"NULs":     strings.Repeat("\x00", 64<<10),
}

// One file of a pod's cgroups, or of its node, is lost or holds something else.
// Whatever that is, there is a report, nothing in it is proven by what cannot
// be understood, and with less known nothing new is proven.
func TestSweepDamagedFile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		on   func(testing.TB) *bundletest.Bundle
	}{{"oom", bundletest.OOMPod}, {"throttled", bundletest.ThrottledPod}, {"excl-a", bundletest.ExclusivePod}, {"oom-pod", bundletest.PodLimitPod}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			b := c.on(t)
			bundletest.Lighten(b)
			whole := bundletest.ReadTree{Tree: b.Fsys(), Read: map[string]bool{}}
			proven := map[string]bool{}
			for _, f := range explainTree(t, whole, b).Findings {
				proven[bundletest.FormatFinding(f)] = true
			}
			runs := 0
			for i, file := range slices.Sorted(maps.Keys(whole.Files)) {
				if file == "bundle.json" || strings.HasPrefix(file, "cluster/") {
					continue
				}
				// A file that nobody reads can do harm only by its absence. Of the
				// first sample only counters are read: one damage of each is enough.
				first := strings.Contains(file, "/samples/0/")
				kinds := slices.Sorted(maps.Keys(damages))
				if !*exhaustive || first {
					kinds = kinds[i%len(kinds):][:1]
				}
				switch lost := *exhaustive || i%8 == 0; {
				case !whole.Read[file] && (first || !lost):
					kinds = nil
				case !whole.Read[file]:
					kinds = []string{"lost"}
				case lost:
					kinds = append(kinds, "lost")
				}
				d := damage{t: t, b: b, whole: whole.Tree, proven: proven, file: file}
				for _, kind := range kinds {
					d.run(kind)
					runs++
				}
			}
			if runs < 60 {
				t.Errorf("only %d runs", runs)
			}
			t.Logf("%d runs", runs)
		})
	}
}

func explainTree(t testing.TB, fsys fs.FS, b *bundletest.Bundle) report.Report {
	t.Helper()
	s, err := snapshot.FromFS(fsys)
	if err != nil {
		t.Fatal(err)
	}
	r, err := Pod(s, b.Pod().Namespace, b.Pod().Name, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

type damage struct {
	t      *testing.T
	b      *bundletest.Bundle
	whole  bundletest.Tree
	proven map[string]bool // with the file whole
	file   string
}

// run reports on the bundle with one file damaged.
func (d damage) run(kind string) {
	t := d.t
	defer func() {
		if p := recover(); p != nil {
			t.Errorf("%s of %s: panic: %v", kind, d.file, p)
		}
	}()
	fsys := d.whole.With(d.file, []byte(damages[kind]))
	if kind == "lost" {
		fsys = d.whole.Without(d.file)
	}
	s, err := snapshot.FromFS(fsys)
	if err != nil {
		if d.file != "gaps.json" {
			t.Errorf("%s of %s: %v", kind, d.file, err)
		}
		return
	}
	r, err := Pod(s, d.b.Pod().Namespace, d.b.Pod().Name, Options{})
	if err != nil {
		t.Errorf("%s of %s: %v", kind, d.file, err)
		return
	}
	if len(r.Findings) == 0 {
		t.Errorf("%s of %s: no finding", kind, d.file)
	}
	for _, w := range bundletest.Malformed(r.Findings) {
		t.Errorf("%s of %s: %s", kind, d.file, w)
	}
	_, inNode, _ := strings.Cut(d.file, "/root/")
	if legitimate(inNode, damages[kind]) {
		return
	}
	for _, f := range r.Findings {
		cites := kind != "lost" && slices.ContainsFunc(f.Because, func(e report.Evidence) bool { return cited(e.Source, d.file, inNode) })
		switch {
		case f.Confidence != report.Proven:
		case f.Code == report.KubeletCheckpointInvalid, f.Code == report.EvidenceMissing, f.Code == report.OOMCauseUnproven:
			// These speak of what is damaged or lost.
		case cites:
			t.Errorf("%s of %s proves %s", kind, d.file, bundletest.FormatFinding(f))
		case !d.proven[bundletest.FormatFinding(f)]:
			t.Errorf("%s of %s, and less is known: now %s", kind, d.file, bundletest.FormatFinding(f))
		}
	}
}

// cited says whether a source of evidence is a file of the bundle.
func cited(source, file, inNode string) bool {
	for k := range 2 {
		if strings.Contains(file, fmt.Sprintf("/samples/%d/", k)) {
			return source == fmt.Sprintf("node:/%s@%d", inNode, k)
		}
	}
	return inNode != "" && source == "node:/"+inNode || strings.HasSuffix(file, "kernel.log") && source == "kernel:log"
}

// legitimate says whether the kernel could have written the text into the file.
func legitimate(file, text string) bool {
	name := path.Base(file)
	g := cgroup.Group{FS: fstest.MapFS{"sys/fs/cgroup/g/" + name: {Data: []byte(text)}}, Path: "/g"}
	var err error
	switch name {
	case "memory.max":
		_, err = g.MemoryMax()
	case "memory.high":
		_, err = g.MemoryHigh()
	case "memory.low":
		_, err = g.MemoryLow()
	case "memory.min":
		_, err = g.MemoryMin()
	case "oom_score_adj":
		_, err = strconv.Atoi(strings.TrimSpace(text))
	case "cpuset.cpus":
		_, err = g.CPUSetCPUs()
	case "cpuset.cpus.effective":
		_, err = g.CPUSetCPUsEffective()
	default:
		err = errors.ErrUnsupported
	}
	return err == nil
}
