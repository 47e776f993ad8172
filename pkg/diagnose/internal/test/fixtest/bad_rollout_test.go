package fixtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	undoToFirst = "kubectl -n shop rollout undo deployment/web --to-revision=1"
	ofRelease   = "annotations: {meta.helm.sh/release-name: store, meta.helm.sh/release-namespace: apps}, labels: {app.kubernetes.io/managed-by: Helm},"
	restarted   = "kubectl.kubernetes.io/restartedAt: '2026-01-01T11:50:00Z'"
)

func firstRelease(pods ...replicaState) revision { return revision{age: 9 * day, pods: pods} }

func secondRelease(pods ...replicaState) revision {
	return revision{age: 30 * time.Minute, image: "2", pods: pods}
}

// stalled has two well pods of image 1, and a killed one of image 2.
func stalled() []revision { return []revision{firstRelease(well, well), secondRelease(looping)} }

// writtenBy returns managedFields in which a manager owns one field of the container app.
func writtenBy(manager, field string) string {
	return fmt.Sprintf(`managedFields: [{manager: helm, fieldsV1: {'f:spec': {'f:selector': {}}}},
		{manager: %s, fieldsV1: {'f:spec': {'f:template': {'f:spec': {'f:containers': {'k:{"name":"app"}': {%s}}}}}}}],`, manager, field)
}

// wayBackOf returns the commands of an answer's fix if that goes back, or else nil.
func wayBackOf(answer *report.Answer) []string {
	raises := slices.ContainsFunc(answer.Fix.Changes, func(c change.FieldChange) bool { return c.Field == "limits.memory" && c.New != "256Mi" })
	if answer.Action != report.ActionFix || answer.Fix.Guessed || raises {
		return nil
	}
	return commandsOf(answer.Fix)
}

func TestWhichChangeIsNamedAndUndone(t *testing.T) {
	const newImage = "30 min ago: image 1 → 2"
	killedEarlier := replicaState{killedAgo: 3 * day}
	restart := revision{age: 10 * time.Minute, image: "2", annotations: restarted, pods: []replicaState{looping}}
	for name, test := range map[string]struct {
		revisions []revision
		applied   string
		// rollsBack is set if the way back leads. While older pods work, the raise must not.
		rollsBack, olderPodsWork bool
	}{
		"old pods are well":             {stalled(), newImage, true, true},
		"old pods are gone":             {[]revision{firstRelease(), secondRelease(looping)}, newImage, false, false},
		"stalled for days":              {[]revision{firstRelease(well), {age: 3 * day, image: "2", pods: []replicaState{looping}}}, "3 d ago: image 1 → 2", true, true},
		"finished days ago":             {[]revision{firstRelease(), {age: 3 * day, image: "2", pods: []replicaState{looping}}}, "", false, false},
		"restarted since":               {[]revision{firstRelease(well), secondRelease(), restart}, newImage, true, true},
		"restarted, old pods are gone":  {[]revision{firstRelease(), secondRelease(looping), restart}, newImage, false, false},
		"only restarted":                {[]revision{firstRelease(), secondRelease(well), restart}, "", false, true},
		"only a checksum":               {[]revision{firstRelease(well), {age: time.Hour, annotations: "checksum/config: b", pods: []replicaState{looping}}}, "1 h ago: added annotation checksum/config", true, true},
		"an old pod is killed now":      {[]revision{firstRelease(well, well, flapping), secondRelease(looping)}, "", false, true},
		"half were killed before":       {[]revision{firstRelease(well, killedEarlier), secondRelease(looping)}, "", false, true},
		"one of many was killed before": {[]revision{firstRelease(well, well, killedEarlier), secondRelease(looping)}, newImage, true, true},
		"the old pod has just started":  {[]revision{firstRelease(replicaState{age: 5 * time.Second}), secondRelease(looping)}, newImage, false, false},
		"a failed fix is briefly Ready": {
			[]revision{firstRelease(well), secondRelease(flapping), {age: 5 * time.Minute, image: "3", pods: []replicaState{looping}}},
			"in the last 30 min: image 1 → 3", true, true,
		},
		"a webhook set the limit": {
			[]revision{firstRelease(well), secondRelease(replicaState{killedAgo: time.Minute, unready: true, memory: "64Mi"})}, newImage, false, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			answer := rolloutScene{revisions: test.revisions}.answer(t)
			if got := appliedRow(answer); got != test.applied {
				t.Errorf("Applied is %q, want %q", got, test.applied)
			}
			if got := slices.Equal(commandsOf(answer.Fix), []string{undoToFirst}); got != test.rollsBack {
				t.Errorf("the fix is %q, want the rollback: %t", commandsOf(answer.Fix), test.rollsBack)
			}
			keepsPods := test.rollsBack || strings.Contains(answer.Fix.Command, "rollout history")
			if keepsPods != test.olderPodsWork || (keepsPods && answer.Fix.Guessed) {
				t.Errorf("the action is %s with %q, want one that keeps the older pods: %t", answer.Action, commandsOf(answer.Fix), test.olderPodsWork)
			}
			if keepsPods && (len(answer.Fix.Instead) == 0 || !strings.Contains(answer.Fix.Instead[0], "1Gi")) {
				t.Errorf("the alternatives are %q, want the raise", answer.Fix.Instead)
			}
		})
	}
}

