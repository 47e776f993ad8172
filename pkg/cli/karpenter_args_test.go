package cli

import (
	"slices"
	"testing"
)

func TestAutoscalerArgsOfAKS(t *testing.T) {
	want := []string{"--skip-nodes-with-local-storage=true", "--scale-down-unneeded-time=5m"}
	for _, text := range []string{
		"skipNodesWithLocalStorage=true,scale-down-unneeded-time=5m",
		"{\n  \"expander\": null,\n  \"skipNodesWithLocalStorage\": \"true\",\n  \"scaleDownUnneededTime\": \"5m\"\n}",
	} {
		if got := (&karpenterOptions{autoscalerArgs: text}).autoscalerWords(); !slices.Equal(got, want) {
			t.Errorf("%q: got %q", text, got)
		}
	}
}
