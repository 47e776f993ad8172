package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

type verified struct {
	Answer struct {
		State, Reason string
		Fix           printedFix
	}
	Verification struct{ StartedAt, RolledOutAt time.Time }
}

func exitStatus(err error) int {
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return exit.ExitCode()
	}
	return 0
}

// TestVerifyAfterFix judges real rollouts, whose pods are OOMKilled below 300Mi. No kubelet reports usage here.
func TestVerifyAfterFix(t *testing.T) {
	h := startHungry(t)
	const enough = `{requests: {memory: 128Mi}, limits: {memory: 512Mi}}`
	for name, c := range map[string]struct {
		workload, subject, change string
		// policy exists before the workload does.
		policy, state, reason string
	}{
		"lower-deploy": {apps("Deployment", "", "replicas: 2,", enough), "deploy/web", "set resources deploy/web --limits=memory=256Mi", "", "worse", "OOMKilled"},
		"lower-sts":    {apps("StatefulSet", "", "", enough), "sts/web", "set resources sts/web --limits=memory=256Mi", "", "worse", "OOMKilled"},
		"lower-ds":     {apps("DaemonSet", "", "", enough), "ds/web", "set resources ds/web --limits=memory=256Mi", "", "worse", "OOMKilled"},
		"no-node":      {apps("Deployment", "", "", enough), "deploy/web", "set resources deploy/web --requests=memory=99Gi --limits=memory=99Gi", "", "worse", "RolloutStuck"},
		"no-quota":     {apps("Deployment", "", "", enough), "deploy/web", "set resources deploy/web --limits=memory=1Gi", quota(`hard: {limits.memory: 600Mi}`), "worse", "RolloutStuck"},
		"too-little":   {apps("Deployment", "", "", usual), "deploy/web", "set resources deploy/web --limits=memory=280Mi", "", "failing", "OOMKilled"},
		"on-delete":    {apps("StatefulSet", "", "updateStrategy: {type: OnDelete},", enough), "sts/web", "set resources sts/web --limits=memory=1Gi", "", "too-early", "RolloutIncomplete"},
		"raised":       {apps("Deployment", "", "", usual), "deploy/web", "set resources deploy/web --limits=memory=1Gi", "", "too-early", "TooShort"},
		"job":          {`{apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: ` + jobSpec("Never") + `}`, "job/web", "wait --for=condition=Failed job/web", "", "failing", "OOMKilled"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pods := 1 + strings.Count(c.workload, "replicas: 2")
			admin, _ := h.prepare(t, name, setUp{policy: c.policy, workload: c.workload, pods: pods})
			template := func() string {
				out, err := admin.run(t.Context(), "kubectl get "+c.subject+" -o jsonpath={.spec}")
				if err != nil {
					t.Fatal(err, out)
				}
				return out
			}
			original := template()
			admin.must(t, "kubectl "+c.change)
			timeout := "--rollout-timeout=50s"
			if strings.HasPrefix(c.reason, "Rollout") {
				timeout = "--rollout-timeout=8s"
			}
			out, errs, err := h.noderes(t, admin.kubeconfig, "verify", c.subject, "-n", name, "--for=2s", timeout, "--sample=0", "-o", "json")
			a := mustJSON[verified](t, append(out, errs...)).Answer
			if exitStatus(err) != 2 || a.State != c.state || a.Reason != c.reason {
				t.Fatalf("%v: %s, %s; want %s, %s\n%s", err, a.State, a.Reason, c.state, c.reason, out)
			}
			t.Logf("%s\n%s", a.Fix.Summary, a.Fix.Command)
			if c.state != "worse" {
				return
			}
			admin.must(t, a.Fix.Command)
			if restored := template(); restored != original {
				t.Errorf("after the undo\n%s\nwant\n%s", restored, original)
			}
			h.until(t, name, "the old pods are back", func(all []corev1.Pod) bool {
				return len(all) == pods && !slices.ContainsFunc(all, func(p corev1.Pod) bool { return !isReady(&p) || memoryLimit(&p).String() != "512Mi" })
			})
		})
	}
}

