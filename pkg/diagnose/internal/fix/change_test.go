package fix_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// scene is pod shop/web-0 on node n, whose container app gets a memory limit of 512Mi. Its parts are YAML; fields end with a comma.
type scene struct {
	// short is the fix in a row of scan.
	short                             string
	metadata, spec, resources, status string
	ports                             string // of container app
	ready                             bool
	// lists are the items of cluster/NAME.json; "-" leaves the file out. Those of pods and nodes come after the scene's own.
	lists      map[string]string
	nodeMemory string
	nodeLabels string
	noNodes    bool
	configz    string
	gaps       string
	server     string // its version
	ask        func(*facts.Pod) check.Remedy

	// edits are a line each; command says whether there is one to paste.
	edits   []string
	command bool
	outcome string // with the reason after a slash; admissible if empty
	says    string
	warns   string             // a part of the cautions, or of the check's detail
	passed  []report.CheckName // not compared if nil
}

const (
	burstable  = `{requests: {memory: 128Mi}, limits: {memory: 256Mi}}`
	guaranteed = `{requests: {cpu: 2, memory: 256Mi}, limits: {cpu: 2, memory: 256Mi}}`
	noResize   = `containerStatuses: [{name: app, state: {running: {}}}],`
	reviews    = "selfsubjectrulesreviews.authorization.k8s.io"
	deleteWeb0 = "delete Pod/web-0"
	// staticCPUs leaves two whole cores, and one thread of a third.
	staticCPUs = `"cpuManagerPolicy":"static","reservedSystemCPUs":"0-2"`
)

func amounts(name corev1.ResourceName, amount string) corev1.ResourceList {
	return corev1.ResourceList{name: resource.MustParse(amount)}
}

func ownedBy(apiVersion, kind, name, labels string) string {
	return fmt.Sprintf(`ownerReferences: [{apiVersion: %s, kind: %s, name: %s, controller: true}], labels: {%s},`, apiVersion, kind, name, labels)
}

var (
	ofDeployment  = ownedBy("apps/v1", "ReplicaSet", "web-5d4f", "pod-template-hash: 5d4f")
	ofStatefulSet = ownedBy("apps/v1", "StatefulSet", "web", "controller-revision-hash: old")
	ofDaemonSet   = ownedBy("apps/v1", "DaemonSet", "web", "")
	ofController  = ownedBy("v1", "ReplicationController", "web", "")
	ofJob         = ownedBy("batch/v1", "Job", "web", "")
)

func web(metadata, spec, resources, status string) string {
	return fmt.Sprintf(`{metadata: {%s namespace: shop, name: web}, spec: {%s template: {spec: {containers: [{name: app, resources: %s}]}}}, status: {%s}}`, metadata, spec, resources, status)
}

func caps(item string) string {
	return `{metadata: {namespace: shop, name: caps}, spec: {limits: [` + item + `]}}`
}

func team(spec, hard, used string) string {
	return fmt.Sprintf(`{metadata: {namespace: shop, name: team}, spec: {%s hard: {%s}}, status: {hard: {%[2]s}, used: {%s}}}`, spec, hard, used)
}

func limit(amount string) string { return `{"limits":{"memory":"` + amount + `"}}` }

func both(request, limit string) string {
	return `{"limits":{"memory":"` + limit + `"},"requests":{"memory":"` + request + `"}}`
}

func inSpec(resources string) string {
	return `{"containers":[{"name":"app","resources":` + resources + `}]}`
}

func inTemplate(kind, resources string) string {
	return `strategic ` + kind + `/web {"spec":{"template":{"spec":` + inSpec(resources) + `}}}`
}

func resized(resources string) string {
	return `strategic Pod/web-0/resize {"spec":` + inSpec(resources) + `}`
}

const oldLimits = `"annotations":{"noderes.dev/old-limits":"app.memory=256Mi"}`

func copied(spec string) string {
	return `create Pod/web-0-2 {"metadata":{` + oldLimits + `,"name":"web-0-2"},"spec":` + spec + `,"status":null}`
}

