package verifytest

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

type object = map[string]any

var epoch = time.Date(2026, 7, 14, 9, 0, 0, 0, time.UTC)

func stamp(d time.Duration) string { return epoch.Add(d).Format(time.RFC3339) }

var database = workload.Custom("Database")

// meta has the name as UID. The owner's kind is "" for none.
func meta(name string, created time.Duration, owner workload.Kind, ownerName string) object {
	obj := object{"namespace": "shop", "name": name, "uid": name, "generation": 1, "creationTimestamp": stamp(created)}
	if version := owner.APIVersion(); owner.Kind != "" {
		if owner.IsCustom() {
			version = "example.com/v1"
		}
		obj["ownerReferences"] = []object{{"apiVersion": version, "kind": owner.Kind, "name": ownerName, "uid": ownerName, "controller": true}}
	}
	return obj
}

func (c *cluster) spec(i int) object {
	t := c.templates[i]
	policy := "Always"
	if c.is(workload.Job) || c.is(workload.CronJob) {
		policy = "Never"
	}
	var env []object
	if t.javaOptions != "" {
		env = []object{{"name": "JAVA_TOOL_OPTIONS", "value": t.javaOptions}}
	}
	return object{"restartPolicy": policy, "containers": []object{{"name": "app", "image": t.image, "env": env,
		"resources": object{"requests": object{"memory": fmt.Sprint(t.request, "Mi")}, "limits": object{"memory": fmt.Sprint(t.limit, "Mi")}}}}}
}

func (c *cluster) podTemplate(i int) object { return object{"spec": c.spec(i)} }

func condition(kind string, holds bool, reason string) object {
	return object{"type": kind, "status": map[bool]string{true: "True", false: "False"}[holds], "reason": reason}
}

func terminated(e *exit) object {
	reason := map[int32]string{0: "Completed", 1: "Error", 2: "Error", 137: "OOMKilled"}[e.code]
	return object{"terminated": object{"reason": reason, "exitCode": e.code, "startedAt": stamp(e.started), "finishedAt": stamp(e.at)}}
}

func (c *cluster) podObject(p *pod) object {
	owner := c.kind
	ownerName := "web"
	labels := object{}
	switch {
	case p.job != nil:
		owner = workload.Job
		ownerName = p.job.name
	case c.is(workload.Pod):
		owner = workload.Kind{}
	case c.is(workload.Deployment):
		owner = workload.ReplicaSet
		ownerName = "web-" + hash(p.template)
		labels["pod-template-hash"] = hash(p.template)
	case c.is(workload.StatefulSet):
		labels["controller-revision-hash"] = "web-" + hash(p.template)
	case c.is(workload.DaemonSet):
		labels["controller-revision-hash"] = hash(p.template)
		labels["pod-template-generation"] = fmt.Sprint(p.template + 1)
	}
	obj := meta(p.name, p.created, owner, ownerName)
	spec := c.spec(p.template)
	obj["uid"] = fmt.Sprint("pod-", p.id)
	obj["labels"] = labels
	if p.resized {
		obj["generation"] = 2
		written := object{`k:{"name":"app"}`: object{"f:resources": object{"f:limits": object{"f:memory": object{}}}}}
		obj["managedFields"] = []object{{"subresource": "resize", "time": stamp(p.resizedAt), "fieldsV1": object{"f:spec": object{"f:containers": written}}}}
	}
	if p.waiting == "Unschedulable" {
		return object{"metadata": obj, "spec": spec, "status": object{"phase": "Pending", "conditions": []object{condition("PodScheduled", false, p.waiting)}}}
	}
	spec["nodeName"] = "n1"
	phase := "Running"
	container := object{"name": "app", "ready": c.ready(p), "restartCount": p.restarts, "state": object{"running": object{"startedAt": stamp(p.started)}}}
	switch {
	case p.over:
		phase = map[bool]string{true: "Succeeded", false: "Failed"}[p.last.code == 0]
		container["state"] = terminated(p.last)
	case p.waiting != "":
		phase = "Pending"
		container["state"] = object{"waiting": object{"reason": p.waiting}}
	case !c.running(p):
		container["state"] = object{"waiting": object{"reason": "CrashLoopBackOff"}}
	}
	if p.last != nil && !p.over {
		container["lastState"] = terminated(p.last)
	}
	return object{"metadata": obj, "spec": spec, "status": object{"phase": phase, "conditions": []object{condition("Ready", c.ready(p), "")}, "containerStatuses": []object{container}}}
}

func (c *cluster) jobObject(j *job) object {
	status := object{"active": 1, "ready": map[bool]int{true: 1}[c.ready(j.pod)]}
	if j.pod.over && j.pod.last.code == 0 {
		status = object{"succeeded": 1, "conditions": []object{condition("Complete", true, "")}}
	} else if j.pod.over {
		status = object{"failed": 1, "conditions": []object{condition("Failed", true, "BackoffLimitExceeded")}}
	}
	var owner workload.Kind
	if c.is(workload.CronJob) {
		owner = c.kind
	}
	return object{"metadata": meta(j.name, j.created, owner, "web"), "spec": object{"template": c.podTemplate(j.template)}, "status": status}
}

