package managed_test

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/managed"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	block   = "{limits: {memory: 1Gi}, requests: {cpu: 100m}}"
	raised  = `{"limits":{"memory":"2Gi"},"requests":{"cpu":"100m","memory":"2Gi"}}`
	lowered = `{"limits":{"memory":"1Gi"},"requests":{"cpu":"100m","memory":null}}`

	byHelm    = "annotations: {meta.helm.sh/release-name: shop, meta.helm.sh/release-namespace: prod}, labels: {helm.sh/chart: store-1.2.3_b4}"
	byArgo    = "annotations: {argocd.argoproj.io/tracking-id: 'shop:apps/StatefulSet:ns/shop-web'}, labels: {helm.sh/chart: store-1.2.3}"
	byFlux    = "labels: {helm.toolkit.fluxcd.io/name: shop, helm.toolkit.fluxcd.io/namespace: flux}, annotations: {meta.helm.sh/release-name: ns-shop}"
	byGit     = "labels: {kustomize.toolkit.fluxcd.io/name: apps}"
	operated  = "ownerReferences: [{apiVersion: example.com/v1, kind: Database, name: main, uid: a, controller: true}]"
	container = "{name: app, image: 'shop:2', env: [{name: JAVA_TOOL_OPTIONS, value: -Xms1g -Xmx1g}], resources: " + block + "}"
)

var (
	web     = change.Object{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: "ns", Name: "shop-web"}
	sizer   = change.Object{APIVersion: "autoscaling.k8s.io/v1", Kind: "VerticalPodAutoscaler", Namespace: "ns", Name: "sizer"}
	subject = report.Subject{Kind: "Pod", Namespace: "ns", Name: "shop-web-0", Container: "app"}
)

func memory(amount string) corev1.ResourceRequirements {
	list := corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(amount)}
	return corev1.ResourceRequirements{Requests: list, Limits: list}
}

func editing(r change.Resources) check.Remedy {
	r.Container = "app"
	return check.Remedy{Steps: change.SetResources(web, r).InSource()}
}

func application(source string) string {
	return "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: shop, namespace: argocd}, spec: {source: " + source + "}}"
}

func database(metadata, spec string) string {
	return "{apiVersion: example.com/v1, kind: Database, metadata: {name: main, namespace: ns, " + metadata + "}, spec: " + spec + "}"
}

type routeCase struct {
	name string
	// metadata is that of the StatefulSet, init its init containers, and object a further one.
	metadata, init, object string
	values                 string
	// remedy raises the memory to 2Gi if it is empty.
	remedy check.Remedy

	keys, field string
	// yaml and undo are JSON.
	yaml, undo string
	// command is the remedy's, and aid that of a manual step.
	command, undoCommand, aid string
	// manual is a part of the manual steps, and warns a part of the cautions.
	manual, warns string
}

func (c routeCase) snapshot(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	spec := "{initContainers: [" + c.init + "], containers: [" + container + "]}"
	objects := []string{
		"{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shop-web, namespace: ns, " + c.metadata + "}, spec: {replicas: 1, template: {spec: " + spec + "}}}",
		"{apiVersion: v1, kind: Pod, metadata: {name: shop-web-0, namespace: ns, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: shop-web, controller: true}]}, spec: " + spec + "}",
		"{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: shop-web, namespace: ns, " + c.metadata + "}, spec: {minAvailable: 1}}",
		cmp.Or(c.object, "{apiVersion: v1, kind: Node, metadata: {name: a}}"),
	}
	list, err := yaml.YAMLToJSON([]byte("{apiVersion: v1, kind: List, items: [" + strings.Join(objects, ",") + "]}"))
	if err != nil {
		t.Fatal(err)
	}
	s, err := snapshot.Read(strings.NewReader(string(list)), "objects.json")
	if err != nil {
		t.Fatal(err)
	}
	if c.values == "" {
		return s
	}
	tree, err := values.Parse([]byte(strings.ReplaceAll(c.values, "BLOCK", block)))
	if err != nil {
		t.Fatal(err)
	}
	outline, _ := values.Reduce(tree)
	return s.WithValues(values.Encode([]values.Source{{Parts: []values.Part{{Outline: outline}}}}))
}