func TestTheWayBackRespectsTheDeployer(t *testing.T) {
	const (
		history  = "helm history store -n apps"
		rollback = "helm rollback store REVISION -n apps"
		deletion = "kubectl -n shop delete pod web-2"
	)
	newConfig := []revision{
		{age: day, annotations: "checksum/config: a", pods: []replicaState{well}},
		{age: time.Hour, annotations: "checksum/config: b", pods: []replicaState{looping}},
	}
	noProbe := []revision{firstRelease(well, well), secondRelease(flapping)}
	for name, test := range map[string]struct {
		scene rolloutScene
		want  []string
	}{
		"paused":                    {rolloutScene{spec: "paused: true,"}, []string{"kubectl -n shop rollout resume deployment/web\n" + undoToFirst}},
		"a pod that is Ready again": {rolloutScene{kind: "StatefulSet", revisions: noProbe}, []string{"kubectl -n shop rollout undo statefulset/web --to-revision=1\n" + deletion}},
		"Helm":                      {rolloutScene{metadata: ofRelease}, []string{history, rollback}},
		"Helm, a StatefulSet":       {rolloutScene{kind: "StatefulSet", metadata: ofRelease}, []string{history, rollback, deletion}},
		"Flux":                      {rolloutScene{metadata: "labels: {kustomize.toolkit.fluxcd.io/name: apps},"}, []string{"by hand"}},
		"kubectl edited a release": {
			rolloutScene{metadata: ofRelease + writtenBy("kubectl-set", "'f:image': {}")},
			[]string{`kubectl -n shop patch deployment/web -p '{"spec":{"template":{"spec":{"containers":[{"image":"r.example/web:1","name":"app"}]}}}}'`},
		},
		"Helm wrote the image": {rolloutScene{metadata: ofRelease + writtenBy("helm", "'f:image': {}")}, []string{history, rollback}},
		"kubectl applied to a release": {
			rolloutScene{metadata: ofRelease + writtenBy("kubectl-client-side-apply", "'f:image': {}")},
			[]string{`kubectl -n shop patch deployment/web -p '{"spec":{"template":{"spec":{"containers":[{"image":"r.example/web:1","name":"app"}]}}}}'`},
		},
		"a ConfigMap":              {rolloutScene{revisions: newConfig}, []string{"by hand", undoToFirst}},
		"a ConfigMap of a release": {rolloutScene{revisions: newConfig, metadata: ofRelease}, []string{history, rollback}},
		"a ConfigMap, a StatefulSet": {
			rolloutScene{kind: "StatefulSet", revisions: newConfig},
			[]string{"by hand", "kubectl -n shop rollout undo statefulset/web --to-revision=1", "kubectl -n shop delete pod web-1"},
		},
		"a LimitRange rejects it": {rolloutScene{
			revisions: []revision{{age: day, cpu: "4", pods: []replicaState{well}}, {age: time.Hour, image: "2", cpu: "1", pods: []replicaState{looping}}},
			others:    []string{"{apiVersion: v1, kind: LimitRange, metadata: {name: caps, namespace: shop}, spec: {limits: [{type: Container, max: {cpu: '2'}}]}}"},
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			if test.scene.revisions == nil {
				test.scene.revisions = stalled()
			}
			if got := wayBackOf(test.scene.answer(t)); !slices.Equal(got, test.want) {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestTheWayBackHasEditsOnlyForKnownValues(t *testing.T) {
	annotated := []revision{firstRelease(well), {age: time.Hour, image: "2", annotations: "agent: java", pods: []replicaState{looping}}}
	for name, test := range map[string]struct {
		scene rolloutScene
		want  int
	}{
		"an image":                   {rolloutScene{revisions: stalled()}, 1},
		"an image of a release":      {rolloutScene{revisions: stalled(), metadata: ofRelease}, 1},
		"an image and an annotation": {rolloutScene{revisions: annotated}, 0},
	} {
		edits := test.scene.answer(t).Fix.Edits
		if len(edits) != test.want || (test.want > 0 && !strings.Contains(string(edits[0].Patch), "r.example/web:1")) {
			t.Errorf("%s: got the edits %+v, want %d that restore the image", name, edits, test.want)
		}
	}
}

func TestRaiseYieldsByTheStatusIfOlderPodsWereNotRead(t *testing.T) {
	answer := rolloutScene{revisions: stalled(), onlyLatest: true}.answer(t)
	if appliedRow(answer) != "" || answer.Action != report.ActionNext || len(answer.Fix.Edits) > 0 {
		t.Errorf("got the row %q and %s with %q; want only a next step", appliedRow(answer), answer.Action, answer.Fix.Command)
	}
}

func TestRestoredCuts(t *testing.T) {
	const limit = "'f:resources': {'f:limits': {'f:memory': {}}}"
	cut := func(oldCPU, cpu, image string) []revision {
		return []revision{{age: 9 * day, cpu: oldCPU, pods: []replicaState{well}}, {age: time.Hour, image: image, memory: "64Mi", cpu: cpu, pods: []replicaState{looping}}}
	}
	for name, test := range map[string]struct {
		scene             rolloutScene
		cpu               string
		warns, hasWayBack bool
	}{
		"both limits":     {scene: rolloutScene{revisions: cut("1", "20m", "")}, cpu: "1"},
		"a new CPU limit": {scene: rolloutScene{revisions: cut("", "20m", "")}, cpu: "<none>"},
		"more CPU":        {scene: rolloutScene{revisions: cut("1", "2", "")}},
		"with an image":   {scene: rolloutScene{revisions: cut("1", "1", "2")}, hasWayBack: true},
		"by a controller": {scene: rolloutScene{revisions: cut("1", "1", ""), metadata: writtenBy("rightsizer", limit)}, warns: true},
		"by kubectl":      {scene: rolloutScene{revisions: cut("1", "1", ""), metadata: writtenBy("kubectl-set", limit)}},
	} {
		t.Run(name, func(t *testing.T) {
			answer := test.scene.answer(t)
			got := map[string]string{}
			for _, c := range answer.Fix.Changes {
				got[c.Field] = c.New
			}
			if got["limits.memory"] != "256Mi" || got["limits.cpu"] != test.cpu || strings.Contains(answer.Fix.Command, "rollout undo") {
				t.Errorf("got %v by %q, want 256Mi and limits.cpu %q", got, answer.Fix.Command, test.cpu)
			}
			if warns := answer.Fix.Cautions.Has(report.CautionPrecondition); warns != test.warns {
				t.Errorf("the warning is %q, want one about a controller: %t", answer.Fix.Cautions.String(), test.warns)
			}
			if hasWayBack := len(answer.Fix.Instead) > 0; hasWayBack != test.hasWayBack {
				t.Errorf("the alternatives are %q, want the way back: %t", answer.Fix.Instead, test.hasWayBack)
			}
		})
	}
}

func TestVerifyGoesBackAfterAFailedRaise(t *testing.T) {
	raise := func(pods ...replicaState) revision {
		return revision{age: 2 * time.Minute, image: "2", memory: "1Gi", pods: pods}
	}
	running := rolloutScene{revisions: []revision{firstRelease(well, well), secondRelease(), raise(looping)}}
	starting := rolloutScene{revisions: []revision{firstRelease(well, well), secondRelease(), raise(well)}}
	replaced := rolloutScene{revisions: []revision{firstRelease(), secondRelease(), raise(looping, looping)}}
	for name, test := range map[string]struct {
		first, last rolloutScene
		want        []string
	}{
		"the old pods run":         {running, running, []string{undoToFirst}},
		"the watch saw them well":  {starting, replaced, []string{undoToFirst}},
		"nothing is known of them": {replaced, replaced, []string{undoToFirst}},
	} {
		t.Run(name, func(t *testing.T) {
			options := diagnose.WatchOptions{Of: workload.Ref{Kind: workload.Deployment, Namespace: "shop", Name: "web"}, RolloutTimeout: time.Minute}
			watch := diagnose.NewWatch(options)
			if err := watch.Observe(test.first.snapshot(t)); err != nil {
				t.Fatal(err)
			}
			last, err := watch.AddTo(test.last.snapshot(t), false)
			if err != nil {
				t.Fatal(err)
			}
			r, err := diagnose.Watched(last, options)
			if err != nil {
				t.Fatal(err)
			}
			if got := wayBackOf(r.Answer); r.Answer.State != report.StateFailing || !slices.Equal(got, test.want) {
				t.Errorf("got %s with the rollback %q, want %q", r.Answer.State, got, test.want)
			}
		})
	}
}
