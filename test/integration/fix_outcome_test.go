package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

// setUp is a namespace with a node of its own, and pods that are OOMKilled at 256Mi. The plugin's first step is 1Gi.
type setUp struct {
	// policy is applied before the workload; both are YAML.
	policy, workload string
	// nodeMemory is the allocatable, 8Gi if empty.
	nodeMemory string
	// neighbour: a pod of another namespace requests 100Mi on the node.
	neighbour bool
	// portTaken: there is a second node of 8Gi, on which another pod has host port 8080.
	portTaken bool
	pods      int // 1 if 0
	// before runs once the pods are killed, and after once the fix has run.
	before, after string
	// role is the key in roles of the user who asks and runs the fix; empty for an admin.
	role string

	// limit is the memory limit of the ready pods that result, as many as there were. Without a limit the fix must have no command.
	limit string
	// outcome is admissible if empty.
	outcome, reason string
	// edit is "Kind/name patch" of the only edit of a fix without a command, and where a part of its summary or its steps.
	edit, where string
	// warns is a part of the fix's cautions.
	warns string
}

const (
	usual     = `{requests: {memory: 128Mi}, limits: {memory: 256Mi}}`
	guarantee = `{requests: {cpu: 100m, memory: 256Mi}, limits: {cpu: 100m, memory: 256Mi}}`
	templated = `{"spec":{"template":{"spec":{"containers":[{"name":"app","resources":{"limits":{"memory":"1Gi"},"requests":{"memory":"256Mi"}}}]}}}}`
)

// podSpec runs on the namespace's node. more are further fields, each followed by a comma.
func podSpec(resources, more string) string {
	return fmt.Sprintf(`{%s nodeSelector: {for: NAMESPACE}, containers: [{name: app, image: app.invalid/app, resources: %s}]}`, more, resources)
}

func apps(kind, metadata, spec, resources string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: %s, metadata: {%s name: web}, spec: {%s selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: %s}}}`,
		kind, metadata, spec, podSpec(resources, ""))
}

func bare(metadata, spec string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {%s name: web}, spec: %s}`, metadata, spec)
}

func jobSpec(restart string) string {
	return `{backoffLimit: ` + map[string]string{"Never": "0", "OnFailure": "9"}[restart] + `, template: {spec: ` + podSpec(usual, "restartPolicy: "+restart+",") + `}}`
}

func limitRange(item string) string {
	return `{apiVersion: v1, kind: LimitRange, metadata: {name: caps}, spec: {limits: [` + item + `]}}`
}

func quota(spec string) string {
	return `{apiVersion: v1, kind: ResourceQuota, metadata: {name: team}, spec: {` + spec + `}}`
}

// hpa has no metrics here, so its controller only enforces the bounds.
func hpa(bounds string) string {
	return `{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: {` + bounds + `, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web},` +
		` metrics: [{type: Resource, resource: {name: memory, target: {type: Utilization, averageUtilization: 50}}}]}}`
}

