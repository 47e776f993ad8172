package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// The containers of a pod: the one that fails, and the one that sends it requests.
const (
	appContainer    = "app"
	clientContainer = "client"
)

type kind int

const (
	deployment kind = iota
	statefulSet
	job
	// cronJob is suspended: the lab starts each Job. barePod has no controller, so a fix resizes or copies it.
	cronJob
	barePod
)

func (k kind) String() string {
	return [...]string{"deployment", "statefulset", "job", "cronjob", "pod"}[k]
}

func (k kind) isBatch() bool { return k == job || k == cronJob }

// An incident is a workload with a known cause of failure, or a healthy one.
type incident struct {
	name string
	set  string // as it was chosen on the command line
	// truth is the cause and a cure, written before the plugin saw the workload.
	truth string
	cause cause
	// settings are the spellings of the program's settings that cure it.
	settings []string
	// cheapest is the least that a cure reserves, in memory ("96Mi") or CPU ("400m"). It is empty if no resource or setting is a cure.
	cheapest string
	// need is the memory that a cure needs if it lowers none of the program's settings. Where it is set, a cure that reserves far more fails the lab.
	need string
	// tooLow is a memory limit at which the cured program fails again. The lab sets it on purpose.
	tooLow string

	kind kind
	entrypoint
	init          bool   // the program runs in an init container
	client        string // the command of a sidecar, whose log then reports the progress
	reportsItself bool   // although it has a client

	memory, cpu string // limits; the memory request equals its limit
	cpuRequest  string // 50m unless set
	env         map[string]string
	podArgs     []string                     // the container's args; the entrypoint is then its command, and has them as "$@"
	files       map[string]string            // a ConfigMap that is mounted at /etc/app
	variables   map[string]string            // a ConfigMap that the container takes its environment from; not together with files
	volume      *corev1.EmptyDirVolumeSource // mounted at /scratch, so that a fix may replace the pod
	liveness    *corev1.Probe
	readiness   *corev1.Probe
	listens     bool // needs the pod network, as lessons do; the others use the node's, which starts faster

	when      askedWhen
	judge     judge // steady unless set
	healthy   bool
	unbounded bool // no limit cures it
	alone     bool // other workloads would change its result
	neighbor  *incident

	replicas int32                 // of a Deployment; 1 unless set
	shape    func(*corev1.PodSpec) // changes what the fields above cannot say
	// lesson is set for a scenario of the set textbook.
	lesson *lesson
}

var (
	onDisk   = &corev1.EmptyDirVolumeSource{}
	inMemory = &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMediumMemory}
)

func execProbe(delaySeconds int32, command ...string) *corev1.Probe {
	return &corev1.Probe{
		Exec: &corev1.ExecAction{Command: command}, InitialDelaySeconds: delaySeconds, PeriodSeconds: 30, TimeoutSeconds: 30,
	}
}

func resources(cpu, memory string) corev1.ResourceList {
	list := corev1.ResourceList{}
	for name, value := range map[corev1.ResourceName]string{corev1.ResourceCPU: cpu, corev1.ResourceMemory: memory} {
		if value != "" {
			list[name] = resource.MustParse(value)
		}
	}
	return list
}

func (in incident) selector() metav1.ListOptions {
	return metav1.ListOptions{LabelSelector: "app=" + in.name}
}

func (in incident) podSpec() corev1.PodSpec {
	request := in.cpuRequest
	if request == "" {
		request = "50m"
	}
	app := corev1.Container{
		Name: appContainer, Image: imageName(in.name, 1), LivenessProbe: in.liveness, ReadinessProbe: in.readiness,
		Resources: corev1.ResourceRequirements{Requests: resources(request, in.memory), Limits: resources(in.cpu, in.memory)},
	}
	for _, name := range slices.Sorted(maps.Keys(in.env)) {
		app.Env = append(app.Env, corev1.EnvVar{Name: name, Value: in.env[name]})
	}
	spec := corev1.PodSpec{
		HostNetwork: !in.listens && in.lesson == nil, DNSPolicy: corev1.DNSDefault, TerminationGracePeriodSeconds: new(int64(1)), AutomountServiceAccountToken: new(false),
	}
	if in.volume != nil {
		spec.Volumes = []corev1.Volume{{Name: "data", EmptyDir: in.volume}}
		app.VolumeMounts = []corev1.VolumeMount{{Name: "data", MountPath: "/scratch"}}
	}
	in.configure(&spec, &app)
	spec.Containers = []corev1.Container{app}
	if in.init {
		spec.InitContainers = spec.Containers
		spec.Containers = []corev1.Container{{
			Name: "main", Image: nodepod.DefaultImage, Resources: corev1.ResourceRequirements{Requests: resources("20m", "32Mi"), Limits: resources("", "32Mi")},
		}}
	}
	if in.client != "" {
		spec.Containers = append(spec.Containers, corev1.Container{
			Name: clientContainer, Image: imageName(in.name+"-client", 1),
			Resources: corev1.ResourceRequirements{Requests: resources("20m", "32Mi"), Limits: resources("", "32Mi")},
		})
	}
	if in.shape != nil {
		in.shape(&spec)
	}
	return spec
}

