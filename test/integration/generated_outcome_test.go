package main

import (
	"context"
	"encoding/pem"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

var generatedStates = flag.Int("states", 16, "how many workloads TestGeneratedFixes generates for the real controllers")

// What happens to a namespace after its pods have started. The first two are labels that select a policy and a webhook.
const (
	needsTeam     = "needs-team"
	webhookDown   = "webhook-down"
	podSecurity   = "pod-security"
	noAccount     = "no-account"
	unlistedQuota = "unlisted-quota"
	heldRollout   = "held-rollout"
	sharedValues  = "shared-values"
	undisturbed   = "undisturbed"
)

// serving is a workload named web whose pods are Ready, and sometimes OOMKilled at 256Mi.
type serving struct {
	namespace, state, kind, spec string
	replicas                     int
	// room is the limit in MiB that a quota leaves for each pod.
	room int
}

func generateServing(seed uint64, i int) serving {
	rng := rand.New(rand.NewPCG(seed, uint64(i)))
	states := []string{needsTeam, webhookDown, podSecurity, noAccount, unlistedQuota, heldRollout, sharedValues, undisturbed}
	serving := serving{namespace: fmt.Sprint("serving-", i), state: states[i%len(states)], replicas: pick(rng, 1, 1, 2, 3), room: pick(rng, 260, 400, 600, 2048)}
	shapes := [][2]string{{"StatefulSet", ""}, {"DaemonSet", ""}, {"Deployment", "strategy: {type: Recreate},"}, {"Deployment", ""}}
	switch serving.state {
	case heldRollout:
		shapes = [][2]string{{"StatefulSet", "updateStrategy: {rollingUpdate: {partition: 3}},"}, {"StatefulSet", "updateStrategy: {type: OnDelete},"},
			{"DaemonSet", "updateStrategy: {type: OnDelete},"}, {"Deployment", ""}}
	case sharedValues, unlistedQuota:
		shapes = shapes[:3]
	}
	shape := pick(rng, shapes...)
	serving.kind = shape[0]
	serving.spec = shape[1]
	if serving.kind == "DaemonSet" {
		serving.replicas = 1
	} else {
		serving.spec += fmt.Sprintf(" replicas: %d,", serving.replicas)
	}
	return serving
}

// fixable reports whether the cluster accepts a fix that is worth a restart.
func (s serving) fixable() bool {
	return s.state == undisturbed || s.state == heldRollout || ((s.state == unlistedQuota || s.state == sharedValues) && s.room >= 400)
}

func (s serving) subject() string { return strings.ToLower(s.kind) + "/web" }

// generatedOutcomes pastes each fix. Once the rollout has settled, no workload may have fewer Ready pods, and a pod may differ from
// the one that it replaced only by what the answer showed.
func generatedOutcomes(t *testing.T) {
	h := startHungry(t)
	addPolicy(t, &h.cluster, needsTeam, "", "pods", `'team' in object.metadata.labels`)
	h.addBrokenWebhook(t)
	var mu sync.Mutex
	counts := map[string]int{}
	t.Run("workload", func(t *testing.T) {
		for i := range *generatedStates {
			serving := generateServing(*generatedSeed, i)
			t.Run(fmt.Sprint(i, "-", serving.state), func(t *testing.T) {
				t.Parallel()
				t.Logf("%+v", serving)
				pasted := false
				defer func() {
					mu.Lock()
					defer mu.Unlock()
					counts[fmt.Sprintf("fixable %t, pasted %t, failed %t", serving.fixable(), pasted, t.Failed())]++
				}()
				admin, user := h.serve(t, serving)
				before := h.until(t, serving.namespace, "the pods are listed", func([]corev1.Pod) bool { return true })
				fix := serving.ask(t, user)
				pasted = user.pasteFix(t, fix)
				if pasted {
					serving.judge(t, fix, before, h.settled(t, serving, admin, before))
				} else if serving.fixable() {
					t.Error("no command")
				}
			})
		}
	})
	t.Logf("outcomes: %v", counts)
}

// addBrokenWebhook fails for every pod in the namespaces that have its label.
func (h *hungry) addBrokenWebhook(t *testing.T) {
	t.Helper()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	t.Cleanup(server.Close)
	_, err := h.admin.AdmissionregistrationV1().ValidatingWebhookConfigurations().Create(t.Context(), &registrationv1.ValidatingWebhookConfiguration{
		Name: webhookDown,
		Webhooks: []registrationv1.ValidatingWebhook{{
			Name: "broken.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(registrationv1.SideEffectClassNone), NamespaceSelector: withLabel(webhookDown),
			ClientConfig: registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})},
			Rules: []registrationv1.RuleWithOperations{{Operations: []registrationv1.OperationType{registrationv1.Create},
				APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods"}}},
		}},
	}, metav1.CreateOptions{})
	noError(t, err)
}

