package fixtest_test

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const day = 24 * time.Hour

// replicaState is how a pod of a [revision] fares.
type replicaState struct {
	// killedAgo is the time since its OOM kill after a run of 10 s, or 0.
	killedAgo time.Duration
	unready   bool
	// age and memory replace those of the revision.
	age    time.Duration
	memory string
}

var (
	well     = replicaState{}
	looping  = replicaState{killedAgo: time.Minute, unready: true}
	flapping = replicaState{killedAgo: time.Minute}
)

// revision is a template of the workload web, with its pods.
type revision struct {
	age time.Duration
	// Empty fields have the values of the first release.
	image, memory, cpu, annotations string
	pods                            []replicaState
}

func (r revision) podSpec(memory, more string) string {
	cpu := ""
	if r.cpu != "" {
		cpu = "cpu: '" + r.cpu + "', "
	}
	return fmt.Sprintf("{%s containers: [{name: app, image: 'r.example/web:%s', resources: {limits: {%smemory: %s}, requests: {cpu: 10m, memory: 64Mi}}}]}",
		more, cmp.Or(r.image, "1"), cpu, cmp.Or(memory, r.memory, "256Mi"))
}

func (r revision) template() string {
	return fmt.Sprintf("{metadata: {labels: {app: web}, annotations: {%s}}, spec: %s}", r.annotations, r.podSpec("", ""))
}

// rolloutScene is the workload web in shop. Its last pod is the one that is explained.
type rolloutScene struct {
	// kind is Deployment unless it is set. metadata and spec are further fields, each followed by a comma.
	kind, metadata, spec string
	// revisions are sorted oldest first.
	revisions []revision
	// onlyLatest leaves out the older revisions and their pods, as a scan of a cluster does.
	onlyLatest bool
	others     []string
	options    diagnose.Options
}

func controlledBy(kind, name string) string {
	return fmt.Sprintf("namespace: shop, ownerReferences: [{apiVersion: apps/v1, kind: %s, name: %s, uid: %[2]s, controller: true}]", kind, name)
}

// objects returns the manifests of the scene, and the name of its last pod.
func (s rolloutScene) objects() (objects []string, lastPod string) {
	kind := cmp.Or(s.kind, "Deployment")
	total := 0
	ready := 0
	for i, r := range s.revisions {
		name := fmt.Sprint("web-r", i+1)
		stored := fmt.Sprintf("{apiVersion: apps/v1, kind: ControllerRevision, metadata: {name: %s, creationTimestamp: %s, %s}, revision: %d, data: {spec: {template: %s}}}",
			name, ago(r.age), controlledBy(kind, "web"), i+1, r.template())
		owner := fmt.Sprintf("labels: {app: web, controller-revision-hash: %s}, %s", name, controlledBy(kind, "web"))
		if kind == "Deployment" {
			stored = fmt.Sprintf(`{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: %s, uid: %[1]s, creationTimestamp: %s, %s,
				annotations: {deployment.kubernetes.io/revision: '%d'}}, spec: {template: %s}}`, name, ago(r.age), controlledBy(kind, "web"), i+1, r.template())
			owner = fmt.Sprintf("labels: {app: web, pod-template-hash: r%d}, %s", i+1, controlledBy("ReplicaSet", name))
		}
		ofRevision := []string{stored}
		for j, state := range r.pods {
			lastPod = fmt.Sprint("web-", total)
			if kind == "Deployment" {
				lastPod = fmt.Sprint(name, "-", j)
			}
			ofRevision = append(ofRevision, state.pod(lastPod, owner, r))
			total++
			if !state.unready {
				ready++
			}
		}
		if !s.onlyLatest || i == len(s.revisions)-1 {
			objects = append(objects, ofRevision...)
		}
	}
	latest := s.revisions[len(s.revisions)-1]
	objects = append(objects, nodeWith("v1.34.0"), fmt.Sprintf(`{apiVersion: apps/v1, kind: %s, metadata: {name: web, namespace: shop, uid: web, %s generation: 9},
		spec: {%s replicas: 3, selector: {matchLabels: {app: web}}, template: %s},
		status: {observedGeneration: 9, replicas: %d, readyReplicas: %d, updatedReplicas: %d, updateRevision: web-r%d}}`,
		kind, s.metadata, s.spec, latest.template(), total, ready, len(latest.pods), len(s.revisions)))
	return append(objects, s.others...), lastPod
}

func (state replicaState) pod(name, owner string, r revision) string {
	age := cmp.Or(state.age, r.age)
	status := fmt.Sprintf("state: {running: {startedAt: %s}}", ago(cmp.Or(state.killedAgo, age)))
	ready := "True"
	if state.unready {
		status = "state: {waiting: {reason: CrashLoopBackOff}}"
		ready = "False"
	}
	if state.killedAgo > 0 {
		status += fmt.Sprintf(", restartCount: 3, lastState: {terminated: {reason: OOMKilled, exitCode: 137, startedAt: %s, finishedAt: %s}}",
			ago(state.killedAgo+10*time.Second), ago(state.killedAgo))
	}
	return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %s, uid: %[1]s, creationTimestamp: %s, %s}, spec: %s,
		status: {phase: Running, conditions: [{type: Ready, status: '%s'}], containerStatuses: [{name: app, ready: %t, %s}]}}`,
		name, ago(age), owner, r.podSpec(state.memory, "nodeName: a,"), ready, !state.unready, status)
}

func (s rolloutScene) snapshot(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	objects, _ := s.objects()
	return snapshotOf(t, objects...)
}

func (s rolloutScene) answer(t *testing.T) *report.Answer {
	t.Helper()
	_, pod := s.objects()
	r, err := diagnose.Pod(s.snapshot(t), "shop", pod, s.options)
	if err != nil || r.Answer.Fix == nil {
		t.Fatalf("no fix: %v", err)
	}
	return r.Answer
}

// appliedRow returns the text of an answer's Applied row, or "".
func appliedRow(answer *report.Answer) string {
	for _, figure := range answer.Figures {
		if figure.Name == "applied" {
			return figure.Text
		}
	}
	return ""
}

// commandsOf returns the commands of a fix, which may be nil, with those of its manual steps.
func commandsOf(fix *report.Fix) (commands []string) {
	if fix == nil {
		return nil
	}
	if len(fix.Steps) == 0 {
		return []string{fix.Command}
	}
	for _, step := range fix.Steps {
		commands = append(commands, cmp.Or(step.Command, "by hand"))
	}
	return commands
}
