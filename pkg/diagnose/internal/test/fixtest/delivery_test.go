package fixtest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

const (
	byResize = "resize"
	byCopy   = "copy"

	oldKubelet = "v1.34.3"
	newKubelet = "v1.37.2"
)

func deliveryOf(fix *report.Fix) string {
	switch {
	case fix == nil || fix.Command == "" || len(fix.Edits) == 0:
		return "no command"
	case fix.Edits[0].CopyOf != "":
		return byCopy
	}
	return fix.Edits[0].Subresource
}

func TestOnlyAFixedKubeletResizesARestartingContainer(t *testing.T) {
	const job = `{apiVersion: batch/v1, kind: Job, metadata: {name: batch, namespace: shop, uid: job},
		spec: {template: {spec: {restartPolicy: OnFailure, containers: [{name: app, image: 'example.com/app:1', resources: ` + usual + `}]}}}}`
	hasFix := map[string]bool{"": false, "v1.33.9": false, oldKubelet: false, "v1.35.4": false, "v1.35.11": true, "v1.36.3": false, "v1.36.7-eks-1": true, newKubelet: true}
	restarts := map[exitedPod]bool{
		oomKilled(time.Second, time.Minute, true):  true,
		oomKilled(time.Hour, time.Second, true):    true,
		oomKilled(time.Minute, time.Second, false): true,
		oomKilled(time.Minute, time.Hour, false):   false,
		oomKilled(time.Hour, time.Second, false):   false,
	}
	for kubelet, fixed := range hasFix {
		for pod, restarting := range restarts {
			want := byResize
			if restarting && !fixed {
				want = byCopy
			}
			bare := pod.answer(t, kubelet).Fix
			pod.metadata = "ownerReferences: [{apiVersion: batch/v1, kind: Job, name: batch, uid: job, controller: true}],"
			pod.spec = "restartPolicy: OnFailure,"
			ofJob := pod.answer(t, kubelet, job).Fix
			if deliveryOf(bare) != want || deliveryOf(ofJob) != want {
				t.Errorf("%q, a run of %s, %s ago: got %s, and %s for a Job; want %s", kubelet, pod.ran, pod.since, deliveryOf(bare), deliveryOf(ofJob), want)
			} else if want == byCopy {
				wantText(t, bare.Command, []string{`"status":null`, "app.memory=256Mi"}, nil)
				wantText(t, ofJob.Command, []string{"create -f - &&", `"suspend":true`, "app.memory=256Mi"}, nil)
			}
		}
	}
}

func resizedAgo(d time.Duration) string {
	return `generation: 2, managedFields: [{manager: kubectl, operation: Update, subresource: resize, time: ` + ago(d) +
		`, fieldsType: FieldsV1, fieldsV1: {"f:spec": {"f:containers": {'k:{"name":"app"}': {"f:resources": {"f:limits": {"f:memory": {}}}}}}}}],`
}

func TestKillAndResizeAreOrderedByTime(t *testing.T) {
	backOff := eventOfApp("BackOff", "Back-off restarting failed container", 20*time.Minute, time.Second)
	for _, c := range []struct {
		resized time.Duration
		kubelet string
		missed  bool
	}{{10 * time.Second, newKubelet, false}, {10 * time.Minute, newKubelet, false}, {10 * time.Minute, oldKubelet, true}, {30 * time.Minute, oldKubelet, false}} {
		pod := oomKilled(time.Second, time.Minute, true)
		pod.metadata = resizedAgo(c.resized)
		if got := pod.answer(t, c.kubelet, backOff).Reason; (got == "ResizeNotApplied") != c.missed {
			t.Errorf("%+v: got reason %s", c, got)
		}
		got := verifyPod(t, snapshotOf(t, pod.String(), nodeWith(c.kubelet), backOff), "web")
		if failing := got.State == report.StateFailing; failing != (c.resized > pod.since) || got.Action == report.ActionOK {
			t.Errorf("%+v: verify answers %s (%s: %s), with the action %s", c, got.State, got.Reason, got.Headline, got.Action)
		}
	}
}

func TestCopyRemembersItsOldLimit(t *testing.T) {
	for value, known := range map[string]bool{"app.cpu=1,app.memory=64Mi": true, "other.memory=64Mi": false, "app.memory=1e999999999": false, "64Mi": false} {
		pod := oomKilled(time.Second, time.Minute, true)
		pod.metadata = "annotations: {noderes.dev/old-limits: '" + value + "'},"
		for _, answer := range []*report.Answer{pod.answer(t, oldKubelet), verifyPod(t, snapshotOf(t, pod.String()), "web")} {
			if got := factsOf(answer); strings.Contains(got, "64Mi") != known {
				t.Errorf("%s: got %s", value, got)
			}
		}
	}
}

func TestAddonOfAProviderGetsNoEdit(t *testing.T) {
	for metadata, isAddon := range map[string]bool{
		"labels: {addonmanager.kubernetes.io/mode: Reconcile},":                                                          false,
		"labels: {addonmanager.kubernetes.io/mode: Reconcile, kustomize.toolkit.fluxcd.io/name: infra},":                 false,
		"labels: {addonmanager.kubernetes.io/mode: Reconcile}, annotations: {meta.helm.sh/release-name: dns},":           false,
		"labels: {kubernetes.azure.com/managedby: aks, helm.toolkit.fluxcd.io/name: keda},":                              true,
		"annotations: {meta.helm.sh/release-name: aks-managed-keda},":                                                    true,
		"annotations: {components.gke.io/component-name: dns},":                                                          true,
		"labels: {doks.digitalocean.com/managed: 'true'},":                                                               true,
		"labels: {addonmanager.kubernetes.io/mode: EnsureExists}, annotations: {components.gke.io/component-name: dns},": false,
		"labels: {kubernetes.azure.com/managedby: me},":                                                                  false,
	} {
		answer := scene{metadata: metadata}.explain(t).Answer
		if onlyAdvice := answer.Action == report.ActionNext && len(answer.Fix.Edits)+len(answer.Fix.Steps) == 0; onlyAdvice != isAddon {
			t.Errorf("%s: got %s: %s", metadata, answer.Action, textOf(answer.Fix))
		}
	}
}