// Twenty healthy replicas roll out one at a time, for longer than the progress deadline. The controller never calls that stuck.
func TestVerifySlowRollout(t *testing.T) {
	const (
		namespace = "slow"
		deadline  = 15 * time.Second
	)
	h := startHungry(t)
	spec := "replicas: 20, progressDeadlineSeconds: 15, strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}},"
	workload := strings.Replace(apps("Deployment", "", spec, `{requests: {memory: 64Mi}, limits: {memory: 512Mi}}`), "template: {metadata: {", `template: {metadata: {annotations: {`+slowStart+`: "yes"}, `, 1)
	admin, _ := h.prepare(t, namespace, setUp{workload: workload, pods: 20})
	h.addNode(t, namespace+"-2", namespace, "8Gi") // the first has no room for a surge pod
	admin.must(t, "kubectl set resources deploy/web --limits=memory=1Gi")
	verify := func(flags ...string) verified {
		out, errs, _ := h.noderes(t, admin.kubeconfig, append([]string{"verify", "deploy/web", "-n", namespace, "--for=2s", "--access=api", "-o", "json"}, flags...)...)
		return mustJSON[verified](t, append(out, errs...))
	}
	if a := verify("--rollout-timeout=5s").Answer; a.State != "too-early" || a.Reason != "RolloutIncomplete" {
		t.Errorf("at the timeout: %s, %s: %s", a.State, a.Reason, a.Fix.Command)
	}
	verified := verify()
	waited := verified.Verification.RolledOutAt.Sub(verified.Verification.StartedAt)
	t.Log("waited", waited)
	if verified.Answer.Reason != "TooShort" || waited < deadline {
		t.Errorf("%s, %s after %s", verified.Answer.State, verified.Answer.Reason, waited)
	}
}

// The only pod is deleted during the watch, and its replacement cannot be scheduled.
func TestVerifyEndsWithoutRunningPod(t *testing.T) {
	const namespace = "pending"
	h := startHungry(t)
	admin, _ := h.prepare(t, namespace, setUp{workload: apps("Deployment", "", "", `{limits: {memory: 512Mi}}`)})
	admin.must(t, "kubectl cordon "+namespace)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, h.plugin, "verify", "deploy/web", "-n", namespace, "--for=15s", "--rollout-timeout=15s", "--access=api")
	cmd.Env = []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + admin.kubeconfig}
	cmd.Stdout = &out
	progress, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	deleted := false
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		t.Log(lines.Text())
		if !deleted && strings.Contains(lines.Text(), "no failure") {
			deleted = true
			admin.must(t, "kubectl delete pods --all --wait=false")
		}
	}
	err = cmd.Wait()
	t.Log(out.String())
	if exitStatus(err) != 2 || !strings.HasPrefix(out.String(), "Too early") || !strings.Contains(out.String(), "Unschedulable") {
		t.Errorf("%v, deleted the pod: %t", err, deleted)
	}
}

// After a fix of a CronJob, the watch prints the command that starts a Job, and then follows that Job.
func TestVerifyAsksForAJob(t *testing.T) {
	const namespace = "nightly"
	h := startHungry(t)
	admin, _ := h.prepare(t, namespace, setUp{workload: `{apiVersion: batch/v1, kind: CronJob, metadata: {name: web},
		spec: {schedule: "@yearly", suspend: true, jobTemplate: {spec: ` + jobSpec("Never") + `}}}`})
	h.until(t, namespace, "the pod is killed", func(pods []corev1.Pod) bool { return !isReady(&pods[0]) })
	admin.must(t, "kubectl set resources cronjob/web --limits=memory=1Gi")
	cmd := exec.CommandContext(t.Context(), h.plugin, "verify", "cronjob/web", "-n", namespace, "--for=15s", "--rollout-timeout=1m", "--access=api")
	var out bytes.Buffer
	cmd.Env = []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + admin.kubeconfig}
	cmd.Stdout = &out
	progress, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	started := 0
	followed := false
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		t.Log(lines.Text())
		if _, command, asks := strings.Cut(lines.Text(), "to start a Job now, run: "); asks {
			started++
			admin.must(t, command)
		}
		followed = followed || strings.Contains(lines.Text(), "waiting for completion")
	}
	err = cmd.Wait()
	t.Log(out.String())
	if exitStatus(err) != 2 || started != 1 || !followed {
		t.Errorf("%v, started %d Jobs, followed one: %t", err, started, followed)
	}
}

