package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The small clusters run Deployment shop/web: two pods that request 3 CPUs and 4Gi, and use 900m and 2457Mi, on two nodes of 4 CPUs.
// karpenter has NodePool general, groups has Cluster Autoscaler, and static has no autoscaler.
const smallClusters = "testdata/pull-request/small/"

// pullScene is a pull request against a small cluster. Its truth was written before its first run.
type pullScene struct {
	// cluster is karpenter unless it is set, and stored are edits of its lists.
	cluster string
	stored  []fileEdit
	// base are the edits of the repository at the base revision, and head those of the pull request.
	base, head []fileEdit
	flags      []string
	// want is the outcome with --base. It holds without that too, unless withoutBase is set.
	want, withoutBase string
}

// outcomeOf lists what fails a check or is accepted, or returns "passes".
func outcomeOf(t *testing.T, out string) (outcome string, applied *report.PlanApplied) {
	t.Helper()
	var r report.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var parts []string
	add := func(name string, accepted bool) {
		if accepted {
			name = "(" + name + ")"
		}
		parts = append(parts, name)
	}
	for _, consequence := range r.Plan.Applied.Consequences {
		if consequence.Severity == report.Warning {
			add(strings.TrimSuffix(string(consequence.Kind)+":"+string(consequence.Code), ":"), consequence.Accepted)
		}
	}
	for _, unchecked := range r.Plan.Applied.Unchecked {
		add(string(unchecked.Kind), unchecked.Accepted)
	}
	if len(parts) == 0 {
		return "passes", r.Plan.Applied
	}
	return strings.Join(parts, " "), r.Plan.Applied
}

// statusOf is the exit status of an outcome under --fail-on warning.
func statusOf(outcome string) int {
	status := ExitReport
	for part := range strings.FieldsSeq(outcome) {
		if part == "unknown" || part == "unrendered" {
			status = max(status, ExitError)
		} else if part != "passes" && !strings.HasPrefix(part, "(") {
			status = ExitFinding
		}
	}
	return status
}

// arguments returns those of plan -f for the scene, and the directory of its base revision.
func (s pullScene) arguments(t *testing.T) (arguments []string, base string) {
	t.Helper()
	base = editedCopy(t, smallClusters+"repo", s.base...)
	cluster := s.cluster
	if cluster == "" {
		cluster = "karpenter"
	} else if err := os.Remove(filepath.Join(base, "karpenter.yaml")); err != nil {
		t.Fatal(err)
	}
	head := editedCopy(t, base, s.head...)
	return append([]string{"plan", "-R", "-f", head, "--from", editedCopy(t, smallClusters+cluster, s.stored...), "--fail-on", "warning"}, s.flags...), base
}

func runScenes(t *testing.T, scenes map[string]pullScene) {
	t.Helper()
	for name, s := range scenes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			arguments, base := s.arguments(t)
			check := func(want string, flags ...string) {
				var out, errOut strings.Builder
				status := Main(t.Context(), slices.Concat(arguments, flags, []string{"-o", "json"}), streamsOf(&out, &errOut))
				if out.Len() == 0 {
					out.WriteString(`{"plan":{"applied":{"unchecked":[{"kind":"error"}]}}}`)
					status = statusOf("error")
				}
				if got, applied := outcomeOf(t, out.String()); got != want || status != statusOf(want) {
					t.Errorf("%v: got %q and status %d, want %q\n%+v\n%s", flags, got, status, want, applied, &errOut)
				}
			}
			check(s.want, "--base", base)
			check(cmp.Or(s.withoutBase, s.want))
		})
	}
}

func streamsOf(out, errOut *strings.Builder) genericiooptions.IOStreams {
	return genericiooptions.IOStreams{In: strings.NewReader(""), Out: out, ErrOut: errOut}
}

func edits(all ...fileEdit) []fileEdit { return all }

func inWeb(old, with string) fileEdit       { return fileEdit{"web.yaml", old, with} }
func inKarpenter(old, with string) fileEdit { return fileEdit{"karpenter.yaml", old, with} }
func newFile(name, text string) fileEdit    { return fileEdit{name, "", "---\n" + text + "\n"} }
func deleted(name string) fileEdit          { return fileEdit{name, "", ""} }

