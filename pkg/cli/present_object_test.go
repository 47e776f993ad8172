package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// killedStatus is of a container that was killed at 19:02. Its first parameter is the limit that the kubelet has applied.
const killedStatus = `{phase: Running, containerStatuses: [{name: app, restartCount: 4, resources: {limits: {memory: %s}},
  state: {waiting: {reason: CrashLoopBackOff}},
  lastState: {terminated: {reason: OOMKilled, exitCode: 137, startedAt: "2026-12-27T19:00:00Z", finishedAt: "2026-12-27T19:02:00Z"}}}]}`

// jvm is a container with a heap in its args or in its environment.
type jvm struct {
	inArgs      bool
	heap, limit int // MiB
}

func (j jvm) spec() string {
	setting := fmt.Sprintf(`env: [{name: JAVA_TOOL_OPTIONS, value: -Xmx%dm}]`, j.heap)
	if j.inArgs {
		setting = fmt.Sprintf(`args: [-Xmx%dm, -jar, app.jar]`, j.heap)
	}
	return fmt.Sprintf(`containers: [{name: app, image: example.com/app:1, command: [java], %s, resources: {requests: {memory: 256Mi}, limits: {memory: %dMi}}}]`, setting, j.limit)
}

// killedDeployment is a paused Deployment, and the objects of a killed pod of its earlier template.
func killedDeployment(template, pod, podLimit string) (deployment, rest string) {
	const labels = `labels: {app: web, pod-template-hash: 85dc789cdc}`
	deployment = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop, uid: d},
  spec: {replicas: 1, paused: ` + fmt.Sprint(template != pod) + `, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {` + template + `}}}}`
	rest = `{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web-85dc789cdc, namespace: shop, uid: r, ` + labels + `,
    ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: web, uid: d, controller: true}]},
  spec: {replicas: 1, template: {metadata: {` + labels + `}, spec: {` + pod + `}}}},
{apiVersion: v1, kind: Pod, metadata: {name: web-85dc789cdc-tz7jm, namespace: shop, ` + labels + `,
    ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-85dc789cdc, uid: r, controller: true}]},
  spec: {nodeName: n1, ` + pod + `}, status: ` + fmt.Sprintf(killedStatus, podLimit) + `}`
	return deployment, rest
}

func answerForList(t *testing.T, items ...string) *report.Answer {
	t.Helper()
	reports, _, errOut := explainPaste(t, "apiVersion: v1\nkind: List\nitems: ["+strings.ReplaceAll(strings.Join(items, ","), "\n", " ")+"]\n")
	if len(reports) != 1 || reports[0].Answer.Fix == nil {
		t.Fatalf("no fix in %+v: %s", reports, errOut)
	}
	return reports[0].Answer
}

// patchedJVM applies the edits of a fix to a Deployment, and reads the heap and the limit back.
func patchedJVM(t *testing.T, deployment string, edits []change.Edit) (j jvm) {
	t.Helper()
	data, err := yaml.YAMLToJSON([]byte(deployment))
	for _, e := range edits {
		if err != nil || e.Kind != "Deployment" {
			continue
		}
		if ops, notOps := jsonpatch.DecodePatch(e.Patch); notOps == nil {
			data, err = ops.Apply(data)
		} else {
			data, err = strategicpatch.StrategicMergePatch(data, e.Patch, appsv1.Deployment{})
		}
	}
	var d appsv1.Deployment
	if err != nil || json.Unmarshal(data, &d) != nil {
		t.Fatalf("%s: %v", data, err)
	}
	container := d.Spec.Template.Spec.Containers[0]
	options := container.Args
	for _, e := range container.Env {
		options = append(options, e.Value)
	}
	heaps := slices.DeleteFunc(options, func(option string) bool { return !strings.Contains(option, "-Xmx") })
	if len(heaps) != 1 {
		t.Fatalf("the heap is set %d times: %s", len(heaps), data)
	}
	if _, err := fmt.Sscanf(heaps[0], "-Xmx%dm", &j.heap); err != nil {
		t.Fatal(heaps[0], err)
	}
	j.inArgs = len(container.Args) > 0
	j.limit = int(container.Resources.Limits.Memory().Value() >> 20)
	return j
}

func changeOf(fix *report.Fix, field string) (change.FieldChange, bool) {
	i := slices.IndexFunc(fix.Changes, func(c change.FieldChange) bool { return strings.Contains(c.Field+c.New, field) })
	if i < 0 {
		return change.FieldChange{}, false
	}
	return fix.Changes[i], true
}

// Whatever someone has done to the template since the kill, the fix starts from it and writes what it shows.
func TestFixStartsFromThePresentTemplate(t *testing.T) {
	var pairs [][2]jvm
	for _, inArgs := range []bool{true, false} {
		for _, podHeap := range []int{512, 1024} {
			for _, heap := range []int{200, 256, 512, 1024, 1512} {
				for _, limit := range []int{512, 640, 2048, 4096} {
					pairs = append(pairs, [2]jvm{{inArgs, podHeap, 512}, {inArgs, heap, limit}})
				}
			}
		}
	}
	for _, pair := range pairs {
		pod := pair[0]
		template := pair[1]
		t.Run(fmt.Sprint(pod, template), func(t *testing.T) {
			deployment, rest := killedDeployment(template.spec(), pod.spec(), "512Mi")
			fix := answerForList(t, deployment, rest).Fix
			after := patchedJVM(t, deployment, fix.Edits)
			if corrected := 2*template.heap <= template.limit; corrected && after != template {
				t.Errorf("the fix overrides a correction with %+v: %s", after, fix.Summary)
			}
			if after.heap >= after.limit || after.limit < template.limit {
				t.Errorf("the fix leaves %+v: %s", after, fix.Summary)
			}
			heap, shown := changeOf(fix, "-Xmx")
			isRight := strings.HasSuffix(heap.Old, fmt.Sprint(template.heap, "m")) && strings.TrimPrefix(heap.New, "-Xmx") == fmt.Sprint(after.heap, "m")
			if changed := after.heap != template.heap; shown != changed || (shown && !isRight) {
				t.Errorf("the result is %+v, but the changes are %+v", after, fix.Changes)
			}
			if _, shown := changeOf(fix, "limits.memory"); shown != (after.limit != template.limit) {
				t.Errorf("the result is %+v, but the changes are %+v", after, fix.Changes)
			}
		})
	}
}

func TestKillBeforeAResizeIsNotBlamedOnTheNewLimit(t *testing.T) {
	for name, c := range map[string]struct {
		resizedAt, applied string
		raises             bool
	}{
		"resized after the kill":  {"19:05", "2Gi", false},
		"the resize is pending":   {"19:05", "768Mi", false},
		"resized before the kill": {"18:55", "2Gi", true},
	} {
		answer := answerForList(t, `{apiVersion: v1, kind: Pod, metadata: {name: solo, namespace: shop, generation: 2, managedFields: [{manager: kubectl-patch,
  operation: Update, subresource: resize, time: "2026-12-27T`+c.resizedAt+`:00Z", fieldsType: FieldsV1,
  fieldsV1: {"f:spec": {"f:containers": {'k:{"name":"app"}': {"f:resources": {"f:limits": {"f:memory": {}}}}}}}}]},
  spec: {nodeName: n1, containers: [{name: app, image: example.com/app:1, resources: {limits: {memory: 2Gi}}}]}, status: `+fmt.Sprintf(killedStatus, c.applied)+`}`)
		if _, raises := changeOf(answer.Fix, "limits.memory"); raises != c.raises {
			t.Errorf("%s: %s %+v", name, answer.Fix.Summary, answer.Fix.Changes)
		}
	}
}

func TestWhatCanBeLaunchedBoundsAFix(t *testing.T) {
	const container = `containers: [{name: app, image: example.com/app:1, resources: {requests: {memory: 5500Mi}, limits: {memory: 5500Mi}}}]`
	node := func(name, labels string) string {
		return `{apiVersion: v1, kind: Node, metadata: {name: ` + name + `, labels: {` + labels + `}},
  status: {nodeInfo: {kubeletVersion: v1.34.1-gke.100}, capacity: {memory: 5900Mi}, allocatable: {cpu: "2", memory: 5900Mi, pods: "32"}}}`
	}
	pool := func(mebibytes int) string {
		return fmt.Sprintf(`,{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: general},
  spec: {template: {spec: {requirements: [{key: karpenter.k8s.aws/instance-memory, operator: In, values: ["%d"]}]}}}}`, mebibytes)
	}
	const launched = "karpenter.sh/nodepool: general"
	for name, c := range map[string]struct{ node, labels, pool, least, most string }{
		"a fixed node":      {"n1", "", "", "0", "5900Mi"},
		"Autopilot":         {"gk3-n1", "", "", "8Gi", "16Gi"},
		"an unread pool":    {"n1", launched, "", "8Gi", "16Gi"},
		"large instances":   {"n1", launched, pool(65536), "8Gi", "16Gi"},
		"limited instances": {"n1", launched, pool(8192), "6Gi", "8Gi"},
	} {
		deployment, rest := killedDeployment(container, container, "5500Mi")
		fix := answerForList(t, deployment, strings.Replace(rest, "nodeName: n1", "nodeName: "+c.node, 1), node(c.node, c.labels)+c.pool).Fix
		limit := resource.Quantity{}
		request := resource.Quantity{}
		if raised, ok := changeOf(fix, "limits.memory"); ok && fix.Command != "" {
			limit = resource.MustParse(raised.New)
		}
		if raised, ok := changeOf(fix, "requests.memory"); ok {
			request = resource.MustParse(raised.New)
		}
		if limit.Cmp(resource.MustParse(c.least)) < 0 || limit.Cmp(resource.MustParse(c.most)) > 0 {
			t.Errorf("%s: a limit of %s, want %s to %s: %s", name, &limit, c.least, c.most, fix.Summary)
		}
		if name == "Autopilot" && !request.Equal(limit) { // without bursting, it lowers the limit to the request
			t.Errorf("a request of %s for a limit of %s", &request, &limit)
		}
	}
}