func asJSON(text string) string {
	if text == "" {
		return ""
	}
	data, _ := yaml.YAMLToJSON([]byte(text))
	return string(data)
}

func routeCases() []routeCase {
	heap := []corev1.EnvVar{{Name: "JAVA_TOOL_OPTIONS", Value: "-Xms600m -Xmx600m"}}
	const upgrade = "(helm get values shop -n prod -o yaml || echo FAILED) |\nhelm upgrade shop CHART --version 1.2.3+b4 -n prod -f - -f fix.yaml"
	const (
		helm3   = "{manager: helm, fieldsV1: {f:spec: {}}}"
		helm4   = "{manager: helm, operation: Apply, fieldsV1: {f:spec: {}}}"
		image   = "f:image: {}"
		limit   = "f:resources: {f:limits: {f:memory: {}}}"
		smaller = "resources: {limits: {memory: 512Mi}, requests: {cpu: 100m}}"
	)
	edited := func(helm, fields string) string {
		return byHelm + ", managedFields: [" + helm + `, {manager: kubectl-set, fieldsV1: {f:spec: {f:template: {f:spec: {f:containers: {'k:{"name":"app"}': {` + fields + `}}}}}}}]`
	}
	imageBy := func(manager string) string { return strings.Replace(edited(helm3, image), "kubectl-set", manager, 1) }
	atRoot := `{"resources":` + raised + `}`
	inlineChart := "{chart: store, helm: {valuesObject: {resources: " + block + "}}}"
	twice := strings.Replace(application("[{chart: store, helm: {releaseName: canary, valuesObject: {resources: "+block+"}}}, {chart: store}]"), "source:", "sources:", 1)
	const worker = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: shop-worker, namespace: ns, " + byHelm + "}, spec: {template: {spec: {containers: [" + container + "]}}}}"
	postRendered := func(patch string) string {
		return "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: shop, namespace: flux}, spec: {values: {resources: " + block + "}, postRenderers: [{kustomize: {patches: [" + patch + "]}}]}}"
	}
	const initContainer = "{name: copy, resources: " + block + "}"
	budget := check.Remedy{Steps: change.MergePatch(change.PodDisruptionBudget("ns", "shop-web"), json.RawMessage(`{"spec":{"minAvailable":null,"maxUnavailable":1}}`)).InSource()}
	return []routeCase{
		{name: "Helm without values", metadata: byHelm, aid: "helm get values shop -n prod --all |\nkubectl noderes explain pod shop-web-0 -n ns --values -"},
		{name: "Helm", metadata: byHelm, values: "web: {resources: BLOCK}", keys: "web.resources",
			yaml: `{"web":{"resources":` + raised + `}}`, undo: `{"web":{"resources":` + lowered + `}}`, aid: upgrade},
		{name: "a preset is written out", metadata: byHelm, values: "{resources: {}, resourcesPreset: small}", keys: "resources",
			yaml: `{"resources":` + raised + `}`, undo: `{"resources":` + lowered + `}`, aid: upgrade},
		{name: "a subchart's version is not the release's", metadata: byHelm, values: "store: {resources: BLOCK}", keys: "store.resources",
			yaml: `{"store":{"resources":` + raised + `}}`, aid: strings.Replace(upgrade, "1.2.3+b4", "INSTALLED", 1)},
		{name: "two keys", metadata: byHelm, values: "{blue: {resources: BLOCK}, green: {resources: BLOCK}}", keys: "blue.resources green.resources", manual: "blue.resources or green.resources"},
		{name: "no key", metadata: byHelm, values: "a: b", manual: "No key"},
		{name: "a shared key", metadata: byHelm, init: initContainer, values: "resources: BLOCK", keys: "resources", yaml: `{"resources":` + raised + `}`, aid: upgrade, warns: "container copy"},
		{name: "a shared key is not lowered", metadata: byHelm, init: initContainer, values: "resources: BLOCK", remedy: editing(change.Resources{Own: memory("64Mi")}), keys: "resources", manual: "container copy"},
		{name: "a removed limit", metadata: byHelm, values: "resources: BLOCK", remedy: editing(change.Resources{NoLimit: "memory"}), keys: "resources",
			yaml: `{"resources":{"limits":{"memory":null},"requests":{"cpu":"100m"}}}`, aid: upgrade},

		{name: "a removed limit under Helm 4", metadata: byHelm + ", managedFields: [" + helm4 + "]", values: "resources: BLOCK", remedy: editing(change.Resources{NoLimit: "memory"}),
			keys: "resources", yaml: `{"resources":{"limits":{"memory":null},"requests":{"cpu":"100m"}}}`, aid: upgrade + " --server-side=false"},
		{name: "first aid under Helm 3", metadata: edited(helm3, limit), values: smaller, keys: "resources", yaml: atRoot, aid: upgrade, warns: "limits.memory"},
		{name: "first aid under Helm 4", metadata: edited(helm4, limit), values: smaller, keys: "resources", yaml: atRoot, aid: upgrade + " --force-conflicts", warns: "limits.memory"},
		{name: "first aid on a shared key", metadata: edited(helm3, limit), init: "{name: copy, " + smaller + "}", values: smaller, keys: "resources", yaml: atRoot, aid: upgrade, warns: "container copy"},
		{name: "an edited image under Helm 3", metadata: edited(helm3, image), values: "resources: BLOCK", keys: "resources", yaml: atRoot, manual: "image shop:2", warns: "reverts"},
		{name: "an edited image under Helm 4", metadata: edited(helm4, image), values: "resources: BLOCK", keys: "resources", yaml: atRoot, manual: "image shop:2", warns: "conflict"},
		{name: "the tag that runs", metadata: byHelm, values: "{image: {repository: shop, tag: 2}, resources: BLOCK}", keys: "resources", yaml: atRoot, aid: upgrade},
		{name: "a tag that a file would make a float", metadata: byHelm, values: "{resources: BLOCK, job: {image: {tag: 1234567}}, db: {imageTag: '1234567'}, user: 1234567}",
			keys: "resources", yaml: atRoot, aid: upgrade + " --set job.image.tag=1234567,user=1234567"},
		{name: "numbers that no command repeats", metadata: byHelm, values: "{resources: BLOCK, password: 12345678, env: [{name: MAX, value: 10485760}]}",
			keys: "resources", yaml: atRoot, aid: upgrade, warns: "env[0].value and password"},
		{name: "another workload with the key", metadata: byHelm, values: "resources: BLOCK", object: worker, keys: "resources", yaml: atRoot, aid: upgrade, warns: "Deployment shop-worker"},
		{name: "a key of two workloads is not lowered", metadata: byHelm, values: "resources: BLOCK", object: worker, remedy: editing(change.Resources{Own: memory("64Mi")}),
			keys: "resources", manual: "Deployment shop-worker"},
		{name: "a JSON patch after rendering", metadata: byFlux, manual: "spec.postRenderers[0].kustomize.patches[0]",
			object: postRendered(`{target: {kind: StatefulSet, name: 'shop-.*'}, patch: '[{op: add, path: /spec/template/spec/containers/0/resources}]'}`)},
		{name: "a strategic patch after rendering", metadata: byFlux, manual: "spec.postRenderers[0].kustomize.patches[0]",
			object: postRendered(`{patch: '{kind: StatefulSet, metadata: {name: shop-web}, spec: {template: {spec: {containers: [{name: app, resources: {}}]}}}}'}`)},
		{name: "a patch of another workload", metadata: byFlux, keys: "resources", field: "spec.values", yaml: atRoot,
			object: postRendered(`{target: {name: db}, patch: '[{op: add, path: /spec/template/spec/containers/0/resources}]'}`)},
		{name: "what a release does not record", metadata: byHelm, values: "resources: BLOCK", keys: "resources", yaml: atRoot, aid: upgrade, manual: "--post-renderer", warns: "pending"},
		{name: "another image of unknown origin", metadata: byHelm, values: "{image: 'shop:3', resources: BLOCK}", keys: "resources", yaml: atRoot, manual: "image shop:2", warns: "image shop:2"},
		{name: "an image that another program has set", metadata: imageBy("k9s"), values: "{image: 'shop:3', resources: BLOCK}", keys: "resources", yaml: atRoot, manual: "image shop:2"},
		{name: "such an image over the chart's default", metadata: imageBy("k9s"), values: "resources: BLOCK", keys: "resources", yaml: atRoot, manual: "image shop:2"},
		{name: "an image that Helm has set", metadata: imageBy("helm"), values: "resources: BLOCK", keys: "resources", yaml: atRoot, aid: upgrade},
		{name: "a revision that was never applied", metadata: imageBy("helm"), values: "{image: 'shop:3', resources: BLOCK}", keys: "resources", yaml: atRoot,
			aid: strings.Replace(upgrade, "-o yaml", "-o yaml --revision REVISION", 1)},
		{name: "one of two charts with the same amounts", metadata: byArgo, keys: "resources", field: "spec.sources[1].helm.valuesObject", yaml: atRoot,
			object: strings.Replace(application("["+strings.Replace(inlineChart, "store", "redis", 1)+", "+inlineChart+"]"), "source:", "sources:", 1)},
		{name: "one chart twice", metadata: strings.Replace(byArgo, "labels: {", "labels: {app.kubernetes.io/instance: shop, ", 1), object: twice, values: "resources: BLOCK",
			keys: "resources", field: "spec.sources[1].helm.valuesObject", yaml: atRoot},
		{name: "one chart twice without a release name", metadata: byArgo, object: twice, manual: "Several sources"},
		{name: "one chart twice under label tracking", object: twice, manual: "Several sources",
			metadata: "labels: {app.kubernetes.io/instance: shop}, managedFields: [{manager: argocd-controller, fieldsV1: {f:spec: {}}}]"},
		{name: "given values name no source", metadata: byArgo, object: twice, values: "resources: BLOCK", keys: "resources", yaml: atRoot, manual: "that renders StatefulSet shop-web"},
		{name: "an Application that applies itself", metadata: byArgo, keys: "resources", field: "spec.source.helm.valuesObject", yaml: atRoot, warns: "Git",
			object: strings.Replace(application(inlineChart), "namespace: argocd", "namespace: argocd, labels: {argocd.argoproj.io/instance: shop}", 1)},

		{name: "a setting keeps its neighbours", metadata: byHelm, values: "javaOpts: -XX:+UseG1GC -Xms1g -Xmx1g -Xss1m", remedy: editing(change.Resources{Env: heap}), keys: "javaOpts",
			yaml: `{"javaOpts":"-XX:+UseG1GC -Xms600m -Xmx600m -Xss1m"}`, undo: `{"javaOpts":"-XX:+UseG1GC -Xms1g -Xmx1g -Xss1m"}`, aid: upgrade},
		{name: "a setting beside a secret", metadata: byHelm, values: "javaOpts: -Xms1g -Xmx1g -Dtoken=abc", remedy: editing(change.Resources{Env: heap}), keys: "javaOpts",
			manual: "replace -Xms1g with -Xms600m and -Xmx1g with -Xmx600m", aid: upgrade},
		{name: "a setting in a list", metadata: byHelm, values: "extraEnv: [{name: JAVA_TOOL_OPTIONS, value: -Xms1g -Xmx1g}]", remedy: editing(change.Resources{Env: heap}),
			keys: "extraEnv[0].value", manual: "Copy all of extraEnv ", aid: upgrade},
		{name: "a setting that the chart computes", metadata: byHelm, values: "resources: BLOCK", remedy: editing(change.Resources{Own: memory("2Gi"), Env: heap}), keys: "resources",
			yaml: `{"resources":` + raised + `}`, aid: upgrade, warns: "-Xmx is not in the values"},
		{name: "a setting alone names the release", metadata: byHelm, remedy: check.Remedy{Settings: []report.Setting{{Name: "--maxmemory", Value: "700mb", Argument: "--maxmemory=700mb"}}}, manual: "Helm release shop"},
		{name: "a setting alone", metadata: byHelm, values: "config: {maxmemory: 1gb}", remedy: check.Remedy{Settings: []report.Setting{{Name: "--maxmemory", Value: "700mb", Was: "1gb"}}},
			keys: "config.maxmemory", yaml: `{"config":{"maxmemory":"700mb"}}`, aid: upgrade},

		{name: "a setting beside an edit of the chart's VPA", metadata: byHelm, values: "config: {maxmemory: 1gb}", manual: "VerticalPodAutoscaler sizer in the values of Helm release shop",
			object: "{apiVersion: autoscaling.k8s.io/v1, kind: VerticalPodAutoscaler, metadata: {name: sizer, namespace: ns, " + byHelm + "}}",
			remedy: check.Remedy{Settings: []report.Setting{{Name: "--maxmemory", Value: "700mb", Was: "1gb"}}, Steps: change.MergePatch(sizer, change.Field([]any{}, "spec", "resourcePolicy", "containerPolicies")).InSource()},
			keys:   "config.maxmemory", yaml: `{"config":{"maxmemory":"700mb"}}`, aid: upgrade},
		{name: "replicas", metadata: byHelm, values: "web: {replicaCount: 1}", remedy: check.Remedy{Steps: change.Scale(web, 2).InSource()}, keys: "web.replicaCount", yaml: `{"web":{"replicaCount":2}}`, aid: upgrade},
		{name: "a budget", metadata: byHelm, values: "web: {pdb: {minAvailable: 1, maxUnavailable: ''}}", remedy: budget, keys: "web.pdb.minAvailable",
			yaml: `{"web":{"pdb":{"maxUnavailable":1,"minAvailable":null}}}`, undo: `{"web":{"pdb":{"maxUnavailable":null,"minAvailable":1}}}`, aid: upgrade},
		{name: "a budget without the other key", metadata: byHelm, values: "web: {pdb: {minAvailable: 1}}", remedy: budget, keys: "web.pdb.minAvailable", manual: "web.pdb.minAvailable"},
		{name: "an annotation", metadata: byHelm, values: "{podAnnotations: {}, web: {podAnnotations: {a: b}}}", keys: "web.podAnnotations", aid: upgrade,
			remedy: check.Remedy{Steps: change.MergePatch(web, change.Field("true", "spec", "template", "metadata", "annotations", "safe")).InSource()}, yaml: `{"web":{"podAnnotations":{"safe":"true"}}}`},

		{name: "Argo CD inline", metadata: byArgo, object: application("{chart: store, helm: {valuesObject: {resources: " + block + "}}}"),
			keys: "resources", field: "spec.source.helm.valuesObject", yaml: `{"resources":` + raised + `}`},
		{name: "Argo CD parameter", metadata: byArgo, object: application("{chart: store, helm: {parameters: [{name: resources.limits.memory, value: 1Gi}]}}"),
			keys: "resources", field: "spec.source.helm.valuesObject", manual: "2Gi into the parameter resources.limits.memory",
			yaml: `{"resources":{"requests":{"memory":"2Gi"}}}`},
		{name: "Argo CD in Git", metadata: byArgo, object: application("{path: a, helm: {valueFiles: [prod.yaml]}}"), manual: "those in Git are not read"},
		{name: "Argo CD with values", metadata: byArgo, values: "resources: BLOCK", keys: "resources", yaml: `{"resources":` + raised + `}`},
		{name: "Argo CD without a chart", metadata: byArgo, object: application("{path: a}"), manual: "manifest of StatefulSet shop-web in the source of Argo CD Application shop"},
		{name: "Flux inline", metadata: byFlux, keys: "resources", field: "spec.values", yaml: `{"resources":` + raised + `}`,
			object: "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: shop, namespace: flux}, spec: {values: {resources: " + block + "}}}"},
		{name: "Flux valuesFrom", metadata: byFlux, manual: "valuesFrom", aid: "helm get values ns-shop -n flux --all |\nkubectl noderes explain pod shop-web-0 -n ns --values -",
			object: "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: shop, namespace: flux}, spec: {valuesFrom: [{kind: Secret}]}}"},
		{name: "Flux Kustomization", metadata: byGit, manual: "manifest of StatefulSet shop-web in the source of Flux Kustomization apps"},

		{name: "an operator", metadata: operated, object: database("", "{resources: "+block+"}"), keys: "spec.resources",
			command:     `kubectl -n ns patch databases.example.com main --type=merge -p '{"spec":{"resources":` + raised + `}}'`,
			undoCommand: `kubectl -n ns patch databases.example.com main --type=merge -p '{"spec":{"resources":` + lowered + `}}'`},
		{name: "an operator that installs a chart", metadata: operated + ", " + byHelm, values: "resources: BLOCK", manual: "Database main"},
		{name: "an operator that copies labels", metadata: operated + ", labels: {app.kubernetes.io/managed-by: Helm}", values: "resources: BLOCK", manual: "Database main"},
		{name: "a release's object with an owner that is no controller", metadata: strings.Replace(operated, "true", "false", 1) + ", " + byHelm, values: "resources: BLOCK",
			keys: "resources", yaml: atRoot, aid: upgrade},
		{name: "OLM with chart labels", metadata: operated + ", labels: {helm.sh/chart: store-1.2.3, olm.owner: main}", values: "resources: BLOCK"},
		{name: "OLM behind the owner", metadata: operated, object: database("annotations: {olm.operatorNamespace: ns}", "{resources: "+block+"}")},
		{name: "an operator's list", metadata: operated, object: database("", "{pools: [{name: web, resources: "+block+"}]}"), keys: "spec.pools[0].resources",
			command: `kubectl -n ns patch databases.example.com main --type=json -p '[{"op":"add","path":"/spec/pools/0/resources/limits","value":{"memory":"2Gi"}},` +
				`{"op":"add","path":"/spec/pools/0/resources/requests","value":{"cpu":"100m","memory":"2Gi"}}]'`},
		{name: "an operator's resource in Git", metadata: operated, object: database(byGit, "{resources: "+block+"}"), keys: "spec.resources", manual: "Database main"},
		{name: "an operator's resource from a chart", metadata: operated, object: database(byHelm, "{resources: "+block+"}"),
			values: "{operator: {resources: BLOCK}, database: {databaseSpec: {resources: BLOCK}}}", keys: "database.databaseSpec.resources",
			yaml: `{"database":{"databaseSpec":{"resources":` + raised + `}}}`, aid: upgrade},
	}
}

