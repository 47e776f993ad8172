package admission

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// A pod that was refused is made where it would get in, unless something else makes it or the
// node is only supposed to be so.
func TestRefusedPodIsMadeWhereItGetsIn(t *testing.T) {
	refused := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "reject-topology")
	yes := true
	for name, c := range map[string]struct {
		edit func(*corev1.Pod)
		set  facts.Settings
		want string
	}{
		"refused": {want: `"nodeName":"smt2"`},
		"of a ReplicaSet": {edit: func(p *corev1.Pod) {
			p.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", Controller: &yes}}
		}},
		"one that runs":    {edit: func(p *corev1.Pod) { p.Status.Phase = corev1.PodRunning }},
		"another settings": {set: facts.Settings{{Field: "topologyManagerPolicy", Value: "none"}}},
	} {
		t.Run(name, func(t *testing.T) {
			b := refused(t)
			for _, list := range []corev1.ResourceList{b.Container("app").Resources.Requests, b.Container("app").Resources.Limits} {
				list[corev1.ResourceCPU] = bundletest.Amounts("cpu", "2")["cpu"]
			}
			if c.edit != nil {
				c.edit(b.Pod())
			}
			s := b.Open()
			template, err := PodTemplate(s, "shop", "reject-topology")
			if err != nil {
				t.Fatal(err)
			}
			r, err := answerWhatIf(s, template, []string{"smt2"}, WhatIfOptions{Set: c.set})
			if err != nil {
				t.Fatal(err)
			}
			if r.Answer.State != "would be admitted" {
				t.Fatalf("%+v", r.Answer)
			}
			switch fix := r.Answer.Fix; {
			case c.want == "" && fix != nil:
				t.Errorf("%+v", fix)
			case c.want != "" && (fix == nil || !strings.Contains(fix.Command, c.want)):
				t.Errorf("%+v", fix)
			}
		})
	}
}

// Where the API server alone was asked, its sums suffice to refuse a pod, and never to admit one.
func TestFitCheckNeedsNoManagers(t *testing.T) {
	for cpus, want := range map[string]string{"99": "would be refused", "1": "not known"} {
		b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "excl-a")(t)
		bundletest.OnlyAPI(b)
		r, err := answerWhatIf(b.Open(), newPod(cpuAndMemory(cpus, "64Mi")), []string{"smt2"}, WhatIfOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if r.Answer.State != want {
			t.Errorf("%s CPUs: %+v", cpus, r.Answer)
		}
	}
}