func (s scene) snapshot(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	pod := fmt.Sprintf(`{metadata: {%s namespace: shop, name: web-0, uid: u0}, spec: {%s nodeName: "n", containers: [{name: app, ports: [%s], resources: %s}]}, status: {%s conditions: [{type: Ready, status: "%s"}]}}`,
		s.metadata, s.spec, s.ports, cmp.Or(s.resources, burstable), s.status, map[bool]string{true: "True", false: "False"}[s.ready])
	node := fmt.Sprintf(`{metadata: {name: "n", labels: {%s}}, status: {allocatable: {cpu: 8, memory: %s}, nodeInfo: {kubeletVersion: v1.37.0}}}`, s.nodeLabels, cmp.Or(s.nodeMemory, "8Gi"))
	lists := map[string]string{"limitranges": "", "resourcequotas": ""}
	maps.Copy(lists, s.lists)
	lists["pods"] = pod + "," + lists["pods"]
	lists["nodes"] = node + "," + lists["nodes"]
	if s.noNodes {
		delete(lists, "nodes")
	}
	files := fstest.MapFS{"bundle.json": {Data: []byte(`{"formatVersion":1,"server":"` + s.server + `","capturedAt":"2026-12-10T12:00:00Z"}`)},
		"nodes/n/configz.json": {Data: []byte(`{"kubeletconfig":{` + s.configz + `}}`)}}
	if strings.Contains(s.configz, staticCPUs) {
		machine := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "0-7", nil)(t)
		for _, name := range []string{"lscpu.txt", "root/var/lib/kubelet/cpu_manager_state"} {
			files["nodes/n/"+name] = &fstest.MapFile{Data: []byte(machine.Files["nodes/n1/"+name])}
		}
	}
	if s.gaps != "" {
		files["gaps.json"] = &fstest.MapFile{Data: []byte(s.gaps)}
	}
	for name, items := range lists {
		if items == "-" {
			continue
		}
		data, err := yaml.YAMLToJSON([]byte(`{apiVersion: v1, kind: List, items: [` + items + `]}`))
		if err != nil {
			t.Fatal(err)
		}
		files["cluster/"+name+".json"] = &fstest.MapFile{Data: data}
	}
	snap, err := snapshot.FromFS(files)
	if err != nil {
		t.Fatal(err)
	}
	return snap
}

func (s scene) remedies(t *testing.T) []check.Remedy {
	t.Helper()
	snap := s.snapshot(t)
	pods, err := snap.Pods()
	if err != nil {
		t.Fatal(err)
	}
	pod := facts.NewPodWithoutCgroups(facts.NewNode(snap, "n", time.Time{}), &pods[0])
	if s.ask == nil {
		s.ask = func(podFacts *facts.Pod) check.Remedy {
			return fix.Change(podFacts, "app", "Double the limit to 512Mi.", nil, amounts("memory", "512Mi"))
		}
	}
	return fix.CheckChange(s.ask(pod))
}

func runScenes(t *testing.T, scenes map[string]scene) {
	t.Helper()
	for name, s := range scenes {
		t.Run(name, func(t *testing.T) {
			all := s.remedies(t)
			r := all[0]
			asked := all[len(all)-1]
			if len(all) > 1 && asked.Check.Outcome == report.Admissible {
				t.Errorf("alternatives to a remedy that passes: %+v", all)
			}
			if r.Check == nil && len(all) > 1 { // it says what the one that failed needs
				r.Check = asked.Check
			}
			var edits []string
			for _, e := range r.Steps.Edits() {
				target := strings.TrimSuffix(e.Kind+"/"+e.Name+"/"+e.Subresource, "/")
				edits = append(edits, strings.TrimSpace(fmt.Sprintf("%s %s %s", e.Type, target, string(e.Patch))))
			}
			got := strings.Join(edits, "\n")
			want := strings.Join(s.edits, "\n")
			if got != want || r.Steps.Runnable() != s.command {
				t.Errorf("command %t, edits\n%s\nwant %t\n%s", r.Steps.Runnable(), got, s.command, want)
			}
			outcome := "none"
			if r.Check != nil {
				outcome = strings.TrimSuffix(string(r.Check.Outcome)+"/"+string(r.Check.Reason), "/")
			}
			if want := cmp.Or(s.outcome, "admissible"); outcome != want {
				t.Errorf("outcome %s, want %s", outcome, want)
			}
			if s.passed != nil && !slices.Equal(r.Check.Passed, s.passed) {
				t.Errorf("passed %v, want %v", r.Check.Passed, s.passed)
			}
			if s.warns != "" && !strings.Contains(r.Cautions.String()+r.Check.Detail, s.warns) {
				t.Errorf("%q and %q lack %q", r.Cautions, r.Check.Detail, s.warns)
			}
			if s.short != "" && r.Short != s.short {
				t.Errorf("a scan row says %q, want %q", r.Short, s.short)
			}
			says := r.Decision + r.Summary
			for _, step := range r.Steps {
				says += " " + step.Place
			}
			if !strings.Contains(says, s.says) {
				t.Errorf("%q lacks %q", says, s.says)
			}
			if data, _ := json.Marshal(r.Steps.Edits()); len(edits) > 0 && !strings.Contains(string(data), "512Mi") && strings.Contains(r.Summary, "Double") && !strings.Contains(r.Summary, "VerticalPod") {
				t.Errorf("the summary has a number that the edits lack: %s", r.Summary)
			}
			if r.Steps.Runnable() && r.Steps.Effect() == change.Deletes && len(r.Cautions) == 0 {
				t.Error("a deletion without a warning")
			}
		})
	}
}

