package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
)

// generated is a workload named web, with one pod that is OOMKilled or throttled, in a namespace of its own.
type generated struct {
	namespace, kind string
	// problem is memory or cpu, or the place of a setting that is too large: args, env or configmap.
	problem         string
	limit           int64 // MiB
	recreate, equal bool
	admission       string
	bound           int64 // MiB, of the admission policy, the LimitRange or the quota
	limitRange      string
	quota           bool
	drift           string // what was changed in the template since the pod was created
	container       corev1.Container
	failed          string // the name of the pod
	// others are further containers that are OOMKilled. requestQuota makes the quota one of requests.
	others       []corev1.Container
	requestQuota bool
	// podCharge is what the quota counts for the failed pod, in MiB.
	podCharge int64
	// user is empty for an administrator, or a key of restrictedVerbs.
	user string
}

func pick[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

func mebibytes(n int64) resource.Quantity { return *resource.NewQuantity(n<<20, resource.BinarySI) }

func generate(seed uint64, i int) *generated {
	rng := rand.New(rand.NewPCG(seed, uint64(i)))
	generated := &generated{namespace: fmt.Sprint("generated-", i),
		kind:    pick(rng, "Deployment", "Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "CronJob", "Job", "Pod"),
		problem: pick(rng, "memory", "memory", "memory", "memory", "cpu", "cpu", "args", "env", "configmap"),
		limit:   pick[int64](rng, 256, 384, 512, 768), recreate: rng.IntN(2) == 0, equal: rng.IntN(3) == 0,
		admission:  pick(rng, "", "", capsPods, capsPods, capsWorkloads, demandsEqual, clampsLimit, raisesRequest, addsSidecar),
		limitRange: pick(rng, "", "", "", "defaults", "max"), quota: rng.IntN(5) == 0, drift: pick(rng, "", "", "", "image", "corrected")}
	generated.bound = generated.limit + pick(rng, 0, generated.limit/2, 344, generated.limit, 8*generated.limit)
	if generated.kind == "Job" || generated.kind == "Pod" {
		// immutable; and the command would wait for the quota's controller
		generated.drift = ""
		generated.quota = false
		generated.problem = strings.Replace(generated.problem, "cpu", "memory", 1)
	}
	generated.equal = generated.equal || generated.admission == demandsEqual
	generated.container = corev1.Container{Name: "app", Image: "app.invalid/app:1", Resources: generated.resources()}
	if generated.limitRange == "defaults" {
		generated.container.Resources = corev1.ResourceRequirements{}
	}
	switch heap := fmt.Sprintf("-Xmx%dm", generated.limit); generated.problem {
	case "args":
		generated.container.Command = []string{"java"}
		generated.container.Args = []string{"-Dmode=web", heap, "-jar", "app.jar"}
	case "env":
		generated.container.Command = []string{"java", "-jar", "app.jar"}
		generated.container.Env = []corev1.EnvVar{{Name: "MODE", Value: "web"}, {Name: "JAVA_TOOL_OPTIONS", Value: heap}}
	case "configmap":
		generated.container.Command = []string{"mariadbd"}
		generated.container.VolumeMounts = []corev1.VolumeMount{{Name: "config", MountPath: "/etc/app"}}
	}
	generated.addVariants(rng)
	return generated
}

// addVariants draws last, so that the earlier draws of a seed stay the same.
func (g *generated) addVariants(rng *rand.Rand) {
	if g.problem != "cpu" {
		for _, name := range pick(rng, nil, nil, nil, []string{"proxy"}, []string{"proxy", "logs"}) {
			g.others = append(g.others, corev1.Container{Name: name, Image: "app.invalid/" + name,
				Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{"memory": mebibytes(otherLimit)}, Requests: corev1.ResourceList{"memory": mebibytes(otherLimit / 2)}}})
		}
	}
	hasController := g.kind != "Job" && g.kind != "Pod"
	g.requestQuota = hasController && !g.quota && rng.IntN(4) == 0
	if hasController {
		g.user = pick(rng, "", "", "editor", "patcher")
	}
	if g.admission != "" && g.admission != capsWorkloads {
		g.allowDryRun()
	}
}

// allowDryRun drops the variants that forbid the dry run of the pod, or end it early. No answer could then know what admission does.
func (g *generated) allowDryRun() {
	if g.user == "patcher" {
		g.user = "editor"
	}
	g.requestQuota = false
	if g.quota || g.limitRange == "max" {
		g.others = nil
	}
}

// otherLimit is that of the further containers, in MiB.
const otherLimit = 64

// restrictedVerbs are what a user may do with workloads and pods, in the workload's namespace alone.
var restrictedVerbs = map[string][]string{"editor": {"get", "list", "create", "patch", "delete"}, "patcher": {"get", "list", "patch", "delete"}}

// restrict gives the workload's user a Role, and returns the flags that act as that user.
func (g *guarded) restrict(t *testing.T, generated *generated) []string {
	t.Helper()
	if generated.user == "" {
		return nil
	}
	name := metav1.ObjectMeta{Name: generated.user}
	_, err := g.admin.RbacV1().Roles(generated.namespace).Create(t.Context(), &rbacv1.Role{ObjectMeta: name, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{"", "apps", "batch"}, Resources: []string{"pods", "deployments", "replicasets", "statefulsets", "daemonsets", "cronjobs", "jobs", "configmaps"}, Verbs: restrictedVerbs[generated.user]},
		{APIGroups: []string{""}, Resources: []string{"events", "limitranges", "resourcequotas"}, Verbs: []string{"get", "list"}},
	}}, metav1.CreateOptions{})
	noError(t, err)
	_, err = g.admin.RbacV1().RoleBindings(generated.namespace).Create(t.Context(), &rbacv1.RoleBinding{ObjectMeta: name,
		RoleRef: rbacv1.RoleRef{Kind: "Role", Name: generated.user}, Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: generated.user}}}, metav1.CreateOptions{})
	noError(t, err)
	return []string{"--as", generated.user}
}

