//go:build unix

package karpenter

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/prerequisite"
)

var (
	jobs       = schema.GroupVersionResource{Group: "batch", Version: "v1", Resource: "jobs"}
	cronJobs   = schema.GroupVersionResource{Group: "batch", Version: "v1", Resource: "cronjobs"}
	scaledJobs = schema.GroupVersionResource{Group: "keda.sh", Version: "v1alpha1", Resource: "scaledjobs"}
)

const poolLabel = "karpenter.sh/nodepool"

func podTemplate(app, pool, image, cpu, annotations, more string) string {
	return fmt.Sprintf(`{"metadata":{"labels":{"app":%q},"annotations":{%s}},"spec":{%s"nodeSelector":{%q:%q},"containers":[{"name":"app","image":%q,
		"resources":{"requests":{"cpu":%q,"memory":"256Mi"},"limits":{"memory":"256Mi"}}}]}}`, app, annotations, more, poolLabel, pool, image, cpu)
}

// prevention is a removal by Karpenter, and the change that the plugin offers against it.
type prevention struct {
	name     string
	cause    noderes.Reason
	kind     string
	replicas int
	// offer is a part of the remedy's command. leads says that the remedy must be the answer's fix.
	offer string
	leads bool
	// byHand is the patch of the NodePool for a remedy without a command. offer is then a part of its summary.
	byHand string
	// staysAvailable is set if the remedy allows evictions, and prevents the outage.
	staysAvailable bool
}

var preventions = []prevention{
	{name: "replicas", cause: "Drifted", kind: "Deployment", replicas: 2, offer: "do-not-disrupt"},
	{name: "budget", cause: "Drifted", kind: "Deployment", replicas: 2, offer: "poddisruptionbudget", leads: true, staysAvailable: true},
	{name: "single", cause: "Drifted", kind: "Deployment", replicas: 1, offer: "--replicas=2", leads: true, staysAvailable: true},
	{name: "cron", cause: "Drifted", kind: "CronJob", replicas: 1, offer: "do-not-disrupt", leads: true},
	{name: "scaled", cause: "Drifted", kind: "ScaledJob", replicas: 1, offer: "do-not-disrupt", leads: true},
	{name: "batch", cause: "Underutilized", kind: "Job", replicas: 1, offer: "do-not-disrupt", leads: true},
	{name: "policy", cause: "Underutilized", kind: "Job", replicas: 1, offer: "WhenEmpty", byHand: `{"spec":{"disruption":{"consolidationPolicy":"WhenEmpty"}}}`},
	{name: "expiry", cause: "Expired", kind: "Deployment", replicas: 1, offer: "expireAfter"},
	{name: "waits", cause: "Expired", kind: "Job", replicas: 1, offer: "do-not-disrupt", leads: true},
	{name: "spot", cause: "Interrupted", kind: "Deployment", replicas: 1, offer: "on-demand", leads: true},
}

// TestPreventions has Karpenter remove a pod, pastes what the plugin offers, and provokes the removal again. A twin without the change
// shows that Karpenter would have removed the pod by then.
func TestPreventions(t *testing.T) {
	if _, err := exec.LookPath("kubectl"); err != nil {
		prerequisite.Missing(t, "there is no kubectl to run the printed commands with")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*limit)
	defer cancel()
	c := start(ctx, t)
	c.create(ctx, t, definitions, "", `{"metadata":{"name":"scaledjobs.keda.sh"},"spec":{"group":"keda.sh","scope":"Namespaced",
		"names":{"kind":"ScaledJob","plural":"scaledjobs"},"versions":[{"name":"v1alpha1","served":true,"storage":true,
		"schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}}`)
	c.until(ctx, t, "ScaledJobs are served", time.Minute, func() bool {
		_, err := c.dynamic.Resource(scaledJobs).List(ctx, metav1.ListOptions{})
		return err == nil
	})
	evicted := watchEvictions(ctx, t, c)
	// The cases mostly wait, so those of a group run at once, whatever -parallel is. Nodes that keep expiring would delay Karpenter's
	// voluntary disruptions, so they come last.
	for _, group := range []string{"voluntary", "forceful"} {
		t.Run(group, func(t *testing.T) {
			var all sync.WaitGroup
			for _, p := range preventions {
				if p.group() == group {
					all.Go(func() { t.Run(p.name, func(t *testing.T) { p.try(ctx, t, c, evicted) }) })
				}
			}
			all.Wait()
		})
	}
}

func (p prevention) group() string {
	if p.cause == "Expired" || p.cause == "Interrupted" {
		return "forceful"
	}
	return "voluntary"
}

