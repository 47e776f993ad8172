//go:build unix

package e2e

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

const injectLabel = "sidecar.istio.io/inject"

// startInjector stands in for Istio's webhook until the test ends. It returns once the API server calls it.
func startInjector(t *testing.T) {
	t.Helper()
	server := httptest.NewTLSServer(http.HandlerFunc(inject))
	t.Cleanup(server.Close)
	labels := map[string]string{injectLabel: "true"}
	webhooks := live.client.AdmissionregistrationV1().MutatingWebhookConfigurations()
	config := &registrationv1.MutatingWebhookConfiguration{Name: "injector", Webhooks: []registrationv1.MutatingWebhook{{
		Name: "injector.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(registrationv1.SideEffectClassNone),
		ObjectSelector: &metav1.LabelSelector{MatchLabels: labels},
		ClientConfig:   registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})},
		Rules: []registrationv1.RuleWithOperations{{Operations: []registrationv1.OperationType{registrationv1.Create},
			APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods"}}},
	}}}
	if _, err := webhooks.Create(t.Context(), config, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := webhooks.Delete(context.WithoutCancel(t.Context()), config.Name, metav1.DeleteOptions{}); err != nil {
			t.Error(err)
		}
	})
	probe := &corev1.Pod{Name: "probe", Labels: labels, Spec: sleepingTemplate("app", "probe").Spec}
	await(t, "the injector", func(ctx context.Context) bool {
		pod, err := live.client.CoreV1().Pods(namespace).Create(ctx, probe, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err == nil && len(pod.Spec.InitContainers) > 0
	})
}

// inject adds istio-init, and istio-proxy as a native sidecar.
func inject(w http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	var pod corev1.Pod
	if json.NewDecoder(r.Body).Decode(&review) != nil || review.Request == nil || json.Unmarshal(review.Request.Object.Raw, &pod) != nil {
		http.Error(w, "not a review of a pod", http.StatusBadRequest)
		return
	}
	resources, err := proxyResources(pod.Annotations)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, "sidecar.istio.io/status", `{"initContainers":["istio-init","istio-proxy"]}`)
	patch, err := json.Marshal([]map[string]any{
		{"op": "add", "path": "/metadata/annotations", "value": pod.Annotations},
		{"op": "add", "path": "/spec/initContainers", "value": []corev1.Container{
			{Name: "istio-init", Image: nodepod.DefaultImage, Command: []string{"true"}, Resources: resources},
			{Name: "istio-proxy", Image: nodepod.DefaultImage, Command: []string{"sleep", "86400"}, Resources: resources,
				RestartPolicy: new(corev1.ContainerRestartPolicyAlways)},
		}},
	})
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true, Patch: patch, PatchType: new(admissionv1.PatchTypeJSONPatch)}
	review.Request = nil
	_ = json.NewEncoder(w).Encode(review) // the API server reports a broken response
}

// proxyResources returns Istio's default size. As in Istio, one annotation for a size removes all the defaults.
func proxyResources(annotations map[string]string) (corev1.ResourceRequirements, error) {
	annotated := corev1.ResourceRequirements{Requests: corev1.ResourceList{}, Limits: corev1.ResourceList{}}
	for name, word := range map[corev1.ResourceName]string{corev1.ResourceCPU: "CPU", corev1.ResourceMemory: "Memory"} {
		for suffix, amounts := range map[string]corev1.ResourceList{"": annotated.Requests, "Limit": annotated.Limits} {
			if value, isSet := annotations["sidecar.istio.io/proxy"+word+suffix]; isSet {
				amount, err := resource.ParseQuantity(value)
				if err != nil {
					return annotated, err
				}
				amounts[name] = amount
			}
		}
	}
	if len(annotated.Requests)+len(annotated.Limits) > 0 {
		return annotated, nil
	}
	return corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("128Mi")},
		Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("2"), corev1.ResourceMemory: resource.MustParse("1Gi")},
	}, nil
}