func setUps() map[string]setUp {
	const (
		recreate    = "strategy: {type: Recreate},"
		unresizable = `annotations: {` + noResize + `: "yes"},`
		oldKubelet  = `kubectl patch node "$NAMESPACE" --subresource=status -p '{"status":{"nodeInfo":{"kubeletVersion":"v1.34.3"}}}'`
	)
	// The quota must have room for the surge pod of the next rollout too.
	const rolledOut = "kubectl rollout status deploy/web --timeout=2m"
	const rollOutAgain = rolledOut + " && kubectl rollout restart deploy/web && " + rolledOut
	deployment := apps("Deployment", "", "", usual)
	managed := func(metadata, where string) setUp {
		return setUp{workload: apps("Deployment", metadata, "", usual), edit: "Deployment/web " + templated, where: where}
	}
	return map[string]setUp{
		"deployment":        {workload: deployment, limit: "1Gi"},
		"deployment-paused": {workload: deployment, before: "kubectl rollout pause deploy/web", limit: "1Gi"},
		"replicaset":        {workload: apps("ReplicaSet", "", "", usual), limit: "1Gi"},
		"sts-unready":       {workload: apps("StatefulSet", "", "", usual), limit: "1Gi"},
		"sts-three-unready": {workload: apps("StatefulSet", "", "replicas: 3,", usual), pods: 3, limit: "1Gi"},
		"sts-no-partition":  {workload: apps("StatefulSet", "", "replicas: 3, updateStrategy: {type: RollingUpdate},", usual), pods: 3, limit: "1Gi"},
		"sts-partition":     {workload: apps("StatefulSet", "", "replicas: 2, updateStrategy: {rollingUpdate: {partition: 2}},", usual), pods: 2, limit: "1Gi"},
		"sts-ondelete":      {workload: apps("StatefulSet", "", "updateStrategy: {type: OnDelete},", usual), limit: "1Gi"},
		"sts-has-the-fix":   {workload: apps("StatefulSet", "", "", usual), before: "kubectl set resources sts/web --limits=memory=2Gi", limit: "2Gi"},
		"ds-ondelete":       {workload: apps("DaemonSet", "", "updateStrategy: {type: OnDelete},", usual), limit: "1Gi"},
		"job-failed": {workload: `{apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: ` + jobSpec("Never") + `}`,
			before: "kubectl wait --for=condition=Failed job/web", limit: "1Gi"},
		"job-running": {workload: `{apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: ` + jobSpec("OnFailure") + `}`, limit: "1Gi"},
		"job-old-kubelet": {workload: `{apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: ` + jobSpec("OnFailure") + `}`, limit: "1Gi",
			before: oldKubelet, after: "kubectl wait --for=condition=Suspended job/web"},
		"cronjob": {workload: `{apiVersion: batch/v1, kind: CronJob, metadata: {name: web}, spec: {schedule: "@yearly", jobTemplate: {spec: ` + jobSpec("Never") + `}}}`,
			after: "kubectl create job second --from=cronjob/web", limit: "1Gi"},

		"rc": {pods: 2, limit: "1Gi",
			workload: `{apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {replicas: 2, template: {metadata: {labels: {app: web}}, spec: ` + podSpec(usual, "") + `}}}`},
		"cm-key": {policy: `{apiVersion: v1, kind: ConfigMap, metadata: {name: jvm}, data: {java.opts: -Xmx512m -Dapp.env=prod}}`, limit: "864Mi",
			workload: apps("Deployment", "", "", usual+`, command: [java, -jar, app.jar], env: [{name: JAVA_TOOL_OPTIONS, valueFrom: {configMapKeyRef: {name: jvm, key: java.opts}}}]`)},
		"var-ref":  {workload: apps("Deployment", "", "", usual+`, command: [java], args: ["-Xmx$(HEAP)", -jar, app.jar], env: [{name: HEAP, value: 512m}]`), limit: "864Mi"},
		"podlevel": {workload: strings.Replace(apps("Deployment", "", "", "{}"), "nodeSelector:", "resources: "+usual+", nodeSelector:", 1), limit: "1Gi"},

		"bare-resized":      {workload: bare("", podSpec(usual, "")), limit: "1Gi"},
		"bare-old-kubelet":  {workload: bare("", podSpec(usual, "")), before: oldKubelet, after: "kubectl get pod web-2", limit: "1Gi"},
		"bare-no-rbac":      {workload: bare("", podSpec(usual, "")), role: "no-resize", limit: "1Gi", outcome: "notChecked", reason: "NodeUnreadable"},
		"bare-debugged":     {workload: bare(unresizable, podSpec(usual, "")), before: "kubectl debug web --image=app.invalid/debug --profile=general", limit: "1Gi"},
		"bare-limitrange":   {policy: limitRange(`{type: Container, max: {memory: 600Mi}}`), workload: bare(unresizable, podSpec(usual, "")), limit: "600Mi", reason: "LimitRangeMax"},
		"bare-quota":        {policy: quota(`hard: {limits.memory: 600Mi}`), workload: bare("", podSpec(usual, "")), limit: "600Mi", reason: "QuotaExceeded"},
		"bare-quota-guess":  {policy: quota(`hard: {limits.memory: 400Mi}`), workload: bare("", podSpec(usual, "")), limit: "400Mi", reason: "QuotaExceeded"},
		"bare-quota-raised": {policy: quota(`hard: {limits.memory: 270Mi}`), workload: bare("", podSpec(usual, "")), limit: "1Gi"},
		"bare-host-network": {workload: bare(unresizable, podSpec(usual, "hostNetwork: true,")), where: "host ports",
			edit: `Pod/web {"spec":{"containers":[{"name":"app","resources":{"limits":{"memory":"1Gi"},"requests":{"memory":"256Mi"}}}]}}`},

		"limitrange-max":     {policy: limitRange(`{type: Container, max: {memory: 600Mi}}`), workload: deployment, limit: "600Mi", reason: "LimitRangeMax"},
		"limitrange-pod":     {policy: limitRange(`{type: Pod, max: {memory: 533Mi}}`), workload: deployment, limit: "533Mi", reason: "LimitRangeMax"},
		"limitrange-ratio":   {policy: limitRange(`{type: Container, maxLimitRequestRatio: {memory: 3}}`), workload: deployment, limit: "1Gi", reason: "LimitRangeRatio"},
		"limitrange-default": {policy: limitRange(`{type: Container, default: {memory: 256Mi}, defaultRequest: {memory: 128Mi}}`), workload: apps("Deployment", "", "", "{}"), limit: "1Gi"},
		"limitrange-reached": {policy: limitRange(`{type: Container, max: {memory: 256Mi}}`), workload: apps("Deployment", "", recreate, usual), limit: "1Gi"},
		"limitrange-unread":  {workload: deployment, role: "no-limitranges", limit: "1Gi", outcome: "notChecked", reason: "LimitRangeUnreadable"},
		"quota-recreate":     {policy: quota(`hard: {limits.memory: 1200Mi}`), workload: apps("Deployment", "", "replicas: 2, "+recreate, usual), pods: 2, limit: "600Mi", reason: "QuotaExceeded"},
		"quota-surge":        {policy: quota(`hard: {limits.memory: 1200Mi}`), workload: deployment, after: rollOutAgain, limit: "600Mi", reason: "QuotaExceeded"},
		"quota-no-surge":     {policy: quota(`hard: {limits.memory: 270Mi}`), workload: deployment, after: rollOutAgain, limit: "1Gi"},
		"quota-needs-cpu":    {workload: deployment, before: "kubectl create quota team --hard=limits.cpu=9", outcome: "fails", reason: "QuotaNeedsValue", where: "ResourceQuota team"},
		"quota-other-scope":  {policy: quota(`hard: {limits.memory: 100Mi}, scopes: [Terminating]`), workload: deployment, limit: "1Gi"},
		"node-daemonset": {nodeMemory: "500Mi", workload: apps("DaemonSet", "", "", guarantee), limit: "400Mi", neighbour: true,
			outcome: "notChecked", reason: "KubeletStateUnreadable"}, // a Guaranteed pod, and no kubelet serves its configuration here,
		"node-recreate": {nodeMemory: "800Mi", workload: apps("Deployment", "", "replicas: 2, "+recreate, `{limits: {memory: 256Mi}}`), pods: 2, limit: "400Mi", reason: "NodeAllocatable"},
		"node-host-port": {nodeMemory: "500Mi", neighbour: true, portTaken: true, limit: "400Mi", reason: "NodeAllocatable",
			workload: apps("Deployment", "", recreate, `{limits: {memory: 256Mi}}, ports: [{containerPort: 8080, hostPort: 8080}]`)},

		"hpa-request": {policy: hpa("maxReplicas: 3"), workload: deployment, after: rollOutAgain, limit: "1Gi", warns: "128Mi per pod instead of 64Mi"},
		"argo-cd-by-label": {workload: deployment, edit: "Deployment/web " + templated, where: "Argo CD",
			before: `kubectl patch deploy/web --field-manager=argocd-controller -p '{"spec":{"revisionHistoryLimit":5}}'`},
		"helm-label": managed(`labels: {app.kubernetes.io/managed-by: Helm},`, "rendered chart"),
		"helm":       managed(`annotations: {meta.helm.sh/release-name: shop},`, "values of Helm release shop"),
		"argo-cd":    managed(`annotations: {argocd.argoproj.io/tracking-id: "shop:apps/Deployment:argo-cd/web"},`, "Argo CD Application shop"),
		"flux":       managed(`labels: {kustomize.toolkit.fluxcd.io/name: shop},`, "Flux Kustomization shop"),
		// The VPA itself is not read, so an edit could erase its other policies.
		"vpa": {workload: deployment, before: `kubectl annotate pods --all 'vpaUpdates=Pod resources updated by sizer: container 0: memory request, memory limit'`,
			where: "minAllowed.memory: 512Mi for container app in the containerPolicies of VerticalPodAutoscaler sizer"},
	}
}

