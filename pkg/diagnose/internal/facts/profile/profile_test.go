package profile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

type process = bundletest.Process

var running = bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "throttled")

func profileOf(b *bundletest.Bundle) *Profile {
	return ForContainerName(facts.NewPod(facts.NewNode(b.Open(), b.Node, time.Time{}), b.Pod()), "app")
}

func setEnv(b *bundletest.Bundle, pairs ...string) {
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		b.Container("app").Env = append(b.Container("app").Env, corev1.EnvVar{Name: name, Value: value})
	}
}

// crash puts the container into back-off.
func crash(b *bundletest.Bundle) {
	s := b.Status("app")
	s.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
	s.ContainerID = "containerd://" + strings.Repeat("d", 64)
	s.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: 1, ContainerID: s.ContainerID}
}

func TestPrecedence(t *testing.T) {
	for _, c := range []struct {
		name, comm, command string
		env, args           []string
		role                program.Role
		want                string
		source              Source
	}{
		{"the entrypoint beats JAVA_TOOL_OPTIONS", "java", "java -Xmx512m", []string{"JAVA_TOOL_OPTIONS=-Xmx100m"}, nil, program.HeapMax, "-Xmx512m", CommandLine},
		{"_JAVA_OPTIONS beats the entrypoint", "java", "java -Xmx512m", []string{"_JAVA_OPTIONS=-Xmx100m"}, nil, program.HeapMax, "-Xmx100m", Env},
		{"the last flag wins", "java", "java -Xmx1g -Xmx2g", nil, nil, program.HeapMax, "-Xmx2g", CommandLine},
		{"a script passes JAVA_OPTS on", "java", "java -Xmx1g", []string{"JAVA_OPTS=-Xmx1g"}, nil, program.HeapMax, "-Xmx1g", Env},
		{"no script passes JAVA_OPTS on", "java", "java Main", []string{"JAVA_OPTS=-Xmx1g"}, nil, program.HeapMax, "", 0},
		{"JAVA_OPTS without a command line", "java", "", []string{"JAVA_OPTS=-Xmx1g"}, nil, program.HeapMax, "-Xmx1g", Env},
		{"args beat NODE_OPTIONS", "node", "node --max-old-space-size=48", []string{"NODE_OPTIONS=--max-old-space-size=99"}, []string{"--max_old_space_size=48"}, program.HeapMax, "--max-old-space-size=48", Args},
		{"a flag of another runtime", "node", "node", []string{"JAVA_TOOL_OPTIONS=-Xmx1g"}, nil, program.HeapMax, "", 0},
		{"a short option in args", "gunicorn", "python3 gunicorn -w 4", []string{"WEB_CONCURRENCY=2"}, []string{"-w4"}, program.Workers, "--workers=4", Args},
		{"Redis hides its command line", "redis-server", "redis-server *:6379", nil, []string{"--maxmemory", "96mb"}, program.CacheMax, "--maxmemory=96mb", Args},
	} {
		b := running(t)
		b.Container("app").Command = nil
		b.Container("app").Args = c.args
		setEnv(b, c.env...)
		b.Processes("app", process{Name: "sh", Command: "sh -c run -Xmx7m", AnonMiB: 1}, process{Name: c.comm, Command: c.command, AnonMiB: 50})
		p := profileOf(b)
		if f, _ := p.Flag(c.role); f.Source != c.source || (c.want != "" && f.String() != c.want) {
			t.Errorf("%s: %s from %d", c.name, f, f.Source)
		}
		if want := c.command != "" && c.comm != "redis-server"; p.CommandLineRead != want {
			t.Errorf("%s: CommandLineRead is not %v", c.name, want)
		}
	}
}

