// Package workload says which pods a workload has, by who controls them, and
// which of several pods look worst to the API server. It reads no snapshot and
// asks no server.
package workload

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Kind is a kind of workload as the API has it.
type Kind struct {
	Kind     string // "Deployment"
	Group    string // "apps"
	Resource string // "deployments"
	short    []string
}

// APIVersion is that of its objects.
func (k Kind) APIVersion() string { return strings.TrimPrefix(k.Group+"/v1", "/") }

// QualifiedResource is its resource as kubectl's errors and RBAC name it, such as
// "deployments.apps".
func (k Kind) QualifiedResource() string { return strings.TrimSuffix(k.Resource+"."+k.Group, ".") }

// The kinds whose pods can be asked for. A Deployment has its pods by way of
// ReplicaSets, the others control them.
var (
	Deployment  = Kind{"Deployment", "apps", "deployments", []string{"deploy", "deployment"}}
	StatefulSet = Kind{"StatefulSet", "apps", "statefulsets", []string{"sts", "statefulset"}}
	DaemonSet   = Kind{"DaemonSet", "apps", "daemonsets", []string{"ds", "daemonset"}}
	Job         = Kind{"Job", "batch", "jobs", []string{"job"}}
	ReplicaSet  = Kind{"ReplicaSet", "apps", "replicasets", []string{"rs", "replicaset"}}

	replicationController = Kind{"ReplicationController", "", "replicationcontrollers", []string{"rc", "replicationcontroller"}}
)

// CronJob has its pods by way of Jobs. It is not among [Kinds], which make pods from a template of their own.
var CronJob = Kind{"CronJob", "batch", "cronjobs", []string{"cronjob", "cj"}}

// Through is the kind by way of which a workload has its pods; false if it controls them itself.
func (k Kind) Through() (Kind, bool) {
	switch k.Kind {
	case Deployment.Kind:
		return ReplicaSet, true
	case CronJob.Kind:
		return Job, true
	}
	return Kind{}, false
}

// Kinds are all of them.
func Kinds() []Kind {
	return []Kind{Deployment, StatefulSet, DaemonSet, Job, ReplicaSet, replicationController}
}

// KindOf knows the names and short names the API has for a kind of workload.
func KindOf(name string) (Kind, bool) { return kindAmong(Kinds(), name) }

// Selectable is [KindOf] for every kind whose pods can be selected, CronJobs included.
func Selectable(name string) (Kind, bool) { return kindAmong(append(Kinds(), CronJob), name) }

func kindAmong(kinds []Kind, name string) (Kind, bool) {
	name = strings.ToLower(name)
	for _, k := range kinds {
		plain := strings.TrimSuffix(strings.TrimSuffix(name, ".v1."+k.Group), "."+k.Group)
		if plain == k.Resource || slices.Contains(k.short, plain) {
			return k, true
		}
	}
	return Kind{}, false
}

// Ref names a workload. Without a namespace the only one of that name is meant.
type Ref struct {
	Kind      Kind
	Namespace string
	Name      string
}

// Argument is how a command names it, such as "deploy/web".
func (r Ref) Argument() string { return r.Kind.short[0] + "/" + r.Name }

// String is as a person writes it, such as "deployment shop/web".
func (r Ref) String() string {
	name := r.Name
	if r.Namespace != "" {
		name = r.Namespace + "/" + name
	}
	return strings.ToLower(r.Kind.Kind) + " " + name
}

// Owner tells the pods of one workload.
type Owner struct {
	Ref Ref
	// UID is the workload's; "" where its object is not known, and its name has to
	// do: a pod of a workload of that name which is gone counts too.
	UID types.UID
	// Sets are the UIDs of a Deployment's ReplicaSets or a CronJob's Jobs; nil where they are not
	// known, and their names have to do.
	Sets map[types.UID]bool
}

// Owns says whether the workload has a pod. Labels alone decide nothing: two
// workloads may select the same ones.
//
// The Deployment controller calls a ReplicaSet by the Deployment's name and the
// hash that it labels the pods with (kubernetes 1.37,
// pkg/controller/deployment/sync.go: getNewReplicaSet).
func (o Owner) Owns(pod *metav1.ObjectMeta) bool {
	c := metav1.GetControllerOfNoCopy(pod)
	if c == nil || o.Ref.Namespace != "" && pod.Namespace != o.Ref.Namespace {
		return false
	}
	if name, ok := argoRolloutName(pod); ok && strings.EqualFold(o.Ref.Kind.Kind, rolloutKind) {
		return name == o.Ref.Name
	}
	if kind, _, _ := strings.Cut(o.Ref.Kind.Kind, "."); strings.EqualFold(strings.TrimSuffix(kind, "s"), scaledJobKind) || kind == "sj" {
		return pod.Labels[scaledJobLabel] == o.Ref.Name
	}
	through, indirect := o.Ref.Kind.Through()
	if !indirect {
		return o.controls(c)
	}
	if !isKind(c, through) {
		return false
	}
	if o.Sets != nil {
		return o.Sets[c.UID]
	}
	name, made := DeploymentOf(c.Name, pod.Labels)
	if through.Kind == Job.Kind {
		name, made = CronJobOf(c.Name)
	}
	return made && name == o.Ref.Name
}

