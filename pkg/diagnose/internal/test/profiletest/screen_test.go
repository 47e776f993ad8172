package profiletest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

type scene = func(testing.TB) *bundletest.Bundle

// restarted was OOM-killed at 192Mi, and runs again.
var restarted = bundletest.Recorded("memory/python-leak/bundle-b", "shop", "feed-5bb49657d6-lpcqr")

// explain returns the answer, and the default screen as one line.
func explain(t *testing.T, b *bundletest.Bundle) (*report.Answer, string) {
	t.Helper()
	r, err := diagnose.Pod(b.Open(), b.Pod().Namespace, b.Pod().Name, diagnose.Options{})
	var screen strings.Builder
	if err == nil {
		err = render.Answer(&screen, []report.Report{r}, render.Style{Width: 80})
	}
	if err != nil {
		t.Fatal(err)
	}
	if rows := strings.Count(screen.String(), "\n"); rows > 24 {
		t.Errorf("%d rows:\n%s", rows, &screen)
	}
	return r.Answer, strings.Join(strings.Fields(screen.String()), " ")
}

// processesOf are those of a row's program as the kernel shows them, with so many MiB in all. A row without one is known by its image.
func processesOf(b *bundletest.Bundle, r program.Runtime, s program.Sizer, mib int) []bundletest.Process {
	p := bundletest.Process{Name: "server", Go: r.Base() == program.Go}
	if base := program.Lookup(r.Base()); len(base.Programs) > 0 {
		p.Name = base.Programs[0]
	}
	switch {
	case len(r.Programs) > 0 && r.Base() == program.JVM:
		p.Command = "java " + r.Programs[0]
	case len(r.Programs) > 0 && r.Base() == "Erlang VM":
		p.Command = "beam.smp -s " + r.Programs[0]
	case len(r.Programs) > 0:
		p.Name = r.Programs[0][:min(len(r.Programs[0]), 15)]
	case len(r.Images) > 0 && r.RunsOn != "":
		b.Container("app").Image = "registry.example/" + r.Images[0]
	case r.Logged != "":
		b.Log("app", false, program.Match{Reason: r.Logged}.Signature().Text)
	}
	if len(s.Images) > 0 {
		b.Container("app").Image = s.Images[0]
		b.Container("app").Command = nil
	}
	count := 1
	if s.Role == program.Workers {
		count = 6
	}
	p.AnonMiB = mib / count
	return slices.Repeat([]bundletest.Process{p}, count)
}

// killed is a program that filled its limit, and holds less since its restart.
func killed(t *testing.T, r program.Runtime, s program.Sizer) *bundletest.Bundle {
	b := restarted(t)
	list := processesOf(b, r, s, 186)
	file := "nodes/" + b.Node + "/kernel.log"
	var log strings.Builder
	for line := range strings.Lines(b.Files[file]) {
		task, isTask := strings.CutSuffix(line, " python3\n")
		if !isTask {
			log.WriteString(strings.ReplaceAll(line, "python3", list[0].Name))
			continue
		}
		for i, p := range list {
			pages := p.AnonMiB << 8
			fmt.Fprintf(&log, "%s[%7d]     0 %5d %8d %8d %8d        0         0   94208        0           900 %s\n", task[:strings.LastIndex(task, "[")], 9000+i, 9000+i, 8*pages, pages, pages, p.Name)
		}
	}
	b.Files[file] = log.String()
	b.Processes("app", list...)
	for _, who := range []string{"app", bundletest.PodGroup} {
		b.Set(who, "memory.stat", map[string]int64{"anon": 100 << 20})
	}
	return b
}

// throttled is a program that keeps 4 threads runnable under a limit of 1 CPU.
func throttled(t *testing.T, r program.Runtime, s program.Sizer) *bundletest.Bundle {
	b := bundletest.ThrottledPod(t)
	list := processesOf(b, r, s, 12)
	for i := range list {
		list[i].Threads = slices.Repeat([][2]time.Duration{{7 * time.Second, 23 * time.Second}}, max(1, 4/len(list)))
	}
	b.Processes("app", list...)
	b.Put("app", "pids.current", fmt.Sprint(len(list)*len(list[0].Threads)))
	b.Container("app").Resources.Limits[corev1.ResourceCPU] = resource.MustParse("1")
	for _, who := range []string{"app", bundletest.PodGroup} {
		b.Put(who, "cpu.max", "100000 100000")
		b.CPU(who, bundletest.CPUCounts{}, bundletest.Counts(300, 0, 0, 30e6))
	}
	b.CPU("app", bundletest.CPUCounts{}, bundletest.Counts(300, 300, 90e6, 30e6))
	b.SetLocalThrottling("app", 90e6)
	return b
}