// roles are what a user of one namespace may do.
var roles = map[string]string{
	"no-resize":      `{apiGroups: ["", apps], resources: [pods, events, limitranges, resourcequotas], verbs: [get, list, create, patch]}`,
	"no-limitranges": `{apiGroups: ["", apps], resources: [pods, events, resourcequotas, deployments, replicasets], verbs: [get, list, patch]}`,
}

// printedFix is answer.fix of a report.
type printedFix struct {
	Summary, Command, Caution string
	Edits                     []struct {
		Kind, Name, Type string
		Patch            json.RawMessage
	}
	Steps []struct{ Manual string }
	Undo  struct{ Command, Irreversible string }
	Check struct {
		Outcome, Reason string
		Passed          []string
	}
}

// TestFixOutcome pastes the first fix into a shell, and judges it by the pods that the real controllers, admission and scheduler produce.
// Then it pastes the undo.
func TestFixOutcome(t *testing.T) {
	h := startHungry(t)
	t.Run("pdb-under-hpa", h.replicaOutlastsTheHPA)
	t.Run("copy-changes-class", h.copyGetsItsOwnClass)
	for name, s := range setUps() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			admin, user := h.prepare(t, name, s)
			began := h.until(t, name, "all pods are killed", func(pods []corev1.Pod) bool {
				return !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return isReady(&p) })
			})
			admin.must(t, s.before)
			// The controllers write the statuses that the plugin reads: a revision, the quota in use.
			time.Sleep(2 * time.Second)
			out, errs, err := h.noderes(t, user.kubeconfig, "explain", "pod", began[0].Name, "-n", name, "--sample=0", "-o", "json")
			if err != nil {
				t.Fatalf("%v\n%s", err, errs)
			}
			r := mustJSON[struct {
				Answer   struct{ Fix printedFix }
				Findings []struct{ Remedies []printedFix }
			}](t, out)
			fix := r.Answer.Fix
			if remedies := r.Findings[0].Remedies; s.outcome == "fails" { // the answer says what is in the way, and the fix that failed is last
				fix.Check = remedies[len(remedies)-1].Check
			}
			t.Logf("%s\n%s", fix.Summary, fix.Command)
			if s.outcome == "" {
				s.outcome = "admissible"
			}
			if fix.Check.Outcome != s.outcome || fix.Check.Reason != s.reason {
				t.Errorf("check %+v, want %s %s", fix.Check, s.outcome, s.reason)
			}
			if slices.Contains(fix.Check.Passed, "kubeletManagers") {
				t.Errorf("passed %v, but no kubelet runs here", fix.Check.Passed)
			}
			if !strings.Contains(fix.Caution, s.warns) {
				t.Errorf("the warning %q lacks %q", fix.Caution, s.warns)
			}
			if s.limit == "" {
				s.wantsNoCommand(t, fix)
				return
			}
			if fix.Command == "" {
				t.Fatal("no command")
			}
			original := admin.specs(t, fix)
			user.must(t, fix.Command)
			admin.must(t, s.after)
			h.until(t, name, fmt.Sprintf("%d ready pods have %s", len(began), s.limit), func(pods []corev1.Pod) bool {
				fixed := slices.DeleteFunc(slices.Clone(pods), func(p corev1.Pod) bool { return !isReady(&p) || memoryLimit(&p).String() != s.limit })
				return len(fixed) == len(began)
			})
			h.starved.Delete(name) // an undo can wait until the old pods are Ready
			admin.undo(t, fix, original)
		})
	}
}

