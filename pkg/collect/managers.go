package collect

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// maxManagerDepth limits the chain from a pod through an operator's resources to their Application and whatever applies it.
const maxManagerDepth = 6

// argoNamespaces are where Argo CD is usually installed. They are tried if Applications cannot be listed in all namespaces.
var argoNamespaces = []string{"argocd", "openshift-gitops"}

// readManagers follows, in the background, the chain of custom resources that manage an object, such as an Argo CD Application, and
// stores a summary of each.
func (c *collector) readManagers(ctx context.Context, object *metav1.ObjectMeta) {
	if !c.objectsOnly {
		c.followManagers(ctx, object, 0)
	}
}

// readWatchedManagers reads the managers of a watched workload, which show whether and how long to wait for a sync.
func (c *collector) readWatchedManagers(ctx context.Context, ref workload.Ref) {
	var object metav1.PartialObjectMetadata
	data := c.store.fullObject(ref.Kind.Resource, types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name})
	if json.Unmarshal(data, &object) == nil {
		c.followManagers(ctx, &object.ObjectMeta, 0)
	}
}

// maxBlockerManagers limits the requests that a large cluster adds to a question about scale-down.
const maxBlockerManagers = 50

// editedByScaleDown are the resources that scale-down fixes edit, the likeliest first.
var editedByScaleDown = []string{NodePools, pdbs, hpas, workload.StatefulSet.Resource, workload.Deployment.Resource}

// readManagersOfBlockers reads the managers of the objects that Argo CD or Flux applies, and that a scale-down fix may edit.
func (c *collector) readManagersOfBlockers(ctx context.Context, want Request) {
	if want.Removal != WholeCluster || !want.Plan || want.Compared != nil {
		return
	}
	namespaces := c.namespacesOnNodes(want.Nodes)
	managers := map[objectref.Object]bool{}
	for _, resource := range editedByScaleDown {
		for _, object := range c.deployedObjects(resource) {
			if len(want.Nodes) > 0 && object.Namespace != "" && !namespaces[object.Namespace] {
				continue
			}
			for _, ref := range values.References(object) {
				managers[ref] = true
			}
			if len(managers) > maxBlockerManagers {
				return
			}
			c.readManagers(ctx, object)
		}
	}
}

// namespacesOnNodes returns the namespaces of the stored pods that run on any of the nodes.
func (c *collector) namespacesOnNodes(nodes []string) map[string]bool {
	namespaces := map[string]bool{}
	for _, node := range nodes {
		onNode := []byte(`"nodeName":` + strconv.Quote(node))
		for key, pod := range c.store.all("pods") {
			if bytes.Contains(pod.object, onNode) {
				namespace, _, _ := strings.Cut(key, "/")
				namespaces[namespace] = true
			}
		}
	}
	return namespaces
}

// deployedObjects returns the metadata of the stored objects of a resource that have a mark of Argo CD or Flux, in the order of their names.
func (c *collector) deployedObjects(resource string) (objects []*metav1.ObjectMeta) {
	stored := maps.Collect(c.store.all(resource))
	for _, key := range slices.Sorted(maps.Keys(stored)) {
		data := stored[key].object
		var object metav1.PartialObjectMetadata
		isMarked := bytes.Contains(data, []byte("argocd")) || bytes.Contains(data, []byte(".fluxcd.io/"))
		if isMarked && json.Unmarshal(data, &object) == nil {
			objects = append(objects, &object.ObjectMeta)
		}
	}
	return objects
}

// followManagers fetches, in the background, each custom resource that manages an object, and then its managers, up to maxManagerDepth.
func (c *collector) followManagers(ctx context.Context, object *metav1.ObjectMeta, depth int) {
	if depth == maxManagerDepth {
		return
	}
	ctx = c.readingFor(ctx, unread.ForCheck)
	for _, ref := range values.References(object) {
		// A reference may lack a namespace, so a placeholder is validated in its place.
		isValid := apiclient.ValidatePathSegments(ref.Name, cmp.Or(ref.Namespace, "any"), ref.GroupResource().Group) == nil
		if !isValid || !c.firstTime("manager "+ref.APIVersion+" "+ref.String()) {
			continue
		}
		if ref.Kind == values.Application && c.hasCheckout && c.firstTime("readers") {
			c.work.Go(func() { c.listReaders(ctx) })
		}
		c.work.Go(func() {
			source := fetchManager(ctx, c.client, ref)
			c.mu.Lock()
			c.managers = append(c.managers, source)
			c.mu.Unlock()
			if source.WorkloadRef != "" {
				c.readOwner(ctx, workload.Ref{Kind: workload.Deployment, Namespace: ref.Namespace, Name: source.WorkloadRef})
			}
			if source.MayTakeFix() {
				c.followManagers(ctx, &source.Metadata, depth+1)
			}
		})
	}
}