func TestChangeReachesAWorkloadsPod(t *testing.T) {
	deployment := func(metadata, spec, resources, status string) map[string]string {
		return map[string]string{"deployments": web(metadata, spec, resources, status)}
	}
	sts := func(spec, resources string) map[string]string {
		return map[string]string{"statefulsets": web("", spec, resources, "updateRevision: new")}
	}
	raised := inTemplate("Deployment", limit("512Mi"))
	toSts := inTemplate("StatefulSet", limit("512Mi"))
	partition := func(n int) string {
		return fmt.Sprintf(`merge StatefulSet/web {"spec":{"updateStrategy":{"rollingUpdate":{"partition":%d}}}}`, n)
	}
	upToDate := ownedBy("apps/v1", "StatefulSet", "web", "controller-revision-hash: new")
	const has2Gi = `{requests: {memory: 128Mi}, limits: {memory: 2Gi}}`
	sibling := func(name, ready string) string {
		return `{metadata: {` + ofStatefulSet + ` namespace: shop, name: ` + name + `}, status: {conditions: [{type: Ready, status: "` + ready + `"}]}},`
	}
	runScenes(t, map[string]scene{
		"Deployment":        {metadata: ofDeployment, lists: deployment("", "", burstable, ""), edits: []string{raised}, command: true},
		"paused Deployment": {metadata: ofDeployment, lists: deployment("", "paused: true,", burstable, ""), edits: []string{raised, `merge Deployment/web {"spec":{"paused":null}}`}, command: true},
		"unread Deployment": {metadata: ofDeployment, edits: []string{raised}, command: true, outcome: "notChecked/OwnerUnreadable"},
		"Guaranteed stays so": {metadata: ofDeployment, resources: guaranteed, lists: deployment("", "", guaranteed, ""),
			edits: []string{inTemplate("Deployment", both("512Mi", "512Mi"))}, command: true},
		"bare ReplicaSet": {metadata: ownedBy("apps/v1", "ReplicaSet", "web", ""), lists: map[string]string{"replicasets": web("", "", burstable, "")},
			edits: []string{inTemplate("ReplicaSet", limit("512Mi")), deleteWeb0}, command: true},
		"ready StatefulSet":    {metadata: ofStatefulSet, ready: true, lists: sts("", burstable), edits: []string{toSts}, command: true},
		"unready StatefulSet":  {metadata: ofStatefulSet, lists: sts("", burstable), edits: []string{toSts, deleteWeb0}, command: true},
		"OnDelete StatefulSet": {metadata: upToDate, ready: true, lists: sts("updateStrategy: {type: OnDelete},", burstable), edits: []string{toSts, deleteWeb0}, command: true},
		"partition":            {metadata: upToDate, ready: true, lists: sts("updateStrategy: {rollingUpdate: {partition: 1}},", burstable), edits: []string{toSts, partition(0)}, command: true},
		"no rollingUpdate":     {metadata: ofStatefulSet, lists: sts("replicas: 3, updateStrategy: {type: RollingUpdate},", burstable), edits: []string{toSts, partition(0), deleteWeb0}, command: true},
		"another replica blocks": {metadata: ofStatefulSet, ready: true, edits: []string{toSts, "delete Pod/web-2"}, command: true,
			lists: map[string]string{"statefulsets": web("", "replicas: 3,", burstable, ""), "pods": sibling("web-1", "True") + sibling("web-2", "False")}},
		"OnDelete DaemonSet": {metadata: ofDaemonSet, lists: map[string]string{"daemonsets": web("", "updateStrategy: {type: OnDelete},", burstable, "")},
			edits: []string{inTemplate("DaemonSet", limit("512Mi")), deleteWeb0}, command: true},

		"template has more":     {metadata: ofStatefulSet, lists: sts("", has2Gi), edits: []string{deleteWeb0}, command: true, says: "2Gi", short: "finish the rollout"},
		"template has no limit": {metadata: ofStatefulSet, lists: sts("", `{requests: {memory: 128Mi}}`), edits: []string{deleteWeb0}, command: true, says: "no memory limit"},
		"template is no longer Guaranteed": {metadata: ofStatefulSet, resources: guaranteed, lists: sts("", `{requests: {cpu: 2, memory: 256Mi}, limits: {cpu: 2, memory: 2Gi}}`),
			edits: []string{deleteWeb0}, command: true, says: "from Guaranteed to Burstable"},
		"template has a part": {metadata: ofStatefulSet, ready: true, lists: sts("", has2Gi), ask: raiseBoth,
			edits: []string{inTemplate("StatefulSet", `{"requests":{"memory":"256Mi"}}`)}, command: true, says: "2Gi"},
		"new pods are rejected": {metadata: ofDeployment, lists: deployment("", "", has2Gi, `conditions: [{type: ReplicaFailure, status: "True", message: exceeded quota}]`),
			command: true, outcome: "none", says: "exceeded quota", short: "unblock the rollout"},
		"a webhook lowers it": {metadata: ofStatefulSet, lists: map[string]string{"statefulsets": web("", "", has2Gi, "updateRevision: old")}, command: true, outcome: "notChecked/PodDiffersFromTemplate",
			short: "check the webhooks"},
		"left over": {metadata: ofDeployment, status: "phase: Failed,", lists: deployment("", "", has2Gi, ""), edits: []string{deleteWeb0}, command: true, outcome: "none", short: "delete the old pod"},
		"container not in the template": {metadata: ofDeployment, outcome: "notChecked/EditDoesNotApply",
			lists: map[string]string{"deployments": strings.Replace(web("", "", burstable, ""), "name: app", "name: main", 1)}},

		"Helm":         {metadata: ofDeployment, lists: deployment("annotations: {meta.helm.sh/release-name: shop},", "", burstable, ""), edits: []string{raised}, says: "Helm release shop"},
		"Argo CD":      {metadata: ofDeployment, lists: deployment("labels: {argocd.argoproj.io/instance: shop},", "", burstable, ""), edits: []string{raised}, says: "Argo CD Application shop"},
		"HelmRelease":  {metadata: ofDeployment, lists: deployment("labels: {helm.toolkit.fluxcd.io/name: shop},", "paused: true,", burstable, ""), edits: []string{raised}, says: "HelmRelease shop"},
		"operator":     {metadata: ofDeployment, lists: deployment(ownedBy("example.org/v1", "Shop", "main", ""), "", burstable, ""), edits: []string{raised}, says: "Shop main"},
		"unknown kind": {metadata: ownedBy("example.org/v1", "Cluster", "main", ""), outcome: "notChecked/UnknownOwner", says: "Cluster main"},
		"static pod":   {metadata: ownedBy("v1", "Node", "node", "") + "annotations: {kubernetes.io/config.mirror: x},", outcome: "notChecked/StaticPod", says: "manifest"},
		"VPA": {metadata: ofDeployment + `annotations: {vpaUpdates: "Pod resources updated by sizer: container 0: memory request, memory limit"},`, lists: deployment("", "", has2Gi, ""),
			says: "minAllowed.memory: 256Mi"},
		"VPA of requests only": {metadata: ofDeployment + `annotations: {vpaUpdates: "Pod resources updated by sizer: container 0: memory request"},`, lists: deployment("", "", burstable, ""),
			edits: []string{raised}, command: true},
		"injected by Istio": {metadata: ofDeployment + `annotations: {sidecar.istio.io/status: "{}"},`, spec: `initContainers: [{name: istio-proxy, restartPolicy: Always, resources: {limits: {cpu: 2, memory: 64Mi}}}],`,
			lists: deployment("", "", burstable, ""), command: true,
			ask: func(pod *facts.Pod) check.Remedy {
				return fix.Change(pod, "istio-proxy", "", nil, amounts("memory", "128Mi"))
			},
			edits: []string{`strategic Deployment/web {"spec":{"template":{"metadata":{"annotations":{"sidecar.istio.io/proxyCPU":"2","sidecar.istio.io/proxyCPULimit":"2","sidecar.istio.io/proxyMemory":"64Mi","sidecar.istio.io/proxyMemoryLimit":"128Mi"}}}}}`}},
		"emptyDir": {metadata: ofDeployment, lists: deployment("", "", burstable, ""), command: true,
			ask:   func(pod *facts.Pod) check.Remedy { return fix.ChangeVolume(pod, "tmp", "", resource.MustParse("2Gi")) },
			edits: []string{`strategic Deployment/web {"spec":{"template":{"spec":{"volumes":[{"emptyDir":{"sizeLimit":"2Gi"},"name":"tmp"}]}}}}`}},

		"running Job": {metadata: ofJob, spec: "restartPolicy: Never,", lists: map[string]string{"jobs": web("", "", burstable, "")}, edits: []string{inTemplate("Job", limit("512Mi"))}},
		"Job that restarts its container": {metadata: ofJob, spec: "restartPolicy: OnFailure,", lists: map[string]string{"jobs": web("", "", burstable, "")},
			edits: []string{resized(limit("512Mi"))}, command: true},
		"failed Job": {metadata: ofJob, status: "phase: Failed,", lists: map[string]string{"jobs": web("", "", burstable, `conditions: [{type: Failed, status: "True"}]`)}, command: true,
			edits: []string{`create Job/web-2 {"metadata":{"labels":null,"name":"web-2"},"spec":{"selector":null,"template":{"metadata":{` + oldLimits + `,"labels":` +
				`{"batch.kubernetes.io/controller-uid":null,"batch.kubernetes.io/job-name":null,"controller-uid":null,"job-name":null}},"spec":` + inSpec(limit("512Mi")) + `}}}`}},
		"CronJob": {metadata: ofJob, command: true, edits: []string{`strategic CronJob/nightly {"spec":{"jobTemplate":{"spec":{"template":{"spec":` + inSpec(limit("512Mi")) + `}}}}}`},
			lists: map[string]string{"jobs": web(ownedBy("batch/v1", "CronJob", "nightly", ""), "", burstable, ""),
				"cronjobs": `{metadata: {namespace: shop, name: nightly}, spec: {jobTemplate: ` + web("", "", burstable, "") + `}}`}},
	})
}

