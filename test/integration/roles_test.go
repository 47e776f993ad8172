package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

var listPodMetrics = rbacv1.PolicyRule{APIGroups: []string{"metrics.k8s.io"}, Resources: []string{"pods", "nodes"}, Verbs: []string{"list", "get"}}

// eventually fails the test if something does not succeed within 30 s.
func eventually(t *testing.T, try func(context.Context) error) {
	t.Helper()
	var last error
	if wait.PollUntilContextTimeout(t.Context(), 100*time.Millisecond, 30*time.Second, true, func(ctx context.Context) (bool, error) {
		last = try(ctx)
		return last == nil, nil
	}) != nil {
		t.Fatal(last)
	}
}

// post creates an object as soon as its resource is served.
func (c *cluster) post(t *testing.T, path, object string) {
	t.Helper()
	eventually(t, func(ctx context.Context) error {
		return c.admin.CoreV1().RESTClient().Post().AbsPath(path).SetHeader("Content-Type", "application/json").Body([]byte(object)).Do(ctx).Error()
	})
}

// serveMetricsAPI has a CustomResourceDefinition stand in for metrics-server: the paths and the authorization are the same, and the role
// is aggregated as in its manifests.
func (c *cluster) serveMetricsAPI(t *testing.T) {
	t.Helper()
	const crds = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
	c.post(t, crds, `{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",
		"metadata":{"name":"pods.metrics.k8s.io","annotations":{"api-approved.kubernetes.io":"unapproved, for a test"}},
		"spec":{"group":"metrics.k8s.io","scope":"Namespaced","names":{"plural":"pods","kind":"PodMetrics"},
		"versions":[{"name":"v1beta1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}}`)
	role := &rbacv1.ClusterRole{Rules: []rbacv1.PolicyRule{listPodMetrics},
		Name: "metrics-reader", Labels: map[string]string{"rbac.authorization.k8s.io/aggregate-to-view": "true"}}
	if _, err := c.admin.RbacV1().ClusterRoles().Create(t.Context(), role, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		after := context.WithoutCancel(t.Context())
		_ = c.admin.RbacV1().ClusterRoles().Delete(after, role.Name, metav1.DeleteOptions{})
		_ = c.admin.CoreV1().RESTClient().Delete().AbsPath(crds, "pods.metrics.k8s.io").Do(after).Error()
	})
}

// withMetricsAPI serves the usage of a pod at 99% of its CPU limit, and of one at 99% of its memory limit.
func (c *cluster) withMetricsAPI(t *testing.T, busy, full *corev1.Pod) {
	t.Helper()
	c.serveMetricsAPI(t)
	for pod, usage := range map[*corev1.Pod]string{
		busy: fmt.Sprintf(`{"cpu":"%du","memory":"1Mi"}`, busy.Spec.Containers[0].Resources.Limits.Cpu().MilliValue()*990),
		full: fmt.Sprintf(`{"cpu":"1m","memory":"%d"}`, full.Spec.Containers[0].Resources.Limits.Memory().Value()*99/100),
	} {
		c.post(t, podMetricsPath(pod.Namespace), fmt.Sprintf(
			`{"apiVersion":"metrics.k8s.io/v1beta1","kind":"PodMetrics","metadata":{"name":%q},"containers":[{"name":%q,"usage":%s}]}`, pod.Name, pod.Spec.Containers[0].Name, usage))
	}
}

// boundTo is the kubeconfig of a new user with a built-in role in one namespace.
func (c *cluster) boundTo(t *testing.T, role, namespace string) string {
	t.Helper()
	user := userName(t)
	bindings := c.admin.RbacV1().RoleBindings(namespace)
	if _, err := bindings.Create(t.Context(), &rbacv1.RoleBinding{
		Name:     user,
		RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role},
		Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: "User", Name: user}},
	}, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bindings.Delete(context.WithoutCancel(t.Context()), user, metav1.DeleteOptions{}) })
	client := c.as(t, user)
	eventually(t, func(ctx context.Context) error {
		if ok, err := allowedIn(ctx, client, namespace, listPodMetrics); !ok {
			return fmt.Errorf("%s does not include the Metrics API: %v", role, err)
		}
		return nil
	})
	return c.userWith(t, nil)
}

// A roleCase is a command with patterns for what it prints. Edit replaces view for that role. An error has the pattern "^error: ".
type roleCase struct {
	command    string
	view, edit []string
}

// denied is an error that names the permission.
func denied(permission string) []string { return []string{"^error: .*" + permission} }

