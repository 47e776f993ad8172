package fixtest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	repository = "repoURL: 'https://deploy:plumtiger@git.example.com/team/apps.git'"
	respected  = "syncPolicy: {automated: {}, syncOptions: [RespectIgnoreDifferences=true]},"
	ofTenants  = "ownerReferences: [{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, name: tenants, uid: a, controller: true}],"
)

func following(revision string) scene {
	return application("", automated+"source: {"+repository+", path: web, targetRevision: '"+revision+"'}", "")
}

func ignoring(policy, rule string) scene {
	return application("", policy+inGit+"ignoreDifferences: [{group: apps, kind: StatefulSet, "+rule+"}]", "")
}

func waitingFor(objects string) scene {
	return application("", automated+inGit, syncing(2, "message: 'waiting for healthy state of "+objects+
		"', syncResult: {resources: [{kind: StatefulSet, name: web, hookPhase: Running}]},"))
}

// generated is the Application shop of a set whose template has these Helm options.
func generated(helm, generator string) scene {
	s := application(ofTenants, automated+chart(usual), "")
	s.objects = append(s.objects, "{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, metadata: {name: tenants, namespace: argocd}, spec: {generators: ["+generator+
		"], template: {metadata: {name: '{{.name}}'}, spec: {source: {chart: shop, helm: {"+helm+"}}}}}}")
	return s
}

func (s scene) with(objects ...string) scene {
	s.objects = append(s.objects, objects...)
	return s
}

func TestFixNamesItsPlaceAndWhatKeepsItFromArriving(t *testing.T) {
	const (
		pinned   = "does not arrive"
		byHand   = "set resources"
		merge    = "Merge this"
		elements = "{list: {elements: [{name: other, size: 2Gi}, {name: shop, size: 256Mi}]}}"
		element  = "spec.generators[0].list.elements[1].size of ApplicationSet tenants"
		byParent = "annotations: {argocd.argoproj.io/tracking-id: 'root:argoproj.io/Application:argocd/shop'},"
	)
	limit := func(text string) string { return "valuesObject: {resources: {limits: {memory: '" + text + "'}}}" }
	root := "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: root, namespace: argocd}, spec: {" + automated +
		"source: {" + repository + ", path: apps, targetRevision: v3.0.0}}}"
	for name, c := range map[string]struct {
		scene
		has, lacks []string
	}{
		"default branch":       {following("HEAD"), []string{"web of git.example.com/team/apps)"}, []string{pinned}},
		"another branch":       {following("release/1.2.0"), []string{"at release/1.2.0"}, []string{pinned}},
		"tag":                  {following("web/v1.2.3"), []string{pinned, "targetRevision", "every commit in between"}, nil},
		"range of tags":        {following("1.*"), []string{pinned}, nil},
		"commit":               {following(strings.Repeat("ab", 20)), []string{"pinned to abababa,"}, nil},
		"version of the chart": {application("", automated+strings.Replace(chart(usual), "{", "{targetRevision: 1.2.3, ", 1), ""), []string{merge}, []string{pinned}},
		"pinned parent":        {application(byParent, automated+chart(usual), "").with(root), []string{"Application root is pinned to v3.0.0"}, nil},
		"Flux on a tag":        {kustomization("", applied+", lastAppliedRevision: 'v1.0.0@sha1:ab'"), []string{pinned, "spec.ref of GitRepository flux/fleet"}, nil},
		"Flux on a branch":     {kustomization("", applied+", lastAppliedRevision: 'main@sha1:ab'"), []string{"at main"}, []string{pinned}},
		"values in another repository": {application("", automated+"sources: [{chart: shop, helm: {valueFiles: [$v/all.yaml, $v/prod/web.yaml]}}, {"+repository+", ref: v, targetRevision: prod}]", ""),
			[]string{"prod/web.yaml of git.example.com/team/apps at prod"}, []string{"all.yaml"}},

		"ignored by pointer":      {ignoring(respected, "jsonPointers: [/spec/template/spec/containers/0/resources]"), []string{byHand}, []string{merge}},
		"ignored by name":         {ignoring(respected, `jqPathExpressions: ['.spec.template.spec.containers[]? | select(.name == "app") | .resources']`), []string{byHand}, []string{merge}},
		"other container":         {ignoring(respected, `jqPathExpressions: ['.spec.template.spec.containers[] | select(.name == "proxy").resources']`), []string{merge}, []string{"ignoreDifferences"}},
		"other workload":          {ignoring(respected, "name: db, jsonPointers: [/spec/template]"), []string{merge}, []string{"ignoreDifferences"}},
		"other field":             {ignoring(respected, "jsonPointers: [/spec/replicas]"), []string{merge}, []string{"ignoreDifferences"}},
		"only the limits":         {ignoring(respected, "jqPathExpressions: ['.spec.template.spec.containers[].resources.limits']"), []string{byHand, merge}, nil},
		"ignored, but synced":     {ignoring(automated, "jsonPointers: [/spec/template]"), []string{merge, "as you usually do"}, []string{byHand}},
		"not understood":          {ignoring(respected, "jqPathExpressions: ['.. | .resources?']"), []string{merge, "If spec.ignoreDifferences[0]"}, []string{byHand}},
		"sync waits for it":       {waitingFor("apps/StatefulSet/web").crashing(), []string{"terminate-op", "delete pod"}, nil},
		"sync waits for it too":   {waitingFor("apps/Deployment/db and 1 more resources").crashing(), []string{"terminate-op"}, nil},
		"sync waits for another":  {waitingFor("apps/Deployment/db").crashing(), nil, []string{"terminate"}},
		"sync waits, pod is fine": {waitingFor("apps/StatefulSet/web"), nil, []string{"terminate"}},

		"parameter of a list":    {generated(limit("{{ .size | quote }}"), elements), []string{"1Gi into " + element}, []string{merge}},
		"parameter in a string":  {generated(`values: "resources:\n  limits:\n    memory: {{size}}"`+", "+limit("{{size}}"), elements), []string{element}, []string{merge}},
		"part of a value":        {generated(limit("{{.size}}Mi"), elements), []string{element, "resources.limits.memory=1Gi"}, []string{merge}},
		"parameter of a cluster": {generated(limit("{{.values.size}}"), "{clusters: {}}"), []string{"parameter values.size for shop"}, []string{merge}},
		"literal in a template":  {generated(limit("256Mi"), elements), []string{merge, "other Applications"}, []string{"elements"}},
		"set was not read":       {application(ofTenants, automated+chart(usual), ""), []string{"If it has a parameter"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			answer := c.explain(t).Answer
			if answer.Action != report.ActionFix {
				t.Errorf("got action %q", answer.Action)
			}
			wantText(t, textOf(answer.Fix), c.has, append(c.lacks, "plumtiger"))
		})
	}
}