// TestVerifyEnds: whatever ends a watch, the user is told why, and its debug pod is gone or is named with the command that deletes it.
func TestVerifyEnds(t *testing.T) {
	defer live.noLeftover(t)
	for name, c := range map[string]struct {
		// end is called once the debug pod has been read.
		end    func(*testing.T, terminal, *exec.Cmd, *wire)
		status int
		says   string
	}{
		"deleted": {func(t *testing.T, terminal terminal, _ *exec.Cmd, _ *wire) {
			terminal.must(t, "kubectl delete deploy/web")
		}, 1, "error: deployment verify-deleted/web was deleted during the watch"},
		"ctrl-c": {func(_ *testing.T, _ terminal, cmd *exec.Cmd, _ *wire) { _ = cmd.Process.Signal(os.Interrupt) }, 2, "then interrupted"},
		"lost":   {func(_ *testing.T, _ terminal, _ *exec.Cmd, w *wire) { w.cut() }, 1, "cannot connect to the API server"},
		"stuck": {func(t *testing.T, terminal terminal, _ *exec.Cmd, _ *wire) {
			terminal.must(t, `kubectl patch deploy/web -p '{"spec":{"progressDeadlineSeconds":2,"template":{"spec":{"containers":[{"name":"app","image":"missing:1"}]}}}}'`)
		}, 2, "rollout undo deployment/web --to-revision=1"},
		"forbidden": {func(t *testing.T, terminal terminal, _ *exec.Cmd, _ *wire) {
			terminal.must(t, "kubectl delete rolebinding workloads")
		}, 1,
			`needed: get deployments.apps in namespace "verify-forbidden"`},
	} {
		t.Run(name, func(t *testing.T) {
			namespace := "verify-" + name
			admin, user := live.watchable(t, namespace)
			debugPods, err := live.admin.CoreV1().Pods(namespace).Watch(t.Context(), metav1.ListOptions{LabelSelector: nodePods})
			if err != nil {
				t.Fatal(err)
			}
			defer debugPods.Stop()
			w, kubeconfig := live.wire(t, user, 0)
			var printed bytes.Buffer
			cmd := exec.CommandContext(t.Context(), live.plugin, "verify", "deploy/web", "-n", namespace, "--node-pod-namespace", namespace,
				"--for=50s", "--interval=1s", "--timeout=5s", "--rollout-timeout=20s", "--sample=0")
			cmd.Env = []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + kubeconfig}
			cmd.Stdout = &printed
			cmd.Stderr = &printed
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			live.isRead(t, made(debugPods.ResultChan()))
			c.end(t, admin, cmd, w)
			err = cmd.Wait()
			text := strings.Join(strings.Fields(printed.String()), " ")
			t.Log(printed.String())
			if exitStatus(err) != c.status || !strings.Contains(text, c.says) || !strings.Contains(text, "Keeping a debug pod") {
				t.Errorf("%v, want status %d and %q", err, c.status, c.says)
			}
			if name == "lost" {
				live.cleanedUp(t, admin.kubeconfig, namespace, printed.String())
			}
			live.noLeftover(t)
		})
	}
}

// watchable runs a Deployment on the recorded node, in a new namespace. The user may read it by RoleBinding workloads.
func (c *cluster) watchable(t *testing.T, namespace string) (admin terminal, user string) {
	t.Helper()
	c.namespace(t, metav1.ObjectMeta{Name: namespace})
	admin = c.terminalOf(t, "admin", "system:masters")
	admin.env = append(slices.Clone(admin.env), "NAMESPACE="+namespace)
	user = c.nodeUserWith(t, slices.DeleteFunc(rightsOf(apiOnly(t)), func(r right) bool { return r.resource == "deployments" }), namespace, roleOf(t, "node.yaml"))
	manifest := strings.Join([]string{"",
		`{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: workloads}, rules: [{apiGroups: [apps], resources: [deployments], verbs: [get]}]}`,
		`{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: workloads}, roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: workloads}, subjects: [{kind: User, name: "` + userName(t) + `"}]}`,
		strings.Replace(apps("Deployment", "", "", "{}"), "nodeSelector: {for: NAMESPACE}", "nodeName: "+recording, 1),
	}, "\n---\n")
	if err := os.WriteFile(filepath.Join(admin.dir, "manifest.yaml"), []byte(manifest), 0o600); err != nil {
		t.Fatal(err)
	}
	admin.must(t, "kubectl create --validate=false -f manifest.yaml && kubectl rollout status deploy/web --timeout=50s")
	t.Cleanup(func() { // other tests count the pods of the node
		ctx := context.WithoutCancel(t.Context())
		_ = c.admin.AppsV1().Deployments(namespace).Delete(ctx, "web", metav1.DeleteOptions{})
		c.awaitNoPods(t, namespace, metav1.ListOptions{})
	})
	return admin, user
}