func TestHeap(t *testing.T) {
	for _, c := range []struct {
		command     string
		limit, want uint64 // MiB
	}{
		{"java", 1024, 256}, {"java", 192, 96}, {"java", 384, 124}, {"java", 0, 0},
		{"java -XX:MaxRAMPercentage=75", 1024, 768}, {"java -XX:MaxRAMPercentage=75", 128, 64},
		{"java -Xmx300m -XX:MaxRAMPercentage=75", 1024, 300}, {"java -Xms512m", 1024, 512},
		{"java -XX:MaxRAM=4g", 1024, 1024}, {"java -XX:-UseContainerSupport", 1024, 0},
		{"dotnet", 400, 300}, {"node", 512, 0}, {"node --max-old-space-size-percentage=50 --max-old-space-size=48", 512, 256},
	} {
		b := running(t)
		b.Processes("app", process{Name: strings.Fields(c.command)[0], Command: c.command, AnonMiB: 50})
		if h, ok := profileOf(b).Heap(c.limit << 20); ok != (c.want > 0) || h.Bytes != c.want<<20 {
			t.Errorf("%s under %dMi: %d, %v", c.command, c.limit, h.Bytes>>20, ok)
		}
	}
}

func TestRuntimeIsObserved(t *testing.T) {
	for _, c := range []struct {
		processes []process
		want      program.Name
	}{
		{[]process{{Name: "server", Go: true, AnonMiB: 30}}, program.Go},
		{[]process{{Name: "supervisor", Go: true, AnonMiB: 8}, {Name: "java", AnonMiB: 200}}, program.JVM},
		{[]process{{Name: "MainThread", Command: "/usr/bin/node a.js", AnonMiB: 30}}, program.NodeJS},
		{[]process{{Name: "driver", Command: "driver --role node", AnonMiB: 30}}, ""},
		{[]process{{Name: "python3", AnonMiB: 8}, {Name: "transcode", AnonMiB: 300}}, ""},
	} {
		b := running(t)
		b.Processes("app", c.processes...)
		if p := profileOf(b); p.Runtime.Name != c.want || (p.DetectedBy == ByProcess) != (c.want != "") {
			t.Errorf("%+v: %q by %d", c.processes, p.Runtime.Name, p.DetectedBy)
		}
	}
}

func TestContainerThatIsDown(t *testing.T) {
	withReplica := func(owner string) *bundletest.Bundle {
		b := running(t)
		b.Processes("app", process{Name: "java", Command: "java -Xmx512m", AnonMiB: 50})
		b.Pod().OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web-1", Controller: new(true)}}
		b.Pods = append(b.Pods, *b.Pod().DeepCopy())
		b.Pods[1].OwnerReferences[0].Name = owner
		b.Pod().Name = "down"
		b.Pod().UID = bundletest.OtherUID
		crash(b)
		return b
	}
	restarted := running(t)
	restarted.Processes("app", process{Name: "java", Command: "java -Xmx512m", AnonMiB: 50})
	crash(restarted)
	for name, b := range map[string]*bundletest.Bundle{"a replica": withReplica("web-1"), "a later run": restarted} {
		p := profileOf(b)
		if f, _ := p.Flag(program.HeapMax); f.Bytes != 512<<20 || !p.CommandLineRead || p.Runtime.Name != program.JVM || len(p.Processes) > 0 {
			t.Errorf("%s: %+v", name, p.Flags)
		}
	}
	b := withReplica("web-2")
	if p := profileOf(b); p.Replica != nil || p.DetectedBy != Unknown {
		t.Errorf("a pod of another template stands in: %+v", p.Flags)
	}
	b.Log("app", true, "FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory")
	p := profileOf(b)
	if _, found := p.LastLog().Find(program.NodeJSHeapFull); found != Set || p.DetectedBy != ByLog || p.Runtime.Name != program.NodeJS || p.CurrentLog().Read {
		t.Errorf("%+v", p.LastLog())
	}
}

