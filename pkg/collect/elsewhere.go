package collect

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// checkSelectedNamespace returns an error if the selected namespace does not exist. Listing its pods succeeds anyway, so a typo would look
// like a healthy result. A namespace that the user cannot read is assumed to exist.
func (c *collector) checkSelectedNamespace(ctx context.Context, want Request) error {
	selection := want.Select
	if want.Census != nil {
		selection = want.Census.Pods
	}
	if selection == nil || selection.Namespace == "" || apiclient.ValidatePathSegments(selection.Namespace) != nil {
		return nil
	}
	for key := range c.store.all("pods") {
		if strings.HasPrefix(key, selection.Namespace+"/") {
			return nil
		}
	}
	err := c.client.getNamespace(ctx, selection.Namespace)
	return namespaceNotFoundError(selection.Namespace, err)
}

// getNamespace sends a GET request for a namespace, and discards the response body.
func (c *Client) getNamespace(ctx context.Context, name string) error {
	_, err := c.api.Get(ctx, "/api/v1/namespaces/"+url.PathEscape(name), nil)
	return err
}

// checkNamespaceExists returns an error if the API server says that the namespace does not exist. It ignores other failures.
func (c *Client) checkNamespaceExists(ctx context.Context, name string) error {
	return namespaceNotFoundError(name, c.getNamespace(ctx, name))
}

// namespaceNotFoundError returns a "not found" error if err says that the namespace does not exist, and otherwise nil.
func namespaceNotFoundError(name string, err error) error {
	notFound := fmt.Sprintf("namespaces %q not found", name)
	if status := (*apiclient.StatusError)(nil); errors.As(err, &status) && status.Code == http.StatusNotFound && status.Message == notFound {
		return errors.New(notFound)
	}
	return nil
}

// objectExists reports whether the named object exists and the user can read it. listPath is its collection, such as /api/v1/nodes.
func (c *Client) objectExists(ctx context.Context, listPath, name string) bool {
	if apiclient.ValidatePathSegments(name) != nil {
		return false
	}
	_, err := c.api.Get(apiclient.WithoutObserver(ctx), listPath+"/"+url.PathEscape(name), nil)
	return err == nil
}

// namespacesWithObject returns up to three namespaces that have an object of this name. It returns none if the cluster-wide list at
// listPath is denied.
func (c *Client) namespacesWithObject(ctx context.Context, listPath, name string) (namespaces []string) {
	const maxNamespaces = 3
	query := url.Values{"fieldSelector": {fields.OneTermEqualSelector("metadata.name", name).String()}, "resourceVersion": {"0"}}
	_ = c.api.Each(apiclient.WithoutObserver(ctx), listPath, query, apiclient.MetadataOnly, func(l apiclient.ListItem) error { // errors are ignored: this is only a hint
		var object metav1.PartialObjectMetadata
		if l.Decode(&object) == nil && object.Name == name {
			namespaces = append(namespaces, object.Namespace)
		}
		return nil
	})
	slices.Sort(namespaces)
	return namespaces[:min(len(namespaces), maxNamespaces)]
}
