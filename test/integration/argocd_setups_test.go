package main

import (
	"fmt"
	"maps"
	"strings"
)

// argoSetup is a repository with two environments of the workload web. That in NAMESPACE fails, and that in NAMESPACE-dev must not change.
type argoSetup struct {
	files map[string]string
	// subject is deploy/web if it is empty.
	subject string
	// values are the files that a reader passes with --values.
	values []string
	// edits say how a reader who gets no diff follows each step that edits the repository.
	edits []argoEdit
	// branch is the one that the Application follows, if that is not the default.
	branch string
	// user asks the plugin, if that is not sre. hasHub is set if Argo CD runs in another cluster. Either needs a diff, because no step can
	// name the place.
	user   string
	hasHub bool
	// syncsByHand is set if the Application has no automated sync.
	syncsByHand bool
	// failsAtOnce is set if the pod fails during the first sync.
	failsAtOnce bool
	// release is a change that is deployed, and fails, before the fix.
	release map[string]string
}

// argoEdit is the edit for a step that names a place.
type argoEdit struct {
	place string
	// file gets the step's YAML or value at pointer.
	file, pointer string
	// patchOf makes that a new patch of the Deployment with this name, in the kustomization file.
	patchOf string
}

const (
	automatedSync = "syncPolicy: {automated: {prune: true, selfHeal: true}}"
	manualSync    = "syncPolicy: {}"
	inContainer   = "/spec/template/spec/containers/0"
	prodApp       = "apps/prod.yaml"
	sizedValues   = "{resources: " + usual + "}"
	smallValues   = "{resources: {requests: {memory: 64Mi}, limits: {memory: 192Mi}}}"
)

func webManifest(kind, tag, resources string) string {
	return fmt.Sprintf("{apiVersion: apps/v1, kind: %s, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}, "+
		"annotations: {%s: 'true'}}, spec: {containers: [{name: app, image: 'app.invalid/app:%s', resources: %s}]}}}}", kind, backsOff, tag, resources)
}

func webPatch(resources string) string {
	return "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {template: {spec: {containers: [{name: app, resources: " + resources + "}]}}}}"
}

// webChart returns the files of the chart web in a directory.
func webChart(dir string) map[string]string {
	template := strings.Replace(webManifest("Deployment", "v1", "{{ toJson .Values.resources }} "), "{name: web}", "{name: web, labels: {helm.sh/chart: web-1.0.0}}", 1)
	return map[string]string{dir + "/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}", dir + "/values.yaml": smallValues, dir + "/templates/web.yaml": "---\n" + template}
}

func inGit(path, fields string) string {
	return "source: {repoURL: 'REPO', path: '" + path + "', " + fields + "}"
}

func fromCharts(helm string) string {
	return "{repoURL: 'CHARTS', chart: web, targetRevision: 1.0.0, helm: {" + helm + "}}"
}

func applicationBody(name, namespace, source, more string) string {
	return fmt.Sprintf("metadata: {name: '%s', namespace: argocd, labels: {scene: NAMESPACE}}, spec: {project: default, "+
		"destination: {server: 'https://kubernetes.default.svc', namespace: '%s'}, %s, %s}", name, namespace, source, more)
}

func argoApplication(name, namespace, source, more string) string {
	return "{apiVersion: argoproj.io/v1alpha1, kind: Application, " + applicationBody(name, namespace, source, more) + "}"
}

// environments returns the two Applications with further files. policy is that of the failing environment.
func environments(prod, dev, policy string, more ...map[string]string) map[string]string {
	files := map[string]string{
		prodApp:         argoApplication("NAMESPACE", "NAMESPACE", prod, policy),
		"apps/dev.yaml": argoApplication("NAMESPACE-dev", "NAMESPACE-dev", dev, automatedSync),
	}
	for _, added := range more {
		maps.Copy(files, added)
	}
	return files
}

// plainSetup has a folder of manifests for each environment. fields are those of the failing environment's source.
func plainSetup(kind, fields, policy string) argoSetup {
	manifest := webManifest(kind, "v1", usual)
	return argoSetup{
		subject: strings.ToLower(kind) + "/web",
		files:   environments(inGit("prod", fields), inGit("dev", ""), policy, map[string]string{"prod/web.yaml": manifest, "dev/web.yaml": manifest}),
		edits:   []argoEdit{{place: "(prod of ", file: "prod/web.yaml", pointer: inContainer}},
	}
}

