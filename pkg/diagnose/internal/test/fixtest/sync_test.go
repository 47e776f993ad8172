package fixtest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	byRelease       = "labels: {helm.toolkit.fluxcd.io/name: shop, helm.toolkit.fluxcd.io/namespace: flux},"
	byKustomization = "labels: {kustomize.toolkit.fluxcd.io/name: apps, kustomize.toolkit.fluxcd.io/namespace: flux},"
	byApplication   = "annotations: {argocd.argoproj.io/tracking-id: 'shop:apps/StatefulSet:shop/web'},"

	raised    = "{limits: {memory: 1Gi}, requests: {memory: 128Mi}}"
	values    = "values: {resources: " + usual + "},"
	applied   = "observedGeneration: 2, conditions: [{type: Ready, status: 'True'}]"
	remediate = "upgrade: {remediation: {retries: 3}},"
	reverted  = "observedGeneration: 2, conditions: [{type: Ready, status: 'False', reason: RollbackSucceeded}, {type: Remediated, status: 'True'}, {type: Released, status: 'False', reason: UpgradeFailed}]"

	// notRendered is the status while an upgrade that stored no release is tried again.
	notRendered = "conditions: [{type: Ready, status: Unknown}, {type: Released, status: 'False', reason: UpgradeFailed}], history: [{status: deployed}]"

	automated = "syncPolicy: {automated: {}},"
	inGit     = "source: {repoURL: 'https://deploy:plumtiger@git.example.com/team/apps.git', path: prod/web},"
	outOfSync = "sync: {status: OutOfSync}, resources: [{kind: ConfigMap, name: flags, status: OutOfSync}, {kind: Service, name: old, status: OutOfSync, requiresPruning: true}],"
)

func failing(reason string) string {
	return "observedGeneration: 2, conditions: [{type: Ready, status: 'False', reason: " + reason + ", message: 'password: plumtiger'}]"
}

// syncing is the status of an Application whose sync has been running for some minutes, with further fields of the operation.
func syncing(minutes int, fields string) string {
	return fmt.Sprintf("reconciledAt: '2026-01-01T11:%02d:00Z', operationState: {%s phase: Running, startedAt: '2026-01-01T11:00:00Z'}", minutes, fields)
}

func release(spec, status string, more ...string) scene {
	return releaseBy("", spec, status, more...)
}

func releaseBy(metadata, spec, status string, more ...string) scene {
	object := "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {" + metadata + " name: shop, namespace: flux, generation: 2}, spec: {" + spec + " interval: 30m}, status: {" + status + "}}"
	return scene{metadata: byRelease, objects: append(more, object)}
}

func kustomization(spec, status string) scene {
	object := "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: apps, namespace: flux, generation: 2}, spec: {" + spec +
		" interval: 1h, path: ./prod, sourceRef: {kind: GitRepository, name: fleet}}, status: {" + status + "}}"
	return scene{metadata: byKustomization, objects: []string{object}}
}

func application(metadata, spec, status string) scene {
	object := "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {" + metadata + " name: shop, namespace: argocd}, spec: {" + spec + "}, status: {" + status + "}}"
	return scene{metadata: byApplication, objects: []string{object}}
}

// failedSync is an Application whose sync ended with these results, before its last wave.
func failedSync(results string) scene {
	return application("", automated+inGit, outOfSync+"operationState: {phase: Failed, syncResult: {resources: ["+results+"]}}")
}

func degraded(name string) string {
	return "{kind: StatefulSet, namespace: shop, name: " + name + ", status: Synced, hookPhase: Failed},"
}

func chart(resources string) string {
	return "source: {chart: shop, helm: {valuesObject: {resources: " + resources + "}}},"
}

func limitPatch(limit string) string {
	return `patches: [{target: {kind: StatefulSet, name: web}, patch: '[{op: replace, path: /spec/template/spec/containers/0/resources/limits/memory, value: ` + limit + `}]'}],`
}

func (s scene) crashing() scene {
	s.state = crashing
	return s
}

