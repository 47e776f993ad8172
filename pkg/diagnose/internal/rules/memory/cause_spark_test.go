package memory

import (
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The limit is 192Mi.
func TestSparkOverheadIsAbsolute(t *testing.T) {
	for _, c := range []struct{ role, command, variable, want string }{
		{"executor", "java -Xmx128m", "", "spark.executor.memoryOverhead=128m"},
		{"executor", "", "160m", "spark.executor.memoryOverhead=64m"},
		{"executor", "", "1g", "spark.executor.memoryOverhead to twice"},
		{"driver", "java -Xmx128m", "", "spark.driver.memoryOverhead=128m"},
		{"driver", "", "160m", "spark.driver.memoryOverhead to twice"},
	} {
		b := leakAfterKill(t)
		bundletest.InOrder(runs(bundletest.Process{Name: "java", Command: c.command, AnonMiB: 100}), env("SPARK_EXECUTOR_MEMORY", c.variable))(b)
		b.Pod().Labels = map[string]string{sparkRoleLabel: c.role}
		b.Pod().OwnerReferences = nil
		list := findings(b, false)
		i := slices.IndexFunc(list, func(f report.Finding) bool { return f.Code == report.ContainerMemoryLimitOOM })
		if i < 0 {
			t.Fatalf("%+v: no kill", c)
		}
		if fix := list[i].Remedies[0].Summary; !strings.Contains(fix, c.want) || changes(list[i]) != "" {
			t.Errorf("%+v: %s", c, fix)
		}
	}
}
