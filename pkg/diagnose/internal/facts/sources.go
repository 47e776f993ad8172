package facts

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/values"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Sources are the outlines of what workloads are generated from.
type Sources struct {
	// Given are from --values, and Managers from custom resources.
	Given, Managers []values.Source
}

// ReadSources treats a damaged file as absent: a fix then names no key.
func ReadSources(s *snapshot.Snapshot) Sources {
	read := func(file string) []values.Source {
		data, err := s.File(file)
		if err != nil {
			return nil
		}
		sources, _ := values.Decode(data)
		return sources
	}
	return Sources{read(values.GivenFile), read(values.ManagersFile)}
}

// TopOwner returns the last in the chain of custom resources that own an object, or nil if no attempt was made to read one.
func (all Sources) TopOwner(m *metav1.ObjectMeta) (top *values.Source) {
	for range all.Managers { // a bundle can have a cycle
		owner := all.referredBy(m, func(s values.Source) bool { return !s.HoldsValues() })
		if owner == nil {
			break
		}
		top, m = owner, &owner.Metadata
	}
	return top
}

// Deployer returns the Application or HelmRelease that applies an object, or nil if no attempt was made to read it.
func (all Sources) Deployer(m *metav1.ObjectMeta) *values.Source {
	return all.referredBy(m, values.Source.HoldsValues)
}

func (all Sources) referredBy(m *metav1.ObjectMeta, wanted func(values.Source) bool) *values.Source {
	for _, ref := range values.References(m) {
		if i := slices.IndexFunc(all.Managers, func(s values.Source) bool { return s.Is(ref) && wanted(s) }); i >= 0 {
			return &all.Managers[i]
		}
	}
	return nil
}

// GivenFor returns the values that were given for a release; for "", those that name none.
func (all Sources) GivenFor(release string) (values.Outline, bool) {
	for _, s := range all.Given {
		if s.Release == release && len(s.Parts) == 1 {
			return s.Parts[0].Outline, true
		}
	}
	return nil, false
}
