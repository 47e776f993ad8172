package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// Each private value has the word hush.
const (
	ec2Class = `{"apiVersion":"karpenter.k8s.aws/v1","kind":"EC2NodeClass","metadata":{"name":"aws"},"spec":{"role":"node","amiSelectorTerms":[{"alias":"al2023@v20261104"}],
		"subnetSelectorTerms":[{"tags":{"cluster":"hush"}}],"securityGroupSelectorTerms":[{"id":"sg-1"}],"tags":{"owner":"hush"},"kubelet":{},"userData":"export PASSWORD=hush-one"}}`
	aksClass    = `{"apiVersion":"karpenter.azure.com/v1beta1","kind":"AKSNodeClass","metadata":{"name":"azure"},"spec":{"tags":{"owner":"hush"},"kubelet":{"podPidsLimit":100}}}`
	poolOfClass = `{"apiVersion":"karpenter.sh/v1","kind":"NodePool","metadata":{"name":%[3]q},"spec":{"template":{"metadata":{"annotations":{"example.com/note":"hush"}},
		"spec":{"requirements":[],"taints":[],"nodeClassRef":{"group":%[1]q,"kind":%[2]q,"name":%[3]q}}}}}`
	cronJob = `{"apiVersion":"batch/v1","kind":"CronJob","metadata":{"name":"report","namespace":"default"},"spec":{"schedule":"0 0 1 1 *","jobTemplate":{"spec":{"template":{"spec":{
		"restartPolicy":"Never","containers":[{"name":"main","image":"registry.invalid/report","resources":{"limits":{"memory":"1Gi"}}}]}}}}}}`
)

// addPoolOfClass creates a NodePool with one node, all with the name of its class, and returns its manifest.
func (s *still) addPoolOfClass(t *testing.T, group, kind, name string) string {
	t.Helper()
	pool := fmt.Sprintf(poolOfClass, group, kind, name)
	s.post(t, "/apis/karpenter.sh/v1/nodepools", pool)
	metadata := fmt.Sprintf(`"metadata":{"name":%q,"labels":{"karpenter.sh/nodepool":%[1]q,"karpenter.sh/registered":"true","karpenter.sh/initialized":"true"}}`, name)
	s.post(t, "/api/v1/nodes", fmt.Sprintf(`{"apiVersion":"v1","kind":"Node",%s,"spec":{"providerID":%q}}`, metadata, name))
	s.post(t, "/apis/karpenter.sh/v1/nodeclaims", fmt.Sprintf(`{"apiVersion":"karpenter.sh/v1","kind":"NodeClaim",%s,"spec":{"requirements":[],"nodeClassRef":{"group":%q,"kind":%q,"name":%q}}}`, metadata, group, kind, name))
	status := fmt.Appendf(nil, `{"status":{"providerID":%q,"nodeName":%[1]q}}`, name)
	if err := s.admin.CoreV1().RESTClient().Patch(types.MergePatchType).AbsPath("/apis/karpenter.sh/v1/nodeclaims", name, "status").Body(status).Do(t.Context()).Error(); err != nil {
		t.Fatal(err)
	}
	return pool
}

// pullRequestRole is the one that the manual gives to a CI job.
func pullRequestRole(t *testing.T) []rbacv1.PolicyRule {
	t.Helper()
	file, err := os.ReadFile(filepath.Join("..", "..", "docs", "rbac", "pull-request.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var role rbacv1.ClusterRole
	if err := yaml.UnmarshalStrict(file, &role); err != nil || len(role.Rules) == 0 {
		t.Fatalf("the file has no role: %v", err)
	}
	return role.Rules
}

// checkChange runs the CI job, and fails if its output or its bundle has a private value. The bundle must give the same comment.
func (s *still) checkChange(t *testing.T, user, manifests string) (status int, comment string) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "change.json")
	bundle := filepath.Join(dir, "bundle.tar.gz")
	kubeconfig, err := s.Kubeconfig(user)
	if err := errors.Join(err, os.WriteFile(file, []byte(manifests), 0o600)); err != nil {
		t.Fatal(err)
	}
	args := []string{"plan", "-f", file, "--fail-on", "warning", "-o", "markdown"}
	out, errs, err := plane.Noderes(t.Context(), s.plugin, dir, kubeconfig, append(args, "--save-bundle", bundle)...)
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		status = exit.ExitCode()
	} else if err != nil {
		t.Fatal(err)
	}
	packed, err := os.ReadFile(bundle)
	if err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	unpacking, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	saved, err := io.ReadAll(unpacking)
	if err != nil || bytes.Contains(slices.Concat(out, errs, saved), []byte("hush")) {
		t.Errorf("a private value is in the output or the bundle: %v", err)
	}
	if again, _, _ := plane.Noderes(t.Context(), s.plugin, dir, "", append(args, "--from", bundle)...); !bytes.Equal(again, out) {
		t.Errorf("live:\n%s\nfrom its bundle:\n%s", out, again)
	}
	return status, string(out)
}