func TestHeapFromTheImageEnvironment(t *testing.T) {
	b := running(t)
	crash(b)
	b.Log("app", true, "Picked up JAVA_TOOL_OPTIONS: -Xmx1g -Dkey=secret -Xmx409600K -XX:MaxRAMPercentage=75")
	if h, _ := profileOf(b).Heap(256 << 20); h.Bytes != 400<<20 || h.Flag.Source != CommandLine {
		t.Errorf("from the image: %+v", h)
	}
	setEnv(b, "JAVA_TOOL_OPTIONS=-Xmx409600K")
	if p := profileOf(b); len(p.Flags) != 1 || p.Flags[0].Source != Env {
		t.Errorf("from the pod spec: %+v", p.Flags)
	}
}

func TestLastKill(t *testing.T) {
	kill, ok := profileOf(bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "oom")(t)).LastOOMKill()
	if !ok || !kill.Complete || kill.Processes[0].RSS < 100<<20 || kill.Processes[0].RSS > 140<<20 || len(WorkerPool(kill.Processes)) != 1 {
		t.Errorf("under a limit of 128Mi: %+v", kill.Processes)
	}
}

func TestLogThatWasNotReadIsAGap(t *testing.T) {
	b := running(t)
	crash(b)
	b.LastExit("app").Message = "java.lang.OutOfMemoryError: Java heap space"
	file := program.LogFile("shop", "throttled", "app", true)
	b.Files["gaps.json"] = fmt.Sprintf(`[{"path":%q,"reason":"Forbidden","detail":"needs get pods/log"}]`, file)
	p := profileOf(b)
	log := p.LastLog()
	if _, found := log.Find(program.JVMHeapFull); log.Read || found != Set || !strings.Contains(fmt.Sprint(p.Pod.Gaps.List()), file) {
		t.Errorf("%+v, gaps %v", log, p.Pod.Gaps.List())
	}
}

func TestActivity(t *testing.T) {
	two := running(t)
	wall := time.Duration(facts.NewNode(two.Open(), two.Node, time.Time{}).WallUsec) * time.Microsecond
	two.Processes("app", process{PID: 70, Name: "java", AnonMiB: 50, Threads: [][2]time.Duration{{0, 0}, {wall / 10, wall * 9 / 10}, {wall / 4, wall / 4}}})

	one := two.Clone()
	inside := two.Clone()
	for file, text := range two.Files {
		if _, rest, ok := strings.Cut(file, "/samples/0/root/"); ok && strings.HasSuffix(rest, "/schedstat") {
			one.Files[one.Root(rest)] = text
		}
	}
	inside.ReadByExec("app", 70)
	one.Files[one.Root("proc/uptime")] = fmt.Sprintf("%f 1\n", facts.NewNode(two.Open(), two.Node, time.Time{}).First.Uptime.Seconds())
	one.OneReading()

	for name, b := range map[string]*bundletest.Bundle{"two samples": two, "one sample": one, "inside the container": inside} {
		if a, ok := profileOf(b).ThreadActivity(); !ok || !a.Complete || a.AverageRunnable() < 1.49 || a.AverageRunnable() > 1.51 || a.CountBusy(0.1) != 2 || a.Threads[0].TID != 71 {
			t.Errorf("%s: %+v", name, a)
		}
	}
	if _, ok := profileOf(running(t)).ThreadActivity(); ok {
		t.Error("activity without any schedstat")
	}
}

func FuzzProcessFiles(f *testing.F) {
	f.Add("Name:\tjava\nPPid:\t1\nRssAnon:\t99999999999999999999 kB\nSigCgt:\tfffffffd7fc1feff\n")
	f.Add("1 2 3\n")
	f.Fuzz(func(t *testing.T, text string) {
		var p Process
		p.parseStatus(text)
		if thread, _ := parseSchedstat([]byte(text), nil); thread.Ran < 0 || thread.Ran+thread.Waited < 0 || p.Anon >= 1<<58 {
			t.Errorf("%+v, %+v", thread, p)
		}
	})
}