func TestChangeNeverDeletesABarePod(t *testing.T) {
	manifest := []string{`strategic Pod/web-0 {"spec":` + inSpec(limit("512Mi")) + `}`}
	const claim = `volumes: [{name: data, persistentVolumeClaim: {claimName: data}}],`
	runScenes(t, map[string]scene{
		"in place":           {edits: []string{resized(limit("512Mi"))}, command: true},
		"node cannot resize": {status: noResize, edits: []string{copied(inSpec(limit("512Mi")))}, command: true},
		"RBAC cannot resize": {edits: []string{copied(inSpec(limit("512Mi")))}, command: true, says: "pods/resize", lists: map[string]string{
			reviews: `{metadata: {name: shop}, spec: {namespace: shop}, status: {resourceRules: [{apiGroups: [""], resources: [pods], verbs: ["*"]}]}}`}},
		"after kubectl debug": {status: noResize, spec: "ephemeralContainers: [{name: debugger}],", command: true,
			edits: []string{copied(`{"containers":[{"name":"app","resources":` + limit("512Mi") + `}],"ephemeralContainers":null}`)}},
		"shared volume":          {status: noResize, spec: claim, edits: manifest, says: "volume data"},
		"volume of an ended pod": {status: "phase: Failed,", spec: claim, edits: []string{copied(inSpec(limit("512Mi")))}, command: true},
		"batch work":             {status: noResize, spec: "restartPolicy: OnFailure,", edits: manifest},
		"quota for only one":     {status: noResize, lists: map[string]string{"resourcequotas": team("", "limits.memory: 600Mi", "limits.memory: 256Mi")}, edits: manifest, outcome: "admissible/QuotaExceeded"},
		"static Memory Manager": {resources: guaranteed, configz: `"memoryManagerPolicy":"Static"`, edits: []string{copied(inSpec(both("512Mi", "512Mi")))}, command: true,
			outcome: "notChecked/KubeletStateUnreadable"},
		"above the pod's limit": {spec: "resources: {limits: {memory: 300Mi}},", command: true,
			edits: []string{`strategic Pod/web-0/resize {"spec":{"containers":[{"name":"app","resources":` + limit("512Mi") + `}],"resources":` + limit("512Mi") + `}}`}},
		"a request above the limit": {ask: func(pod *facts.Pod) check.Remedy { return fix.Change(pod, "app", "", amounts("memory", "300Mi"), nil) }, edits: []string{resized(both("300Mi", "300Mi"))}, command: true},
	})
}