// copyGetsItsOwnClass: the API server keeps a status.qosClass that it is sent.
func (h *hungry) copyGetsItsOwnClass(t *testing.T) {
	t.Parallel()
	const name = "copy-changes-class"
	admin, _ := h.prepare(t, name, setUp{workload: bare("", podSpec(guarantee, ""))})
	burstable := change.Resources{Container: "app", Own: corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("1Gi")}}}
	admin.must(t, change.Copy(change.Pod(name, "web"), "web-2", nil, burstable.Spec()).String())
	if got := admin.output(t, "kubectl get pod web web-2 -o 'jsonpath={.items[*].status.qosClass}'"); got != "Guaranteed Burstable" {
		t.Errorf("got the classes %s, want Guaranteed and Burstable", got)
	}
}

// replicaOutlastsTheHPA: a PodDisruptionBudget needs a third replica, and an HPA allows two.
func (h *hungry) replicaOutlastsTheHPA(t *testing.T) {
	t.Parallel()
	const name = "pdb-under-hpa"
	admin, _ := h.prepare(t, name, setUp{policy: hpa("maxReplicas: 2"), workload: apps("Deployment", "", "replicas: 2,", `{limits: {memory: 512Mi}}`), pods: 2})
	admin.must(t, "kubectl create pdb web --selector=app=web --min-available=2")
	admin.must(t, "kubectl wait --timeout=50s --for=jsonpath={.status.currentHealthy}=2 pdb/web")
	admin.must(t, "kubectl cordon "+name) // as a drain does
	out, errs, err := h.noderes(t, admin.kubeconfig, "explain", "node", name, "--access=api", "--sample=0", "-o", "json")
	if err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	var fix printedFix
	for _, f := range mustJSON[struct {
		Findings []struct {
			Code     string
			Remedies []printedFix
		}
	}](t, out).Findings {
		if f.Code == "pdb-blocks" {
			fix = f.Remedies[0]
		}
	}
	if len(fix.Edits) != 1 || fix.Edits[0].Kind != "HorizontalPodAutoscaler" {
		t.Fatalf("want an edit of the HPA:\n%s", out)
	}
	admin.must(t, "kubectl uncordon "+name)
	original := admin.specs(t, fix)
	admin.must(t, fix.Command)
	h.until(t, name, "the HPA adds a replica", func(pods []corev1.Pod) bool { return len(pods) == 3 })
	admin.must(t, "kubectl wait --timeout=50s --for=jsonpath={.status.disruptionsAllowed}=1 pdb/web")
	admin.undo(t, fix, original)
	h.until(t, name, "the HPA removes the replica", func(pods []corev1.Pod) bool { return len(pods) == 2 })
}

