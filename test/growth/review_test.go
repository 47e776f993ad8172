package growth

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The edit of one workload is checked without reading the other workloads and their pods. With Karpenter, the review forecasts its saving.
// Without an autoscaler, it places the pods of each rollout.
func TestGrowthOfReview(t *testing.T) {
	const containers = 500
	review := []string{"top", "workloads", "-A", "--since", "14d"}
	for name, hasKarpenter := range map[string]bool{"Karpenter": true, "no autoscaler": false} {
		t.Run(name, func(t *testing.T) {
			small := command{review, oversizedCluster(t, containers, hasKarpenter)}
			checkReview(t, small, containers, hasKarpenter)
			few, many := usageSideBySide(t, small, command{review, oversizedCluster(t, 10*containers, hasKarpenter)})
			cpu := float64(many.cpu) / float64(few.cpu)
			memory := float64(many.peakMemory) / float64(few.peakMemory)
			t.Logf("%d and %d containers: %s and %s of CPU time, %d and %d MiB", containers, 10*containers,
				few.cpu.Round(time.Millisecond), many.cpu.Round(time.Millisecond), few.peakMemory>>20, many.peakMemory>>20)
			if max(cpu, memory) > most {
				t.Errorf("ten times the containers take %.1f times the CPU time and %.1f times the memory, at most %d are wanted", cpu, memory, most)
			}
		})
	}
}

// checkReview makes sure that the review does the work that is to be measured.
func checkReview(t *testing.T, review command, containers int, hasKarpenter bool) {
	t.Helper()
	out, err := review.process(t.Context()).Output()
	if err != nil {
		t.Fatal(err)
	}
	var got struct{ Review report.Review }
	if err := json.Unmarshal(out, &got); err != nil {
		t.Fatal(err)
	}
	if len(got.Review.Fixes) != containers {
		t.Fatalf("%d of %d oversized workloads have a fix", len(got.Review.Fixes), containers)
	}
	saving := got.Review.Saving
	if freesNodes := saving != nil && saving.Saves.Nodes > 0; freesNodes != hasKarpenter {
		t.Fatalf("the saving is %+v, want freed nodes only with Karpenter", saving)
	}
}

// oversizedCluster writes a bundle of Deployments with one pod, which request more than twice what they have used for 14 days. A node has 20
// of them, and a namespace with a quota has 50.
func oversizedCluster(t *testing.T, count int, hasKarpenter bool) string {
	t.Helper()
	const (
		podsPerNode      = 20
		podsPerNamespace = 50
		step             = 2 * time.Hour
		steps            = 14 * 12
	)
	var nodes []corev1.Node
	var pods []corev1.Pod
	var deployments []appsv1.Deployment
	var quotas []corev1.ResourceQuota
	var claims, histories []fields
	used := []fields{{"name": "app", "milliCPUP99": 300, "milliCPU": slices.Repeat([]int{300}, steps), "memoryMiB": slices.Repeat([]int{512}, steps)}}
	for i := range count {
		namespace := fmt.Sprint("team-", i/podsPerNamespace)
		if i%podsPerNamespace == 0 {
			hard := corev1.ResourceList{corev1.ResourceRequestsCPU: resource.MustParse("100")}
			quotas = append(quotas, corev1.ResourceQuota{ObjectMeta: busyMeta(namespace, "quota", nil), Spec: corev1.ResourceQuotaSpec{Hard: hard},
				Status: corev1.ResourceQuotaStatus{Hard: hard, Used: corev1.ResourceList{corev1.ResourceRequestsCPU: resource.MustParse("35")}}})
		}
		if i%podsPerNode == 0 {
			node, claim := busyNode(len(nodes), "pool")
			if !hasKarpenter {
				node.Labels = map[string]string{corev1.LabelHostname: node.Name, corev1.LabelTopologyZone: node.Labels[corev1.LabelTopologyZone]}
			}
			nodes = append(nodes, node)
			claims = append(claims, claim)
		}
		deployment, pod := oversizedWorkload(namespace, i, nodes[len(nodes)-1].Name)
		deployments = append(deployments, deployment)
		pods = append(pods, pod)
		histories = append(histories, fields{"kind": "Deployment", "namespace": namespace, "name": deployment.Name, "containers": used})
	}
	files := fields{
		"bundle.json":                 fields{"formatVersion": 1, "capturedAt": busyNow},
		"cluster/nodes.json":          corev1.NodeList{Items: nodes},
		"cluster/pods.json":           corev1.PodList{Items: pods},
		"cluster/deployments.json":    appsv1.DeploymentList{Items: deployments},
		"cluster/resourcequotas.json": corev1.ResourceQuotaList{Items: quotas},
		"cluster/history/usage.json": fields{
			"server": "prometheus", "from": busyNow.Add(-steps * step), "until": busyNow, "stepSeconds": step.Seconds(), "workloads": histories,
		},
	}
	for _, empty := range []string{"limitranges", "horizontalpodautoscalers", "events", "daemonsets", "poddisruptionbudgets", "nodepools.karpenter.sh"} {
		files["cluster/"+empty+".json"] = fields{"items": []fields{}}
	}
	if hasKarpenter {
		files["cluster/nodepools.karpenter.sh.json"] = fields{"items": []fields{busyPool("pool", "pool")}}
		files["cluster/nodeclaims.karpenter.sh.json"] = fields{"items": claims}
		files[metricsFile] = busyPrices()
	}
	return writeBundle(t, files)
}

// oversizedWorkload returns a Deployment and its pod. Of each four, one has a required anti-affinity, and one a spread constraint.
func oversizedWorkload(namespace string, i int, node string) (appsv1.Deployment, corev1.Pod) {
	const hash = "5d8f7c9b6d"
	name := fmt.Sprintf("app%05d", i)
	replicas := &metav1.LabelSelector{MatchLabels: map[string]string{"app": name}}
	pod := busyCluster{}.pod(name+"-"+hash, i, node)
	pod.Name = name + "-" + hash + "-bbbbb"
	pod.Namespace = namespace
	pod.Labels = map[string]string{"app": name, appsv1.DefaultDeploymentUniqueLabelKey: hash}
	pod.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("700m"), corev1.ResourceMemory: resource.MustParse("2Gi")}
	switch i % 4 {
	case 0:
		pod.Spec.Affinity.PodAntiAffinity = &corev1.PodAntiAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{LabelSelector: replicas, TopologyKey: corev1.LabelHostname}},
		}
	case 1:
		pod.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{
			{MaxSkew: 1, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: replicas},
		}
	}
	template := corev1.PodTemplateSpec{Labels: replicas.MatchLabels, Spec: pod.Spec}
	template.Spec.NodeName = ""
	return appsv1.Deployment{ObjectMeta: busyMeta(namespace, name, nil), Spec: appsv1.DeploymentSpec{Replicas: new(int32(1)), Selector: replicas, Template: template}}, pod
}