// listReaders keeps the paths that each Application reads.
func (c *collector) listReaders(ctx context.Context) {
	var readers []values.Source
	err := c.client.api.Each(ctx, comparedPaths[values.Application].path, url.Values{}, apiclient.WholeObjects, func(item apiclient.ListItem) error {
		source, _ := values.FromObject(item.Data) // it has its files even if its values are invalid
		readers = append(readers, source.AsReader())
		return nil
	})
	if err == nil {
		c.readers = values.Encode(readers)
	}
}

// fetchManager fetches a custom resource that manages a workload, such as an Argo CD Application, and returns a summary of its values.
// On failure, the result's Unread field says why.
func fetchManager(ctx context.Context, client *Client, ref objectref.Object) values.Source {
	var source values.Source
	var data []byte
	api, resource, err := discoverResource(ctx, client, ref)
	if err == nil {
		data, err = getCustomObject(ctx, client, api, resource, ref)
	}
	if err == nil {
		source, err = values.FromObject(data)
	}
	switch {
	case err == nil:
		return source
	case apiclient.HasStatus(err, http.StatusForbidden):
		return values.Source{Object: ref, Unread: fmt.Sprintf("RBAC denies get %s.%s", cmp.Or(resource.Name, ref.GroupResource().Resource), ref.GroupResource().Group)}
	case apiclient.HasStatus(err, http.StatusNotFound), errors.Is(err, errNoManager):
		return values.Source{Object: ref, Unread: errNoManager.Error()}
	}
	_, detail := apiclient.ReasonOf(err, "")
	return values.Source{Object: ref, Unread: detail}
}

var errNoManager = errors.New("it was not found in this cluster")

// discoverResource uses API discovery to find the API path and the resource for a reference's kind.
// If the reference has no version, the group's preferred version is used.
func discoverResource(ctx context.Context, client *Client, ref objectref.Object) (api string, resource metav1.APIResource, err error) {
	group, version, _ := strings.Cut(ref.APIVersion, "/")
	api = "/apis/" + url.PathEscape(group)
	if version == "" {
		var served metav1.APIGroup
		if err := getJSON(ctx, client, api, nil, &served); err != nil {
			return "", resource, err
		}
		version = served.PreferredVersion.Version
	}
	var list metav1.APIResourceList
	api += "/" + url.PathEscape(version)
	if err = apiclient.ValidatePathSegments(version); err == nil {
		err = getJSON(ctx, client, api, nil, &list)
	}
	for _, r := range list.APIResources {
		if r.Kind == ref.Kind && apiclient.ValidatePathSegments(r.Name) == nil { // a subresource has a slash
			return api, r, nil
		}
	}
	return "", resource, cmp.Or(err, errNoManager)
}

// getCustomObject fetches a custom resource. If its namespace is unknown, it searches all namespaces by name, and then tries the
// namespaces in which Argo CD is usually installed.
func getCustomObject(ctx context.Context, client *Client, api string, resource metav1.APIResource, ref objectref.Object) ([]byte, error) {
	plural := "/" + url.PathEscape(resource.Name)
	getIn := func(namespace string) ([]byte, error) {
		return client.api.Get(ctx, api+"/namespaces/"+url.PathEscape(namespace)+plural+"/"+url.PathEscape(ref.Name), nil)
	}
	switch {
	case !resource.Namespaced:
		return client.api.Get(ctx, api+plural+"/"+url.PathEscape(ref.Name), nil)
	case ref.Namespace != "":
		return getIn(ref.Namespace)
	}
	var list struct{ Items []json.RawMessage }
	err := getJSON(ctx, client, api+plural, url.Values{"fieldSelector": {"metadata.name=" + ref.Name}}, &list)
	if err == nil && len(list.Items) == 1 {
		return list.Items[0], nil
	}
	for _, namespace := range argoNamespaces {
		if data, getErr := getIn(namespace); getErr == nil {
			apiclient.Account(err)
			return data, nil
		}
	}
	return nil, cmp.Or(err, errNoManager)
}

func getJSON(ctx context.Context, client *Client, path string, query url.Values, into any) error {
	data, err := client.api.Get(ctx, path, query)
	if err == nil && json.Unmarshal(data, into) != nil {
		return errors.New("the response is not valid JSON")
	}
	return err
}

// redactValues decodes and re-encodes a bundle's summaries of Helm values and managing resources, which drops all unknown fields.
func redactValues(data []byte) []byte {
	sources, err := values.Decode(data)
	if err != nil {
		return []byte("{}\n") // stays unreadable, like the input
	}
	return values.Encode(sources)
}