// quotaKey is what the namespace's quota counts.
func (g *generated) quotaKey() corev1.ResourceName {
	if g.requestQuota {
		return corev1.ResourceRequestsMemory
	}
	return corev1.ResourceLimitsMemory
}

// charged is what the quota counts for a pod, in MiB.
func (g *generated) charged(pod *corev1.Pod) (total int64) {
	for _, container := range pod.Spec.Containers {
		amounts := container.Resources.Limits
		if g.requestQuota {
			amounts = container.Resources.Requests
		}
		total += amounts.Memory().Value() >> 20
	}
	return total
}

func (g *generated) String() string {
	return fmt.Sprintf("%s, %s, limit %dMi, recreate %t, equal %t, admission %q, LimitRange %q, quota %t, bound %dMi, drift %q, %d more killed, quota on requests %t, user %q",
		g.kind, g.problem, g.limit, g.recreate, g.equal, g.admission, g.limitRange, g.quota, g.bound, g.drift, len(g.others), g.requestQuota, g.user)
}

func (g *generated) resources() corev1.ResourceRequirements {
	r := corev1.ResourceRequirements{Limits: corev1.ResourceList{"cpu": resource.MustParse("200m"), "memory": mebibytes(g.limit)},
		Requests: corev1.ResourceList{"cpu": resource.MustParse("50m"), "memory": mebibytes(g.limit / 2)}}
	if g.equal {
		r.Requests["memory"] = mebibytes(g.limit)
	}
	return r
}

