package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// twinObjects are in both clusters under the same names, so that a command for the wrong one succeeds. No controller runs.
func twinObjects() string {
	const spec = `{%s terminationGracePeriodSeconds: 0, containers: [{name: app, image: app.invalid/app, resources: ` + usual + `}]}`
	workload := func(kind, name string) string {
		return fmt.Sprintf(`{apiVersion: apps/v1, kind: %s, metadata: {name: %s}, spec: {selector: {matchLabels: {app: %[2]s}}, template: {metadata: {labels: {app: %[2]s}}, spec: %s}}}`,
			kind, name, fmt.Sprintf(spec, ""))
	}
	pod := func(name, metadata string) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {%s name: %s}, spec: %s}`, metadata, name, fmt.Sprintf(spec, "nodeName: worker,"))
	}
	owned := func(kind, name, labels string) string {
		return fmt.Sprintf(`labels: {%s}, ownerReferences: [{apiVersion: apps/v1, kind: %s, name: %s, uid: "UID-%[3]s", controller: true}],`, labels, kind, name)
	}
	return strings.Join([]string{"",
		`{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}`,
		`{apiVersion: v1, kind: Node, metadata: {name: worker}, status: {allocatable: {cpu: 4, memory: 16Gi, pods: 20}, nodeInfo: {kubeletVersion: v1.37.2}, conditions: [{type: Ready, status: "True"}]}}`,
		`{apiVersion: v1, kind: Node, metadata: {name: cordoned}, spec: {unschedulable: true}, status: {conditions: [{type: Ready, status: "True"}]}}`,
		workload("Deployment", "web"), workload("StatefulSet", "db"),
		"PODS", pod("web-5d7f9c8b6b-x2x4z", owned("ReplicaSet", "web-5d7f9c8b6b", "app: web, pod-template-hash: 5d7f9c8b6b")),
		pod("db-0", owned("StatefulSet", "db", "app: db")), pod("resized", ""), pod("copied", ""), pod("bundled", ""),
	}, "\n---\n")
}

// twins starts the clusters prod and staging. The terminal's kubeconfig has both, and staging is its current context.
func twins(t *testing.T) terminal {
	t.Helper()
	programs, err := plane.Find("binaries")
	if err != nil {
		t.Fatal(err)
	}
	merged := clientcmdapi.NewConfig()
	for _, name := range []string{"prod", "staging"} {
		p, err := plane.StartStill(t.Context(), programs)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.Stop)
		file, err := p.Kubeconfig("admin", "system:masters")
		if err != nil {
			t.Fatal(err)
		}
		own, err := clientcmd.LoadFromFile(file)
		if err != nil {
			t.Fatal(err)
		}
		context := own.Contexts[own.CurrentContext]
		merged.Clusters[name] = own.Clusters[context.Cluster]
		merged.AuthInfos[name] = own.AuthInfos[context.AuthInfo]
		merged.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: name}
		merged.CurrentContext = name
	}
	kubeconfig := filepath.Join(t.TempDir(), "config")
	if err := clientcmd.WriteToFile(*merged, kubeconfig); err != nil {
		t.Fatal(err)
	}
	terminal := newTerminal(t, live.plugin, kubeconfig, "")
	merged.CurrentContext = "prod"
	if err := clientcmd.WriteToFile(*merged, filepath.Join(terminal.dir, "prod.yaml")); err != nil {
		t.Fatal(err)
	}
	for context := range merged.Contexts {
		fillTwin(t, terminal, "kubectl --context "+context)
	}
	return terminal
}

func fillTwin(t *testing.T, terminal terminal, kubectl string) {
	t.Helper()
	create := func(manifest string) {
		if err := os.WriteFile(filepath.Join(terminal.dir, "manifest.yaml"), []byte(manifest), 0o600); err != nil {
			t.Fatal(err)
		}
		terminal.must(t, kubectl+" create --validate=false -f manifest.yaml")
	}
	owners, pods, _ := strings.Cut(twinObjects(), "PODS\n")
	create(owners)
	create(strings.ReplaceAll(pods, "UID-db", terminal.output(t, kubectl+" get sts/db -o jsonpath={.metadata.uid}")))
	const killed = `{"status":{"phase":"Running","containerStatuses":[{"name":"app","image":"app","imageID":"","ready":false,"restartCount":3,%s,` +
		`"lastState":{"terminated":{"reason":"OOMKilled","exitCode":137}}}]}}`
	terminal.must(t, kubectl+" patch --subresource=status pod web-5d7f9c8b6b-x2x4z db-0 resized bundled -p '"+fmt.Sprintf(killed, `"state":{"waiting":{"reason":"CrashLoopBackOff"}}`)+"'")
	// A running container without resources in its status shows a node that cannot resize.
	terminal.must(t, kubectl+" patch --subresource=status pod copied -p '"+fmt.Sprintf(killed, `"state":{"running":{}}`)+"'")
}

func (terminal terminal) output(t *testing.T, command string) string {
	t.Helper()
	out, err := terminal.run(t.Context(), "{ "+command+"\n} 2>stderr.txt")
	if err != nil {
		errs, _ := os.ReadFile(filepath.Join(terminal.dir, "stderr.txt"))
		t.Fatalf("%v\n%s\n%s%s", err, command, out, errs)
	}
	return out
}

// TestFixReachesTheClusterThatWasAsked pastes each kind of fix and its undo while another context is current.
func TestFixReachesTheClusterThatWasAsked(t *testing.T) {
	terminal := twins(t)
	versions := func(context string) string {
		return terminal.output(t, "kubectl --context "+context+" get nodes,deploy,sts,pods -o custom-columns=NAME:.metadata.name,VERSION:.metadata.resourceVersion")
	}
	staging := versions("staging")
	terminal.must(t, "kubectl noderes collect pod/bundled --context prod --access=api -o prod.tar.gz")
	for _, c := range []struct{ question, runs string }{
		{"pod web-5d7f9c8b6b-x2x4z --context prod", "set resources"},
		{"pod db-0 --context prod --as admin --as-group system:masters", "delete pod"},
		{"pod resized --kubeconfig prod.yaml", "--subresource resize"},
		{"pod copied --cluster prod --user prod", "create -f -"},
		{"node cordoned --context prod", "uncordon"},
		{"pod bundled --from prod.tar.gz", "--subresource resize"},
	} {
		answer := mustJSON[struct {
			Answer struct{ Fix printedFix }
		}](t, []byte(terminal.output(t, "kubectl noderes explain "+c.question+" --access=api --sample=0 -o json"))).Answer
		fix := answer.Fix
		t.Logf("%s:\n%s\n%s", c.question, fix.Command, fix.Undo.Command)
		if !strings.Contains(fix.Command, c.runs) || fix.Undo.Command == "" {
			t.Fatalf("%s: want a fix with %q and an undo, got %+v", c.question, c.runs, fix)
		}
		for _, command := range []string{fix.Command, fix.Undo.Command} {
			before := versions("prod")
			terminal.must(t, command)
			if versions("prod") == before {
				t.Errorf("%s: prod is unchanged after\n%s", c.question, command)
			}
			if now := versions("staging"); now != staging {
				t.Fatalf("%s: staging was changed by\n%s\nbefore:\n%safter:\n%s", c.question, command, staging, now)
			}
		}
	}
}
