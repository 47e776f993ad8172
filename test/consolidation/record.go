// Package consolidation holds the simulator of pkg/disruption/placement against what the real Karpenter did with a cluster. The records
// come from test/karpenter; a sample of them is in testdata.
package consolidation

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/disruption/price"
)

// Header is the first line of a recording.
type Header struct {
	Karpenter string `json:"karpenter"`
	Metrics   string `json:"metrics"` // those of the controller: prices and nominal sizes
}

// Record is each of the other lines.
type Record struct {
	In  Input   `json:"in"`
	Out Outcome `json:"out"`
}

// Input is a cluster at one moment.
type Input struct {
	ID      string    `json:"id"`
	Now     time.Time `json:"now"`
	Cluster Objects   `json:"cluster"`
}

// Objects are named as the files of a bundle.
type Objects struct {
	NodePools    []json.RawMessage              `json:"nodepools.karpenter.sh"`
	NodeClaims   []karpenter.NodeClaim          `json:"nodeclaims.karpenter.sh"`
	Nodes        []corev1.Node                  `json:"nodes"`
	Pods         []corev1.Pod                   `json:"pods"`
	PDBs         []policyv1.PodDisruptionBudget `json:"poddisruptionbudgets"`
	DaemonSets   []appsv1.DaemonSet             `json:"daemonsets"`
	Deployments  []appsv1.Deployment            `json:"deployments"`
	StatefulSets []appsv1.StatefulSet           `json:"statefulsets"`
	Jobs         []batchv1.Job                  `json:"jobs"`
	Volumes      []corev1.PersistentVolume      `json:"persistentvolumes"`
	VolumeClaims []corev1.PersistentVolumeClaim `json:"persistentvolumeclaims"`
}

// Outcome is what the real Karpenter did.
type Outcome struct {
	Nodes  map[string]Verdict `json:"nodes"`  // each alone
	Before map[string]Size    `json:"before"` // by NodePool
	After  map[string]Size    `json:"after"`  // once no method finds anything to do
	// Unstable are the NodePools that did not end near After in every run: Karpenter tries NodePools and zones in the order of maps.
	Unstable []string `json:"unstable,omitempty"`
}

// Verdict is empty, delete, replace or stays.
type Verdict struct {
	Verdict string  `json:"verdict"`
	Reason  string  `json:"reason,omitempty"` // of stays
	Price   float64 `json:"price,omitempty"`  // of the cheapest replacement
	// Unstable: runs differed, for Karpenter breaks ties by the order of maps.
	Unstable bool `json:"unstable,omitempty"`
}

// Size is that of a NodePool.
type Size struct {
	Nodes int     `json:"nodes"`
	Price float64 `json:"price"`
}

// Planner prepares the cluster with no more than the plugin can read of it.
func (in *Input) Planner(h Header) (*placement.Planner, []*disruption.Node, error) {
	metrics, err := price.ReadMetrics(h.Metrics)
	if err != nil {
		return nil, nil, err
	}
	o := &in.Cluster
	c := &disruption.Cluster{Pools: map[string]*karpenter.NodePool{}, Types: metrics.Types}
	c.Rules, _, err = karpenter.RulesFor(h.Karpenter)
	if err != nil {
		return nil, nil, err
	}
	for _, raw := range o.NodePools {
		pool, err := karpenter.DecodeNodePool(raw)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", in.ID, err)
		}
		c.Pools[pool.Name] = &pool
	}
	c.PDBs, err = disruption.NewPDBs(o.PDBs)
	if err != nil {
		return nil, nil, err
	}
	c.Nodes, _ = disruption.Join(o.Nodes, o.NodeClaims, o.Pods)
	known := placement.Known{Now: in.Now, DaemonSets: &o.DaemonSets, Volumes: &o.Volumes, Claims: &o.VolumeClaims, Sizes: metrics.Sizes, Available: metrics.Available,
		IgnorePreferences: Setting(o.Pods, "PREFERENCE_POLICY") == "Ignore", BestEffortMinValues: Setting(o.Pods, "MIN_VALUES_POLICY") == "BestEffort",
		SpotToSpot: strings.Contains(Setting(o.Pods, "FEATURE_GATES"), "SpotToSpotConsolidation=true")}
	for i := range o.Pods {
		if o.Pods[i].Spec.NodeName == "" {
			known.Pending = append(known.Pending, &o.Pods[i])
		}
	}
	return placement.New(c, known), c.Nodes, nil
}

// Setting is an environment variable of Karpenter's pod.
func Setting(pods []corev1.Pod, name string) string {
	for i := range pods {
		if pods[i].Labels["app.kubernetes.io/name"] != "karpenter" {
			continue
		}
		for _, e := range pods[i].Spec.Containers[0].Env {
			if e.Name == name {
				return e.Value
			}
		}
	}
	return ""
}
