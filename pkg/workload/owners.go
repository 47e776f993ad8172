package workload

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// scaledJobKind is KEDA's kind that creates Jobs, and scaledJobLabel names it in their pods.
const (
	scaledJobKind  = "ScaledJob"
	scaledJobLabel = "scaledjob.keda.sh/name"
)

// maxGeneratedPrefix is the length to which the API server cuts a generateName.
const maxGeneratedPrefix = 58

// generatedSuffix is the number of characters that it appends.
const generatedSuffix = 5

// Owners finds the workload of a deleted pod from its name and the known workloads. The zero value is ready to use.
type Owners struct {
	// byPrefix has the controllers by namespace and the generateName of their pods.
	byPrefix map[[2]string]Subject
	// parents has the Deployment or Rollout of a ReplicaSet, and the CronJob or ScaledJob of a Job.
	parents map[Subject]Subject
	known   map[Subject]bool
}

// Add records a workload or a controller of pods, so that pod names can be matched to it.
func (o *Owners) Add(subject Subject) {
	if o.known == nil {
		o.byPrefix = map[[2]string]Subject{}
		o.parents = map[Subject]Subject{}
		o.known = map[Subject]bool{}
	}
	o.known[subject] = true
	createsPodsDirectly := subject.Kind != Deployment.Kind && subject.Kind != CronJob.Kind && subject.Kind != rolloutKind && subject.Kind != scaledJobKind
	if createsPodsDirectly {
		prefix := subject.Name + "-"
		o.byPrefix[[2]string{subject.Namespace, prefix[:min(len(prefix), maxGeneratedPrefix)]}] = subject
	}
}

// AddObject records a workload and, for a ReplicaSet or the Job of a CronJob or ScaledJob, the controller that owns it.
func (o *Owners) AddObject(kind string, object *metav1.ObjectMeta) {
	subject := Subject{kind, object.Namespace, object.Name}
	o.Add(subject)
	o.parents[subject] = subject
	owner := metav1.GetControllerOfNoCopy(object)
	if owner == nil {
		return
	}
	if createsJobs := owner.Kind == CronJob.Kind || owner.Kind == scaledJobKind; kind == ReplicaSet.Kind || (kind == Job.Kind && createsJobs) {
		o.parents[subject] = Subject{owner.Kind, object.Namespace, owner.Name}
	}
}

// AddPod records the controller and the workload of a pod that exists.
func (o *Owners) AddPod(pod *metav1.ObjectMeta) {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil || owner.Kind == "Node" {
		return
	}
	controller := Subject{owner.Kind, pod.Namespace, owner.Name}
	subject := SubjectOf(pod)
	if name := pod.Labels[scaledJobLabel]; name != "" && owner.Kind == Job.Kind {
		subject = Subject{scaledJobKind, pod.Namespace, name}
	}
	o.Add(controller)
	if subject != controller {
		o.Add(subject)
		o.parents[controller] = subject
	}
}

// Controller returns the controller that would have generated this pod name, or false if none is known. It checks the form of the name's
// suffix too, because one workload's name can be a prefix of another's.
func (o *Owners) Controller(namespace, pod string) (Subject, bool) {
	const suffix = generatedSuffix
	parent, last := cutLastDash(pod)
	if isNumber(last) { // NAME-ORDINAL, as in a StatefulSet
		if subject, ok := o.byPrefix[[2]string{namespace, parent + "-"}]; ok && subject.Kind != ReplicaSet.Kind && subject.Kind != DaemonSet.Kind {
			return subject, true
		}
	}
	if len(pod) <= suffix || !isGenerated(pod[len(pod)-suffix:]) {
		return Subject{}, false
	}
	// A generateName, which may be truncated, followed by a random suffix.
	if subject, ok := o.byPrefix[[2]string{namespace, pod[:len(pod)-suffix]}]; ok && subject.Kind != StatefulSet.Kind {
		return subject, true
	}
	if len(last) != suffix {
		return Subject{}, false
	}
	// JOB-INDEX-SUFFIX, as in an Indexed Job.
	if job, index := cutLastDash(parent); isNumber(index) && o.known[Subject{Job.Kind, namespace, job}] {
		return Subject{Job.Kind, namespace, job}, true
	}
	// The controller was not read, or was deleted too, but its name matches a known workload.
	for _, kind := range []string{ReplicaSet.Kind, Job.Kind} {
		if controller := (Subject{kind, namespace, parent}); o.Workload(controller) != controller {
			return controller, true
		}
	}
	return Subject{}, false
}

// Workload returns the Deployment, Rollout, CronJob or ScaledJob that owns a controller, or else the controller itself. If no owner was
// recorded, it removes the generated suffix from the controller's name, and looks for a known workload with the remaining name.
func (o *Owners) Workload(controller Subject) Subject {
	if subject, ok := o.parents[controller]; ok {
		return subject
	}
	name, hash := cutLastDash(controller.Name)
	var kinds []string
	if _, scheduled := CronJobOf(controller.Name); scheduled && controller.Kind == Job.Kind {
		kinds = []string{CronJob.Kind}
	} else if controller.Kind == Job.Kind && len(hash) == generatedSuffix && isGenerated(hash) {
		kinds = []string{scaledJobKind}
	} else if controller.Kind == ReplicaSet.Kind && isTemplateHash(hash) {
		kinds = []string{Deployment.Kind, rolloutKind}
	}
	for _, kind := range kinds {
		if subject := (Subject{kind, controller.Namespace, name}); o.known[subject] {
			return subject
		}
	}
	return controller
}

// PossibleOwners returns the workloads that could have generated this pod name.
func PossibleOwners(namespace, pod string) []Ref {
	parent, last := cutLastDash(pod)
	name, hash := cutLastDash(parent)
	_, scheduled := CronJobOf(parent)
	const shortestHash = 8 // a pod-template-hash is almost never shorter
	switch generatedName := len(last) == generatedSuffix && isGenerated(last); {
	case parent == "":
		return nil
	case !generatedName && isNumber(last):
		return []Ref{{StatefulSet, namespace, parent}}
	case !generatedName:
		return nil
	case scheduled:
		return []Ref{{Job, namespace, parent}}
	case len(hash) >= shortestHash && isTemplateHash(hash) && name != "":
		return []Ref{{ReplicaSet, namespace, parent}, {Deployment, namespace, name}}
	}
	return []Ref{{ReplicaSet, namespace, parent}, {Job, namespace, parent}, {DaemonSet, namespace, parent}}
}

func cutLastDash(name string) (before, last string) {
	i := strings.LastIndexByte(name, '-')
	return name[:max(i, 0)], name[i+1:]
}

func isNumber(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// isGenerated reports whether s has only characters that Kubernetes uses in generated name suffixes.
func isGenerated(s string) bool { return strings.Trim(s, strings.Trim(generated, "[]")) == "" }

// isTemplateHash reports whether s could be a pod-template-hash.
func isTemplateHash(s string) bool { return s != "" && len(s) <= 10 && isGenerated(s) }
