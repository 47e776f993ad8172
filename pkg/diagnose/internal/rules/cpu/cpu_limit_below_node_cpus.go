package cpu

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(cpuLimitBelowNodeCPUs, report.CPULimitBelowNodeCPUs) }

// cpuLimitBelowNodeCPUs reports containers whose cpu.stat was not read and whose CPU limit is below the number of CPUs that they can use. A
// runtime that starts N threads, one per CPU, spends the quota N times as fast, and is throttled for the rest of the period.
func cpuLimitBelowNodeCPUs(podFacts *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range podFacts.CPU() {
		own := container.OwnLevel()
		if !own.HasQuota() || own.StatErr == nil || podFacts.Node.Object == nil {
			continue
		}
		if pod := container.Levels[1]; pod.StatErr == nil && cputime.PodQuotaMirrorsContainer(podFacts.Pod, own, pod) {
			continue // the pod's counters are those of the same limit
		}
		cpus := podFacts.Node.Object.Status.Capacity.Cpu().Value()
		quota := float64(own.Max.Quota)
		period := float64(own.Max.Period)
		if set, err := own.Group.CPUSetCPUsEffective(); err == nil && int64(set.Size()) < cpus {
			cpus = int64(set.Size())
		}
		if float64(cpus) <= quota/period {
			continue
		}
		runUsec := quota / float64(cpus)
		f := check.NewFinding(report.CPULimitBelowNodeCPUs, report.Possible, podFacts.Subject(container.Name),
			fmt.Sprintf("Container %s may use %s of %d CPUs: a runtime that starts one thread per CPU runs for %s of each %s and is throttled for %s.",
				container.Name, check.Cores(quota/period), cpus, check.Usec(runUsec), check.Usec(period), check.Usec(period-runUsec)),
			podFacts.FileEvidence(own.Group.File("cpu.max"), "", own.Max.String(), "quota and period in µs"),
			podFacts.APIEvidence("status.capacity.cpu", fmt.Sprint(podFacts.Node.Object.Status.Capacity.Cpu().Value()), "what a runtime unaware of the limit counts"))
		f.Harm = 1 - runUsec/period
		f.Arithmetic = fmt.Sprintf("%d µs / %d threads = %s; %s − %s = %s", own.Max.Quota, cpus, check.Usec(runUsec), check.Usec(period), check.Usec(runUsec), check.Usec(period-runUsec))
		f.Headline = fmt.Sprintf("limits.cpu is %s, but the app may start threads for %d CPUs", check.Cores(quota/period), cpus)
		f.Figures = []report.Figure{report.FigureNote.Row(fmt.Sprintf("%d threads would run for %s of each %s and be throttled for the rest", cpus, check.Usec(runUsec), check.Usec(period)))}
		threads := cpulimit.ThreadsOf(podFacts.Pod, container.Container)
		f.Because = append(f.Because, threads.Evidence...)
		f.Remedies = []check.Remedy{{
			Action:  report.ActionNext,
			Summary: fmt.Sprintf("Check how many threads the runtime starts, and match them to the limit: %s.", threads.Advice(cgroup.CountedCPUs(own.Max.Quota, own.Max.Period))),
			Effect:  "cpu.stat was not read, so it is unknown whether the container is throttled.",
		}}
		out = append(out, f)
	}
	return out
}

// QuotaExhaustionFigures shows how quickly threads on all of the node's CPUs would use up the pod's smallest CPU limit. A limit is CPU
// time, not a number of CPUs, and many programs start a thread for each CPU that they see.
func QuotaExhaustionFigures(pod *facts.Pod) []report.Figure {
	podFacts := podOf(pod)
	if podFacts.Node.Object == nil {
		return nil
	}
	cpus := float64(podFacts.Node.Object.Status.Capacity.Cpu().Value())
	smallestLimit := 0.0
	name := ""
	for _, container := range podFacts.Containers() {
		if limit := container.Resources.Limits.Cpu().AsApproximateFloat64(); container.Running() && limit > 0 && (name == "" || limit < smallestLimit) {
			smallestLimit = limit
			name = container.Name
		}
	}
	if name == "" || cpus < 2*smallestLimit {
		return nil
	}
	period := float64(podFacts.Config.CPUCFSQuotaPeriod.Microseconds())
	return []report.Figure{report.FigureNote.Row(fmt.Sprintf("%s can run on all %.0f CPUs at once; that many threads would spend its quota in %s and be throttled for the rest of each %s",
		name, cpus, check.Usec(smallestLimit*period/cpus), check.Usec(period)))}
}
