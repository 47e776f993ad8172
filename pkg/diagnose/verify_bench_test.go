package diagnose

import (
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// BenchmarkFixCheck reports the time that checking fixes adds to opening a bundle and running the rules on a pod.
// Each pod of the demo has another kind of fix.
func BenchmarkFixCheck(b *testing.B) {
	for _, name := range []string{"oom", "throttled", "reject-topology"} {
		b.Run(name, func(b *testing.B) {
			var explaining, checking time.Duration
			for b.Loop() {
				start := time.Now()
				s, err := demo.Open(demo.Default)
				if err != nil {
					b.Fatal(err)
				}
				pods, _ := s.Pods()
				pod, err := facts.FindPod(pods, "shop", name)
				if err != nil {
					b.Fatal(err)
				}
				podFacts := facts.NewPod(facts.NewNode(s, pod.Spec.NodeName, time.Time{}), pod)
				findings := podQuestion(podFacts, Options{}).Findings()
				explained := time.Now()
				checkPodFixes(podFacts, findings)
				finalizeFixes(s, findings)
				explaining += explained.Sub(start)
				checking += time.Since(explained)
			}
			b.ReportMetric(100*checking.Seconds()/explaining.Seconds(), "%added")
		})
	}
}
