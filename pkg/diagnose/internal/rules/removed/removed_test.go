package removed_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals/removalstest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	podSpec = "{containers: [{name: app, image: app:1}]}"
	node    = "Node/n2 {metadata: {labels: {karpenter.sh/nodepool: general}}}"
	noPDBs  = "PodDisruptionBudget"
	noHPAs  = "HorizontalPodAutoscaler"

	byKarpenter   = "karpenter Evicted Evicted pod: Underutilized"
	byAutoscaler  = "cluster-autoscaler ScaleDown deleting pod for node scale down"
	byDescheduler = "descheduler Descheduled:LowNodeUtilization pod eviction from n1 node by sigs.k8s.io/descheduler"
	byVPA         = "vpa-updater EvictedByVPA Pod was evicted by VPA Updater to apply resource recommendation."
	byScheduler   = "default-scheduler Preempted Preempted by a pod on node n1"
)

// deployment is web with its ReplicaSet and one running pod. more are further fields of its spec.
func deployment(replicas int, more string) []string {
	template := "selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: " + podSpec + "}"
	return []string{node, noPDBs, noHPAs,
		fmt.Sprintf("Deployment/web {spec: {replicas: %d, %s %s}, status: {observedGeneration: 1, readyReplicas: %[1]d}}", replicas, more, template),
		"ReplicaSet/web-5d8f {metadata: {creationTimestamp: @-9999, owner: Deployment/web}, spec: {" + template + "}}",
		current("web-5d8f-zzzzz", "ReplicaSet/web-5d8f", "app: web, pod-template-hash: 5d8f"),
	}
}

// current is a pod that has run since the last removal of any scene.
func current(name, owner, labels string) string {
	return fmt.Sprintf("Pod/%s {metadata: {creationTimestamp: @3000, labels: {%s}, owner: %s}, spec: {nodeName: n2, containers: [{name: app}]}, status: {phase: Running}}", name, labels, owner)
}

// removal is the life of a pod, up to the event with which an actor removes it.
func removal(pod string, born, at int, event string) []string {
	object := " Pod/" + pod + "/" + pod + " "
	return []string{
		fmt.Sprint(born, object, "- Scheduled Successfully assigned shop/", pod, " to n1"),
		fmt.Sprint(at, object, event),
		fmt.Sprint(at, object, "kubelet@n1 Killing Stopping container app"),
	}
}

func once(event string) []string { return removal("web-5d8f-bbbbb", 10, 100, event) }

// loop removes a pod and two replacements.
func loop(event string) []string {
	return slices.Concat(once(event), removal("web-5d8f-ccccc", 101, 200, event), removal("web-5d8f-ddddd", 201, 300, event))
}

func job(name, metadata string) string {
	return fmt.Sprintf("Job/%s {metadata: {%s}, spec: {template: {spec: %s}}, status: {failed: 1}}", name, metadata, podSpec)
}

// spell returns the severity, action and edits of the leading fix.
func spell(r report.Report) string {
	lead := r.Findings[r.LeadIndex()]
	parts := []string{string(lead.Severity), string(r.Answer.Action)}
	for _, edit := range lead.Remedies[0].Edits {
		patch := strings.NewReplacer(`"`, "", "{", "", "}", "").Replace(string(edit.Patch))
		if edit.Kind == "PodDisruptionBudget" {
			patch = "new"
		}
		parts = append(parts, edit.Kind, patch)
	}
	return strings.Join(parts, " ")
}

