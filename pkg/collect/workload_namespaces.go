package collect

import (
	"context"
	"errors"
	"net/url"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// NamespacesOf returns the namespaces that have a workload of this kind and name, sorted.
func NamespacesOf(ctx context.Context, client *Client, ref workload.Ref) ([]string, error) {
	var namespaces []string
	query := url.Values{"fieldSelector": {fields.OneTermEqualSelector("metadata.name", ref.Name).String()}}
	err := client.api.Each(ctx, apiPath(ref.Kind.APIVersion())+"/"+ref.Kind.Resource, query, apiclient.MetadataOnly, func(l apiclient.ListItem) error {
		var object metav1.PartialObjectMetadata
		if l.Decode(&object) != nil {
			return errors.New("a list item is not a " + ref.Kind.Kind)
		}
		if object.Name == ref.Name {
			namespaces = append(namespaces, object.Namespace)
		}
		return nil
	})
	slices.Sort(namespaces)
	return namespaces, apiclient.WrapError(err, "", "list "+ref.Kind.QualifiedResource()+" of all namespaces")
}
