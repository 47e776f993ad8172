package memory

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

type edit = func(*bundletest.Bundle)

// Recordings of real programs, which have no command lines.
var (
	jvmInBackOff   = bundletest.Recorded("memory/jvm-xmx-in-entrypoint/bundle", "shop", "orders-5f96b984fc-b69rx")                          // 192Mi
	leakBeforeKill = bundletest.Recorded("memory/python-leak/bundle-a", "shop", "feed-67b5cb76ff-4qw2f")                                    // 96Mi
	leakAfterKill  = bundletest.Recorded("memory/python-leak/bundle-b", "shop", "feed-5bb49657d6-lpcqr")                                    // 192Mi
	gunicorn       = bundletest.Recorded("memory/gunicorn-workers-by-node-cpus/bundle", "shop", "portal-bff48db55-j8jhv")                   // 128Mi
	redis          = bundletest.Recorded("memory/redis-without-maxmemory/bundle", "shop", "carts-0")                                        // 128Mi
	postgres       = bundletest.Recorded("memory/postgres-shared-buffers/bundle", "shop", "ledger-0")                                       // 128Mi
	largeStart     = bundletest.Recorded("memory/startup-needs-five-times-the-limit/bundle-a", "shop", "ranker-b6dd99d65-dfwl7")            // 64Mi
	fullJVM        = bundletest.Recorded("memory/healthy-pretouched-jvm/bundle-b", "shop", "catalog-6988b759cc-wfkj8")                      // 364Mi
	phpWorkers     = bundletest.Recorded("memory/php-fpm-max-children/bundle", "shop", "storefront-66cdf85b47-nshng")                       // 128Mi
	mariaDB        = bundletest.Recorded("memory/mariadb-pool-thrashes/bundle", "shop", "members-0")                                        // 256Mi
	execProbe      = bundletest.Recorded("memory/exec-probe-causes-the-oom-kill/bundle", "shop", "payroll-8f686fd8b-vz94h")                 // 128Mi
	mappedFile     = bundletest.Recorded("memory/mapped-database-thrashes/bundle", "shop", "lookup-7c55f6bf4d-rslqg")                       // 64Mi
	haproxy        = bundletest.Recorded("memory/haproxy-sized-by-open-files/bundle", "argocd", "argocd-redis-ha-haproxy-7d4b8c9f65-x3l8p") // 512Mi
)

// flatAfterKill is leakAfterKill without the growth, which no setting of a program explains.
func flatAfterKill(t testing.TB) *bundletest.Bundle {
	b := leakAfterKill(t)
	for _, who := range []string{"app", bundletest.PodGroup} {
		b.Put(who, "memory.stat", strings.TrimSpace(b.Get(1, who, "memory.stat")))
	}
	return b
}

func env(name, value string) edit {
	return func(b *bundletest.Bundle) {
		b.Container("app").Env = append(b.Container("app").Env, corev1.EnvVar{Name: name, Value: value})
	}
}

func args(words ...string) edit {
	return func(b *bundletest.Bundle) { b.Container("app").Args = words }
}

func envFrom(b *bundletest.Bundle) {
	b.Container("app").EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{}}}
}

func image(name string) edit { return func(b *bundletest.Bundle) { b.Container("app").Image = name } }

func logs(lines ...string) edit { return func(b *bundletest.Bundle) { b.Log("app", false, lines...) } }

// inKernelLog replaces what a pattern matches.
func inKernelLog(pattern, with string) edit {
	return func(b *bundletest.Bundle) {
		file := "nodes/" + b.Node + "/kernel.log"
		b.Files[file] = regexp.MustCompile(pattern).ReplaceAllString(b.Files[file], with)
	}
}

// runs makes the killed and the current run those of another program.
func runs(p bundletest.Process) edit {
	return bundletest.InOrder(inKernelLog("python3", p.Name), func(b *bundletest.Bundle) { b.Processes("app", p) })
}

// holdsMiB sets the container's anonymous memory in the two samples.
func holdsMiB(before, now int64) edit {
	return func(b *bundletest.Bundle) {
		for _, who := range []string{"app", bundletest.PodGroup} {
			uses(b, who, now*mi, 0, 0)
			b.SetAt(0, who, "memory.stat", map[string]int64{"anon": before * mi})
		}
	}
}