// storedList replaces a list of the cluster.
func storedList(resource string, items ...string) fileEdit {
	return fileEdit{"cluster/" + resource + ".json", "", `{"apiVersion":"v1","kind":"List","items":[` + strings.Join(items, ",") + `]}`}
}

// inPods edits both pods of web. The new text must not contain the old one.
func inPods(old, with string) []fileEdit {
	return edits(fileEdit{"cluster/pods.json", old, with}, fileEdit{"cluster/pods.json", old, with})
}

const (
	podSpec       = "    spec:\n      containers:"
	webRequests   = `"requests":{"memory":"4Gi","cpu":"3"}`
	webContainers = `"containers":[{"name":"main","image":"registry.example/web:1.0"`
)

var (
	newImage   = inWeb("web:1.0", "web:1.1")
	fatalLimit = edits(inWeb("4Gi", "1Gi"), inWeb("6Gi", "1Gi"))
	newAMI     = inKarpenter("v20261104", "v20261209")
	sidecar    = inPods(webContainers, `"containers":[{"name":"proxy","resources":{"requests":{"cpu":"500m"}}},{"name":"main", "image":"registry.example/web:1.0"`)
)

func cpuRequest(amount string) fileEdit { return inWeb(`cpu: "3"`, "cpu: "+amount) }
func replicas(count int) fileEdit       { return inWeb("replicas: 2", fmt.Sprint("replicas: ", count)) }

func workloadFile(kind, name, podSpec string) fileEdit {
	template := "template: {metadata: {labels: {app: " + name + "}}, spec: {" + podSpec + "}}"
	apiVersion := "batch/v1"
	switch kind {
	case "CronJob":
		template = "schedule: '0 3 * * *', jobTemplate: {spec: {" + template + "}}"
	case "Deployment", "StatefulSet", "DaemonSet":
		apiVersion = "apps/v1"
		template += ", selector: {matchLabels: {app: " + name + "}}"
	}
	return newFile(name+".yaml", fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: shop}, spec: {%s}}", apiVersion, kind, name, template))
}

func requesting(cpu string) string {
	return "containers: [{name: main, image: task, resources: {requests: {cpu: " + cpu + "}}}]"
}

func hpaOf(spec string) string {
	return `{"apiVersion":"autoscaling/v2","kind":"HorizontalPodAutoscaler","metadata":{"name":"web","namespace":"shop"},` +
		`"spec":{"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"web"},` + spec + `}}`
}

func hpaTargeting(resource string, percent int) string {
	return hpaOf(fmt.Sprintf(`"minReplicas":2,"maxReplicas":10,"metrics":[{"type":"Resource","resource":{"name":%q,"target":{"type":"Utilization","averageUtilization":%d}}}]`, resource, percent))
}

