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
