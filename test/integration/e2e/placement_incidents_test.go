//go:build unix

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"github.com/noderes/kubectl-noderes/pkg/change"
	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
)

// placementIncident is a workload whose replicas do not all run on exclusive CPUs. The NUMA nodes have 4 and 6 to give, and a neighbor
// takes its CPUs from the first.
type placementIncident struct {
	kind, name, settings string
	neighbor, cpus       string
	replicas             int32
	inits, sidecars      []corev1.Container
	// unpinned replicas run. Of any other incident, the kubelet rejects some.
	unpinned bool
}

// placementIncidents are ordered by their settings, because each change restarts the kubelet.
func placementIncidents() []placementIncident {
	threads := fmt.Sprintf(anyThreads, "single-numa-node", "container")
	initOf := func(cpus string) []corev1.Container {
		return []corev1.Container{pinnedContainer("prepare", cpus, "true")}
	}
	sidecarOf := func(cpus string) []corev1.Container {
		return []corev1.Container{pinnedContainer("proxy", cpus, "sleep", "86400")}
	}
	unsized := append(initOf("1"), pinnedContainer("migrate", "1", "true"))
	unsized[0].Resources = corev1.ResourceRequirements{}
	unsized[1].Resources.Limits = nil
	burstable := sidecarOf("500m")
	burstable[0].Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m")}
	return []placementIncident{
		{kind: "deploy", name: "unsized-inits", settings: threads, cpus: "4", replicas: 2, inits: unsized, unpinned: true},
		{kind: "deploy", name: "burstable-sidecar", settings: threads, cpus: "2", replicas: 1, sidecars: burstable, unpinned: true},
		{kind: "deploy", name: "too-large", settings: threads, cpus: "7", replicas: 1},
		{kind: "deploy", name: "small-init", settings: threads, cpus: "6", replicas: 1, inits: initOf("1")},
		{kind: "job", name: "second-worker", settings: threads, neighbor: "1", cpus: "4", replicas: 2},
		{kind: "sts", name: "second-shard", settings: fmt.Sprintf(anyThreads, "restricted", "container"), neighbor: "1", cpus: "4", replicas: 2},
		{kind: "deploy", name: "odd-init", settings: fmt.Sprintf(wholeCores, "best-effort"), cpus: "2", replicas: 2, inits: initOf("1")},
		{kind: "deploy", name: "large-pair", settings: fmt.Sprintf(anyThreads, "single-numa-node", "pod"), cpus: "4", replicas: 1, sidecars: sidecarOf("4")},
	}
}

// TestPlacementIncidents asks once about each incident, with default flags, running controllers and the kubelet's default API rate. The
// first fix has to cure seven in eight, and to harm no neighbor. The API server and the CPU Manager's checkpoint are the judges.
func TestPlacementIncidents(t *testing.T) {
	lab := bootNUMALab(t, machine.TwoSocketsOfSix)
	shell(t, quickKubelet)
	var results []string
	cured := 0
	for _, incident := range placementIncidents() {
		lab.run(t, incident.name, incident.settings, func(t *testing.T) {
			var took time.Duration
			outcome := "the test failed"
			defer func() {
				results = append(results, fmt.Sprintf("%-18s %3.0f s  %s", incident.name, took.Seconds(), outcome))
			}()
			lab.subject = incident.kind + "/" + incident.name
			incident.stage(t)
			begin := time.Now()
			answer := askByDefault(t, "explain", lab.subject)[0].Answer
			took = time.Since(begin)
			complete := withPrintedTimeout(t, answer, lab.subject)
			switch err := incident.cure(t, lab, complete); {
			case err != nil:
				outcome = "not cured: " + err.Error()
				t.Fail()
			case complete != answer:
				outcome = "cured only with the printed --timeout: " + complete.Fix.Summary
			default:
				outcome = "cured: " + answer.Fix.Summary
				cured++
			}
			t.Log(outcome)
			if incident.neighbor != "" {
				wantUnharmed(t, "neighbor")
			}
		})
	}
	t.Logf("The first fix cured %d of %d. Seconds to each answer:\n%s", cured, len(results), strings.Join(results, "\n"))
	if 8*cured < 7*len(results) {
		t.Error("want 7 in 8")
	}
}