// watchEvictions returns the set of the names of the pods that Karpenter has evicted, which it keeps up to date.
func watchEvictions(ctx context.Context, t *testing.T, c *cluster) *sync.Map {
	t.Helper()
	changes, err := c.dynamic.Resource(events).Namespace(namespace).Watch(ctx, metav1.ListOptions{FieldSelector: "reason=Evicted"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(changes.Stop)
	var evicted sync.Map
	go func() {
		for change := range changes.ResultChan() {
			if event, isEvent := change.Object.(*unstructured.Unstructured); isEvent {
				pod, _, _ := unstructured.NestedString(event.Object, "involvedObject", "name")
				evicted.Store(pod, true)
			}
		}
	}()
	return &evicted
}

func (p prevention) try(ctx context.Context, t *testing.T, c *cluster, evictedPods *sync.Map) {
	fixed := &tenant{cluster: c, prevention: p, evictedPods: evictedPods, pool: p.name + "-fixed"}
	twin := &tenant{cluster: c, prevention: p, evictedPods: evictedPods, pool: p.name + "-twin"}
	both := []*tenant{fixed, twin}
	for _, w := range both {
		w.begin(ctx, t)
	}
	for _, w := range both {
		w.provoke(ctx, t)
	}
	for _, w := range both {
		w.awaitEviction(ctx, t, 0)
	}

	fixed.applyRemedy(ctx, t)
	fixed.awaitChange(ctx, t)

	before := fixed.evictions()
	twinBefore := twin.evictions()
	outages := fixed.watchOutages(ctx, t)
	twinOutages := twin.watchOutages(ctx, t)
	for _, w := range both {
		w.provoke(ctx, t)
	}
	twin.awaitEviction(ctx, t, twinBefore)
	if p.staysAvailable {
		fixed.awaitEviction(ctx, t, before)
	}
	time.Sleep(stays)
	evicted := fixed.evictions() - before
	t.Logf("with the change: %d evictions, %d outages; without it: %d and %d", evicted, outages.Load(), twin.evictions()-twinBefore, twinOutages.Load())
	if outages.Load() > 0 || (evicted > 0 && !p.staysAvailable) {
		t.Errorf("got %d evictions and %d outages after the change, want none", evicted, outages.Load())
	}
	if twinOutages.Load() == 0 {
		t.Error("the twin had no outage, so the test shows nothing")
	}
}

// tenant is a workload with a NodePool of the same name to itself.
type tenant struct {
	*cluster
	prevention
	evictedPods *sync.Map
	pool        string
	provoked    int
}

func (w *tenant) begin(ctx context.Context, t *testing.T) {
	t.Helper()
	s := situation{name: w.pool, policy: "WhenEmpty"}
	switch w.cause {
	case "Underutilized":
		s = situation{name: w.pool, after: "0s", types: spare}
	case "Expired":
		s.spec = `{"expireAfter":"90s"}`
	case "Interrupted":
		s.spec = `{"requirements":[{"key":"node.kubernetes.io/instance-type","operator":"In","values":["` + fourCPUs + `"]},
			{"key":"karpenter.sh/capacity-type","operator":"In","values":["spot","on-demand"]}]}`
	}
	w.create(ctx, t, nodePools, "", s.nodePool(t))
	if w.cause == "Underutilized" { // the workload starts beside a load, whose end leaves the node too large
		load := workload{name: "load", cpu: five}
		w.deploy(ctx, t, s, load)
		w.until(ctx, t, "the load runs", acts, func() bool { return w.places(ctx, t)[w.pool+"-load"] != "" })
	}
	w.createWorkload(ctx, t)
	w.until(ctx, t, "the pods run", acts, func() bool {
		time.Sleep(time.Second)
		return len(w.readyPods(ctx, t)) == w.replicas
	})
	w.open(ctx, t, s)
}

func (w *tenant) createWorkload(ctx context.Context, t *testing.T) {
	t.Helper()
	head := fmt.Sprintf(`"kind":%q,"metadata":{"name":%q}`, w.kind, w.pool)
	ending := podTemplate(w.pool, w.pool, "app.invalid/app:1", small, "", `"restartPolicy":"Never",`)
	switch w.kind {
	case "Deployment":
		w.create(ctx, t, deployments, namespace, fmt.Sprintf(`{%s,"spec":{"replicas":%d,"selector":{"matchLabels":{"app":%q}},"template":%s}}`,
			head, w.replicas, w.pool, podTemplate(w.pool, w.pool, "app.invalid/app:1", small, "", "")))
	case "Job":
		w.create(ctx, t, jobs, namespace, fmt.Sprintf(`{%s,"spec":{"backoffLimit":20,"template":%s}}`, head, ending))
	case "CronJob":
		w.create(ctx, t, cronJobs, namespace, fmt.Sprintf(`{%s,"spec":{"schedule":"* * * * *","concurrencyPolicy":"Forbid","jobTemplate":{"spec":{"template":%s}}}}`, head, ending))
	case "ScaledJob":
		w.create(ctx, t, scaledJobs, namespace, fmt.Sprintf(`{%s,"spec":{"jobTargetRef":{"template":%s}}}`, head, ending))
		w.startScaledJob(ctx, t)
	}
}

// startScaledJob creates a Job as KEDA does.
func (w *tenant) startScaledJob(ctx context.Context, t *testing.T) {
	t.Helper()
	scaledJob, err := w.dynamic.Resource(scaledJobs).Namespace(namespace).Get(ctx, w.pool, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	spec, _, _ := unstructured.NestedMap(scaledJob.Object, "spec", "jobTargetRef")
	if err := unstructured.SetNestedField(spec, w.pool, "template", "metadata", "labels", "scaledjob.keda.sh/name"); err != nil {
		t.Fatal(err)
	}
	job, err := json.Marshal(map[string]any{"kind": "Job", "spec": spec, "metadata": metav1.ObjectMeta{GenerateName: w.pool + "-",
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(scaledJob, scaledJob.GroupVersionKind())}}})
	if err != nil {
		t.Fatal(err)
	}
	w.create(ctx, t, jobs, namespace, string(job))
}

// provoke gives Karpenter a reason to remove the workload's node. Nodes expire without help.
func (w *tenant) provoke(ctx context.Context, t *testing.T) {
	t.Helper()
	w.provoked++
	t.Log(time.Now().Format(time.TimeOnly), "provoking the removal in", w.pool)
	switch w.cause {
	case "Drifted":
		w.patch(ctx, t, nodePools, w.pool, fmt.Sprintf(`{"spec":{"template":{"metadata":{"annotations":{"release":"%d"}}}}}`, w.provoked))
	case "Underutilized": // when the load returns, the pod fits on its node
		w.scale(ctx, t, w.pool+"-load", 1-w.provoked%2)
	case "Interrupted":
		w.interruptSpotNodes(ctx, t)
	}
}

// interruptSpotNodes does what the interruption controller of AWS's provider does, which the kwok provider lacks.
func (w *tenant) interruptSpotNodes(ctx context.Context, t *testing.T) {
	t.Helper()
	for node, claim := range w.claims(ctx, t) {
		if labels := claim.GetLabels(); labels[poolLabel] != w.pool || labels["karpenter.sh/capacity-type"] != "spot" {
			continue
		}
		for kind, name := range map[string]string{"Node": node, "NodeClaim": claim.GetName()} {
			w.create(ctx, t, events, namespace, fmt.Sprintf(`{"kind":"Event","metadata":{"generateName":"spot."},"involvedObject":{"kind":%q,"name":%q},"type":"Warning","count":1,
				"reason":"SpotInterrupted","message":"Spot interruption warning was triggered","source":{"component":"karpenter"},"firstTimestamp":%[3]q,"lastTimestamp":%[3]q}`,
				kind, name, time.Now().UTC().Format(time.RFC3339)))
		}
		w.remove(ctx, t, nodeClaims, "", claim.GetName())
	}
}

// evictions counts the workload's pods that Karpenter has evicted.
func (w *tenant) evictions() (count int) {
	for key := range w.evictedPods.Range {
		if pod, _ := key.(string); strings.HasPrefix(pod, w.pool+"-") && !strings.HasPrefix(pod, w.pool+"-load") {
			count++
		}
	}
	return count
}

// awaitEviction waits until each replica has been evicted once more, and is replaced.
func (w *tenant) awaitEviction(ctx context.Context, t *testing.T, before int) {
	t.Helper()
	w.until(ctx, t, w.pool+" is evicted and replaced", 2*acts, func() bool {
		time.Sleep(time.Second)
		return w.evictions() >= before+w.replicas && len(w.readyPods(ctx, t)) >= w.replicas
	})
}

func (w *tenant) listPods(ctx context.Context, t *testing.T) *unstructured.UnstructuredList {
	t.Helper()
	list, err := w.dynamic.Resource(pods).Namespace(namespace).List(ctx, metav1.ListOptions{LabelSelector: "app=" + w.pool})
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func serves(pod unstructured.Unstructured) bool {
	return is(pod, "Ready") && pod.GetDeletionTimestamp() == nil
}

func (w *tenant) readyPods(ctx context.Context, t *testing.T) []unstructured.Unstructured {
	t.Helper()
	return slices.DeleteFunc(w.listPods(ctx, t).Items, func(pod unstructured.Unstructured) bool { return !serves(pod) })
}

// watchOutages counts, from now on, how often the workload loses its last Ready pod.
func (w *tenant) watchOutages(ctx context.Context, t *testing.T) *atomic.Int32 {
	t.Helper()
	list := w.listPods(ctx, t)
	changes, err := w.dynamic.Resource(pods).Namespace(namespace).Watch(ctx, metav1.ListOptions{LabelSelector: "app=" + w.pool, ResourceVersion: list.GetResourceVersion()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(changes.Stop)
	ready := map[string]bool{}
	for _, pod := range list.Items {
		if serves(pod) {
			ready[pod.GetName()] = true
		}
	}
	var outages atomic.Int32
	go func() {
		for change := range changes.ResultChan() {
			pod, isPod := change.Object.(*unstructured.Unstructured)
			switch {
			case !isPod:
				return
			case change.Type != watch.Deleted && serves(*pod):
				ready[pod.GetName()] = true
			case ready[pod.GetName()]:
				delete(ready, pod.GetName())
				if len(ready) == 0 {
					outages.Add(1)
				}
			}
		}
	}()
	return &outages
}

// applyRemedy asks about the workload, and pastes the remedy into a shell.
func (w *tenant) applyRemedy(ctx context.Context, t *testing.T) {
	t.Helper()
	r := w.reports(ctx, t, w.pool, "explain", strings.ToLower(w.kind)+"/"+w.pool, "--access=api")[0]
	lead := slices.IndexFunc(r.Findings, func(f noderes.Finding) bool { return f.Lead })
	if r.Answer.Code != noderes.WorkloadEvicted || r.Answer.Reason != w.cause {
		t.Fatalf("got %s %s (%s), want workload-evicted %s", r.Answer.Code, r.Answer.Reason, r.Answer.Headline, w.cause)
	}
	remedies := r.Findings[lead].Remedies
	i := slices.IndexFunc(remedies, func(remedy noderes.Remedy) bool {
		return strings.Contains(remedy.Command, w.offer) || (w.byHand != "" && strings.Contains(remedy.Summary, w.offer))
	})
	if i < 0 || (w.leads && r.Answer.Fix.Command != remedies[i].Command) {
		t.Fatalf("want a remedy with %q (as the fix: %t), got %+v", w.offer, w.leads, remedies)
	}
	t.Log(remedies[i].Summary, remedies[i].Command)
	if w.byHand != "" {
		w.patch(ctx, t, nodePools, w.pool, w.byHand)
		return
	}
	shell := exec.CommandContext(ctx, "/bin/bash", "-e", "-o", "pipefail", "-c", remedies[i].Command)
	shell.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "KUBECONFIG=" + w.kubeconfig}
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", remedies[i].Command, err, out)
	}
}

// awaitChange waits until the change has reached the pods. It starts the next run of work that ends.
func (w *tenant) awaitChange(ctx context.Context, t *testing.T) {
	t.Helper()
	if w.kind == "CronJob" || w.kind == "ScaledJob" {
		w.remove(ctx, t, jobs, namespace, w.readyPods(ctx, t)[0].GetOwnerReferences()[0].Name)
	}
	if w.kind == "ScaledJob" {
		w.startScaledJob(ctx, t)
	}
	replicas := w.replicas
	if w.staysAvailable {
		replicas = 2
	}
	w.until(ctx, t, "the change reaches the pods", 2*acts, func() bool {
		time.Sleep(time.Second)
		all := w.listPods(ctx, t).Items
		claims := w.claims(ctx, t)
		return len(all) == replicas && !slices.ContainsFunc(all, func(pod unstructured.Unstructured) bool {
			node, _, _ := unstructured.NestedString(pod.Object, "spec", "nodeName")
			return !serves(pod) || !w.hasChange(pod, claims[node])
		})
	})
}

func (w *tenant) hasChange(pod, claim unstructured.Unstructured) bool {
	switch w.offer {
	case "do-not-disrupt":
		return pod.GetAnnotations()["karpenter.sh/do-not-disrupt"] == "true"
	case "on-demand":
		return claim.GetLabels()["karpenter.sh/capacity-type"] == "on-demand"
	case "expireAfter": // the present node keeps the old value
		expireAfter, _, _ := unstructured.NestedString(claim.Object, "spec", "expireAfter")
		return expireAfter != "" && expireAfter != "90s"
	}
	return true
}