// create makes the objects, as their controllers and a kubelet would.
func (g *guarded) create(t *testing.T, generated *generated) {
	t.Helper()
	ctx := t.Context()
	ns := generated.namespace
	core := g.admin.CoreV1()
	labels := map[string]string{}
	if generated.admission != "" {
		labels[generated.admission] = fmt.Sprintf("%dMi", generated.bound)
	}
	g.addNamespace(t, ns, labels)
	if item := (corev1.LimitRangeItem{Type: corev1.LimitTypeContainer, Default: generated.resources().Limits, DefaultRequest: generated.resources().Requests}); generated.limitRange != "" {
		if generated.limitRange == "max" {
			item.Max = corev1.ResourceList{"memory": mebibytes(generated.bound + generated.limit), "cpu": resource.MustParse("600m")}
		}
		_, err := core.LimitRanges(ns).Create(ctx, &corev1.LimitRange{Name: "sizes", Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{item}}}, metav1.CreateOptions{})
		noError(t, err)
	}
	template := corev1.PodTemplateSpec{Labels: map[string]string{"app": "web"},
		Spec: corev1.PodSpec{Containers: append([]corev1.Container{generated.container}, generated.others...), TerminationGracePeriodSeconds: ptr.To[int64](0)}}
	if generated.problem == "configmap" {
		_, err := core.ConfigMaps(ns).Create(ctx, &corev1.ConfigMap{Name: "config", Data: map[string]string{"my.cnf": "innodb_buffer_pool_size=1G\n"}}, metav1.CreateOptions{})
		noError(t, err)
		template.Spec.Volumes = []corev1.Volume{{Name: "config", ConfigMap: &corev1.ConfigMapVolumeSource{Name: "config"}}}
	}
	pod := g.createOwners(t, generated, template)
	g.addNode(t, ns)
	pod.Spec.NodeName = ns
	pod, err := core.Pods(ns).Create(ctx, pod, metav1.CreateOptions{})
	noError(t, err)
	generated.failed = pod.Name
	began := metav1.NewTime(time.Now().Add(-time.Hour))
	pod.CreationTimestamp = began
	setStatus(pod, generated.problem != "cpu")
	for _, other := range generated.others {
		status := pod.Status.ContainerStatuses[0]
		status.Name = other.Name
		status.Image = other.Image
		status.Resources = &other.Resources
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, status)
	}
	if running := pod.Status.ContainerStatuses[0].State.Running; running != nil && generated.problem == "cpu" {
		running.StartedAt = began
		pod.Status.ContainerStatuses[0].ContainerID = "containerd://" + strings.Repeat("a", 64)
	}
	_, err = core.Pods(ns).UpdateStatus(ctx, pod, metav1.UpdateOptions{})
	noError(t, err)
}

