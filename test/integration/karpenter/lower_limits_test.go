//go:build unix

package karpenter

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/past"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// checkoutUsage is what each replica of the Deployments in testdata/checkout uses. All but mailer request 3Gi, which is their limit too.
var checkoutUsage = map[string]struct{ replicas, milliCPU, mib int }{
	"gateway": {3, 120, 300}, "mailer": {2, 60, 150}, "orders": {3, 200, 450}, "search": {2, 450, 600}, "cart-api": {2, 150, 350}, "cart-queue": {2, 80, 200},
}

// The pipeline of testdata/checkout. No cluster has its staging overlay, which shares a base with prod.
const (
	applyManifests = "kubectl apply -f plain && kubectl apply -k shop/prod"
	upgradeRelease = "helm upgrade --install cart cart/chart -f cart/prod.yaml"
	renderStaging  = "kubectl kustomize shop/staging"
)

// TestLowerLimits follows a review with --lower-limits from the checkout to the pods, and lets Karpenter act on them.
func TestLowerLimits(t *testing.T) {
	prerequisite.Program(t, "helm")
	prerequisite.Program(t, "git")
	ctx, cancel := context.WithTimeout(t.Context(), 3*limit)
	defer cancel()
	c := start(ctx, t)
	run := c.shellInCheckout(ctx, t)
	c.create(ctx, t, nodePools, "", reviewedPool.nodePool(t))
	run(applyManifests + " && " + upgradeRelease)
	c.until(ctx, t, "the pods are Ready", 2*time.Minute, func() bool { return checkoutServes(c.appPods(ctx, t)) })
	c.open(ctx, t, reviewedPool)
	before := c.watchUntilRest(ctx, t, func() {})
	question := "kubectl noderes top workloads --since=8d --prometheus=" + c.storeUsage(ctx, t, pastOfCheckout(c.appPods(ctx, t)))

	review := func(flags string) *noderes.Review {
		out, _ := run(question + flags + " -o json")
		var r noderes.Report
		if err := json.Unmarshal([]byte(out), &r); err != nil || r.Review == nil || r.Review.Saving == nil {
			t.Fatalf("no review with a saving: %v\n%s", err, out)
		}
		return r.Review
	}
	byDefault := review("")
	lowered := review(" --lower-limits")
	promised := lowered.Saving.Saves.Nodes
	if byDefault.Saving.Saves.Nodes > 1 || byDefault.LowerLimits == nil || ptr.Deref(byDefault.LowerLimits.Saves, noderes.PlanSize{}).Nodes != promised-byDefault.Saving.Saves.Nodes {
		t.Errorf("the default frees %d nodes and offers %+v, and --lower-limits frees %d", byDefault.Saving.Saves.Nodes, byDefault.LowerLimits, promised)
	}
	screen, _ := run(question + " --lower-limits --repo .")
	t.Logf("\n%s", screen)

	staging, _ := run(renderStaging)
	diff, notes := run(question + " --lower-limits --repo . -o diff | tee ../review.diff")
	t.Logf("\n%s%s", diff, notes)
	run("git apply ../review.diff && " + applyManifests)
	if after, _ := run(renderStaging); after != staging {
		t.Errorf("the diff changes staging:\n%s", after)
	}
	steps := slices.DeleteFunc(strings.Split(notes, "\n"), func(line string) bool { return !strings.HasPrefix(line, "  helm ") })
	if len(steps) != 1 {
		t.Fatalf("%d Helm steps for one release", len(steps))
	}
	run(steps[0] + " > cart/sizes.yaml && " + upgradeRelease + " -f cart/sizes.yaml")

	sizes := newSizesOf(t, lowered)
	isRolledOut := func() bool {
		all := c.appPods(ctx, t)
		return checkoutServes(all) && !slices.ContainsFunc(all, func(pod corev1.Pod) bool { return sizeOf(pod) != sizes[pod.Labels["app"]] })
	}
	c.until(ctx, t, fmt.Sprintf("every pod is Ready with its size of %v", sizes), 3*time.Minute, isRolledOut)
	// If Karpenter looks at the nodes while consolidateAfter still runs for most of them, it pauses for five minutes.
	const recheck = 5 * time.Minute
	for end := time.Now().Add(recheck + acts); time.Now().Before(end) && before-len(c.claims(ctx, t)) < promised; {
		time.Sleep(time.Second)
	}
	freed := before - c.watchUntilRest(ctx, t, func() {})
	t.Logf("%d workloads have their new sizes; Karpenter freed %d of %d nodes, and the review promised %d", len(sizes), freed, before, promised)
	if promised < before/2 || max(freed-promised, promised-freed) > 1 {
		why, _ := run("kubectl noderes explain nodepool " + reviewedPool.name + " --access=api -o wide; kubectl get pods -o wide")
		log, _ := c.karpenter.Log() // the failure stands without it
		t.Errorf("the review must promise at least half of the nodes, and be right within one\n%s\nKarpenter's log:\n%s", why, log)
	}
	c.until(ctx, t, "every pod is still Ready", time.Minute, isRolledOut)
}