// namesSettings checks the screens of a row's program, if a setting sizes its memory or its threads.
func namesSettings(t *testing.T, r program.Runtime) {
	base := program.Lookup(r.Base())
	for _, c := range []struct {
		own, inherited program.Sizer
		fail           func(*testing.T, program.Runtime, program.Sizer) *bundletest.Bundle
		code           report.Code
	}{{r.Memory, base.Memory, killed, report.ContainerMemoryLimitOOM}, {r.CPU, base.CPU, throttled, report.CPUQuotaThrottled}} {
		s := c.own
		if s.Name == "" {
			s = c.inherited
		}
		if belowMinimum := s.Role != program.HeapMax && s.Minimum > 96<<20; s.Name == "" || belowMinimum {
			continue
		}
		if s.Role == program.SharedBuffers { // the memory here is anonymous, so it is not the shared pool's
			s.Setting, _ = r.Setting(program.WorkMemory)
		}
		answer, screen := explain(t, c.fail(t, r, s))
		if r.Name == "Neo4j" && answer.Fix != nil { // a warning and the unread command line leave no row for the alternative
			screen += strings.Join(answer.Fix.Instead, " ")
		}
		if answer.Code != c.code || !names(screen, s) {
			t.Errorf("want %s with %s: %s", c.code, s.Name, screen)
		}
		if answer.Fix != nil && strings.Contains(answer.Fix.Command, s.Name) && !s.Verified.Confirmed() {
			t.Errorf("%s is unchecked, but it is in the command %s", s.Name, answer.Fix.Command)
		}
	}
	s := r.AtStart
	if s.Name == "" {
		s = base.AtStart
	}
	if s.Follows != program.OpenFiles || (s.Until != "" && r.RunsOn != "") {
		return
	}
	b := killed(t, r, s)
	b.LastExit("app").StartedAt = metav1.NewTime(b.LastExit("app").FinishedAt.Add(-2 * time.Second))
	if s.Until != "" {
		b.Container("app").Image = strings.TrimPrefix(r.Images[0], "*") + ":0"
	}
	answer, screen := explain(t, b)
	givesValue := len(answer.Fix.Settings) == 1 || strings.Contains(answer.Fix.Command, s.Name+"=")
	if !names(screen, s) || givesValue != s.Verified.Confirmed() {
		t.Errorf("want %s after a kill at once: %s", s.Name, screen)
	}
}

func names(screen string, s program.Sizer) bool {
	return strings.Contains(screen, cmp.Or(s.Label, s.Name)) || strings.Contains(screen, s.FileKey())
}

func TestEveryRowNamesItsSettings(t *testing.T) {
	rows := program.Runtimes()[1:]
	if len(rows) < 55 {
		t.Errorf("only %d rows", len(rows))
	}
	for _, r := range rows {
		if r.Name != program.OpenMP { // a library, which no process is named after
			t.Run(string(r.Name), func(t *testing.T) { namesSettings(t, r) })
		}
	}
}

func TestAProgramIsOneRow(t *testing.T) {
	t.Cleanup(program.Extend(`
- name: Quince
  verified: Checked
  programs: [quince-storage-engine]
  bounded: true
  file: {name: quince.toml, syntax: NAME = VALUE}
  memory: {name: --arena-size, role: CacheMax, atCap: Evicts, unit: 1, suffix: M, follows: Fixed, default: 1G, share: 25}
  cpu: {name: --reactors, role: Threads, follows: NodeCPUs}
`))
	r := program.Lookup("Quince")
	namesSettings(t, r)
	answer, screen := explain(t, killed(t, r, r.Memory))
	if fix := answer.Fix; len(fix.Settings) != 1 || !strings.Contains(screen, "'arena-size = 48M' in quince.toml") {
		t.Errorf("a quarter of 192Mi is not advised: %+v", fix)
	}
	if _, kept := program.ReduceFor("", "/bin/quince-storage-engine", "--arena-size", "2G", "--key", "1"); fmt.Sprint(kept) != "[quince-storage-engine --arena-size=2G]" {
		t.Errorf("collected: %q", kept)
	}
}

// with is a scene after some edits.
func with(on scene, edits ...func(*bundletest.Bundle)) scene {
	return func(t testing.TB) *bundletest.Bundle {
		b := on(t)
		bundletest.InOrder(edits...)(b)
		return b
	}
}