// configure gives the container the settings that are in the pod spec or in its ConfigMap.
func (in incident) configure(spec *corev1.PodSpec, app *corev1.Container) {
	config := corev1.LocalObjectReference{Name: in.name}
	if in.podArgs != nil {
		app.Command = []string{"/bin/sh", "-c", in.entrypoint.String(), "sh"}
		app.Args = in.podArgs
	}
	if in.variables != nil {
		app.EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: config}}}
	}
	if in.files != nil {
		spec.Volumes = append(spec.Volumes, corev1.Volume{Name: "config", ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: config}})
		app.VolumeMounts = append(app.VolumeMounts, corev1.VolumeMount{Name: "config", MountPath: "/etc/app"})
	}
}

// configMap has no data unless the incident has files or variables.
func (in incident) configMap() *corev1.ConfigMap {
	config := &corev1.ConfigMap{Name: in.name, Labels: map[string]string{"app": in.name}, Data: in.files}
	if in.variables != nil {
		config.Data = in.variables
	}
	return config
}

// deploy creates the workload, after its neighbor.
func (l *lab) deploy(ctx context.Context, in incident) (err error) {
	if in.neighbor != nil {
		if err := l.deploy(ctx, *in.neighbor); err != nil {
			return err
		}
	}
	labels := map[string]string{"app": in.name}
	meta := metav1.ObjectMeta{Name: in.name, Labels: labels}
	selector := &metav1.LabelSelector{MatchLabels: labels}
	template := corev1.PodTemplateSpec{Labels: labels, Spec: in.podSpec()}
	if config := in.configMap(); config.Data != nil {
		if _, err := l.client.CoreV1().ConfigMaps(namespace).Create(ctx, config, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	switch in.kind {
	case deployment:
		_, err = l.client.AppsV1().Deployments(namespace).Create(ctx,
			&appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{Replicas: new(max(in.replicas, 1)), Selector: selector, Template: template}}, metav1.CreateOptions{})
	case statefulSet:
		_, err = l.client.AppsV1().StatefulSets(namespace).Create(ctx,
			&appsv1.StatefulSet{ObjectMeta: meta, Spec: appsv1.StatefulSetSpec{Selector: selector, Template: template}}, metav1.CreateOptions{})
	case job:
		err = l.createJob(ctx, in.name, template)
	case cronJob:
		template.Spec.RestartPolicy = corev1.RestartPolicyNever
		jobs := batchv1.JobTemplateSpec{Labels: labels, Spec: batchv1.JobSpec{BackoffLimit: new(int32(0)), Template: template}}
		spec := batchv1.CronJobSpec{Schedule: "@daily", Suspend: new(true), JobTemplate: jobs}
		if _, err = l.client.BatchV1().CronJobs(namespace).Create(ctx, &batchv1.CronJob{ObjectMeta: meta, Spec: spec}, metav1.CreateOptions{}); err == nil {
			err = l.startRun(ctx, in)
		}
	case barePod:
		_, err = l.client.CoreV1().Pods(namespace).Create(ctx, &corev1.Pod{ObjectMeta: meta, Spec: template.Spec}, metav1.CreateOptions{})
	}
	return err
}

// startRun starts a Job of a CronJob, in place of its schedule.
func (l *lab) startRun(ctx context.Context, in incident) error {
	_, err := l.shell(ctx, nil, fmt.Sprintf("kubectl -n %s create job %s-%d --from=cronjob/%[2]s", namespace, in.name, time.Now().Unix()))
	return err
}

func (l *lab) createJob(ctx context.Context, name string, template corev1.PodTemplateSpec) error {
	template.Spec.RestartPolicy = corev1.RestartPolicyNever
	_, err := l.client.BatchV1().Jobs(namespace).Create(ctx, &batchv1.Job{
		Name: name, Labels: template.Labels, Spec: batchv1.JobSpec{BackoffLimit: new(int32(1)), Template: template},
	}, metav1.CreateOptions{})
	return err
}

// remove deletes the workload, its neighbor and the Jobs that a fix made of it, and waits for their pods to end.
func (l *lab) remove(ctx context.Context, in incident) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	var err error
	if in.neighbor != nil {
		err = l.remove(ctx, *in.neighbor)
	}
	cascade := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}
	if in.kind == barePod {
		err = errors.Join(err, l.client.CoreV1().Pods(namespace).DeleteCollection(ctx, cascade, in.selector()))
	}
	return errors.Join(err,
		l.client.AppsV1().Deployments(namespace).DeleteCollection(ctx, cascade, in.selector()),
		l.client.AppsV1().StatefulSets(namespace).DeleteCollection(ctx, cascade, in.selector()),
		l.client.BatchV1().CronJobs(namespace).DeleteCollection(ctx, cascade, in.selector()),
		l.client.BatchV1().Jobs(namespace).DeleteCollection(ctx, cascade, in.selector()),
		l.client.CoreV1().ConfigMaps(namespace).DeleteCollection(ctx, cascade, in.selector()),
		until(ctx, func(ctx context.Context) (bool, error) {
			pods, err := l.client.CoreV1().Pods(namespace).List(ctx, in.selector())
			return err == nil && len(pods.Items) == 0, nil
		}))
}