func TestChangeIsChecked(t *testing.T) {
	const recreate = "strategy: {type: Recreate},"
	with := func(spec, resources, list, item string) map[string]string {
		return map[string]string{"deployments": web("", spec, resources, ""), list: item}
	}
	ranged := func(item string) map[string]string { return with("", burstable, "limitranges", caps(item)) }
	quoted := func(spec, quota string) map[string]string { return with(spec, burstable, "resourcequotas", quota) }
	to := func(resources string) []string { return []string{inTemplate("Deployment", resources)} }
	// viewer may change workloads, but no policy.
	viewer := func(lists map[string]string) map[string]string {
		lists[reviews] = `{spec: {namespace: shop}, status: {resourceRules: [{apiGroups: [apps], resources: ["*"], verbs: ["*"]}]}}`
		return lists
	}
	raiseMax := func(kind, to string) string {
		return `json LimitRange/caps [{"op":"test","path":"/spec/limits/0/type","value":"` + kind + `"},{"op":"replace","path":"/spec/limits/0/max/memory","value":"` + to + `"}]`
	}
	raiseQuota := func(key, to string) string {
		return `merge ResourceQuota/team {"spec":{"hard":{"` + key + `":"` + to + `"}}}`
	}
	quadruple := func(pod *facts.Pod) check.Remedy { return fix.Change(pod, "app", "", nil, amounts("memory", "1Gi")) }
	const someNamespaces = `[{"path":"cluster/limitranges.json","reason":"Refused"}]`
	const used = "limits.memory: 256Mi"
	moreCPUs := func(pod *facts.Pod) check.Remedy { return fix.Change(pod, "app", "", nil, amounts("cpu", "7")) }
	scenes := map[string]scene{
		"max":                   {lists: ranged(`{type: Container, max: {memory: 384Mi}}`), edits: append([]string{raiseMax("Container", "512Mi")}, to(limit("512Mi"))...), command: true},
		"max still doubles":     {lists: ranged(`{type: Container, max: {memory: 600Mi}}`), ask: quadruple, edits: to(limit("600Mi")), command: true, outcome: "admissible/LimitRangeMax", says: "1Gi"},
		"max is not the user's": {lists: viewer(ranged(`{type: Container, max: {memory: 384Mi}}`)), edits: to(limit("384Mi")), command: true, outcome: "admissible/LimitRangeMax", says: "384Mi, the most that LimitRange caps"},
		"max is reached":        {lists: viewer(ranged(`{type: Container, max: {memory: 260Mi}}`)), edits: append([]string{raiseMax("Container", "512Mi")}, to(limit("512Mi"))...), says: "administrator"},
		"max is from Helm": {lists: with("", burstable, "limitranges", strings.Replace(caps(`{type: Container, max: {memory: 260Mi}}`), "name:", "annotations: {meta.helm.sh/release-name: caps}, name:", 1)),
			edits: append([]string{raiseMax("Container", "512Mi")}, to(limit("512Mi"))...), says: "Helm"},
		"max of the pod": {lists: ranged(`{type: Pod, max: {memory: 400Mi}}`), spec: `initContainers: [{name: log, restartPolicy: Always, resources: {limits: {memory: 50Mi}}}],`,
			edits: append([]string{raiseMax("Pod", "562Mi")}, to(limit("512Mi"))...), command: true},
		"min of another":       {lists: ranged(`{type: Container, min: {cpu: 100m}}`), outcome: "fails/LimitRangeMin"},
		"ratio":                {lists: ranged(`{type: Container, maxLimitRequestRatio: {memory: 3}}`), edits: to(both("171Mi", "512Mi")), command: true, outcome: "admissible/LimitRangeRatio", says: "171Mi"},
		"ratio and max":        {lists: viewer(ranged(`{type: Container, max: {memory: 400Mi}, maxLimitRequestRatio: {memory: 2}}`)), edits: to(both("200Mi", "400Mi")), command: true, outcome: "admissible/LimitRangeMax"},
		"other namespace":      {lists: with("", burstable, "limitranges", strings.Replace(caps(`{type: Container, max: {memory: 1Mi}}`), "shop", "other", 1)), edits: to(limit("512Mi")), command: true},
		"unreadable":           {lists: with("", burstable, "limitranges", "-"), edits: to(limit("512Mi")), command: true, outcome: "notChecked/LimitRangeUnreadable"},
		"namespace was listed": {gaps: someNamespaces, lists: with("", burstable, reviews, `{spec: {namespace: shop}}`), edits: to(limit("512Mi")), command: true},
		"another was listed":   {gaps: someNamespaces, lists: with("", burstable, reviews, `{spec: {namespace: other}}`), edits: to(limit("512Mi")), command: true, outcome: "notChecked/LimitRangeUnreadable"},
		"unreadable quota":     {lists: quoted("", "-"), edits: to(limit("512Mi")), command: true, outcome: "notChecked/ResourceQuotaUnreadable"},
		"a default request is kept": {lists: with("", "{}", "limitranges", caps(`{type: Container, default: {cpu: 1, memory: 256Mi}, defaultRequest: {cpu: 1, memory: 128Mi}}`)),
			resources: `{requests: {cpu: 1, memory: 128Mi}, limits: {cpu: 1, memory: 256Mi}}`, edits: to(both("128Mi", "512Mi")), command: true},

		"quota, Recreate":       {lists: viewer(quoted(recreate, team("", "limits.memory: 400Mi", used))), edits: to(limit("400Mi")), command: true, outcome: "admissible/QuotaExceeded", says: "400Mi"},
		"quota, the next surge": {lists: viewer(quoted("", team("", "limits.memory: 700Mi", used))), edits: to(limit("350Mi")), command: true, outcome: "admissible/QuotaExceeded"},
		"quota, no surge":       {lists: quoted("", team("", "limits.memory: 400Mi", used)), edits: append([]string{raiseQuota("limits.memory", "1Gi")}, to(limit("512Mi"))...), command: true},
		"quota, replicas":       {lists: viewer(quoted("replicas: 4,", team("", "limits.memory: 1600Mi", "limits.memory: 1Gi"))), edits: to(limit("400Mi")), command: true, outcome: "admissible/QuotaExceeded"},
		"quota of pods":         {lists: quoted("", team("", "pods: 1", "pods: 1")), edits: append([]string{raiseQuota("pods", "2")}, to(limit("512Mi"))...), command: true},
		"quota wants CPU":       {lists: quoted(recreate, team("", "limits.cpu: 9", "limits.cpu: 0")), outcome: "fails/QuotaNeedsValue"},
		"other scope":           {lists: quoted("", team("scopes: [Terminating],", "limits.memory: 1Mi", used)), edits: to(limit("512Mi")), command: true},
		"priority class": {spec: "priorityClassName: high,", edits: append([]string{raiseQuota("limits.memory", "1Gi")}, to(limit("512Mi"))...), command: true,
			lists: quoted("", team("scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [high]}]},", "limits.memory: 256Mi", used))},

		"node bounds Recreate": {resources: guaranteed, nodeMemory: "300Mi", lists: with(recreate, guaranteed, "pods", ""), edits: to(both("300Mi", "300Mi")), command: true, outcome: "admissible/NodeAllocatable"},
		"node is full":         {resources: guaranteed, nodeMemory: "256Mi", lists: with(recreate, guaranteed, "pods", ""), edits: to(both("512Mi", "512Mi")), outcome: "notChecked/NeedsAnotherNode"},
		"no node is so large":  {resources: guaranteed, nodeMemory: "300Mi", lists: with("", guaranteed, "pods", ""), edits: to(both("512Mi", "512Mi")), outcome: "notChecked/NeedsAnotherNode"},
		"old pod must go":      {resources: guaranteed, nodeMemory: "600Mi", lists: with("", guaranteed, "pods", ""), edits: withoutSurge(to(both("512Mi", "512Mi"))), command: true, warns: "maxSurge 0"},
		"Karpenter adds one": {resources: guaranteed, nodeMemory: "300Mi", nodeLabels: "karpenter.sh/nodepool: a", lists: with(recreate, guaranteed, "pods", ""),
			edits: to(both("512Mi", "512Mi")), command: true, outcome: "notChecked/NeedsAnotherNode"},
		"another node fits": {resources: guaranteed, nodeMemory: "256Mi", lists: with(recreate, guaranteed, "nodes", `{metadata: {name: m}, status: {allocatable: {cpu: 8, memory: 8Gi}}}`),
			edits: to(both("512Mi", "512Mi")), command: true},
		"kubelet admits whole cores": {resources: guaranteed, configz: staticCPUs + `,"cpuManagerPolicyOptions":{"full-pcpus-only":"true"}`, lists: with(recreate, guaranteed, "pods", ""), ask: moreCPUs,
			edits: to(`{"limits":{"cpu":"4"},"requests":{"cpu":"4"}}`), command: true, outcome: "admissible/KubeletRejects"},
		"Restart would leave no pod": {lists: quoted(recreate, team("", "limits.memory: 100Mi", used)), ask: func(pod *facts.Pod) check.Remedy { return fix.Restart(pod, "") }, outcome: "fails/QuotaExceeded"},
	}
	for name, s := range scenes {
		s.metadata = ofDeployment
		scenes[name] = s
	}
	scenes["a DaemonSet has no other node"] = scene{metadata: ofDaemonSet, resources: guaranteed, nodeMemory: "256Mi", lists: map[string]string{"daemonsets": web("", "", guaranteed, "")}, outcome: "fails/NodeAllocatable"}
	scenes["a resize is charged the difference"] = scene{lists: map[string]string{"resourcequotas": team("", "limits.memory: 512Mi, pods: 0", used+", pods: 1")}, edits: []string{resized(limit("512Mi"))}, command: true}
	runScenes(t, scenes)
}