// serve starts the workload, and then brings about its state. It returns an admin's terminal and that of the user who asks.
func (h *hungry) serve(t *testing.T, serving serving) (admin, user terminal) {
	t.Helper()
	ns := serving.namespace
	pods := serving.replicas
	h.addNode(t, ns, ns, "32Gi")
	h.ensureNamespace(t.Context(), t, ns)
	admin = h.terminalOf(t, "admin", "system:masters")
	user = admin
	admin.env = append(slices.Clone(admin.env), "NAMESPACE="+ns)
	manifest := strings.ReplaceAll(apps(serving.kind, "", serving.spec, usual), "NAMESPACE", ns)
	switch serving.state {
	case sharedValues:
		pods += 2
		admin.installShared(t, serving)
	case noAccount:
		admin.must(t, "kubectl create serviceaccount web")
		manifest = strings.Replace(manifest, "nodeSelector:", "serviceAccountName: web, nodeSelector:", 1)
		fallthrough
	default:
		admin.write(t, "manifest.yaml", "---\n"+manifest)
		admin.must(t, "kubectl create --validate=false -f manifest.yaml")
	}
	h.flapping.Store(ns, true)
	h.until(t, ns, "all pods were killed and are Ready", func(all []corev1.Pod) bool {
		return len(all) == pods && !slices.ContainsFunc(all, func(p corev1.Pod) bool { return !isReady(&p) || p.Status.ContainerStatuses[0].RestartCount == 0 })
	})
	switch serving.state {
	case needsTeam, webhookDown:
		admin.must(t, "kubectl label namespace "+ns+" "+serving.state+"=yes")
		h.awaitRefusal(t, ns, "default")
	case podSecurity:
		admin.must(t, "kubectl label namespace "+ns+" pod-security.kubernetes.io/enforce=restricted")
		h.awaitRefusal(t, ns, "default")
	case noAccount:
		admin.must(t, "kubectl delete serviceaccount web")
		h.awaitRefusal(t, ns, "web")
	case heldRollout:
		if serving.kind == "Deployment" {
			admin.must(t, "kubectl rollout pause "+serving.subject())
		}
		admin.must(t, "kubectl set image "+serving.subject()+" app=app.invalid/app:canary")
	case unlistedQuota:
		admin.must(t, "kubectl create role user --verb=get,list,create,patch,delete --resource=pods,events,limitranges,deployments,replicasets,statefulsets,daemonsets")
		admin.must(t, "kubectl create rolebinding user --role=user --user="+ns)
		user = h.terminalOf(t, ns)
		fallthrough
	case sharedValues:
		admin.must(t, fmt.Sprintf("kubectl create quota team --hard=limits.memory=%dMi", pods*serving.room))
		admin.must(t, "kubectl wait --timeout=60s --for=jsonpath={.status.used} resourcequota/team")
	}
	admin.awaitController(t, serving)
	return admin, user
}

// installShared installs a chart whose workloads web and web-worker use the same key.
func (terminal terminal) installShared(t *testing.T, serving serving) {
	t.Helper()
	helm, err := exec.LookPath("helm")
	if err != nil {
		prerequisite.Missing(t, "there is no helm")
	}
	noError(t, os.Symlink(helm, filepath.Join(terminal.dir, "programs", "helm")))
	noError(t, os.MkdirAll(filepath.Join(terminal.dir, "CHART", "templates"), 0o700))
	const shared = `{{ toJson .Values.resources }}, env: [{name: MAX_BYTES, value: {{ quote .Values.maxBytes }} }] `
	const labels = "labels: {helm.sh/chart: shop-1.0.0},"
	worker := strings.NewReplacer("name: web", "name: web-worker", "app: web", "app: web-worker").Replace(apps("Deployment", labels, "replicas: 2, strategy: {type: Recreate},", shared))
	terminal.write(t, "CHART/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0")
	terminal.write(t, "CHART/values.yaml", "resources: "+usual)
	terminal.write(t, "CHART/templates/all.yaml", strings.ReplaceAll(apps(serving.kind, labels, serving.spec, shared)+"\n---\n"+worker, "NAMESPACE", serving.namespace))
	terminal.must(t, "helm install web CHART --set maxBytes=10485760 -n "+serving.namespace)
}

