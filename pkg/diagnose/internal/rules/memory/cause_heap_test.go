package memory

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func oomKill(t *testing.T, edits ...edit) report.Finding {
	t.Helper()
	b := leakAfterKill(t)
	bundletest.InOrder(edits...)(b)
	list := findings(b, false)
	i := slices.IndexFunc(list, func(f report.Finding) bool { return f.Code == report.ContainerMemoryLimitOOM })
	if i < 0 {
		t.Fatal("no OOM kill")
	}
	return list[i]
}

func javaWith(command string) edit {
	return runs(bundletest.Process{Name: "java", Command: command, AnonMiB: 100})
}

// However a heap was chosen and however long the run was, the first fix keeps its size and adds room, whether or not the command line
// can be read. The limit is 192Mi.
func TestFirstFixKeepsAChosenHeap(t *testing.T) {
	const limit = 192
	heaps := map[string]int64{}
	for _, size := range []int64{130, limit, 2 * limit, 5 * limit} {
		heaps[fmt.Sprintf("-Xmx%dm", size)] = size
		heaps[fmt.Sprintf("-Xms%[1]dm -Xmx%[1]dm", size)] = size
	}
	for _, percent := range []int64{70, 100} {
		heaps[fmt.Sprintf("-XX:InitialRAMPercentage=%[1]d -XX:MinRAMPercentage=%[1]d -XX:MaxRAMPercentage=%[1]d", percent)] = limit * percent / 100
	}
	newLimit := regexp.MustCompile(`\d+[MG]i`)
	newPercent := regexp.MustCompile(`MaxRAMPercentage=(\d+)`)
	for options, heap := range heaps {
		for _, life := range []time.Duration{20 * time.Second, time.Hour} {
			f := oomKill(t, javaWith("java"), env("JAVA_TOOL_OPTIONS", options), lived(life))
			fix := changes(f)
			if unread := changes(oomKill(t, javaWith(""), env("JAVA_TOOL_OPTIONS", options), lived(life))); unread != fix {
				t.Errorf("%s, %s: sets %q, but %q without the command line", options, life, fix, unread)
			}
			q, err := resource.ParseQuantity(newLimit.FindString(fix))
			raised := q.Value() / mi
			after := heap
			if m := newPercent.FindStringSubmatch(fix); m != nil {
				percent, _ := strconv.ParseInt(m[1], 10, 64)
				after = raised * percent / 100
			}
			holdsHeap := raised >= after+60
			if keeps := !strings.Contains(fix, "-Xm") && after >= heap; err != nil || !keeps || !holdsHeap {
				t.Errorf("%s, %s: sets %q", options, life, fix)
			}
			if capped := f.Remedies[len(f.Remedies)-1]; !capped.Alternative || !strings.Contains(capped.Summary, "-Xmx112m") {
				t.Errorf("%s, %s: the alternative is %q", options, life, capped.Summary)
			}
		}
	}
}

func TestAHeapFarAboveTheNewLimitIsLoweredWithIt(t *testing.T) {
	const want = "JAVA_TOOL_OPTIONS, -Xmx456m, 768Mi, 192Mi"
	if got := changes(oomKill(t, javaWith("java"), env("JAVA_TOOL_OPTIONS", "-Xmx32g"))); got != want {
		t.Errorf("sets %q, want %q", got, want)
	}
}

func TestRunDecidesOnlyBetweenTwoFixes(t *testing.T) {
	if !oomKill(t, javaWith("")).RunDecides {
		t.Error("the unread heap may be a size or a percentage, so a run decides")
	}
	if oomKill(t, javaWith(""), env("JAVA_TOOL_OPTIONS", "-Xmx192m")).RunDecides {
		t.Error("the heap is in the pod spec, so the fix is known")
	}
}

func TestRaiseWarnsOfADefaultHeapThatStays(t *testing.T) {
	node := runs(bundletest.Process{Name: "node", Command: "node", AnonMiB: 100})
	large := func(b *bundletest.Bundle) {
		b.Container("app").Resources.Limits = bundletest.Amounts("memory", "4Gi")
		b.Put("app", "memory.max", fmt.Sprint(4096*mi))
		inKernelLog(`196608kB`, "4194304kB")(b)
		b.Nodes[0].Status.Allocatable = bundletest.Amounts("cpu", "2", "memory", "64Gi", "pods", "110")
	}
	for name, c := range map[string]struct {
		edits   []edit
		setting string
	}{
		"Node.js below its largest default": {[]edit{node}, ""},
		"Node.js above it":                  {[]edit{node, large}, "--max-old-space-size=6144"},
		"Node.js with a heap option":        {[]edit{node, large, env("NODE_OPTIONS", "--max-old-space-size=4000")}, ""},
		"a JVM's quarter of the limit":      {[]edit{javaWith("java"), large}, ""},
		"the fixed default of Kafka":        {[]edit{javaWith(""), large, image("apache/kafka:4.0.0")}, "-Xmx6144m"},
	} {
		warnings := oomKill(t, append(c.edits, holdsMiB(100, 100))...).Remedies[0].Cautions.String()
		if warns := strings.Contains(warnings, "default heap"); warns != (c.setting != "") || !strings.Contains(warnings, c.setting) {
			t.Errorf("%s: %q, want %q", name, warnings, c.setting)
		}
	}
}
