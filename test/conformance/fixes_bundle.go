package conformance

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

type object = map[string]any

// writeBundle writes the cluster around the checkpoints that its kubelets keep in folder. killed is a pod whose main container was
// OOM-killed, or nil.
func (c *cluster) writeBundle(folder string, killed *corev1.Pod) error {
	now := metav1.NewTime(clusterEpoch.Add(time.Duration(c.created+5) * time.Minute))
	version := "v" + c.workers[0].kubelet.Version + ".0"
	files := object{"bundle.json": object{"formatVersion": 1, "capturedAt": now, "server": version}}
	lists := map[string][]any{"deployments": {}, "events": {}, "limitranges": {}, "resourcequotas": {}, "poddisruptionbudgets": {}}
	for _, w := range c.workers {
		lists["nodes"] = append(lists["nodes"], w.nodeObject(version))
		for name, content := range w.files() {
			files["nodes/"+w.name+"/"+name] = content
		}
	}
	for _, a := range c.apps {
		if a.pod != nil {
			lists["pods"] = append(lists["pods"], withContainerStatuses(a.pod, a.pod == killed, now))
		}
		if a.kind == deployment && !a.isReplica {
			lists["deployments"] = append(lists["deployments"], a.deploymentObject())
		}
	}
	for _, retry := range c.listedRetries() {
		lists["pods"] = append(lists["pods"], withContainerStatuses(retry, false, now))
	}
	if c.subject.kind == job {
		lists["jobs"] = []any{c.parallelJob()}
	} else if c.subject.isReplica {
		lists["deployments"] = append(lists["deployments"], c.replicatedDeployment())
	}
	for name, items := range lists {
		files["cluster/"+name+".json"] = object{"apiVersion": "v1", "kind": "List", "items": items}
	}
	for name, content := range files {
		data, err := json.Marshal(content)
		if text, isText := content.(string); isText {
			data = []byte(text)
		}
		path := filepath.Join(folder, name)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)); err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) nodeObject(version string) *corev1.Node {
	n := &corev1.Node{APIVersion: "v1", Kind: "Node", Name: w.name}
	n.Status.Capacity, n.Status.Allocatable = w.amounts()
	n.Status.NodeInfo.KubeletVersion = version
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	return n
}

// files returns what the plugin reads on a node, apart from the checkpoints.
func (w *worker) files() object {
	files := object{"lscpu.txt": string(lscpuText(w.node.Machine.CPUs, false)), "configz.json": object{"kubeletconfig": configuration(w.node.Kubelet)}}
	cpusEach := len(w.node.Machine.CPUs) / len(w.node.Machine.NUMA)
	for _, numa := range w.node.Machine.NUMA {
		folder := "root" + numaFolder(numa.ID)
		files[folder+"cpulist"] = fmt.Sprintf("%d-%d\n", numa.ID*cpusEach, (numa.ID+1)*cpusEach-1)
		files[folder+"meminfo"] = fmt.Sprintf("Node %d MemTotal: %d kB\n", numa.ID, numa.Memory>>10)
		files[folder+"distance"] = strings.Trim(fmt.Sprint(numa.Distances), "[]") + "\n"
		files[folder+"hugepages/hugepages-2048kB/nr_hugepages"] = fmt.Sprintln(numa.HugePages[0].Count)
	}
	var all, holders []object
	held := map[types.UID][]object{}
	for i, one := range w.devices {
		entry := object{"resource_name": nic, "device_ids": []string{fmt.Sprint("nic", i)}, "topology": object{"nodes": []object{{"ID": one.numa}}}}
		all = append(all, entry)
		held[one.holder] = append(held[one.holder], entry)
	}
	for _, pod := range w.node.pods {
		holders = append(holders, object{"namespace": pod.Namespace, "name": pod.Name, "containers": []object{{"name": "app", "devices": held[pod.UID]}}})
	}
	files["podresources.json"] = object{"list": object{"pod_resources": holders}, "allocatable": object{"devices": all}}
	return files
}

func numaFolder(id int) string { return fmt.Sprintf("/sys/devices/system/node/node%d/", id) }

func (a *app) deploymentObject() *appsv1.Deployment {
	labels := map[string]string{"app": a.name}
	d := &appsv1.Deployment{APIVersion: "apps/v1", Kind: deployment, Namespace: "default", Name: a.name}
	d.Spec = appsv1.DeploymentSpec{Replicas: new(int32(1)), Selector: &metav1.LabelSelector{MatchLabels: labels},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: a.spec}}
	d.Spec.Strategy.Type = appsv1.RollingUpdateDeploymentStrategyType
	if a.oldPodFirst {
		d.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	}
	if a.isRunning() {
		d.Status = appsv1.DeploymentStatus{Replicas: 1, UpdatedReplicas: 1, ReadyReplicas: 1, AvailableReplicas: 1}
	}
	return d
}

func withContainerStatuses(pod *corev1.Pod, killed bool, now metav1.Time) *corev1.Pod {
	pod = pod.DeepCopy()
	pod.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: barePod}
	if pod.Status.Phase != corev1.PodRunning {
		return pod
	}
	started := pod.CreationTimestamp
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	for _, container := range pod.Spec.InitContainers {
		completed := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "Completed", StartedAt: started, FinishedAt: started}}
		pod.Status.InitContainerStatuses = append(pod.Status.InitContainerStatuses, corev1.ContainerStatus{Name: container.Name, State: completed})
	}
	for _, container := range pod.Spec.Containers {
		status := corev1.ContainerStatus{Name: container.Name, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: started}}}
		if killed && container.Name == "app" {
			status.RestartCount = 3
			status.State.Running.StartedAt = now
			status.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "OOMKilled", ExitCode: 137, StartedAt: started, FinishedAt: now}
		}
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, status)
	}
	return pod
}
