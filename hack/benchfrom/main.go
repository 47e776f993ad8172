//go:build linux

// Benchfrom pipes a generated list of pods, indented as kubectl prints it, to scan --from -. It fails if that takes too much memory,
// or more CPU time per pod than a list of a tenth of the size.
package main

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// These bounds catch a regression. docs/development/measurements.md has the goals.
const (
	mostMemory = 1.15e9
	mostGrowth = 2.5 // of the CPU time per pod
)

func main() {
	binary := flag.String("bin", "bin/kubectl-noderes", "the plugin")
	pods := flag.Int("pods", 150_000, "pods in the list")
	replicas := flag.Int("replicas", 10, "pods of each Deployment")
	flag.Parse()
	log.SetFlags(0)
	small, _ := scan(*binary, *pods/10, *replicas)
	large, memory := scan(*binary, *pods, *replicas)
	growth := large.Seconds() / small.Seconds() / 10
	fmt.Printf("CPU time per pod grows %.2f times\n", growth)
	if memory > mostMemory || growth > mostGrowth {
		log.Fatalf("the bounds are %.0f MB and %.1f times", mostMemory/1e6, mostGrowth)
	}
}

func scan(binary string, pods, replicas int) (cpu time.Duration, memory int64) {
	cmd := exec.Command(binary, "scan", "-A", "--from", "-", "-o", "jsonpath={.scan.pods.total}")
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "GOGC=") || strings.HasPrefix(v, "GOMEMLIMIT=") })
	in, out := io.Pipe()
	cmd.Stdin = in
	cmd.Stderr = os.Stderr
	size := make(chan int, 1)
	go func() {
		n, err := writeList(out, pods, replicas)
		size <- n
		out.CloseWithError(err)
	}()
	counted, err := cmd.Output()
	if err != nil || strings.TrimSpace(string(counted)) != fmt.Sprint(pods) {
		log.Fatalf("scan counts %q of %d pods: %v", counted, pods, err)
	}
	cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	memory = int64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) << 10
	fmt.Printf("%7d pods, %5d MB: %5.1f s of CPU, %4d MB of memory\n", pods, <-size/1e6, cpu.Seconds(), memory/1e6)
	return cpu, memory
}

// writeList writes pods that differ in all that those of a real Deployment do. One Deployment in a hundred is OOMKilled.
func writeList(to io.Writer, pods, replicas int) (int, error) {
	var indented bytes.Buffer
	if err := json.Indent(&indented, []byte(pod), "        ", "    "); err != nil {
		return 0, err
	}
	format := indented.String()
	w := bufio.NewWriter(to)
	size, _ := fmt.Fprint(w, `{"apiVersion": "v1", "items": [`)
	for i := range pods {
		app := i / replicas
		reason := "Completed"
		code := "0"
		if app%100 == 0 {
			reason = "OOMKilled"
			code = "137"
		}
		text := strings.NewReplacer(
			"@APP", fmt.Sprint("app-", app), "@NS", fmt.Sprint("team-", app/50), "@NODE", fmt.Sprint("node-", i%5000),
			"@ID", fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, i))), "@POD", fmt.Sprintf("%05x", i), "@IP", fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255),
			"@TIME", time.Unix(1_790_000_000+int64(i), 0).UTC().Format(time.RFC3339), "@MEMORY", fmt.Sprint(128+app%64, "Mi"), "@REASON", reason, `"@CODE"`, code,
		).Replace(format)
		if i > 0 {
			text = ",\n" + text
		}
		n, err := w.WriteString(text)
		size += n
		if err != nil {
			return size, err
		}
	}
	fmt.Fprintln(w, `], "kind": "List"}`)
	return size, w.Flush()
}

