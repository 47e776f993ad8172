package collect_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Explain a pod in the cluster of the current kubeconfig context, with read-only requests.
func ExampleCollect() {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, nil).ClientConfig()
	if err != nil {
		log.Fatal(err)
	}
	result, err := explainPod(context.Background(), config, types.NamespacedName{Namespace: "shop", Name: "web-0"})
	if err != nil {
		log.Fatal(err)
	}
	for _, finding := range result.Findings {
		fmt.Println(finding.Code, finding.Confidence)
	}
}

func explainPod(ctx context.Context, config *rest.Config, pod types.NamespacedName) (report.Report, error) {
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return report.Report{}, err
	}
	transport, err := rest.TransportFor(config)
	if err != nil {
		return report.Report{}, err
	}
	client := collect.NewClient(&http.Client{
		Transport: transport,
		// A node could otherwise redirect a request, with its credentials.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, server)

	request := collect.Request{Pods: []types.NamespacedName{pod}, Access: collect.AccessAPI, Now: time.Now()}
	snapshot, podErrors, err := collect.Collect(ctx, client, request)
	// Only the pod itself must be readable. Other missing data becomes the report's Gaps.
	if err := errors.Join(err, podErrors[pod.String()]); err != nil {
		return report.Report{}, err
	}
	return diagnose.Pod(snapshot, pod.Namespace, pod.Name, diagnose.Options{})
}