// The answers about the old pod and about its replacement have the same fix.
func TestTheFixFitsTheWork(t *testing.T) {
	const (
		doNotDisrupt = "metadata:annotations:karpenter.sh/do-not-disrupt:true"
		notSafe      = "metadata:annotations:cluster-autoscaler.kubernetes.io/safe-to-evict:false"
	)
	scaledJob := func(more string) []string {
		return slices.Concat(removal("runner-bbbbb-ccccc", 10, 100, byKarpenter), []string{job("runner-bbbbb", "owner: ScaledJob/runner"),
			"ScaledJob/runner {spec: {" + more + "jobTargetRef: {template: {spec: " + podSpec + "}}}}", current("runner-ddddd-zzzzz", "Job/runner-ddddd", "scaledjob.keda.sh/name: runner")})
	}
	cronJob := []string{job("report-29976128", "owner: CronJob/report"), job("report-29976129", "owner: CronJob/report"),
		"CronJob/report {spec: {jobTemplate: {spec: {template: {spec: " + podSpec + "}}}}}", current("report-29976129-zzzzz", "Job/report-29976129", "")}
	vpa := "VerticalPodAutoscaler/web {spec: {targetRef: {kind: Deployment, name: web}, updatePolicy: {updateMode: Recreate}}}"
	updated := slices.Concat(deployment(2, ""), []string{vpa})
	updated[len(updated)-2] = strings.Replace(updated[len(updated)-2], "labels:", "annotations: {vpaUpdates: x}, labels:", 1)
	for name, c := range map[string]struct {
		scene []string
		want  string
		// says is in the fix or the cause.
		says string
	}{
		"one of three replicas": {slices.Concat(deployment(3, ""), once(byKarpenter)), "info OK", ""},
		"the only replica":      {slices.Concat(deployment(1, ""), once(byKarpenter)), "info Fix Deployment spec:replicas:2 PodDisruptionBudget new", ""},
		"one that must run alone": {slices.Concat(deployment(1, "strategy: {type: Recreate},"), once(byKarpenter)),
			"info Fix Deployment spec:template:" + doNotDisrupt, ""},
		"one without a surge":  {slices.Concat(deployment(1, "strategy: {rollingUpdate: {maxSurge: 0}},"), once(byKarpenter)), "info Fix", "second replica"},
		"all replicas at once": {slices.Concat(deployment(2, ""), once(byKarpenter), removal("web-5d8f-ccccc", 10, 101, byKarpenter)), "info Fix PodDisruptionBudget new", ""},
		"a preemption":         {slices.Concat(deployment(3, ""), once(byScheduler)), "info Fix", "priorityClassName"},

		"a CronJob's run":   {slices.Concat(cronJob, removal("report-29976128-bbbbb", 10, 100, byAutoscaler)), "info Fix CronJob spec:jobTemplate:spec:template:" + notSafe, ""},
		"a ScaledJob's run": {scaledJob(""), "info Fix ScaledJob spec:jobTargetRef:template:" + doNotDisrupt + ",rollout:strategy:gradual", ""},
		"a gradual one":     {scaledJob("rollout: {strategy: gradual}, "), "info Fix ScaledJob spec:jobTargetRef:template:" + doNotDisrupt, ""},
		"a Job that runs again": {slices.Concat([]string{job("import", ""), current("import-zzzzz", "Job/import", "")}, removal("import-bbbbb", 10, 100, byKarpenter)),
			"info Fix Pod " + doNotDisrupt, "spec.template"},
		"an annotation on the Job": {slices.Concat([]string{job("import", `annotations: {karpenter.sh/do-not-disrupt: "true"}`), current("import-zzzzz", "Job/import", "")},
			removal("import-bbbbb", 10, 100, byKarpenter)), "info Fix Pod " + doNotDisrupt, "metadata.annotations of Job import"},

		"each replica once":         {slices.Concat(deployment(9, ""), once(byAutoscaler), removal("web-5d8f-ccccc", 10, 200, byAutoscaler), removal("web-5d8f-ddddd", 10, 300, byAutoscaler)), "info OK", ""},
		"the autoscaler's loop":     {slices.Concat(deployment(9, ""), loop(byAutoscaler)), "warning Fix Deployment spec:template:" + notSafe, ""},
		"the descheduler's loop":    {slices.Concat(deployment(2, ""), loop(byDescheduler)), "warning Fix", "policy"},
		"a VPA's loop":              {slices.Concat(updated, loop(byVPA)), "warning Fix VerticalPodAutoscaler spec:updatePolicy:updateMode:Initial", ""},
		"a VPA without its webhook": {slices.Concat(deployment(2, ""), []string{vpa}, loop(byVPA)), "warning Fix", "admission"},
	} {
		t.Run(name, func(t *testing.T) {
			s := removalstest.Snapshot(t, c.scene...)
			pods, _ := s.Pods()
			ofWorkload, err := diagnose.Pod(s, "shop", pods[0].Name, diagnose.Options{})
			if err != nil || ofWorkload.Answer.Code != report.WorkloadEvicted {
				t.Fatalf("want an answer about the removal, got %+v, %v", ofWorkload.Answer, err)
			}
			if got := spell(ofWorkload); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			lead := ofWorkload.Findings[ofWorkload.LeadIndex()]
			if text := fmt.Sprint(lead.Remedies[0].Summary, lead.Figures); !strings.Contains(text, c.says) {
				t.Errorf("%q lacks %q", text, c.says)
			}
			ofPod, err := diagnose.Pod(s, "shop", lead.Removals[len(lead.Removals)-1].Subject.Name, diagnose.Options{})
			if err != nil {
				t.Fatal(err)
			}
			_, want, _ := strings.Cut(c.want, " ")
			if _, got, _ := strings.Cut(spell(ofPod), " "); got != want {
				t.Errorf("for the old pod, got %q, want %q", got, want)
			}
			scan, err := diagnose.Scan(s, diagnose.Scope{Pods: &workload.Selection{}}, diagnose.Options{})
			inScan := slices.ContainsFunc(scan.Findings, func(f report.Finding) bool { return f.Code == report.WorkloadEvicted })
			if repeats := lead.Severity == report.Warning; err != nil || inScan != repeats {
				t.Errorf("scan reports it: %t, want %t; %v", inScan, repeats, err)
			}
		})
	}
}