const pod = `{"apiVersion": "v1", "kind": "Pod",
"metadata": {"annotations": {"prometheus.io/port": "9090", "prometheus.io/scrape": "true"}, "creationTimestamp": "@TIME", "generateName": "@APP-5d4f8b7c9-",
 "labels": {"app.kubernetes.io/name": "@APP", "app.kubernetes.io/part-of": "@NS", "pod-template-hash": "5d4f8b7c9"},
 "name": "@APP-5d4f8b7c9-@POD", "namespace": "@NS", "resourceVersion": "1@POD", "uid": "7c1f0d52-6a3e-4b8d-9f21-3e5a7c9@POD",
 "ownerReferences": [{"apiVersion": "apps/v1", "blockOwnerDeletion": true, "controller": true, "kind": "ReplicaSet", "name": "@APP-5d4f8b7c9", "uid": "0b6e4c1a-92d7-4f35-@APP"}]},
"spec": {"containers": [{"name": "app", "image": "registry.example/@NS/@APP:1.4.2", "imagePullPolicy": "IfNotPresent",
  "env": [{"name": "SERVICE", "value": "@APP"}, {"name": "LOG_LEVEL", "value": "info"}, {"name": "POD_IP", "valueFrom": {"fieldRef": {"apiVersion": "v1", "fieldPath": "status.podIP"}}}],
  "ports": [{"containerPort": 8080, "name": "http", "protocol": "TCP"}],
  "livenessProbe": {"failureThreshold": 3, "httpGet": {"path": "/healthz", "port": "http", "scheme": "HTTP"}, "periodSeconds": 10, "successThreshold": 1, "timeoutSeconds": 1},
  "readinessProbe": {"failureThreshold": 3, "httpGet": {"path": "/ready", "port": "http", "scheme": "HTTP"}, "periodSeconds": 10, "successThreshold": 1, "timeoutSeconds": 1},
  "resources": {"limits": {"memory": "@MEMORY"}, "requests": {"cpu": "100m", "memory": "@MEMORY"}},
  "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File",
  "volumeMounts": [{"mountPath": "/var/run/secrets/kubernetes.io/serviceaccount", "name": "kube-api-access-@POD", "readOnly": true}]}],
 "dnsPolicy": "ClusterFirst", "enableServiceLinks": true, "nodeName": "@NODE", "preemptionPolicy": "PreemptLowerPriority", "priority": 0, "restartPolicy": "Always",
 "schedulerName": "default-scheduler", "securityContext": {}, "serviceAccount": "default", "serviceAccountName": "default", "terminationGracePeriodSeconds": 30,
 "tolerations": [{"effect": "NoExecute", "key": "node.kubernetes.io/not-ready", "operator": "Exists", "tolerationSeconds": 300},
  {"effect": "NoExecute", "key": "node.kubernetes.io/unreachable", "operator": "Exists", "tolerationSeconds": 300}],
 "volumes": [{"name": "kube-api-access-@POD", "projected": {"defaultMode": 420, "sources": [{"serviceAccountToken": {"expirationSeconds": 3607, "path": "token"}},
  {"configMap": {"items": [{"key": "ca.crt", "path": "ca.crt"}], "name": "kube-root-ca.crt"}},
  {"downwardAPI": {"items": [{"fieldRef": {"apiVersion": "v1", "fieldPath": "metadata.namespace"}, "path": "namespace"}]}}]}}]},
"status": {"conditions": [{"lastProbeTime": null, "lastTransitionTime": "@TIME", "status": "True", "type": "PodReadyToStartContainers"},
  {"lastProbeTime": null, "lastTransitionTime": "@TIME", "status": "True", "type": "Initialized"}, {"lastProbeTime": null, "lastTransitionTime": "@TIME", "status": "True", "type": "Ready"},
  {"lastProbeTime": null, "lastTransitionTime": "@TIME", "status": "True", "type": "ContainersReady"}, {"lastProbeTime": null, "lastTransitionTime": "@TIME", "status": "True", "type": "PodScheduled"}],
 "containerStatuses": [{"allocatedResources": {"cpu": "100m", "memory": "@MEMORY"}, "containerID": "containerd://@ID", "image": "registry.example/@NS/@APP:1.4.2",
  "imageID": "registry.example/@NS/@APP@sha256:5f1c2a9e7b3d4c6f8a0e1d2b3c4a5f6e7d8c9b0a1f2e3d4c5b6a7f8e9d0c1b2a",
  "lastState": {"terminated": {"containerID": "containerd://@ID", "exitCode": "@CODE", "finishedAt": "@TIME", "reason": "@REASON", "startedAt": "@TIME"}},
  "name": "app", "ready": true, "resources": {"limits": {"memory": "@MEMORY"}, "requests": {"cpu": "100m", "memory": "@MEMORY"}}, "restartCount": 1, "started": true,
  "state": {"running": {"startedAt": "@TIME"}},
  "volumeMounts": [{"mountPath": "/var/run/secrets/kubernetes.io/serviceaccount", "name": "kube-api-access-@POD", "readOnly": true, "recursiveReadOnly": "Disabled"}]}],
 "hostIP": "192.0.2.1", "hostIPs": [{"ip": "192.0.2.1"}], "phase": "Running", "podIP": "@IP", "podIPs": [{"ip": "@IP"}], "qosClass": "Burstable", "startTime": "@TIME"}}`
