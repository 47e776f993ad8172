package questions

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// scenePatches are merge patches for every object of a resource. If the scene lacks the resource, the text is its items.
type scenePatches map[string]string

func (patches scenePatches) applyTo(t *testing.T, s *snapshot.Snapshot) *snapshot.Snapshot {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	b := snapshot.NewBuilder()
	for _, resource := range []string{"pods", "nodes", "events", "deployments", "replicasets", "nodepools.karpenter.sh", "nodeclaims.karpenter.sh", "poddisruptionbudgets", "horizontalpodautoscalers", "verticalpodautoscalers"} {
		file := "cluster/" + resource + ".json"
		data, err := s.File(file)
		switch patch, patched := patches[resource]; {
		case patched && err != nil:
			data = []byte(`{"kind":"List","items":[` + patch + `]}`)
		case patched:
			var list struct{ Items []json.RawMessage }
			must(json.Unmarshal(data, &list))
			for i, item := range list.Items {
				if resource != "events" || strings.Contains(string(item), "Evicted pod") {
					list.Items[i], err = jsonpatch.MergePatch(item, []byte(patch))
					must(err)
				}
			}
			data, err = json.Marshal(map[string]any{"kind": "List", "items": list.Items})
			must(err)
		case err != nil:
			continue
		}
		must(b.Add(file, data))
	}
	patched, err := b.Build(s.Manifest())
	must(err)
	return patched
}

// preventionEdits spells each edit as "HOW KIND PATCH", and requires a cost and an undo.
func preventionEdits(t *testing.T, f report.Finding) (out []string) {
	t.Helper()
	for _, r := range f.Remedies {
		for _, e := range r.Edits {
			how := "run"
			patch := string(e.Patch)
			if !strings.HasPrefix(r.Command, "kubectl") {
				how = "manual"
			} else if r.Undo == nil || r.Undo.Command == "" {
				t.Errorf("no undo of %s", r.Command)
			}
			if e.Type == change.TypeCreate {
				_, patch, _ = strings.Cut(patch, `"spec":`)
			}
			if len(r.Cautions.Essential()) == 0 {
				t.Errorf("no cost of %s", patch)
			}
			out = append(out, fmt.Sprint(how, " ", e.Kind, " ", strings.NewReplacer(`"`, "", "{", "", "}", "").Replace(patch)))
		}
	}
	return out
}