// overlaySetup has a base with an overlay for each environment. fields are those of the failing environment's kustomization.
func overlaySetup(fields, source string, edit argoEdit) argoSetup {
	return argoSetup{edits: []argoEdit{edit}, files: environments(inGit("prod", source), inGit("dev", ""), automatedSync, map[string]string{
		"base/web.yaml":           webManifest("Deployment", "v1", usual),
		"base/kustomization.yaml": "{resources: [web.yaml]}",
		"prod/kustomization.yaml": "{resources: [../base], " + fields + "}",
		"dev/kustomization.yaml":  "{resources: [../base]}",
	})}
}

// inlineSetup installs the chart from its repository, with these Helm options in both environments.
func inlineSetup(helm string, edits ...argoEdit) argoSetup {
	source := "source: " + fromCharts(helm)
	return argoSetup{edits: edits, values: []string{"defaults.yaml"}, files: environments(source, source, automatedSync, map[string]string{"defaults.yaml": smallValues})}
}

// generatedSetup has an ApplicationSet, whose generator supplies the parameter name.
func generatedSetup(generator, source string, edit argoEdit) argoSetup {
	return argoSetup{edits: []argoEdit{edit}, files: map[string]string{prodApp: "{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, metadata: {name: NAMESPACE, namespace: argocd}, " +
		"spec: {goTemplate: true, generators: [" + generator + "], template: {" + applicationBody("{{.name}}", "{{.name}}", source, automatedSync) + "}}}"}}
}

// hubSetup has a folder for each cluster, with equal files, so that only the tracking ID tells them apart.
func hubSetup() argoSetup {
	setup := generatedSetup("{clusters: {selector: {matchLabels: {scene: NAMESPACE}}}}", inGit("clusters/{{.name}}", ""), argoEdit{})
	setup.hasHub = true
	manifest := webManifest("Deployment", "v1", usual)
	return setup.with(map[string]string{
		prodApp:                       strings.NewReplacer("https://kubernetes.default.svc", "{{.server}}", "{name: '{{.name}}'", "{name: 'web-{{.name}}'").Replace(setup.files[prodApp]),
		"clusters/NAMESPACE/web.yaml": manifest, "clusters/NAMESPACE-dev/web.yaml": manifest,
	})
}

func (s argoSetup) with(files map[string]string) argoSetup {
	maps.Copy(s.files, files)
	return s
}

func (s argoSetup) changed(change func(*argoSetup)) argoSetup {
	change(&s)
	return s
}

