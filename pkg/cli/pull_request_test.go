package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/cases"
)

const pullRequestCluster = "testdata/pull-request/cluster"

// fileEdit replaces text in a file of the repository. Without old, it writes a new file.
type fileEdit struct{ file, old, with string }

// editedCopy is a copy of a directory with edits.
func editedCopy(t *testing.T, from string, edits ...fileEdit) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	for _, e := range edits {
		path := filepath.Join(dir, e.file)
		text := e.with
		if e.old != "" {
			data, err := os.ReadFile(path)
			if err != nil || !strings.Contains(string(data), e.old) {
				t.Fatalf("%s has no %q: %v", e.file, e.old, err)
			}
			text = strings.Replace(string(data), e.old, e.with, 1)
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// pullRequest is a repository that is as in the cluster, but for the edits.
func pullRequest(t *testing.T, edits ...fileEdit) string {
	t.Helper()
	return editedCopy(t, "testdata/pull-request/repo", edits...)
}

// consequences are what a report says of a change, without its sentences.
func consequences(t *testing.T, out string) string {
	t.Helper()
	var r report.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var all []string
	for _, d := range r.Plan.Applied.Drift {
		all = append(all, "drifts by "+strings.Join(append(d.Fields, d.NodeClassFields...), ","))
	}
	for _, d := range r.Plan.Applied.MayDrift {
		all = append(all, "may drift by "+strings.Join(d.NodeClassFields, ","))
	}
	for _, f := range r.Findings {
		all = append(all, string(f.Code)+"@"+f.Subject.Name)
	}
	if len(r.Plan.Applied.Pending) > 0 {
		all = append(all, "pending")
	}
	for _, u := range r.Plan.Applied.Unchecked {
		all = append(all, "unchecked "+u.Object)
	}
	return strings.Join(all, "; ")
}

const (
	allFiles    = "resources: [class.yaml, pool.yaml, gateway.yaml, search.yaml, logs.yaml]\n"
	podLabels   = "      labels: {app: search}\n"
	protected   = "      annotations: {karpenter.sh/do-not-disrupt: \"true\"}\n"
	searchImage = "search:1.8.0\n"
	after5m     = "    consolidateAfter: 5m\n"
)

func javaHeap(size string) fileEdit {
	return fileEdit{"search.yaml", searchImage, searchImage + "          env: [{name: JAVA_TOOL_OPTIONS, value: -Xmx" + size + "}]\n"}
}

// The truths were written before the first run. A harmless change has none.
func TestPullRequests(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		edits []fileEdit
		truth string
	}{
		"a hop limit for containers": {[]fileEdit{{"class.yaml", "  kubelet:", "  metadataOptions: {httpPutResponseHopLimit: 2}\n  kubelet:"}}, "drifts by metadataOptions"},
		"security groups by other IDs": {[]fileEdit{{"class.yaml", "  securityGroupSelectorTerms:\n    - tags:\n        karpenter.sh/discovery: shop\n",
			"  securityGroupSelectorTerms: [{id: sg-0123abcd}, {id: sg-0456ef01}]\n"}}, "drifts by securityGroupSelectorTerms"},
		"the latest image":        {[]fileEdit{{"class.yaml", "@v20261104", "@latest"}}, "may drift by amiSelectorTerms"},
		"an empty list of taints": {[]fileEdit{{"pool.yaml", "      requirements:", "      taints: []\n      requirements:"}}, "drifts by spec.taints"},
		"an overlay with a larger disk": {[]fileEdit{{"kustomization.yaml", "", allFiles +
			"patches: [{target: {kind: EC2NodeClass}, patch: '- {op: replace, path: /spec/blockDeviceMappings/0/ebs/volumeSize, value: 100Gi}'}]"}}, "drifts by blockDeviceMappings"},
		"fewer replicas than the PDB needs": {[]fileEdit{{"gateway.yaml", "replicas: 4", "replicas: 3"}}, "pdb-blocks@gateway"},
		"do-not-disrupt":                    {[]fileEdit{{"search.yaml", podLabels, podLabels + protected}}, "pod-do-not-disrupt@search"},
		"a heap above the limit":            {[]fileEdit{javaHeap("20g")}, "memory-near-limit@search"},
		"a CPU limit below usage":           {[]fileEdit{{"gateway.yaml", "cpu: 250m", "cpu: 100m"}, {"gateway.yaml", "{memory: 2Gi}", "{cpu: 100m, memory: 2Gi}"}}, "cpu-quota-throttled@gateway"},
		"a freeze that never ends": {[]fileEdit{{"pool.yaml", after5m, after5m +
			"    budgets: [{nodes: 10%}, {nodes: \"0\", reasons: [Drifted]}]\n"}}, "budget-zero-always@general"},

		"a new image tag":           {edits: []fileEdit{{"search.yaml", "1.8.0", "1.9.0"}, {"logs.yaml", "logs:2", "logs:3"}}},
		"a heap that fits":          {edits: []fileEdit{javaHeap("6g")}},
		"one more subnet":           {edits: []fileEdit{{"class.yaml", "  securityGroupSelectorTerms:", "    - id: subnet-0dddddddd\n  securityGroupSelectorTerms:"}}},
		"the running image by ID":   {edits: []fileEdit{{"class.yaml", "    - alias: al2023@v20261104\n", "    - id: ami-0a1b2c3d4e5f60718\n  amiFamily: AL2023\n"}}},
		"other spellings":           {edits: []fileEdit{{"class.yaml", "80Gi", "81920Mi"}, {"class.yaml", "/dev/xvdb\n", "/dev/xvdb\n      rootVolume: false\n"}}},
		"prefix delegation":         {edits: []fileEdit{{"class.yaml", "  kubelet:", "  ipPrefixCount: 1\n  kubelet:"}}},
		"an overlay that adds tags": {edits: []fileEdit{{"kustomization.yaml", "", allFiles + "labels: [{pairs: {team: platform}}]"}}},
		"a PDB in other terms":      {edits: []fileEdit{{"gateway.yaml", "minAvailable: 3", "maxUnavailable: 25%"}}},
		"a higher memory limit":     {edits: []fileEdit{{"gateway.yaml", "{memory: 2Gi}", "{memory: 3Gi}"}, {"extra.yaml", "", "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: a}}"}}},
		"a freeze in office hours": {edits: []fileEdit{{"pool.yaml", after5m, after5m +
			"    budgets: [{nodes: 10%}, {nodes: \"0\", reasons: [Drifted, Underutilized], schedule: \"0 8 * * 1-5\", duration: 10h}]\n"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want := ExitReport
			if c.truth != "" {
				want = ExitFinding
			}
			out, _ := run(t, want, "plan", "-f", pullRequest(t, c.edits...), "--from", pullRequestCluster, "--fail-on", "warning", "-o", "json")
			if got := consequences(t, out); got != c.truth {
				t.Errorf("got %q, want %q", got, c.truth)
			}
		})
	}
}

// The pods of gateway use 1400Mi.
func TestAMemoryLimitNeedsATenthOfRoom(t *testing.T) {
	t.Parallel()
	for limit, status := range map[string]int{"1399Mi": ExitFinding, "1555Mi": ExitFinding, "1556Mi": ExitReport} {
		run(t, status, "plan", "-f", pullRequest(t, fileEdit{"gateway.yaml", "2Gi", limit}), "--from", pullRequestCluster, "--fail-on", "warning")
	}
}

func TestANewWorkloadUnderClusterAutoscaler(t *testing.T) {
	t.Parallel()
	bundle := cases.Path(t, "scale-down/ca-removes-a-node-at-the-threshold/bundle")
	const (
		evictable = `cluster-autoscaler.kubernetes.io/safe-to-evict: "true"`
		protected = `cluster-autoscaler.kubernetes.io/safe-to-evict: "false"`
	)
	for _, c := range []struct{ annotations, volumes, want string }{
		{"", "", ""},
		{"", "{name: tmp, emptyDir: {}}", "ca-local-storage@cache"},
		{evictable, "{name: tmp, emptyDir: {}}", ""},
		{protected, "", "ca-pod-not-safe-to-evict@cache"},
	} {
		file := fileWith(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: cache}\nspec: {template: {metadata: {annotations: {"+c.annotations+
			"}}, spec: {volumes: ["+c.volumes+"], containers: [{name: a}]}}}")
		out, _ := run(t, ExitReport, "plan", "-f", file, "--from", bundle, "-o", "json")
		if got := consequences(t, out); got != c.want {
			t.Errorf("%s %s: got %q, want %q", c.annotations, c.volumes, got, c.want)
		}
	}
}

func TestTheRulesJudgeANewPoolSetting(t *testing.T) {
	t.Parallel()
	for setting, c := range map[string]struct {
		status int
		want   string
	}{
		after5m + `    budgets: [{nodes: "1", schedule: "0 25 * * *", duration: 1h}]` + "\n": {ExitFinding, "budget-invalid@general"},
		"    consolidateAfter: Never\n":                  {ExitFinding, "consolidation-never@general"},
		after5m + "    consolidationPolicy: WhenEmpty\n": {ExitReport, "policy-when-empty@general"},
	} {
		out, _ := run(t, c.status, "plan", "-f", pullRequest(t, fileEdit{"pool.yaml", after5m, setting}), "--from", pullRequestCluster, "--fail-on", "warning", "-o", "json")
		if got := consequences(t, out); got != c.want {
			t.Errorf("%s: got %q, want %q", setting, got, c.want)
		}
	}
}

func TestAProblemOfTheClusterDoesNotFailAChange(t *testing.T) {
	t.Parallel()
	cluster := editedCopy(t, pullRequestCluster,
		fileEdit{"cluster/poddisruptionbudgets.json", `"minAvailable":3`, `"minAvailable":4`},
		fileEdit{"cluster/poddisruptionbudgets.json", `"desiredHealthy":3,"disruptionsAllowed":1`, `"desiredHealthy":4,"disruptionsAllowed":0`},
		fileEdit{"cluster/nodepools.karpenter.sh.json", `"10%"`, `"0"`})
	known := []fileEdit{{"gateway.yaml", "minAvailable: 3", "minAvailable: 100%"}, {"pool.yaml", after5m, "    consolidateAfter: 9m\n    budgets: [{nodes: \"0\"}]\n"}}
	run(t, ExitReport, "plan", "-f", pullRequest(t, known...), "--from", cluster, "--fail-on", "warning")

	// Each node is blocked already, which must not hide another blocker.
	more := append(known, fileEdit{"search.yaml", podLabels, podLabels + protected})
	out, _ := run(t, ExitFinding, "plan", "-f", pullRequest(t, more...), "--from", cluster, "--fail-on", "warning", "-o", "json")
	if got := consequences(t, out); got != "pod-do-not-disrupt@search" {
		t.Errorf("got %q", got)
	}
}

func TestWhatWasNotCheckedIsInEveryFormat(t *testing.T) {
	t.Parallel()
	withoutUsage := editedCopy(t, pullRequestCluster)
	if err := os.Remove(filepath.Join(withoutUsage, "cluster/pods.metrics.k8s.io.json")); err != nil {
		t.Fatal(err)
	}
	cutClass := editedCopy(t, pullRequestCluster, fileEdit{"cluster/ec2nodeclasses.karpenter.k8s.aws.json", "",
		`{"kind":"List","items":[{"metadata":{"name":"default"},"spec":{"amiSelectorTerms":[{"alias":"al2023@v20261104"}]}}]}`})
	for _, c := range []struct {
		object, cluster string
		edits           []fileEdit
	}{
		{"PriorityClass batch", pullRequestCluster, []fileEdit{{"priority.yaml", "", "{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: batch}, value: 1}"}}},
		{"EC2NodeClass default", pullRequestCluster, []fileEdit{{"class.yaml", "  kubelet:", "  enclaves: true\n  kubelet:"}}},
		{"EC2NodeClass default", cutClass, nil},
		{"Deployment edge/gateway", withoutUsage, []fileEdit{{"gateway.yaml", "{memory: 2Gi}", "{memory: 1Gi}"}}},
		{"HelmRelease default/shop", pullRequestCluster, []fileEdit{{"release.yaml", "", "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: shop}}"}}},
		{"Kafka default/events", pullRequestCluster, []fileEdit{{"kafka.yaml", "", "{apiVersion: kafka.strimzi.io/v1, kind: Kafka, metadata: {name: events}, spec: {resources: {limits: {memory: 1Gi}}}}"}}},
	} {
		repo := pullRequest(t, c.edits...)
		for _, format := range []string{"text", "wide", "markdown", "html", "json", "yaml"} {
			out, _ := run(t, ExitError, "plan", "-f", repo, "--from", c.cluster, "--fail-on", "warning", "-o", format)
			if !strings.Contains(strings.Join(strings.Fields(out), " "), "check "+c.object) {
				t.Errorf("-o %s does not name %s:\n%.2000s", format, c.object, out)
			}
		}
	}
}

func TestTheLiteralsOfTerraformAreChecked(t *testing.T) {
	t.Parallel()
	class, err := os.ReadFile("testdata/pull-request/repo/class.yaml")
	if err != nil {
		t.Fatal(err)
	}
	resource := "resource \"kubectl_manifest\" \"class\" {\n  yaml_body = <<YAML\n" + strings.Replace(string(class), "shop-node", "${module.eks.role}", 1) + "YAML\n}\n"
	for text, c := range map[string]struct {
		status int
		want   string
	}{
		resource: {ExitError, "unchecked EC2NodeClass default"},
		strings.Replace(resource, "maxPods: 58", "maxPods: 110", 1): {ExitFinding, "drifts by kubelet; unchecked EC2NodeClass default"},
	} {
		file := filepath.Join(pullRequest(t, fileEdit{"main.tf", "", text}), "main.tf")
		out, _ := run(t, c.status, "plan", "-f", file, "--from", pullRequestCluster, "--fail-on", "warning", "-o", "json")
		if got := consequences(t, out); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestUserDataIsInNoOutput(t *testing.T) {
	t.Parallel()
	repo := pullRequest(t, fileEdit{"class.yaml", "#!/bin/bash", "#!/bin/bash\n    join hush"})
	for _, format := range []string{"text", "wide", "markdown", "html", "json", "yaml"} {
		out, errOut := run(t, ExitFinding, "plan", "-f", repo, "--from", pullRequestCluster, "--fail-on", "warning", "-o", format)
		if strings.Contains(out+errOut, "hush") || strings.Contains(out+errOut, "max_map_count") || !strings.Contains(out, "userData") {
			t.Errorf("-o %s:\n%.2000s", format, out)
		}
	}
}

func TestPullRequestGolden(t *testing.T) {
	t.Setenv("LC_ALL", "C.UTF-8")
	userData := fileEdit{"class.yaml", "262144", "524288"}
	for name, edits := range map[string][]fileEdit{
		"unchanged": nil,
		"window":    {userData, {"pool.yaml", after5m, after5m + "    budgets: [{nodes: \"2\"}, {nodes: \"0\", reasons: [Drifted], schedule: \"0 0 * * *\", duration: 20h}]\n"}},
		"held":      {userData, {"gateway.yaml", "minAvailable: 3", "minAvailable: 4"}, {"logs.yaml", "cpu: 50m", "cpu: 2"}},
		"limit":     {{"gateway.yaml", "{memory: 2Gi}", "{memory: 1Gi}"}},
	} {
		args := []string{"plan", "-f", pullRequest(t, edits...), "--from", pullRequestCluster, "--at", "2026-12-14T10:00:00Z"}
		compareGolden(t, "testdata/golden/pull-request/"+name+".txt", args...)
		compareGolden(t, "testdata/golden/pull-request/"+name+".md", append(args, "-o", "markdown")...)
	}
}

// The example of the manual is the NodePool of the recording, but for its label.
func TestTheExampleDriftsOnlyByItsLabel(t *testing.T) {
	t.Parallel()
	dir := editedCopy(t, "../../docs/examples", fileEdit{"general.yaml", "    metadata:\n      labels: {team: platform}\n", ""})
	run(t, ExitReport, "plan", "-f", filepath.Join(dir, "general.yaml"), "--from", "demo/fleet", "--fail-on", "warning")
}