// createOwners returns the pod that they would create. Their template has drifted from it already.
func (g *guarded) createOwners(t *testing.T, generated *generated, old corev1.PodTemplateSpec) *corev1.Pod {
	t.Helper()
	ctx := t.Context()
	ns := generated.namespace
	apps := g.admin.AppsV1()
	batch := g.admin.BatchV1()
	options := metav1.CreateOptions{}
	if generated.kind == "Job" || generated.kind == "CronJob" {
		old.Spec.RestartPolicy = corev1.RestartPolicyNever
		if generated.problem == "cpu" {
			old.Spec.RestartPolicy = corev1.RestartPolicyOnFailure
		}
	}
	present := *old.DeepCopy()
	switch container := &present.Spec.Containers[0]; {
	case generated.drift == "image":
		container.Image = "app.invalid/app:2"
	case generated.drift == "corrected" && generated.problem == "args":
		container.Args[1] = "-Xmx100m"
	case generated.drift == "corrected" && generated.problem == "env":
		container.Env[1].Value = "-Xmx100m"
	default:
		generated.drift = ""
	}
	name := metav1.ObjectMeta{Name: "web"}
	selector := &metav1.LabelSelector{MatchLabels: maps.Clone(old.Labels)}
	pod := &corev1.Pod{Name: "web-0", Labels: maps.Clone(old.Labels), Spec: old.Spec}
	ownedBy := func(owner metav1.Object, err error) func(group, kind string) []metav1.OwnerReference {
		noError(t, err)
		return func(group, kind string) []metav1.OwnerReference {
			return []metav1.OwnerReference{{APIVersion: group + "/v1", Kind: kind, Name: owner.GetName(), UID: owner.GetUID(), Controller: new(true)}}
		}
	}
	switch generated.kind {
	case "Deployment":
		d := &appsv1.Deployment{ObjectMeta: name, Spec: appsv1.DeploymentSpec{Selector: selector, Template: present}}
		if generated.recreate {
			d.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
		}
		pod.Name = "web-5c8b7d9f66-x"
		pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "5c8b7d9f66"
		old.Labels = pod.Labels
		set := &appsv1.ReplicaSet{Name: "web-5c8b7d9f66", Labels: pod.Labels, OwnerReferences: ownedBy(apps.Deployments(ns).Create(ctx, d, options))("apps", generated.kind),
			Spec: appsv1.ReplicaSetSpec{Selector: &metav1.LabelSelector{MatchLabels: pod.Labels}, Template: old}}
		pod.OwnerReferences = ownedBy(apps.ReplicaSets(ns).Create(ctx, set, options))("apps", "ReplicaSet")
	case "StatefulSet":
		pod.OwnerReferences = ownedBy(apps.StatefulSets(ns).Create(ctx, &appsv1.StatefulSet{ObjectMeta: name, Spec: appsv1.StatefulSetSpec{Selector: selector, Template: present}}, options))("apps", generated.kind)
	case "DaemonSet":
		pod.OwnerReferences = ownedBy(apps.DaemonSets(ns).Create(ctx, &appsv1.DaemonSet{ObjectMeta: name, Spec: appsv1.DaemonSetSpec{Selector: selector, Template: present}}, options))("apps", generated.kind)
	case "ReplicaSet":
		pod.OwnerReferences = ownedBy(apps.ReplicaSets(ns).Create(ctx, &appsv1.ReplicaSet{ObjectMeta: name, Spec: appsv1.ReplicaSetSpec{Selector: selector, Template: present}}, options))("apps", generated.kind)
	case "CronJob":
		cron := &batchv1.CronJob{ObjectMeta: name, Spec: batchv1.CronJobSpec{Schedule: "@daily", JobTemplate: batchv1.JobTemplateSpec{Spec: batchv1.JobSpec{Template: present}}}}
		name = metav1.ObjectMeta{Name: "web-first", OwnerReferences: ownedBy(batch.CronJobs(ns).Create(ctx, cron, options))("batch", generated.kind)}
		fallthrough
	case "Job":
		job, err := batch.Jobs(ns).Create(ctx, &batchv1.Job{ObjectMeta: name, Spec: batchv1.JobSpec{Template: old}}, options)
		pod.OwnerReferences = ownedBy(job, err)("batch", "Job")
		if generated.problem != "cpu" {
			job.Status = batchv1.JobStatus{StartTime: new(metav1.Now()), Failed: 1, Conditions: []batchv1.JobCondition{
				{Type: batchv1.JobFailureTarget, Status: corev1.ConditionTrue}, {Type: batchv1.JobFailed, Status: corev1.ConditionTrue}}}
			_, err = batch.Jobs(ns).UpdateStatus(ctx, job, metav1.UpdateOptions{})
			noError(t, err)
		}
	default:
		pod.Name = "web"
	}
	return pod
}