// specs are those of the objects that a fix patches or creates, nil for one that does not exist.
func (terminal terminal) specs(t *testing.T, fix printedFix) map[string]map[string]any {
	t.Helper()
	all := map[string]map[string]any{}
	for _, e := range fix.Edits {
		if e.Type == "delete" {
			continue
		}
		name := strings.ToLower(e.Kind) + "/" + e.Name
		out, err := terminal.run(t.Context(), "kubectl get --ignore-not-found -o json "+name+" 2>stderr.txt")
		if err != nil {
			t.Fatalf("get %s: %v", name, err)
		}
		all[name] = nil
		if strings.TrimSpace(out) == "" {
			continue
		}
		all[name] = mustJSON[struct{ Spec map[string]any }](t, []byte(out)).Spec
		template, _ := all[name]["template"].(map[string]any)
		metadata, _ := template["metadata"].(map[string]any)
		delete(metadata, "annotations") // kubectl rollout restart leaves one
	}
	return all
}

// undo pastes the undo of a fix, and expects the specs from before it.
func (terminal terminal) undo(t *testing.T, fix printedFix, original map[string]map[string]any) {
	t.Helper()
	t.Logf("undo: %+v", fix.Undo)
	if len(original) == 0 && (fix.Undo.Irreversible == "" || fix.Caution == "") {
		t.Errorf("a fix that only deletes must say that it is irreversible, and warn: %+v", fix)
	}
	terminal.must(t, fix.Undo.Command)
	if restored := terminal.specs(t, fix); !reflect.DeepEqual(restored, original) {
		t.Errorf("after the undo\n%v\nwant\n%v", restored, original)
	}
}

