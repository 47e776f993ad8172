package plan

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// randomCluster has a StatefulSet on each node. An annotation, a PDB, both or neither protects it.
func randomCluster(random *rand.Rand, nodes int) *cluster {
	policies := []string{open, `"consolidationPolicy":"WhenEmpty"`}
	c := newCluster(policies[random.IntN(len(policies))], nodes)
	for i := range nodes {
		name := fmt.Sprint("a", i)
		c.pods("StatefulSet", name, fmt.Sprint(1+random.IntN(3)), random.IntN(2) == 0, i)
		if random.IntN(2) == 0 {
			c.pdb(name, name, 1, 0, "")
		}
	}
	return c
}

// A fix has the same effect whether a rule proposes it or the search finds it, in small and in large clusters.
func TestTrialAgreesWithSearch(t *testing.T) {
	const clusters = 40
	compared := 0
	for seed := range uint64(clusters) {
		random := rand.New(rand.NewPCG(seed, 0))
		nodes := 2 + random.IntN(6)
		if seed%10 == 0 {
			nodes += scaledown.LargeCluster
		}
		generated := randomCluster(random, nodes)
		steps, _ := NewPlanner(generated.read(t)).StepsFor([]string{"p"})
		if len(steps) == 0 {
			continue
		}
		trial, err := NewPlanner(generated.read(t)).Try(steps[0].Steps.Edits())
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		want := steps[0].Effect
		if got := trial.Effect(); !cmp.Equal(got, want, cmpopts.IgnoreUnexported(got)) {
			t.Errorf("seed %d: the trial has the effect %+v, want that of the search, %+v", seed, got, want)
		}
		compared++
	}
	if compared < clusters/2 {
		t.Errorf("%d of %d clusters had a step, want at least half", compared, clusters)
	}
}

func allowOneEviction(pdb string) []change.Edit {
	object := change.Object{APIVersion: "policy/v1", Kind: "PodDisruptionBudget", Namespace: "ns", Name: pdb}
	return []change.Edit{{Object: object, Type: change.TypeMerge, Patch: []byte(`{"spec":{"maxUnavailable":1}}`)}}
}

// Trials are limited, but equal edits count once, and the search keeps its own share.
func TestTrialsAreLimited(t *testing.T) {
	planner := NewPlanner(blocked(100).read(t))
	limit := planner.passLimit()
	for i := range limit {
		if _, err := planner.Try(allowOneEviction(fmt.Sprint("a", i))); err != nil {
			t.Fatalf("trial %d of %d: got %v, want no error", i+1, limit, err)
		}
	}
	if _, err := planner.Try(allowOneEviction(fmt.Sprint("a", limit))); !errors.Is(err, ErrTooManyTrials) {
		t.Errorf("a trial above the limit of %d: got %v, want %v", limit, err, ErrTooManyTrials)
	}
	if _, err := planner.Try(allowOneEviction("a0")); err != nil {
		t.Errorf("a repeated trial: got %v, want no error", err)
	}
	if planner.simulations != 0 {
		t.Errorf("got %d forecasts, want none before an effect is needed", planner.simulations)
	}
	if step, _ := planner.StepFor("n0"); step == nil {
		t.Error("got no step after the last trial, want one that frees n0")
	}
}