func TestRoute(t *testing.T) {
	for _, c := range routeCases() {
		t.Run(c.name, func(t *testing.T) {
			if len(c.remedy.Steps)+len(c.remedy.Settings) == 0 {
				c.remedy = editing(change.Resources{Own: memory("2Gi")})
			}
			r, _ := managed.NewRouter(c.snapshot(t), c.remedy.Steps).Route(subject, c.remedy)
			out := r.Output()
			v := *cmp.Or(r.Values, &report.Values{})
			var manual, aid, preview, undoCommand string
			for _, step := range out.Procedure {
				manual += step.Manual + "\n"
				if isPreview(step) {
					preview = step.Command
				} else {
					aid += step.Command
				}
			}
			if strings.Contains(aid, "helm upgrade") && !strings.Contains(preview, aid+" --dry-run=server") {
				t.Errorf("the preview\n%s\nis not of the upgrade\n%s", preview, aid)
			}
			if i := slices.IndexFunc(r.Steps, func(s change.Step) bool { return len(s.Undo) > 0 }); i >= 0 && c.undoCommand != "" {
				undoCommand = r.Steps[i].Undo.String()
			}
			for _, part := range [][3]string{
				{"keys", strings.Join(v.Keys, " "), c.keys}, {"field", v.Field, c.field}, {"YAML", asJSON(v.YAML), c.yaml}, {"undo", asJSON(v.Undo), cmp.Or(c.undo, asJSON(v.Undo))},
				{"command", out.Command, c.command}, {"undo command", undoCommand, c.undoCommand}, {"command of a manual step", aid, c.aid},
			} {
				if part[1] != part[2] {
					t.Errorf("%s:\n got %s\nwant %s", part[0], part[1], part[2])
				}
			}
			if !strings.Contains(manual, c.manual) || !strings.Contains(out.Cautions.String(), c.warns) {
				t.Errorf("steps\n%swarning %q; want %q and %q", manual, out.Cautions.String(), c.manual, c.warns)
			}
			if strings.Contains(c.warns, "not in the values") && strings.Contains(string(out.Edits[0].Patch), "env") {
				t.Errorf("the edit still has the setting: %s", out.Edits[0].Patch)
			}
		})
	}
}

