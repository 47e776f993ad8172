package collect

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
)

const defaultSample = 5 * time.Second

// withDefaultSample returns the request as a command makes it without --sample.
func withDefaultSample(want Request) Request {
	want.NodePods.Sample = defaultSample
	want.NodePods.AsNeeded = true
	return want
}

func TestQuestionAndAccessDecideWhatIsRead(t *testing.T) {
	runs := []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	stopped := &corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{}}}}
	running := &corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: runs}}
	initializing := &corev1.Pod{Status: corev1.PodStatus{InitContainerStatuses: runs}}
	nodes := []string{"n1"}
	for name, test := range map[string]struct {
		request  Request
		pods     []*corev1.Pod
		scope    reader.Scope
		interval time.Duration
	}{
		"a running pod":           {web, []*corev1.Pod{running}, reader.Pods, defaultSample},
		"an init container":       {web, []*corev1.Pod{initializing}, reader.Pods, defaultSample},
		"a stopped pod":           {web, []*corev1.Pod{stopped}, reader.Pods, 0},
		"one of two pods runs":    {web, []*corev1.Pod{stopped, running}, reader.Pods, defaultSample},
		"a node":                  {Request{Nodes: nodes}, []*corev1.Pod{running}, reader.Whole, defaultSample},
		"a node's unlisted pods":  {Request{Nodes: nodes}, nil, reader.Whole, defaultSample},
		"the placement of a node": {Request{Nodes: nodes, Placement: true}, []*corev1.Pod{running}, reader.Node, 0},
		"the placement of a pod":  {Request{Pods: web.Pods, Placement: true}, []*corev1.Pod{running}, reader.Pods, 0},
		"a scan with debug pods":  {Request{Census: &Census{}, Access: AccessNode}, nil, reader.Whole, defaultSample},
		"a scan with exec":        {Request{Census: &Census{}, Access: AccessExec}, nil, reader.Whole, 0},
	} {
		t.Run(name, func(t *testing.T) {
			request := withDefaultSample(test.request)
			plan := newReadPlan(request)
			if interval := plan.intervalFor(test.pods); plan.scope != test.scope || interval != test.interval {
				t.Errorf("scope %s with an interval of %s, want %s and %s", plan.scope, interval, test.scope, test.interval)
			}
			for _, sample := range []time.Duration{0, time.Minute} {
				request.NodePods = NodePods{Sample: sample}
				request.Bundle = false
				plain := newReadPlan(request)
				request.Bundle = true
				saved := newReadPlan(request)
				if plain.intervalFor(test.pods) != sample || saved.intervalFor(test.pods) != sample {
					t.Errorf("--sample=%s is not followed: %+v, and for a bundle %+v", sample, plain, saved)
				}
				if saved.scope != reader.Whole || saved.withCounters != plain.withCounters {
					t.Errorf("a bundle has %+v, and the question needs %+v", saved, plain)
				}
			}
		})
	}
}