func TestTheNextPodKeepsWhatAdmissionAdded(t *testing.T) {
	t.Parallel()
	underVPA := slices.Concat(inPods(webRequests, `"requests":{"memory":"4Gi","cpu":"1"}`),
		inPods(`"labels":{"app":"web",`, `"annotations":{"vpaUpdates":"Pod resources updated by web: container 0: cpu request"},"labels":{ "app":"web",`))
	limitRange := edits(
		storedList("limitranges", `{"metadata":{"name":"defaults","namespace":"shop"},"spec":{"limits":[{"type":"Container","defaultRequest":{"cpu":"3"},"max":{"memory":"8Gi"}}]}}`),
		fileEdit{"cluster/deployments.json", `"cpu":"3",`, ""})
	noCPU := inWeb("              cpu: \"3\"\n", "")
	tolerated := slices.Concat(inPods(`"tolerations":[{"key":"node.kubernetes.io/not-ready"`, `"tolerations":[{"key":"gpu","operator":"Exists"},{ "key":"node.kubernetes.io/not-ready"`),
		edits(fileEdit{"cluster/nodes.json", `"taints":[]`, `"taints":[{"key":"gpu","effect":"NoSchedule"}]`}, fileEdit{"cluster/nodes.json", `"taints":[]`, `"taints":[{"key":"gpu","effect":"NoSchedule"}]`}))
	scaledToZero := edits(storedList("pods"), fileEdit{"cluster/deployments.json", `"spec":{"replicas":2`, `"spec":{"replicas":0`})
	runScenes(t, map[string]pullScene{
		"a sidecar, and a new image":             {stored: sidecar, head: edits(newImage), want: "passes"},
		"a request that fits only without it":    {cluster: "static", stored: sidecar, head: edits(cpuRequest("3500m")), want: "pending"},
		"the same request without a sidecar":     {cluster: "static", head: edits(cpuRequest("3500m")), want: "passes"},
		"a label that switches injection off":    {stored: sidecar, head: edits(inWeb("labels: {app: web}", "labels: {app: web, sidecar.istio.io/inject: 'false'}")), want: "unknown"},
		"a VPA, and a new image":                 {stored: underVPA, head: edits(newImage), want: "passes"},
		"a request under a VPA":                  {stored: underVPA, head: edits(cpuRequest("64")), want: "unknown"},
		"a fatal limit under a VPA":              {stored: underVPA, head: fatalLimit, want: "finding:pod-not-created finding:memory-near-limit unknown"},
		"a default of a LimitRange":              {stored: limitRange, base: edits(noCPU), head: edits(inWeb("6Gi", "7Gi")), want: "passes"},
		"a limit that becomes the request":       {cluster: "static", stored: limitRange, base: edits(noCPU), head: edits(inWeb("memory: 6Gi", "memory: 6Gi\n              cpu: 4")), want: "pending"},
		"a limit above the LimitRange's maximum": {stored: limitRange, base: edits(noCPU), head: edits(inWeb("6Gi", "9Gi")), want: "finding:pod-not-created"},
		"a toleration that admission adds":       {cluster: "static", stored: tolerated, head: edits(cpuRequest("1"), replicas(4)), want: "passes"},
		"scaled to zero, without replicas":       {stored: scaledToZero, base: edits(inWeb("  replicas: 2\n", "")), head: edits(cpuRequest("64")), want: "passes"},
		"a pod that is already pending": {cluster: "static", stored: edits(fileEdit{"cluster/pods.json", `"nodeName":"ip-10-0-2-10.ec2.internal",`, ""},
			fileEdit{"cluster/nodes.json", `"taints":[]},"status"`, `"taints":[] },"status"`}, fileEdit{"cluster/nodes.json", `"taints":[]},"status"`, `"unschedulable":true},"status"`}),
			head: edits(inWeb("6Gi", "7Gi")), want: "passes"},
	})
}

