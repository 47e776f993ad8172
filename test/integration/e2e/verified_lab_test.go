//go:build unix

package e2e

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/change"
	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// numaLab is a user who does what a fix says, and nothing else.
type numaLab struct {
	kubectl string
	// defaults and config are the kubelet's configuration at boot and now, as JSON.
	defaults, config []byte
	// subject is what the user asked about. bare is its manifest, if it has no controller.
	subject string
	bare    *corev1.Pod
	// defaultFlags makes each question start its own debug pod, with the default timeout.
	defaultFlags bool
}

// viaAgent spares the node a debug pod for each question. A DaemonSet outlasts a drain.
const viaAgent = "--via=daemonset/" + namespace + "/agent"

func bootNUMALab(t *testing.T, shape machine.Shape) *numaLab {
	t.Helper()
	config, err := yaml.YAMLToJSON(testdata(t, "kubelet.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	lab := newNUMALab(t, config)
	boot(t, machine.Spec{Shape: shape, Files: map[string][]byte{"kubelet.yaml": config}})
	lab.startAgent(t)
	return lab
}

// newNUMALab takes the kubelet's configuration at boot, as JSON.
func newNUMALab(t *testing.T, config []byte) *numaLab {
	t.Helper()
	programs, err := programsOf(machine.Variant{})
	if err != nil {
		t.Fatal(err)
	}
	kubectl, err := exec.LookPath(cmp.Or(programs["kubectl"], "kubectl"))
	if err != nil {
		t.Fatal(err)
	}
	return &numaLab{kubectl: kubectl, defaults: config, config: config}
}

func (l *numaLab) startAgent(t *testing.T) {
	t.Helper()
	template := sleepingTemplate("agent", "agent")
	template.Spec.Volumes = []corev1.Volume{{Name: "root", HostPath: &corev1.HostPathVolumeSource{Path: "/"}}}
	template.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "root", MountPath: "/host", ReadOnly: true}}
	template.Spec.Containers[0].SecurityContext = &corev1.SecurityContext{Privileged: new(true)}
	agent := &appsv1.DaemonSet{
		Name: "agent",
		Spec: appsv1.DaemonSetSpec{Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template},
	}
	if _, err := live.client.AppsV1().DaemonSets(namespace).Create(t.Context(), agent, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	l.awaitKubelet(t)
}

// run starts a scenario on an empty node with these kubelet settings.
func (l *numaLab) run(t *testing.T, name, settings string, scenario func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		l.bare = nil
		l.sh(t, "kubectl delete deployments,replicasets,statefulsets,jobs --all --ignore-not-found && kubectl uncordon "+node)
		await(t, "an empty node", func(ctx context.Context) bool {
			client := live.client.CoreV1().Pods(namespace)
			apps := metav1.ListOptions{LabelSelector: "app"}
			list, err := client.List(ctx, apps)
			return errors.Join(err, client.DeleteCollection(ctx, metav1.DeleteOptions{}, apps)) == nil && len(list.Items) == 0
		})
		if l.writeConfig(t, l.defaults, []byte(settings)) {
			l.restartKubelet(t, "/var/lib/kubelet/cpu_manager_state")
		}
		scenario(t)
	})
}

// writeConfig gives the kubelet a patched configuration, and reports whether that is a change.
func (l *numaLab) writeConfig(t *testing.T, config, patch []byte) bool {
	t.Helper()
	patched, err := jsonpatch.MergePatch(config, patch)
	if err != nil {
		t.Fatal(err)
	}
	if jsonpatch.Equal(patched, l.config) {
		return false
	}
	l.config = patched
	shell(t, "echo "+base64.StdEncoding.EncodeToString(patched)+" | base64 -d > /node/kubelet.yaml")
	return true
}

func (l *numaLab) restartKubelet(t *testing.T, deleted ...string) {
	t.Helper()
	shell(t, "rm -f "+strings.Join(deleted, " ")+"; systemctl restart kubelet")
	l.awaitKubelet(t)
}

