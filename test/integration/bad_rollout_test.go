package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// rollbackPatience bounds one command. The printed verify watches for three minutes.
const rollbackPatience = 10 * time.Minute

// TestBadRollouts rolls out templates that are OOMKilled at any limit, and pastes the fix on the screen. The pods that served have to
// keep serving, all pods have to end well, and the printed verify has to say Fixed.
func TestBadRollouts(t *testing.T) {
	h := startHungry(t)
	h.supportVerify(t, logsHostOfHub)
	// The scenes mostly wait for verify, so they all run at once, whatever -parallel allows.
	var scenes sync.WaitGroup
	defer scenes.Wait()
	for _, scene := range generateBadRollouts(*generatedSeed) {
		scenes.Go(func() { t.Run(scene.name(), func(t *testing.T) { h.goBack(t, scene) }) })
	}
}

func (h *hungry) goBack(t *testing.T, scene badRollout) {
	t.Logf("%+v", scene)
	namespace := scene.name()
	operator, before := h.stageBadRollout(t, scene, namespace)
	reader := h.terminalOf(t, "sre")
	rollback := reader.askForRollback(t, scene, namespace)
	commands := commandsOf(rollback)
	if scene.helm != "" && (len(commands) == 0 || strings.Contains(strings.Join(commands, "\n"), "rollout undo")) {
		t.Fatalf("got %q, want the commands of Helm", commands)
	}
	for _, command := range commands {
		// The user finds the last good revision in the output of helm history.
		operator.paste(t, strings.ReplaceAll(command, "REVISION", strconv.Itoa(scene.goodRevisions)))
	}
	reader.wantFixed(t, rollback)
	wantStillServing(t, before, h.until(t, namespace, "all pods serve", allServe(scene.goodRevisions)))
}

// stageBadRollout deploys the revisions of a scene. It returns the terminal of their deployer, and the pods of the stuck rollout.
func (h *hungry) stageBadRollout(t *testing.T, scene badRollout, namespace string) (terminal, []corev1.Pod) {
	t.Helper()
	for i := range badRolloutReplicas {
		h.addNodeWithLogs(t, fmt.Sprint(namespace, "-", i), namespace, logsHostOfHub)
	}
	h.ensureNamespace(t.Context(), t, namespace)
	operator := h.terminalOf(t, "admin", "system:masters")
	command := "kubectl apply --validate=false -f CHART/templates/web.yaml -n " + namespace
	if scene.helm != "" {
		program, err := exec.LookPath(scene.helm)
		if err != nil {
			prerequisite.Missing(t, "there is no %s", scene.helm)
		}
		noError(t, os.Symlink(program, filepath.Join(operator.dir, "programs", "helm")))
		command = "helm upgrade --install shop CHART -n " + namespace
	}
	deploy := func(manifest, what string, done func([]corev1.Pod) bool) []corev1.Pod {
		writeTree(t, filepath.Join(operator.dir, "CHART"), map[string]string{
			"Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}", "templates/web.yaml": strings.ReplaceAll(manifest, "NAMESPACE", namespace),
		})
		operator.paste(t, command)
		return h.until(t, namespace, what, done)
	}
	for version := 1; version <= scene.goodRevisions; version++ {
		deploy(scene.manifest(version, noBadChange, usualLimit), "all pods serve", allServe(version))
	}
	pods := deploy(scene.badManifest(usualLimit), "the rollout is stuck", scene.isStuck(usualLimit))
	if scene.wasRaised {
		pods = deploy(scene.badManifest(raisedLimit), "the raise has failed", scene.isStuck(raisedLimit))
	}
	return operator, pods
}

func (terminal terminal) paste(t *testing.T, command string) string {
	t.Helper()
	out, err := terminal.runFor(t.Context(), rollbackPatience, command)
	noError(t, err)
	return out
}

// askForRollback returns answer.rollback, and checks that the screen names the change and leads with that fix. go test -artifacts keeps
// the bundle.
func (terminal terminal) askForRollback(t *testing.T, scene badRollout, namespace string) noderesreport.Fix {
	t.Helper()
	question := "kubectl noderes explain " + scene.subject() + " -n " + namespace + " --access=api --sample=0"
	bundle := filepath.Join(t.ArtifactDir(), "bundle.tar.gz")
	screen := terminal.paste(t, question)
	t.Log("\n" + screen)
	document := terminal.paste(t, question+" -o json --save-bundle '"+bundle+"'")
	stored, err := exec.CommandContext(t.Context(), "gzip", "-dc", bundle).Output()
	noError(t, err)
	if strings.Contains(screen+document+string(stored), plantedSecret) {
		t.Error("the output or the bundle has the value of a variable or an argument")
	}
	answer := mustJSON[struct {
		Items []struct {
			Answer struct{ Fix, Rollback *noderesreport.Fix }
		}
	}](t, []byte(document)).Items[0].Answer
	if answer.Rollback == nil || answer.Fix == nil {
		t.Fatalf("got the rollback %+v and the fix %+v, want both", answer.Rollback, answer.Fix)
	}
	shown := unwrapped(screen)
	lines := strings.Split(strings.Join(commandsOf(*answer.Rollback), "\n"), "\n")
	for _, text := range append(lines, answer.Rollback.Verify, string(scene.change)) {
		if !strings.Contains(shown, unwrapped(text)) {
			t.Errorf("the screen lacks %q", text)
		}
	}
	if strings.Contains(shown, "set resources") {
		t.Error("the screen has the command of a raise")
	}
	return *answer.Rollback
}

// unwrapped removes all spaces and line breaks, wherever the screen has put them.
func unwrapped(text string) string {
	return strings.Join(strings.Fields(strings.ReplaceAll(text, "\\\n", "")), "")
}

// commandsOf returns the commands of a fix, in their order.
func commandsOf(fix noderesreport.Fix) (commands []string) {
	if len(fix.Steps) == 0 && fix.Command != "" {
		return []string{fix.Command}
	}
	for _, step := range fix.Steps {
		if step.Command != "" {
			commands = append(commands, step.Command)
		}
	}
	return commands
}

// wantFixed runs the verify command of a fix as it is printed.
func (terminal terminal) wantFixed(t *testing.T, fix noderesreport.Fix) {
	t.Helper()
	if fix.Verify == "" {
		t.Fatal("the fix has no verify command")
	}
	screen, err := terminal.runFor(t.Context(), rollbackPatience, fix.Verify)
	t.Log("\n" + screen)
	if err != nil || !strings.HasPrefix(screen, "Fixed") {
		t.Errorf("verify does not say Fixed: %v", err)
	}
}

// wantStillServing fails if a pod that served was replaced. So at no moment in between did fewer replicas serve.
func wantStillServing(t *testing.T, before, after []corev1.Pod) {
	t.Helper()
	served := servingPods(before)
	serving := servingPods(after)
	if lost := slices.DeleteFunc(slices.Clone(served), func(uid string) bool { return slices.Contains(serving, uid) }); len(lost) > 0 {
		t.Errorf("the fix has removed %d of the %d pods that served", len(lost), len(served))
	}
}
