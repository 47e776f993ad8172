package scaledown

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/price"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/nodepoolfile"
)

// Options are the user's inputs that supplement or override the snapshot.
type Options struct {
	// KarpenterVersion is used if the snapshot does not show the version.
	KarpenterVersion string
	// AutoscalerArgs are arguments of the Cluster Autoscaler that the snapshot does not show. They override those that it does.
	AutoscalerArgs []string
	// Prices come from the user, and complement those in the snapshot.
	Prices disruption.InstanceTypes
	// Rates price the nodes that have no other price.
	Rates price.Rates
	// Sizes come from the user, for instance types that the metrics lack.
	Sizes map[string]disruption.InstanceSize
	// Zone is the user's time zone, which is shown beside UTC. It may be nil.
	Zone *time.Location
	// Ahead is how far the timeline of budgets goes; 0 is a day.
	Ahead time.Duration
	// NodePools replace the cluster's NodePools of the same name, or are added.
	NodePools []karpenter.NodePool
	// Budgets is what the command budgets adds to the question.
	Budgets BudgetQuestion
	// Since and Until narrow the history of NodePools; without them, all of it counts.
	Since time.Duration
	Until time.Time
}

// readPools decodes the snapshot's NodePools into c and applies the API server's defaults, which a manifest lacks. overrides replace the
// NodePools of the same name, or are added.
func (c *Cluster) readPools(overrides []karpenter.NodePool) {
	pools, err := DecodeCustomList(c.Snap, "nodepools.karpenter.sh", karpenter.DecodeNodePools)
	c.PoolsErr = err
	rules := &c.Release.Rules
	// Helm does not upgrade CRDs, so they can be older than the controller.
	rules.ReasonsDefault = rules.ReasonsDefault && !slices.ContainsFunc(pools, isStoredWithoutReasons)
	_, isRecorded := c.Snap.Now()
	for _, pool := range pools {
		if slices.Contains(c.Snap.UnrenderedNodePools(), pool.Name) {
			c.PoolsErr = cmp.Or(c.PoolsErr, fmt.Errorf("NodePool %q has an unrendered variable; render it first", pool.Name))
			continue
		}
		written := pool.Raw
		if isStored := isRecorded || pool.UID != ""; isStored && rules.ReasonsDefault {
			written = nodepoolfile.AsWritten(pool.Raw)
		}
		if defaulted, err := nodepoolfile.Defaulted(written, *rules); err == nil {
			pool = defaulted
		}
		c.Karpenter.Pools[pool.Name] = &pool
	}
	for _, pool := range overrides {
		// A file is decoded before the cluster's version is known.
		if rules.ReasonsDefault && nodepoolfile.MatchesRaw(&pool) {
			if defaulted, err := nodepoolfile.Defaulted(pool.Raw, *rules); err == nil {
				pool.Spec = defaulted.Spec
			}
		}
		c.Karpenter.Pools[pool.Name] = &pool
	}
}

// isStoredWithoutReasons reports whether an API server has stored a budget of the NodePool without filling in its reasons.
func isStoredWithoutReasons(pool karpenter.NodePool) bool {
	return pool.UID != "" && slices.ContainsFunc(pool.Disruption().Budgets, karpenter.Budget.OmitsReasons)
}

// NodePools returns the sorted names of Karpenter's NodePools.
func (c *Cluster) NodePools() []string {
	names := make([]string, 0, len(c.Karpenter.Pools))
	for name := range c.Karpenter.Pools {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// NodePoolsError returns the error from reading the NodePools, or nil if all are known.
func (c *Cluster) NodePoolsError() error { return c.PoolsErr }

// RulesName names the version of Karpenter whose behavior is simulated, such as "karpenter 1.8 rules".
func (c *Cluster) RulesName() string {
	return fmt.Sprintf("karpenter 1.%d rules", c.Release.Rules.Minor)
}

// Managed reports whether Karpenter manages the named node.
func (c *Cluster) Managed(node string) bool {
	n := c.NodeNamed(node)
	if n == nil || n.State.Node == nil {
		return false
	}
	return n.State.Node.Name == node && n.State.Managed()
}

// Version returns Karpenter's version from the snapshot or the options, or "" if the default rules were assumed.
func (c *Cluster) Version() string { return c.Release.Text }

// NodePoolsNotServed reports whether the API server answered that it has no NodePool resource.
func (c *Cluster) NodePoolsNotServed() bool {
	return errors.Is(c.PoolsErr, fs.ErrNotExist) && c.Snap.Partial("cluster/nodepools.karpenter.sh.json") != nil
}

// KarpenterStopped reports whether the cluster's pods and Deployments show that Karpenter is not running.
func (c *Cluster) KarpenterStopped() bool {
	if c.PodsErr != nil || c.hostedKarpenter.Hosted() {
		return false
	}
	type key struct{}
	return c.Snap.Derived(key{}, func() bool { return lacksController(c.Snap) })
}

// lacksController reports whether a snapshot shows that no pod of Karpenter is ready or wanted.
func lacksController(s *snapshot.Snapshot) bool {
	pods, _ := s.Pods()
	if !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Namespace == metav1.NamespaceSystem }) {
		return false // the list may cover only one namespace
	}
	for i := range pods {
		if _, isController := controllerContainer(pods[i].Labels, pods[i].Spec.Containers); isController && HasReadyStatus(&pods[i], corev1.ConditionTrue) {
			return false
		}
	}
	deployments, err := s.Deployments()
	for i := range deployments {
		d := &deployments[i]
		if _, isController := controllerContainer(d.Spec.Template.Labels, d.Spec.Template.Spec.Containers); isController && (d.Spec.Replicas == nil || *d.Spec.Replicas > 0) {
			return false // its pods may not have been read
		}
	}
	return err == nil
}

// ProvisionerLabel is on the nodes of Karpenter before 0.32, which had Provisioners in place of NodePools.
const ProvisionerLabel = "karpenter.sh/provisioner-name"

// DoNotEvictAnnotation is the name of do-not-disrupt before Karpenter 0.32. Karpenter ignores it since 1.0.
const DoNotEvictAnnotation = "karpenter.sh/do-not-evict"

// Stated reports whether the user supplied the named NodePool in a file, so that it does not come from the cluster.
func (c *Cluster) Stated(pool string) bool {
	return slices.ContainsFunc(c.options.NodePools, func(p karpenter.NodePool) bool { return p.Name == pool })
}
