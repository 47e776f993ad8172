package termination_test

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

func TestLogNamesWhatRanOut(t *testing.T) {
	const (
		javaHeap = `Exception in thread "main" java.lang.OutOfMemoryError: Java heap space`
		nodeHeap = "FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory"
		lastGC   = "[1:0x55d0]  912 ms: Mark-Compact (reduce) 47.1 (49.9) -> 46.5 (50.2) MB"
		doubled  = `{"limits":{"memory":"1Gi"},"requests":{"memory":"1Gi"}}}]`
		segment  = `ERROR:  could not resize shared memory segment "/PostgreSQL.38" to 134483968 bytes: No space left on device`
	)
	// Recordings of real programs: the first two have a limit of 512Mi, the third of 768Mi.
	java := bundletest.Recorded("memory/jvm-default-heap/bundle-a", "shop", "billing-6644d68d9-z4r42")
	node := bundletest.Recorded("memory/nodejs-heap-abort-as-pid-1/bundle-a", "shop", "render-6f9f98bbb7-pgnlw")
	postgres := bundletest.Recorded("memory/postgres-dev-shm/bundle", "shop", "reports-0")
	env := func(name, value string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.Container("app").Env = []corev1.EnvVar{{Name: name, Value: value}} }
	}
	command := func(words ...string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.Container("app").Command = words }
	}
	all := bundletest.InOrder
	for name, c := range map[string]struct {
		on     func(testing.TB) *bundletest.Bundle
		edit   func(*bundletest.Bundle)
		log    []string
		reason report.Reason
		// patch is the end of the command's patch, setting what the user has to set.
		patch, setting string
	}{
		"a default heap": {on: java, edit: command("java"), log: []string{javaHeap}, reason: "JVMHeapFull", patch: `"_JAVA_OPTIONS","value":"-Xmx304m"}],"name":"app"}]`},
		"a default heap, and no command line to confirm it": {on: java, log: []string{javaHeap}, reason: "JVMHeapFull", patch: doubled},
		"a default heap, and no cgroup to confirm it":       {on: java, edit: all(command("java"), bundletest.OnlyAPI), log: []string{javaHeap}, reason: "JVMHeapFull", patch: doubled},
		"a flag after the jar":                              {on: java, edit: all(command("java", "-jar", "a.jar", "-Xmx400m"), bundletest.OnlyAPI), log: []string{javaHeap}, reason: "JVMHeapFull", setting: "-Xmx304m"},
		"-Xms stays equal to -Xmx":                          {on: java, edit: env("_JAVA_OPTIONS", "-Xms128m -Xmx128m"), log: []string{javaHeap}, reason: "JVMHeapFull", patch: `"-Xms304m -Xmx304m"}],"name":"app"}]`},
		"Elasticsearch":                                     {on: java, edit: env("ES_JAVA_OPTS", "-Xmx128m"), log: []string{javaHeap}, reason: "JVMHeapFull", patch: `"ES_JAVA_OPTS","value":"-Xms256m -Xmx256m"}],"name":"app"}]`},
		"a heap above the old limit is set by the command": {on: java, edit: all(command("sh", "-c"), env("JAVA_TOOL_OPTIONS", "-Xmx304m ..."), bundletest.OnlyAPI), log: []string{javaHeap}, reason: "JVMHeapFull",
			patch: `"_JAVA_OPTIONS","value":"-Xmx608m"}],"name":"app","resources":{"limits":{"memory":"1Gi"},"requests":{"memory":"1Gi"}}}]`},
		"PHP": {on: java, log: []string{"PHP Fatal error:  Allowed memory size of 134217728 bytes exhausted"}, reason: "PHPMemoryLimit", setting: "-d memory_limit=256M"},
		"a heap that already fills the limit": {on: java, edit: env("_JAVA_OPTIONS", "-Xmx304m"), log: []string{javaHeap}, reason: "JVMHeapFull",
			patch: `"-Xmx608m"}],"name":"app","resources":{"limits":{"memory":"1Gi"},"requests":{"memory":"1Gi"}}}]`},
		"a default heap without a limit": {on: java, edit: func(b *bundletest.Bundle) { b.Container("app").Resources.Limits = nil }, log: []string{javaHeap}, reason: "JVMHeapFull"},
		"direct buffers": {on: java, edit: command("java"), log: []string{"java.lang.OutOfMemoryError: Cannot reserve 1048576 bytes of direct buffer memory (allocated: 33554432, limit: 33554432)"},
			reason: "JVMDirectMemoryFull", patch: `"-XX:MaxDirectMemorySize=128m"}],"name":"app"}]`},
		"an error long before the exit":                 {on: java, log: append([]string{"write: no space left on device"}, slices.Repeat([]string{"served"}, 50)...)},
		"a flag in the image":                           {on: node, log: []string{nodeHeap}, reason: "NodeJSHeapFull", setting: "--max-old-space-size=304"},
		"a flag in NODE_OPTIONS":                        {on: node, edit: env("NODE_OPTIONS", "--max-old-space-size=48"), log: []string{lastGC, nodeHeap}, reason: "NodeJSHeapFull", patch: `"--max-old-space-size=304"}],"name":"app"}]`},
		"a flag in NODE_OPTIONS that may be overridden": {on: node, edit: env("NODE_OPTIONS", "--max-old-space-size=48"), log: []string{nodeHeap}, reason: "NodeJSHeapFull", setting: "--max-old-space-size=304"},
		"NODE_OPTIONS with other options":               {on: node, edit: env("NODE_OPTIONS", "--max-old-space-size=48 ..."), log: []string{nodeHeap}, reason: "NodeJSHeapFull", setting: "--max-old-space-size=304"},
		"/dev/shm of a running server":                  {on: postgres, log: []string{segment}, reason: "SharedMemoryFull", patch: `{"medium":"Memory","sizeLimit":"400Mi"},"name":"dev-shm"}]`},
		"an old error of a running server":              {on: postgres, log: []string{"2026-12-20T00:00:00Z " + segment}},
		"a client that logs its server's error": {on: postgres, log: []string{segment},
			edit: func(b *bundletest.Bundle) { b.Processes("app", bundletest.Process{Name: "python3", AnonMiB: 20}) }},
	} {
		t.Run(name, func(t *testing.T) {
			b := c.on(t)
			if c.edit != nil {
				c.edit(b)
			}
			b.Log("app", b.Status("app").State.Waiting != nil, c.log...)
			var reason report.Reason
			var patch, setting string
			for _, f := range findings(b, false) {
				if f.Code == report.CrashedBySignal {
					t.Errorf("the signal is blamed too: %s", f.Summary)
				}
				if f.Code != report.ProgramLackedMemory {
					continue
				}
				reason = f.Reason
				fix := bundletest.FixOf(f)
				if len(fix.Edits) > 0 {
					patch = strings.TrimSuffix(string(fix.Edits[0].Patch), "}}}}")
				}
				for _, s := range fix.Settings {
					setting = strings.TrimSpace(setting + " " + s.Argument)
				}
			}
			if reason != c.reason || setting != c.setting || !strings.HasSuffix(patch, c.patch) || (c.patch == "" && patch != "") {
				t.Errorf("reason %q, patch %s, setting %q; want %+v", reason, patch, setting, c)
			}
		})
	}
}

