package collect

import (
	"strings"
	"testing"
)

// driftedServer has a NodeClaim with a short expireAfter, whose image has drifted.
func driftedServer(t *testing.T) *server {
	s := karpenterServer(t)
	claim := s.objects["nodeclaims"][0]
	claim["spec"] = map[string]any{"expireAfter": "2h"}
	claim["status"] = map[string]any{"nodeName": "k1", "conditions": []any{map[string]any{"type": "Drifted", "status": "True", "reason": "AMIDrift"}}}
	s.pod("on-k1", "k1")
	s.add("ec2nodeclasses", "", "default", map[string]any{"apiVersion": "karpenter.k8s.aws/v1", "kind": "EC2NodeClass",
		"spec": map[string]any{"userData": "hush", "amiSelectorTerms": []any{map[string]any{"alias": "al2023@latest", "owner": "hush"}}}})
	s.add("events", "default", "gone.1", map[string]any{"involvedObject": map[string]any{"kind": "NodeClaim", "name": "default-gone"}, "reason": "DisruptionTerminating", "reportingComponent": "karpenter"})
	return s
}

func TestTurnoverSources(t *testing.T) {
	s := driftedServer(t)
	whole := s.collect(t, Request{Removal: WholeCluster})
	budgets := s.collect(t, Request{Removal: BudgetsOnly})
	if class := file(t, whole, "cluster/"+ec2NodeClasses+".json"); !strings.Contains(class, "al2023@latest") || strings.Contains(class, "hush") {
		t.Errorf("the node class: %s", class)
	}
	for _, events := range []string{file(t, whole, "cluster/events.json"), file(t, budgets, "cluster/events.json")} {
		if !strings.Contains(events, "default-gone") {
			t.Errorf("no event of the NodeClaim that is gone: %s", events)
		}
	}
	if pods := file(t, budgets, "cluster/pods.json"); !strings.Contains(pods, "on-k1") || strings.Contains(pods, "web-0") {
		t.Errorf("budgets needs the pods of the short-lived node, and no others: %s", pods)
	}
}

func TestEvictionsOfOtherPods(t *testing.T) {
	s := workloadServer(t)
	for _, pod := range []string{"db-7", "other-7"} {
		s.add("events", "shop", pod+".1", map[string]any{"involvedObject": map[string]any{"kind": "Pod", "namespace": "shop", "name": pod}, "reason": "Evicted", "reportingComponent": "karpenter"})
	}
	if events := file(t, s.collect(t, Request{Select: selection("sts/db")}), "cluster/events.json"); !strings.Contains(events, "db-7") || strings.Contains(events, "other-7") {
		t.Error(events)
	}
}