func TestOrdinaryChangesOfWorkloads(t *testing.T) {
	t.Parallel()
	atMaximum := fileEdit{"cluster/cluster-autoscaler-status.yaml", "maxSize: 10", "maxSize: 3"}
	emptyGroup := fileEdit{"cluster/cluster-autoscaler-status.yaml", "nodeGroups:\n", "nodeGroups:\n- name: large\n  health: {status: Healthy, maxSize: 5}\n"}
	claim := "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}], "
	claimFile := newFile("claim.yaml", "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: shop}}")
	runScenes(t, map[string]pullScene{
		"no autoscaler, a new image":          {cluster: "static", head: edits(newImage), want: "passes"},
		"no autoscaler, a fatal limit":        {cluster: "static", head: fatalLimit, want: "finding:memory-near-limit"},
		"no autoscaler, one more replica":     {cluster: "static", head: edits(replicas(3)), want: "pending"},
		"no autoscaler, a new app with data":  {cluster: "static", head: edits(claimFile, workloadFile("Deployment", "notes", claim+requesting("100m"))), want: "passes"},
		"a renamed container":                 {head: edits(inWeb("name: main", "name: app")), want: "passes"},
		"one with a fatal limit":              {head: append(edits(inWeb("name: main", "name: app")), fatalLimit...), want: "unknown"},
		"a request above the limit":           {head: edits(inWeb("6Gi", "3Gi")), want: "finding:pod-not-created"},
		"a node group grows":                  {cluster: "groups", head: edits(replicas(3)), want: "cost"},
		"up to its maximum":                   {cluster: "groups", stored: edits(atMaximum), head: edits(replicas(4)), want: "pending"},
		"a pod that no node of it holds":      {cluster: "groups", head: edits(cpuRequest("5")), want: "pending"},
		"a group without nodes might hold it": {cluster: "groups", stored: edits(emptyGroup), head: edits(cpuRequest("5")), want: "unknown"},
		"Karpenter adds a node":               {head: edits(replicas(3)), want: "cost"},
		"fewer replicas":                      {head: edits(replicas(1)), want: "passes"},
		"a small CronJob":                     {head: edits(workloadFile("CronJob", "report", requesting("100m"))), want: "passes"},
		"a Job that needs a node for a while": {head: edits(workloadFile("Job", "import", requesting("3"))), want: "passes"},
		"the same Job in a node group":        {cluster: "groups", head: edits(workloadFile("Job", "import", requesting("3"))), want: "passes"},
		"the same Job without an autoscaler":  {cluster: "static", head: edits(workloadFile("Job", "import", requesting("3"))), want: "pending"},
		"a CronJob that fits no node":         {head: edits(workloadFile("CronJob", "report", requesting("500"))), want: "pending"},
		"a small DaemonSet":                   {head: edits(workloadFile("DaemonSet", "agent", requesting("100m"))), want: "passes"},
		"a DaemonSet without room":            {cluster: "static", head: edits(workloadFile("DaemonSet", "agent", requesting("2"))), want: "pending"},
		"a DaemonSet for other nodes":         {cluster: "static", head: edits(workloadFile("DaemonSet", "agent", "nodeSelector: {gpu: 'yes'}, "+requesting("2"))), want: "passes"},
		"a DaemonSet that preempts":           {cluster: "static", head: edits(workloadFile("DaemonSet", "agent", "priorityClassName: system-node-critical, "+requesting("2"))), want: "pending"},
		"a node selector that nothing meets":  {head: edits(inWeb(podSpec, "    spec:\n      nodeSelector: {pool: ''}\n      containers:")), want: "pending"},
		"devices":                             {head: edits(inWeb(podSpec, "    spec:\n      resourceClaims: [{name: gpu}]\n      containers:")), want: "unknown"},
		"a deleted workload":                  {head: edits(deleted("web.yaml")), want: "passes"},
		"accepted":                            {head: edits(replicas(3), newAMI), flags: []string{"--accept", "drift,cost"}, want: "(drift) (cost)"},
		"accepted in part":                    {head: append(edits(newAMI), fatalLimit...), flags: []string{"--accept", "drift"}, want: "finding:memory-near-limit (drift)"},
		"accepted by its code":                {head: fatalLimit, flags: []string{"--accept", "memory-near-limit"}, want: "(finding:memory-near-limit)"},
	})
}

func TestChangesUnderAnHPA(t *testing.T) {
	t.Parallel()
	withHPA := func(hpa string, head []fileEdit, want string) pullScene {
		return pullScene{cluster: "static", stored: edits(storedList("horizontalpodautoscalers", hpa)), base: edits(newFile("hpa.yaml", hpa), replicas(1)), head: head, want: want}
	}
	atRest := hpaTargeting("cpu", 30)
	runScenes(t, map[string]pullScene{
		"the file's replicas are stale":  withHPA(atRest, edits(newImage), "passes"),
		"a lower request adds replicas":  withHPA(atRest, edits(cpuRequest("1")), "replicas"),
		"within the tolerance":           withHPA(atRest, edits(cpuRequest("2900m")), "passes"),
		"no request to scale by":         withHPA(atRest, edits(inWeb("              cpu: \"3\"\n", "")), "replicas"),
		"a higher maximum":               withHPA(atRest, edits(fileEdit{"hpa.yaml", `"maxReplicas":10`, `"maxReplicas":20`}), "passes"),
		"a minimum that has no room":     withHPA(atRest, edits(fileEdit{"hpa.yaml", `"minReplicas":2`, `"minReplicas":3`}), "pending"),
		"it would scale up anyway":       withHPA(hpaTargeting("cpu", 10), edits(inWeb("6Gi", "7Gi"), cpuRequest("3001m")), "passes"),
		"memory above its target":        withHPA(hpaTargeting("memory", 60), edits(inWeb("4Gi", "3Gi")), "pending replicas"),
		"a missing request that it had":  withHPA(hpaTargeting("ephemeral-storage", 60), edits(cpuRequest("2")), "passes"),
		"an HPA of autoscaling/v1 is v2": {cluster: "static", stored: edits(storedList("horizontalpodautoscalers", atRest)), want: "passes", head: edits(newFile("hpa.yaml", "{apiVersion: autoscaling/v1, kind: HorizontalPodAutoscaler, metadata: {name: web, namespace: shop}, spec: {scaleTargetRef: {kind: Deployment, name: web}, minReplicas: 2, maxReplicas: 10, targetCPUUtilizationPercentage: 30}}"))},
	})
}

