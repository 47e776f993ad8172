package growth

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// smallCluster has a NodePool, its prices, and no workload of the files.
const smallCluster = "../../pkg/cli/testdata/pull-request/small/karpenter"

// mostForFiles is how many times the CPU time five times the manifests may take.
const mostForFiles = 6

const (
	deploymentFormat = `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"app-%[1]d","namespace":"team-%[2]d"},"spec":{"replicas":1,"selector":{"matchLabels":{"app":"app-%[1]d"}},` +
		`"template":{"metadata":{"labels":{"app":"app-%[1]d"}},"spec":{"containers":[{"name":"main","image":"app","resources":{"requests":{"cpu":"%[3]dm","memory":"128Mi"}}}]}}}}`
	podFormat = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"app-%[1]d-7c9d5f6b84-b2xbb","namespace":"team-%[2]d","labels":{"app":"app-%[1]d","pod-template-hash":"7c9d5f6b84"},` +
		`"ownerReferences":[{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"app-%[1]d-7c9d5f6b84","controller":true}]},` +
		`"spec":{"nodeName":"node-%[3]d","containers":[{"name":"main","resources":{"requests":{"cpu":"%[4]dm","memory":"128Mi"}}}]},"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}`
	nodeLabels = `"labels":{"karpenter.sh/nodepool":"general","karpenter.sh/registered":"true","karpenter.sh/initialized":"true","karpenter.sh/capacity-type":"on-demand",` +
		`"topology.kubernetes.io/zone":"us-east-2a","node.kubernetes.io/instance-type":"m6i.xlarge","karpenter.k8s.aws/instance-family":"m6i"}`
	nodeSize   = `{"cpu":"4","memory":"14Gi","pods":"58"}`
	nodeFormat = `{"apiVersion":"v1","kind":"Node","metadata":{"name":"node-%d",` + nodeLabels + `},"spec":{"providerID":"id-%[1]d"},` +
		`"status":{"capacity":` + nodeSize + `,"allocatable":` + nodeSize + `,"conditions":[{"type":"Ready","status":"True"}]}}`
	claimFormat = `{"apiVersion":"karpenter.sh/v1","kind":"NodeClaim","metadata":{"name":"claim-%d",` + nodeLabels + `},` +
		`"status":{"providerID":"id-%[1]d","conditions":[{"type":"Initialized","status":"True","lastTransitionTime":"2026-07-01T00:00:00Z"}]}}`

	storedMilliCPU = 78
	podsPerNode    = 50
	namespaces     = 20
)

// numbered returns count texts.
func numbered(count int, text func(i int) string) []string {
	texts := make([]string, count)
	for i := range texts {
		texts[i] = text(i)
	}
	return texts
}

func deployments(count, milliCPU int) []string {
	return numbered(count, func(i int) string { return fmt.Sprintf(deploymentFormat, i, i%namespaces, milliCPU) })
}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func manifestFile(t *testing.T, count, milliCPU int) string {
	t.Helper()
	return writeFile(t, filepath.Join(t.TempDir(), "apps.yaml"), "---\n"+strings.Join(deployments(count, milliCPU), "\n---\n"))
}

// clusterRunning returns a bundle whose full nodes run so many Deployments.
func clusterRunning(t *testing.T, count int) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(smallCluster)); err != nil {
		t.Fatal(err)
	}
	for list, items := range map[string][]string{
		"deployments":             deployments(count, storedMilliCPU),
		"pods":                    numbered(count, func(i int) string { return fmt.Sprintf(podFormat, i, i%namespaces, i/podsPerNode, storedMilliCPU) }),
		"nodes":                   numbered(count/podsPerNode, func(i int) string { return fmt.Sprintf(nodeFormat, i) }),
		"nodeclaims.karpenter.sh": numbered(count/podsPerNode, func(i int) string { return fmt.Sprintf(claimFormat, i) }),
	} {
		writeFile(t, filepath.Join(dir, "cluster", list+".json"), `{"apiVersion":"v1","kind":"List","items":[`+strings.Join(items, ",")+`]}`)
	}
	return dir
}

func TestGrowthOfFiles(t *testing.T) {
	planOf := func(count, milliCPU int) []string { return []string{"plan", "-f", manifestFile(t, count, milliCPU)} }
	for name, commandOf := range map[string]func(count int) command{
		"unchanged": func(count int) command { return command{planOf(count, storedMilliCPU), clusterRunning(t, count)} },
		"new":       func(count int) command { return command{planOf(count, storedMilliCPU), smallCluster} },
		"changed": func(count int) command {
			return command{append(planOf(count, storedMilliCPU+10), "--base", manifestFile(t, count, storedMilliCPU)), clusterRunning(t, count)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			count := 100 * *copies
			few, many := sideBySide(t, commandOf(count), commandOf(5*count))
			ratio := float64(many) / float64(few)
			t.Logf("%d and %d manifests: %s and %s of CPU time, %.1f times as much", count, 5*count, few.Round(time.Millisecond), many.Round(time.Millisecond), ratio)
			if ratio > mostForFiles {
				t.Errorf("five times the manifests take %.1f times the CPU time, at most %d are wanted", ratio, mostForFiles)
			}
		})
	}
}
