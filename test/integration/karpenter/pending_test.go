//go:build unix

package karpenter

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

var (
	pendingSeed   = flag.Uint64("seed", 1, "the seed of TestPendingPods; 0 takes one from the clock")
	pendingScenes = flag.Int("scenes", 30, "how many scenes TestPendingPods generates")
)

// obstacleReasons are the reasons of a finding that name each obstacle. A failed launch also needs the cloud's reason, from the key.
var obstacleReasons = map[obstacle][]string{
	taintObstacle:     {"NodePoolTaint"},
	limitObstacle:     {"NodePoolLimitExceeded"},
	notReadyObstacle:  {"NodePoolNotReady"},
	staticObstacle:    {"NodePoolStatic"},
	labelObstacle:     {"NodePoolLabel"},
	zoneObstacle:      {"NodePoolVolumeZone"},
	sizeObstacle:      {"NoInstanceType"},
	minValuesObstacle: {"MinValuesUnmet"},
	capacityObstacle:  {"LaunchFailed:InsufficientCapacity", "NoOffering"},
	deniedObstacle:    {"LaunchFailed:NotAuthorized"},
}

type pendingScore struct {
	scenes, right, wrongAndProven int
	// typed counts the fixes with a patch, and cured those after which the pods ran in the intended pool without a drifted node.
	typed, cured int
	// described counts the other fixes that name the edit that worked.
	described int
	rows      []string
}

// TestPendingPods generates Pending workloads, one at a time because all NodePools compete for each pod. Nine answers in ten have to name
// the right pool and obstacle, and none may be wrong if it is proven. Each typed fix is pasted. After any other fix, the test removes the
// fault itself, so that Karpenter confirms the expected answer.
func TestPendingPods(t *testing.T) {
	ctx := t.Context()
	seed := cmp.Or(*pendingSeed, uint64(time.Now().Unix()))
	c := startWith(ctx, t, "stages.yaml", plane.WithInstanceTypes(pendingCatalogue(t)), plane.WithoutHeartbeats())
	var score pendingScore
	for i := range *pendingScenes {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			score.scenes++
			scene := generatePending(seed, i)
			t.Log(scene)
			c.clearPending(ctx, t)
			c.stagePending(ctx, t, scene)
			answer, isRight := c.judgePending(ctx, t, scene, &score)
			c.followPendingFix(ctx, t, scene, answer.Fix, isRight, &score)
		})
	}
	t.Logf("Seed %d: %d of %d answers name the right pool and obstacle, and %d are wrong under proven.\n"+
		"%d of %d typed fixes work, and %d other fixes name the edit that works.\n%s",
		seed, score.right, score.scenes, score.wrongAndProven, score.cured, score.typed, score.described, strings.Join(score.rows, "\n"))
	if 10*score.right < 9*score.scenes {
		t.Error("want 9 right answers in 10")
	}
}

// judgePending asks about the scene with default flags, and scores the pool and the obstacle of the answer.
func (c *cluster) judgePending(ctx context.Context, t *testing.T, scene *pendingScene, score *pendingScore) (answer *noderes.Answer, isRight bool) {
	t.Helper()
	subject := "deploy/" + scene.name
	first := c.reports(ctx, t, "pending-"+scene.name, "explain", subject)[0]
	screen, _, _ := plane.Noderes(ctx, c.plugin, t.TempDir(), c.kubeconfig, "explain", subject)
	t.Logf("\n%s", screen)
	answer = first.Answer
	var pool, detail string
	if i := slices.IndexFunc(first.Findings, func(f noderes.Finding) bool { return f.Code == answer.Code }); i >= 0 {
		pool, detail, _ = strings.Cut(first.Findings[i].Key, ":")
	}
	reasons := obstacleReasons[scene.fault.obstacle]
	namesObstacle := slices.Contains(reasons, string(answer.Reason)) || slices.Contains(reasons, string(answer.Reason)+":"+detail)
	isRight = answer.Code == noderes.PodUnschedulable && pool == scene.intended.name && namesObstacle
	confidence := cmp.Or(answer.CauseConfidence, answer.Confidence)
	verdict := "wrong"
	if isRight {
		verdict = "right"
		score.right++
	} else if confidence == noderes.Proven {
		score.wrongAndProven++
		t.Errorf("got %s of %q as proven, want %s of %s", answer.Reason, pool, scene.fault.obstacle, scene.intended.name)
	}
	score.rows = append(score.rows, fmt.Sprintf("%-11s %-14s %s, %s: %s of %s", scene.intended.name, scene.fault.obstacle, verdict, confidence, answer.Reason, pool))
	return answer, isRight
}

func (c *cluster) followPendingFix(ctx context.Context, t *testing.T, scene *pendingScene, fix *noderes.Fix, isRight bool, score *pendingScore) {
	t.Helper()
	fix = cmp.Or(fix, &noderes.Fix{})
	if len(fix.Edits) > 0 {
		score.typed++
		c.paste(ctx, t, fix.Command)
		if c.isServed(ctx, t, scene) {
			score.cured++
		}
		return
	}
	if hasTypedFix := scene.fault.obstacle == taintObstacle || scene.fault.obstacle == limitObstacle; hasTypedFix && isRight {
		t.Errorf("the fix for the obstacle %s has no patch", scene.fault.obstacle)
	}
	if fix.Command != "" {
		c.paste(ctx, t, fix.Command)
	}
	scene.repair()
	c.declarePool(ctx, t, scene.intended)
	c.declareClass(ctx, t, scene.intended)
	c.declareWorkload(ctx, t, scene.name, scene.replicas, scene.pod)
	hasClue := slices.ContainsFunc(scene.clues, func(clue string) bool { return strings.Contains(fix.Summary, clue) })
	if c.isServed(ctx, t, scene) && isRight && hasClue {
		score.described++
	}
}

// isServed waits until all pods of the scene run. It fails unless they are in the intended pool, have kept their tolerations, and no node
// has drifted.
func (c *cluster) isServed(ctx context.Context, t *testing.T, scene *pendingScene) bool {
	t.Helper()
	c.endBackOff(ctx, t, scene)
	var running []unstructured.Unstructured
	var claims map[string]unstructured.Unstructured
	isStarting := func(pod unstructured.Unstructured) bool {
		return !is(pod, "Ready") || !is(claims[stringAt(pod, "spec", "nodeName")], "Initialized")
	}
	c.until(ctx, t, "the pods run", pendingPatience, func() bool {
		running = c.podsOf(ctx, t, scene.name)
		claims = c.claims(ctx, t)
		return len(running) == scene.replicas && !slices.ContainsFunc(running, isStarting)
	})
	var faults []string
	for _, pod := range running {
		claim := claims[stringAt(pod, "spec", "nodeName")]
		if pool := claim.GetLabels()[poolLabel]; pool != scene.intended.name {
			faults = append(faults, fmt.Sprintf("%s runs in NodePool %q", pod.GetName(), pool))
		}
		tolerations, _, _ := unstructured.NestedSlice(pod.Object, "spec", "tolerations")
		if slices.Contains(scene.pod.tolerations, unrelatedToleration) && !strings.Contains(fmt.Sprint(tolerations), unrelatedToleration.Key) {
			faults = append(faults, pod.GetName()+" has lost a toleration")
		}
	}
	// Karpenter marks drift as soon as it sees the edit of a pool, and so before a new node has joined.
	for node, claim := range claims {
		if is(claim, "Drifted") {
			faults = append(faults, node+" has drifted")
		}
	}
	for _, fault := range faults {
		t.Error(fault)
	}
	return len(faults) == 0
}
