package main

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// TestFlux follows the printed fix in each state of a HelmRelease or Kustomization. The real controllers judge whether it lands.
func TestFlux(t *testing.T) {
	f := startFlux(t)
	t.Run("bad-rollout", revertBadRolloutOfFlux)
	scenes := map[string]func(*fluxScene){
		"inline":                 fixesInlineValues,
		"in-git":                 fixesReleaseInGit,
		"values-from":            fixesValuesFrom,
		"target-path":            fixesTargetPath,
		"post-renderer":          fixesPostRenderer,
		"target-namespace":       fixesTargetNamespace,
		"deployment-remediation": fixesDeploymentWithRemediation,
		"sts-remediation":        resizesBeforeRollback,
		"sts-no-resize":          warnsOfRollback,
		"sts-no-remediation":     deletesAfterUpgrade,
		"suspended":              leadsWithSuspension,
		"failed-image":           leadsWithFailedUpgrade,
		"invalid-values":         leadsWithInvalidValues,
		"manifest":               verifyWaitsForSync,
		"sts-kustomization":      deletesAfterSync,
		"patches":                fixesKustomizationPatch,
		"overlay":                patchBuildsInOverlay,
		"diff-manifest":          appliesDiffOfManifest,
		"diff-overlay":           appliesDiffOfOverlay,
		"diff-release":           appliesDiffOfRelease,
		"broken-build":           leadsWithBrokenBuild,
	}
	for name, scene := range scenes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scene(f.scene(t, name))
		})
	}
}

const (
	inlineValues    = "values: {resources: " + usual + "}"
	withRemediation = "upgrade: {remediation: {retries: 3}}, "
	shopRelease     = "helmrelease/shop"
	appsKustomize   = "kustomization/apps"
)

// syncedAnswer is what these tests read of an answer.
type syncedAnswer struct {
	Action, State, Reason, Unread string
	Fix                           struct {
		Summary, Command, Caution, Verify string
		Steps                             []syncedStep
	}
}

type syncedStep struct{ Manual, YAML, Command string }

func (s *fluxScene) explain(subject string, flags ...string) syncedAnswer {
	s.t.Helper()
	return s.answerOf("kubectl noderes explain " + subject + " -n " + s.namespace + " --access=api --sample=0 " + strings.Join(flags, " "))
}

func (s *fluxScene) answerOf(command string) syncedAnswer {
	s.t.Helper()
	out := s.withoutSecret(s.t, command+" -o json")
	answer := mustJSON[struct {
		Items []struct{ Answer syncedAnswer }
	}](s.t, []byte(out)).Items[0].Answer
	s.t.Logf("%+v", answer)
	return answer
}

// follow takes the steps in order. merge gets the YAML of a step, which has to name the place.
func (s *fluxScene) follow(answer syncedAnswer, place string, merge func(fragment string)) {
	s.t.Helper()
	if !slices.ContainsFunc(answer.Fix.Steps, func(step syncedStep) bool { return step.YAML != "" }) {
		s.t.Fatal("the fix has no YAML")
	}
	for _, step := range answer.Fix.Steps {
		if step.YAML != "" {
			s.wantText(step.Manual, place)
			merge(step.YAML)
		}
		s.must(s.t, step.Command)
	}
}

func (s *fluxScene) wantText(text string, parts ...string) {
	s.t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, s.inNamespace(part)) {
			s.t.Errorf("got %q, want it to have %q", text, part)
		}
	}
}

// wantObstacle expects that the answer only looks at the deployer.
func (s *fluxScene) wantObstacle(answer syncedAnswer, parts ...string) {
	s.t.Helper()
	s.wantText(answer.Fix.Summary+" "+answer.Fix.Caution, parts...)
	if answer.Action != "Next" || len(answer.Fix.Steps) > 0 || !strings.Contains(answer.Fix.Command, " describe ") {
		s.t.Errorf("got action %q and command %q, want a look at the deployer", answer.Action, answer.Fix.Command)
	}
	s.must(s.t, answer.Fix.Command)
}

// install deploys a HelmRelease whose pod then crash-loops, and returns a function that merges values into it.
func (s *fluxScene) install(kind, spec string) (merge func(fragment string)) {
	s.t.Helper()
	s.publishChart(kind)
	s.apply(helmRelease(spec))
	s.await(shopRelease, "Ready")
	s.starve()
	return func(fragment string) { s.patchRelease(merged(s.t, "{}", fragment, "spec", "values")) }
}