type syncCase struct {
	scene
	action     report.Action
	has, lacks []string
}

func syncCases() map[string]syncCase {
	const (
		wait     = "wait statefulset/web --timeout="
		deletion = "limits.memory}=1Gi' &&\nkubectl -n shop delete pod web-0"
		resize   = "--subresource resize"
	)
	fix := report.ActionFix
	next := report.ActionNext
	suspended := "suspend: true,"
	merged := "values: {resources: " + raised + "},"
	return map[string]syncCase{
		"healthy release": {release(values, applied), fix, []string{"spec.values of Flux HelmRelease flux/shop:", "memory: 1Gi"}, []string{"sync"}},
		"release in Git": {releaseBy(byKustomization, values, applied, kustomization("", applied).objects...), fix,
			[]string{"prod of GitRepository flux/fleet"}, nil},
		"suspended release": {release(suspended+values, applied), next, []string{"is suspended", "describe helmreleases"}, nil},
		"suspended parent": {releaseBy(byKustomization, values, applied, kustomization(suspended, applied).objects...), next,
			[]string{"Kustomization flux/apps is suspended"}, nil},
		"suspended with a new image and chart": {release(suspended+"chart: {spec: {version: 2.0.0}}, values: {image: {tag: '2'}, resources: "+usual+"},", applied+", history: [{chartVersion: 1.0.0}]"), next,
			[]string{"another image tag", "chart version 2.0.0"}, nil},
		"merged and suspended":  {release(suspended+merged, "observedGeneration: 1"), next, []string{"is suspended", "already has a memory limit of 1Gi"}, []string{"do not have the key"}},
		"merged and on its way": {release(merged, "observedGeneration: 1"), report.ActionWait, []string{"already has a memory limit of 1Gi"}, []string{"Merge this"}},
		"merged too little": {release("values: {resources: {limits: {memory: 260Mi, cpu: '2'}}},", "observedGeneration: 1"), fix,
			[]string{"has not applied", "memory: 1Gi", `cpu: "2"`}, []string{"already has"}},
		"other values under a healthy release": {release(merged, applied), fix, nil, []string{"already has", "do not have the key"}},
		"rolled back":                          {release(remediate+values, reverted), next, []string{"rolled back"}, nil},
		"no chart":                             {release(values, failing("ArtifactFailed")), next, []string{"ArtifactFailed"}, nil},
		"failed for its pods":                  {release(values, failing("UpgradeFailed")+", history: [{status: failed}]"), fix, []string{"UpgradeFailed", "memory: 1Gi"}, nil},
		"values that do not render":            {release(values, notRendered), next, []string{"UpgradeFailed"}, nil},

		"crashing under remediation": {release(remediate+values, applied, nodeWith(newKubelet)).crashing(), fix, []string{resize, "memory: 1Gi"}, []string{"delete pod"}},
		"crashing and merged":        {release(remediate+merged, reverted, nodeWith(newKubelet)).crashing(), fix, []string{resize, "already has"}, []string{"Merge this"}},
		"crashing on an old kubelet": {release(remediate+values, applied, nodeWith(oldKubelet)).crashing(), fix, []string{"disableWait", "memory: 1Gi", deletion}, []string{resize}},
		"merged on an old kubelet":   {release(remediate+merged, reverted, nodeWith(oldKubelet)).crashing(), fix, []string{"disableWait", deletion}, []string{resize, "Merge this"}},
		"crashing, no remediation":   {release(values, applied).crashing(), fix, []string{wait + "40m", deletion, "leaves the HelmRelease failed"}, []string{resize}},
		"crashing, Flux does not wait": {release("upgrade: {disableWait: true, remediation: {retries: 3}},"+values, applied).crashing(), fix,
			[]string{deletion}, []string{resize, "disableWait"}},
		"crashing, Flux only retries": {release("upgrade: {strategy: {name: RetryOnFailure}, remediation: {retries: 3}},"+values, applied).crashing(), fix,
			[]string{deletion}, []string{resize, "rolls it back"}},

		"manifest":                {kustomization("", applied).crashing(), fix, []string{"prod of GitRepository flux/fleet", wait + "70m", deletion}, nil},
		"suspended Kustomization": {kustomization(suspended, applied), next, []string{"is suspended"}, nil},
		"broken build": {kustomization("", failing("BuildFailed")+", lastAttemptedRevision: 'main@sha1:"+strings.Repeat("ab", 20)+"'"), next,
			[]string{"BuildFailed", "revision main@abababa"}, nil},
		"waiting Kustomization": {kustomization("", failing("DependencyNotReady")), fix, []string{"DependencyNotReady", "memory: 1Gi"}, nil},
		"waiting release":       {release(values, failing("DependencyNotReady")), fix, []string{"DependencyNotReady", "memory: 1Gi"}, nil},
		"failed health check":   {kustomization("", failing("HealthCheckFailed")), fix, []string{"HealthCheckFailed", "memory: 1Gi"}, nil},
		"patched":               {kustomization(limitPatch("256Mi"), applied), fix, []string{"spec.patches[0] of Flux Kustomization flux/apps"}, nil},
		"merged in a patch":     {kustomization(suspended+limitPatch("1Gi"), applied), next, []string{"spec.patches[0] already has a memory limit of 1Gi"}, nil},

		"synced Application":  {application("", automated+inGit, "").crashing(), fix, []string{"prod/web of git.example.com/team/apps", wait + "13m", deletion}, []string{"as you usually do"}},
		"manual sync":         {application("", inGit, ""), fix, []string{"no automated sync"}, nil},
		"out of sync":         {application("", inGit, outOfSync), fix, []string{"has not applied", "ConfigMap flags"}, []string{"Service old"}},
		"automation disabled": {application("", "syncPolicy: {automated: {enabled: false}},"+inGit, ""), next, []string{"is suspended"}, nil},
		"reconciliation skipped": {application("annotations: {argocd.argoproj.io/skip-reconcile: 'true'},", automated+inGit, ""), next,
			[]string{"is suspended"}, nil},
		"failed sync":                     {application("", automated+inGit, outOfSync+"operationState: {phase: Failed}"), next, []string{"SyncFailed", "ConfigMap flags"}, nil},
		"failed by its own health":        {failedSync(degraded("web")), fix, []string{"SyncFailed", "ConfigMap flags", "memory: 1Gi"}, nil},
		"failed by another's health":      {failedSync(degraded("db")), next, []string{"SyncFailed"}, nil},
		"failed by the health of two":     {failedSync(degraded("db") + degraded("web")), next, []string{"SyncFailed"}, nil},
		"failed by its health and a hook": {failedSync(degraded("web") + "{kind: Job, name: migrate, hookType: Sync, hookPhase: Failed}"), next, nil, nil},
		"failed to apply it":              {failedSync(strings.Replace(degraded("web"), "Synced", "SyncFailed", 1)), next, nil, nil},
		"running sync":                    {application("", automated+inGit, syncing(2, "")), fix, nil, []string{"does not end"}},
		"stuck sync":                      {application("", automated+inGit, syncing(30, "")).crashing(), next, []string{"does not end"}, []string{"delete pod"}},
		"retried sync":                    {application("", automated+inGit, outOfSync+syncing(2, "retryCount: 2,")), next, []string{"SyncFailed", "ConfigMap flags"}, []string{"Service old"}},
		"retried for ever":                {application("", automated+inGit, syncing(30, "retryCount: 12,")), next, []string{"does not end"}, nil},
		"retried with new commits": {application("", automated+inGit, syncing(30, "retryCount: 12, operation: {retry: {refresh: true}},")), fix,
			[]string{"SyncFailed"}, []string{"does not end"}},
		"pruning disabled for one object": {application("", "syncPolicy: {automated: {prune: true}},"+inGit, outOfSync), fix, nil, []string{"Service old"}},
		"suspended before pruning": {application("", "syncPolicy: {automated: {prune: true, enabled: false}},"+inGit, outOfSync), next,
			[]string{"ConfigMap flags and Service old"}, nil},
		"no manifests":           {application("", automated+inGit, "conditions: [{type: ComparisonError, message: plumtiger}]"), next, []string{"ComparisonError"}, nil},
		"merged in Application":  {application("", chart(raised), outOfSync), fix, []string{"already has a memory limit of 1Gi", "no automated sync"}, []string{"Merge this"}},
		"patched by Application": {application("", automated+"source: {path: web, kustomize: {"+limitPatch("256Mi")+"}},", ""), fix, []string{"spec.source.kustomize.patches[0]"}, nil},
	}
}