// CronJobOf is the name of the CronJob that scheduled a Job, whose name ends in the minutes since 1970.
func CronJobOf(job string) (string, bool) {
	const digits = 8 // at least
	i := strings.LastIndexByte(job, '-')
	if minutes := job[i+1:]; i < 1 || len(minutes) < digits || strings.Trim(minutes, "0123456789") != "" {
		return "", false
	}
	return job[:i], true
}

// DeploymentOf is the name of the Deployment that made a ReplicaSet, by the labels of
// its pods; false for a ReplicaSet of its own.
func DeploymentOf(set string, pod map[string]string) (string, bool) {
	hash := pod["pod-template-hash"]
	if hash == "" {
		return "", false
	}
	if name, ok := strings.CutSuffix(set, "-"+hash); ok && name != "" {
		return name, true
	}
	// Up to Kubernetes 1.11 the label had the hash as a number, and the name in letters.
	const digits = 6 // at least
	if i := strings.LastIndexByte(set, '-'); i > 0 && len(hash) >= digits && strings.Trim(hash, "0123456789") == "" {
		return set[:i], true
	}
	return "", false
}

// OwnsSet says whether the workload, a Deployment or CronJob, controls a ReplicaSet or Job.
func (o Owner) OwnsSet(set *metav1.ObjectMeta) bool {
	c := metav1.GetControllerOfNoCopy(set)
	return c != nil && (o.Ref.Namespace == "" || set.Namespace == o.Ref.Namespace) && o.controls(c)
}

func (o Owner) controls(c *metav1.OwnerReference) bool {
	return isKind(c, o.Ref.Kind) && c.Name == o.Ref.Name && (o.UID == "" || c.UID == o.UID)
}

// isKind compares without the version, as the controllers do. What is in group apps now was in extensions up to 1.15.
func isKind(c *metav1.OwnerReference, k Kind) bool {
	if k.IsCustom() {
		_, builtIn := kindOfOwner(c)
		return !builtIn && strings.EqualFold(c.Kind, k.Kind)
	}
	group, _, _ := strings.Cut(c.APIVersion, "/")
	if c.APIVersion == "v1" {
		group = ""
	}
	return c.Kind == k.Kind && (group == k.Group || group == "extensions" && k.Group == Deployment.Group)
}

// Of is the workload that a pod names as its own: its controller or, of a
// ReplicaSet that a Deployment made, by the names the Deployment. False for a pod
// that belongs to none of the kinds.
func Of(pod *metav1.ObjectMeta) (Ref, bool) {
	c := metav1.GetControllerOfNoCopy(pod)
	if c == nil {
		return Ref{}, false
	}
	if isKind(c, ReplicaSet) {
		if name, ok := DeploymentOf(c.Name, pod.Labels); ok {
			return Ref{Deployment, pod.Namespace, name}, true
		}
	}
	if k, ok := kindOfOwner(c); ok {
		return Ref{k, pod.Namespace, c.Name}, true
	}
	return Ref{}, false
}

func kindOfOwner(c *metav1.OwnerReference) (Kind, bool) {
	for _, k := range Kinds() {
		if isKind(c, k) {
			return k, true
		}
	}
	return Kind{}, false
}

// NotFoundError says that there is no such workload, and what there is like it.
type NotFoundError struct {
	Ref Ref
	// In is where it was looked for, if not in a namespace of a cluster.
	In      string
	Nearest []string
	// Elsewhere are other namespaces that have it.
	Elsewhere []string
}

func (e *NotFoundError) Error() string {
	text := fmt.Sprintf("%s %q not found", e.Ref.Kind.QualifiedResource(), e.Ref.Name)
	switch {
	case e.Ref.Namespace != "" && e.In != "":
		text += fmt.Sprintf(" in namespace %q of %s", e.Ref.Namespace, e.In)
	case e.Ref.Namespace != "":
		text += fmt.Sprintf(" in namespace %q", e.Ref.Namespace)
	case e.In != "":
		text += " in " + e.In
	}
	if len(e.Elsewhere) > 0 {
		text += "; it exists in namespace " + strings.Join(e.Elsewhere, ", ")
	}
	if len(e.Nearest) > 0 {
		text += "; nearest: " + strings.Join(e.Nearest, ", ")
	}
	return text
}