func TestChangeMeetsTheSchedulersFilters(t *testing.T) {
	const large = `{metadata: {name: m, labels: {kubernetes.io/hostname: m}}, status: {allocatable: {cpu: 8, memory: 8Gi}}}`
	const port = `{containerPort: 80, hostPort: 80}`
	const excludesReplicas = `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}},`
	withLarge := func(podOnIt string) map[string]string {
		return map[string]string{"deployments": web("", "strategy: {type: Recreate},", guaranteed, ""), "nodes": large,
			"pods": `{metadata: {namespace: shop, name: other, labels: {app: web}}, spec: {nodeName: m, ` + podOnIt + `}}`}
	}
	lowered := []string{inTemplate("Deployment", both("300Mi", "300Mi"))}
	full := []string{inTemplate("Deployment", both("512Mi", "512Mi"))}
	scenes := map[string]scene{
		"host port is free":   {ports: port, lists: withLarge(""), edits: full},
		"host port is in use": {ports: port, lists: withLarge(`containers: [{name: app, ports: [` + port + `]}]`), edits: lowered, outcome: "admissible/NodeAllocatable"},
		"anti-affinity":       {spec: excludesReplicas, lists: withLarge(""), edits: lowered, outcome: "admissible/NodeAllocatable"},
		"the old pod keeps the port": {ports: port, nodeMemory: "8Gi", lists: map[string]string{"deployments": web("", "", guaranteed, "")},
			edits: withoutSurge(full), warns: "maxSurge 0"},
	}
	for name, s := range scenes {
		s.metadata = ofDeployment
		s.resources = guaranteed
		s.nodeMemory = cmp.Or(s.nodeMemory, "300Mi")
		s.command = true
		scenes[name] = s
	}
	runScenes(t, scenes)
}

