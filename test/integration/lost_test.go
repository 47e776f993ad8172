package main

import (
	"bytes"
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/test/integration/standin"
)

// moments are those of a node pod's life at which a run may lose the API server, each with what a test waits for.
var moments = map[string]func(t *testing.T, events <-chan watch.Event){
	"made": func(_ *testing.T, events <-chan watch.Event) { made(events) }, // its answer is still under way
	"read": func(t *testing.T, events <-chan watch.Event) {
		live.isRead(t, made(events))
		time.Sleep(500 * time.Millisecond) // in its midst
	},
	"deleted": func(_ *testing.T, events <-chan watch.Event) {
		for event := range events {
			if event.Type == watch.Deleted {
				return
			}
		}
	},
}

// made waits for the next pod that is made.
func made(events <-chan watch.Event) *corev1.Pod {
	for event := range events {
		if event.Type == watch.Added {
			return event.Object.(*corev1.Pod)
		}
	}
	return &corev1.Pod{}
}

// asked waits until the kubelet was asked for a path more than so many times.
func (c *cluster) asked(t *testing.T, path string, before int) {
	for begin := time.Now(); c.kubelet.Asked(path) <= before; time.Sleep(10 * time.Millisecond) {
		if time.Since(begin) > 20*time.Second {
			t.Errorf("nobody asked for %s", path)
			return
		}
	}
}

// isRead waits until the kubelet runs the reader of a node pod.
func (c *cluster) isRead(t *testing.T, pod *corev1.Pod) {
	c.asked(t, standin.Exec+pod.Namespace+"/"+pod.Name+"/"+nodepod.Container, 0)
}

// TestConnectionLost: whenever the way to the API server breaks, or lets nothing through any more, there is a bundle with the reason, in
// time; and of a pod that may be there the user learns the name, the end and the command that deletes it.
func TestConnectionLost(t *testing.T) {
	admin, err := live.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for moment, reached := range moments {
		for name, fault := range map[string]func(*wire){"cut": (*wire).cut, "silence": (*wire).silence} {
			namespace := moment + "-" + name
			live.namespace(t, metav1.ObjectMeta{Name: namespace})
			w, user := live.wire(t, admin, 30*time.Millisecond)
			pods, err := live.admin.CoreV1().Pods(namespace).Watch(t.Context(), metav1.ListOptions{})
			if err != nil {
				t.Fatal(err)
			}
			all.Go(func() {
				defer pods.Stop()
				all.Go(func() {
					reached(t, pods.ResultChan())
					fault(w)
				})
				bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
				begin := time.Now()
				_, errs, err := live.within(t, 8*time.Second, user, "collect", recording, "-o", bundle, "--access=node", "--sample=1s", "--node-pod-namespace="+namespace)
				took := time.Since(begin).Round(100 * time.Millisecond)
				if err != nil {
					t.Errorf("%s: %v\n%s", namespace, err, errs)
					return
				}
				gap := missing(t, bundle)["nodes/"+recording+"/root"]
				t.Logf("%s: %s, %s\n%s", namespace, took, gap.Detail, errs)
				if moment != "deleted" && gap.Detail == "" {
					t.Errorf("%s: no gap", namespace)
				}
				live.cleanedUp(t, admin, namespace, string(errs))
			})
		}
	}
	all.Wait()
	live.noLeftover(t)
}

// cleanedUp: the pods that are there are those that a run has told of, and the command that it names deletes them.
func (c *cluster) cleanedUp(t *testing.T, user, namespace, told string) {
	t.Helper()
	list, err := c.admin.CoreV1().Pods(namespace).List(t.Context(), metav1.ListOptions{LabelSelector: nodePods})
	if err != nil {
		t.Error(err)
		return
	}
	if len(list.Items) == 0 {
		return
	}
	command := "kubectl noderes cleanup"
	if namespace != nodepod.DefaultNamespace {
		command += " --node-pod-namespace " + namespace
	}
	out, errs, err := c.noderes(t, user, strings.Fields(command)[2:]...)
	if err != nil {
		t.Errorf("%s: %v\n%s", command, err, errs)
	}
	for _, pod := range list.Items {
		left := regexp.MustCompile("warning: pod " + pod.Name + " in namespace " + namespace + " may still exist, .*; it exits by itself .*; " + command + " deletes it\n")
		if !left.MatchString(told) || !bytes.Contains(out, []byte(pod.Name)) {
			t.Errorf("%s was left, told was\n%s%s:\n%s", pod.Name, told, command, out)
		}
	}
}