// A signature that changes no answer should not be collected. Each case has a line of the log, and what only that line puts on the screen.
func TestEverySignatureChangesAnAnswer(t *testing.T) {
	anonymous := func(b *bundletest.Bundle) { b.Container("app").Image = "registry.example/app:1" }
	crashed := with(bundletest.Recorded("memory/jvm-default-heap/bundle-a", "shop", "billing-6644d68d9-z4r42"), anonymous)
	// With the view role, the log is all that shows the program.
	oom := with(bundletest.OOMPod, anonymous, bundletest.OnlyAPI)
	running := with(bundletest.CachePod, anonymous, bundletest.OnlyAPI)
	java := with(restarted, func(b *bundletest.Bundle) {
		b.Processes("app", bundletest.Process{Name: "java", Command: "java", AnonMiB: 100})
	})
	golang := func(testing.TB) *bundletest.Bundle { return throttled(t, program.Lookup(program.Go), program.Sizer{}) }
	hugePages := with(bundletest.ThrottledPod, func(b *bundletest.Bundle) {
		b.Put(bundletest.PodGroup, "hugetlb.2MB.max", "0")
		b.Put(bundletest.PodGroup, "hugetlb.2MB.events", "max 10")
		b.Status("app").LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: 1, Reason: "Error", FinishedAt: metav1.NewTime(bundletest.Captured)}
	})
	const (
		saving     = "1:M * Background saving started by pid 21"
		lostWorker = "[1] [ERROR] Worker (pid:23) was sent SIGKILL! Perhaps out of memory?"
		nodeHeap   = "FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory"
		child      = "a child process was killed"
	)
	cases := map[program.Reason]struct {
		on scene
		// before is a line that precedes it. current is set for the log of the running container.
		before, line string
		current      bool
		// want is on the screen only with the line, and gone only without it.
		want, gone string
	}{
		program.GPUOutOfMemory:         {on: crashed, line: "RuntimeError: CUDA out of memory.", want: "GPU"},
		program.ThreadLimit:            {on: crashed, line: "RuntimeError: can't start new thread", want: "podPidsLimit"},
		program.JVMMetaspaceFull:       {on: crashed, line: "java.lang.OutOfMemoryError: Metaspace", want: "MaxMetaspaceSize"},
		program.JVMDirectMemoryFull:    {on: crashed, line: "java.lang.OutOfMemoryError: Direct buffer memory", want: "MaxDirectMemorySize"},
		program.JVMArrayTooLarge:       {on: crashed, line: "java.lang.OutOfMemoryError: Requested array size exceeds VM limit", want: "No memory setting"},
		program.JVMHeapFull:            {on: crashed, line: "java.lang.OutOfMemoryError: Java heap space", want: "-Xmx"},
		program.JVMHeapSettingsInvalid: {on: crashed, line: "Initial heap size set to a larger value than the maximum heap size", want: "-Xms"},
		program.JVMCannotReserveMemory: {on: crashed, line: "Could not reserve enough space for 4194304KB object heap", want: "-Xms"},
		program.JVMStarted:             {on: oom, line: "Started Shop in 41.2 seconds (process running for 47.9)", want: "-Xmx"},
		program.JVMOptionsPickedUp:     {on: java, current: true, line: "Picked up JAVA_TOOL_OPTIONS: -Xmx512m", want: "-Xmx512m"},
		program.JVMOverridePickedUp:    {on: java, current: true, line: "Picked up _JAVA_OPTIONS: -Xmx512m", want: "-Xmx512m"},
		program.BuildpackSizedJVM:      {on: java, current: true, before: "Picked up JAVA_TOOL_OPTIONS: -Xmx512m", line: "Calculated JVM Memory Configuration: -Xmx512M", want: "computed at startup"},
		program.NodeJSHeapFull:         {on: crashed, line: nodeHeap, want: "--max-old-space-size"},
		program.NodeJSLastGC:           {on: crashed, before: nodeHeap, line: "[1:0x55d0]  912 ms: Mark-Compact (reduce) 47.1 (49.9) -> 46.5 (50.2) MB", want: "46Mi"},
		program.GoOutOfMemory:          {on: crashed, line: "fatal error: runtime: out of memory", want: "allocation"},
		program.GoMemLimitMalformed:    {on: crashed, line: "fatal error: malformed GOMEMLIMIT; see `go doc runtime/debug.SetMemoryLimit`", want: "400MiB"},
		program.GoMaxProcs:             {on: golang, current: true, line: "maxprocs: Updating GOMAXPROCS=3: determined from CPU quota", want: "GOMAXPROCS=3"},
		program.DotNetHeapFull:         {on: crashed, line: "Unhandled exception. System.OutOfMemoryException: Exception of type", want: "heap"},
		program.DotNetOutOfMemory:      {on: crashed, line: "Out of memory.", want: ".NET"},
		program.PHPMemoryLimit:         {on: crashed, line: "PHP Fatal error:  Allowed memory size of 134217728 bytes exhausted", want: "memory_limit = 256M"},
		program.WorkerBooted:           {on: oom, line: "[7] [INFO] Booting worker with pid: 7", want: "--workers"},
		program.WorkerKilled:           {on: running, current: true, line: lostWorker, want: child},
		program.WorkerTimeout:          {on: running, current: true, before: lostWorker, line: "[1] [CRITICAL] WORKER TIMEOUT (pid:23)", gone: child},
		program.NginxWorkerStarted:     {on: oom, line: "[notice] 1#1: start worker process 29", want: "worker_processes"},
		program.OvercommitDenied:       {on: crashed, line: "# Can't save in background: fork: Cannot allocate memory", want: "vm.overcommit_memory"},
		program.RedisStarted:           {on: oom, line: "1:C * oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo", want: "maxmemory"},
		program.RedisSaveStarted:       {on: oom, line: saving, want: "snapshot"},
		program.RedisSaveKilled:        {on: oom, line: "1:M # Background saving terminated by signal 9", want: "snapshot"},
		program.RedisSaveFinished:      {on: oom, before: saving, line: "1:M * Background saving terminated with success", gone: "forked"},
		program.RedisCopyOnWrite:       {on: oom, before: saving, line: "21:C * Fork CoW for RDB: current 80 MB, peak 112 MB, average 40 MB", want: "304Mi"},
		program.RedisDatasetLoaded:     {on: oom, line: "1:M * RDB memory usage when created 640.00 Mb", want: "800Mi"},
		program.RedisMaxMemory:         {on: crashed, line: "OOM command not allowed when used memory > 'maxmemory'.", want: "eviction policy"},
		program.PostgresStarted:        {on: oom, line: "[1] LOG:  starting PostgreSQL 17.6 on x86_64", want: "shared_buffers"},
		program.PostgresBackendKilled:  {on: running, current: true, line: "[1] LOG:  server process (PID 88) was terminated by signal 9: Killed", want: child},
		program.SharedMemoryFull:       {on: crashed, line: "dd: error writing '/dev/shm/a': No space left on device", want: "emptyDir"},
		program.SharedMemoryDenied:     {on: crashed, line: "FATAL:  could not map anonymous shared memory: Cannot allocate memory", want: "huge_pages"},
		program.BusError:               {on: hugePages, line: "Bus error (core dumped)", want: "hugepages-2Mi"},
		program.NoSpaceLeft:            {on: crashed, line: "write /data/wal: no space left on device", want: "df -h"},
		program.ChildKilled:            {on: crashed, line: "/entrypoint.sh: line 12:    17 Killed                  python train.py", want: child},
		program.OutOfMemory:            {on: crashed, line: "1767: Client meter disconnected due to out of memory.", want: "memory cap"},
		program.AllocationFailed:       {on: crashed, line: "MemoryError", want: "ulimit -v"},
	}
	for _, s := range program.Signatures {
		t.Run(string(s.Reason), func(t *testing.T) {
			c, ok := cases[s.Reason]
			if _, matches := program.ScanLog([]byte(c.line)).Find(s.Reason); !ok || !matches {
				t.Fatal("no case shows a rule that uses this signature")
			}
			screen := func(line string) string {
				b := c.on(t)
				b.Log("app", !c.current, c.before, line)
				_, text := explain(t, b)
				return text
			}
			has := screen(c.line)
			lacks := screen("ready")
			if c.want == "" {
				has, lacks = lacks, has
			}
			if text := cmp.Or(c.want, c.gone); !strings.Contains(has, text) || strings.Contains(lacks, text) {
				t.Errorf("%q must be in the first screen only:\n%s\n%s", text, has, lacks)
			}
		})
	}
}

// The default heap of an application decides the fix while its command line cannot be read.
func TestDefaultHeapOfAnApplication(t *testing.T) {
	for image, want := range map[string]string{"apache/kafka:4.0.0": "--limits=memory=1712Mi", "cassandra:4.1": "MAX_HEAP_SIZE=96m"} {
		b := killed(t, program.Lookup(program.JVM), program.Sizer{})
		b.Processes("app", bundletest.Process{Name: "java", AnonMiB: 100})
		b.Container("app").Image = image
		answer, screen := explain(t, b)
		if raises := answer.Fix.Command != ""; !strings.Contains(screen, want) || raises != strings.HasPrefix(want, "--limits") {
			t.Errorf("%s: %s", image, screen)
		}
	}
}