func TestOnlyChecksThatRanAreNamed(t *testing.T) {
	const (
		ranges = report.CheckLimitRanges
		quotas = report.CheckResourceQuotas
	)
	raised := []string{inTemplate("Deployment", both("512Mi", "512Mi"))}
	deployment := map[string]string{"deployments": web("", "", guaranteed, "")}
	runScenes(t, map[string]scene{
		"requests stay": {edits: []string{resized(limit("512Mi"))}, command: true, passed: []report.CheckName{ranges, quotas}},
		"no LimitRanges": {lists: map[string]string{"limitranges": "-"}, edits: []string{resized(limit("512Mi"))}, command: true,
			outcome: "notChecked/LimitRangeUnreadable", passed: []report.CheckName{quotas}},
		"no nodes": {metadata: ofDeployment, resources: guaranteed, lists: deployment, edits: raised, command: true, noNodes: true,
			outcome: "notChecked/NodeUnreadable", warns: "Free capacity on the nodes was not read."},
		"no static policy": {metadata: ofDeployment, resources: guaranteed, lists: deployment, edits: raised, command: true,
			passed: []report.CheckName{ranges, quotas, report.CheckScheduler}},
		"static policy": {metadata: ofDeployment, resources: guaranteed, lists: deployment, configz: staticCPUs, edits: raised, command: true,
			passed: []report.CheckName{ranges, quotas, report.CheckScheduler, report.CheckKubeletManagers}},
	})
}

