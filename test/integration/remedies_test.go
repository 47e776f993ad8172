package main

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	noderes "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/test/cases"
	"github.com/noderes/kubectl-noderes/test/integration/standin"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// onlyAsked is kubectl, which here asks the API server what would change and changes nothing.
// The plugin reads the API server alone, as no node is there.
const onlyAsked = `case " $* " in
*" --local "*|*" noderes plan "*) ;;
*" noderes "*) set -- "$@" --access=api ;;
*" rollout restart "*|*" rollout resume "*) ;;
*" drain "*) set -- "$@" --dry-run=client ;;
*" patch "*|*" set resources "*|*" scale "*|*" annotate "*|*" label "*|*" taint "*|*" create "*|*" delete "*|*" cordon "*|*" uncordon "*|*" rollout undo "*) set -- "$@" --dry-run=server ;;
esac
exec "$KUBECTL" "$@"
`

// kubectlPreamble starts the script that stands for kubectl. Without early garbage collections, kubectl starts in two thirds of the time.
// The plugin keeps its defaults.
const kubectlPreamble = `#!/bin/sh
[ "$1" = noderes ] || export GOGC=400
`

// A terminal runs commands as they are printed: by a shell that knows only kubectl and the plugin.
type terminal struct {
	dir, kubeconfig string
	env             []string
}

