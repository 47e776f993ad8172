package bundletest

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// Process is a process to put into a bundle.
type Process struct {
	PID, Parent int
	Name        string
	// Command is its command line, "" if that was not read.
	Command                    string
	AnonMiB, ShmemMiB, PeakMiB int
	Go                         bool
	// Threads has, for each thread, the time that it ran and waited between the two samples. Without any, it has one that was not read.
	Threads [][2]time.Duration
}

// Processes replaces the processes of a running container.
func (b *Bundle) Processes(container string, list ...Process) {
	b.T.Helper()
	id := cgroup.ContainerID(b.Status(container).ContainerID)
	for file, text := range b.Files {
		if dir, ok := strings.CutSuffix(file, "/cgroup"); ok && strings.Contains(dir, "/proc/") && strings.Contains(text, id) {
			b.ForgetKnown(dir)
		}
	}
	for i, p := range list {
		pid := cmp.Or(p.PID, 70000+100*i)
		threads := max(1, len(p.Threads))
		caughtSignals := "0000000000004002"
		if p.Go {
			threads = max(2, threads)
			caughtSignals = "fffffffd7fc1feff" // the Go runtime handles almost every signal
		}
		dir := fmt.Sprintf("proc/%d/", pid)
		b.Files[b.Root(dir+"cgroup")] = "0::" + b.Dir(PodGroup) + "/" + b.ScopeName(id) + "\n"
		rss := p.AnonMiB + p.ShmemMiB
		b.Files[b.Root(dir+"status")] = fmt.Sprintf("Name:\t%s\nPPid:\t%d\nVmHWM:\t%d kB\nVmRSS:\t%d kB\nRssAnon:\t%d kB\nRssFile:\t0 kB\nRssShmem:\t%d kB\nThreads:\t%d\nSigCgt:\t%s\n",
			p.Name, p.Parent, max(p.PeakMiB, rss)<<10, rss<<10, p.AnonMiB<<10, p.ShmemMiB<<10, threads, caughtSignals)
		if p.Command != "" {
			b.Files[b.Root(dir+"cmdline")] = strings.Join(program.Parse(p.Command).Words(), " ") + "\n"
		}
		for t, increase := range p.Threads {
			file := func(sample int) string {
				return fmt.Sprintf("nodes/%s/samples/%d/root/%stask/%d/schedstat", b.Node, sample, dir, pid+t)
			}
			b.Files[file(0)] = "1000 0 1\n"
			b.Files[file(1)] = fmt.Sprintf("%d %d 2\n", 1000+increase[0], increase[1])
		}
	}
}

// ReadByExec moves the files of a process to where an exec in its container stores them.
func (b *Bundle) ReadByExec(container string, pid int) {
	folder := program.ContainerFolder(cgroup.ContainerID(b.Status(container).ContainerID))
	process := fmt.Sprintf("/proc/%d/", pid)
	for file, text := range maps.Clone(b.Files) {
		if root, name, ok := strings.Cut(file, process); ok {
			delete(b.Files, file)
			b.Files[root+"/"+folder+process+name] = text
		}
	}
}

// Log stores the signatures of a container's log, as kubectl logs would return it with or without --previous.
func (b *Bundle) Log(container string, previous bool, lines ...string) {
	b.Files[program.LogFile(b.Pod().Namespace, b.Pod().Name, container, previous)] = string(program.ScanLog([]byte(strings.Join(lines, "\n"))).JSON())
}
