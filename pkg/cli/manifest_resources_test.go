package cli

import (
	"slices"
	"strings"
	"testing"
)

func podWithResources(resources string) string {
	return "apiVersion: v1\nkind: Pod\nmetadata: {name: api}\nspec: {containers: [{name: app, resources: {" + resources + "}}]}\n"
}

func TestResourcesThatTheAPIServerRejects(t *testing.T) {
	for resources, want := range map[string]string{
		"requests: {nvidia.com/gpu: 1}":                                                   "RequestNeedsLimit",
		"requests: {nvidia.com/gpu: 1}, limits: {nvidia.com/gpu: 2}":                      "RequestNeedsLimit",
		"requests: {hugepages-2Mi: 4Mi, memory: 1Gi}":                                     "RequestNeedsLimit",
		"limits: {nvidia.com/gpu: 500m}":                                                  "InvalidAmount",
		"limits: {hugepages-2Mi: 4Mi}":                                                    "InvalidAmount",
		"limits: {hugepages-2Mi: 3Mi, memory: 1Gi}":                                       "InvalidAmount",
		"limits: {gpu: 1}":                                                                "UnknownResource",
		"limits: {nvidia.com/gpu: 1, hugepages-2Mi: 4Mi, cpu: 1, ephemeral-storage: 1Gi}": "",
		"requests: {kubernetes.io/batch-cpu: 100m}":                                       "",
	} {
		got := ""
		for _, row := range simulated(t, "scan", "-f", textFile(t, podWithResources(resources))).Scan.Rows {
			got += string(row.Answer.Reason)
		}
		if got != want {
			t.Errorf("%s: %q, want %q", resources, got, want)
		}
	}
}

func TestOnlyOnePlausibleUnitBecomesAnEdit(t *testing.T) {
	for resources, want := range map[string][]string{
		"limits: {memory: 512m}":                                            {"512Mi"},
		"limits: {memory: 256}":                                             {"256Mi"},
		"requests: {memory: 64}, limits: {memory: 128}":                     {"64Mi", "128Mi"},
		"requests: {memory: 8000m}, limits: {memory: 32000m}":               {"8Gi", "32Gi"},
		"requests: {memory: 8Gi}, limits: {memory: 16000m}":                 {"16Gi"},
		"requests: {cpu: 100m}, limits: {memory: 64}":                       {"64Mi"},
		"limits: {memory: 16000m}":                                          nil,
		"requests: {memory: 16}, limits: {memory: 32}":                      nil,
		"limits: {memory: 256, cpu: 64, nvidia.com/gpu: 8}":                 nil,
		"requests: {memory: 256Mi}, limits: {memory: 512M}":                 nil,
		"requests: {cpu: 180, memory: 1800Gi}, limits: {nvidia.com/gpu: 8}": nil,
	} {
		patch, _ := run(t, ExitReport, "explain", "-f", textFile(t, podWithResources(resources)), "-o", "patch")
		lacksSize := slices.ContainsFunc(want, func(size string) bool { return !strings.Contains(patch, " "+size) })
		if lacksSize || strings.Contains(patch, "resources:") != (want != nil) {
			t.Errorf("%s: want %q, got\n%s", resources, want, patch)
		}
	}
}

func TestLimitRangeOfANamedFileAppliesToAll(t *testing.T) {
	root := repoFiles{"policy/limits.yaml": limitRangeWith("max: {memory: 1Gi}"), "app/app.yaml": javaDeployment("api", "4Gi")}.write(t)
	run(t, ExitReport, "scan", "--fail-on=warning", "-f", root)
	run(t, ExitFinding, "scan", "--fail-on=warning", "-f", root+"/policy/limits.yaml", "-f", root+"/app")
}

func TestInputWithoutAWorkloadKeepsItsStatus(t *testing.T) {
	const application = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: a}\nspec: {source: {chart: a}}\n"
	for name, want := range map[string]int{"app.yaml": ExitReport, "a/b/c/d/app.yaml": ExitError} {
		if out, errOut := run(t, want, "scan", "--fail-on=warning", "-f", repoFiles{name: application}.write(t)); !strings.Contains(out+errOut, "no workload") {
			t.Errorf("%s: %s%s", name, out, errOut)
		}
	}
}

func TestSettingsAreFoundAmongManyTexts(t *testing.T) {
	files := repoFiles{"app.yaml": javaDeployment("api", "4Gi"), "z/kubelet.conf": "kind: KubeletConfiguration\ncpuManagerPolicy: static"}
	for i := range 250 {
		files["notes/"+strings.Repeat("a", i+1)+".txt"] = "text"
	}
	pod := textFile(t, podWithResources("limits: {cpu: 2, memory: 1Gi}"))
	if out, _ := run(t, ExitFinding, "placement", "--fail-on=warning", "-f", pod, "--from", files.write(t)); !strings.Contains(out, "kubelet-config-invalid") {
		t.Error(out)
	}
}
