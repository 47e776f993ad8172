package sweeps

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload/debugpod"
)

// A renaming puts a prefix before names, which reverses their order.
type renaming struct {
	// objects are pods and nodes. They are replaced wherever they occur, and containers only where the context shows one.
	objects, containers map[string]string
}

var (
	reversingPrefix = regexp.MustCompile(`r\d{4}x-`)
	namedByWebhook  = regexp.MustCompile(`^(istio-|linkerd-|vault-agent|daprd|opentelemetry-)`)
	beforeContainer = regexp.MustCompile(`(?i)(container(name)?\\?"?[=: ] ?\\?"?|containers\{)$`)
)

func reversed(names []string) map[string]string {
	slices.Sort(names)
	out := map[string]string{}
	for i, name := range slices.Compact(names) {
		out[name] = fmt.Sprintf("r%04dx-%s", 9999-i, name)
	}
	return out
}

func newRenaming(s *snapshot.Snapshot, files map[string]string) renaming {
	objects := slices.Clone(s.NodeNames())
	var containers, fixed []string
	pods, _ := s.Pods()
	pdbs, _ := s.PodDisruptionBudgets()
	// Only its name ties the event of a rejected pod to the controller that is still replacing it.
	retrying := map[string]bool{}
	for _, p := range pods {
		if facts.IsRetry(s, &p) {
			retrying[metav1.GetControllerOf(&p).Name] = true
		}
	}
	for _, p := range pods {
		system := p.Namespace == "kube-system" || strings.Contains(p.Name, "karpenter") || strings.Contains(p.Name, "autoscaler")
		// The name of a StatefulSet's pod is its identity, and an operator may name a PDB after the pod that it guards.
		owner := metav1.GetControllerOf(&p)
		namesPDB := slices.ContainsFunc(pdbs, func(pdb policyv1.PodDisruptionBudget) bool { return pdb.Name == p.Name })
		namesOwner := owner != nil && (owner.Kind == "StatefulSet" || retrying[owner.Name])
		if !system && !debugpod.Is(&p) && !namesPDB && !namesOwner {
			objects = append(objects, p.Name)
		}
		all := slices.Concat(p.Spec.InitContainers, p.Spec.Containers)
		for _, container := range all {
			if system || namedByWebhook.MatchString(container.Name) { // not the user's choice
				fixed = append(fixed, container.Name)
			} else if len(all) > 1 {
				containers = append(containers, container.Name)
			}
		}
	}
	if strings.Contains(files["cluster/dry-runs.json"], `"denied"`) {
		containers = nil // the key of a recorded dry run covers their names
	}
	var checkpoints string // their checksums cover the names of containers
	for name, text := range files {
		if strings.HasSuffix(name, "_manager_state") || strings.HasSuffix(name, "_checkpoint") {
			checkpoints += text
		}
	}
	return renaming{
		// A name without a dash or digit is often a plain word too.
		objects: reversed(slices.DeleteFunc(objects, func(name string) bool { return !strings.ContainsAny(name, "-0123456789") })),
		containers: reversed(slices.DeleteFunc(containers, func(name string) bool {
			return slices.Contains(fixed, name) || strings.Contains(checkpoints, `"`+name+`"`)
		})),
	}
}

// replaceNames calls replace with each word that could be a name, and the text before it.
func replaceNames(text string, replace func(before, name string) string) string {
	inName := func(c byte) bool { return isWord(c) || c == '-' || c == '.' }
	var out strings.Builder
	for i := 0; i < len(text); {
		end := i
		for end < len(text) && inName(text[end]) {
			end++
		}
		if name := strings.TrimRight(text[i:end], "."); name != "" {
			out.WriteString(replace(text[max(0, i-24):i], name))
			i += len(name)
		} else {
			out.WriteByte(text[i])
			i++
		}
	}
	return out.String()
}

func (r renaming) text(text string) string {
	return replaceNames(text, func(before, name string) string {
		if to, ok := r.containers[name]; ok && beforeContainer.MatchString(before) {
			return to
		}
		return cmp.Or(r.objects[name], name)
	})
}

func (r renaming) files(t *testing.T, files map[string]string) map[string]string {
	t.Helper()
	out := map[string]string{}
	for name, text := range files {
		var document any
		d := json.NewDecoder(strings.NewReader(text))
		d.UseNumber()
		if strings.HasSuffix(name, ".json") && d.Decode(&document) == nil {
			r.document(document)
			data, err := json.Marshal(document)
			if err != nil {
				t.Fatal(err)
			}
			text = string(data)
		}
		out[r.path(name)] = r.text(text)
	}
	return out
}

func (r renaming) path(name string) string {
	parts := strings.Split(name, "/")
	switch {
	case parts[0] == "nodes" && len(parts) > 1:
		parts[1] = r.text(parts[1])
	case strings.HasPrefix(name, "cluster/logs/"):
		container, suffix, _ := strings.Cut(path.Base(name), ".")
		return path.Join(r.text(path.Dir(name)), cmp.Or(r.containers[container], container)+"."+suffix)
	}
	return strings.Join(parts, "/")
}

