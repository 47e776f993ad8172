package sweeps

import (
	"encoding/json"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A pod has all of its requests written out, so its patch needs no value that stays. A template may, where a request would
// default to the new limit.
func TestSweepPatchOfAPodOnlyChanges(t *testing.T) {
	patches := 0
	sweepReports(func(at string, recording recorded, r report.Report) {
		if r.Answer.Fix == nil || r.Answer.Fix.Command == "" {
			return
		}
		pods, _ := recording.s.Pods()
		for _, e := range r.Answer.Fix.Edits {
			i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Namespace == e.Namespace && (p.Name == e.Name || p.Name == e.CopyOf) })
			var patch corev1.Pod
			if e.Kind != "Pod" || i < 0 || json.Unmarshal(e.Patch, &patch) != nil {
				continue
			}
			patches++
			present := amountsOf(pods[i].Spec)
			for _, amount := range amountsOf(patch.Spec) {
				if slices.Contains(present, amount) {
					t.Errorf("%s: the patch sets %s, as it is now", at, amount)
				}
			}
		}
	})
	atLeast(t, patches, 50, "patches of pods")
}

// amountsOf lists the requests and limits of a pod and of its containers.
func amountsOf(spec corev1.PodSpec) (out []string) {
	containers := slices.Concat(spec.InitContainers, spec.Containers)
	if spec.Resources != nil {
		containers = append(containers, corev1.Container{Resources: *spec.Resources})
	}
	for _, container := range containers {
		for kind, list := range map[string]corev1.ResourceList{"requests": container.Resources.Requests, "limits": container.Resources.Limits} {
			for name, q := range list {
				out = append(out, container.Name+" "+kind+"."+string(name)+"="+q.String())
			}
		}
	}
	return out
}
