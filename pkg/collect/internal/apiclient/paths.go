package apiclient

import (
	"fmt"
	"net/url"
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"
)

// ValidatePathSegments rejects names that would change the path of a request.
func ValidatePathSegments(names ...string) error {
	for _, name := range names {
		if wrong := content.IsPathSegmentName(name); name == "" || len(wrong) > 0 {
			return fmt.Errorf("%q is not a valid object name: %s", name, strings.Join(wrong, ", "))
		}
	}
	return nil
}

func PodsPath(namespace string) string {
	return "/api/v1/namespaces/" + url.PathEscape(namespace) + "/pods"
}

func PodPath(namespace, name string) string {
	return PodsPath(namespace) + "/" + url.PathEscape(name)
}

func NodePath(name string) string { return "/api/v1/nodes/" + url.PathEscape(name) }
