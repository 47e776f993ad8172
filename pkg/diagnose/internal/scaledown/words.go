package scaledown

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// Instant formats t in UTC, and also in the viewer's time zone if one is set.
func (c *Cluster) Instant(t time.Time) string {
	if c.Zone == nil || t.IsZero() {
		return check.UTC(t)
	}
	return fmt.Sprintf("%s (%s %s)", check.UTC(t), t.In(c.Zone).Format("2006-01-02 15:04"), c.Zone)
}

// ClockZone returns the time zone in which times are shown to the user. The default is UTC.
func (c *Cluster) ClockZone() *time.Location {
	if c.Zone == nil {
		return time.UTC
	}
	return c.Zone
}

// ZoneName returns the city of the viewer's time zone, such as "Seoul" for Asia/Seoul.
func (c *Cluster) ZoneName() string {
	name := c.ClockZone().String()
	return strings.ReplaceAll(name[strings.LastIndex(name, "/")+1:], "_", " ")
}

// Clock formats t as a time of day in the viewer's time zone, with the date if that is not today's.
func (c *Cluster) Clock(t time.Time) string { return c.LocalClock(t) + " " + c.ZoneName() }

// LocalClock is [Cluster.Clock] without the name of the zone.
func (c *Cluster) LocalClock(t time.Time) string { return check.Clock(t, c.At, c.ClockZone()) }

// MaxQuotedPods is how many pods a finding about a node quotes.
const MaxQuotedPods = 8

// MaxNamed is how many objects a finding names or quotes before it summarizes the rest.
const MaxNamed = 5

// PodController is the object that creates a pod.
type PodController struct{ Kind, Name string }

// Exists reports whether c names a controller. It is false for a pod without one.
func (c PodController) Exists() bool { return c != PodController{} }

func (c PodController) String() string { return strings.TrimSpace(c.Kind + " " + c.Name) }

// ControllerOf returns the pod's controller as a comparable value, which is zero for a pod without one.
func ControllerOf(pod *corev1.Pod) PodController {
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil {
		return PodController{owner.Kind, owner.Name}
	}
	return PodController{}
}

// ImageTag returns the tag of an image reference, or "" if it has none.
func ImageTag(image string) string {
	image, _, _ = strings.Cut(image, "@")
	name := image[strings.LastIndex(image, "/")+1:]
	_, tag, _ := strings.Cut(name, ":")
	return tag
}

// Controller is one container of Karpenter's controller, of a pod or of the
// template of its Deployment.
type Controller struct {
	Source    string
	Container corev1.Container
	// Created is zero for a template.
	Created time.Time
}

// AppLabel returns the label that best identifies a pod's application.
func AppLabel(labels map[string]string) (key, value string, ok bool) {
	for _, key := range []string{"app.kubernetes.io/name", "k8s-app", "app"} {
		if labels[key] != "" {
			return key, labels[key], true
		}
	}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if labels[key] != "" && key != "pod-template-hash" && key != "controller-revision-hash" {
			return key, labels[key], true
		}
	}
	return "", "", false
}

// ExistsFunc returns a function that reports whether items has an object with a namespace and name.
func ExistsFunc[T any](items []T, key func(*T) (namespace, name string)) func(namespace, name string) bool {
	exists := make(map[[2]string]bool, len(items))
	for i := range items {
		namespace, name := key(&items[i])
		exists[[2]string{namespace, name}] = true
	}
	return func(namespace, name string) bool { return exists[[2]string{namespace, name}] }
}

// PodsClause returns "pod NAME" followed by singular if there is one name, and "N pods" followed by plural otherwise.
func PodsClause(names []string, singular, plural string) string {
	if len(names) == 1 {
		return "pod " + names[0] + " " + singular
	}
	return fmt.Sprintf("%d pods %s", len(names), plural)
}