func TestChangesOfNodePools(t *testing.T) {
	t.Parallel()
	const requirements = "      requirements:"
	limit := func(cpus int) fileEdit {
		return inKarpenter("  disruption:", fmt.Sprintf("  limits: {cpu: %d}\n  disruption:", cpus))
	}
	runScenes(t, map[string]pullScene{
		"renamed":                      {head: edits(inKarpenter("name: general", "name: apps")), want: "deletion", withoutBase: "passes"},
		"deleted":                      {head: edits(deleted("karpenter.yaml")), want: "deletion pending", withoutBase: "passes"},
		"its class is renamed alone":   {head: edits(inKarpenter("metadata: {name: default}", "metadata: {name: other}")), want: "deletion", withoutBase: "passes"},
		"a startup taint":              {head: edits(inKarpenter(requirements, "      startupTaints: [{key: k, effect: NoSchedule}]\n"+requirements)), want: "drift"},
		"a taint that no pod bears":    {head: edits(inKarpenter(requirements, "      taints: [{key: k, effect: NoSchedule}]\n"+requirements)), want: "drift finding:pods-fit-nowhere"},
		"no instance type":             {head: edits(inKarpenter("[m6i]", "[none]")), want: "drift finding:pods-fit-nowhere"},
		"a limit with room":            {head: edits(limit(100)), want: "passes"},
		"a limit below its nodes":      {head: edits(limit(4)), want: "finding:nodepool-limit-reached"},
		"spot":                         {head: edits(inKarpenter("[on-demand]", "[on-demand, spot]")), want: "spot"},
		"an unknown field":             {head: edits(inKarpenter("  disruption:", "  hibernation: true\n  disruption:")), want: "unknown"},
		"one that the base has too":    {base: edits(inKarpenter("  disruption:", "  hibernation: true\n  disruption:")), head: edits(limit(100)), want: "passes", withoutBase: "unknown"},
		"an edit by hand that remains": {stored: edits(fileEdit{"cluster/nodepools.karpenter.sh.json", "720h", "100h"}), head: edits(limit(100)), want: "passes", withoutBase: "drift"},
	})
}

func TestChangesThatDeleteLocalData(t *testing.T) {
	t.Parallel()
	const pods = "cluster/pods.json"
	database := edits(fileEdit{pods, "registry.example/web:1.0", "postgres:17"},
		fileEdit{pods, `"restartPolicy":"Always"`, `"restartPolicy":"Always","volumes":[{"name":"data","emptyDir":{}}]`})
	runScenes(t, map[string]pullScene{
		"drift":                  {stored: database, head: edits(newAMI), want: "data drift"},
		"only drift is accepted": {stored: database, head: edits(newAMI), flags: []string{"--accept", "drift"}, want: "data (drift)"},
		"both are accepted":      {stored: database, head: edits(newAMI), flags: []string{"--accept", "data,drift"}, want: "(data) (drift)"},
		"a renamed NodePool":     {stored: database, head: edits(inKarpenter("name: general", "name: apps")), want: "data deletion", withoutBase: "passes"},
		"no node is removed":     {stored: database, head: edits(workloadFile("CronJob", "report", requesting("100m"))), want: "passes"},
	})
}

