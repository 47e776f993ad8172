package debugpods

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
)

// findViaPod returns the running pod that --via selects on a node, and its containers that mount the node's files.
func findViaPod(ctx context.Context, client *apiclient.Client, node string, via nodepod.Via) (*corev1.Pod, []nodepod.View, error) {
	path := "/api/v1/pods"
	if via.Namespace != "" {
		if err := apiclient.ValidatePathSegments(via.Namespace); err != nil {
			return nil, nil, err
		}
		path = apiclient.PodsPath(via.Namespace)
	}
	var found []*corev1.Pod
	err := eachPodOnNode(ctx, client, path, node, func(pod *corev1.Pod) {
		if via.Names(pod) && pod.Status.Phase == corev1.PodRunning {
			found = append(found, pod)
		}
	})
	switch {
	case apiclient.HasStatus(err, http.StatusForbidden):
		return nil, nil, &deniedError{[]nodepod.Right{{Verb: "list", Resource: "pods"}}, via.Namespace}
	case err != nil:
		return nil, nil, err
	case len(found) == 0:
		return nil, nil, fmt.Errorf("no pod of --via=%s runs on the node", via)
	case len(found) > 1 && found[0].Namespace != found[1].Namespace:
		return nil, nil, fmt.Errorf("--via=%s exists in namespaces %s and %s: specify one", via, found[0].Namespace, found[1].Namespace)
	}
	pod := found[len(found)-1] // a DaemonSet may have two during a rollout
	if err := apiclient.ValidatePathSegments(pod.Namespace, pod.Name); err != nil {
		return nil, nil, err
	}
	views := nodepod.Views(&pod.Spec)
	if len(views) == 0 {
		return nil, nil, fmt.Errorf("pod %s/%s, which --via=%s names, mounts neither the node's / nor its /proc and /sys", pod.Namespace, pod.Name, via)
	}
	return pod, views, nil
}

// withViaPod calls use with the pod that --via names on the node, trying each container until one has a shell.
func (m *Manager) withViaPod(ctx context.Context, node string, use func(place) error) error {
	pod, views, err := findViaPod(ctx, m.client, node, m.Via)
	if err != nil {
		return err
	}
	if err := CheckExec(ctx, m.client, pod.Namespace); err != nil {
		return err
	}
	found, _ := fetchNodeCapacity(ctx, m.client, node) // on failure, the default kubelet directory is assumed
	for _, view := range views {
		err = use(place{namespace: pod.Namespace, pod: pod.Name, container: view.Container, root: view.Root, kubelet: nodepod.Kubelet{Dir: found.kubelet, Devices: found.devices}})
		if !errors.Is(err, apiclient.ErrNoShell) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("pod %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	return nil
}

// readerOptions returns o with the paths at which this container sees the node's root and the kubelet's directory.
func (at place) readerOptions(o reader.Options) reader.Options {
	if at.of != "" { // a debug pod, rather than a pod that --via names
		return nodepod.Reader(string(at.of), at.kubelet, o)
	}
	o.Root = at.root
	o.KubeletDir = at.kubelet.Dir
	o.Devices = at.kubelet.Devices
	return o
}

// ListViaCandidates returns, as --via values, the DaemonSets whose pods mount their node's files.
func ListViaCandidates(ctx context.Context, client *apiclient.Client) []string {
	var names []string
	_ = client.Each(ctx, "/apis/apps/v1/daemonsets", nil, apiclient.WholeObjects, func(l apiclient.ListItem) error {
		var set appsv1.DaemonSet
		if l.Decode(&set) == nil && len(nodepod.Views(&set.Spec.Template.Spec)) > 0 {
			names = append(names, nodepod.Via{DaemonSet: true, Namespace: set.Namespace, Name: set.Name}.String())
		}
		return nil
	})
	return names
}
