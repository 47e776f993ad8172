package main

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/diff"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/integration/standin"
)

// TestSaveCommand runs the command that the plugin advises with kubectl, and compares the answers from its file with those of the cluster.
func TestSaveCommand(t *testing.T) {
	t.Run("without Karpenter", func(t *testing.T) {
		s := startAPIServer(t)
		s.loadWorkers(t)
		admin := s.terminalOfUser(t, "admin", "system:masters")
		t.Run("no PDB", func(t *testing.T) {
			s.compareSaved(t, admin, "top nodepools", "scan -A", "plan --upgrade", "plan --drain-each", "plan --drain worker-1")
		})
		t.Run("PDBs are forbidden", func(t *testing.T) {
			admin.must(t, "kubectl create clusterrole reader --verb=list --resource=nodes,pods,sts,ds,cm && kubectl create clusterrolebinding reader --clusterrole=reader --user=reader")
			file := s.save(t, s.terminalOfUser(t, "reader"))
			out, _, err := plane.Noderes(t.Context(), s.plugin, t.TempDir(), "", "plan", "--drain", "worker-1", "--fail-on", "warning", "--from", file)
			if exitStatus(err) != 1 || !strings.Contains(string(out), "PodDisruptionBudgets") {
				t.Errorf("want no all-clear, got %v\n%s", err, out)
			}
		})
		t.Run("Cluster Autoscaler", func(t *testing.T) {
			s.runAutoscaler(t.Context(), t, "worker-0", 3)
			admin.must(t, "kubectl create pdb web -n shop --selector app=web --max-unavailable 0")
			s.compareSaved(t, admin, "top nodepools", "scan -A", "plan", "plan --upgrade", "plan --drain-each")
		})
	})
	t.Run("Karpenter", func(t *testing.T) {
		s := startStill(t)
		s.situation(t, "recordings/karpenter-do-not-disrupt-values")
		admin := s.terminalOfUser(t, "admin", "system:masters")
		if out, err := admin.run(t.Context(), "kubectl noderes top nodes -o wide"); !strings.Contains(out, "COST/MO") {
			t.Errorf("the nodes have no price: %v\n%s", err, out)
		}
		s.metrics = nil // only these have the prices
		s.compareSaved(t, admin, "top nodepools", "scan -A", "plan", "plan --upgrade", "plan --drain-each")
	})
}

func (s *still) terminalOfUser(t *testing.T, user string, groups ...string) terminal {
	t.Helper()
	kubeconfig, err := s.Kubeconfig(user, groups...)
	noError(t, err)
	return newTerminal(t, s.plugin, kubeconfig, "")
}

// loadWorkers creates four nodes, each with a pod of a DaemonSet and one of a StatefulSet.
func (s *still) loadWorkers(t *testing.T) {
	t.Helper()
	const (
		ready = `"conditions":[{"type":"Ready","status":"True"}]`
		size  = `{"cpu":"4","memory":"16Gi","pods":"58"}`
		node  = `{"apiVersion":"v1","kind":"Node","metadata":{"name":"worker-%d","labels":{"eks.amazonaws.com/nodegroup":%q}},
			"spec":{"providerID":"aws:///zone-a/i-%[1]d"},"status":{"capacity":` + size + `,"allocatable":` + size + `,` + ready + `}}`
		pod = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"%s-%d","namespace":%q,"labels":{"app":%[1]q},
			"ownerReferences":[{"apiVersion":"apps/v1","kind":%[4]q,"name":%[1]q,"uid":"1","controller":true}]},
			"spec":{"nodeName":"worker-%[2]d","containers":[{"name":"app","image":"app","resources":{"requests":{"cpu":"250m","memory":"1Gi"}}}]},
			"status":{"phase":"Running",` + ready + `}}`
	)
	var objects strings.Builder
	for i, group := range []string{"fixed", "workers", "workers", "workers"} {
		fmt.Fprintf(&objects, node+"\n", i, group)
		fmt.Fprintf(&objects, pod+"\n", "agent", i, "kube-system", "DaemonSet")
		fmt.Fprintf(&objects, pod+"\n", "web", i, "shop", "StatefulSet")
	}
	scene, err := snapshot.Read(strings.NewReader(objects.String()), "scene")
	noError(t, err)
	pods, err := scene.Pods()
	noError(t, err)
	for i := range pods[:2] {
		s.ensureNamespace(t.Context(), t, pods[i].Namespace)
		owner, _ := workload.Of(&pods[i].ObjectMeta)
		s.workload(t.Context(), t, owner, &pods[i])
	}
	_, err = standin.LoadObjects(t.Context(), s.dynamic, scene)
	noError(t, err)
}

// save pastes the command from -o wide about an input that has only nodes, and returns the file that it writes.
func (s *still) save(t *testing.T, shell terminal) string {
	t.Helper()
	screen, _ := shell.run(t.Context(), "kubectl get nodes -o json | kubectl noderes scan --nodes -f - -o wide")
	var command string
	start := max(0, strings.Index(screen, "    kubectl get ")) // the fixes of problems come before it
	for line := range strings.Lines(screen[start:]) {
		if !strings.HasPrefix(line, "    ") || line[4] == ' ' {
			break
		}
		command += line
	}
	shell.must(t, command)
	file := filepath.Join(shell.dir, "cluster.json")
	if _, err := os.Stat(file); err != nil {
		t.Fatalf("%v\n%s", err, screen)
	}
	return file
}

// compareSaved saves the cluster under the read-only role, and compares the answers from that file with the live ones in shell.
func (s *still) compareSaved(t *testing.T, shell terminal, commands ...string) {
	t.Helper()
	readOnly := s.userWith(t, roleOf(t, "read-only.yaml"))
	file := s.save(t, newTerminal(t, s.plugin, readOnly, ""))
	for _, command := range commands {
		args := append(strings.Fields(command), "-o", "json")
		if args[0] != "plan" { // it reads no node in any case
			args = append(args, "--access=api")
		}
		if args[0] != "top" {
			args = append(args, "--at", time.Now().Add(time.Hour).Format(time.RFC3339))
		}
		ask := func(kubeconfig string, more ...string) any {
			out, errs, err := plane.Noderes(t.Context(), s.plugin, t.TempDir(), kubeconfig, slices.Concat(args, more)...)
			if err != nil {
				t.Fatalf("%s %v: %v\n%s", command, more, err, errs)
			}
			return withoutSourceDetails(mustJSON[any](t, out))
		}
		ofCluster := ask(shell.kubeconfig)
		if ofFile := ask("", "--from", file); !reflect.DeepEqual(ofCluster, ofFile) {
			t.Errorf("%s (-cluster +file):\n%s", command, diff.Diff(ofCluster, ofFile))
		}
	}
}

// withoutSourceDetails removes the fields that say when and where the data were read, and why those of kubelets and metrics are missing.
func withoutSourceDetails(value any) any {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			withoutSourceDetails(item)
		}
	case map[string]any:
		for _, key := range []string{"observedAt", "context", "gaps", "incomplete", "unread"} {
			delete(value, key)
		}
		for _, field := range value {
			withoutSourceDetails(field)
		}
	}
	return value
}
