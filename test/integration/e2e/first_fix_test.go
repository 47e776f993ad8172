//go:build unix

package e2e

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/intstr"

	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
)

// A fixScene is an incident whose most obvious fix does not cure it.
type fixScene struct {
	subject, settings string
	// stage returns once the incident shows. Its result follows the fix of an answer, and returns nil if that cures the incident.
	stage func(t *testing.T, lab *numaLab, name string) cure
}

type cure func(*noderesreport.Answer) error

// TestFirstFixes asks once about each scene, with default flags and running controllers. The first fix has to cure it, and the printed
// verify has to say Fixed. Each question may be repeated once with more time, which the score shows.
func TestFirstFixes(t *testing.T) {
	lab := bootNUMALab(t, machine.TwoSocketsOfEight)
	lab.defaultFlags = true
	shell(t, quickKubelet)
	scenes := []fixScene{
		{subject: "deploy/injected-proxy", settings: fmt.Sprintf(anyThreads, "single-numa-node", "pod"), stage: stageInjectedProxy},
		{subject: "sts/added-init", settings: fmt.Sprintf(wholeCores, "single-numa-node"), stage: stageAddedInit},
		{subject: "deploy/cpu-cut", settings: "{}", stage: stageCPUCut},
	}
	var results []string
	cured := 0
	for _, scene := range scenes {
		_, name, _ := strings.Cut(scene.subject, "/")
		lab.run(t, name, scene.settings, func(t *testing.T) {
			outcome := "the test failed"
			defer func() { results = append(results, fmt.Sprintf("%-15s %s", name, outcome)) }()
			defer saveBundleOnFailure(t, scene.subject)
			lab.subject = scene.subject
			follow := scene.stage(t, lab, name)
			first := askByDefault(t, "explain", scene.subject)[0].Answer
			answer := withPrintedTimeout(t, first, scene.subject)
			if err := follow(answer); err != nil {
				outcome = "not cured: " + err.Error()
				t.Fatal(outcome)
			}
			outcome = "cured only with the printed --timeout"
			if answer == first {
				outcome = "cured"
				cured++
			}
			t.Logf("%s by %v", outcome, answer.Fix.Changes)
			outcome += "; verify says " + wantVerified(t, *answer.Fix)
		})
	}
	t.Logf("The first fix cured %d of %d:\n%s", cured, len(results), strings.Join(results, "\n"))
}

// wantVerified runs the Verify command of a fix, and returns the heading of its answer. If the node was not read in time, it asks once
// more with a longer limit, because an emulated node is slowest after a rollout.
func wantVerified(t *testing.T, fix noderesreport.Fix) string {
	t.Helper()
	verify, found := strings.CutPrefix(fix.Verify, "kubectl noderes ")
	if !found {
		t.Fatal("the fix has no Verify")
	}
	verified := askByDefault(t, strings.Fields(verify)...)[0]
	said := verified.Answer.Heading()
	if verified.Answer.State == noderesreport.StateTooEarly && len(verified.Incomplete) > 0 {
		verified = askByDefault(t, append(strings.Fields(verify), "--timeout=5m")...)[0]
		said += ", and with more time " + verified.Answer.Heading()
	}
	if verified.Answer.State != noderesreport.StateFixed {
		t.Errorf("verify says %s", said)
	}
	return said
}

// stageInjectedProxy has a Guaranteed template, and pods that two injected containers make Burstable.
func stageInjectedProxy(t *testing.T, lab *numaLab, name string) cure {
	t.Helper()
	startInjector(t)
	incident := placementIncident{kind: "deploy", name: name, replicas: 2}
	deployment := pinnedDeployment(name, "3")
	deployment.Spec.Replicas = &incident.replicas
	deployment.Spec.Template.Labels = map[string]string{"app": name, injectLabel: "true"}
	deploy(t, deployment)
	loopIncident{name: name, replicas: incident.replicas}.awaitReplicas(t)
	if class := podsOfApp(t, name)[0].Status.QOSClass; class != corev1.PodQOSBurstable {
		t.Fatalf("the pods are %s, so nothing was injected", class)
	}
	return func(answer *noderesreport.Answer) error { return incident.cure(t, lab, answer) }
}