func (i placementIncident) stage(t *testing.T) {
	t.Helper()
	if i.neighbor != "" {
		deployReady(t, pinnedDeployment("neighbor", i.neighbor))
	}
	deployment := pinnedDeployment(i.name, i.cpus)
	deployment.Spec.Replicas = &i.replicas
	spec := &deployment.Spec.Template.Spec
	spec.InitContainers = i.inits
	spec.Containers = append(spec.Containers, i.sidecars...)
	switch i.kind {
	case "job":
		createJob(t, i.name, i.replicas, *spec)
	case "sts":
		createStatefulSet(t, deployment)
	default:
		deploy(t, deployment)
	}
	loop := loopIncident{name: i.name, replicas: i.replicas}
	if i.unpinned {
		loop.awaitReplicas(t)
		return
	}
	await(t, "a rejection loop", loop.isLooping)
	awaitAdmittedReplicas(t, i.name)
}

// cure follows the fix of an answer, and returns nil once all replicas run on exclusive CPUs.
func (i placementIncident) cure(t *testing.T, lab *numaLab, answer *noderesreport.Answer) error {
	t.Helper()
	if answer.Action != noderesreport.ActionFix || (answer.Fix.Command == "" && len(answer.Fix.Steps) == 0) {
		return fmt.Errorf("%s has no fix to follow, and its action is %s", answer.Code, answer.Action)
	}
	lab.follow(t, *answer.Fix)
	if i.kind != "job" {
		if err := lab.command(t.Context(), t.TempDir(), "kubectl rollout status --timeout=5m "+lab.subject).Run(); err != nil {
			return errors.New("the rollout did not finish")
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var serving []corev1.Pod
	if err := until(ctx, func(context.Context) (bool, error) {
		serving = slices.DeleteFunc(podsOfApp(t, i.name), func(pod corev1.Pod) bool { return !isServing(pod) })
		return len(serving) == int(i.replicas), nil
	}); err != nil {
		return fmt.Errorf("%d of %d replicas run", len(serving), i.replicas)
	}
	checkpoint := shell(t, "cat /var/lib/kubelet/cpu_manager_state; echo")
	for _, pod := range serving {
		if !strings.Contains(checkpoint, string(pod.UID)) {
			return fmt.Errorf("pod %s has no exclusive CPUs", pod.Name)
		}
	}
	return nil
}

func createJob(t *testing.T, name string, parallelism int32, spec corev1.PodSpec) {
	t.Helper()
	template := sleepingTemplate("app", name)
	template.Spec = spec
	template.Spec.RestartPolicy = corev1.RestartPolicyNever
	job := &batchv1.Job{Name: name, Spec: batchv1.JobSpec{Parallelism: &parallelism, Completions: &parallelism, Template: template}}
	if _, err := live.client.BatchV1().Jobs(namespace).Create(t.Context(), job, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
}

// replaceJob makes an edit of a Job's template, which is immutable.
func (l *numaLab) replaceJob(t *testing.T, edit change.Edit) {
	t.Helper()
	original, err := l.command(t.Context(), t.TempDir(), "kubectl get -o json job/"+edit.Name).Output()
	if err != nil {
		t.Fatal(err)
	}
	var job batchv1.Job
	patched, err := strategicpatch.StrategicMergePatch(original, edit.Patch, job)
	if err := errors.Join(err, json.Unmarshal(patched, &job)); err != nil {
		t.Fatal(err)
	}
	l.sh(t, "kubectl delete --cascade=foreground job/"+job.Name)
	createJob(t, job.Name, *job.Spec.Parallelism, job.Spec.Template.Spec)
}
