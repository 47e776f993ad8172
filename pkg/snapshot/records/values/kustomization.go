package values

import (
	"cmp"
	"strings"
)

const gitRepository = "GitRepository"

// addKustomization adds the layers and patches of a Flux Kustomization.
func (s *Source) addKustomization(spec, status Tree) {
	source := spec["sourceRef"]
	repository := Layer{Repository: fluxSourceName(source, s.Object.Namespace)}
	if textAt(source, "kind") == gitRepository {
		revision := cmp.Or(textAt(status, "lastAttemptedRevision"), textAt(status, "lastAppliedRevision"))
		repository = repository.at(followedRevision(revision))
		repository.Commit = commitIn(revision)
	}
	directory := repository.with(KustomizeLayer, pathInRepository(textAt(spec, "path")))
	directory.Build = Build{Recursive: true, NamePrefix: textAt(spec, "namePrefix"), NameSuffix: textAt(spec, "nameSuffix"), Namespace: textAt(spec, "targetNamespace")}
	s.addWithComponents(directory, spec)
	s.addPatches(0, Path{"spec"}, spec)
}

// fluxSourceName names the source in a sourceRef, such as "GitRepository flux-system/fleet". namespace is that of the referring object.
func fluxSourceName(ref any, namespace string) string {
	if ref == nil {
		return ""
	}
	return textAt(ref, "kind") + " " + cmp.Or(textAt(ref, "namespace"), namespace) + "/" + textAt(ref, "name")
}

// followedRevision returns the branch or tag in a revision such as main@sha1:HASH. A revision without one is that of a pinned commit.
func followedRevision(revision string) string {
	if before, _, ok := strings.CutLast(revision, "@"); ok {
		return strings.TrimPrefix(before, "refs/heads/")
	}
	_, commit, _ := strings.Cut(revision, ":")
	return commit
}