// awaitKubelet waits until the kubelet has admitted its pods, which it does only after its resource managers have started.
func (l *numaLab) awaitKubelet(t *testing.T) {
	t.Helper()
	home := t.TempDir()
	await(t, "the kubelet", func(ctx context.Context) bool {
		return l.command(ctx, home, "kubectl exec daemonset/agent -- true").Run() == nil && live.nodeReady(ctx)
	})
}

func (l *numaLab) command(ctx context.Context, home, script string) *exec.Cmd {
	command := exec.CommandContext(ctx, "sh", "-ec", script)
	command.Env = []string{"HOME=" + home, "KUBECONFIG=" + live.kubeconfig, "PATH=" + filepath.Dir(l.kubectl) + ":" + os.Getenv("PATH")}
	command.Dir = home
	return command
}

func (l *numaLab) sh(t *testing.T, script string) {
	t.Helper()
	t.Log(script)
	if out, err := l.command(t.Context(), t.TempDir(), script).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// ask returns the reports of a live run, and logs its screen. go test -artifacts keeps its bundle.
func (l *numaLab) ask(t *testing.T, args ...string) []noderesreport.Report {
	t.Helper()
	if l.defaultFlags {
		return askByDefault(t, args...)
	}
	bundle := filepath.Join(t.ArtifactDir(), args[0]+".tar.gz")
	flags := []string{viaAgent, "--timeout=5m", "--save-bundle", bundle, "-o", "json"}
	out, errs, runErr := plane.Noderes(t.Context(), plugin, t.TempDir(), live.kubeconfig, slices.Concat(args, flags)...)
	screen, _, _ := plane.Noderes(t.Context(), plugin, t.TempDir(), "", args[0], args[1], "--from", bundle)
	t.Logf("%s\n%s%s", strings.Join(args, " "), screen, errs)
	if runErr != nil {
		t.Fatal(runErr)
	}
	return reportsOf(t, out)
}

// askByDefault returns the reports of a live run without any flag but the format. go test -artifacts keeps them.
func askByDefault(t *testing.T, args ...string) []noderesreport.Report {
	t.Helper()
	begin := time.Now()
	out, errs, runErr := plane.Noderes(t.Context(), plugin, t.TempDir(), live.kubeconfig, append(args, "-o", "json")...)
	name := args[0] + time.Now().Format("-150405") + ".json"
	if err := os.WriteFile(filepath.Join(t.ArtifactDir(), name), out, 0o600); err != nil || len(out) == 0 {
		t.Fatalf("%v: %v\n%s", args, errors.Join(err, runErr), errs)
	}
	reports := reportsOf(t, out)
	answer := reports[0].Answer
	t.Logf("%s, %.0f s: %s: %s. %s %v", strings.Join(args, " "), time.Since(begin).Seconds(),
		answer.Heading(), answer.Headline, cmp.Or(answer.Fix, &noderesreport.Fix{}).Summary, reports[0].Incomplete)
	return reports
}

func reportsOf(t *testing.T, out []byte) []noderesreport.Report {
	t.Helper()
	var single noderesreport.Report
	var list noderesreport.List
	if err := errors.Join(json.Unmarshal(out, &single), json.Unmarshal(out, &list)); err != nil {
		t.Fatal(err)
	}
	if len(list.Items) > 0 {
		return list.Items
	}
	return []noderesreport.Report{single}
}

// firstFix returns the fix on the screen of explain, whose cause must have this code.
func (l *numaLab) firstFix(t *testing.T, subject string, code noderesreport.Code) noderesreport.Fix {
	t.Helper()
	l.subject = subject
	answer := withPrintedTimeout(t, l.ask(t, "explain", subject)[0].Answer, subject)
	if answer.Code != code || answer.Fix == nil {
		t.Fatalf("want a fix for %s", code)
	}
	return *answer.Fix
}

var timeoutFlag = regexp.MustCompile(`--timeout=\w+`)

// withPrintedTimeout asks once more if the answer's next step is to allow more time. A rejection loop fills the one emulated CPU, which makes
// the debug pod's script much slower than on hardware.
func withPrintedTimeout(t *testing.T, answer *noderesreport.Answer, subject string) *noderesreport.Answer {
	t.Helper()
	if answer.Action != noderesreport.ActionNext || answer.Fix == nil || !timeoutFlag.MatchString(answer.Fix.Command) {
		return answer
	}
	// The command names one rejected pod, and the loop may have replaced it by now.
	return askByDefault(t, "explain", subject, timeoutFlag.FindString(answer.Fix.Command))[0].Answer
}

// optionalFix returns the fix that placement -o wide has for a pod on shared CPUs.
func (l *numaLab) optionalFix(t *testing.T, subject string, code noderesreport.Code) noderesreport.Fix {
	t.Helper()
	l.subject = subject
	for _, r := range findingOf(t, l.ask(t, "placement", subject)[0], code).Remedies {
		if len(r.Edits) > 0 {
			return noderesreport.Fix{Command: r.Command, Steps: r.Procedure, Edits: r.Edits, Verify: r.Verify}
		}
	}
	t.Fatalf("%s has no fix with an edit", code)
	return noderesreport.Fix{}
}

// followToFixed performs a fix, and returns the report of its Verify command.
func (l *numaLab) followToFixed(t *testing.T, advised noderesreport.Fix) noderesreport.Report {
	t.Helper()
	verify, found := strings.CutPrefix(advised.Verify, "kubectl noderes ")
	if !found {
		t.Fatal("the fix has no Verify")
	}
	l.follow(t, advised)
	verified := l.ask(t, strings.Fields(verify)...)[0]
	if answer := verified.Answer; answer.State != noderesreport.StateFixed || answer.Heading() != "Fixed" {
		t.Fatalf("verify says %s", answer.Heading())
	}
	return verified
}

func (l *numaLab) follow(t *testing.T, advised noderesreport.Fix) {
	t.Helper()
	if len(advised.Steps) == 0 {
		l.sh(t, advised.Command)
	}
	for _, step := range advised.Steps {
		if step.Manual != "" {
			l.doByHand(t, step.Manual, advised.Edits)
		} else {
			l.sh(t, step.Command)
		}
	}
}

var checkpointPath = regexp.MustCompile(`/[\w/]+_manager_state`)

func (l *numaLab) doByHand(t *testing.T, step string, edits []change.Edit) {
	t.Helper()
	t.Log(step)
	says := func(words string) bool { return strings.Contains(strings.ToLower(step), words) }
	switch {
	case says("drain the node"):
		l.sh(t, "kubectl drain "+node+" --ignore-daemonsets --force --timeout=10m")
	case says("make the change"):
		for _, edit := range edits {
			if edit.Kind == change.KubeletKind {
				l.writeConfig(t, l.config, edit.Patch)
			} else if edit.Kind == "Job" {
				l.replaceJob(t, edit)
			}
		}
	case says("wait for the job"):
		t.Log("the Job controller creates it")
	case says("restart the kubelet"):
		l.restartKubelet(t, checkpointPath.FindAllString(step, -1)...)
	case says("uncordon the node"):
		l.sh(t, "kubectl uncordon "+node)
	case says("nodename: "+node) && l.bare != nil:
		l.bare.Spec.NodeName = node
		l.recreate(t)
	case says("recreate the pod"):
		l.recreate(t)
	case says("on a node without this setting"):
		t.Log("the cluster has no other node")
	default:
		t.Fatal("this step is not understood")
	}
}

func (l *numaLab) createBare(t *testing.T, name, cpus string) {
	t.Helper()
	template := pinnedDeployment(name, cpus).Spec.Template
	template.Name = name
	l.subject = "pod/" + name
	l.bare = &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	l.recreate(t)
}

func (l *numaLab) recreate(t *testing.T) {
	t.Helper()
	_, name, _ := strings.Cut(l.subject, "/")
	l.sh(t, "kubectl delete pods --timeout=10m -l app="+name)
	if l.bare == nil {
		return
	}
	if _, err := live.client.CoreV1().Pods(namespace).Create(t.Context(), l.bare, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
}