// document renames the items of lists of containers, and sorts objects by their new names, as the API server would.
func (r renaming) document(value any) {
	object, _ := value.(map[string]any)
	for key, child := range object {
		r.document(child)
		list, _ := child.([]any)
		ofContainers := strings.HasSuffix(key, "ontainers") || strings.HasSuffix(key, "ontainerStatuses")
		for _, item := range list {
			r.document(item)
			k, _ := item.(map[string]any)
			if name, _ := k["name"].(string); ofContainers && r.containers[name] != "" {
				k["name"] = r.containers[name]
			}
		}
		if key == "items" {
			slices.SortStableFunc(list, func(a, b any) int { return cmp.Compare(r.sortKey(a), r.sortKey(b)) })
		}
	}
}

// sortKey is empty for an object that keeps its name, so that only renamed objects move.
func (r renaming) sortKey(item any) string {
	object, _ := item.(map[string]any)
	metadata, _ := object["metadata"].(map[string]any)
	name, _ := metadata["name"].(string)
	return r.objects[name]
}

// verdict is what a renaming must keep. It names no pod or node, because of two equal ones either may be chosen.
func (r renaming) verdict(of report.Report) []string {
	lead := of.Findings[of.LeadIndex()]
	lines := []string{fmt.Sprint("answer ", of.Answer.Code, " ", of.Answer.Reason, " ", of.Answer.Confidence, " ", lead.Subject.Container)}
	if fix := of.Answer.Fix; fix != nil {
		unnamed := *fix
		unnamed.Edits = slices.Clone(fix.Edits)
		for i := range unnamed.Edits {
			unnamed.Edits[i].Name = ""
		}
		for _, line := range changesOf(&unnamed) {
			lines = append(lines, "fix "+line)
		}
	}
	for _, f := range of.Findings {
		lines = append(lines, fmt.Sprint(bundletest.FormatFinding(f), " ", f.Reason, " ", f.Severity))
	}
	for i, line := range lines {
		lines[i] = replaceNames(reversingPrefix.ReplaceAllString(line, ""), func(_, name string) string {
			if r.objects[name] != "" && r.containers[name] == "" {
				return "NAME"
			}
			return name
		})
	}
	slices.Sort(lines)
	return lines
}

// tiedNodes are the bundles in which the simulation may take either of two nodes first, and those nodes have different blockers.
var tiedNodes = []string{
	"budgets/grace-period-outlasts-the-drift-window/bundle", "removals/do-not-evict-has-no-effect/bundle",
	"scale-down/nominations-of-moves-are-no-blocker/bundle", "scale-down/static-pool-with-a-waiting-pod-keeps-its-count/bundle",
	"verify/turnover-stops-after-the-fix/bundle",
}

// tiedContainers is a bundle in which two containers need the same fix, so that a node's answer takes the first by name.
const tiedContainers = "cpu/waiting-pod-on-a-full-node/bundle"

// tiedPods is a bundle in which the kubelet may evict either of two pods next.
const tiedPods = "evictions/rejected-pod-names-the-wrong-threshold/bundle"

func TestSweepReversingNamesChangesOnlyNames(t *testing.T) {
	compared := 0
	for _, recording := range swept() {
		files, err := bundletest.ArchiveFiles(recording.name)
		if err != nil {
			t.Fatal(err)
		}
		names := newRenaming(recording.s, files)
		hasTie := slices.Contains(tiedNodes, recording.name) || recording.name == tiedContainers || recording.name == tiedPods
		if len(names.objects)+len(names.containers) == 0 || hasTie {
			continue
		}
		ask := asker(snapshotOf(t, names.files(t, files)))
		// A fix that frees some of several equal nodes is shown for those that the simulation takes first, which their names decide.
		var nodeFixesBefore, nodeFixesAfter []string
		for _, key := range recording.keys() {
			after, err := ask(names.text(key))
			if err != nil {
				t.Errorf("%s %s: %v", recording.name, key, err)
				continue
			}
			compared++
			was := names.verdict(recording.reports[key])
			now := names.verdict(after)
			if strings.HasPrefix(key, "node/") {
				was = moveFixes(was, &nodeFixesBefore)
				now = moveFixes(now, &nodeFixesAfter)
			}
			if lost, gained := difference(was, now); len(lost)+len(gained) > 0 {
				t.Errorf("%s %s: was %q, now %q", recording.name, key, lost, gained)
			}
		}
		if lost, gained := difference(nodeFixesBefore, nodeFixesAfter); len(lost)+len(gained) > 0 {
			t.Errorf("%s: the fixes of its nodes were %q, now %q", recording.name, lost, gained)
		}
	}
	atLeast(t, compared, 1000, "answers")
}

// moveFixes moves the lines of a verdict's fix to a list, and returns the others.
func moveFixes(verdict []string, to *[]string) (rest []string) {
	for _, line := range verdict {
		if strings.HasPrefix(line, "fix ") {
			*to = append(*to, line)
		} else {
			rest = append(rest, line)
		}
	}
	return rest
}

// difference returns the lines that occur more often in a, and those that occur more often in b.
func difference(a, b []string) (onlyA, onlyB []string) {
	surplus := map[string]int{}
	for _, line := range a {
		surplus[line]++
	}
	for _, line := range b {
		surplus[line]--
	}
	for _, line := range slices.Sorted(maps.Keys(surplus)) {
		if surplus[line] > 0 {
			onlyA = append(onlyA, line)
		} else if surplus[line] < 0 {
			onlyB = append(onlyB, line)
		}
	}
	return onlyA, onlyB
}

func isWord(b byte) bool {
	return ('0' <= b && b <= '9') || ('a' <= b && b <= 'z') || ('A' <= b && b <= 'Z')
}
