package collect

import "testing"

func (s *server) podEvent(pod, reason, message string) {
	s.add("events", "shop", pod+"."+reason, map[string]any{"involvedObject": map[string]any{"kind": "Pod", "name": pod, "namespace": "shop"}, "reason": reason, "message": message})
}

func TestPDBsAreListedOnlyAfterARemoval(t *testing.T) {
	for _, removed := range []bool{false, true} {
		s := workloadServer(t)
		if removed {
			s.podEvent("db-1", "Killing", "Stopping container app")
		}
		if _, err := s.collect(t, Request{Select: selection("sts/db")}).PodDisruptionBudgets(); (err == nil) != removed {
			t.Errorf("removed: %t, error: %v", removed, err)
		}
	}
}
