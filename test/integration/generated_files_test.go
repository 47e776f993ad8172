package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// appFiles are the manifests of one generated namespace, as a team would keep them.
type appFiles struct {
	name, kind string
	// sizing is how the template states its resources: "both", "limits" or "none".
	sizing            string
	milliCPU, mib     int
	replicas          int
	tag               int
	hasLimitRange     bool
	hasSidecar        bool
	hasHPA            bool
	hasPDB            bool
	omitsNamespace    bool
	omitsReplicas     bool
	isPending         bool
	hasHeap           bool
	hpaMaximum        int
	pdbMaxUnavailable int
	selectsNoNode     bool
}

// appUsageMiB is what each container uses. The LimitRanges default to appDefaultMiB.
const (
	appUsageMiB   = 100
	appDefaultMiB = 256
)

func pickOne[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func generateApp(random *rand.Rand, index int) appFiles {
	often := func() bool { return random.IntN(2) == 0 }
	app := appFiles{
		name: fmt.Sprintf("app-%d", index), kind: pickOne(random, "Deployment", "Deployment", "Deployment", "StatefulSet", "StatefulSet", "DaemonSet", "CronJob", "Job"),
		sizing: pickOne(random, "both", "limits", "none"), milliCPU: pickOne(random, 50, 100, 250), mib: pickOne(random, 256, 512, 1024), replicas: 1 + random.IntN(2),
		hasLimitRange: often(), hasSidecar: often(), omitsNamespace: often(), omitsReplicas: random.IntN(4) == 0, hasHeap: often(), hpaMaximum: 3, pdbMaxUnavailable: 1,
	}
	if app.hasReplicas() {
		app.hasHPA = often()
		app.hasPDB = often()
		app.isPending = random.IntN(4) == 0
	}
	return app
}

func (a appFiles) hasReplicas() bool { return a.kind == "Deployment" || a.kind == "StatefulSet" }

// pods is how many the controllers make in a cluster of so many nodes. An HPA keeps three, whatever the file says.
func (a appFiles) pods(nodes int) int {
	switch {
	case a.kind == "DaemonSet":
		return nodes
	case a.kind == "CronJob":
		return 0
	case a.hasHPA:
		return 3
	case a.kind == "Job", a.omitsReplicas:
		return 1
	}
	return a.replicas
}

func (a appFiles) workload() string { return a.kind + " " + a.name + "/" + a.name }

func (a appFiles) object(apiVersion, kind, spec string) string {
	namespace := ", namespace: " + a.name
	if a.omitsNamespace {
		namespace = ""
	}
	return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s%s}, spec: {%s}}\n", apiVersion, kind, a.name, namespace, spec)
}

// template spells its quantities as the API server does not, and has empty fields that it drops.
func (a appFiles) template() string {
	amounts := fmt.Sprintf("{cpu: %g, memory: %dMi}", float64(a.milliCPU)/1000, a.mib)
	container := fmt.Sprintf("name: app, image: 'app.invalid/app:%d', ports: [{containerPort: 80}], ", a.tag) +
		map[string]string{"both": "resources: {requests: " + amounts + ", limits: " + amounts + "}", "limits": "resources: {limits: " + amounts + "}", "none": "resources: {requests: {}}"}[a.sizing]
	if a.hasHeap {
		container += ", env: [{name: JAVA_TOOL_OPTIONS, value: '-Dtoken=hush -Xmx32m'}, {name: MODE, value: quiet}]"
	}
	spec := "tolerations: [], volumes: [{name: tmp, emptyDir: {}}], containers: [{" + container + "}]"
	if a.isPending || a.selectsNoNode {
		spec += ", nodeSelector: {missing: ''}"
	}
	if a.kind == "Job" || a.kind == "CronJob" {
		spec += ", restartPolicy: Never"
	}
	return fmt.Sprintf("template: {metadata: {labels: {app: %s}, annotations: {team: hush}}, spec: {%s}}", a.name, spec)
}

func (a appFiles) String() string {
	var text strings.Builder
	if a.hasLimitRange {
		text.WriteString(a.object("v1", "LimitRange", fmt.Sprintf("limits: [{type: Container, default: {memory: %dMi}, defaultRequest: {cpu: 0.05}, max: {memory: 2048Mi}}]", appDefaultMiB)))
	}
	selector := "selector: {matchLabels: {app: " + a.name + "}}"
	spec := a.template()
	switch a.kind {
	case "CronJob":
		text.WriteString(a.object("batch/v1", a.kind, "schedule: '0 0 29 2 *', jobTemplate: {spec: {"+spec+"}}"))
	case "Job":
		text.WriteString(a.object("batch/v1", a.kind, spec))
	default:
		if a.hasReplicas() && !a.omitsReplicas {
			spec += fmt.Sprint(", replicas: ", a.replicas)
		}
		if a.kind == "StatefulSet" {
			spec += ", podManagementPolicy: Parallel"
		}
		text.WriteString(a.object("apps/v1", a.kind, spec+", "+selector))
	}
	if a.hasHPA {
		text.WriteString(a.object("autoscaling/v2", "HorizontalPodAutoscaler", fmt.Sprintf("minReplicas: 3, maxReplicas: %d, behavior: {scaleUp: {selectPolicy: Disabled}}, "+
			"scaleTargetRef: {apiVersion: apps/v1, kind: %s, name: %s}", a.hpaMaximum, a.kind, a.name)))
	}
	if a.hasPDB {
		text.WriteString(a.object("policy/v1", "PodDisruptionBudget", fmt.Sprintf("maxUnavailable: %d, %s", a.pdbMaxUnavailable, selector)))
	}
	return text.String()
}

// fileChange is one edit of an app's files, with what the report must say of it.
type fileChange struct {
	name string
	app  appFiles
	// object is the only one that the report may list. failure is the only consequence that may fail the check, or "".
	object, failure string
}

// edits returns those that suit the app.
func (a appFiles) edits() (all []fileChange) {
	add := func(name, object, failure string, edit func(*appFiles)) {
		edited := a
		edit(&edited)
		all = append(all, fileChange{name: name, app: edited, object: object, failure: failure})
	}
	runs := !a.isPending && a.kind != "CronJob"
	add("a new image", a.workload(), "", func(app *appFiles) { app.tag++ })
	if a.sizing != "none" {
		add("more memory", a.workload(), "", func(app *appFiles) { app.mib += 64 })
	}
	if a.sizing != "none" && runs {
		add("a limit below usage", a.workload(), "memory-near-limit", func(app *appFiles) { app.mib = appUsageMiB / 2 })
	}
	if a.sizing != "none" && !a.isPending {
		add("more CPUs than a node has", a.workload(), "pending", func(app *appFiles) { app.milliCPU = 97_000 }) // 100 would also be a unit mistake
	}
	if a.sizing != "none" && a.hasLimitRange {
		add("a limit above the LimitRange", a.workload(), "pod-not-created", func(app *appFiles) { app.mib = 2100 })
	}
	if a.kind != "DaemonSet" && !a.isPending {
		add("a selector that no node meets", a.workload(), "pending", func(app *appFiles) { app.selectsNoNode = true })
	}
	if a.hasHPA {
		add("a higher maximum", "HorizontalPodAutoscaler "+a.name+"/"+a.name, "", func(app *appFiles) { app.hpaMaximum++ })
	}
	if a.hasPDB {
		add("a weaker PDB", "PodDisruptionBudget "+a.name+"/"+a.name, "", func(app *appFiles) { app.pdbMaxUnavailable++ })
	}
	return slices.Clip(all)
}