func TestUnknownValues(t *testing.T) {
	t.Parallel()
	variables := edits(inKarpenter("node-shop", "node-${cluster}"), inKarpenter("discovery: shop", "discovery: ${cluster}"), inKarpenter("discovery: shop", "discovery: ${cluster}"),
		inKarpenter("cluster: shop", "cluster: ${cluster}"), inWeb("replicas: 2", "replicas: ${replicas}"),
		newFile("settings.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {cluster: shop, replicas: '2', timezone: UTC}}"))
	inline := slices.Concat(variables, edits(newFile("flux.yaml",
		"{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: all}, spec: {postBuild: {substitute: {replicas: '2'}}}}")))
	const bothUnknown = "unknown unknown"
	runScenes(t, map[string]pullScene{
		"a comment":                   {base: variables, head: edits(inKarpenter("spec:", "spec: # reviewed")), want: "passes", withoutBase: bothUnknown},
		"an AMI beside them":          {base: variables, head: edits(newAMI), want: "drift", withoutBase: "drift " + bothUnknown},
		"one more subnet beside them": {base: variables, head: edits(inKarpenter("  securityGroupSelectorTerms:", "    - id: subnet-1\n  securityGroupSelectorTerms:")), want: "passes", withoutBase: bothUnknown},
		"another variable":            {base: variables, head: edits(inKarpenter("node-${cluster}", "${role}")), want: "unknown", withoutBase: bothUnknown},
		"another value of a variable": {base: variables, head: edits(fileEdit{"settings.yaml", "'2'", "'9'"}), want: "unknown", withoutBase: bothUnknown},
		"one that Flux sets inline": {base: inline, head: edits(fileEdit{"flux.yaml", "'2'", "'9'"}), flags: []string{"--accept", "unrendered"},
			want: "(unrendered) " + bothUnknown}, // the digests of the class's tags hide which variables they have
		"a variable that none uses":    {base: variables, head: edits(fileEdit{"settings.yaml", "UTC", "CET"}), want: "passes", withoutBase: bothUnknown},
		"a variable in an image":       {head: edits(inWeb("web:1.0", "web:${tag}")), want: "passes"},
		"a variable of a shell script": {head: edits(inWeb("          resources:", "          args: [sh, -c, 'run ${HOME}']\n          resources:")), want: "passes"},
		"a variable in the heap":       {head: edits(inWeb("          resources:", "          env: [{name: JAVA_TOOL_OPTIONS, value: '-Xmx${heap}'}]\n          resources:")), want: "unknown"},
		"a variable in a limit":        {head: edits(inWeb("6Gi", "${limit}")), want: "unknown"},
	})
}

func TestFilesWithoutANamespace(t *testing.T) {
	t.Parallel()
	noNamespace := edits(inWeb(", namespace: shop", ""))
	namesake := func(app string) []fileEdit {
		return edits(fileEdit{"cluster/deployments.json", `"items":[`, `"items":[{"metadata":{"name":"web","namespace":"staging"},"spec":{"replicas":0,"selector":{"matchLabels":{"app":"` + app +
			`"}},"template":{"spec":{"containers":[{"name":"main"}]}}}},`})
	}
	blockingPDB := newFile("pdb.yaml", "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {maxUnavailable: 0, selector: {matchLabels: {app: web}}}}")
	runScenes(t, map[string]pullScene{
		"unchanged":                    {base: noNamespace, want: "passes"},
		"a fatal limit":                {base: noNamespace, head: fatalLimit, want: "finding:memory-near-limit"},
		"a namesake of another app":    {stored: namesake("other"), base: noNamespace, head: fatalLimit, want: "finding:memory-near-limit"},
		"two that match":               {stored: namesake("web"), base: noNamespace, head: fatalLimit, want: "unknown"},
		"two that match, and -n":       {stored: namesake("web"), base: noNamespace, head: fatalLimit, flags: []string{"-n", "shop"}, want: "finding:memory-near-limit"},
		"two that match, an image":     {stored: namesake("web"), base: noNamespace, head: edits(newImage), want: "passes", withoutBase: "unknown"},
		"a new PDB beside it":          {base: noNamespace, head: edits(blockingPDB), want: "finding:pdb-blocks"},
		"the file gains its namespace": {base: noNamespace, head: edits(inWeb("{name: web}", "{name: web, namespace: shop}")), want: "passes"},
	})
}

