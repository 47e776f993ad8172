package main

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/test/cases"
)

const (
	deploymentFormat = `apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, namespace: shop}
spec:
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec: {containers: [{name: app, image: app, resources: {limits: {memory: %[2]s}}}]}
`
	livePodFormat = `apiVersion: v1
kind: Pod
metadata: {name: db, namespace: shop, uid: db, resourceVersion: "1%[1]d", creationTimestamp: "2026-01-01T10:00:00Z"}
spec: {nodeName: node-1, containers: [{name: app, image: app, resources: {limits: {memory: 1Gi}}}]}
status:
  phase: Running
  containerStatuses:
  - {name: app, ready: true, restartCount: %[1]d, state: {running: {startedAt: "2026-01-01T10:0%[1]d:00Z"}}, lastState: {%[2]s}}
`
	oomKill       = `terminated: {reason: OOMKilled, exitCode: 137, startedAt: "2026-01-01T10:00:00Z", finishedAt: "2026-01-01T10:01:00Z"}`
	kubeletHeader = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
)

// inputFiles are what a repository or a support ticket holds. Some of them are copies of one object.
var inputFiles = map[string]string{
	"sound":          fmt.Sprintf(deploymentFormat, "api", "512Mi"),
	"mistaken":       fmt.Sprintf(deploymentFormat, "api", "512m"),
	"token-service":  fmt.Sprintf(deploymentFormat, "token-service", "512m"),
	"before-kill":    fmt.Sprintf(livePodFormat, 0, ""),
	"after-kill":     fmt.Sprintf(livePodFormat, 1, oomKill),
	"kubelet":        kubeletHeader + "maxPods: 58\n",
	"kubelet-static": kubeletHeader + "cpuManagerPolicy: static\n",
	"broken":         "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: [\n",
}

// inputRuns give each pair of inputFiles, in both orders, as a folder and as repeated flags.
func inputRuns(dir string) (runs []run, err error) {
	names := slices.Sorted(maps.Keys(inputFiles))
	for _, first := range names {
		for _, second := range names {
			pair := first + "+" + second
			one := "repo/a/" + first + ".yaml"
			two := "repo/b/" + second + ".yaml"
			input := filepath.Join(dir, pair)
			if err := cases.WriteFiles(input, map[string][]byte{one: []byte(inputFiles[first]), two: []byte(inputFiles[second])}); err != nil {
				return nil, err
			}
			runs = append(runs,
				run{"inputs/" + pair + "#folder", input, strings.Fields("scan --fail-on warning --from repo")},
				run{"inputs/" + pair + "#repeated", input, []string{"scan", "--fail-on", "warning", "--from", one, "--from", two}})
		}
	}
	return runs, nil
}