func TestPodsThatNoReplicaStandsFor(t *testing.T) {
	for name, c := range map[string]struct {
		pod   string
		scene []string
		want  string
	}{
		"a DaemonSet's pod": {"logs-bbbbb", append(removal("logs-bbbbb", 10, 100, byAutoscaler), "DaemonSet/logs {spec: {template: {spec: "+podSpec+"}}}"), "info OK"},
		"a bare pod":        {"debug", removal("debug", 10, 100, byAutoscaler), "warning Fix"},
		"a completed pod": {"import-bbbbb", []string{"10 Pod/import-bbbbb/u1 - Scheduled Successfully assigned shop/import-bbbbb to n1", "60 Job/import job-controller Completed Job completed"},
			"info OK"},
	} {
		r, err := diagnose.Pod(removalstest.Snapshot(t, c.scene...), "shop", c.pod, diagnose.Options{})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := spell(r); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		for _, remedy := range r.Findings[0].Remedies {
			if strings.Contains(remedy.Summary, "replicas") || strings.Contains(remedy.Summary, "pod template") {
				t.Errorf("%s has no replicas or template to edit, but gets %q", name, remedy.Summary)
			}
		}
	}
}

func TestOriginOfARollout(t *testing.T) {
	set := func(name string, revision, created int, annotations, image string) string {
		return fmt.Sprintf(`ReplicaSet/%s {metadata: {creationTimestamp: @%d, annotations: {deployment.kubernetes.io/revision: "%d"}, owner: Deployment/web}, `+
			`spec: {template: {metadata: {annotations: {%s}}, spec: {containers: [{name: app, image: %q}]}}}}`, name, created, revision, annotations, image)
	}
	for want, next := range map[string]string{
		"by argocd-controller: image 1 → 2": set("web-77c9", 2, 90, "checksum/config: a", "r.example/app:2"),
		"kubectl rollout restart":           set("web-77c9", 2, 90, "checksum/config: a, kubectl.kubernetes.io/restartedAt: now", "r.example/app:1"),
		"checksum/config":                   set("web-77c9", 2, 90, "checksum/config: b", "r.example/app:1"),
		"ConfigMap settings":                set("web-77c9", 2, 90, `checksum/config: a, reloader.stakater.com/last-reloaded-from: '{"type":"CONFIGMAP","name":"settings"}'`, "r.example/app:1"),
		"unread value":                      set("web-77c9", 2, 90, "checksum/config: a", "r.example/app:1"),
	} {
		s := removalstest.Snapshot(t, set("web-5d8f", 1, -999, "checksum/config: a", "r.example/app:1"), next, "100 ReplicaSet/web-5d8f - SuccessfulDelete Deleted pod: web-5d8f-bbbbb",
			`Deployment/web {metadata: {managedFields: [{manager: argocd-controller, fieldsV1: {"f:spec": {}}}]}, spec: {template: {spec: {containers: [{name: app, image: "r.example/app:2"}]}}}}`)
		r, err := diagnose.Pod(s, "shop", "web-5d8f-bbbbb", diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(r.Answer.Figures); !strings.Contains(got, want) {
			t.Errorf("%s lacks %q", got, want)
		}
	}
}

func TestNodeSaysWhatRemovedItsPods(t *testing.T) {
	const tainted = "Node/n1 {spec: {taints: [{key: maintenance, effect: NoExecute}]}}"
	for name, c := range map[string]struct {
		scene []string
		want  report.Reason
	}{
		"a taint":          {append(once("- TaintManagerEviction Marking for deletion Pod"), tainted), "Tainted"},
		"its events ended": {[]string{tainted}, "Tainted"},
		"a dedicated node": {[]string{tainted, strings.Replace(current("db-0", "StatefulSet/db", ""), "n2", "n1", 1)}, ""},
		"a drain that is over": {[]string{"Node/n1 {}", "90 Node/n1 kubelet@n1 NodeNotSchedulable cordoned", "200 Node/n1 kubelet@n1 NodeSchedulable uncordoned",
			"100 Pod/db-0/u1 kubelet@n1 Killing Stopping container db"}, "Drained"},
		"a rollout": {[]string{"Node/n1 {}", "100 Pod/web-5d8f-bbbbb/u1 kubelet@n1 Killing Stopping container app", "100 ReplicaSet/web-5d8f - SuccessfulDelete Deleted pod: web-5d8f-bbbbb"}, ""},
	} {
		r, err := diagnose.Node(removalstest.Snapshot(t, c.scene...), "n1", diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		got := report.Reason("")
		if r.Answer.Code == report.NodePodsRemoved {
			got = r.Answer.Reason
		}
		if got != c.want {
			t.Errorf("%s: the answer is %s with the reason %q, want %q", name, r.Answer.Code, got, c.want)
		}
	}
}

func TestAnUntracedReplacementMentionsHistory(t *testing.T) {
	for scheduled, want := range map[string]bool{"web-5d8f-zzzzz": false, "other-bbbbb": true} {
		s := removalstest.Snapshot(t, append(deployment(1, ""), "3000 Pod/"+scheduled+"/"+scheduled+" - Scheduled Successfully assigned shop/web to n2")...)
		r, err := diagnose.Pod(s, "shop", "web-5d8f-zzzzz", diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(r.Answer.Proof, "--since"); got != want {
			t.Errorf("with an event of %s, the evidence is %q; want --since: %t", scheduled, r.Answer.Proof, want)
		}
	}
}

func TestTheScreenHasTheTimeAndNodeBesideAnyFix(t *testing.T) {
	const ofHelm = "{metadata: {labels: {app.kubernetes.io/managed-by: Helm}, annotations: {meta.helm.sh/release-name: web, meta.helm.sh/release-namespace: shop}}, spec:"
	longFixes := 0
	for _, start := range []string{"{spec:", ofHelm} {
		for _, replicas := range []int{1, 3} {
			for _, events := range [][]string{once(byKarpenter), loop(byAutoscaler)} {
				scene := slices.Concat(deployment(replicas, ""), events)
				scene[3] = strings.Replace(scene[3], "{spec:", start, 1)
				r, err := diagnose.Pod(removalstest.Snapshot(t, scene...), "shop", "web-5d8f-zzzzz", diagnose.Options{})
				if err != nil {
					t.Fatal(err)
				}
				if r.Answer.Brief.Table == nil {
					longFixes++
				}
				if shown := fmt.Sprint(r.Answer.Brief.Facts, r.Answer.Brief.Table); !strings.Contains(shown, "11:0") || !strings.Contains(shown, "n1") {
					t.Errorf("the time or the node is missing from %s", shown)
				}
			}
		}
	}
	if longFixes == 0 {
		t.Error("no fix was so long that it replaced the table")
	}
}

func TestScanNamesAWorkloadWhoseSingleRemovalHasAFix(t *testing.T) {
	for event, want := range map[string]int{byScheduler: 1, byKarpenter: 0} {
		s := removalstest.Snapshot(t, slices.Concat(deployment(3, ""), once(event))...)
		r, err := diagnose.Scan(s, diagnose.Scope{Pods: &workload.Selection{}}, diagnose.Options{})
		if err != nil || len(r.Scan.Interrupted) != want {
			t.Errorf("%s: got %+v, %v; want %d workloads", event, r.Scan, err, want)
		}
	}
}