// Values without a name could be those of either release.
func TestUnnamedValuesNeedOneRelease(t *testing.T) {
	c := routeCase{metadata: byHelm, values: "resources: BLOCK",
		object: "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, namespace: ns, annotations: {meta.helm.sh/release-name: db}}}"}
	db := web
	db.Name = "db"
	remedy := editing(change.Resources{Own: memory("2Gi")})
	r, _ := managed.NewRouter(c.snapshot(t), remedy.Steps.Then(change.Scale(db, 2).InSource())).Route(subject, remedy)
	if pipeline := r.Steps[0].Aid.String(); r.Values != nil || !strings.HasSuffix(pipeline, "--values shop=-") {
		t.Errorf("values %+v, pipeline %s", r.Values, pipeline)
	}
}

func TestReleasesOfOneNameStayApart(t *testing.T) {
	c := routeCase{metadata: byHelm, object: "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shop-web, namespace: staging, " +
		"annotations: {meta.helm.sh/release-name: shop}}, spec: {replicas: 1}}"}
	staging := web
	staging.Namespace = "staging"
	remedy := check.Remedy{Steps: change.Scale(web, 2).InSource().Then(change.Scale(staging, 2).InSource())}
	outline, _ := values.Reduce(values.Tree{"replicaCount": 1.0})
	const (
		askProd    = "--values prod/shop=-"
		askStaging = "--values staging/shop=-"
	)
	for names, want := range map[string][]string{
		"":                       {askProd, askStaging},
		"shop":                   {askProd, askStaging},
		"prod/shop":              {"-n prod -f - -f fix.yaml", askStaging},
		"prod/shop,staging/shop": {"-n prod -f - -f fix.yaml", "-n staging -f - -f fix-2.yaml"},
	} {
		var given []values.Source
		for name := range strings.SplitSeq(names, ",") {
			given = append(given, values.Source{Release: name, Parts: []values.Part{{Outline: outline}}})
		}
		r, _ := managed.NewRouter(c.snapshot(t).WithValues(values.Encode(given)), remedy.Steps).Route(report.Subject{}, remedy)
		var commands []string
		for _, step := range r.Output().Procedure {
			if step.Command != "" && !isPreview(step) {
				commands = append(commands, step.Command)
			}
		}
		if !slices.EqualFunc(commands, want, strings.HasSuffix) {
			t.Errorf("values for %q: got %q, want %q", names, commands, want)
		}
	}
}

func isPreview(step report.Step) bool {
	return strings.HasSuffix(step.Command, "kubectl noderes helm-diff")
}

func TestValuesAfterVerifyRepeatVerify(t *testing.T) {
	s, err := routeCase{metadata: byHelm}.snapshot(t).WithFile(workload.WatchFile, []byte("{}"))
	if err != nil {
		t.Fatal(err)
	}
	remedy := editing(change.Resources{Own: memory("2Gi")})
	r, _ := managed.NewRouter(s, remedy.Steps).Route(report.Subject{Kind: web.Kind, Namespace: web.Namespace, Name: web.Name}, remedy)
	if pipeline := r.Steps[0].Aid.String(); !strings.HasSuffix(pipeline, "verify sts/shop-web -n ns --values -") {
		t.Error(pipeline)
	}
}