func argoSetups() map[string]argoSetup {
	const (
		ignored   = ", ignoreDifferences: [{group: apps, kind: Deployment, jqPathExpressions: ['.spec.template.spec.containers[].resources']}]"
		respected = "syncPolicy: {automated: {selfHeal: true}, syncOptions: [RespectIgnoreDifferences=true]}"
		tenants   = "{list: {elements: [{name: NAMESPACE, memory: 256Mi, path: prod}, {name: NAMESPACE-dev, memory: 2Gi, path: dev}]}}"
		limit     = "{name: resources.limits.memory, value: 256Mi}"
	)
	inObject := argoEdit{place: "spec.source.helm.valuesObject of Argo CD Application NAMESPACE,", file: prodApp, pointer: "/spec/source/helm/valuesObject"}
	inElement := argoEdit{place: "spec.generators[0].list.elements[0].memory", file: prodApp, pointer: "/spec/generators/0/list/elements/0/memory"}
	inOverlay := argoEdit{place: "or a patch there", file: "prod/kustomization.yaml", patchOf: "web"}
	plain := plainSetup("Deployment", "", automatedSync)
	inFiles := func(prod, dev string, values ...string) argoSetup {
		own := values[len(values)-1]
		return argoSetup{values: values, edits: []argoEdit{{place: own, file: own}},
			files: environments(prod, dev, automatedSync, webChart("chart"), map[string]string{own: sizedValues, strings.Replace(own, "prod", "dev", 1): sizedValues})}
	}
	referenced := func(environment string) string {
		return "sources: [" + fromCharts("valueFiles: [$git/values/all.yaml, $git/values/"+environment+".yaml]") + ", {repoURL: 'REPO', ref: git}]"
	}
	return map[string]argoSetup{
		"manifests":   plainSetup("Deployment", "", automatedSync),
		"statefulset": plainSetup("StatefulSet", "", automatedSync),
		"server-side": plainSetup("Deployment", "", "syncPolicy: {automated: {selfHeal: true}, syncOptions: [ServerSideApply=true]}"),
		"manual":      plainSetup("Deployment", "", manualSync).changed(func(s *argoSetup) { s.syncsByHand = true }),
		"tag":         plainSetup("Deployment", "targetRevision: v1.0.0", automatedSync),
		"branch":      plainSetup("Deployment", "targetRevision: production", automatedSync).changed(func(s *argoSetup) { s.branch = "production" }),
		"ignored":     plainSetup("Deployment", "", respected+ignored),
		"hidden":      plainSetup("Deployment", "", automatedSync+ignored),
		"new-image": plainSetup("Deployment", "", automatedSync).changed(func(s *argoSetup) {
			s.release = map[string]string{"prod/web.yaml": webManifest("Deployment", "v2", usual)}
		}),
		"waves": plainSetup("StatefulSet", "", automatedSync).changed(func(s *argoSetup) { s.failsAtOnce = true }).with(map[string]string{
			"prod/later.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: later, annotations: {argocd.argoproj.io/sync-wave: '1'}}}"}),

		"hub":        hubSetup(),
		"unreadable": plainSetup("Deployment", "targetRevision: v1.0.0", automatedSync).changed(func(s *argoSetup) { s.user = "developer" }),

		"overlay-patch": overlaySetup("patches: [{path: size.yaml}]", "", argoEdit{place: inOverlay.place, file: "prod/size.yaml", pointer: inContainer}).
			with(map[string]string{"prod/size.yaml": webPatch(usual)}),
		"shared-base": overlaySetup("", "", inOverlay),
		"name-prefix": overlaySetup("namePrefix: eu-", "", inOverlay).changed(func(s *argoSetup) { s.subject = "deploy/eu-web" }),
		"inline-patch": overlaySetup("", `kustomize: {patches: [{patch: "`+webPatch(usual)+`"}]}`,
			argoEdit{place: "spec.source.kustomize.patches[0]", file: prodApp, pointer: "/spec/source/kustomize/patches/0/patch" + inContainer}),

		"values-object": inlineSetup("valuesObject: "+sizedValues, inObject),
		"values-text":   inlineSetup(`values: "resources:\n  requests:\n    memory: 128Mi\n  limits:\n    memory: 256Mi\n"`, argoEdit{place: "spec.source.helm.values of", file: prodApp, pointer: "/spec/source/helm/values"}),
		"chart-default": inlineSetup("releaseName: web", inObject),
		"parameter": inlineSetup("parameters: ["+limit+"]", inObject,
			argoEdit{place: "parameter resources.limits.memory", file: prodApp, pointer: "/spec/source/helm/parameters/0/value"}),
		"values-files": inFiles(inGit("chart", "helm: {valueFiles: [values.yaml, values-prod.yaml]}"), inGit("chart", "helm: {valueFiles: [values.yaml, values-dev.yaml]}"),
			"chart/values.yaml", "chart/values-prod.yaml"),
		"two-sources": inFiles(referenced("prod"), referenced("dev"), "values/all.yaml", "values/prod.yaml").with(map[string]string{"values/all.yaml": smallValues}),

		"set-element":   generatedSetup(tenants, "source: "+fromCharts("valuesObject: {resources: {limits: {memory: '{{.memory}}'}}}"), inElement),
		"set-parameter": generatedSetup(tenants, "source: "+fromCharts("parameters: [{name: resources.limits.memory, value: '{{.memory}}'}]"), inElement),
		"set-folders": generatedSetup(tenants, inGit("{{.path}}", ""), plain.edits[0]).
			with(map[string]string{"prod/web.yaml": plain.files["prod/web.yaml"], "dev/web.yaml": plain.files["dev/web.yaml"]}),
	}
}