func (s *fluxScene) patchRelease(patch string) {
	s.t.Helper()
	s.must(s.t, "kubectl patch "+shopRelease+" --type=merge -p '"+patch+"'")
}

// wantReleased expects a cured pod of a HelmRelease that is Ready.
func (s *fluxScene) wantReleased(subject string) {
	s.t.Helper()
	s.wantCured(subject)
	s.await(shopRelease, "Ready")
}

const inlinePlace = "spec.values of Flux HelmRelease NAMESPACE/shop"

func fixesInlineValues(s *fluxScene) {
	merge := s.install("Deployment", inlineValues)
	s.follow(s.explain("deploy/web"), inlinePlace, merge)
	s.wantReleased("deploy/web")
}

func fixesDeploymentWithRemediation(s *fluxScene) {
	merge := s.install("Deployment", withRemediation+inlineValues)
	answer := s.explain("deploy/web")
	if len(answer.Fix.Steps) != 1 {
		s.t.Errorf("got %d steps, want only the values", len(answer.Fix.Steps))
	}
	s.follow(answer, inlinePlace, merge)
	s.wantReleased("deploy/web")
}

func fixesTargetNamespace(s *fluxScene) {
	merge := s.install("Deployment", "targetNamespace: NAMESPACE, "+inlineValues)
	s.follow(s.explain("deploy/web"), inlinePlace, merge)
	s.wantReleased("deploy/web")
}

func fixesReleaseInGit(s *fluxScene) {
	s.publishChart("Deployment")
	s.commit("prod/release.yaml", helmRelease(inlineValues))
	s.applyKustomization("path: ./prod")
	s.await(shopRelease, "Ready")
	s.starve()
	s.follow(s.explain("deploy/web"), "prod of GitRepository NAMESPACE/git", func(fragment string) {
		s.commit("prod/release.yaml", merged(s.t, helmRelease(inlineValues), fragment, "spec", "values"))
	})
	s.wantReleased("deploy/web")
}

func fixesValuesFrom(s *fluxScene) {
	s.apply("{apiVersion: v1, kind: ConfigMap, metadata: {name: sizes}, data: {values.yaml: 'resources: " + usual + "'}}")
	merge := s.install("Deployment", "valuesFrom: [{kind: ConfigMap, name: sizes}]")
	rerun := s.explain("deploy/web").Fix.Steps[0].Command
	s.wantText(rerun, "explain deploy/web", "--access=api")
	s.follow(s.answerOf(rerun), inlinePlace, merge)
	s.wantReleased("deploy/web")
}

func fixesTargetPath(s *fluxScene) {
	sizes := func(limit string) {
		s.apply("{apiVersion: v1, kind: ConfigMap, metadata: {name: sizes}, data: {limit: " + limit + "}}")
	}
	sizes("256Mi")
	merge := s.install("Deployment", "valuesFrom: [{kind: ConfigMap, name: sizes, valuesKey: limit, targetPath: resources.limits.memory}], "+inlineValues)
	answer := s.explain("deploy/web")
	s.wantText(answer.Fix.Steps[1].Manual, "key limit of ConfigMap NAMESPACE/sizes to 1Gi")
	sizes("1Gi")
	s.follow(answer, inlinePlace, merge)
	s.wantReleased("deploy/web")
}

// sizingPatch is an item of patches that sets the resources of web.
func sizingPatch(resources string) string {
	patch, _ := json.Marshal("apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec: {template: {spec: {containers: [{name: app, resources: " + resources + "}]}}}")
	return "{target: {kind: Deployment, name: web}, patch: " + string(patch) + "}"
}

// resourcesIn returns the resources in the YAML for a container, as JSON.
func (s *fluxScene) resourcesIn(fragment string) string {
	s.t.Helper()
	var container struct{ Resources json.RawMessage }
	noError(s.t, yaml.Unmarshal([]byte(fragment), &container))
	return string(container.Resources)
}

