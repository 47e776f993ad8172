package sweeps

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// misleading are words that rules once looked for in sentences, or that the messages of other programs contain.
var misleading = []string{"reclaimable", "volume", "secret", "timeout", "affinity", "taint", "port", "forbidden", "memory", "unready", "denied", "quota", "whatif", "notfound"}

// renamable are the names in a snapshot that carry no meaning: of its users' pods, PDBs, taints and images.
// The end of a known program's image does carry meaning, so those are listed apart.
func renamable(s *snapshot.Snapshot) (names, programImages []string) {
	add := func(name string) {
		// A name without a dash, digit or slash is often a plain word too, which a textual renaming would hit.
		if strings.ContainsAny(name, "-/0123456789") && len(name) > 4 && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	pods, _ := s.Pods()
	for _, p := range pods {
		if p.Namespace == "kube-system" || strings.Contains(p.Name, "karpenter") || strings.Contains(p.Name, "autoscaler") {
			continue // system components are recognized by name
		}
		if len(p.OwnerReferences) == 0 {
			add(p.Name)
		}
		for _, container := range p.Spec.Containers {
			repository, _, _ := strings.Cut(container.Image, ":")
			row, known := program.OfImage(container.Image)
			switch {
			case !strings.Contains(repository, "example"), slices.Contains(programImages, repository):
				continue
			case known && row.HasImage(container.Image):
				programImages = append(programImages, repository)
			default:
				add(repository)
			}
		}
	}
	pdbs, _ := s.PodDisruptionBudgets()
	for _, pdb := range pdbs {
		// A textual renaming would hit the workload of that name too, but not the names of its pods.
		isLabel := slices.ContainsFunc(pods, func(p corev1.Pod) bool { return slices.Contains(slices.Collect(maps.Values(p.Labels)), pdb.Name) })
		if len(pdb.OwnerReferences) == 0 && !isLabel {
			add(pdb.Name)
		}
	}
	nodes, _ := s.Nodes()
	for _, n := range nodes {
		for _, taint := range n.Spec.Taints {
			if slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Namespace == taint.Key }) {
				continue // a textual renaming would hit the namespace too
			}
			if taint.Key == "arch" {
				continue // and this one a label of Karpenter's metrics
			}
			if (!strings.Contains(taint.Key, "/") && taint.Key == strings.ToLower(taint.Key)) || strings.Contains(taint.Key, "example") {
				names = append(names, taint.Key)
			}
		}
	}
	return names, programImages
}

// causesOf lists what renaming must keep: the answer, and each finding's code, reason and kinds of fix.
func causesOf(r report.Report) []string {
	out := []string{fmt.Sprint("answer ", r.Answer.Code, " ", r.Answer.Reason)}
	for _, f := range r.Findings {
		line := fmt.Sprint(f.Code, " ", f.Reason, " ", f.Confidence, " ", f.ShortFix)
		for _, remedy := range f.Remedies {
			line += fmt.Sprint(" |", remedy.Steps.Effect(), remedy.Steps.Runnable())
			for _, e := range remedy.Edits {
				line += fmt.Sprint(" ", e.Type, " ", e.Kind)
			}
		}
		out = append(out, line)
	}
	slices.Sort(out)
	return out
}

func TestSweepRenamingChangesNoReasonAndNoKindOfFix(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(*seed, 1))
	compared := 0
	for _, recording := range allRecorded() {
		names, programImages := renamable(recording.s)
		files, err := bundletest.ArchiveFiles(recording.name)
		if len(names)+len(programImages) == 0 || err != nil || len(files) > 200 {
			continue
		}
		// A suffix keeps the order of names, and the prefixes by which an image names its runtime.
		suffix := "-" + misleading[random.IntN(len(misleading))]
		quoted := make([]string, len(names))
		for i, name := range names {
			quoted[i] = regexp.QuoteMeta(name)
		}
		re := regexp.MustCompile(`(^|[^\w.-])(` + strings.Join(quoted, "|") + `)($|[^\w/-])`)
		rename := func(text string) string {
			for _, image := range programImages { // these move to another registry
				text = strings.ReplaceAll(text, `"`+image, `"mirror`+suffix+".example/"+image)
			}
			if !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(text, name) }) {
				return text
			}
			return re.ReplaceAllString(text, "${1}${2}"+suffix+"${3}")
		}
		renamed := map[string]string{}
		for name, text := range files {
			renamed[name] = rename(text)
		}
		after := askAll(snapshotOf(t, renamed))
		for key, before := range recording.reports {
			r, ok := after[rename(key)]
			if !ok {
				t.Errorf("%s %s: no answer after renaming", recording.name, key)
				continue
			}
			compared++
			was := causesOf(before)
			now := causesOf(r)
			if !slices.Equal(was, now) {
				t.Errorf("%s %s with %s:\n was %q\n now %q", recording.name, key, suffix, was, now)
			}
		}
	}
	if compared < 300 {
		t.Errorf("only %d answers compared", compared)
	}
}