func TestTrackingIDOfAnotherObjectIsIgnored(t *testing.T) {
	const owner = "ownerReferences: [{apiVersion: example.com/v1, kind: Database, name: web, uid: a, controller: true}],"
	for id, believed := range map[string]bool{
		"apps/StatefulSet:shop/web": true, "apps/StatefulSet:shop/db": false, "apps/StatefulSet:staging/web": false, "example.com/Database:shop/web": false,
	} {
		s := scene{metadata: owner + "annotations: {argocd.argoproj.io/tracking-id: 'shop:" + id + "'},"}
		if text := textOf(s.explain(t).Answer.Fix); strings.Contains(text, "Argo CD") != believed {
			t.Errorf("%s: got %s", id, text)
		}
	}
}

// afterRelease is a crashing StatefulSet whose previous revision had this container, and whose Application has this status.
func afterRelease(previous, status string) scene {
	revision := func(name, number, created, container string) string {
		return "{apiVersion: apps/v1, kind: ControllerRevision, metadata: {name: " + name + ", namespace: shop, creationTimestamp: '" + created + "', " + ownedBySet +
			"}, revision: " + number + ", data: {spec: {template: {spec: {containers: [" + container + "]}}}}}"
	}
	return application("", automated+inGit, status).crashing().with(
		revision("web-0", "1", "2026-01-01T09:00:00Z", previous),
		revision("web-1", "2", "2026-01-01T11:57:00Z", "{name: app, image: 'example.com/app:1', resources: "+usual+"}"))
}

func TestVerifyWaitsUnlessTheLastChangeMayBeTheFix(t *testing.T) {
	const (
		oldImage  = "{name: app, image: 'example.com/app:0', resources: " + usual + "}"
		oldLimit  = "{name: app, image: 'example.com/app:1', resources: {limits: {memory: 128Mi}}}"
		oldHeap   = "{name: app, image: 'example.com/app:1', env: [{name: JAVA_TOOL_OPTIONS, value: -Xmx1g}], resources: " + usual + "}"
		differs   = "sync: {status: OutOfSync, revision: b}, resources: [{group: apps, kind: StatefulSet, namespace: shop, name: web, status: OutOfSync}],"
		ofKubectl = `managedFields: [{manager: kubectl-scale, operation: Update, fieldsType: FieldsV1, fieldsV1: {"f:spec": {"f:replicas": {}}}}],`
	)
	edited := afterRelease(oldLimit, differs)
	edited.metadata += ofKubectl
	for name, c := range map[string]struct {
		scene
		waits, tooEarly bool
	}{
		"new image":                  {afterRelease(oldImage, ""), true, false},
		"new limit":                  {afterRelease(oldLimit, ""), false, false},
		"new heap":                   {afterRelease(oldHeap, ""), false, false},
		"new limit, and more in Git": {afterRelease(oldLimit, differs), true, true},
		"another workload differs":   {afterRelease(oldLimit, strings.Replace(differs, "web", "db", 1)), false, false},
		"edited with kubectl":        {edited, false, false},
		"differs after its sync":     {afterRelease(oldLimit, differs+"operationState: {phase: Succeeded, syncResult: {"+inGit+" revision: b}}"), false, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := c.snapshot(t)
			options := diagnose.WatchOptions{Of: workload.Ref{Kind: workload.StatefulSet, Namespace: "shop", Name: "web"}, RolloutTimeout: time.Minute, RolloutLimit: time.Hour}
			w := diagnose.NewWatch(options)
			if err := w.Observe(s); err != nil {
				t.Fatal(err)
			}
			if progress := w.Progress(); progress.Done == c.waits {
				t.Errorf("done is %t at %q", progress.Done, progress.Text)
			}
			r, err := diagnose.Watched(s, options)
			if err != nil || (r.Answer.State == report.StateTooEarly) != c.tooEarly {
				t.Errorf("got %+v, %v", r.Answer, err)
			}
		})
	}
}
