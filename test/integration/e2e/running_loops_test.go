//go:build unix

package e2e

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

var allIncidents = flag.Bool("all-incidents", false, "also stage the incidents that the weekly run leaves out")

const anyThreads = `{"cpuManagerPolicy": "static", "reservedSystemCPUs": "0,1", "topologyManagerPolicy": %q, "topologyManagerScope": %q}`

// quickKubelet lets the emulated node start a debug pod within the default timeout while it rejects pods. Its serial console is very slow.
// Its CPUs take turns on one thread of the host, so a daemon gains nothing from a second one, and loses much time in waiting for it. The
// first incident restarts the kubelet.
const quickKubelet = `for unit in kubelet containerd; do mkdir -p /run/systemd/system/$unit.service.d; ` +
	`printf '[Service]\nStandardOutput=append:/run/%s.log\n' $unit > /run/systemd/system/$unit.service.d/log.conf; done; ` +
	`systemctl daemon-reload; systemctl set-property --runtime system.slice AllowedCPUs=0; systemctl restart containerd`

// loopIncident is a workload of which the kubelet keeps rejecting replicas. Its neighbor has some of the 6 CPUs of NUMA node 0, and node 1
// has 8. All sizes are in CPUs.
type loopIncident struct {
	name, settings, neighbor string
	replicas                 int32
	app, init, sidecar       string
	// resizedTo is the size of a rollout that starts the loop.
	resizedTo        string
	stateful, weekly bool
	code             noderesreport.Code
}

func loopIncidents() []loopIncident {
	cores := fmt.Sprintf(wholeCores, "single-numa-node")
	threads := fmt.Sprintf(anyThreads, "single-numa-node", "container")
	const (
		smt      = noderesreport.SMTAlignmentRefused
		topology = noderesreport.TopologyAffinityRefused
	)
	return []loopIncident{
		{name: "round-up", settings: cores, neighbor: "2", replicas: 3, app: "3", code: smt, weekly: true},
		{name: "round-down", settings: cores, neighbor: "4", replicas: 2, app: "5", code: smt},
		{name: "bad-rollout", settings: cores, neighbor: "2", replicas: 4, app: "2", resizedTo: "3", code: smt},
		{name: "init-trap", settings: threads, neighbor: "3", replicas: 2, app: "4", init: "2", code: noderesreport.InitContainerNUMATrap},
		{name: "last-replica", settings: threads, neighbor: "2", replicas: 2, app: "5", code: topology, weekly: true},
		{name: "last-shard", settings: threads, neighbor: "1", replicas: 2, app: "6", stateful: true, code: topology},
		{name: "fragments", settings: fmt.Sprintf(anyThreads, "restricted", "container"), neighbor: "1", replicas: 4, app: "3", code: topology},
		{name: "pod-scope", settings: fmt.Sprintf(anyThreads, "single-numa-node", "pod"), neighbor: "2", replicas: 2, app: "3", sidecar: "2", code: topology},
	}
}

// TestRunningLoops asks about each incident at three moments, with default flags and running controllers. It may follow a printed
// --timeout once. The fix has to be the same each time, and to get all replicas running.
func TestRunningLoops(t *testing.T) {
	lab := bootNUMALab(t, machine.TwoSocketsOfEight)
	lab.defaultFlags = true
	shell(t, quickKubelet)
	for _, incident := range loopIncidents() {
		if !incident.weekly && !*allIncidents {
			continue
		}
		lab.run(t, incident.name, incident.settings, func(t *testing.T) {
			subject := incident.stage(t, lab)
			defer saveBundleOnFailure(t, subject)
			first := lab.firstFix(t, subject, incident.code)
			for range 2 {
				time.Sleep(5 * time.Second)
				if later := lab.firstFix(t, subject, incident.code); later.Command != first.Command || !slices.Equal(later.Changes, first.Changes) {
					t.Errorf("the fix is no longer %v", first.Changes)
				}
			}
			lab.followToFixed(t, first)
			incident.awaitReplicas(t)
			wantUnharmed(t, "neighbor")
			t.Logf("cured by %v", first.Changes)
		})
	}
}

// stage returns the workload's TYPE/NAME once its loop runs.
func (i loopIncident) stage(t *testing.T, lab *numaLab) string {
	t.Helper()
	deployReady(t, pinnedDeployment("neighbor", i.neighbor))
	deployment := pinnedDeployment(i.name, i.app)
	deployment.Spec.Replicas = &i.replicas
	spec := &deployment.Spec.Template.Spec
	if i.init != "" {
		spec.InitContainers = []corev1.Container{pinnedContainer("prepare", i.init, "true")}
	}
	if i.sidecar != "" {
		spec.Containers = append(spec.Containers, pinnedContainer("proxy", i.sidecar, "sleep", "86400"))
	}
	subject := "deploy/" + i.name
	if i.stateful {
		subject = "sts/" + i.name
		createStatefulSet(t, deployment)
	} else {
		deploy(t, deployment)
	}
	if i.resizedTo != "" {
		i.awaitReplicas(t)
		lab.sh(t, fmt.Sprintf("kubectl set resources %s --requests=cpu=%s --limits=cpu=%[2]s", subject, i.resizedTo))
	}
	await(t, "a rejection loop", i.isLooping)
	awaitAdmittedReplicas(t, i.name)
	return subject
}

func createStatefulSet(t *testing.T, like *appsv1.Deployment) {
	t.Helper()
	set := &appsv1.StatefulSet{ObjectMeta: like.ObjectMeta, Spec: appsv1.StatefulSetSpec{Replicas: like.Spec.Replicas, Selector: like.Spec.Selector, Template: like.Spec.Template}}
	if _, err := live.client.AppsV1().StatefulSets(namespace).Create(t.Context(), set, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
}

func awaitAdmittedReplicas(t *testing.T, app string) {
	t.Helper()
	await(t, "the start of the admitted replicas", func(context.Context) bool {
		return !slices.ContainsFunc(podsOfApp(t, app), func(pod corev1.Pod) bool { return pod.Status.Phase == corev1.PodPending && pod.Status.StartTime != nil })
	})
}

func (i loopIncident) isLooping(ctx context.Context) bool {
	events, err := live.client.CoreV1().Events(namespace).List(ctx, metav1.ListOptions{FieldSelector: "type=Warning"})
	isOther := func(event corev1.Event) bool {
		return !strings.HasPrefix(event.InvolvedObject.Name, i.name) || !strings.HasSuffix(event.Reason, "Error")
	}
	return err == nil && len(slices.DeleteFunc(events.Items, isOther)) > int(i.replicas)
}

func (i loopIncident) awaitReplicas(t *testing.T) {
	t.Helper()
	await(t, "all replicas", func(context.Context) bool {
		return len(slices.DeleteFunc(podsOfApp(t, i.name), func(pod corev1.Pod) bool { return !isServing(pod) })) == int(i.replicas)
	})
}

func pinnedContainer(name, cpus string, command ...string) corev1.Container {
	container := pinnedDeployment(name, cpus).Spec.Template.Spec.Containers[0]
	container.Name = name
	container.Command = command
	return container
}

func saveBundleOnFailure(t *testing.T, subject string) {
	t.Helper()
	if t.Failed() {
		bundle := filepath.Join(t.ArtifactDir(), "failure.tar.gz")
		screen, errs, _ := plane.Noderes(t.Context(), plugin, t.TempDir(), live.kubeconfig, "explain", subject, viaAgent, "--timeout=5m", "--save-bundle", bundle)
		t.Logf("%s%s", screen, errs)
	}
}
