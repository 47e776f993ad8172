package main

import (
	"os"
	"path/filepath"
	"strings"
)

// pushDiff checks the repository out, pastes the command that explain --repo prints, and publishes the result. Only one file may change.
func (s *fluxScene) pushDiff(file string) {
	s.t.Helper()
	checkout := s.t.TempDir()
	for name, text := range s.git {
		path := filepath.Join(checkout, name)
		noError(s.t, os.MkdirAll(filepath.Dir(path), 0o700))
		noError(s.t, os.WriteFile(path, []byte(s.inNamespace(text)), 0o600))
	}
	s.linkProgram("git")
	command := s.explain("deploy/web", "--repo", checkout).Fix.Command
	if !strings.HasSuffix(command, " apply") {
		s.t.Fatalf("got command %q, want a pipe to git apply", command)
	}
	s.must(s.t, command)
	for name, text := range s.git {
		edited, err := os.ReadFile(filepath.Join(checkout, name))
		noError(s.t, err)
		if isChanged := string(edited) != s.inNamespace(text); isChanged != (name == file) {
			s.t.Errorf("%s changed: %t, want a change of only %s", name, isChanged, file)
		}
		s.git[name] = string(edited)
	}
	s.publish("GitRepository", "git", "", s.git)
}

func appliesDiffOfManifest(s *fluxScene) {
	s.deploy("Deployment", "")
	s.pushDiff("web.yaml")
	s.wantCured("deploy/web")
}

// appliesDiffOfOverlay needs a new patch, because staging reads the base too.
func appliesDiffOfOverlay(s *fluxScene) {
	s.git["base/web.yaml"] = fluxWorkload("Deployment", "v1", usual)
	s.git["base/kustomization.yaml"] = "resources: [web.yaml]\n"
	s.git["staging/kustomization.yaml"] = "namespace: staging\nresources: [../base]\n"
	s.commit("prod/kustomization.yaml", "namespace: NAMESPACE\nresources: [../base]\n")
	s.applyKustomization("path: ./prod")
	s.await(appsKustomize, "Ready")
	s.starve()
	s.pushDiff("prod/kustomization.yaml")
	s.wantCured("deploy/web")
}

func appliesDiffOfRelease(s *fluxScene) {
	s.publishChart("Deployment")
	s.commit("prod/release.yaml", helmRelease(inlineValues))
	s.applyKustomization("path: ./prod")
	s.await(shopRelease, "Ready")
	s.starve()
	s.pushDiff("prod/release.yaml")
	s.wantReleased("deploy/web")
}
