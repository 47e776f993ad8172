// Package supply answers whether a node can be had for a pod: from which of Karpenter's NodePools or Cluster Autoscaler's node groups,
// what keeps them from adding one, and what such a node looks like. [NewHostLike] is the one model of that node.
package supply