func fixesPostRenderer(s *fluxScene) {
	renderer := func(resources string) string {
		return "postRenderers: [{kustomize: {patches: [" + sizingPatch(resources) + "]}}]"
	}
	s.install("Deployment", renderer(usual))
	s.wantText(s.explain("deploy/web").Fix.Steps[0].Manual, "spec.postRenderers[0].kustomize.patches[0]")
	s.apply(helmRelease(renderer("{requests: {memory: 256Mi}, limits: {memory: 1Gi}}")))
	s.wantReleased("deploy/web")
}

func resizesBeforeRollback(s *fluxScene) {
	merge := s.install("StatefulSet", withRemediation+inlineValues)
	answer := s.explain("sts/web")
	s.wantText(answer.Fix.Steps[0].Command, "--subresource resize")
	s.follow(answer, inlinePlace, func(fragment string) {
		s.until(s.t, s.namespace, "the resized pod is Ready", func(pods []corev1.Pod) bool { return isReady(&pods[0]) })
		merge(fragment)
	})
	s.wantReleased("sts/web")
	if history := s.withoutSecret(s.t, "helm history shop -n "+s.namespace); strings.Contains(history, "Rollback") {
		s.t.Errorf("Flux rolled the fix back:\n%s", history)
	}
}

// warnsOfRollback asks as a user who cannot resize, and follows the steps.
func warnsOfRollback(s *fluxScene) {
	merge := s.install("StatefulSet", withRemediation+inlineValues)
	s.must(s.t, "kubectl create role reader --verb=get,list --resource=pods,events,statefulsets,helmreleases && kubectl create rolebinding reader --role=reader --user=reader")
	answer := s.explain("sts/web", "--as=reader")
	s.wantText(answer.Fix.Steps[0].Manual, "rolls it back", "spec.upgrade.disableWait: true")
	s.patchRelease(`{"spec": {"upgrade": {"disableWait": true}}}`)
	for i, step := range answer.Fix.Steps {
		answer.Fix.Steps[i].Command = strings.ReplaceAll(step.Command, "--as reader ", "")
	}
	s.follow(answer, inlinePlace, merge)
	s.wantReleased("sts/web")
}

func deletesAfterUpgrade(s *fluxScene) {
	merge := s.install("StatefulSet", inlineValues)
	answer := s.explain("sts/web")
	s.wantText(answer.Fix.Caution, "leaves the HelmRelease failed")
	s.follow(answer, inlinePlace, func(fragment string) {
		merge(fragment)
		s.await(shopRelease, "Stalled")
	})
	s.wantCured("sts/web")
}

func leadsWithSuspension(s *fluxScene) {
	merge := s.install("Deployment", inlineValues)
	s.patchRelease(`{"spec": {"suspend": true, "values": {"image": {"tag": "v2"}}}}`)
	s.wantObstacle(s.explain("deploy/web"), "is suspended", "another image tag", "1Gi")

	merge("{image: {tag: v1}, resources: {limits: {memory: 1Gi}}}")
	s.wantObstacle(s.explain("deploy/web"), "is suspended", "already has a memory limit of 1Gi")
	if verdict := s.verify("kubectl noderes verify deploy/web --access=api -n " + s.namespace); verdict.State != "too-early" {
		s.t.Errorf("verify says %s, want too-early", verdict.State)
	}
	s.patchRelease(`{"spec": {"suspend": false}}`)
	s.wantReleased("deploy/web")
}

func leadsWithFailedUpgrade(s *fluxScene) {
	s.publishChart("Deployment")
	s.apply(helmRelease("upgrade: {remediation: {remediateLastFailure: true}}, " + inlineValues))
	s.await(shopRelease, "Ready")
	s.patchRelease(`{"spec": {"values": {"image": {"tag": "` + brokenTag + `"}}}}`)
	s.await(shopRelease, "Stalled")
	s.starve()
	s.wantObstacle(s.explain("deploy/web"), "rolled back", "v1 → "+brokenTag)

	s.patchRelease(`{"spec": {"values": {"image": null, "resources": {"limits": {"memory": "1Gi"}}}}}`)
	s.wantReleased("deploy/web")
}