// addWorkload adds the subject and its revisions, with the status that its controller would write.
func (c *cluster) addWorkload(lists map[string][]object) {
	updated, old := c.split()
	ready := 0
	for _, p := range c.pods {
		ready += map[bool]int{true: 1}[c.ready(p)]
	}
	obj := meta("web", -never, workload.Kind{}, "")
	obj["generation"] = c.latest + 1
	obj["annotations"] = object{"deprecated.daemonset.template.generation": fmt.Sprint(c.latest + 1)}
	spec := object{"replicas": c.replicas, "template": c.podTemplate(c.latest)}
	status := object{"observedGeneration": c.latest + 1, "replicas": len(c.pods), "updatedReplicas": len(updated), "availableReplicas": ready, "readyReplicas": ready}
	switch {
	case c.is(workload.Job), c.is(workload.Pod), c.kind.IsCustom():
		return
	case c.is(workload.CronJob):
		spec = object{"schedule": "*/3 * * * *", "jobTemplate": object{"spec": object{"template": c.podTemplate(c.latest)}}}
		status = nil
	case c.is(workload.Deployment):
		if len(old) > 0 && c.now-c.progressed > 10*time.Minute {
			status["conditions"] = []object{condition("Progressing", false, "ProgressDeadlineExceeded")}
		}
	case c.is(workload.StatefulSet):
		status["updateRevision"] = "web-" + hash(c.latest)
	case c.is(workload.DaemonSet):
		status = object{"observedGeneration": c.latest + 1, "desiredNumberScheduled": c.replicas, "currentNumberScheduled": len(c.pods), "updatedNumberScheduled": len(updated), "numberAvailable": ready}
	}
	lists[c.kind.Resource] = []object{{"metadata": obj, "spec": spec, "status": status}}
	for i, t := range c.templates[:c.latest+1] {
		metadata := meta("web-"+hash(i), t.applied, c.kind, "web")
		if c.is(workload.Deployment) {
			metadata["annotations"] = object{"deployment.kubernetes.io/revision": fmt.Sprint(i + 1)}
			lists["replicasets"] = append(lists["replicasets"], object{"metadata": metadata, "spec": object{"template": c.podTemplate(i)}})
		} else if c.is(workload.StatefulSet) || c.is(workload.DaemonSet) {
			lists["controllerrevisions"] = append(lists["controllerrevisions"], object{"metadata": metadata, "revision": i + 1, "data": object{"spec": object{"template": c.podTemplate(i)}}})
		}
	}
}

// restartedAndGone are the deleted pods whose Started event counts a restart and has not expired.
func (c *cluster) restartedAndGone() []*pod {
	var out []*pod
	for _, p := range c.gone {
		if p.restarts > 0 && c.now-p.started < time.Hour {
			out = append(out, p)
		}
	}
	return out
}

// snapshot is what verify reads with the view role.
func (c *cluster) snapshot(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	b := snapshot.NewBuilder()
	add := func(path string, data []byte) {
		if err := b.Add(path, data); err != nil {
			t.Fatal(err)
		}
	}
	lists := map[string][]object{"pods": {}, "jobs": {}, "events": {}}
	c.addWorkload(lists)
	for _, j := range c.jobs {
		lists["jobs"] = append(lists["jobs"], c.jobObject(j))
	}
	for _, p := range c.pods {
		lists["pods"] = append(lists["pods"], c.podObject(p))
		if !c.running(p) {
			continue
		}
		usage := []object{{"name": "app", "usage": object{"cpu": "100m", "memory": "50Mi"}}}
		lists["pods.metrics.k8s.io"] = append(lists["pods.metrics.k8s.io"], object{"metadata": object{"namespace": "shop", "name": p.name}, "containers": usage})
		if c.log != nil {
			add(program.LogFile("shop", p.name, "app", false), program.ScanLog([]byte(c.log(c.now))).JSON())
		}
	}
	for _, p := range c.pods {
		if text := c.templates[p.template].lastLog; text != "" && p.last != nil {
			for _, previous := range []bool{false, true} {
				add(program.LogFile("shop", p.name, "app", previous), program.ScanLog([]byte(stamp(p.last.at)+" "+text+"\n")).JSON())
			}
		}
	}
	for _, p := range c.restartedAndGone() {
		lists["events"] = append(lists["events"], object{"metadata": meta(fmt.Sprint("started-", p.id), p.firstStart, workload.Kind{}, ""),
			"reason": "Started", "count": p.restarts + 1, "firstTimestamp": stamp(p.firstStart), "lastTimestamp": stamp(p.started),
			"involvedObject": object{"kind": "Pod", "namespace": "shop", "name": p.name, "uid": fmt.Sprint("pod-", p.id), "fieldPath": "spec.containers{app}"}})
	}
	for _, at := range slices.Sorted(maps.Keys(c.events)) {
		if at <= c.now {
			lists["events"] = append(lists["events"], c.events[at])
		}
	}
	for resource, items := range lists {
		data, err := json.Marshal(object{"kind": "List", "items": items})
		if err != nil {
			t.Fatal(err)
		}
		add("cluster/"+resource+".json", data)
	}
	s, err := b.Build(snapshot.Manifest{CapturedAt: epoch.Add(c.now)})
	if err != nil {
		t.Fatal(err)
	}
	return s
}