// awaitRefusal waits until admission, which reads from caches, refuses a pod.
func (h *hungry) awaitRefusal(t *testing.T, namespace, account string) {
	t.Helper()
	pod := &corev1.Pod{Name: "probe", Labels: map[string]string{"app": "probe"},
		Spec: corev1.PodSpec{ServiceAccountName: account, Containers: []corev1.Container{{Name: "app", Image: "app.invalid/app"}}}}
	noError(t, wait.PollUntilContextTimeout(t.Context(), 200*time.Millisecond, time.Minute, true, func(ctx context.Context) (bool, error) {
		_, err := h.admin.CoreV1().Pods(namespace).Create(ctx, pod, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err != nil, nil
	}))
}

// awaitController waits until the workload's controller has seen its present spec.
func (terminal terminal) awaitController(t *testing.T, serving serving) {
	t.Helper()
	terminal.must(t, fmt.Sprintf(`kubectl wait --timeout=60s %s --for=jsonpath={.status.observedGeneration}="$(kubectl get %[1]s -o jsonpath={.metadata.generation})"`, serving.subject()))
}

// servingFix is the leading fix, with the words that are shown around it.
type servingFix struct {
	managedFix
	Summary string
}

func (s serving) ask(t *testing.T, user terminal) servingFix {
	t.Helper()
	command := "kubectl noderes explain " + s.subject() + " -n " + s.namespace + " --access=api --check=server --sample=0 --timeout=2m -o json"
	if s.state == sharedValues {
		command = "helm get values web --all -n " + s.namespace + " | " + command + " --values -"
	}
	fix := mustJSON[struct {
		Items []struct{ Answer struct{ Fix servingFix } }
	}](t, []byte(user.withoutSecret(t, command))).Items[0].Answer.Fix
	t.Logf("%s\n%s\n%s", fix.Summary, fix.Command, fix.Caution)
	return fix
}

// pasteFix runs the commands of a fix, and reports whether it has any.
func (terminal terminal) pasteFix(t *testing.T, fix servingFix) (pasted bool) {
	t.Helper()
	terminal.write(t, "fix.yaml", fix.Values.YAML)
	if len(fix.Steps) == 0 {
		terminal.must(t, fix.Command)
		return fix.Command != ""
	}
	for _, step := range fix.Steps {
		terminal.must(t, step.Command)
	}
	return fix.lastCommand() != ""
}

// settled returns the pods once all are as many and as Ready as before, and nothing has changed for a while. It gives up on missing ones.
func (h *hungry) settled(t *testing.T, serving serving, admin terminal, before []corev1.Pod) []corev1.Pod {
	t.Helper()
	const (
		quiet    = 3 * time.Second
		patience = 45 * time.Second
	)
	admin.awaitController(t, serving)
	last := ""
	changed := time.Now()
	return h.until(t, serving.namespace, "the rollout has settled", func(pods []corev1.Pod) bool {
		versions := ""
		ready := 0
		for i := range pods {
			versions += pods[i].ResourceVersion + " "
			if isReady(&pods[i]) && pods[i].DeletionTimestamp == nil {
				ready++
			}
		}
		if versions != last {
			last = versions
			changed = time.Now()
		}
		return time.Since(changed) > patience || (ready == len(pods) && ready >= len(before) && time.Since(changed) > quiet)
	})
}

func (s serving) judge(t *testing.T, fix servingFix, before, after []corev1.Pod) {
	t.Helper()
	old := map[string]map[string]string{}
	missing := map[string]int{}
	words := fix.Summary + " " + fix.Caution
	for i := range before {
		app := before[i].Labels["app"]
		old[app] = fieldsOfPod(&before[i])
		missing[app]++
	}
	for i := range after {
		app := after[i].Labels["app"]
		if isReady(&after[i]) {
			missing[app]--
		}
		for field, value := range fieldsOfPod(&after[i]) {
			inChanges := slices.ContainsFunc(fix.Changes, func(c struct{ Field, New string }) bool { return "app "+c.Field == field && sameValue(c.New, value) })
			if shown := (inChanges || strings.Contains(words, value)) && (app == "web" || strings.Contains(words, app)); value != old[app][field] && !shown {
				t.Errorf("pod %s: hidden change of %s, %s → %s", after[i].Name, field, old[app][field], value)
			}
		}
	}
	for app, n := range missing {
		if n > 0 {
			t.Errorf("%s has %d Ready pods fewer", app, n)
		}
	}
}