// cachesMiB sets anonymous memory and inactive page cache.
func cachesMiB(anon, file int64) edit {
	return func(b *bundletest.Bundle) {
		uses(b, "app", anon*mi, file*mi, 0)
		uses(b, bundletest.PodGroup, anon*mi, file*mi, 0)
	}
}

func peakMiB(peak int64) edit {
	return func(b *bundletest.Bundle) { b.Put("app", "memory.peak", fmt.Sprint(peak*mi)) }
}

func lived(d time.Duration) edit {
	return func(b *bundletest.Bundle) {
		b.LastExit("app").StartedAt = metav1.NewTime(b.LastExit("app").FinishedAt.Add(-d))
	}
}

// heldAtKill moves the memory of a kill from anon to other keys of memory.stat.
func heldAtKill(keys ...string) edit {
	return bundletest.InOrder(inKernelLog(`\] anon \d+`, "] anon 1048576"), inKernelLog(`\] (`+strings.Join(keys, "|")+`) \d+`, "] $1 199000000"))
}

// idleInSample makes both samples the same, and sets the kernel's average of the last minute.
func idleInSample(avg60 string) edit {
	return func(b *bundletest.Bundle) {
		for _, who := range []string{"app", bundletest.PodGroup} {
			for _, file := range []string{"memory.stat", "cpu.stat", "memory.events", "memory.events.local"} {
				b.Put(who, file, strings.TrimSpace(b.Get(1, who, file)))
			}
			b.Put(who, "memory.pressure", "some avg10=0.00 avg60="+avg60+" avg300=1.00 total=9000000")
		}
	}
}

var fixValues = regexp.MustCompile(`"(?:value|memory|medium)":("[^"]*"|null)|"name":"([A-Z_]+)"`)

// changes lists what a finding's fix sets: variables, the memory limit and then its request, and the program's settings.
func changes(f report.Finding) string {
	var out []string
	if fix := bundletest.FixOf(f); fix != nil {
		for _, e := range fix.Edits {
			for _, m := range fixValues.FindAllStringSubmatch(string(e.Patch), -1) {
				out = append(out, strings.Trim(m[1], `"`)+m[2])
			}
		}
		for _, s := range fix.Settings {
			out = append(out, s.Argument)
		}
	}
	return strings.Join(out, ", ")
}

