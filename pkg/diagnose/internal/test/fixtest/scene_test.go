// Package fixtest_test asks for the fix of workloads that are described by their API objects, and checks the whole answer.
package fixtest_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const (
	usual     = "{limits: {memory: 256Mi}, requests: {memory: 128Mi}}"
	crashing  = "state: {waiting: {reason: CrashLoopBackOff}}, ready: false"
	recovered = "state: {running: {startedAt: '2026-01-01T11:59:30Z'}}, ready: true, resources: " + usual
)

// scene is StatefulSet shop/web with one pod, whose containers are all OOMKilled.
type scene struct {
	// metadata and spec are further fields of the StatefulSet, each followed by a comma.
	metadata, spec string
	// sidecars are further containers, which are killed too.
	sidecars []string
	// resources are those of each container, and state is that of its status.
	resources, state string
	// stamp is the template's restartedAt. With it, the pod is of an earlier revision.
	stamp   string
	objects []string
}

func (s scene) podSpec() string {
	var containers []string
	for _, name := range s.containers() {
		containers = append(containers, fmt.Sprintf("{name: %s, image: 'example.com/%[1]s:1', resources: %s}", name, cmp.Or(s.resources, usual)))
	}
	return "containers: [" + strings.Join(containers, ", ") + "]"
}

func (s scene) containers() []string { return append([]string{"app"}, s.sidecars...) }

func (s scene) snapshot(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	state := cmp.Or(s.state, recovered)
	var statuses []string
	for _, name := range s.containers() {
		statuses = append(statuses, "{name: "+name+", restartCount: 3, "+state+
			", lastState: {terminated: {reason: OOMKilled, exitCode: 137, startedAt: '2026-01-01T11:58:00Z', finishedAt: '2026-01-01T11:59:00Z'}}}")
	}
	ready := "True"
	if state == crashing {
		ready = "False"
	}
	revision := "web-1"
	annotations := ""
	if s.stamp != "" {
		revision = "web-latest"
		annotations = "annotations: {kubectl.kubernetes.io/restartedAt: '" + s.stamp + "'}"
	}
	objects := append([]string{
		`{apiVersion: apps/v1, kind: StatefulSet, metadata: {` + s.metadata + ` name: web, namespace: shop, uid: set, generation: 2},
		  spec: {` + s.spec + ` replicas: 1, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}, ` + annotations + `}, spec: {` + s.podSpec() + `}}},
		  status: {observedGeneration: 2, replicas: 1, updateRevision: ` + revision + `}}`,
		`{apiVersion: v1, kind: Pod, metadata: {name: web-0, namespace: shop, uid: pod, creationTimestamp: '2026-01-01T10:00:00Z', labels: {app: web, controller-revision-hash: web-1}, ` + ownedBySet + `},
		  spec: {nodeName: a, restartPolicy: Always, ` + s.podSpec() + `},
		  status: {phase: Running, conditions: [{type: Ready, status: '` + ready + `'}], containerStatuses: [` + strings.Join(statuses, ", ") + `]}}`,
		"{apiVersion: v1, kind: LimitRange, metadata: {name: none, namespace: shop}}",
	}, s.objects...)
	return snapshotOf(t, objects...)
}

func snapshotOf(t *testing.T, objects ...string) *snapshot.Snapshot {
	t.Helper()
	text := strings.ReplaceAll("{apiVersion: v1, kind: List, items: ["+strings.Join(objects, ",")+"]}", "\t", " ")
	list, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	read, err := snapshot.Read(strings.NewReader(string(list)), "objects.json")
	if err != nil {
		t.Fatal(err)
	}
	return read
}

const ownedBySet = "ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: web, uid: set, controller: true}]"

func (s scene) explain(t *testing.T) report.Report {
	t.Helper()
	r, err := diagnose.Pod(s.snapshot(t), "shop", "web-0", diagnose.Options{OfWorkload: true})
	if err != nil || r.Answer.Fix == nil {
		t.Fatalf("no fix: %v", err)
	}
	return r
}

// textOf is all that a fix says, in the order of the screen.
func textOf(fix *report.Fix) string {
	parts := []string{fix.Summary, fix.Cautions.String(), fix.Command}
	for _, step := range fix.Steps {
		parts = append(parts, step.Manual, step.YAML, step.Command)
	}
	return strings.Join(parts, "\n")
}

func wantText(t *testing.T, text string, has, lacks []string) {
	t.Helper()
	for _, part := range has {
		if !strings.Contains(text, part) {
			t.Errorf("want %q in\n%s", part, text)
		}
	}
	for _, part := range lacks {
		if strings.Contains(text, part) {
			t.Errorf("want no %q in\n%s", part, text)
		}
	}
}