// newTerminal needs kubectl. Script stands for it if it is not "".
func newTerminal(t *testing.T, plugin, kubeconfig, script string) terminal {
	t.Helper()
	kubectl, err := exec.LookPath("kubectl")
	if err != nil {
		prerequisite.Missing(t, "there is no kubectl to run the printed commands with")
	}
	dir := t.TempDir()
	programs := filepath.Join(dir, "programs")
	if err := os.Mkdir(programs, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(plugin, filepath.Join(programs, "kubectl-noderes")); err != nil {
		t.Fatal(err)
	}
	if script == "" {
		script = `exec "$KUBECTL" "$@"`
	}
	if err := os.WriteFile(filepath.Join(programs, "kubectl"), []byte(kubectlPreamble+script), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "prices.csv"), []byte("m5.large,zone-a,on-demand,0.096\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return terminal{dir: dir, kubeconfig: kubeconfig, env: []string{"PATH=" + programs, "HOME=" + dir, "KUBECONFIG=" + kubeconfig, "KUBECTL=" + kubectl, "EDITOR=/bin/true"}}
}

// run gives what a command wrote, and the error of any part of it.
func (terminal terminal) run(ctx context.Context, command string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/bin/bash", "-e", "-o", "pipefail", "-c", command)
	cmd.Dir = terminal.dir
	cmd.Env = terminal.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// remedied is what the tests read of a report for its commands.
type remedied struct {
	Kind     string
	Metadata struct{ Name string }
	Items    []remedied
	Findings []struct {
		Code     string
		Severity string
		Remedies []struct{ Command, Patch string }
	}
	Answer struct {
		State, Headline string
		Figures         []struct{ Text string }
		Fix             struct{ Command string }
	}
}

// shape is what each command of a fix does to what kind of object, without names and numbers.
func shape(steps change.Steps) string {
	var out []string
	for _, step := range steps {
		for _, argv := range step.Pipeline {
			words := argv[1:]
			if len(words) > 2 && words[0] == "-n" {
				words = words[2:]
			}
			for _, word := range words[:min(2, len(words))] {
				kind, _, _ := strings.Cut(word, "/")
				if slices.Contains([]string{"logs", "drain", "cordon", "uncordon"}, words[0]) && word != words[0] {
					continue // a name
				}
				out = append(out, kind)
			}
			for _, word := range words {
				if flag, _, _ := strings.Cut(word, "="); strings.HasPrefix(flag, "-") {
					out = append(out, flag)
				}
			}
		}
		for _, e := range step.Edits {
			out = append(out, e.Kind, patchValues.ReplaceAllString(string(e.Patch), ""))
		}
	}
	return strings.Join(out, " ")
}

var patchValues = regexp.MustCompile(`:"[^"]*"|[0-9]+`)

// needsMachine reports whether a fix runs something on a node or in a container, which this API server does not have.
func needsMachine(steps change.Steps) bool {
	return slices.ContainsFunc(steps, func(step change.Step) bool {
		return len(step.Pipeline) > 0 && (step.Pipeline[0][0] != "kubectl" || slices.Contains(step.Pipeline[0], "exec") || slices.Contains(step.Pipeline[0], "debug"))
	})
}

// unloadable are the cases whose objects this API server rejects: a v1beta1 NodePool, a pod that already has an ephemeral container, a
// pod whose PriorityClass was not recorded, owners without a UID, and constructed objects that lack required fields.
var unloadable = []string{"pods/machine-that-does-not-join", "fixes/recreating-a-pod-with-ephemeral-containers",
	"scale-down/node-is-smaller-than-karpenter-thinks", "pull-requests/enclave-options-drift-every-node", "pull-requests/kubelet-hashed-as-text",
	"unschedulable/pool-taint-and-anti-affinity-by-hostname", "unschedulable/pool-type-has-an-unknown-size"}

// otherAPIs are the resources of products that are not installed on this API server.
var otherAPIs = []string{"provisioners.karpenter.sh", "machineconfigpools", "machines.machine.openshift.io", "machines.cluster.x-k8s.io", "scaledjobs.keda.sh"}

// unsavedClasses are the kinds of node class that a fix describes because a NodePool names them. The recordings lack those objects.
var unsavedClasses = []string{"ec2nodeclass", "kwoknodeclass"}

// cannotRunHere reports whether a fix watches for minutes or until it is interrupted, needs kubectl 1.19 or the plugin of Argo Rollouts,
// or reads what this server lacks. No controller writes revisions here, so TestBadRollouts runs the undo.
func cannotRunHere(steps change.Steps) bool {
	return slices.ContainsFunc(steps, func(step change.Step) bool {
		return len(step.Pipeline) > 0 && slices.ContainsFunc(step.Pipeline[0], func(word string) bool {
			readsAbsent := slices.Contains(otherAPIs, word) || slices.Contains(unsavedClasses, word) || strings.HasPrefix(word, "--to-revision=")
			needsOtherClient := word == "--delete-local-data" || word == "argo"
			return word == "--watch" || word == "-w" || word == "verify" || needsOtherClient || readsAbsent
		})
	})
}

// lacksOnlyPrometheus reports whether a review of requests read its workloads, and failed because this cluster has no Prometheus. A
// recording that never looked for one cannot know that.
func lacksOnlyPrometheus(command, out string) bool {
	return strings.Contains(command, " top workloads ") && strings.Contains(out, "(no data)") && strings.Contains(out, "no Prometheus Service was found")
}

// TestRemediesRun: a real shell, kubectl and API server take the commands that the plugin prints about all recorded situations.
func TestRemediesRun(t *testing.T) {
	s := startStill(t)
	s.define(t.Context(), t, filepath.Join("testdata", "ec2nodeclasses.yaml"), "v1", "ec2nodeclasses")
	kubeconfig, err := s.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	shell := newTerminal(t, s.plugin, kubeconfig, onlyAsked)
	from := map[string]func() (*snapshot.Snapshot, error){}
	for _, r := range append(demo.List(), demo.Clusters()[0]) { // the others are constructed, not recorded
		from["demo/"+r.Name] = func() (*snapshot.Snapshot, error) { return demo.Open(r.Name) }
	}
	for _, c := range cases.All() {
		if bundles := c.Bundles(); len(bundles) > 0 { // the others are variants of the first
			from[bundles[0]] = func() (*snapshot.Snapshot, error) { return snapshot.Open(cases.Path(t, bundles[0])) }
		}
	}
	tried := map[string]string{}
	for _, bundle := range slices.Sorted(maps.Keys(from)) {
		t.Run(bundle, func(t *testing.T) {
			recorded, err := from[bundle]()
			if err != nil {
				t.Fatal(err)
			}
			commands := commandsPrintedFor(t, recorded)
			maps.DeleteFunc(commands, func(remedy, _ string) bool { return tried[remedy] != "" })
			if len(commands) == 0 || slices.Contains(unloadable, filepath.Dir(bundle)) {
				return
			}
			s.loadWhole(t, recorded)
			s.loadPatched(t, recorded, commands)
			s.addUnsavedPDBs(t, commands)
			var running sync.WaitGroup
			for _, command := range commands {
				running.Go(func() {
					if out, err := shell.run(t.Context(), command); err != nil && !lacksOnlyPrometheus(command, out) {
						t.Errorf("%v\n%s\n%s", err, command, out)
					}
				})
			}
			running.Wait()
			maps.Copy(tried, commands)
		})
	}
	t.Logf("%d kinds of command were tried", len(tried))
	if len(tried) < 50 {
		t.Errorf("only %d commands were tried", len(tried))
	}
}

// commandsPrintedFor are the commands of the reports about everything that a recording has, by their shape. The reports are made in this
// process: starting the plugin for each would take minutes.
func commandsPrintedFor(t *testing.T, recorded *snapshot.Snapshot) map[string]string {
	t.Helper()
	all := map[string]string{}
	add := func(r noderes.Report, err error) {
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range r.Findings {
			for _, remedy := range f.Remedies {
				if remedy.Steps.Runnable() && !needsMachine(remedy.Steps) && !cannotRunHere(remedy.Steps) {
					all[shape(remedy.Steps)] = remedy.Command
				}
			}
		}
	}
	const most = 30 // of each kind: the large recordings repeat themselves
	var o diagnose.Options
	pods, _ := recorded.Pods()
	for i := range pods[:min(len(pods), most)] {
		add(diagnose.Pod(recorded, pods[i].Namespace, pods[i].Name, o))
	}
	o.Removal = diagnose.ReadRemoval(recorded, o)
	nodes, _ := recorded.Nodes()
	for i := range nodes[:min(len(nodes), most)] {
		add(diagnose.Node(recorded, nodes[i].Name, o))
	}
	pools, _ := diagnose.NodePools(recorded, o)
	for _, pool := range pools {
		add(diagnose.NodePool(recorded, pool, o))
		add(diagnose.Budgets(recorded, pool, o))
	}
	return all
}

// loadWhole loads a recording until the end of the test, with the namespaces and the workloads of its pods.
func (s *still) loadWhole(t *testing.T, recorded *snapshot.Snapshot) {
	t.Helper()
	ctx := t.Context()
	for _, list := range []string{"pods", "deployments", "poddisruptionbudgets"} {
		data, err := recorded.File("cluster/" + list + ".json")
		if err != nil {
			continue
		}
		for _, item := range mustJSON[struct {
			Items []metav1.PartialObjectMetadata
		}](t, data).Items {
			s.ensureNamespace(ctx, t, item.Namespace)
		}
	}
	t.Cleanup(func() {
		if err := standin.UnloadObjects(context.WithoutCancel(ctx), s.dynamic); err != nil {
			t.Error(err)
		}
	})
	pods, _ := recorded.Pods()
	for i := range pods {
		s.runtimeClass(ctx, t, &pods[i].Spec)
		s.claims(ctx, t, &pods[i])
	}
	if _, err := standin.LoadObjects(ctx, s.dynamic, recorded); err != nil {
		t.Fatal(err)
	}
	// A workload gets the spec of its first pod, which must have the init containers that a rollout has added.
	mostInitContainers := func(left, right corev1.Pod) int {
		return len(right.Spec.InitContainers) - len(left.Spec.InitContainers)
	}
	for _, pod := range slices.SortedStableFunc(slices.Values(pods), mostInitContainers) {
		if ref, ok := workload.Of(&pod.ObjectMeta); ok {
			s.workload(ctx, t, ref, &pod)
		}
	}
	nodes, _ := recorded.Nodes()
	for i := range pods {
		name := pods[i].Spec.NodeName
		if name == "" || slices.ContainsFunc(nodes, func(n corev1.Node) bool { return n.Name == name }) {
			continue
		}
		// The API server checks a resize against the node's allocatable resources.
		size := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("8"), corev1.ResourceMemory: resource.MustParse("32Gi")}
		node, err := s.admin.CoreV1().Nodes().Create(ctx, &corev1.Node{Name: name, Status: corev1.NodeStatus{Capacity: size, Allocatable: size}}, metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, *node)
	}
	for i := range nodes {
		s.kubeletWithLogs(ctx, t, &nodes[i])
	}
}

// loadPatched loads the policies and node classes that a command patches. They come after the pods, which they could reject.
func (s *still) loadPatched(t *testing.T, recorded *snapshot.Snapshot, commands map[string]string) {
	t.Helper()
	script := strings.Join(slices.Collect(maps.Values(commands)), "\n")
	for kind, gvr := range map[string]schema.GroupVersionResource{
		"LimitRange":              {Version: "v1", Resource: "limitranges"},
		"ResourceQuota":           {Version: "v1", Resource: "resourcequotas"},
		"HorizontalPodAutoscaler": {Group: "autoscaling", Version: "v2", Resource: "horizontalpodautoscalers"},
		"CronJob":                 {Group: "batch", Version: "v1", Resource: "cronjobs"},
		"EC2NodeClass":            {Group: "karpenter.k8s.aws", Version: "v1", Resource: "ec2nodeclasses"},
	} {
		list := gvr.Resource
		if isCustom := strings.Contains(gvr.Group, "."); isCustom {
			list = gvr.GroupResource().String()
		}
		editsCronJob := kind == "CronJob" && (strings.Contains(script, "concurrencyPolicy") || strings.Contains(script, " cronjob/")) // no pod names it
		if !strings.Contains(script, " patch "+list+" ") && !editsCronJob {
			continue
		}
		data, err := recorded.File("cluster/" + list + ".json")
		if err != nil {
			t.Fatal(err)
		}
		for _, item := range mustJSON[struct {
			Items []struct {
				Metadata metav1.ObjectMeta
				Spec     map[string]any
			}
		}](t, data).Items {
			client := s.dynamic.Resource(gvr).Namespace(item.Metadata.Namespace)
			name := item.Metadata.Name
			object := &unstructured.Unstructured{Object: map[string]any{"apiVersion": gvr.GroupVersion().String(), "kind": kind, "metadata": map[string]any{"name": name}, "spec": item.Spec}}
			if _, err := client.Create(t.Context(), object, metav1.CreateOptions{}); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = client.Delete(context.WithoutCancel(t.Context()), name, metav1.DeleteOptions{}) })
		}
	}
}