// cadvisor has the counters of a container that has been throttled all its life, and is empty for another problem.
func (g *guarded) cadvisor(ctx context.Context, generated *generated) string {
	pod, err := g.admin.CoreV1().Pods(generated.namespace).Get(ctx, generated.failed, metav1.GetOptions{})
	if err != nil || generated.problem != "cpu" {
		return ""
	}
	id := strings.Repeat("a", 64)
	labels := fmt.Sprintf(`{container="app",id="/kubepods/burstable/pod%s/%s",name=%q,namespace=%q,pod=%q}`, pod.UID, id, id, generated.namespace, generated.failed)
	var text strings.Builder
	for _, metric := range []string{"cfs_periods_total%s 36000", "cfs_throttled_periods_total%s 34000", "cfs_throttled_seconds_total%s 2500", "usage_seconds_total%s 710"} {
		fmt.Fprintf(&text, "container_cpu_"+metric+" %d\n", labels, time.Now().UnixMilli())
	}
	return text.String()
}

// chargeQuota does the work of the quota's controller, for pods that use that much memory.
func (g *guarded) chargeQuota(t *testing.T, generated *generated, used int64) {
	t.Helper()
	if !generated.quota && !generated.requestQuota {
		return
	}
	quotas := g.admin.CoreV1().ResourceQuotas(generated.namespace)
	q, err := quotas.Get(t.Context(), "team", metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		hard := corev1.ResourceList{generated.quotaKey(): mebibytes(generated.bound + generated.limit + 128 + 2*otherLimit*int64(len(generated.others)))}
		if generated.requestQuota { // room for one more pod like the present one, and no more
			hard[generated.quotaKey()] = mebibytes(2 * generated.podCharge)
		}
		q, err = quotas.Create(t.Context(), &corev1.ResourceQuota{Name: "team", Spec: corev1.ResourceQuotaSpec{Hard: hard}}, metav1.CreateOptions{})
	}
	noError(t, err)
	q.Status = corev1.ResourceQuotaStatus{Hard: q.Spec.Hard, Used: corev1.ResourceList{generated.quotaKey(): mebibytes(used)}}
	_, err = quotas.UpdateStatus(t.Context(), q, metav1.UpdateOptions{})
	noError(t, err)
}

// nextPod is the pod that the workload leads to now: the API server's dry run of its template, or the bare pod. A copy takes the place
// of its original.
func (g *guarded) nextPod(ctx context.Context, generated *generated, copied string) (pod *corev1.Pod, err error) {
	ns := generated.namespace
	name := cmp.Or(copied, "web")
	apps := g.admin.AppsV1()
	get := metav1.GetOptions{}
	var template *corev1.PodTemplateSpec
	switch generated.kind {
	case "Deployment":
		deployment, e := apps.Deployments(ns).Get(ctx, name, get)
		template = &deployment.Spec.Template
		err = e
	case "StatefulSet":
		statefulSet, e := apps.StatefulSets(ns).Get(ctx, name, get)
		template = &statefulSet.Spec.Template
		err = e
	case "DaemonSet":
		daemonSet, e := apps.DaemonSets(ns).Get(ctx, name, get)
		template = &daemonSet.Spec.Template
		err = e
	case "ReplicaSet":
		replicaSet, e := apps.ReplicaSets(ns).Get(ctx, name, get)
		template = &replicaSet.Spec.Template
		err = e
	case "CronJob":
		cronJob, e := g.admin.BatchV1().CronJobs(ns).Get(ctx, name, get)
		template = &cronJob.Spec.JobTemplate.Spec.Template
		err = e
	case "Job":
		job, e := g.admin.BatchV1().Jobs(ns).Get(ctx, name, get)
		template = &job.Spec.Template
		err = e
	default:
		return g.admin.CoreV1().Pods(ns).Get(ctx, name, get)
	}
	if err != nil {
		return nil, err
	}
	// Admission reads LimitRanges and quotas from a cache.
	_ = wait.PollUntilContextTimeout(ctx, time.Second, 5*time.Second, true, func(context.Context) (bool, error) {
		pod, err = g.admin.CoreV1().Pods(ns).Create(ctx, &corev1.Pod{Name: "next", Labels: template.Labels, Spec: template.Spec},
			metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return !apierrors.IsForbidden(err), nil
	})
	return pod, err
}
