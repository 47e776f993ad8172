package usage

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	// generated matches a character of the hashes and suffixes that controllers generate.
	generated = "[bcdfghjklmnpqrstvwxz0-9]"
	// maxPrefix is the length to which the API server cuts a name before it appends five generated characters.
	maxPrefix = 58

	// stemPattern matches every pod name. Its alternatives are the names of a CronJob, a Deployment, a StatefulSet, any other controller
	// or one that was cut, and a name without a suffix. A scheduled time begins with a digit that no template hash has.
	stemPattern = "(.+-)[1-3][0-9]{7,9}-(?:[0-9]+-)?" + generated + "{5}" +
		"|(.+-)" + generated + "{4,10}-" + generated + "{5}" +
		"|(.+-)[0-9]{1,4}" +
		"|(.+-)" + generated + "{5,15}|(.{58})" + generated + "{5}" +
		"|(.+)"
	// stemTemplate keeps the alternatives apart by the number of slashes before the name.
	stemTemplate = "${1}/${2}/${3}/${4}${5}/${6}"
)

var stemExpression = lazyregexp.New("^(?:" + stemPattern + ")$")

// stemOf returns what the name of a pod has in common with those of its workload's other pods. Queries compute the same.
func stemOf(pod string) string { return stemExpression().ReplaceAllString(pod, stemTemplate) }

// prefixOf returns the text with which the pod names of a stem begin.
func prefixOf(stem string) string { return strings.Trim(stem, "/") }

// Target is a workload whose usage is wanted.
type Target struct {
	workload.Subject
	// Containers are the names of its containers.
	Containers []string
	stems      []string
	// memoryLimits has the lowest limit of each container, in bytes.
	memoryLimits map[string]float64
	// scraped are the containers of which a server must have a recent sample.
	scraped []replica
}

// replica is a container in one pod.
type replica struct{ namespace, pod, container string }

// Targets collects the workloads whose usage is wanted.
type Targets map[workload.Subject]*Target

// Add adds a workload with the containers of its template, or of its pod of that name. pod is empty for a template.
func (t Targets) Add(subject workload.Subject, spec *corev1.PodSpec, pod string) {
	target := t[subject]
	if target == nil {
		target = &Target{Subject: subject, memoryLimits: map[string]float64{}}
		for _, name := range examplePodNames(subject) {
			target.stems = withValue(target.stems, stemOf(name))
		}
		t[subject] = target
	}
	if pod != "" {
		target.stems = withValue(target.stems, stemOf(pod))
	}
	for _, containers := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range containers {
			name := containers[i].Name
			target.Containers = withValue(target.Containers, name)
			if limit := containers[i].Resources.Limits.Memory().AsApproximateFloat64(); limit > 0 {
				target.memoryLimits[name] = min(limit, cmp.Or(target.memoryLimits[name], limit))
			}
		}
	}
}

// ExpectSamples makes the history check that the running containers of a pod have recent samples. The pod must have been added.
func (t Targets) ExpectSamples(pod *corev1.Pod, now time.Time) {
	target := t[SubjectOf(&pod.ObjectMeta)]
	for _, container := range prometheus.ScrapedContainers(pod, now) {
		target.scraped = append(target.scraped, replica{pod.Namespace, pod.Name, container})
	}
}

// SubjectOf returns the workload under which the history has a pod. For a scheduled Job, that is its CronJob.
func SubjectOf(pod *metav1.ObjectMeta) workload.Subject { return workload.SubjectOf(pod).Lasting() }

// Sorted returns the targets by namespace and name.
func (t Targets) Sorted() []Target {
	var out []Target
	for target := range maps.Values(t) {
		slices.Sort(target.stems)
		slices.Sort(target.Containers)
		out = append(out, *target)
	}
	slices.SortFunc(out, func(left, right Target) int {
		return cmp.Or(cmp.Compare(left.Namespace, right.Namespace), cmp.Compare(left.Name, right.Name), cmp.Compare(left.Kind, right.Kind))
	})
	return out
}

func withValue(values []string, value string) []string {
	if slices.Contains(values, value) {
		return values
	}
	return append(values, value)
}

// examplePodNames returns a name of each form that the pods of a workload can have.
func examplePodNames(subject workload.Subject) (names []string) {
	var middles []string
	switch subject.Kind {
	case workload.StatefulSet.Kind:
		return []string{subject.Name + "-0"}
	case workload.Deployment.Kind: // the length of the hash decides whether a long name is cut
		middles = []string{"-456789bc-", "-456789bcd-", "-456789bcdf-"}
	case workload.CronJob.Kind:
		middles = []string{"-29000000-"}
	case workload.DaemonSet.Kind:
		middles = []string{"-"}
	}
	for _, middle := range middles {
		prefix := subject.Name + middle
		names = append(names, prefix[:min(len(prefix), maxPrefix)]+"xxxxx")
	}
	return names
}