func TestCauses(t *testing.T) {
	const (
		killed  = report.ContainerMemoryLimitOOM
		near    = report.MemoryNearLimit
		healthy = report.MemoryHealthy
	)
	all := bundletest.InOrder
	steady := holdsMiB(100, 100)
	longRun := lived(time.Hour)
	java := func(command string) edit {
		return runs(bundletest.Process{Name: "java", Command: command, AnonMiB: 100})
	}
	golang := runs(bundletest.Process{Name: "server", Command: "server", Go: true, AnonMiB: 100})
	stalled := func(processes int) edit {
		return all(thrashes, holdsMiB(126, 126), func(b *bundletest.Bundle) {
			b.Processes("app", slices.Repeat([]bundletest.Process{{Name: "redis-server", AnonMiB: 80}}, processes)...)
		})
	}
	nodeOf := func(memory string) edit {
		return func(b *bundletest.Bundle) {
			b.Nodes[0].Status.Capacity = bundletest.Amounts("cpu", "2", "memory", memory)
		}
	}
	// No higher limit fits this node, so the cap leads.
	noRoom := func(b *bundletest.Bundle) {
		b.Nodes[0].Status.Allocatable = bundletest.Amounts("cpu", "2", "memory", "200Mi", "pods", "110")
	}
	const thrash = report.MemoryReclaimThrash
	sameAdj := inKernelLog(`-998 ruby`, "974 ruby")
	without := func(zero ...string) edit {
		return func(b *bundletest.Bundle) {
			for _, key := range zero {
				b.Set("app", "memory.stat", map[string]int64{key: 0})
				b.Set(bundletest.PodGroup, "memory.stat", map[string]int64{key: 0})
			}
		}
	}
	noEvents := func(b *bundletest.Bundle) { b.Events = []corev1.Event{} }
	noProbe := func(b *bundletest.Bundle) { b.Container("app").LivenessProbe = nil }
	volume := func(size string) edit {
		return all(inKernelLog("postgres", "thumbnailer"), inKernelLog(`26568`, "0"), func(b *bundletest.Bundle) {
			bundletest.MemoryVolume(b, "1Mi")
			dir := b.Pod().Spec.Volumes[len(b.Pod().Spec.Volumes)-1].EmptyDir
			dir.SizeLimit = nil
			if size != "" {
				amounts := bundletest.Amounts("memory", size)
				dir.SizeLimit = amounts.Memory()
			}
		})
	}
	for name, c := range map[string]struct {
		on   func(testing.TB) *bundletest.Bundle
		edit edit
		code report.Code
		// want is the reason, severity and confidence, then "/" and the confidence in the cause if one is stated.
		want, changes string
	}{
		"a JVM whose flags were not seen":                   {jvmInBackOff, nil, killed, "HeapExceedsLimit critical proven/likely", "768Mi, 768Mi"},
		"nothing shows that a lower heap is enough":         {flatAfterKill, all(java("java"), env("JAVA_TOOL_OPTIONS", "-Xmx180m")), killed, "HeapExceedsLimit critical proven/proven", "304Mi, 192Mi"},
		"nor that a lower percentage is":                    {flatAfterKill, all(runs(bundletest.Process{Name: "node", Command: "node", AnonMiB: 100}), env("NODE_OPTIONS", "--max-old-space-size-percentage=98")), killed, "HeapExceedsLimit critical proven/proven", "NODE_OPTIONS, --max-old-space-size-percentage=59, 320Mi, 192Mi"},
		"a percentage sizes the heap in advance":            {flatAfterKill, all(java("java"), env("JAVA_TOOL_OPTIONS", "-XX:InitialRAMPercentage=95 -XX:MinRAMPercentage=95 -XX:MaxRAMPercentage=95")), killed, "HeapExceedsLimit critical proven/proven", "JAVA_TOOL_OPTIONS, -XX:InitialRAMPercentage=60.0 -XX:MinRAMPercentage=60.0 -XX:MaxRAMPercentage=60.0, 304Mi, 192Mi"},
		"a JVM that ignores its limit gets a higher one":    {flatAfterKill, all(java("java -XX:-UseContainerSupport"), nodeOf("4Gi")), killed, "JVMIgnoresLimit critical proven/proven", "_JAVA_OPTIONS, -Xmx456m, 768Mi, 192Mi"},
		"but only a cap after a long run":                   {flatAfterKill, all(longRun, java("java -XX:-UseContainerSupport"), nodeOf("64Gi")), killed, "JVMIgnoresLimit critical proven/proven", "_JAVA_OPTIONS, -Xmx112m"},
		"a percentage of the image is overridden":           {flatAfterKill, java("java -XX:MaxRAMPercentage=95 -XX:MinRAMPercentage=95"), killed, "HeapExceedsLimit critical proven/proven", "_JAVA_OPTIONS, -XX:MinRAMPercentage=60.0 -XX:MaxRAMPercentage=60.0, 304Mi, 192Mi"},
		"a heap that is touched at the start":               {flatAfterKill, java("java -Xms900m -Xmx900m -XX:+AlwaysPreTouch"), killed, "HeapExceedsLimit critical proven/proven", "1504Mi, 192Mi"},
		"by hand if envFrom may set the override":           {leakAfterKill, all(java("java -XX:MaxRAMPercentage=95 -XX:MinRAMPercentage=95"), envFrom), killed, "HeapExceedsLimit critical proven/likely", "304Mi, 192Mi, -XX:MinRAMPercentage=60.0, -XX:MaxRAMPercentage=60.0"},
		"and for a percentage that fits":                    {leakAfterKill, all(java("java -XX:MinRAMPercentage=25"), steady, envFrom), killed, "OffHeap critical proven/likely", "624Mi, 192Mi, -XX:MinRAMPercentage=8.0"},
		"a test of growth raises a fixed heap too":          {leakAfterKill, all(golang, env("GOMEMLIMIT", "160MiB")), killed, "UnboundedGrowth critical proven/likely", "GOMEMLIMIT, 640MiB, 768Mi, 192Mi"},
		"the same JVM while it runs":                        {flatAfterKill, java("java -Xms512m -Xmx512m"), killed, "HeapExceedsLimit critical proven/proven", "864Mi, 192Mi"},
		"the entrypoint beats the pod's variable":           {flatAfterKill, all(noRoom, java("java -Xmx512m"), env("JAVA_TOOL_OPTIONS", "-Xmx64m")), killed, "HeapExceedsLimit critical proven/proven", "_JAVA_OPTIONS, -Xmx112m"},
		"a variable that is in effect":                      {flatAfterKill, all(noRoom, java("java"), env("JAVA_TOOL_OPTIONS", "-Xss512k -Xmx180m")), killed, "HeapExceedsLimit critical proven/proven", "JAVA_TOOL_OPTIONS, -Xss512k -Xmx112m"},
		"a variable with redacted options is kept":          {flatAfterKill, all(noRoom, java("java"), env("JAVA_TOOL_OPTIONS", "-Xmx180m ...")), killed, "HeapExceedsLimit critical proven/proven", "_JAVA_OPTIONS, -Xmx112m"},
		"a script variable that was not seen passed on":     {leakAfterKill, all(java(""), env("JAVA_OPTS", "-Xmx180m")), killed, "HeapExceedsLimit critical proven/likely", "304Mi, 192Mi"},
		"a percentage that a larger limit does not fix":     {leakAfterKill, all(longRun, java(""), env("JAVA_TOOL_OPTIONS", "-XX:MinRAMPercentage=95 -XX:MaxRAMPercentage=95")), killed, "HeapExceedsLimit critical proven/likely", "JAVA_TOOL_OPTIONS, -XX:MinRAMPercentage=60.0 -XX:MaxRAMPercentage=60.0, 304Mi, 192Mi"},
		"the image sets the override":                       {flatAfterKill, all(java("java -Xmx512m"), logs("Picked up _JAVA_OPTIONS: -Dkey=1")), killed, "HeapExceedsLimit critical proven/proven", "864Mi, 192Mi"},
		"the image may set -Xms":                            {flatAfterKill, all(noRoom, java("java -Xmx512m"), logs("Picked up JAVA_TOOL_OPTIONS: -Dkey=1")), killed, "HeapExceedsLimit critical proven/proven", "_JAVA_OPTIONS, -Xms112m -Xmx112m"},
		"a buildpack would give a larger limit to the heap": {leakAfterKill, all(java("java"), steady, logs("Calculated JVM Memory Configuration: -Xmx64M", "Picked up JAVA_TOOL_OPTIONS: -Xmx64M")), killed, "OffHeap critical proven/likely", "_JAVA_OPTIONS, -Xmx64m, 576Mi, 192Mi"},
		"a flag after the jar":                              {leakAfterKill, all(java("java -jar app.jar -Xmx512m"), args("-Xmx512m"), steady), killed, "OffHeap critical proven/likely", "768Mi, 192Mi"},
		"Go whose envFrom may set GOMEMLIMIT":               {leakAfterKill, all(golang, steady, envFrom), killed, "GoIgnoresLimit critical proven/likely", "768Mi, 192Mi"},
		"Prometheus sets GOMEMLIMIT itself":                 {leakAfterKill, all(golang, steady, image("prom/prometheus:v3.5.0")), killed, "LiveHeap critical proven/likely", "768Mi, 192Mi"},
		"Prometheus 2 does not":                             {leakAfterKill, all(golang, steady, image("prom/prometheus:v2.55.1")), killed, "GoIgnoresLimit critical proven/likely", "GOMEMLIMIT, 160MiB"},
		"--workers of an unknown program":                   {largeStart, args("--workers=10"), killed, "ContainerLimit critical proven/likely", "512Mi, 512Mi"},
		"a heap that fits":                                  {leakAfterKill, all(java("java -Xmx64m"), steady), killed, "OffHeap critical proven/likely", "576Mi, 192Mi"},
		"a default heap is never pinned":                    {leakAfterKill, all(java("java"), steady), killed, "OffHeap critical proven/likely", "768Mi, 192Mi"},
		"Node.js with a flag in the image":                  {flatAfterKill, all(noRoom, runs(bundletest.Process{Name: "node", Command: "node --max-old-space-size=1024", AnonMiB: 100})), killed, "HeapExceedsLimit critical proven/proven", "--max-old-space-size=112"},
		"Node.js with a percentage":                         {flatAfterKill, all(noRoom, runs(bundletest.Process{Name: "node", Command: "node", AnonMiB: 100}), env("NODE_OPTIONS", "--max-old-space-size-percentage=98")), killed, "HeapExceedsLimit critical proven/proven", "NODE_OPTIONS, --max-old-space-size=112"},
		"Go without GOMEMLIMIT":                             {leakAfterKill, all(golang, steady), killed, "GoIgnoresLimit critical proven/likely", "GOMEMLIMIT, 160MiB"},
		"Go at startup":                                     {leakAfterKill, all(golang, steady, lived(3*time.Second)), killed, "ContainerLimit critical proven/likely", "768Mi, 192Mi"},
		"Go above its GOMEMLIMIT":                           {leakAfterKill, all(golang, steady, env("GOMEMLIMIT", "160MiB")), killed, "LiveHeap critical proven/likely", "GOMEMLIMIT, 648MiB, 768Mi, 192Mi"},
		"Go that leaks":                                     {leakAfterKill, golang, killed, "UnboundedGrowth critical proven/likely", "768Mi, 192Mi"},
		"workers by the node's CPUs":                        {gunicorn, nil, killed, "WorkerPerCPU critical proven/likely", "--workers=2"},
		"workers that were chosen":                          {gunicorn, env("WEB_CONCURRENCY", "5"), killed, "ManyWorkers critical proven/likely", "WEB_CONCURRENCY, 2"},
		"Redis without maxmemory":                           {redis, nil, killed, "UnboundedCache critical proven/likely", "--maxmemory 64mb, --maxmemory-policy allkeys-lru"},
		"Redis with too much":                               {redis, args("--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lfu"), killed, "CacheExceedsLimit critical proven/likely", "--maxmemory 64mb"},
		"Redis would reject writes at a lower cap":          {redis, args("--maxmemory", "1gb"), killed, "CacheExceedsLimit critical proven/likely", "1536Mi, 128Mi"},
		"Redis during a snapshot":                           {redis, inKernelLog(`(?m)^(.*)\d+ +\d+( +\d+ +0 +\d+ +0 +\d+ redis-server)$`, "$0\n$0"), killed, "ForkCopyOnWrite critical proven/likely", "320Mi, 128Mi"},
		"shared buffers":                                    {postgres, nil, killed, "SharedBuffers critical proven/likely", "-c shared_buffers=32MB"},
		"shared buffers beside a volume":                    {postgres, func(b *bundletest.Bundle) { bundletest.MemoryVolume(b, "16Mi") }, killed, "SharedBuffers critical proven/likely", "-c shared_buffers=32MB"},
		"a volume without a size":                           {postgres, volume(""), killed, "MemoryVolumeFull critical proven/proven", "null"},
		"a volume with a size":                              {postgres, volume("120Mi"), killed, "MemoryVolumeFull critical proven/proven", "256Mi, 256Mi"},
		"a large start":                                     {largeStart, nil, killed, "ContainerLimit critical proven/likely", "512Mi, 512Mi"},
		"a leak":                                            {leakAfterKill, nil, killed, "UnboundedGrowth critical proven/likely", "768Mi, 192Mi"},
		"a spike":                                           {leakAfterKill, steady, killed, "ContainerLimit critical proven/likely", "768Mi, 192Mi"},
		"one slope that fits nothing else":                  {leakAfterKill, all(holdsMiB(20, 100), lived(2*time.Hour)), killed, "ContainerLimit critical proven/possible", "768Mi, 192Mi"},
		"a Job that grows with its input":                   {leakAfterKill, func(b *bundletest.Bundle) { b.Pod().Spec.RestartPolicy = corev1.RestartPolicyOnFailure }, killed, "ContainerLimit critical proven/likely", "768Mi, 192Mi"},
		"a leak before its first kill":                      {leakBeforeKill, nil, near, "UnboundedGrowth warning likely/likely", ""},
		"a cache that may level off":                        {leakBeforeKill, runs(bundletest.Process{Name: "memcached", AnonMiB: 70}), near, "UnboundedGrowth info possible/possible", ""},
		"a heap on its way to its ceiling":                  {leakBeforeKill, java("java -Xmx72m"), healthy, " info proven", ""},
		"a burst of allocations":                            {leakBeforeKill, holdsMiB(40, 70), healthy, " info proven", ""},
		"Redis that stalls at its limit":                    {bundletest.CachePod, stalled(1), report.MemoryReclaimThrash, "UnboundedCache warning proven/likely", "--maxmemory 64mb, --maxmemory-policy allkeys-lru"},
		"Redis that stalls during a snapshot":               {bundletest.CachePod, stalled(2), report.MemoryReclaimThrash, "ForkCopyOnWrite warning proven/likely", "208Mi, 128Mi"},
		"socket buffers":                                    {leakAfterKill, heldAtKill("sock"), killed, "SocketBuffers critical proven/proven", "768Mi, 192Mi"},
		"page tables":                                       {leakAfterKill, heldAtKill("kernel", "pagetables"), killed, "PageTables critical proven/proven", "768Mi, 192Mi"},
		"kernel stacks":                                     {leakAfterKill, heldAtKill("kernel", "kernel_stack"), killed, "ThreadStacks critical proven/proven", "768Mi, 192Mi"},
		"slab":                                              {leakAfterKill, heldAtKill("kernel", "slab"), killed, "KernelMemory critical proven/proven", "768Mi, 192Mi"},
		"tmpfs without a volume":                            {leakAfterKill, heldAtKill("file", "shmem"), killed, "SharedMemory critical proven/likely", "768Mi, 192Mi"},
		"dirty page cache":                                  {leakAfterKill, heldAtKill("file", "file_dirty"), killed, "PinnedPageCache critical proven/likely", "768Mi, 192Mi"},
		"an exec probe starts a second copy":                {execProbe, nil, killed, "ExecProbeCopy critical proven/likely", "208Mi, 208Mi"},
		"the same, known by its event":                      {execProbe, sameAdj, killed, "ExecProbeCopy critical proven/likely", "208Mi, 208Mi"},
		"two processes and no sign of the probe":            {execProbe, all(sameAdj, noEvents), killed, "ContainerLimit critical proven/likely", "512Mi, 512Mi"},
		"two processes and no exec probe":                   {execProbe, noProbe, killed, "ContainerLimit critical proven/likely", "512Mi, 512Mi"},
		"a probe starts another program":                    {execProbe, inKernelLog(`-998 ruby`, "-998 checker"), killed, "ExecProbeCopy critical proven/likely", "512Mi, 512Mi"},
		"workers of an unknown program":                     {phpWorkers, all(inKernelLog(`php-fpm8.4`, "shopd"), runs(bundletest.Process{Name: "shopd", AnonMiB: 20})), killed, "ManyWorkers critical proven/likely", "512Mi, 512Mi"},
		"a default that follows open files":                 {haproxy, nil, killed, "SizedByNode critical proven/likely", "maxconn 3900"},
		"the same with a usual address space":               {haproxy, inKernelLog(`22020096`, "140000"), killed, "ContainerLimit critical proven/likely", "2Gi, 512Mi"},
		"a buffer pool that fills is no leak":               {leakAfterKill, runs(bundletest.Process{Name: "mariadbd", AnonMiB: 150}), killed, "CacheExceedsLimit critical proven/likely", "--innodb-buffer-pool-size=96M"},
		"a sort in one PostgreSQL session":                  {leakAfterKill, runs(bundletest.Process{Name: "postgres", AnonMiB: 20}), killed, "SessionMemory critical proven/likely", "-c work_mem=4MB"},
		"workers that fit one by one":                       {phpWorkers, nil, killed, "ManyWorkers critical proven/likely", "pm.max_children = 6"},
		"a buffer pool evicts its own code":                 {mariaDB, nil, thrash, "CacheExceedsLimit warning proven/likely", "--innodb-buffer-pool-size=128M"},
		"a mapped file that does not fit":                   {mappedFile, nil, thrash, "FilesInUse warning likely/likely", "512Mi, 512Mi"},
		"a file that is read again in sequence":             {mappedFile, without("pgmajfault", "workingset_restore_file"), healthy, " info proven", ""},
		"the mapped file between two requests":              {mappedFile, idleInSample("2.00"), thrash, "FilesInUse warning likely/likely", "512Mi, 512Mi"},
		"the mapped file after its load has ended":          {mappedFile, idleInSample("0.00"), healthy, " info proven", ""},
		"full but flat":                                     {fullJVM, nil, healthy, " info likely", ""},
		"full, and at the limit before":                     {fullJVM, peakMiB(364), near, " warning proven", "560Mi, 560Mi"},
		"full, and not sampled":                             {fullJVM, (*bundletest.Bundle).OneReading, near, " warning proven", "560Mi, 560Mi"},
		"after a generous step":                             {fullJVM, all(runs(bundletest.Process{Name: "python3", AnonMiB: 20}), holdsMiB(20, 20), peakMiB(120)), healthy, "LimitAbovePeak info proven", "160Mi, 160Mi"},
		"files in use count toward a lower limit":           {fullJVM, all(runs(bundletest.Process{Name: "python3", AnonMiB: 20}), cachesMiB(20, 100), peakMiB(121)), healthy, "LimitAbovePeak info proven", "160Mi, 160Mi"},
		"files that fill half of the limit":                 {fullJVM, all(runs(bundletest.Process{Name: "python3", AnonMiB: 20}), cachesMiB(20, 180), peakMiB(201)), healthy, "LimitAbovePeak info proven", "256Mi, 256Mi"},
		"a heap may still fill beside the peak":             {fullJVM, all(java("java -Xmx128m"), holdsMiB(100, 100), peakMiB(128)), healthy, "LimitAbovePeak info proven", "256Mi, 256Mi"},
		"a default heap shrinks with the limit":             {fullJVM, all(java("java"), holdsMiB(100, 100), peakMiB(120)), healthy, " info proven", ""},
	} {
		t.Run(name, func(t *testing.T) {
			b := c.on(t)
			if c.edit != nil {
				c.edit(b)
			}
			list := findings(b, false)
			i := slices.IndexFunc(list, func(f report.Finding) bool { return f.Code == c.code })
			if i < 0 {
				t.Fatalf("no finding %s", c.code)
			}
			f := list[i]
			if got := strings.TrimSuffix(fmt.Sprintf("%s %s %s/%s", f.Reason, f.Severity, f.Confidence, f.CauseConfidence), "/"); got != c.want || changes(f) != c.changes {
				t.Errorf("%q sets %q, want %q that sets %q", got, changes(f), c.want, c.changes)
			}
			for j, other := range list {
				if j != i && other.Severity != report.Info {
					t.Errorf("a second warning: %s", other.Summary)
				}
			}
		})
	}
}

