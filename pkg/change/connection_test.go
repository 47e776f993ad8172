package change

import (
	"strings"
	"testing"
)

func TestConnectionReachesEveryCommand(t *testing.T) {
	c := Connection{Flags: []Flag{{"context", "prod eu"}, {"as", "jane"}}}
	const flags = "--context 'prod eu' --as jane"
	for _, test := range []struct {
		steps Steps
		want  string
	}{
		{Delete(Pod("shop", "db-0")), "kubectl " + flags + " -n shop delete pod db-0"},
		{ExplainPod("shop", "db-0"), "kubectl noderes explain pod db-0 " + flags + " -n shop"},
		{ExplainNode("a"), "kubectl noderes explain node a " + flags},
		{Inspect("", "get", "ns").Pipe("kubectl", "create", "-f", "-"), "kubectl " + flags + " get ns |\nkubectl " + flags + " create -f -"},
		{Run(Reads, "helm", "get", "values", "web").To("v.yaml"), "helm get values web --kube-context 'prod eu' --kube-as-user jane > v.yaml"},
		{SSH(Reads, "a", "kubectl get pods"), "ssh a sudo kubectl get pods"},
		{Inspect("", "annotate", "a=x\nkubectl  y"), "kubectl " + flags + " annotate 'a=x\nkubectl  y'"},
	} {
		got := c.Apply(test.steps.String())
		if got != test.want || c.Apply(got) != got {
			t.Errorf("got %q, then %q, want %q", got, c.Apply(got), test.want)
		}
	}
}

func TestConnectionValueIsNeverAFlag(t *testing.T) {
	c := Connection{Flags: []Flag{{"context", "--all"}, {"insecure-skip-tls-verify", "true"}}}
	if got := c.Apply("kubectl get ns"); got != "kubectl --context=--all --insecure-skip-tls-verify=true get ns" {
		t.Error(got)
	}
}

func TestConnectionCaveats(t *testing.T) {
	c := Connection{Flags: []Flag{{"cluster", "prod"}}, Secrets: []string{"token"}}
	for script, flags := range map[string][]string{"kubectl get ns\nkubectl get pods": {"--token"}, "helm list": {"--kube-token", "--cluster"}, "ssh a ls": nil} {
		caveats := c.Caveats(script)
		if len(caveats) != len(flags) {
			t.Fatalf("%q: %q", script, caveats)
		}
		for i, flag := range flags {
			if !strings.Contains(caveats[i], flag) {
				t.Errorf("%q: no %s in %q", script, flag, caveats[i])
			}
		}
	}
}

func TestOnlyCommandsThatReadHistoryRepeatThePrometheus(t *testing.T) {
	c := Connection{History: []Flag{{"prometheus", "https://metrics.example"}, {"prometheus-match", "cluster=prod eu"}, {"prometheus-match", "team=a"}}}
	for question, wantFlags := range map[string]int{
		"explain deploy/web -n shop":        3,
		"verify pod/web-0 --for 3m":         3,
		"plan general":                      3,
		"top workloads -A --since 14d":      3,
		"explain nodepool main --since 24h": 3,
		"explain nodepool main":             0,
		"explain node/a":                    0,
		"explain finding pdb-blocks":        0,
		"explain pod web-0 --from b.tar.gz": 0,
		"plan --drain a":                    0,
		"plan --upgrade=surge":              0,
		"top nodes":                         0,
		"scan -A":                           0,
	} {
		got := c.Apply("kubectl noderes " + question)
		if strings.Count(got, "--prometheus") != wantFlags || c.Apply(got) != got {
			t.Errorf("got %q, then %q, want %d flags", got, c.Apply(got), wantFlags)
		}
	}
	if logs := "kubectl logs web-0 --since=1h"; c.Apply(logs) != logs {
		t.Error(c.Apply(logs))
	}
}
