package main

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// checkDrain has a PDB over one replica, whose count an overlay sets. The fix has to reach Git, and the real drain then has to finish.
func (a *withArgoCD) checkDrain(t *testing.T) {
	const name = "drain"
	s := a.deploy(t, name, overlaySetup("", "", argoEdit{}).with(map[string]string{
		"base/web.yaml":           strings.Replace(webManifest("Deployment", "v1", usual), "containers:", "nodeSelector: {for: drain}, containers:", 1),
		"prod/kustomization.yaml": "{resources: [../base, pdb.yaml], replicas: [{name: web, count: 1}]}",
		"prod/pdb.yaml":           "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}}",
	}))
	for _, namespace := range []string{s.namespace, s.otherNamespace} {
		s.awaitPods(namespace, "the pod is Ready", func(pods []corev1.Pod) bool { return len(pods) == 1 && isReady(&pods[0]) })
	}
	a.addNode(t, "spare", name, "16Gi")
	s.shell("kubectl -n drain wait pdb/web --for=jsonpath={.status.currentHealthy}=1 --timeout=2m")
	if _, err := s.try(s.operator, "kubectl drain drain --timeout=10s"); err == nil {
		t.Fatal("the drain finishes without a fix")
	}
	before := s.otherWorkloads()
	var diffs []string
	for _, question := range []string{"explain node drain --access=api --sample=0", "plan --drain drain", "plan --upgrade"} {
		command := "kubectl noderes " + question
		if screen, err := s.try(s.reader, command+" -o wide"); err != nil || !strings.Contains(screen, "Argo") {
			t.Errorf("%s does not name Argo CD: %v\n%s", question, err, screen)
		}
		diff, err := s.try(s.reader, command+" --repo "+s.checkout+" -o diff")
		noError(t, err)
		diffs = append(diffs, diff)
	}
	if diffs[0] != diffs[1] || !strings.Contains(diffs[2], "b/prod/") {
		t.Errorf("the commands have different diffs: %q", diffs)
	}
	if answer := s.answerOf("kubectl noderes plan --drain drain --repo " + s.checkout); !s.applyDiff(&answer) {
		t.Fatal("the fix has no diff")
	}
	s.push()
	s.shell("kubectl drain drain --timeout=" + argoPatience.String())
	if after := s.otherWorkloads(); after != before {
		t.Errorf("the other environment changed from\n%sto\n%s", before, after)
	}
}