func TestCauseNamesWhatItDoesNotExplain(t *testing.T) {
	largeHeap := runs(bundletest.Process{Name: "java", Command: "java -Xmx512m", AnonMiB: 100})
	sharedMiB := func(size int64) edit {
		return bundletest.InOrder(largeHeap, inKernelLog(`\] (shmem|file) \d+`, fmt.Sprintf("] $1 %d", size*mi)))
	}
	for name, c := range map[string]struct {
		bundle     *bundletest.Bundle
		edit       edit
		confidence report.Confidence
		named      string
	}{
		"nothing else":                    {flatAfterKill(t), largeHeap, report.Proven, ""},
		"steady growth":                   {leakAfterKill(t), largeHeap, report.Likely, "a minute"},
		"a quarter is shared memory":      {flatAfterKill(t), sharedMiB(48), report.Likely, "48Mi"},
		"less than that is shared memory": {flatAfterKill(t), sharedMiB(47), report.Proven, ""},
	} {
		c.edit(c.bundle)
		f := findings(c.bundle, false)[0]
		if f.Reason != "HeapExceedsLimit" || f.CauseConfidence != c.confidence || !strings.Contains(fmt.Sprint(f.Figures), c.named) {
			t.Errorf("%s: %s is %s with %v, want %s with %q", name, f.Reason, f.CauseConfidence, f.Figures, c.confidence, c.named)
		}
	}
}

func TestStartupNeedsEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		probe *corev1.Probe
		want  bool
	}{"a short run": {nil, false}, "never ready": {&corev1.Probe{}, true}} {
		b := largeStart(t)
		b.Container("app").ReadinessProbe = c.probe
		b.Pod().Status.Conditions = []corev1.PodCondition{{Type: corev1.ContainersReady, Status: corev1.ConditionFalse, LastTransitionTime: b.Pod().CreationTimestamp}}
		claimed := slices.ContainsFunc(findings(b, false), func(f report.Finding) bool { return strings.Contains(fmt.Sprint(f.Figures), "at startup") })
		if claimed != c.want {
			t.Errorf("%s: claims a kill at startup: %t", name, claimed)
		}
	}
}

func TestHolder(t *testing.T) {
	process := func(name string, mib uint64) profile.Process { return profile.Process{Name: name, RSS: mib << 20} }
	for want, processes := range map[string][]profile.Process{
		"server":  {process("server", 90), process("sh", 1)},
		"worker1": {process("server", 30), process("worker1", 25), process("worker2", 25), process("worker3", 20)},
		"":        {process("server", 40), process("indexer", 35), process("shipper", 25)},
	} {
		got := ""
		if group, ok := (exhaustedLimit{limit: 100 << 20, processes: processes}).dominantGroup(); ok {
			got = group.processes[0].Name
		}
		if got != want {
			t.Errorf("%q holds most of the memory, want %q", got, want)
		}
	}
}