// If the edit of the policy is forbidden, a second line would stop the only pod for one that is rejected.
func TestRaisedPolicyIsSafeToPaste(t *testing.T) {
	for review, commands := range map[string]int{"": 1, `{spec: {namespace: shop}, status: {resourceRules: [{apiGroups: ["*"], resources: ["*"], verbs: ["*"]}]}}`: 2} {
		all := scene{metadata: ofDeployment, lists: map[string]string{reviews: review, "deployments": web("", "strategy: {type: Recreate},", burstable, ""),
			"limitranges": caps(`{type: Container, max: {memory: 300Mi}}`)}}.remedies(t)
		if got := len(strings.Split(all[0].Steps.String(), "\n")); got != commands || len(all[0].Steps.Edits()) != 2 || all[0].Steps.Edits()[0].Kind != "LimitRange" {
			t.Errorf("want %d commands and both edits, got %+v", commands, all[0])
		}
		if len(all) != 3 || all[1].Check.Reason != "LimitRangeMax" || all[2].Check.Outcome != report.Fails {
			t.Errorf("want the lowered fix next, and the one that failed last: %+v", all)
		}
	}
}

func TestRestart(t *testing.T) {
	restart := func(pod *facts.Pod) check.Remedy { return fix.Restart(pod, "") }
	runScenes(t, map[string]scene{
		"Deployment": {metadata: ofDeployment, lists: map[string]string{"deployments": web("", "", burstable, "")}, ask: restart, command: true},
		"paused":     {metadata: ofDeployment, lists: map[string]string{"deployments": web("", "paused: true,", burstable, "")}, ask: restart, edits: []string{deleteWeb0}, command: true},
		"unready":    {metadata: ofStatefulSet, ask: restart, edits: []string{deleteWeb0}, command: true},
		"bare":       {ask: restart, edits: []string{`create Pod/web-0-2 {"metadata":{"name":"web-0-2"},"status":null}`}, command: true},
		"static":     {metadata: "annotations: {kubernetes.io/config.mirror: x},", ask: restart, outcome: "none", says: "manifest"},
	})
}

func TestLimitRangerChecksOnlyWhatAResizeChanges(t *testing.T) {
	on := func(server, item string, s scene) scene {
		s.server = server
		s.resources = `{requests: {cpu: 100m, memory: 128Mi}, limits: {cpu: 1, memory: 256Mi}}`
		s.lists = map[string]string{"limitranges": caps(item), "deployments": web("", "", s.resources, "")}
		return s
	}
	const moreCPU = `{type: Container, min: {cpu: 200m}}`
	passes := scene{command: true, edits: []string{resized(limit("512Mi"))}}
	fails := scene{outcome: "fails/LimitRangeMin"}
	runScenes(t, map[string]scene{
		"1.38":                           on("v1.38.0", moreCPU, passes),
		"1.38, per pod":                  on("v1.38.0", `{type: Pod, max: {cpu: 500m}}`, passes),
		"1.37":                           on("v1.37.0", moreCPU, fails),
		"unknown version":                on("", moreCPU, fails),
		"the request of a changed limit": on("v1.38.0", `{type: Container, min: {memory: 200Mi}}`, fails),
		"a new pod":                      on("v1.38.0", moreCPU, scene{metadata: ofDeployment, outcome: fails.outcome}),
	})
}

func TestChangeReachesAReplicationControllersPod(t *testing.T) {
	with := func(resources, quota string) map[string]string {
		return map[string]string{"replicationcontrollers": web("", "replicas: 2,", resources, ""), "resourcequotas": quota}
	}
	edits := []string{inTemplate("ReplicationController", limit("512Mi")), deleteWeb0}
	runScenes(t, map[string]scene{
		"the pod is deleted": {metadata: ofController, lists: with(burstable, ""), command: true, edits: edits},
		"it has the fix":     {metadata: ofController, lists: with(both("128Mi", "1Gi"), ""), command: true, edits: edits[1:]},
		"a DeploymentConfig": {metadata: ownedBy("v1", "ReplicationController", "web", "deploymentconfig: shop"), lists: with(burstable, ""), outcome: "notChecked/UnknownOwner"},
	})
	all := scene{metadata: ofController, lists: with(burstable, team("", "limits.memory: 800Mi", "limits.memory: 512Mi"))}.remedies(t)
	if asked := all[len(all)-1].Check; asked.Reason != "QuotaExceeded" {
		t.Errorf("the quota holds only one of two replicas: %+v", asked)
	}
}

// withoutSurge returns the edits after the one that lets the old pod of Deployment web stop first.
func withoutSurge(edits []string) []string {
	return append([]string{`merge Deployment/web {"spec":{"strategy":{"rollingUpdate":{"maxSurge":0,"maxUnavailable":1}}}}`}, edits...)
}