var describedPDB = regexp.MustCompile(`-n (\S+) describe poddisruptionbudgets (\S+)`)

// addUnsavedPDBs creates the PDBs that a command describes, if only an event names them. The cleanup of loadWhole deletes them.
func (s *still) addUnsavedPDBs(t *testing.T, commands map[string]string) {
	t.Helper()
	for _, command := range commands {
		match := describedPDB.FindStringSubmatch(command)
		if match == nil {
			continue
		}
		s.ensureNamespace(t.Context(), t, match[1])
		pdb := &policyv1.PodDisruptionBudget{Name: match[2]}
		if _, err := s.admin.PolicyV1().PodDisruptionBudgets(match[1]).Create(t.Context(), pdb, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
			t.Fatal(err)
		}
	}
}

// kubeletWithLogs is asked by kubectl logs and by top. A node that was recorded without an address gets one.
func (s *still) kubeletWithLogs(ctx context.Context, t *testing.T, recorded *corev1.Node) {
	t.Helper()
	if host, _ := endpoint(recorded); host == "" {
		node, err := s.admin.CoreV1().Nodes().Get(ctx, recorded.Name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "10.244.1.1"}}
		node.Status.DaemonEndpoints.KubeletEndpoint.Port = 10250
		recorded, err = s.admin.CoreV1().Nodes().UpdateStatus(ctx, node, metav1.UpdateOptions{})
		if err != nil {
			t.Fatal(err)
		}
	}
	host, port := endpoint(recorded)
	// An address that another recording had too has its kubelet already.
	_ = s.ServeKubelet(host, port, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/stats/summary") {
			s.serveSummary(w, r)
			return
		}
		fmt.Fprintln(w, "the last words")
	}))
}

