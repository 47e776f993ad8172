package usage

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// selectorOf returns whether the matchers of a query select a pod.
func selectorOf(t *testing.T, q Query) func(namespace, pod string) bool {
	t.Helper()
	patterns := map[string]*regexp.Regexp{}
	for _, matcher := range q.matchers(prometheus.UsualLabels) {
		if label, quoted, isPattern := strings.Cut(matcher, "=~"); isPattern {
			pattern, err := strconv.Unquote(quoted)
			if err != nil {
				t.Fatal(err)
			}
			patterns[label] = regexp.MustCompile("^(?:" + pattern + ")$")
		}
	}
	return func(namespace, pod string) bool {
		return patterns["namespace"].MatchString(namespace) && patterns["pod"].MatchString(pod)
	}
}

func TestEachPodIsReadOnceByShortQueries(t *testing.T) {
	const (
		count     = 3000
		maxLength = 4000
	)
	words := strings.Fields("api billing cart db edge feed gateway search svc-auth svc-mail web worker")
	for name, subjectOf := range map[string]func(i int) (namespace, name string){
		"numbered workloads":  func(i int) (string, string) { return "shop", fmt.Sprintf("work%05d", i) },
		"varied names":        func(i int) (string, string) { return "shop", fmt.Sprint(words[i%len(words)], "-v", i) },
		"a namespace of each": func(i int) (string, string) { return fmt.Sprint("team-", i), "web" },
		"one large namespace": func(i int) (string, string) { return words[min(i, 3)], fmt.Sprint(words[i%len(words)], "-v", i) },
	} {
		t.Run(name, func(t *testing.T) {
			all := Targets{}
			for i := range count {
				namespace, name := subjectOf(i)
				all.Add(workload.Subject{Kind: "Deployment", Namespace: namespace, Name: name}, &corev1.PodSpec{}, "")
			}
			targets := all.Sorted()
			window := NewWindow(time.Now(), 14*24*time.Hour)
			queries := Queries(targets, window)
			if few := Queries(targets[:2], window); len(queries) != len(few) {
				t.Errorf("%d queries for %d workloads, and %d for two", len(queries), count, len(few))
			}
			var selectors []func(namespace, pod string) bool
			for _, q := range queries {
				if length := len(q.expression(Source{Kubelet: prometheus.UsualLabels, State: prometheus.UsualLabels})); length > maxLength {
					t.Errorf("a query has %d characters", length)
				}
				if q.measure == cpuPercentile {
					for _, part := range q.Split() {
						selectors = append(selectors, selectorOf(t, part))
					}
				}
			}
			for _, target := range targets {
				reads := 0
				for _, selects := range selectors {
					if selects(target.Namespace, target.Name+"-5d4f8b7c9-x2x2x") {
						reads++
					}
				}
				if reads != 1 {
					t.Fatalf("%d queries read the pods of %s/%s", reads, target.Namespace, target.Name)
				}
			}
		})
	}
}
