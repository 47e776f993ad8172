package prometheus

import (
	"strings"
	"testing"
)

// labelsOf parses a metric's name and pairs such as pod=web-0, for namespace shop.
func labelsOf(text string) map[string]string {
	words := strings.Fields(text)
	labels := map[string]string{"__name__": map[string]string{"kubelet": WorkingSet, "state": PodInfo}[words[0]], "namespace": "shop"}
	for _, pair := range words[1:] {
		name, value, _ := strings.Cut(pair, "=")
		labels[name] = value
	}
	return labels
}

func TestIdentify(t *testing.T) {
	pods := []PresentPod{
		{Namespace: "shop", Name: "db-0", UID: "u1", Node: "n1", Workload: "db"},
		{Namespace: "shop", Name: "web-5d4f-bbbbb", UID: "u2", Node: "n1", Workload: "web", HasUniqueName: true},
	}
	const notOurs = "not ours"
	for _, c := range []struct {
		name, series string
		isLasting    bool
		want         string
	}{
		{name: "one cluster", series: "state pod=db-0 uid=u1 env=prod; kubelet pod=db-0 env=prod"},
		{name: "another UID", series: "state pod=db-0 uid=x node=n1; kubelet pod=db-0", want: notOurs},
		{name: "another node", series: "kubelet pod=db-0 node=n2", want: notOurs},
		{name: "other pods", series: "kubelet pod=web-7c9f-ccccc", want: notOurs},
		{name: "a namesake by UID", series: "state pod=db-0 uid=u1 env=prod; state pod=db-0 uid=x env=test", want: `env=~"|prod"`},
		{name: "a namesake by node", series: "kubelet pod=db-0 node=n1 site=a; kubelet pod=db-0 node=n2 site=b", want: `site=~"|a"`},
		{name: "a replica elsewhere", series: "kubelet pod=web-5d4f-bbbbb c=x site=a; kubelet pod=web-7c9f-ccccc c=x site=b", want: `site=~"|a"`},
		{name: "a bare name beside a unique one", series: "kubelet pod=web-5d4f-bbbbb site=a; kubelet pod=db-0 site=a; kubelet pod=db-0 site=b", want: `site=~"|a"`},
		{name: "only the other has the label", series: "state pod=db-0 uid=u1; state pod=db-0 uid=x env=test", want: `env=~""`},
		{name: "only ours has the label", series: "state pod=db-0 uid=u1 env=prod; state pod=db-0 uid=x", want: `env=~"prod"`},
		{name: "the job of each exporter", series: "state pod=db-0 uid=u1 job=a; kubelet pod=db-0 node=n1 job=b; kubelet pod=db-0 node=n2 job=c", want: `job=~"|a|b"`},
		{name: "two replicas of Prometheus", series: "state pod=db-0 uid=u1 replica=a; state pod=db-0 uid=u1 replica=b; state pod=db-1 uid=x replica=b"},
		{name: "the labels of a node", series: "kubelet pod=web-5d4f-bbbbb kubernetes_io_arch=arm64; kubelet pod=web-5d4f-ccccc kubernetes_io_arch=amd64"},
		{name: "a replica that has just gone", series: "state pod=db-0 uid=u1; state pod=db-1 uid=x; kubelet pod=db-0 node=n1 zone=a; kubelet pod=db-1 node=n2 zone=b"},
		{name: "an exporter's label that changed", series: "state pod=db-0 uid=u1 release=2; state pod=db-0 uid=x release=1", isLasting: true},
		{name: "an earlier cluster", series: "state pod=db-0 uid=u1 env=green; kubelet pod=db-0 node=n1 env=green; kubelet pod=job-x env=blue", isLasting: true, want: `env=~"|green"`},
		{name: "a label that was added", series: "state pod=db-0 uid=u1 env=prod; kubelet pod=db-0 node=n1 env=prod; state pod=db-0 uid=x", isLasting: true},
	} {
		var series []map[string]string
		for text := range strings.SplitSeq(c.series, ";") {
			series = append(series, labelsOf(text))
		}
		identity := Identify(series, pods, !c.isLasting)
		got := strings.Join(identity.Match, ",")
		if !identity.HasOurs {
			got = notOurs
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