func (s setUp) wantsNoCommand(t *testing.T, fix printedFix) {
	t.Helper()
	var edits []string
	for _, e := range fix.Edits {
		patch, err := json.Marshal(e.Patch)
		if err != nil {
			t.Fatal(err)
		}
		edits = append(edits, fmt.Sprintf("%s/%s %s", e.Kind, e.Name, patch))
	}
	if got := strings.Join(edits, "\n"); fix.Command != "" || got != s.edit {
		t.Errorf("want no command, and the edit\n%s\ngot %q and\n%s", s.edit, fix.Command, got)
	}
	text := fix.Summary
	for _, step := range fix.Steps {
		text += " " + step.Manual
	}
	if !strings.Contains(text, s.where) {
		t.Errorf("got %q, want it to name %q", text, s.where)
	}
}

// prepare creates the set-up, waits until its pods are ready, and starves them. It returns an admin's terminal and the user's.
func (h *hungry) prepare(t *testing.T, namespace string, s setUp) (admin, user terminal) {
	t.Helper()
	ctx := t.Context()
	if s.nodeMemory == "" {
		s.nodeMemory = "8Gi"
	}
	node := h.addNode(t, namespace, namespace, s.nodeMemory)
	h.ensureNamespace(ctx, t, namespace)
	admin = h.terminalOf(t, "admin", "system:masters")
	user = admin
	admin.env = append(slices.Clone(admin.env), "NAMESPACE="+namespace)
	apply := func(manifest string) {
		t.Helper()
		// A document that starts with a brace would be read as JSON.
		if err := os.WriteFile(filepath.Join(admin.dir, "manifest.yaml"), []byte("---\n"+strings.ReplaceAll(manifest, "NAMESPACE", namespace)), 0o600); err != nil {
			t.Fatal(err)
		}
		admin.must(t, "kubectl create --validate=false -f manifest.yaml")
	}
	if s.role != "" {
		apply(`{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: user}, rules: [` + roles[s.role] + `]}`)
		admin.must(t, "kubectl create rolebinding user --role=user --user="+s.role)
		user = h.terminalOf(t, s.role)
	}
	if s.policy != "" {
		apply(s.policy)
	}
	if strings.Contains(s.policy, "kind: ResourceQuota") {
		admin.must(t, "kubectl wait --timeout=60s --for=jsonpath={.status.used} resourcequota/team")
	}
	if s.neighbour {
		h.addNeighbour(t, node, corev1.Container{Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("100Mi")}}})
	}
	if s.portTaken {
		h.addNeighbour(t, h.addNode(t, namespace+"-large", namespace, "8Gi"), corev1.Container{Ports: []corev1.ContainerPort{{ContainerPort: 8080, HostPort: 8080}}})
	}
	apply(s.workload)
	if strings.Contains(s.workload, "kind: CronJob") {
		admin.must(t, "kubectl create job first --from=cronjob/web")
	}
	h.until(t, namespace, "all pods are ready", func(pods []corev1.Pod) bool {
		return len(pods) == max(s.pods, 1) && !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return !isReady(&p) })
	})
	h.starved.Store(namespace, true)
	return admin, user
}