// serveSummary gives every loaded pod the same usage, because top fails without any.
func (s *still) serveSummary(w http.ResponseWriter, r *http.Request) {
	pods, err := s.admin.CoreV1().Pods("").List(r.Context(), metav1.ListOptions{})
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	usage := fmt.Sprintf(`"cpu":{"time":%[1]q,"usageNanoCores":1000000},"memory":{"time":%[1]q,"workingSetBytes":1048576}`, time.Now().Format(time.RFC3339))
	var stats []string
	for _, pod := range pods.Items {
		stats = append(stats, fmt.Sprintf(`{"podRef":{"namespace":%q,"name":%q,"uid":%q},%s,"containers":[{"name":%q,%[4]s}]}`,
			pod.Namespace, pod.Name, pod.UID, usage, pod.Spec.Containers[0].Name))
	}
	fmt.Fprintf(w, `{"node":{%s},"pods":[%s]}`, usage, strings.Join(stats, ","))
}

func (c *cluster) ensureNamespace(ctx context.Context, t *testing.T, name string) {
	t.Helper()
	no := false
	_, err := c.admin.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{Name: name}, metav1.CreateOptions{})
	if err == nil || apierrors.IsAlreadyExists(err) {
		_, err = c.admin.CoreV1().ServiceAccounts(name).Create(ctx, &corev1.ServiceAccount{Name: "default", AutomountServiceAccountToken: &no}, metav1.CreateOptions{})
	}
	if err != nil && !apierrors.IsAlreadyExists(err) {
		t.Fatal(err)
	}
}