var roleCases = []roleCase{
	{"explain pod oom", []string{"^OOMKilled "}, nil},
	{"explain pod throttled", []string{"^CPU throttled ", "likely from Metrics API", "needs create pods/exec in namespace shop"}, []string{"^CPU throttled ", "cpu.stat"}},
	{"explain pod excl-a --access=api", []string{"memory-near-limit"}, nil},
	{"explain pod excl-a --access=api -o jsonpath={.answer.proof}", []string{"Metrics API"}, nil},
	{"explain pod excl-b", []string{"^Not checked ", "needs create pods/exec in namespace shop"}, []string{"excl-b"}},
	{"explain pod oom --since 1h", []string{"list services"}, nil},
	{"explain pods --max-pods 3 --access=api", []string{"shop/"}, nil},
	{"explain pods -A", denied("list pods"), nil},
	{"explain node " + recording, denied("get nodes"), nil},
	{"explain nodeclaim/any", denied("nodeclaims.karpenter.sh"), nil},
	{"explain nodepool", denied("get configmaps/cluster-autoscaler-status"), nil},
	{"explain finding memory-near-limit", []string{"memory-near-limit"}, nil},
	{"scan", []string{"pod/oom ", "pod/throttled ", "pod/excl-a ", "CPU throttling was not checked for", "create pods/exec in namespace shop"}, []string{"pod/throttled ", "pod/excl-a ", "use --access=exec"}},
	{"scan excl-b", []string{"No problem matches the filter", "CPU throttling was not checked for"}, nil},
	{"scan --access=exec", []string{"pod/throttled ", "needs create pods/exec in namespace shop"}, []string{"pod/throttled "}},
	{"scan -A", denied("list pods"), nil},
	{"scan --nodes", denied("list (nodes|pods of all namespaces)"), nil},
	{"verify pod/oom", []string{"^Failing ", "OOMKilled"}, nil},
	{"verify pod/excl-b --for 1s --sample 0", []string{"^(Too early|Failing) "}, nil},
	{"top pods", []string{`excl-a \S+ 2000m \? 253Mi 256Mi 256Mi 98\.9%`, `besteffort \? 0m - `, "nodes/proxy"}, nil},
	{"top pods --access=exec", []string{"needs create pods/exec in namespace shop"}, []string{`throttled \S+ \S+ >=99\.7%`}},
	{"top workloads", []string{`shop/excl-a 1 2 \S+ 256Mi 253Mi`}, nil},
	{"top nodepools", denied("list nodes"), nil},
	{"top nodes", denied("list nodes"), nil},
	{"placement " + recording, denied("get nodes"), nil},
	{"whatif pod/excl-a --node " + recording, denied("get nodes"), nil},
	{"budgets", denied("get configmaps/cluster-autoscaler-status"), nil},
	{"plan", denied("get configmaps/cluster-autoscaler-status"), nil},
	{"collect pod/throttled -o BUNDLE", []string{"needs create pods"}, nil},
	{"cleanup", denied("list pods in namespace default"), nil},
	{"demo", []string{"karpenter"}, nil},
	{"options", []string{"--kubeconfig"}, nil},
	{"version", []string{"noderes"}, nil},
}

// TestBuiltInRoles: a user with view or edit in one namespace gets from every command an answer or the missing permission, and no
// all-clear for what was not read.
func TestBuiltInRoles(t *testing.T) {
	defer live.noLeftover(t)
	named := func(name string) *corev1.Pod {
		return &live.pods[slices.IndexFunc(live.pods, func(p corev1.Pod) bool { return p.Name == name })]
	}
	live.withMetricsAPI(t, named("throttled"), named("excl-a"))
	allClear := regexp.MustCompile(`No problems found|Nothing to scan|(?m)^Healthy`)
	for _, role := range []string{"view", "edit"} {
		t.Run(role, func(t *testing.T) {
			user := live.boundTo(t, role, "shop")
			inNamespace(t, user, "shop")
			for _, c := range roleCases {
				home := t.TempDir()
				want := c.view
				if role == "edit" && c.edit != nil {
					want = c.edit
				}
				out, errs, err := plane.Noderes(t.Context(), live.plugin, home, user, strings.Fields(strings.Replace(c.command, "BUNDLE", filepath.Join(home, "b.tar.gz"), 1))...)
				printed := string(out) + string(errs)
				t.Logf("%s: %v\n%s", c.command, err, printed)
				if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.ExitCode() == 2 { // verify's answer is not fixed
					err = nil
				}
				if (err != nil) != strings.HasPrefix(want[0], "^error: ") {
					t.Errorf("%s: error %v", c.command, err)
				}
				for _, pattern := range want {
					if !regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(printed), " ") + " ") {
						t.Errorf("%s does not print %q", c.command, pattern)
					}
				}
				if (role == "view" || c.edit == nil) && !strings.HasPrefix(c.command, "explain finding") && allClear.MatchString(printed) {
					t.Errorf("%s gives an all-clear", c.command)
				}
			}
		})
	}
}

// TestBuiltInRolesCoverEveryCommand keeps a new command from being left out.
func TestBuiltInRolesCoverEveryCommand(t *testing.T) {
	out, _, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), "", "__complete", "")
	if err != nil {
		t.Fatal(err)
	}
	commands := regexp.MustCompile(`(?m)^([a-z]+)\t`).FindAllSubmatch(out, -1)
	if len(commands) == 0 {
		t.Fatalf("no commands in %s", out)
	}
	for _, match := range commands {
		name := string(match[1])
		if name != "help" && name != "completion" && !slices.ContainsFunc(roleCases, func(c roleCase) bool { return strings.Fields(c.command)[0] == name }) {
			t.Errorf("no case runs %s", name)
		}
	}
}

// inNamespace sets the namespace of a kubeconfig's contexts.
func inNamespace(t *testing.T, kubeconfig, namespace string) {
	t.Helper()
	config, err := clientcmd.LoadFromFile(kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range config.Contexts {
		c.Namespace = namespace
	}
	if err := clientcmd.WriteToFile(*config, kubeconfig); err != nil {
		t.Fatal(err)
	}
}