// addNode creates a node for the pods of a namespace, and deletes it when the test ends.
func (h *hungry) addNode(t *testing.T, name, namespace, memory string) *corev1.Node {
	t.Helper()
	t.Cleanup(func() {
		_ = h.admin.CoreV1().Nodes().Delete(context.WithoutCancel(t.Context()), name, metav1.DeleteOptions{})
	})
	return h.addPermanentNode(t, name, namespace, memory)
}

// addPermanentNode creates a node that stays until the control plane stops.
func (h *hungry) addPermanentNode(t *testing.T, name, namespace, memory string) *corev1.Node {
	t.Helper()
	ctx := t.Context()
	allocatable := corev1.ResourceList{"cpu": resource.MustParse("4"), "memory": resource.MustParse(memory), "pods": resource.MustParse("20")}
	node := &corev1.Node{Name: name, Labels: map[string]string{"for": namespace},
		Status: corev1.NodeStatus{Capacity: allocatable, Allocatable: allocatable, Conditions: nodeReady(), NodeInfo: corev1.NodeSystemInfo{KubeletVersion: "v1.37.0"}}}
	node, err := h.admin.CoreV1().Nodes().Create(ctx, node, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	// The node controller would take up to 5 s to remove the taint of a new node.
	if _, err := h.admin.CoreV1().Nodes().Patch(ctx, node.Name, "application/merge-patch+json", []byte(`{"spec":{"taints":null}}`), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	return node
}

// addNeighbour binds a pod of another namespace to a node, and names it after that node.
func (h *hungry) addNeighbour(t *testing.T, node *corev1.Node, container corev1.Container) {
	t.Helper()
	h.ensureNamespace(t.Context(), t, "neighbours")
	container.Name = "app"
	container.Image = "app.invalid/app"
	pod := &corev1.Pod{Name: node.Name, Spec: corev1.PodSpec{NodeName: node.Name, Containers: []corev1.Container{container}}}
	if _, err := h.admin.CoreV1().Pods("neighbours").Create(t.Context(), pod, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
}

// terminalOf is a user's. Its kubectl works in $NAMESPACE if that is set, and otherwise runs commands as they are.
func (c *cluster) terminalOf(t *testing.T, user string, groups ...string) terminal {
	t.Helper()
	kubeconfig, err := c.Kubeconfig(user, groups...)
	if err != nil {
		t.Fatal(err)
	}
	return newTerminal(t, c.plugin, kubeconfig, `[ "$1" = noderes ] && exec "$KUBECTL" "$@" # no flag can precede a plugin
exec "$KUBECTL" ${NAMESPACE:+-n "$NAMESPACE"} "$@"
`)
}

func (terminal terminal) must(t *testing.T, command string) {
	t.Helper()
	if command == "" {
		return
	}
	if out, err := terminal.run(t.Context(), command); err != nil {
		t.Fatalf("%v\n%s\n%s", err, command, out)
	}
}

// until waits for the pods of a namespace, and returns them sorted by name.
func (h *hungry) until(t *testing.T, namespace, what string, done func([]corev1.Pod) bool) []corev1.Pod {
	t.Helper()
	var pods []corev1.Pod
	if err := wait.PollUntilContextTimeout(t.Context(), 500*time.Millisecond, 2*time.Minute, true, func(ctx context.Context) (bool, error) {
		list, err := h.admin.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return false, err
		}
		pods = list.Items
		return done(pods), nil
	}); err != nil {
		var states []string
		for i := range pods {
			states = append(states, fmt.Sprintf("%s %s ready=%t limit=%s", pods[i].Name, pods[i].Status.Phase, isReady(&pods[i]), memoryLimit(&pods[i])))
		}
		t.Fatalf("waiting until %s: %v\n%s", what, err, strings.Join(states, "\n"))
	}
	return pods
}
