package memsize

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/setting"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

const asGoProgram = "NODERES_TEST_GO_PROGRAM"

// TestMain makes this binary the Go program that is started.
func TestMain(m *testing.M) {
	if os.Getenv(asGoProgram) != "" {
		fmt.Printf("limit = %d\nprocs = %d\n", debug.SetMemoryLimit(-1), runtime.GOMAXPROCS(0))
		return
	}
	m.Run()
}

// started is a program as it runs before the fix.
type started struct {
	process, flags string
	env            []corev1.EnvVar
}

func (s started) profile(t *testing.T) *profile.Profile {
	b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "throttled")(t)
	container := b.Container("app")
	container.Command = nil
	container.Args = nil
	container.Env = s.env
	b.Processes("app", bundletest.Process{Name: s.process, Command: s.process + " " + s.flags, Go: s.process == "server", AnonMiB: 50})
	return profile.ForContainerName(facts.NewPod(facts.NewNode(b.Open(), b.Node, time.Time{}), b.Pod()), "app")
}

// run starts the program with further variables, and returns the figures that it prints as "NAME = NUMBER". Each exits at once.
func (s started) run(t *testing.T, env []corev1.EnvVar) map[string]uint64 {
	t.Helper()
	script := map[string]string{
		// A start script passes its variables on in place of the flags that were seen.
		"java": "exec java ${JAVA_OPTS:-${JAVA_OPTIONS:-${JVM_OPTS:-" + s.flags + "}}} -XX:+PrintFlagsFinal -version",
		"node": `exec node -p '"limit = " + require("v8").getHeapStatistics().heap_size_limit'`, "server": `exec "$0"`,
	}[s.process]
	if versionFlag, ok := map[string]string{"java": "-version", "node": "--version"}[s.process]; ok {
		prerequisite.Program(t, s.process, versionFlag)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", script, os.Args[0])
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), asGoProgram + "=1"}
	for _, list := range [][]corev1.EnvVar{s.env, env} {
		for _, e := range list {
			cmd.Env = append(cmd.Env, e.Name+"="+e.Value)
		}
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s does not start with %v: %v\n%s", s.process, env, err, out)
	}
	figures := map[string]uint64{}
	for _, m := range regexp.MustCompile(`(\w+) +:?= (\d+)`).FindAllStringSubmatch(string(out), -1) {
		figures[m[1]], _ = strconv.ParseUint(m[2], 10, 64)
	}
	return figures
}

// variablesOf are the variables that a remedy's edits set.
func variablesOf(t *testing.T, r check.Remedy) (out []corev1.EnvVar) {
	t.Helper()
	for _, e := range r.Steps.Edits() {
		for _, list := range regexp.MustCompile(`"env":(\[.*?\])`).FindAllSubmatch(e.Patch, -1) {
			if err := json.Unmarshal(list[1], &out); err != nil {
				t.Fatal(err)
			}
		}
	}
	return out
}

// TestProgramsAcceptCommands starts the real program with each variable and setting that a command may set, and asks it for the result.
func TestProgramsAcceptCommands(t *testing.T) {
	const size = 112 * Mi
	heap := func(p *profile.Profile) setting.Edit {
		now, _ := p.Heap(Gi)
		return SetHeap(p, now, size)
	}
	pool := func(role program.Role) func(*profile.Profile) setting.Edit {
		return func(p *profile.Profile) setting.Edit {
			s, _ := p.Runtime.Setting(role)
			f, _ := p.Flag(role)
			return setJVMOptions(p, &f, nil, setting.SizeOption(s, size)).AdviceUnless(p.IsKnownEffective(&f))
		}
	}
	procs := func(p *profile.Profile) setting.Edit {
		s, _ := p.Runtime.Setting(program.CPUs)
		return setting.Set(p, setting.Option{Setting: s, Value: "3"})
	}
	env := func(name, value string) []corev1.EnvVar { return []corev1.EnvVar{{Name: name, Value: value}} }
	const large = "-Xms256m -Xmx256m"
	fixedHeap := map[string]uint64{"MaxHeapSize": size, "InitialHeapSize": size}
	cases := []struct {
		started
		edit func(*profile.Profile) setting.Edit
		want map[string]uint64
	}{
		{started{"java", large, nil}, heap, fixedHeap},
		{started{"java", "", env("JAVA_TOOL_OPTIONS", "-XX:InitialRAMPercentage=95 -XX:MaxRAMPercentage=95")}, heap, map[string]uint64{"MaxHeapSize": size}},
		{started{"java", "", env("JDK_JAVA_OPTIONS", "-Xms64m -Xmx64m")}, heap, fixedHeap},
		{started{"java", large, env("JAVA_OPTS", large)}, heap, fixedHeap},
		{started{"java", large, env("JAVA_OPTIONS", large)}, heap, fixedHeap},
		{started{"java", large, env("JVM_OPTS", large)}, heap, fixedHeap},
		{started{"java", "-XX:MaxDirectMemorySize=16m", nil}, pool(program.DirectMemory), map[string]uint64{"MaxDirectMemorySize": size}},
		{started{"java", "-XX:MaxMetaspaceSize=32m", nil}, pool(program.Metaspace), map[string]uint64{"MaxMetaspaceSize": size}},
		// V8's limit includes three semi-spaces.
		{started{"node", "", env("NODE_OPTIONS", "--max-semi-space-size=4 --max-old-space-size=32")}, heap, map[string]uint64{"limit": size + 3*4*Mi}},
		{started{"server", "", nil}, heap, map[string]uint64{"limit": size}},
		{started{"server", "", env("GOMAXPROCS", "16")}, procs, map[string]uint64{"procs": 3}},
	}
	for _, c := range cases {
		remedy := c.edit(c.profile(t)).Remedy("", corev1.ResourceRequirements{})
		set := variablesOf(t, remedy)
		if len(set) != 1 {
			t.Errorf("%+v: no command, but %+v", c.started, remedy.Settings)
			continue
		}
		if warns := remedy.Cautions.Has(report.CautionOverwrite); warns != (c.env == nil) {
			t.Errorf("%v: warning of the image's value: %t", set, warns)
		}
		t.Run(set[0].Name+"="+strings.Fields(set[0].Value)[0], func(t *testing.T) {
			got := c.run(t, set)
			for name, want := range c.want {
				if got[name] != want {
					t.Errorf("with %v, %s is %d, want %d", set, name, got[name], want)
				}
			}
		})
	}
}
