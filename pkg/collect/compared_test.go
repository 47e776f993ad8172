package collect

import (
	"slices"
	"strings"
	"testing"
)

func TestFilesAreComparedWithoutAnAutoscaler(t *testing.T) {
	s := newServer(t)
	s.collect(t, Request{Removal: WholeCluster, Plan: true, Compared: []string{}})
	for _, right := range []string{"list pods", "list nodes", "list deployments", "list limitranges"} {
		if !s.used[right] {
			t.Errorf("%q is not among the requests %v", right, s.used)
		}
	}
}

func TestAReleaseIsStoredWithoutItsTexts(t *testing.T) {
	s := newServer(t)
	s.add("helmreleases", "shop", "cache", map[string]any{"apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease", "spec": map[string]any{
		"values": map[string]any{
			"replicas":  3,
			"resources": map[string]any{"memory": "1Gi"},
			"url":       "https://hush.example",
			"auth":      map[string]any{"password": 271828},
			"env":       []any{map[string]any{"name": "API_TOKEN", "value": 314159}, map[string]any{"name": "MODE", "value": "hush"}},
		}}})
	snap, _, err := Collect(t.Context(), s.client(t), Request{Removal: WholeCluster, Plan: true, Compared: []string{"HelmRelease"}})
	if err != nil {
		t.Fatal(err)
	}
	const path = "cluster/" + helmReleases + ".json"
	stored := file(t, snap, path)
	shared := file(t, passOn(t, true, map[string]string{path: stored}), path)
	for _, text := range []string{stored, shared} {
		has := func(part string) bool { return strings.Contains(text, part) }
		if private := []string{"hush", "271828", "314159"}; slices.ContainsFunc(private, has) {
			t.Errorf("want none of %q in %s", private, text)
		}
		for _, kept := range []string{`"replicas":3`, `"memory":"1Gi"`, `"name":"MODE"`, `"url":"sha256:`} {
			if !has(kept) {
				t.Errorf("want %s in %s", kept, text)
			}
		}
	}
}
