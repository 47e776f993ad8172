package values

import (
	"cmp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/objectref"
)

// References returns the custom resources that an object may be generated from: its owner, and the deployer that
// applies it. For a deployer, APIVersion has only the group, and an Application's namespace is usually unknown.
func References(m *metav1.ObjectMeta) (refs []objectref.Object) {
	marker := func(key string) string { return cmp.Or(m.Annotations[key], m.Labels[key]) }
	for _, owner := range m.OwnerReferences {
		if group, _, grouped := strings.Cut(owner.APIVersion, "/"); grouped && strings.Contains(group, ".") {
			refs = append(refs, objectref.Object{APIVersion: owner.APIVersion, Kind: owner.Kind, Namespace: m.Namespace, Name: owner.Name})
		}
	}
	application := trackingApplicationName(m)
	if application != "" {
		ref := objectref.Object{APIVersion: applicationGroup + "/", Kind: Application, Name: application}
		if namespace, name, qualified := strings.Cut(application, "_"); qualified { // outside Argo CD's own namespace
			ref.Namespace = namespace
			ref.Name = name
		}
		refs = append(refs, ref)
	}
	ofFlux := func(group, kind string) objectref.Object {
		return objectref.Object{APIVersion: group + "/", Kind: kind, Namespace: cmp.Or(marker(group+"/namespace"), m.Namespace), Name: marker(group + "/name")}
	}
	if release := ofFlux(helmReleaseGroup, HelmRelease); release.Name != "" {
		refs = append(refs, release)
	} else if kustomization := ofFlux(kustomizationGroup, Kustomization); kustomization.Name != "" {
		refs = append(refs, kustomization)
	}
	return refs
}

// trackingApplicationName returns the name of the Argo CD Application that tracks an object, or "". The label app.kubernetes.io/instance
// counts only if Argo CD has written the object.
func trackingApplicationName(m *metav1.ObjectMeta) string {
	marker := func(key string) string { return cmp.Or(m.Annotations[key], m.Labels[key]) }
	application, _, _ := strings.Cut(cmp.Or(marker("argocd.argoproj.io/tracking-id"), marker("argocd.argoproj.io/instance")), ":")
	if slices.ContainsFunc(m.ManagedFields, func(e metav1.ManagedFieldsEntry) bool { return strings.HasPrefix(e.Manager, "argocd-") }) {
		application = cmp.Or(application, m.Labels["app.kubernetes.io/instance"])
	}
	return application
}

// Is reports whether the source is the object that a reference means.
func (s Source) Is(ref objectref.Object) bool {
	sameType := s.Object.Kind == ref.Kind && s.Object.GroupResource().Group == ref.GroupResource().Group
	sameNamespace := s.Object.Namespace == ref.Namespace || s.Object.Namespace == "" || ref.Namespace == ""
	return sameType && sameNamespace && s.Object.Name == ref.Name
}

// ReleaseOf is NAMESPACE/NAME of the Helm release that owns an object, or "".
func ReleaseOf(object *metav1.ObjectMeta) string {
	name := object.Annotations["meta.helm.sh/release-name"]
	if name == "" {
		return ""
	}
	return cmp.Or(object.Annotations["meta.helm.sh/release-namespace"], object.Namespace) + "/" + name
}