// TestPullRequestOnANodeClass checks files against objects that the API server has given their defaults.
func TestPullRequestOnANodeClass(t *testing.T) {
	s := startStill(t)
	s.define(t.Context(), t, filepath.Join("testdata", "ec2nodeclasses.yaml"), "v1", "ec2nodeclasses")
	s.define(t.Context(), t, filepath.Join("testdata", "aksnodeclasses.yaml"), "v1beta1", "aksnodeclasses")
	s.post(t, "/apis/karpenter.k8s.aws/v1/ec2nodeclasses", ec2Class)
	s.post(t, "/apis/karpenter.azure.com/v1beta1/aksnodeclasses", aksClass)
	s.post(t, "/apis/batch/v1/namespaces/default/cronjobs", cronJob)
	applied := strings.Join([]string{ec2Class, aksClass, cronJob,
		s.addPoolOfClass(t, "karpenter.k8s.aws", "EC2NodeClass", "aws"), s.addPoolOfClass(t, "karpenter.azure.com", "AKSNodeClass", "azure")}, "\n")
	role := pullRequestRole(t)
	s.grant(t, "ci", role...)
	s.grant(t, "without-classes", slices.DeleteFunc(slices.Clone(role), func(r rbacv1.PolicyRule) bool { return strings.HasSuffix(r.Resources[0], "nodeclasses") })...)
	for _, c := range []struct {
		name, user, old, with string
		status                int
		firstLine, field      string
	}{
		{"unchanged", "ci", "", "", 0, "Passed", ""},
		{"another password in userData", "ci", "hush-one", "hush-two", 2, "1 node of NodePool aws", "userData"},
		{"a default of Azure written out", "ci", `"podPidsLimit"`, `"cpuCFSQuota":true,"podPidsLimit"`, 0, "Passed", ""},
		{"another kubelet setting on Azure", "ci", `"podPidsLimit":100`, `"podPidsLimit":200`, 2, "1 node of NodePool azure", "kubelet"},
		{"an annotation of a template", "ci", `note":"hush`, `note":"hush2`, 2, "1 node of NodePool aws", "metadata.annotations"},
		{"the limit of a CronJob", "ci", `"1Gi"`, `"2Gi"`, 1, "Job default/report", "CronJob default/report"}, // no node has room, and there are no prices
		{"no permission for the classes", "without-classes", "", "", 1, "EC2NodeClass aws and AKSNodeClass azure", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			status, comment := s.checkChange(t, c.user, strings.Replace(applied, c.old, c.with, 1))
			if first, _, _ := strings.Cut(comment, "\n"); status != c.status || !strings.Contains(first, c.firstLine) {
				t.Errorf("status %d, want %d and %q in the first line:\n%s", status, c.status, c.firstLine, comment)
			}
			if !strings.Contains(comment, c.field) {
				t.Errorf("the comment does not name %s:\n%s", c.field, comment)
			}
		})
	}
	t.Run("from a bundle that CI collected earlier", func(t *testing.T) {
		dir := t.TempDir()
		kubeconfig, err := s.Kubeconfig("ci")
		noError(t, err)
		_, errOut, err := plane.Noderes(t.Context(), s.plugin, dir, kubeconfig, "collect", "nodepools", "-o", "cluster.tar.gz")
		if err != nil {
			t.Fatalf("%v: %s", err, errOut)
		}
		noError(t, os.WriteFile(filepath.Join(dir, "class.json"), []byte(strings.Replace(ec2Class, "hush-one", "hush-two", 1)), 0o600))
		out, errOut, err := plane.Noderes(t.Context(), s.plugin, dir, "", "plan", "-f", "class.json", "--from", "cluster.tar.gz")
		if want := "1 node of NodePool aws"; err != nil || !bytes.Contains(out, []byte(want)) {
			t.Errorf("want %q, got %v:\n%s%s", want, err, out, errOut)
		}
	})
}
