package changed

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

var testTime = time.Date(2027, 1, 10, 12, 0, 0, 0, time.UTC)

const (
	day = 24 * time.Hour
	// killedRun is the length of each failing run.
	killedRun = time.Minute
)

// testRevision is a ReplicaSet of the Deployment web. The last one has the killed pod.
type testRevision struct {
	age time.Duration
	// image and limit have defaults. annotations and env are JSON without the brackets.
	image, limit, annotations, env string
	// well and unread count its pods that work, and restarts those of the killed pod.
	well, unread, restarts int
}

func ago(age time.Duration) string { return testTime.Add(-age).Format(time.RFC3339) }

func (r testRevision) template() string {
	return fmt.Sprintf(`{"metadata": {"annotations": {%s}}, "spec": {%s}}`, r.annotations, r.containers())
}

func (r testRevision) containers() string {
	return fmt.Sprintf(`"containers": [{"name": "app", "image": "web:%s", "env": [%s], "resources": {"limits": {"memory": %q}},
		"envFrom": [{"configMapRef": {"name": "web-routes"}}, {"secretRef": {"name": "db"}}]}]`, cmp.Or(r.image, "1"), r.env, cmp.Or(r.limit, "64Mi"))
}

func (r testRevision) pod(number, index int, ready, status string) string {
	return fmt.Sprintf(`{"metadata": {"namespace": "shop", "name": "web-%d-%d", "creationTimestamp": %q, "labels": {"pod-template-hash": "%[1]d"},
		"ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-%[1]d", "uid": "%[1]d", "controller": true}]}, "spec": {%[4]s},
		"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": %q}], "containerStatuses": [{"name": "app", %s}]}}`,
		number, index, ago(r.age), r.containers(), ready, status)
}

// killedPodOf returns the killed pod of a Deployment with these revisions, in the order of their numbers.
func killedPodOf(t *testing.T, revisions []testRevision) *facts.Pod {
	t.Helper()
	last := revisions[len(revisions)-1]
	lists := map[string][]string{
		"deployments": {`{"metadata": {"namespace": "shop", "name": "web", "uid": "web"}, "spec": {"template": ` + last.template() + `}}`},
		"pods": {last.pod(len(revisions), 0, "False", fmt.Sprintf(`"restartCount": %d, "state": {"waiting": {"reason": "CrashLoopBackOff"}},
			"lastState": {"terminated": {"reason": "OOMKilled", "exitCode": 137, "startedAt": %q, "finishedAt": %q}}`, cmp.Or(last.restarts, 4), ago(killedRun), ago(0)))},
	}
	for i, r := range revisions {
		lists["replicasets"] = append(lists["replicasets"], fmt.Sprintf(`{"metadata": {"namespace": "shop", "name": "web-%d", "uid": "%[1]d", "creationTimestamp": %q,
			"annotations": {"deployment.kubernetes.io/revision": "%[1]d"},
			"ownerReferences": [{"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": "web", "controller": true}]},
			"spec": {"template": %[3]s}, "status": {"replicas": %d}}`, i+1, ago(r.age), r.template(), r.well+r.unread))
		for j := range r.well {
			lists["pods"] = append(lists["pods"], r.pod(i+1, j+1, "True", fmt.Sprintf(`"state": {"running": {"startedAt": %q}}`, ago(r.age))))
		}
	}
	builder := snapshot.NewBuilder()
	for resource, items := range lists {
		list := []byte(`{"items": [` + strings.Join(items, ",") + `]}`)
		if err := builder.Add("cluster/"+resource+".json", list); err != nil || !json.Valid(list) {
			t.Fatalf("%v: %s", err, list)
		}
	}
	s, err := builder.Build(snapshot.Manifest{CapturedAt: testTime})
	if err != nil {
		t.Fatal(err)
	}
	return facts.NewPod(facts.NewNode(s, "node", testTime), facts.FindNamed(s.Pods, "shop", fmt.Sprintf("web-%d-0", len(revisions))))
}

var testKill = Failure{Container: "app", Resource: corev1.ResourceMemory, InStatus: true, Run: killedRun, In: func(pod *corev1.Pod) (facts.Answer, time.Time) {
	if end := pod.Status.ContainerStatuses[0].LastTerminationState.Terminated; end != nil {
		return facts.Yes, end.FinishedAt.Time
	}
	return facts.No, time.Time{}
}}

// summarize lists the fields, objects and flags of a change.
func summarize(c Change) string {
	var words []string
	for _, d := range c.Fields {
		words = append(words, d.Field)
	}
	for _, config := range c.Configs {
		words = append(words, config.Kind+"/"+strings.Join(config.Names, "+"))
	}
	var flags []string
	for flag, isSet := range map[string]bool{"began": c.Began, "partial": c.Older.Partial, "raised": c.RaiseFailed, "reversible": c.Reversible, "rollback": c.IsRollback} {
		if isSet {
			flags = append(flags, flag)
		}
	}
	slices.Sort(flags)
	return strings.Join(append(words, flags...), ", ")
}