func leadsWithInvalidValues(s *fluxScene) {
	s.install("Deployment", inlineValues)
	s.patchRelease(`{"spec": {"values": {"image": "no mapping"}}}`)
	s.await(shopRelease, "Ready=False")
	s.wantObstacle(s.explain("deploy/web"), "UpgradeFailed")

	s.patchRelease(`{"spec": {"values": {"image": null, "resources": {"limits": {"memory": "1Gi"}}}}}`)
	s.wantReleased("deploy/web")
}

// deploy commits a plain manifest whose pod then crash-loops, and returns a function that commits other resources.
func (s *fluxScene) deploy(kind, spec string) (commit func(fragment string)) {
	s.t.Helper()
	s.commit("web.yaml", fluxWorkload(kind, "v1", usual))
	s.applyKustomization("targetNamespace: NAMESPACE, " + spec)
	s.await(appsKustomize, "Ready")
	s.starve()
	return func(fragment string) { s.commit("web.yaml", fluxWorkload(kind, "v1", s.resourcesIn(fragment))) }
}

// verify returns the answer of a command that exits with 2 unless the workload is fixed.
func (s *fluxScene) verify(command string) syncedAnswer {
	out, _ := s.run(s.t.Context(), command+" -o json 2>verify.log")
	var r struct{ Answer syncedAnswer }
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		s.t.Errorf("%s: %v\n%s", command, err, out)
	}
	return r.Answer
}

// syncDelay is how long a commit takes to arrive in the scenes that paste too early.
const syncDelay = 15 * time.Second

func verifyWaitsForSync(s *fluxScene) {
	commit := s.deploy("Deployment", "")
	answer := s.explain("deploy/web")
	s.wantText(answer.Fix.Verify, "--access=api")
	verdict := make(chan syncedAnswer)
	go func() { verdict <- s.verify(strings.Replace(answer.Fix.Verify, "--for 3m", "--for 5s", 1)) }()
	time.Sleep(syncDelay)
	s.follow(answer, "GitRepository NAMESPACE/git", commit)
	// No kubelet reports usage here, so the best answer is that nothing failed.
	if got := <-verdict; got.State != "too-early" || got.Reason == "NotSynced" {
		s.t.Errorf("verify says %s (%s), want a verdict on the new pod", got.State, got.Reason)
	}
	s.wantCured("deploy/web")
}

func deletesAfterSync(s *fluxScene) {
	commit := s.deploy("StatefulSet", "")
	steps := s.explain("sts/web").Fix.Steps
	pasted := make(chan error)
	go func() {
		_, err := s.run(s.t.Context(), steps[1].Command)
		pasted <- err
	}()
	time.Sleep(syncDelay)
	commit(steps[0].YAML)
	noError(s.t, <-pasted)
	s.wantCured("sts/web")
}

func fixesKustomizationPatch(s *fluxScene) {
	s.deploy("Deployment", "patches: ["+sizingPatch("{limits: {memory: 256Mi}}")+"]")
	s.follow(s.explain("deploy/web"), "spec.patches[0] of Flux Kustomization NAMESPACE/apps", func(fragment string) {
		s.applyKustomization("targetNamespace: NAMESPACE, patches: [" + sizingPatch(s.resourcesIn(fragment)) + "]")
	})
	s.wantCured("deploy/web")
}

func patchBuildsInOverlay(s *fluxScene) {
	const overlay = "namespace: NAMESPACE\nresources: [../base]\n"
	s.git["base/kustomization.yaml"] = "resources: [web.yaml]\n"
	s.git["base/web.yaml"] = fluxWorkload("Deployment", "v1", usual)
	s.commit("prod/kustomization.yaml", overlay)
	s.applyKustomization("path: ./prod")
	s.await(appsKustomize, "Ready")
	s.starve()
	item, err := yaml.YAMLToJSON([]byte(s.withoutSecret(s.t, "kubectl noderes explain deploy/web --access=api --sample=0 -o kustomize -n "+s.namespace)))
	noError(s.t, err)
	s.commit("prod/kustomization.yaml", overlay+"patches: ["+string(item)+"]\n")
	s.wantCured("deploy/web")
}

func leadsWithBrokenBuild(s *fluxScene) {
	s.deploy("Deployment", "")
	s.commit("kustomization.yaml", "resources: [missing.yaml]")
	s.await(appsKustomize, "Ready=False")
	s.wantObstacle(s.explain("deploy/web"), "BuildFailed", "revision main@")
}