func TestFixFollowsTheManagersState(t *testing.T) {
	// No fix resumes or syncs, or repeats a message or a credential.
	never := []string{"flux resume", "flux reconcile", "argocd app", "suspend\":", "plumtiger"}
	for name, c := range syncCases() {
		t.Run(name, func(t *testing.T) {
			answer := c.explain(t).Answer
			if answer.Action != c.action {
				t.Errorf("got action %q, want %q", answer.Action, c.action)
			}
			wantText(t, textOf(answer.Fix), c.has, append(c.lacks, never...))
			if strings.Contains(answer.Fix.Command, " delete ") {
				t.Errorf("the command %q deletes a pod without the commit", answer.Fix.Command)
			}
		})
	}
}

func TestRollbackIsAnnouncedIfNoResizeCanPreventIt(t *testing.T) {
	for strategy, warning := range map[string]string{"rollback": "rolls it back", "uninstall": "uninstalls the release"} {
		s := release("upgrade: {remediation: {retries: -1, strategy: "+strategy+"}},"+values, applied).crashing()
		s.objects = append(s.objects, "{apiVersion: v1, kind: Node, metadata: {name: a}, status: {nodeInfo: {kubeletVersion: v1.31.0}}}")
		wantText(t, textOf(s.explain(t).Answer.Fix), []string{warning, "disableWait"}, []string{"--subresource resize"})
	}
}

