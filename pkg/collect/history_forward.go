package collect

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// withPortForward opens a port-forward to a running pod of the Service, calls read, and closes the port-forward.
func (c *Client) withPortForward(ctx context.Context, service history.Service, read func(history.Server) error) error {
	if !c.api.CanForward() || len(service.Selector) == 0 {
		return &proxyDeniedError{service.Namespace}
	}
	var backend *corev1.Pod
	err := eachPod(ctx, c, apiclient.PodsPath(service.Namespace), url.Values{"labelSelector": {labels.Set(service.Selector).String()}}, func(pod *corev1.Pod) error {
		if backend == nil && pod.Status.Phase == corev1.PodRunning {
			backend = pod
		}
		return nil
	})
	if err != nil {
		return err
	}
	if backend == nil {
		return errors.New("the Service has no running pod")
	}
	name := types.NamespacedName{Namespace: backend.Namespace, Name: backend.Name}
	port := targetPort(backend, service.Port)
	transport, closeForward := c.api.ForwardPort(name, port)
	defer closeForward()
	root := fmt.Sprintf("http://%s:%d%s", backend.Name, port, service.Path)
	err = read(history.Through(&http.Client{Transport: transport}, "pod "+name.String()+", by a port-forward", root, nil))
	if err != nil && strings.Contains(err.Error(), "cannot create resource \"pods/portforward\"") {
		return fmt.Errorf("needs get services/proxy or create pods/portforward in namespace %s", service.Namespace)
	}
	return err
}

// targetPort resolves a Service port to the pod's port number.
func targetPort(pod *corev1.Pod, port corev1.ServicePort) int {
	if port.TargetPort.Type == intstr.String {
		for _, container := range pod.Spec.Containers {
			for _, p := range container.Ports {
				if p.Name == port.TargetPort.StrVal {
					return int(p.ContainerPort)
				}
			}
		}
	}
	if n := port.TargetPort.IntValue(); n > 0 {
		return n
	}
	return int(port.Port)
}