func TestReleasesAndOperators(t *testing.T) {
	t.Parallel()
	release := newFile("cache.yaml", "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: cache, namespace: shop}, spec: {interval: 10m, "+
		"chart: {spec: {chart: cache, version: 1.2.3, sourceRef: {kind: HelmRepository, name: charts}}}, values: {resources: {limits: {memory: 1Gi}}}}}")
	inRelease := func(old, with, want string) pullScene {
		return pullScene{base: edits(release), head: edits(fileEdit{"cache.yaml", old, with}), want: want}
	}
	referring := edits(
		newFile("app.yaml", "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: app}, spec: {chartRef: {kind: OCIRepository, name: app}, valuesFrom: [{kind: ConfigMap, name: values}]}}"),
		newFile("chart.yaml", "{apiVersion: source.toolkit.fluxcd.io/v1, kind: OCIRepository, metadata: {name: app}, spec: {interval: 1h, ref: {tag: 1.0.0}}}"),
		newFile("settings.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: values}, data: {values.yaml: '{replicaCount: 2, image: {tag: v1}}'}}"))
	inInput := func(file, old, with, want string) pullScene {
		return pullScene{base: referring, head: edits(fileEdit{file, old, with}), want: want, withoutBase: "unrendered"}
	}
	inSecret := func(targetPath, want string) pullScene {
		base := edits(
			newFile("app.yaml", "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: app}, spec: {valuesFrom: [{kind: Secret, name: values"+targetPath+"}]}}"),
			newFile("secret.yaml", "{apiVersion: v1, kind: Secret, metadata: {name: values}, stringData: {values.yaml: first}}"))
		return pullScene{base: base, head: edits(fileEdit{"secret.yaml", "first", "second"}), want: want, withoutBase: "unrendered"}
	}
	database := newFile("database.yaml", "{apiVersion: postgresql.cnpg.io/v1, kind: Cluster, metadata: {name: orders}, spec: {instances: 1, logLevel: info}}")
	kafka := newFile("kafka.yaml", "{apiVersion: kafka.strimzi.io/v1, kind: Kafka, metadata: {name: events}, spec: {image: 'kafka:1', resources: {limits: {memory: 1Gi}}}}")
	runScenes(t, map[string]pullScene{
		"an unchanged release":       {base: edits(release), head: edits(newImage), want: "passes"},
		"an image tag":               inRelease("values: {", "values: {image: {tag: v2}, ", "passes"),
		"its interval":               inRelease("10m", "1h", "passes"),
		"a log level in env":         inRelease("values: {", "values: {env: {LOG_FORMAT: json}, ", "passes"),
		"a heap in env":              inRelease("values: {", "values: {env: {JAVA_OPTS: -Xmx9g}, ", "unrendered"),
		"the replicas of an ingress": inRelease("values: {", "values: {ingress: {replicas: 9}, ", "unrendered"),
		"the PDB of a service":       inRelease("values: {", "values: {service: {pdb: {maxUnavailable: 0}}, ", "unrendered"),
		"the image of a NodeClass":   inRelease("values: {", "values: {nodeClass: {image: al2023}, ", "unrendered"),
		"a limit":                    inRelease("1Gi", "2Gi", "unrendered"),
		"a removed limit":            inRelease("resources: {limits: {memory: 1Gi}}", "", "unrendered"),
		"the chart's version":        inRelease("1.2.3", "1.3.0", "unrendered"),
		"a patch of the chart":       inRelease("1.2.3", "1.2.4", "passes"),
		"accepted":                   {base: edits(release), head: edits(fileEdit{"cache.yaml", "1Gi", "2Gi"}), flags: []string{"--accept", "unrendered"}, want: "(unrendered)"},
		"a deleted release":          {base: edits(release), head: edits(deleted("cache.yaml")), want: "unrendered", withoutBase: "passes"},
		"the tag of its chartRef":    inInput("chart.yaml", "1.0.0", "2.0.0", "unrendered"),
		"the interval of that":       inInput("chart.yaml", "1h", "2h", "passes"),
		"replicas in its valuesFrom": inInput("settings.yaml", "replicaCount: 2", "replicaCount: 9", "unrendered"),
		"an image in its valuesFrom": inInput("settings.yaml", "tag: v1", "tag: v2", "passes"),
		"values in a Secret":         inSecret("", "unrendered"),
		"a password in a Secret":     inSecret(", targetPath: auth.password", "passes"),
		"an operator's instances":    {base: edits(database), head: edits(fileEdit{"database.yaml", "instances: 1", "instances: 9"}), want: "unrendered", withoutBase: "passes"},
		"another field of that":      {base: edits(database), head: edits(fileEdit{"database.yaml", "info", "debug"}), want: "passes"},
		"an operator's image":        {base: edits(kafka), head: edits(fileEdit{"kafka.yaml", "kafka:1", "kafka:2"}), want: "passes", withoutBase: "unrendered"},
		"an operator's limit":        {base: edits(kafka), head: edits(fileEdit{"kafka.yaml", "1Gi", "2Gi"}), want: "unrendered"},
	})
}