func TestPatchForKustomizeHasATarget(t *testing.T) {
	var out strings.Builder
	if err := render.KustomizePatches(&out, []report.Report{kustomization("", applied).explain(t)}); err != nil {
		t.Fatal(err)
	}
	wantText(t, out.String(), []string{"target:\n  kind: StatefulSet\n  name: web\n", "memory: 1Gi"}, []string{"namespace:"})
}

func TestVerifyWaitsForTheSync(t *testing.T) {
	merged := "values: {resources: " + raised + "},"
	for name, c := range map[string]struct {
		scene
		waits bool
		state string
	}{
		"no manager":           {scene{}, false, report.StateFailing},
		"nothing has arrived":  {kustomization("", applied), true, report.StateFailing},
		"suspended":            {kustomization("suspend: true,", applied), false, report.StateFailing},
		"merged":               {release(merged, "observedGeneration: 1"), true, report.StateTooEarly},
		"merged and suspended": {release("suspend: true,"+merged, applied), false, report.StateTooEarly},
	} {
		t.Run(name, func(t *testing.T) {
			s := c.crashing().snapshot(t)
			statefulSet, _ := workload.Selectable("StatefulSet")
			options := diagnose.WatchOptions{Of: workload.Ref{Kind: statefulSet, Namespace: "shop", Name: "web"}, RolloutTimeout: time.Minute, RolloutLimit: time.Hour}
			w := diagnose.NewWatch(options)
			if err := w.Observe(s); err != nil {
				t.Fatal(err)
			}
			if progress := w.Progress(); progress.Done == c.waits {
				t.Errorf("done is %t at %q, want %t", progress.Done, progress.Text, !c.waits)
			}
			r, err := diagnose.Watched(s, options)
			if err != nil || r.Answer.State != c.state {
				t.Fatalf("got %+v, %v, want state %s", r.Answer, err, c.state)
			}
			if c.state == report.StateTooEarly && len(r.Answer.Fix.Edits) > 0 {
				t.Errorf("the merged fix is offered again: %s", textOf(r.Answer.Fix))
			}
		})
	}
}
