package drains

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// upgradeAnswer is the part of the report that a user acts on.
type upgradeAnswer struct {
	Findings []struct {
		Reason   string
		Subject  struct{ Kind, Name string }
		Remedies []struct{ Command string }
	}
	Upgrade struct {
		Nodes      []struct{ Name, Strategy string }
		Workloads  []struct{ Name, Outcome string }
		NodesToAdd []struct {
			Pool, Zone string
			Count      int
		}
		FinishesAfterFixes bool
	}
}

func (a upgradeAnswer) harm() map[string]string {
	harm := map[string]string{}
	for _, one := range a.Upgrade.Workloads {
		if !slices.Contains([]string{"interrupted", "waits", "moves"}, one.Outcome) {
			harm[one.Name] = one.Outcome
		}
	}
	return harm
}

// ask returns the plugin's answer, which a saved bundle must give in the same bytes.
func (c *cluster) ask(t *testing.T, s site, flags ...string) (answer upgradeAnswer) {
	t.Helper()
	bundle := filepath.Join(t.TempDir(), "upgrade.tar.gz")
	question := append([]string{"plan", s.name, "--upgrade"}, flags...)
	live := c.noderes(t, c.kubeconfig, append(question, "--save-bundle", bundle)...)
	if saved := c.noderes(t, "", append(question, "--from", bundle)...); !bytes.Equal(live, saved) {
		t.Errorf("live:\n%s\n--from:\n%s", live, saved)
	}
	require(t, json.Unmarshal(live, &answer))
	return answer
}

// paste runs a command line as a user would.
func (c *cluster) paste(t *testing.T, line string) {
	t.Helper()
	t.Log(line)
	command := exec.CommandContext(t.Context(), "sh", "-ec", line)
	command.Env = append(os.Environ(), "KUBECONFIG="+c.kubeconfig, "HOME="+c.home)
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// awaitReady waits until each app has at least so many running pods, and its PodDisruptionBudgets have counted them.
func (c *cluster) awaitReady(t *testing.T, s site, want map[string]int) {
	t.Helper()
	var ready map[string]int
	err := await(t.Context(), func(ctx context.Context) (bool, error) {
		pods, podsErr := c.api.CoreV1().Pods(s.name).List(ctx, metav1.ListOptions{})
		budgets, budgetsErr := c.api.PolicyV1().PodDisruptionBudgets(s.name).List(ctx, metav1.ListOptions{})
		if err := errors.Join(podsErr, budgetsErr); err != nil {
			return false, err
		}
		ready = map[string]int{}
		for _, pod := range pods.Items {
			if pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil {
				ready[cmp.Or(pod.Labels["app"], pod.Name)]++
			}
		}
		isBehind := func(pdb policyv1.PodDisruptionBudget) bool {
			return pdb.Status.ObservedGeneration < pdb.Generation || int(pdb.Status.CurrentHealthy) != ready[pdb.Spec.Selector.MatchLabels["app"]]
		}
		lacksPods := slices.ContainsFunc(slices.Collect(maps.Keys(want)), func(app string) bool { return ready[app] < want[app] })
		return !lacksPods && !slices.ContainsFunc(budgets.Items, isBehind), nil
	})
	if err != nil {
		t.Fatalf("running: %v, want %v: %v", ready, want, err)
	}
}

func (c *cluster) addNode(t *testing.T, s site, name, zone string) {
	t.Helper()
	c.createAll(t, s.node(name, zone))
	require(t, await(t.Context(), func(ctx context.Context) (bool, error) {
		node, err := c.api.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		return err == nil && len(node.Spec.Taints) == 0, err
	}))
}

// follow does what an answer lists, and nothing else.
func (c *cluster) follow(t *testing.T, s site, answer upgradeAnswer) {
	t.Helper()
	for _, nodes := range answer.Upgrade.NodesToAdd {
		for i := range nodes.Count {
			c.addNode(t, s, fmt.Sprint(nodes.Pool, "-", nodes.Zone, "-", i), nodes.Zone)
		}
	}
	for _, finding := range answer.Findings {
		if command := finding.Remedies[0].Command; command != "" {
			c.paste(t, command)
		} else if finding.Subject.Kind == "Pod" && finding.Reason == "NoController" {
			c.paste(t, "kubectl delete pod -n "+s.name+" "+finding.Subject.Name)
			c.createAll(t, s.deployment(finding.Subject.Name, 1, ""))
		}
	}
}

// upgradeNode fails if the drain hangs or needs --force, or if an app has no running pod before the node returns.
func (c *cluster) upgradeNode(t *testing.T, s site, name string, replicas map[string]int) {
	t.Helper()
	finish := "kubectl uncordon "
	if s.name == "surge" {
		node, err := c.api.CoreV1().Nodes().Get(t.Context(), name, metav1.GetOptions{})
		require(t, err)
		c.addNode(t, s, name+"-new", node.Labels[corev1.LabelTopologyZone])
		finish = "kubectl delete node "
	}
	c.paste(t, "kubectl drain --timeout="+patience.String()+" "+name)
	oneOfEach := map[string]int{}
	for app := range replicas {
		oneOfEach[app] = 1
	}
	c.awaitReady(t, s, oneOfEach)
	c.paste(t, finish+name)
	c.awaitReady(t, s, replicas)
}

func TestUpgradeFinishesAfterTheListedFixes(t *testing.T) {
	c := start(t)
	for _, s := range sites {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			replicas := map[string]int{"web": 3, "gateway": 1, "ledger": 2, "twice": 2, "mesh": 1, "db": 1}
			c.createAll(t, s.manifests()...)
			c.awaitReady(t, s, replicas)
			// A bare pod needs the namespace's ServiceAccount, and the controller keeps only one of two budgets up to date.
			c.createAll(t, s.barePod(), s.budget("again", "twice", "maxUnavailable: 1"))
			replicas["scratch"] = 1
			c.awaitReady(t, s, replicas)

			first := c.ask(t, s)
			if !maps.Equal(first.harm(), s.harm) || !first.Upgrade.FinishesAfterFixes || first.Upgrade.Nodes[0].Strategy != s.name {
				t.Fatalf("got %+v, want %v", first.Upgrade, s.harm)
			}
			c.follow(t, s, first)
			replicas["gateway"]++
			replicas["mesh"]++
			c.awaitReady(t, s, replicas)

			second := c.ask(t, s, "--fail-on", "warning")
			for _, node := range second.Upgrade.Nodes {
				c.upgradeNode(t, s, node.Name, replicas)
			}
		})
	}
}
