// Package scaledowntest tests the rules of Karpenter, of the Cluster Autoscaler and of drains together,
// through [diagnose.Removal], on clusters that each test builds.
package scaledowntest