// claims makes those of a pod's volumes, which few recordings have.
func (s *still) claims(ctx context.Context, t *testing.T, pod *corev1.Pod) {
	t.Helper()
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim == nil {
			continue
		}
		claim := &corev1.PersistentVolumeClaim{Name: v.PersistentVolumeClaim.ClaimName, Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
		}}
		if _, err := s.admin.CoreV1().PersistentVolumeClaims(pod.Namespace).Create(ctx, claim, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
			t.Fatal(err)
		}
	}
}

// runtimeClass makes the one that a pod names.
func (s *still) runtimeClass(ctx context.Context, t *testing.T, pod *corev1.PodSpec) {
	t.Helper()
	if pod.RuntimeClassName == nil {
		return
	}
	class := &nodev1.RuntimeClass{Name: *pod.RuntimeClassName, Handler: "handler"}
	if pod.Overhead != nil {
		class.Overhead = &nodev1.Overhead{PodFixed: pod.Overhead}
	}
	if _, err := s.admin.NodeV1().RuntimeClasses().Create(ctx, class, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
		t.Fatal(err)
	}
}

// workload makes the one that a pod is of, if it is not there.
func (s *still) workload(ctx context.Context, t *testing.T, ref workload.Ref, pod *corev1.Pod) {
	t.Helper()
	set := map[string]string{"of": ref.Name}
	template := corev1.PodTemplateSpec{Labels: set, Spec: *pod.Spec.DeepCopy()}
	template.Spec.EphemeralContainers = nil // a node is kept: some templates name one, which is what is wrong with them
	standin.Complete(&template.Spec)
	spec := map[string]any{}
	template.Spec.RestartPolicy = corev1.RestartPolicyAlways
	if ref.Kind.Kind == workload.Job.Kind {
		template.Spec.RestartPolicy = corev1.RestartPolicyNever
	} else if ref.Kind.Kind != "ReplicationController" { // its selector defaults to the template's labels
		spec["selector"] = map[string]any{"matchLabels": map[string]any{"of": ref.Name}}
	}
	made, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&template)
	if err != nil {
		t.Fatal(err)
	}
	spec["template"] = made
	object := &unstructured.Unstructured{Object: map[string]any{"apiVersion": ref.Kind.APIVersion(), "kind": ref.Kind.Kind, "spec": spec,
		"metadata": map[string]any{"name": ref.Name, "namespace": ref.Namespace}}}
	client := s.dynamic.Resource(schema.GroupVersionResource{Group: ref.Kind.Group, Version: "v1", Resource: ref.Kind.Resource}).Namespace(ref.Namespace)
	if _, err := client.Create(ctx, object, metav1.CreateOptions{}); apierrors.IsAlreadyExists(err) {
		return
	} else if err != nil {
		t.Fatal(err)
	}
	// By default a Job waits for the garbage collector, which does not run here.
	background := metav1.DeletePropagationBackground
	t.Cleanup(func() {
		_ = client.Delete(context.WithoutCancel(ctx), ref.Name, metav1.DeleteOptions{PropagationPolicy: &background})
	})
}
