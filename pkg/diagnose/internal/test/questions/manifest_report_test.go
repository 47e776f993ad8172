package questions

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// reportOfTemplate returns the report of a Deployment's manifest.
func reportOfTemplate(t *testing.T, template corev1.PodTemplateSpec) report.Report {
	t.Helper()
	data, err := json.Marshal(template)
	if err != nil {
		t.Fatal(err)
	}
	const deployment = `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"web"},"spec":{"template":%s}}`
	s, err := snapshot.Read(strings.NewReader(fmt.Sprintf(deployment, data)), "web.json")
	if err != nil {
		t.Fatal(err)
	}
	return diagnose.Manifests(s, workload.Selection{}, diagnose.Options{})[0]
}

// mistypedContainer returns a container with random amounts, some of which have lost or changed their suffix, and the intended container.
func mistypedContainer(random *rand.Rand, name string) (written, meant corev1.Container) {
	meant = corev1.Container{Name: name, Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{}, Limits: corev1.ResourceList{}}}
	written = *meant.DeepCopy()
	for _, amount := range []struct {
		name     corev1.ResourceName
		unit     int
		suffixes []string // the right one first
	}{{corev1.ResourceCPU, 250, []string{"m", "m", ""}}, {corev1.ResourceMemory, 128, []string{"Mi", "Mi", "m", ""}}} {
		set := func(writtenList, meantList corev1.ResourceList, units int) {
			if random.IntN(4) > 0 {
				writtenList[amount.name] = resource.MustParse(fmt.Sprint(units*amount.unit, amount.suffixes[random.IntN(len(amount.suffixes))]))
				meantList[amount.name] = resource.MustParse(fmt.Sprint(units*amount.unit, amount.suffixes[0]))
			}
		}
		set(written.Resources.Requests, meant.Resources.Requests, 1+random.IntN(2))
		set(written.Resources.Limits, meant.Resources.Limits, 2+random.IntN(2))
	}
	return written, meant
}

func TestOneFixCorrectsEveryWrongUnitOfAManifest(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var template corev1.PodTemplateSpec
		var want corev1.Pod
		for i := range 1 + random.IntN(3) {
			written, meant := mistypedContainer(random, fmt.Sprint("c", i))
			template.Spec.Containers = append(template.Spec.Containers, written)
			want.Spec.Containers = append(want.Spec.Containers, meant)
		}
		if first := reportOfTemplate(t, template).Answer.Fix; first != nil && len(first.Edits) == 1 {
			var err error
			template, err = first.Edits[0].Template(template)
			if err != nil {
				t.Fatal(err)
			}
		}
		got := corev1.Pod{Spec: template.Spec}
		slices.SortFunc(got.Spec.Containers, func(left, right corev1.Container) int { return cmp.Compare(left.Name, right.Name) })
		policy.ApplyDefaults(&got, nil)
		policy.ApplyDefaults(&want, nil)
		if left := facts.PodSpecDifferences(&got.Spec, &want.Spec); len(left) > 0 || !reportOfTemplate(t, template).Spec.Sound {
			t.Errorf("seed %d: after the fix, these differ from what was meant: %+v", seed, left)
		}
	}
}
