package fileset

import (
	"slices"
	"testing"
)

func TestTargetNamespaceOverridesAFile(t *testing.T) {
	syncing := func(spec string) string {
		return "---\n{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: a}, spec: {" + spec + "}}\n"
	}
	budget := func(name string) string {
		return "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {namespace: own, name: " + name + "}}"
	}
	inTree(t, tree{
		".git": "",
		"prod/sync.yaml": syncing("path: ./plain, targetNamespace: a") + syncing("path: ./plain, targetNamespace: b") +
			syncing("path: ./built, targetNamespace: c") + syncing("path: ./kept"),
		"plain/pdb.yaml": budget("plain"), "kept/pdb.yaml": budget("kept"),
		"built/pdb.yaml": budget("built"), "built/kustomization.yaml": "resources: [pdb.yaml]",
	})
	for _, name := range []string{"prod", "."} {
		files, err := Read(Options{Names: []string{name}, Recursive: true, Synced: true})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, object := range files.Objects {
			if object.Kind == "PodDisruptionBudget" {
				got = append(got, object.Namespace+"/"+object.Name)
			}
		}
		slices.Sort(got)
		if want := []string{"a/plain", "b/plain", "c/built", "own/kept"}; !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
