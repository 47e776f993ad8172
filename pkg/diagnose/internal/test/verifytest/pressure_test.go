package verifytest

import (
	"fmt"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// addKubeletEvent adds a warning of node n1.
func (c *cluster) addKubeletEvent(at time.Duration, about object, reason, message string) {
	if c.events == nil {
		c.events = map[time.Duration]object{}
	}
	c.events[at] = object{"metadata": meta(fmt.Sprint("kubelet-", len(c.events)), at, workload.Kind{}, ""), "involvedObject": about, "type": "Warning",
		"reason": reason, "message": message, "source": object{"component": "kubelet", "host": "n1"}, "firstTimestamp": stamp(at), "lastTimestamp": stamp(at)}
}

// addEviction adds the event of a pod that is gone, which used 400Mi and requested 64Mi.
func (c *cluster) addEviction(at time.Duration) {
	name := "web-0"
	if c.is(workload.Deployment) {
		name = fmt.Sprintf("web-%s-%s", hash(0), suffix(99))
	}
	c.addKubeletEvent(at, object{"kind": "Pod", "namespace": "shop", "name": name, "uid": fmt.Sprint("evicted", at)}, "Evicted",
		"The node was low on resource: memory. Threshold quantity: 100Mi, available: 80Mi. Container app was using 400Mi, request is 64Mi, has larger consumption of memory. ")
}

// A calm node tests no fix of an eviction.
func TestFixedAfterAnEvictionNeedsPressureOrARequest(t *testing.T) {
	requests := func(mebibytes int, more ...func(*cluster)) func(*run, *template, *template) {
		return func(r *run, old, latest *template) {
			old.limit = latest.limit
			latest.request = mebibytes
			r.addEviction(-5 * time.Minute)
			for _, add := range more {
				add(r.cluster)
			}
		}
	}
	pressure := func(resource string) func(*cluster) {
		return func(c *cluster) {
			c.addKubeletEvent(2*time.Minute, object{"kind": "Node", "name": "n1", "uid": "n1"}, "EvictionThresholdMet", "Attempting to reclaim "+resource)
		}
	}
	evictedTwice := func(c *cluster) { c.addEviction(-8 * time.Minute) }
	for _, kind := range []workload.Kind{workload.Deployment, workload.StatefulSet} {
		for name, s := range map[string]situation{
			"the request covers the usage":    {edit: requests(500), want: "fixed NoFailure", title: "Fixed"},
			"it covers two evictions":         {edit: requests(500, evictedTwice), want: "fixed NoFailure", title: "Fixed"},
			"the request is too small":        {edit: requests(128), want: "too-early NoPressure", command: "verify "},
			"the request is lower":            {edit: requests(60), want: "too-early NoPressure", command: "verify "},
			"the pods outlast the pressure":   {edit: requests(128, pressure("memory")), want: "fixed NoFailure", title: "Fixed"},
			"the pressure is of another kind": {edit: requests(128, pressure("ephemeral-storage")), want: "too-early NoPressure"},
		} {
			s.kind = kind
			t.Run(kind.Kind+": "+name, s.check)
		}
	}
}