// stageAddedInit adds an init container of 1 CPU to pods of 4. With a whole core, it would take the last free CPUs of NUMA node 0, and so
// tie the app to that node.
func stageAddedInit(t *testing.T, lab *numaLab, name string) cure {
	t.Helper()
	incident := placementIncident{kind: "sts", name: name, replicas: 3}
	deployment := pinnedDeployment(name, "4")
	deployment.Spec.Replicas = &incident.replicas
	createStatefulSet(t, deployment)
	loop := loopIncident{name: name, replicas: incident.replicas}
	loop.awaitReplicas(t)
	lab.sh(t, fmt.Sprintf(`kubectl patch %s -p '{"spec":{"template":{"spec":{"initContainers":[{"name":"migrate","image":%q,"command":["true"],`+
		`"resources":{"limits":{"cpu":"1","memory":"32Mi"}}}]}}}}'`, lab.subject, deployment.Spec.Template.Spec.Containers[0].Image))
	await(t, "a rejection loop", loop.isLooping)
	return func(answer *noderesreport.Answer) error { return incident.cure(t, lab, answer) }
}

// slowStartScript listens once it has used 8 CPU-seconds, however slow the emulator is.
const slowStartScript = `while read -r _ _ _ _ _ _ _ _ _ _ _ _ _ user system _ </proc/self/stat; [ $((user + system)) -lt 800 ]; do :; done
exec httpd -f -p 8080`

// stageCPUCut cuts limits.cpu, so that the liveness probe kills the new pod during its start. A startupProbe would end the restarts too,
// but only the old limit cures it.
func stageCPUCut(t *testing.T, lab *numaLab, name string) cure {
	t.Helper()
	deployment := pinnedDeployment(name, "1")
	deployment.Spec.Replicas = new(int32(2))
	deployment.Spec.Template.Spec.HostNetwork = false // each replica needs the port
	app := &deployment.Spec.Template.Spec.Containers[0]
	app.Command = []string{"sh", "-c", slowStartScript}
	app.Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m")}
	port := &corev1.TCPSocketAction{Port: intstr.FromInt32(8080)}
	app.ReadinessProbe = &corev1.Probe{TCPSocket: port, PeriodSeconds: 5, TimeoutSeconds: 5}
	app.LivenessProbe = &corev1.Probe{TCPSocket: port, InitialDelaySeconds: 20, TimeoutSeconds: 5}
	deploy(t, deployment)
	rollout := "kubectl rollout status --timeout=10m " + lab.subject
	lab.sh(t, rollout)
	original := containersOf(t, name)
	lab.sh(t, "kubectl set resources "+lab.subject+" --limits=cpu=100m")
	awaitPod(t, name, func(pod corev1.Pod) bool {
		restarted := slices.ContainsFunc(pod.Status.ContainerStatuses, func(status corev1.ContainerStatus) bool { return status.RestartCount > 0 })
		return restarted && pod.Spec.Containers[0].Resources.Limits.Cpu().MilliValue() == 100
	})
	return func(answer *noderesreport.Answer) error {
		if answer.Action != noderesreport.ActionFix || answer.Fix.Command == "" {
			return fmt.Errorf("%s has no fix to follow, and its action is %s", answer.Code, answer.Action)
		}
		lab.follow(t, *answer.Fix)
		if err := lab.command(t.Context(), t.TempDir(), rollout).Run(); err != nil {
			return errors.New("the rollout did not finish")
		}
		if now := containersOf(t, name); !equality.Semantic.DeepEqual(now, original) {
			return fmt.Errorf("the template has %+v, want %+v", now, original)
		}
		return nil
	}
}