func TestBefore(t *testing.T) {
	const soon = 10 * time.Minute
	gone := testRevision{age: 9 * day}
	serving := testRevision{age: 9 * day, well: 2}
	for name, test := range map[string]struct {
		revisions []testRevision
		want      string
	}{
		"no old pod is left":          {[]testRevision{gone, {age: soon, image: "2"}}, "image, began, reversible"},
		"the pod first ran for hours": {[]testRevision{gone, {age: 10 * time.Hour, image: "2"}}, "image"},
		"kills fill two days":         {[]testRevision{gone, {age: 2 * day, image: "2", restarts: 470}}, "image, began, reversible"},
		"kills fill one of five days": {[]testRevision{gone, {age: 5 * day, image: "2", restarts: 240}}, ""},
		"two raises failed": {[]testRevision{gone, {age: 3 * soon, image: "2"}, {age: 2 * soon, image: "2", limit: "512Mi"}, {age: soon, image: "2", limit: "2Gi"}},
			"image, began, raised, reversible"},
		"only a raise":                {[]testRevision{gone, {age: soon, limit: "512Mi"}}, ""},
		"a raise long after a change": {[]testRevision{gone, {age: 5 * day, image: "2"}, {age: soon, image: "2", limit: "512Mi"}}, ""},
		"kills fill the time since a late raise": {[]testRevision{gone, {age: 4 * day, image: "2"}, {age: 2*day + soon, image: "2", limit: "512Mi", restarts: 470}},
			"image, began, raised, reversible"},
		"a late raise hides more than they fill": {[]testRevision{gone, {age: 5 * day, image: "2"}, {age: 2 * day, image: "2", limit: "512Mi", restarts: 470}}, ""},
		"a change soon after a raise":            {[]testRevision{gone, {age: 2 * soon, limit: "512Mi"}, {age: soon, image: "2", limit: "512Mi"}}, "image"},
		"a cut that a raise took back":           {[]testRevision{gone, {age: 2 * soon, limit: "32Mi"}, {age: soon, limit: "128Mi"}}, ""},
		"an undo":                                {[]testRevision{{age: soon, image: "2"}, {age: 2 * soon}}, "image, rollback"},
		"an earlier image is set again": {[]testRevision{gone, {age: 2 * soon, image: "2"}, {age: soon, annotations: `"rollme": "a"`}},
			"image, rollback"},
		"an undo of a raise that replaced no pod": {[]testRevision{{age: soon, limit: "512Mi"}, serving}, ""},
		"one old pod was not read":                {[]testRevision{{age: 9 * day, well: 1, unread: 1}, {age: soon, image: "2"}}, "image, partial"},
		"a restart":                               {[]testRevision{serving, {age: soon, annotations: `"kubectl.kubernetes.io/restartedAt": "now"`}}, ""},
		"another annotation":                      {[]testRevision{serving, {age: soon, annotations: `"example.com/agent": "on"`}}, "annotation example.com/agent, reversible"},
		"a new checksum":                          {[]testRevision{serving, {age: soon, annotations: `"checksum/config": "a"`}}, "annotation checksum/config, reversible"},
		"the checksum of a Secret": {[]testRevision{{age: day, well: 1, annotations: `"checksum/secret": "a"`}, {age: soon, annotations: `"checksum/secret": "b"`}},
			"annotation checksum/secret, Secret/db, reversible"},
		"the variable of Reloader": {[]testRevision{serving, {age: soon, env: `{"name": "STAKATER_WEB_ROUTES_CONFIGMAP"}`}},
			"env STAKATER_WEB_ROUTES_CONFIGMAP, ConfigMap/web-routes, reversible"},
		"an undo that left the ConfigMap": {[]testRevision{{age: soon, annotations: `"checksum/config": "b"`}, {age: day, well: 1, annotations: `"checksum/config": "a"`}},
			"annotation checksum/config, ConfigMap/web-routes, rollback"},
	} {
		c, found := Before(killedPodOf(t, test.revisions), testKill)
		if got := summarize(c); got != test.want || found != (test.want != "") {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestEarlierSize(t *testing.T) {
	for name, test := range map[string]struct {
		revisions             []testRevision
		found, failed, isSame bool
	}{
		"a cut":                       {revisions: []testRevision{{age: day, limit: "512Mi"}, {age: time.Hour}}, found: true, isSame: true},
		"a cut with a new image":      {revisions: []testRevision{{age: day, limit: "512Mi"}, {age: time.Hour, image: "2"}}, found: true},
		"an old cut":                  {revisions: []testRevision{{age: 9 * day, limit: "512Mi"}, {age: 2 * day}}},
		"an old cut, and kills since": {revisions: []testRevision{{age: 9 * day, limit: "512Mi"}, {age: 2 * day, restarts: 470}}, found: true, isSame: true},
		"a return from a raise":       {revisions: []testRevision{{age: time.Minute, limit: "512Mi"}, {age: time.Hour, well: 1}}, found: true, failed: true, isSame: true},
	} {
		earlier, found := EarlierSize(killedPodOf(t, test.revisions), "app", corev1.ResourceMemory)
		if found != test.found || earlier.Failed != test.failed || earlier.SameProgram != test.isSame {
			t.Errorf("%s: got %+v, %t", name, earlier, found)
		}
	}
}
