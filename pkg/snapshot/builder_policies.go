package snapshot

import (
	"maps"
	"slices"
)

// Manifests without a namespace get one when their folder is applied. So a policy without one configures only its own folder.

// InFolder says that the objects that [Builder.AddObjects] reads from now on are applied together, as those of one directory or build
// are. The objects of "", which is the default, are applied with all others.
func (b *Builder) InFolder(folder string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.objects.manifests.folder = folder
}

func isLocalPolicy(name objectName) bool {
	return name.namespace == "" && (name.kind == "LimitRange" || name.kind == "ResourceQuota")
}

// These words of a [companionIndex] have a quote, which no word of a workload has. A folder's name follows policiesInFolder.
const (
	policiesInFolder = `"in `
	allPolicies      = `"all`
)

// addLocalPolicy indexes the copies of one policy by their folders.
func (c companionIndex) addLocalPolicy(copies []*filedManifest) {
	byWord := map[string][]*filedManifest{allPolicies: copies}
	for _, one := range copies {
		byWord[policiesInFolder+one.folder] = append(byWord[policiesInFolder+one.folder], one)
	}
	for word, own := range byWord {
		c[[2]string{"", word}] = append(c[[2]string{"", word}], newCompanion(own))
	}
}

// policiesOf returns the policies without a namespace that apply to the workloads of a folder.
func (c companionIndex) policiesOf(namespace, folder string) []companion {
	if folder == "" {
		return c[[2]string{namespace, allPolicies}]
	}
	return slices.Concat(c[[2]string{namespace, policiesInFolder}], c[[2]string{namespace, policiesInFolder + folder}])
}

// withdrawLocalPolicies takes the policies out of the lists if one of them would reach a workload of another folder, and reports whether
// it did. The workloads that they configure then need variants.
func (o *savedObjects) withdrawLocalPolicies(log manifestLog) bool {
	policies := slices.DeleteFunc(slices.Collect(maps.Keys(log.companions)), func(name objectName) bool { return !isLocalPolicy(name) })
	folders := map[string]bool{}
	note := func(copies []*filedManifest) {
		for _, one := range copies {
			folders[one.folder] = true
		}
	}
	for _, name := range policies {
		note(log.companions[name])
	}
	for name, copies := range log.subjects {
		if name.namespace == "" {
			note(copies)
		}
	}
	delete(folders, "")
	if len(policies) == 0 || len(folders) <= 1 {
		return false
	}
	for _, name := range policies {
		if list := o.lists[name.kind]; list != nil && list.current[name] != nil {
			list.replaced[list.current[name].index] = true
		}
	}
	return true
}