func TestPreventionsAreEdits(t *testing.T) {
	const (
		pdbs        = "poddisruptionbudgets"
		hpas        = "horizontalpodautoscalers"
		deployments = "deployments"
		pools       = "nodepools.karpenter.sh"

		annotate = " Deployment spec:template:metadata:annotations:"
		pin      = annotate + "karpenter.sh/do-not-disrupt:true"
		newPDB   = "run PodDisruptionBudget maxUnavailable:1,selector:matchLabels:app:web"
		byVPA    = `{"reason":"EvictedByVPA","source":{"component":"vpa-updater"},"reportingComponent":null}`
	)
	pdb := func(name, labels string) string {
		return `{"metadata":{"namespace":"default","name":"` + name + `"},"spec":{"maxUnavailable":1,"selector":{"matchLabels":{` + labels + `}}}}`
	}
	vpa := func(mode string) string {
		return `{"apiVersion":"autoscaling.k8s.io/v1","kind":"VerticalPodAutoscaler","metadata":{"namespace":"default","name":"sizer"},
			"spec":{"targetRef":{"kind":"Deployment","name":"web"},"updatePolicy":{"updateMode":"` + mode + `"}}}`
	}
	capacity := func(types string) string {
		return `{"spec":{"template":{"spec":{"requirements":[{"key":"karpenter.sh/capacity-type","operator":"In","values":[` + types + `]}]}}}}`
	}
	onlyPin := []string{"run" + pin}
	for name, c := range map[string]struct {
		scene   string
		patches scenePatches
		want    []string
	}{
		"consolidation":         {"karpenter-consolidation", scenePatches{pdbs: ""}, []string{newPDB, "run" + pin}},
		"PDBs not read":         {"karpenter-consolidation", nil, onlyPin},
		"has a PDB":             {"karpenter-consolidation", scenePatches{pdbs: pdb("other", `"app":"web"`)}, onlyPin},
		"a canary has a PDB":    {"karpenter-consolidation", scenePatches{pdbs: pdb("canary", `"app":"web","track":"canary"`)}, onlyPin},
		"the name is taken":     {"karpenter-consolidation", scenePatches{pdbs: pdb("web", `"app":"other"`)}, onlyPin},
		"one replica":           {"karpenter-consolidation", scenePatches{pdbs: "", hpas: "", deployments: `{"spec":{"replicas":1}}`}, []string{"run Deployment spec:replicas:2", newPDB, "run" + pin}},
		"HPAs not read":         {"karpenter-consolidation", scenePatches{pdbs: "", deployments: `{"spec":{"replicas":1}}`}, onlyPin},
		"an unready replica":    {"karpenter-consolidation", scenePatches{pdbs: "", deployments: `{"status":{"readyReplicas":3,"availableReplicas":3}}`}, onlyPin},
		"Recreate":              {"karpenter-consolidation", scenePatches{deployments: `{"spec":{"strategy":{"type":"Recreate","rollingUpdate":null}}}`}, []string{"manual" + pin}},
		"one replica, no surge": {"karpenter-consolidation", scenePatches{deployments: `{"spec":{"replicas":1,"strategy":{"rollingUpdate":{"maxSurge":0}}}}`}, []string{"manual" + pin}},
		"Argo CD":               {"karpenter-consolidation", scenePatches{deployments: `{"metadata":{"annotations":{"argocd.argoproj.io/tracking-id":"shop:apps/Deployment:default/web"}}}`}, []string{"manual" + pin}},
		"paused":                {"karpenter-consolidation", scenePatches{deployments: `{"spec":{"paused":true}}`}, nil},
		"annotated since":       {"karpenter-consolidation", scenePatches{deployments: `{"spec":{"template":{"metadata":{"annotations":{"karpenter.sh/do-not-disrupt":"true"}}}}}`}, nil},
		"scale-down": {"karpenter-consolidation", scenePatches{"events": `{"reason":"ScaleDown","message":"deleting pod for node scale down","source":{"component":"cluster-autoscaler"},"reportingComponent":null}`},
			[]string{"run" + annotate + "cluster-autoscaler.kubernetes.io/safe-to-evict:false"}},
		"VPA":               {"karpenter-consolidation", scenePatches{"events": byVPA, "verticalpodautoscalers": vpa("Recreate")}, []string{"run VerticalPodAutoscaler spec:updatePolicy:updateMode:Initial"}},
		"VPA changed since": {"karpenter-consolidation", scenePatches{"events": byVPA, "verticalpodautoscalers": vpa("Initial")}, nil},
		"VPA not read":      {"karpenter-consolidation", scenePatches{"events": byVPA}, nil},
		"expiration":        {"karpenter-expiry", nil, []string{"run NodePool spec:template:spec:expireAfter:168h"}},
		"spot":              {"karpenter-spot-interruption", scenePatches{pdbs: "", pools: capacity(`"spot","on-demand"`)}, []string{"run Deployment spec:template:spec:nodeSelector:karpenter.sh/capacity-type:on-demand"}},
		"a spot pool":       {"karpenter-spot-interruption", scenePatches{pools: capacity(`"spot"`)}, nil},
		"selects spot":      {"karpenter-spot-interruption", scenePatches{pools: capacity(`"spot","on-demand"`), deployments: `{"spec":{"template":{"spec":{"nodeSelector":{"karpenter.sh/capacity-type":"spot"}}}}}`}, nil},
		"node repair":       {"karpenter-node-repair", scenePatches{pdbs: ""}, nil},
		"rollout":           {"replaced-by-a-rollout", scenePatches{pdbs: ""}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := c.patches.applyTo(t, openScene(t, c.scene))
			ofWorkload := workloadEvictedIn(t, s)
			old := ofWorkload.Removals[len(ofWorkload.Removals)-1].Subject
			ofPod, err := diagnose.Pod(s, old.Namespace, old.Name, diagnose.Options{})
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range []report.Finding{ofWorkload, ofPod.Findings[0]} {
				if got := preventionEdits(t, f); !slices.Equal(got, c.want) {
					t.Errorf("%s: %q, want %q", f.Code, got, c.want)
				}
				// In these scenes, the workload lost all of its replicas at once.
				harmful := c.scene == "karpenter-expiry" || c.scene == "karpenter-spot-interruption" || strings.Contains(c.patches[deployments], `"replicas":1`)
				if !harmful && slices.ContainsFunc(f.Remedies, func(r report.Remedy) bool { return len(r.Edits) > 0 && !r.Alternative }) {
					t.Errorf("%s: a tolerated removal leads with an edit", f.Code)
				}
			}
		})
	}
}

func workloadEvictedIn(t *testing.T, s *snapshot.Snapshot) report.Finding {
	t.Helper()
	pods, _ := s.Pods()
	for _, pod := range pods {
		r, _ := diagnose.Pod(s, pod.Namespace, pod.Name, diagnose.Options{})
		if i := slices.IndexFunc(r.Findings, func(f report.Finding) bool { return f.Code == report.WorkloadEvicted }); i >= 0 {
			return r.Findings[i]
		}
	}
	t.Fatal("no workload was evicted")
	return report.Finding{}
}

func TestRequestIsSizedFromAnEvictedReplica(t *testing.T) {
	s := openScene(t, "evicted-for-node-pressure")
	// It used 1800Mi, and its limit caps the headroom.
	if got := workloadEvictedIn(t, s).Remedies[0].Changes; len(got) != 1 || got[0].Object.Kind != "Deployment" || got[0].Field != "requests.memory" || got[0].New != "2Gi" {
		t.Errorf("%+v", got)
	}
	raised := scenePatches{"pods": `{"spec":{"containers":[{"name":"app","resources":{"requests":{"memory":"1900Mi"}}}]},"status":{"containerStatuses":null}}`}
	if got := preventionEdits(t, workloadEvictedIn(t, raised.applyTo(t, s))); len(got) > 0 {
		t.Errorf("the request already covers the usage: %q", got)
	}
}