// Each log signature of a failure, as the last line before an exit, gives a finding with its reason.
func TestEveryFailureInALogIsUsed(t *testing.T) {
	// These name no exhausted resource. At most they identify the runtime, or support another finding.
	others := []program.Reason{
		program.JVMStarted, program.JVMOptionsPickedUp, program.JVMOverridePickedUp, program.BuildpackSizedJVM, program.NodeJSLastGC, program.GoMaxProcs,
		program.WorkerBooted, program.WorkerTimeout, program.NginxWorkerStarted, program.RedisStarted, program.RedisSaveStarted, program.RedisSaveFinished,
		program.RedisCopyOnWrite, program.RedisDatasetLoaded, program.PostgresStarted, program.BusError,
	}
	exited := bundletest.Recorded("memory/jvm-default-heap/bundle-a", "shop", "billing-6644d68d9-z4r42")(t)
	for _, s := range program.Signatures {
		if slices.Contains(others, s.Reason) {
			continue
		}
		b := exited.Clone()
		b.Files[program.LogFile("shop", b.Pod().Name, "app", true)] = string(program.Log{Lines: 1, Matches: []program.Match{{Reason: s.Reason, Count: 1}}}.JSON())
		if !slices.ContainsFunc(findings(b, false), func(f report.Finding) bool { return f.Code == report.ProgramLackedMemory && f.Reason != "" }) {
			t.Errorf("%s changes nothing", s.Reason)
		}
	}
}