// shellInCheckout copies testdata/checkout, and returns a function that runs a command there with the plugin on its PATH.
func (c *cluster) shellInCheckout(ctx context.Context, t *testing.T) func(command string) (stdout, stderr string) {
	t.Helper()
	home := t.TempDir()
	checkout := filepath.Join(home, "checkout")
	if err := os.CopyFS(checkout, os.DirFS("testdata/checkout")); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(c.plugin, filepath.Join(home, "kubectl-noderes")); err != nil {
		t.Fatal(err)
	}
	return func(command string) (stdout, stderr string) {
		t.Helper()
		var out, errs bytes.Buffer
		shell := exec.CommandContext(ctx, "/bin/bash", "-e", "-o", "pipefail", "-c", command)
		shell.Dir = checkout
		shell.Env = []string{"PATH=" + home + ":" + os.Getenv("PATH"), "HOME=" + home, "KUBECONFIG=" + c.kubeconfig}
		shell.Stdout = &out
		shell.Stderr = &errs
		if err := shell.Run(); err != nil {
			t.Fatalf("%s: %v\n%s%s", command, err, &out, &errs)
		}
		return out.String(), errs.String()
	}
}

// appPods returns the pods of the tests' namespace.
func (c *cluster) appPods(ctx context.Context, t *testing.T) (out []corev1.Pod) {
	t.Helper()
	for _, object := range c.list(ctx, t, pods) {
		var pod corev1.Pod
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &pod); err != nil {
			t.Fatal(err)
		}
		if pod.Namespace == namespace {
			out = append(out, pod)
		}
	}
	return out
}

// checkoutServes reports whether each Deployment of the checkout has exactly its replicas, all of them Ready.
func checkoutServes(all []corev1.Pod) bool {
	ready := map[string]int{}
	for _, pod := range all {
		isReady := func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }
		if pod.DeletionTimestamp != nil || !slices.ContainsFunc(pod.Status.Conditions, isReady) {
			return false
		}
		ready[pod.Labels["app"]]++
	}
	for name, app := range checkoutUsage {
		if ready[name] != app.replicas {
			return false
		}
	}
	return true
}

// pastOfCheckout gives the present pods their usage, so that the review can confirm the server by their UIDs.
func pastOfCheckout(all []corev1.Pod) (out []past.Pod) {
	for _, pod := range all {
		app := checkoutUsage[pod.Labels["app"]]
		out = append(out, steadyPod(past.Pod{Name: pod.Name, UID: string(pod.UID), Node: pod.Spec.NodeName}, app.milliCPU, app.mib))
	}
	return out
}

// containerSize is in millicores and bytes. A limit of 0 is none.
type containerSize struct{ cpu, memory, memoryLimit int64 }

func sizeOf(pod corev1.Pod) containerSize {
	amounts := pod.Spec.Containers[0].Resources
	return containerSize{amounts.Requests.Cpu().MilliValue(), amounts.Requests.Memory().Value(), amounts.Limits.Memory().Value()}
}

// newSizesOf returns the sizes after a review, by workload. It fails unless the memory of each falls, and an equal limit with it.
func newSizesOf(t *testing.T, review *noderes.Review) map[string]containerSize {
	t.Helper()
	sizes := map[string]containerSize{}
	for _, row := range review.Rows {
		size := containerSize{ptr.Deref(row.CPU.To, ptr.Deref(row.CPU.Request, 0)), ptr.Deref(row.Memory.To, 0), ptr.Deref(row.Memory.LimitTo, 0)}
		if size.memory == 0 || (row.Memory.Limit != nil && size.memoryLimit != size.memory) {
			t.Fatalf("the memory of %s does not fall with its limit: %+v", row.Name, row.Memory)
		}
		sizes[row.Name] = size
	}
	return sizes
}
