//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// oomKilled is a cluster in which the pod of Deployment app-0 was OOMKilled. It takes that Deployment's manifest.
const oomKilled = `%s---
apiVersion: v1
kind: Pod
metadata:
  name: app-0-5d8c7b9f64-x7k2q
  namespace: shop
  uid: pod
  labels: {app: app-0, pod-template-hash: 5d8c7b9f64}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: app-0-5d8c7b9f64, uid: set, controller: true}]
spec:
  nodeName: node-1
  containers:
  - name: app
    image: eclipse-temurin:21
    env: [{name: JAVA_TOOL_OPTIONS, value: -Xmx2g}]
    resources: {requests: {cpu: 100m, memory: 2Gi}, limits: {memory: 2Gi}}
status:
  phase: Running
  containerStatuses:
  - name: app
    restartCount: 7
    state: {waiting: {reason: CrashLoopBackOff}}
    lastState: {terminated: {exitCode: 137, reason: OOMKilled, startedAt: "2026-11-02T11:37:23Z", finishedAt: "2026-11-02T11:37:43Z"}}
`

// diffIn returns a run of explain --repo on the folder of a scan. No deployer names the file, so it searches all of them.
func diffIn(s scan) (run, error) {
	manifest := strings.Replace(fmt.Sprintf(deployment, "app-0", 2048), "-Xmx512m", "-Xmx2g", 1) // a heap as large as the limit
	stored := strings.Replace(manifest, "metadata:\n", "metadata:\n  namespace: shop\n  uid: deployment\n", 1)
	cluster := filepath.Join(filepath.Dir(s.folder), "cluster.yaml")
	explain := run{binary: s.binary, prints: "+++ b/team-0/app-0.yaml", args: []string{"explain", "deploy/app-0", "-n", "shop", "--from", cluster, "--repo", s.folder, "-o", "diff"}}
	return explain, errors.Join(s.write("team-0/app-0.yaml", manifest), os.WriteFile(cluster, fmt.Appendf(nil, oomKilled, stored), 0o600))
}
