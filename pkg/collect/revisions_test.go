package collect

import "testing"

func TestRevisionsAreReadForAKilledPodOfAChangedWorkload(t *testing.T) {
	for name, test := range map[string]struct {
		generation, exitCode int
		want                 string
	}{
		"killed after a change":  {generation: 2, exitCode: 137, want: "web-1 web-2"},
		"killed, never changed":  {generation: 1, exitCode: 137, want: "web-2"},
		"crashed after a change": {generation: 2, exitCode: 1, want: "web-2"},
	} {
		s := workloadServer(t)
		nestedMap(s.objects["deployments"][0], "metadata")["generation"] = test.generation
		pod := onNode("n1", 1)
		nestedMap(pod, "status")["containerStatuses"] = []any{map[string]any{"name": "app", "restartCount": 1,
			"lastState": map[string]any{"terminated": map[string]any{"exitCode": test.exitCode}}}}
		s.owned("pods", "web-2-a", "ReplicaSet", "web-2", map[string]string{"app": "web", "pod-template-hash": "2"}, pod)
		if got := namesIn(t, s.collect(t, podRequest("web-2-a")), "replicasets"); got != test.want {
			t.Errorf("%s: got the ReplicaSets %q, want %q", name, got, test.want)
		}
	}
}