// A repository has the files of another cluster too, in which web has another size.
func TestSeveralDefinitionsOfOneObject(t *testing.T) {
	t.Parallel()
	web, err := os.ReadFile(smallClusters + "repo/web.yaml")
	if err != nil {
		t.Fatal(err)
	}
	other := func(replicas string) []fileEdit {
		return edits(newFile("staging.yaml", strings.Replace(string(web), "replicas: 2", "replicas: "+replicas, 1)))
	}
	inOther := edits(fileEdit{"staging.yaml", "4Gi", "1Gi"}, fileEdit{"staging.yaml", "6Gi", "1Gi"})
	runScenes(t, map[string]pullScene{
		"unchanged":                  {base: other("1"), want: "passes", withoutBase: "error"},
		"the other one changes":      {base: other("1"), head: inOther, want: "passes", withoutBase: "error"},
		"this one changes":           {base: other("1"), head: fatalLimit, want: "finding:memory-near-limit", withoutBase: "error"},
		"nothing says which it runs": {base: other("2"), head: inOther, want: "unknown", withoutBase: "error"},
	})
}

func TestAnEditThatOverlaysRepeatIsListedOnce(t *testing.T) {
	t.Parallel()
	const release = "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: cache, namespace: shop}, spec: {values: {replicas: 1, memory: 1Gi}}}"
	arguments, base := pullScene{
		base: edits(newFile("prod.yaml", release), newFile("staging.yaml", release)),
		head: edits(fileEdit{"prod.yaml", "replicas: 1", "replicas: 2"}, fileEdit{"staging.yaml", "replicas: 1, memory: 1Gi", "replicas: 2, memory: 2Gi"}),
	}.arguments(t)
	var out, errOut strings.Builder
	Main(t.Context(), append(arguments, "--base", base, "-o", "json"), streamsOf(&out, &errOut))
	outcome, applied := outcomeOf(t, out.String())
	if outcome != "unrendered" || len(applied.Changed) != 1 || len(applied.Changed[0].Keys) != 2 {
		t.Errorf("got %q and %+v, want one unrendered release with two keys", outcome, applied.Changed)
	}
}

func TestTemplatesOfALocalChart(t *testing.T) {
	t.Parallel()
	const (
		role     = "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: reader}\n"
		workload = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: reader}\n"
	)
	const template = "chart/templates/resources.yaml"
	chart := fileEdit{"chart/Chart.yaml", "", "name: access\nversion: 1.0.0\n"}
	changes := func(old, next, want string) pullScene {
		return pullScene{base: edits(chart, fileEdit{template, "", old}), head: edits(fileEdit{template, "", next}), want: want, withoutBase: "unrendered"}
	}
	runScenes(t, map[string]pullScene{
		"a new role":                    {base: edits(chart), head: edits(fileEdit{template, "", role}), want: "passes", withoutBase: "unrendered"},
		"an edited role":                changes(role, role+"rules: []\n", "passes"),
		"a workload beside it":          changes(role, role+"---\n"+workload, "unrendered"),
		"a workload in its place":       changes(role, workload, "unrendered"),
		"a role in place of a workload": changes(workload, role, "unrendered"),
	})
}
