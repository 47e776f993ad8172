// Package podfit answers whether a pod can run on a node: it fits, it does not fit, or that is unknown, each with its reason.
//
// A [Filter] follows kube-scheduler's filter plugins, without preemption, nominated pods and volume attachment limits. A [Host] has the
// part that needs only one node, which the kubelet checks too. Package placement has Karpenter's search, whose rules differ.
package podfit

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Cluster is what was read of the nodes, their pods and the volumes.
type Cluster struct {
	// Hosts may be replaced, but not reordered. [Cluster.AddHost] adds one.
	Hosts   []Host
	Storage Storage
	// Partial is set if the cluster may have more nodes or pods.
	Partial bool

	indexByName map[string]int
	// shared is set by [Cluster.ShareIndex].
	shared *sharedIndex
}

// NewCluster returns the cluster of these hosts.
func NewCluster(hosts []Host, storage Storage) *Cluster {
	cluster := &Cluster{Hosts: hosts, Storage: storage, indexByName: make(map[string]int, len(hosts))}
	for i := range hosts {
		cluster.indexByName[hosts[i].Node.Name] = i
	}
	return cluster
}

// Clone returns a copy in which pods can be added and removed.
func (c *Cluster) Clone() *Cluster {
	clone := *c
	clone.Hosts = slices.Clone(c.Hosts)
	return &clone
}

// AddHost adds a node, and returns its index. Earlier pointers to hosts become invalid.
func (c *Cluster) AddHost(host Host) int {
	c.indexByName = maps.Clone(c.indexByName) // clones share it
	c.indexByName[host.Node.Name] = len(c.Hosts)
	c.Hosts = append(c.Hosts, host)
	return len(c.Hosts) - 1
}

// Index returns the position of a node in Hosts.
func (c *Cluster) Index(name string) (index int, found bool) {
	index, found = c.indexByName[name]
	return index, found
}

// Host returns the named node, or nil if it was not read.
func (c *Cluster) Host(name string) *Host {
	if i, found := c.indexByName[name]; found {
		return &c.Hosts[i]
	}
	return nil
}

// Pods yields each pod with its node.
func (c *Cluster) Pods(yield func(*corev1.Pod, *corev1.Node) bool) {
	for i := range c.Hosts {
		for _, pod := range c.Hosts[i].Pods {
			if !yield(pod, c.Hosts[i].Node) {
				return
			}
		}
	}
}
