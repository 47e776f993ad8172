package scaledown

import (
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/support"
)

// Supports reports whether the cluster's version of the feature's autoscaler has it.
func Supports(c *Cluster, f support.Feature) bool { return versionOf(c, f.Of()).Has(f) }

// Settable reports whether users can change the setting in this cluster.
func Settable(c *Cluster, f support.Feature) bool {
	_, ok := HowToSet(c, f, "")
	return ok
}

// HowToSet returns an instruction for setting an autoscaler feature to value at the cluster's provider. ok is false if the setting cannot
// be changed there.
func HowToSet(c *Cluster, f support.Feature, value string) (advice string, ok bool) {
	return ProviderOf(c, f.Of()).HowToSet(versionOf(c, f.Of()), f, value)
}

// LogOf names the log of an autoscaler.
func LogOf(c *Cluster, of support.Autoscaler) string {
	if p := ProviderOf(c, of); p.Hosted() {
		return p.Log
	}
	return "the " + string(of) + " log"
}

// ProviderOf returns the cloud provider that hosts the autoscaler. It is the zero value if none is detected, or the autoscaler's controller
// runs in the cluster.
func ProviderOf(c *Cluster, of support.Autoscaler) support.Provider {
	switch {
	case of == support.ClusterAutoscaler:
		return c.Autoscaler().provider
	case len(c.controllers()) > 0:
		return support.Provider{}
	}
	return c.hostedKarpenter
}

func versionOf(c *Cluster, of support.Autoscaler) support.Version {
	if of == support.Karpenter {
		return support.Version{Minor: c.Release.Rules.Minor, Patch: c.Release.Rules.Patch}
	}
	return c.Autoscaler().Settings.Version.Release()
}

// findProvider looks for the signs of a provider that runs the autoscaler.
func (c *Cluster) findProvider(of support.Autoscaler) support.Provider {
	for _, name := range slices.Sorted(maps.Keys(c.Karpenter.Pools)) {
		if p, ok := support.ProviderOf(of, support.Signs{NodeClassGroup: c.Karpenter.Pools[name].Spec.Template.Spec.NodeClassRef.Group}); ok {
			return p
		}
	}
	schedulers := map[string]bool{}
	for i := range c.Pods {
		schedulers[c.Pods[i].Spec.SchedulerName] = true
	}
	for _, n := range c.Nodes {
		if n.Node == nil {
			continue
		}
		if p, ok := support.ProviderOf(of, support.Signs{ProviderID: n.Node.Spec.ProviderID, Labels: n.Node.Labels, Schedulers: schedulers}); ok {
			return p
		}
	}
	return support.Provider{}
}
