// Package removalstest builds snapshots of removals from a few lines, for tests.
package removalstest

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// Start is second 0 of a scene, and Now is when its snapshot is taken.
var (
	Start = time.Date(2026, 12, 22, 11, 0, 0, 0, time.UTC)
	Now   = Start.Add(time.Hour)
)

var apiVersions = map[string]string{
	"Pod": "v1", "Node": "v1", "Job": "batch/v1", "CronJob": "batch/v1", "ScaledJob": "keda.sh/v1alpha1", "PodDisruptionBudget": "policy/v1",
	"HorizontalPodAutoscaler": "autoscaling/v2", "VerticalPodAutoscaler": "autoscaling.k8s.io/v1", "NodePool": "karpenter.sh/v1",
	"Deployment": "apps/v1", "ReplicaSet": "apps/v1", "StatefulSet": "apps/v1", "DaemonSet": "apps/v1", "ControllerRevision": "apps/v1",
}

var (
	secondInObject = lazyregexp.New(`@-?\d+`)
	ownerInObject  = lazyregexp.New(`owner: (\w+)/([\w-]+)`)
)

// Snapshot builds a scene in the namespace shop. A line is one of these:
//
//	SECOND[-LAST[xCOUNT]] KIND/NAME[/UID] COMPONENT[@HOST] REASON MESSAGE   an event; REASON may be ACTION:REASON
//	KIND/NAME {YAML}                                                        an object, whose UID is its name
//	KIND                                                                    an empty list
//
// In an object, @SECOND is a time, and "owner: KIND/NAME" in its metadata a controller.
func Snapshot(t *testing.T, lines ...string) *snapshot.Snapshot {
	t.Helper()
	lists := map[string][]any{"events": {}, "pods": {}}
	for i, line := range lines {
		if line[0] >= '0' && line[0] <= '9' {
			lists["events"] = append(lists["events"], parseEvent(t, fmt.Sprint("e", i), line))
			continue
		}
		subject, body, _ := strings.Cut(line, " ")
		kind, name, _ := strings.Cut(subject, "/")
		resource := objectref.Object{APIVersion: apiVersions[kind], Kind: kind}.Resource()
		if lists[resource] == nil {
			lists[resource] = []any{}
		}
		if name != "" {
			lists[resource] = append(lists[resource], parseObject(t, kind, name, body))
		}
	}
	b := snapshot.NewBuilder()
	for resource, items := range lists {
		data, _ := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": items}) // cannot fail
		if err := b.Add("cluster/"+resource+".json", data); err != nil {
			t.Fatal(err)
		}
	}
	s, err := b.Build(snapshot.Manifest{CapturedAt: Now})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func timeAt(t *testing.T, second string) time.Time {
	t.Helper()
	n, err := strconv.Atoi(second)
	if err != nil {
		t.Fatal(err)
	}
	return Start.Add(time.Duration(n) * time.Second)
}

func parseEvent(t *testing.T, name, line string) corev1.Event {
	t.Helper()
	words := strings.SplitN(line, " ", 5)
	span, countText, isCounted := strings.Cut(words[0], "x")
	seconds := strings.Split(span, "-")
	count := len(seconds)
	if isCounted {
		count, _ = strconv.Atoi(countText)
	}
	object := append(strings.Split(words[1], "/"), "")
	component, host, _ := strings.Cut(words[2], "@")
	e := corev1.Event{Namespace: "shop", Name: name,
		FirstTimestamp: metav1.NewTime(timeAt(t, seconds[0])), LastTimestamp: metav1.NewTime(timeAt(t, seconds[len(seconds)-1])), Count: int32(count),
		InvolvedObject: corev1.ObjectReference{Kind: object[0], Namespace: "shop", Name: object[1], UID: types.UID(object[2])},
		Source:         corev1.EventSource{Component: component, Host: host}, Reason: words[3], Message: words[4]}
	if action, reason, hasAction := strings.Cut(e.Reason, ":"); hasAction {
		e.Action = action
		e.Reason = reason
	}
	return e
}

func parseObject(t *testing.T, kind, name, body string) map[string]any {
	t.Helper()
	body = secondInObject().ReplaceAllStringFunc(body, func(second string) string { return strconv.Quote(timeAt(t, second[1:]).Format(time.RFC3339)) })
	body = ownerInObject().ReplaceAllStringFunc(body, func(text string) string {
		owner := ownerInObject().FindStringSubmatch(text)
		return fmt.Sprintf("ownerReferences: [{apiVersion: %s, kind: %s, name: %s, uid: %[3]s, controller: true}]", apiVersions[owner[1]], owner[1], owner[2])
	})
	object := map[string]any{}
	if err := yaml.Unmarshal([]byte(body), &object); err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	metadata, _ := object["metadata"].(map[string]any)
	if metadata == nil {
		metadata = map[string]any{}
	}
	metadata["name"] = name
	metadata["uid"] = name
	if kind != "Node" && kind != "NodePool" {
		metadata["namespace"] = "shop"
	}
	object["metadata"] = metadata
	object["kind"] = kind
	object["apiVersion"] = apiVersions[kind]
	return object
}
