// Package demo holds recordings of real nodes, so that the plugin can be tried
// without a cluster.
package demo

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// `make record-demo` records shop and shop-fixed, and crashloop is the incident atlas of the lab. fleet is constructed: to
// change it, edit its files and pack them with trim -whole. fleethistory then adds its history. The others are cut from folders of bundles below $RECORDINGS.
//
//go:generate go run ./internal/trim -o smt2.packed $RECORDINGS/smt2-k612/bundle
//go:generate go run ./internal/trim -o numa4.packed $RECORDINGS/numa4-k61/bundle
//go:generate go run ./internal/trim -whole -o karpenter.packed $RECORDINGS/karpenter/02-reasons-ceil/bundle
//go:generate go run ./internal/fleethistory fleet.packed

//go:embed *.packed
var bundles embed.FS

// Recording is one embedded recording and what there is to see in it.
type Recording struct {
	Name string
	// About says what machine and kubelet was recorded.
	About string
	Node  string
	// Pods lists every pod; the one to explain when none is named comes first.
	Pods []Pod
	// NodePools are those of a cluster; a recording of one has no node files, and no pods to explain.
	NodePools []NodePool
	// Deployments stand in for Pods where the pods have generated names.
	Deployments []Deployment
}

// Deployment is one of a recorded namespace and what it shows.
type Deployment struct{ Namespace, Name, Shows string }

// NodePool is one of a recorded cluster and what it shows.
type NodePool struct{ Name, Shows string }

// Pod is one pod of a recording and what it shows.
type Pod struct {
	Namespace, Name string
	Shows           string
}

// Default is the name of the recording that is meant when none is named.
const Default = "smt2"

// Shop and ShopFixed are the names of one namespace before and after a heap cap and a higher CPU limit.
const (
	Shop      = "shop"
	ShopFixed = "shop-fixed"
)

// Priced is the name of the cluster that has prices.
const Priced = "fleet"

// Open reads an embedded recording.
func Open(name string) (*snapshot.Snapshot, error) {
	if _, err := Find(name); err != nil {
		return nil, err
	}
	data, err := bundles.ReadFile(name + ".packed")
	if err != nil {
		return nil, err
	}
	return snapshot.ReadPacked(data)
}

// Find returns what is known of an embedded recording.
func Find(name string) (Recording, error) {
	var names []string
	for _, r := range All() {
		if r.Name == name {
			return r, nil
		}
		names = append(names, r.Name)
	}
	return Recording{}, fmt.Errorf("recording %q not found; available: %s", name, strings.Join(names, ", "))
}

// All returns every embedded recording, in the order in which a new user should meet them.
func All() []Recording { return slices.Concat(namespaces, recordings, clusters) }

// List returns the embedded recordings of nodes with bare pods, the default one first.
func List() []Recording { return slices.Clone(recordings) }

// Clusters returns those of clusters with NodePools.
func Clusters() []Recording { return clusters }
