package facts

import (
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// NotFoundError reports an object that is not in the snapshot, with the names that are.
type NotFoundError struct {
	What, Name, In string
	Known          []string
}

func (e *NotFoundError) Error() string {
	in := e.In
	if in == "" {
		in = "the bundle"
	}
	msg := fmt.Sprintf("%s %q not found in %s", e.What, e.Name, in)
	const maxNames = 8
	switch {
	case len(e.Known) == 0:
		msg += ", which has none"
	case len(e.Known) <= maxNames:
		msg += "; it has " + strings.Join(e.Known, ", ")
	default:
		examples := e.Known[:maxNames]
		if near := similarNames(e.Known, e.Name); len(near) > 0 {
			examples = near
		}
		msg += fmt.Sprintf("; it has %d, among them %s", len(e.Known), strings.Join(examples, ", "))
	}
	return msg
}

// similarNames returns the known names most similar to name, ignoring a namespace prefix.
func similarNames(known []string, name string) []string {
	qualifiedNames := map[string]string{}
	var names []string
	for _, k := range known {
		plain := k[strings.LastIndex(k, "/")+1:]
		if _, seen := qualifiedNames[plain]; !seen {
			qualifiedNames[plain] = k
			names = append(names, plain)
		}
	}
	var out []string
	for _, n := range workload.Nearest(names, name) {
		out = append(out, qualifiedNames[n])
	}
	return out
}

// AmbiguousError says that several objects have the name.
type AmbiguousError struct {
	What, Name string
	Namespaces []string
}

func (e *AmbiguousError) Error() string {
	return fmt.Sprintf("%s %q exist in several namespaces: %s; choose one with -n", e.What, e.Name, strings.Join(e.Namespaces, ", "))
}

// FindPod returns the only pod with the name, or an error if there is none or several. An empty namespace matches any.
func FindPod(pods []corev1.Pod, namespace, name string) (*corev1.Pod, error) {
	var found []*corev1.Pod
	var known, namespacesWithName []string
	for i := range pods {
		p := &pods[i]
		if p.Name == name && (namespace == "" || p.Namespace == namespace) {
			found = append(found, p)
		}
		if p.Name == name {
			namespacesWithName = append(namespacesWithName, p.Namespace)
		}
		if namespace == "" || p.Namespace == namespace {
			known = append(known, p.Namespace+"/"+p.Name)
		}
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1 && namespace == "":
		return nil, &AmbiguousError{What: "pods", Name: name, Namespaces: namespacesWithName}
	case len(found) > 1:
		return nil, fmt.Errorf("pod %q appears %d times in namespace %q of the bundle", name, len(found), namespace)
	case len(namespacesWithName) > 0: // only other namespaces have a pod with the name
		return nil, &NotFoundError{What: "pods", Name: name, In: fmt.Sprintf("namespace %q of the bundle", namespace), Known: withPrefix("namespace ", namespacesWithName)}
	case len(known) == 0 && len(pods) > 0: // only other namespaces have any pods
		return nil, &NotFoundError{What: "pods", Name: name, In: fmt.Sprintf("namespace %q of the bundle", namespace)}
	default:
		return nil, &NotFoundError{What: "pods", Name: name, Known: known}
	}
}

func withPrefix(prefix string, names []string) []string {
	out := make([]string, len(names))
	for i, n := range names {
		out[i] = prefix + n
	}
	return out
}

var ErrNoNode = errors.New("the pod is not assigned to a node")

// SelectNodes returns the names of the nodes whose labels match selector, in the snapshot's order.
func SelectNodes(s *snapshot.Snapshot, selector labels.Selector) ([]string, error) {
	nodes, err := s.Nodes()
	if err != nil {
		return nil, fmt.Errorf("nodes of the snapshot: %w", err)
	}
	var out []string
	for i := range nodes {
		if selector.Matches(labels.Set(nodes[i].Labels)) {
			out = append(out, nodes[i].Name)
		}
	}
	return out, nil
}