func TestKillOfReplacedPod(t *testing.T) {
	replaced := bundletest.Recorded("memory/vm-overhead-too-small/bundle-restarted", "vms", "virt-launcher-build-1-k4r7s")
	for name, c := range map[string]struct {
		edit edit
		want bool
	}{
		"created just after the kill": {bundletest.InOrder(), true},
		"created much later": {func(b *bundletest.Bundle) {
			b.Pod().CreationTimestamp.Time = b.Pod().CreationTimestamp.Add(5 * time.Minute)
		}, false},
		"replaced by a rollout": {func(b *bundletest.Bundle) { b.Pod().Spec.RestartPolicy = corev1.RestartPolicyAlways }, false},
		"another limit":         {inKernelLog(`limit 25503744kB`, "limit 20971520kB"), false},
		"another program":       {inKernelLog(`qemu-system-x86`, "java"), false},
	} {
		b := replaced(t)
		c.edit(b)
		if got := slices.ContainsFunc(findings(b, false), func(f report.Finding) bool { return f.Reason == reasonReplacedPod }); got != c.want {
			t.Errorf("%s: reported: %t", name, got)
		}
	}
}

func TestOtherPodsOfTheWorkloadAreCounted(t *testing.T) {
	b := largeStart(t)
	for i, reason := range []string{"", "", "Evicted"} {
		other := b.Pod().DeepCopy()
		other.Name = fmt.Sprint("ranker-", i)
		other.UID = ""
		other.Status.Reason = reason
		b.Pods = append(b.Pods, *other)
	}
	var got check.Finding
	diagnosis.CountOtherFailures(facts.NewPod(facts.NewNode(b.Open(), b.Node, time.Time{}), b.Pod()), &got)
	if counts := regexp.MustCompile(`\d+`).FindAllString(got.Summary, -1); !slices.Equal(counts, []string{"2", "1"}) {
		t.Errorf("%q, want 2 killed and 1 evicted", got.Summary)
	}
}

// MySQL would round half of 600Mi up to 384M.
func TestCacheIsNotRoundedUp(t *testing.T) {
	b := leakAfterKill(t)
	b.Container("app").Resources.Limits[corev1.ResourceMemory] = resource.MustParse("600Mi")
	b.Put("app", "memory.max", "629145600")
	bundletest.InOrder(inKernelLog(`196608kB`, "614400kB"), runs(bundletest.Process{Name: "mysqld", AnonMiB: 550}), args("--innodb-buffer-pool-size=1G"))(b)
	list := findings(b, false)
	if len(list) == 0 {
		t.Fatal("no finding")
	}
	got := changes(list[0])
	want := "--innodb-buffer-pool-size=256M"
	if got != want {
		t.Errorf("the fix sets %q, want %q", got, want)
	}
}
