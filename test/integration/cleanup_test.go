package main

import (
	"context"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// awaitNoPods waits until the selected pods are gone, so that they cannot disappear during a later test of the shared cluster.
func (c *cluster) awaitNoPods(t *testing.T, namespace string, selection metav1.ListOptions) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context()) // it has ended before a cleanup runs
	if err := wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, 2*time.Minute, true, func(ctx context.Context) (bool, error) {
		pods, err := c.admin.CoreV1().Pods(namespace).List(ctx, selection)
		return err == nil && len(pods.Items) == 0, nil
	}); err != nil {
		t.Errorf("pods are left behind: %v", err)
	}
}

// deleteNode deletes a node after its pods. Without their node, they would stay for about a minute, until the pod garbage collector runs.
func (c *cluster) deleteNode(t *testing.T, name string) {
	t.Helper()
	c.awaitNoPods(t, metav1.NamespaceAll, metav1.ListOptions{FieldSelector: "spec.nodeName=" + name})
	noError(t, c.admin.CoreV1().Nodes().Delete(context.WithoutCancel(t.Context()), name, metav1.DeleteOptions{}))
}

// deleteNodeAndPods is for a node whose pods no other cleanup deletes. The node goes first, so that no DaemonSet recreates them.
func (c *cluster) deleteNodeAndPods(t *testing.T, name string) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	core := c.admin.CoreV1()
	deleted := func(err error) {
		if !apierrors.IsNotFound(err) {
			noError(t, err)
		}
	}
	deleted(core.Nodes().Delete(ctx, name, metav1.DeleteOptions{}))
	pods, err := core.Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + name})
	noError(t, err)
	for _, pod := range pods.Items {
		deleted(core.Pods(pod.Namespace).Delete(ctx, pod.Name, *metav1.NewDeleteOptions(0)))
	}
}