// TestAPIServerKilledMidRun: no hang, a report that says what is missing, and no pod that nobody is told of; and none at all where the
// API server is back in time.
func TestAPIServerKilledMidRun(t *testing.T) {
	admin, err := live.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	defer live.kubelet.CutExec(-1)
	defer live.kubelet.Delay(0)
	_, release := live.kubelet.HoldExec(1000)
	defer release()
	shop := live.pods[0].Namespace
	var short, long sync.WaitGroup
	told := make(chan string, 5)
	run := func(all *sync.WaitGroup, timeout time.Duration, args ...string) {
		all.Go(func() {
			begin := time.Now()
			out, errs, err := live.within(t, timeout, admin, append(args, "-o", "wide")...)
			t.Logf("%v: %s, %v\n%s", args, time.Since(begin).Round(100*time.Millisecond), err, errs)
			if err != nil || !bytes.Contains(out, []byte("the API server")) && !bytes.Contains(out, []byte("the connection was lost")) {
				t.Errorf("%v: %v, without a word of the lost connection\n%s%s", args, err, out, errs)
			}
			told <- string(errs)
		})
	}
	pods, err := live.admin.CoreV1().Pods("default").Watch(t.Context(), metav1.ListOptions{LabelSelector: nodePods})
	if err != nil {
		t.Fatal(err)
	}
	defer pods.Stop()
	for all, timeout := range map[*sync.WaitGroup]time.Duration{&short: 8 * time.Second, &long: time.Minute} {
		run(all, timeout, "explain", "node", recording, "--access=node")
		live.isRead(t, made(pods.ResultChan()))
	}
	run(&short, 8*time.Second, "explain", "node", recording, "--access=node", "--node-pod-image=pending:1")
	made(pods.ResultChan())
	before := live.kubelet.Asked(standin.Exec + shop + "/throttled/app")
	run(&short, 8*time.Second, "explain", "pod", "throttled", "-n", shop, "--access=exec")
	live.asked(t, standin.Exec+shop+"/throttled/app", before)
	live.kubelet.Delay(20 * time.Second)
	before = live.kubelet.Asked(standin.Configz)
	run(&short, 8*time.Second, "explain", "pod", "throttled", "-n", shop, "--access=api")
	live.asked(t, standin.Configz, before)
	live.KillAPI()
	short.Wait()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
	defer cancel()
	if err := live.StartAPI(ctx); err != nil {
		t.Fatal(err)
	}
	long.Wait()
	close(told)
	text := ""
	for each := range told {
		text += each
	}
	if n := strings.Count(text, "may still exist"); n != 2 {
		t.Errorf("told of %d pods: %s", n, text)
	}
	live.cleanedUp(t, admin, "default", text)
	live.noLeftover(t)
}

// TestSlowConnection: 30 s to the API server end every command in time with one line; 100 ms make a run longer and no poorer.
func TestSlowConnection(t *testing.T) {
	admin, err := live.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	_, far := live.wire(t, admin, 30*time.Second)
	shop := live.pods[0].Namespace
	var all sync.WaitGroup
	for _, args := range [][]string{
		{"explain", "pod", "throttled", "-n", shop, "--access=api"}, {"explain", "pod", "throttled", "-n", shop, "--access=exec", "--sample=0"},
		{"explain", "pod", "throttled", "-n", shop, "--access=node", "--sample=0"}, {"explain", "node", recording}, {"explain", "nodepool", "default"}, {"budgets"},
		{"placement", recording}, {"collect", recording, "-o", filepath.Join(t.TempDir(), "x")}, {"top", "nodes"}, {"top", "pods", "--watch", "--count=1"}, {"cleanup"},
	} {
		all.Go(func() {
			out, errs, err := live.within(t, 3*time.Second, far, args...)
			lines := bytes.Split(bytes.TrimSpace(errs), []byte("\n"))
			if last := lines[len(lines)-1]; err == nil || len(out) > 0 || !bytes.HasPrefix(last, []byte("error: the request to the API server timed out")) {
				t.Errorf("%v: %v\n%s%s", args, err, out, errs)
			}
		})
	}
	all.Wait()
	_, near := live.wire(t, admin, 100*time.Millisecond)
	bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
	if _, errs, err := live.within(t, 30*time.Second, near, "collect", recording, "-o", bundle, "--access=node", "--sample=1s"); err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	if gap, ok := missing(t, bundle)["nodes/"+recording+"/root"]; ok {
		t.Errorf("%+v", gap)
	}
	live.noLeftover(t)
}
