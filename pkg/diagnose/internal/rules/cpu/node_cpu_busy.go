package cpu

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(podCPUBusy, report.NodeCPUBusy, report.NodeCPUSlowed)
	nodeRule(nodeCPUBusy, report.NodeCPUBusy, report.NodeCPUSlowed)
}

// nodeCPUBusy reports a node whose CPU time is used up: by pods and services, by interrupts, or taken by the hypervisor.
func nodeCPUBusy(n *Node) []check.Finding {
	t, ok := n.Time()
	if !ok {
		return nil
	}
	return n.shortOfCPU(t, n.Subject(), n.waits(t))
}

// waits reports whether PSI shows threads that wait for a CPU. A node that is fully used while nothing waits is no problem.
func (n *Node) waits(t nodeTime) facts.Answer {
	if !t.sampled {
		stats, err := n.Stats()
		switch {
		case err != nil, stats.Node.CPU == nil, stats.Node.CPU.PSI == nil:
			return facts.Unknown
		case stats.Node.CPU.PSI.Some == nil || stats.Node.CPU.PSI.Some.Avg10 == nil:
			return facts.Unknown
		case *stats.Node.CPU.PSI.Some.Avg10 >= 100*WaitingShare:
			return facts.Yes
		}
		return facts.No
	}
	pods, ok := n.Kubepods()
	if !ok {
		return facts.Unknown
	}
	some, ok := n.GrowthOf(pods, facts.PressureSome)
	switch {
	case !ok:
		return facts.Unknown
	case some.Share() >= WaitingShare:
		return facts.Yes
	}
	return facts.No
}

// podCPUBusy says the same of a pod that waits for CPUs on such a node. Where it is not known whether it waits, the node's use by the
// kubelet's figures makes it possible.
func podCPUBusy(pod *Pod) []check.Finding {
	if pod.Ended() || !pod.runs() {
		return nil
	}
	t, ok := pod.Host.Time()
	if !ok {
		return nil
	}
	if t.sampled {
		fills := func(contention Contention) bool {
			return contention.fills() && contention.setKnown && float64(contention.set.Size()) >= t.cpus
		}
		if own, known := pod.takes(t); known && slices.ContainsFunc(pod.Contended(), fills) {
			return pod.fillsNode(t, own)
		}
		if !t.usedOutsidePods() || len(pod.Contended()) == 0 {
			return nil // cpu-starved-by-weight has the rest
		}
		return pod.Host.shortOfCPU(t, pod.Subject(""), facts.Yes)
	}
	if own, known := pod.takes(t); known && own.cpus >= 0.5*t.cpus {
		return pod.fillsNode(t, own)
	}
	out := pod.Host.shortOfCPU(t, pod.Subject(""), pod.Host.waits(t))
	for i := range out {
		out[i].Cap(report.Possible)
	}
	return out
}

// runs reports whether a container of the pod is running, or failed its probes while it ran. Only then can it have waited for a CPU.
func (p *Pod) runs() bool {
	for _, container := range p.Containers() {
		if container.Running() || (container.End() != nil && len(exits.ContainerEvents(p.Pod, container, "Unhealthy")) > 0) {
			return true
		}
	}
	return false
}

// takes is what the pod itself uses.
func (p *Pod) takes(t nodeTime) (taker, bool) {
	for _, taker := range t.takers {
		if taker.pod != nil && taker.pod.UID == p.Object.UID {
			return taker, true
		}
	}
	return taker{}, false
}

// fillsNode reports a pod that uses most of its node's CPUs itself.
func (p *Pod) fillsNode(t nodeTime, own taker) []check.Finding {
	if t.used < busyShare*t.cpus {
		return nil
	}
	f := check.NewFinding(report.NodeCPUBusy, report.Likely, p.Subject(""), fmt.Sprintf("The pod uses %s of the %.3g CPUs of its node, which has no idle CPU time.", check.Cores(own.cpus), t.cpus), t.because...)
	f.Harm = t.used / t.cpus
	f.Headline = fmt.Sprintf("the pod itself uses %.1f of its node's %.3g CPUs, and none are idle", own.cpus, t.cpus)
	f.Remedies = []check.Remedy{{Summary: "Run the pod on a node with more CPUs."}, check.Instead("To spread the load, add replicas."), check.Instead("If this usage is unexpected, profile the program.")}
	return []check.Finding{f}
}

// usedOutsidePods reports whether the hypervisor, interrupts or a system service use CPU time that no pod request can reserve.
func (t nodeTime) usedOutsidePods() bool {
	largestIsService := len(t.takers) > 0 && t.takers[0].pod == nil && t.takers[0].unit != ""
	service := largestIsService && t.takers[0].cpus >= serviceShare*t.cpus && t.used >= busyShare*t.cpus
	return service || t.stolen >= stolenShare*t.cpus || t.interrupts >= interruptsShare*t.cpus
}

func (n *Node) shortOfCPU(t nodeTime, subject report.Subject, waits facts.Answer) []check.Finding {
	confidence := report.Likely
	if t.sampled && waits == facts.Yes {
		confidence = report.Proven
	}
	whose := "The node"
	if subject.Kind == "Pod" {
		whose = "Node " + n.Name + ", which the pod is on,"
	}
	finding := func(code report.Code, headline string, figures []report.Figure, fix ...check.Remedy) []check.Finding {
		f := check.NewFinding(code, confidence, subject, fmt.Sprintf("%s is short of CPU time: %s within %s.", whose, headline, t.window), t.because...)
		f.Headline = headline
		f.Figures = figures
		f.Remedies = fix
		f.Harm = t.used / t.cpus
		if code == report.NodeCPUSlowed {
			f.Harm = t.stolen / t.cpus
		}
		return []check.Finding{f}
	}
	bar := func(name string, part float64, text string) report.Figure {
		share := min(part/t.cpus, 1)
		return report.Figure{Name: name, Share: &share, Text: text}
	}
	switch {
	case t.stolen >= stolenShare*t.cpus:
		return finding(report.NodeCPUSlowed, fmt.Sprintf("the hypervisor withholds %s of the node's CPU time", check.Percent(t.stolen/t.cpus)),
			[]report.Figure{bar("steal", t.stolen, fmt.Sprintf("%.2f of %.3g CPUs, as steal time", t.stolen, t.cpus))}, n.unstolen()...)
	case t.interrupts >= interruptsShare*t.cpus:
		return finding(report.NodeCPUBusy, fmt.Sprintf("interrupts take %s of the node's CPU time", check.Percent(t.interrupts/t.cpus)),
			[]report.Figure{bar("IRQs", t.interrupts, fmt.Sprintf("%.2f of %.3g CPUs", t.interrupts, t.cpus))}, n.interruptRemedy())
	case subject.Kind == "Node" && len(t.interrupted) > 0 && len(t.interrupted) < int(t.cpus):
		return finding(report.NodeCPUBusy, fmt.Sprintf("interrupts take all of CPU %d, while other CPUs are idle", t.interrupted[0]), nil, n.interruptRemedy())
	case t.used < busyShare*t.cpus || waits == facts.No:
		return nil
	}
	figures := []report.Figure{bar("usage", t.used, fmt.Sprintf("%.2f of %.3g CPUs", t.used, t.cpus))}
	if shown := t.shown(); shown != "" {
		figures = append(figures, report.FigureCause.Row("top users: "+shown))
	}
	var most taker
	if len(t.takers) > 0 {
		most = t.takers[0]
	}
	left := "no"
	if t.used < 0.95*t.cpus {
		left = "little"
	}
	out := finding(report.NodeCPUBusy, fmt.Sprintf("the node has %s idle CPU: %.1f of %.3g are in use", left, t.used, t.cpus), figures, n.lessOf(most)...)
	if subject.Kind == "Node" {
		n.addStarvedPods(&out[0])
	}
	if load, e, ok := n.HighLoad(); ok {
		out[0].Figures = append(out[0].Figures, load)
		out[0].Because = append(out[0].Because, e)
	}
	return out
}

// interruptRemedy spreads the work of the kernel that packets and disks make.
func (n *Node) interruptRemedy() check.Remedy {
	return check.Remedy{
		Summary: "Find the source of the interrupts, usually the NIC. Spread them over the CPUs (irqbalance, more queues, RPS), and look for a pod with a high packet rate.",
		Steps:   nodefix.Shell(n.Node, change.Reads, "grep -E 'CPU|NET_RX|NET_TX|BLOCK|TIMER' /proc/softirqs"),
	}
}

// burstable are machine types that get a part of their CPUs only, once their credits are used up.
var burstable = lazyregexp.New(`^(?:t2|t3|t3a|t4g)\.|^Standard_B|^(?:e2-(?:micro|small|medium)|f1-micro|g1-small)$`)

// unstolen gets a machine the CPU time that its host keeps from it.
func (n *Node) unstolen() []check.Remedy {
	if n.Object != nil {
		if kind := n.Object.Labels[corev1.LabelInstanceTypeStable]; burstable().MatchString(kind) {
			return []check.Remedy{{Summary: fmt.Sprintf("Use a non-burstable instance type: this %s has spent its CPU credits. On AWS you can also enable unlimited credits.", kind)}}
		}
	}
	return check.Remedy{Summary: "Move the VM off its overcommitted host. In a cloud, stop and start it."}.WithInstead("Use an instance type with dedicated CPUs.")
}

// ofKubelet are services without which no pod runs, so that none of them is to be limited.
var ofKubelet = lazyregexp.New(`^(?:kubelet|containerd|docker|crio?|cri-docker|k3s|rke2|k0s|snap\.microk8s)\b`)

// lessOf says how the one that uses most leaves others their share.
func (n *Node) lessOf(most taker) []check.Remedy {
	switch {
	case most.pod != nil && len(most.pod.Spec.Containers) > 0:
		p := podOf(facts.NewPodWithoutCgroups(n.Node, most.pod))
		busiest := most.pod.Spec.Containers[0]
		aboveRequest := len(most.pod.Spec.Containers) == 1 && most.cpus > busiest.Resources.Requests.Cpu().AsApproximateFloat64()
		if aboveRequest && !n.outweighsWaitingPod(most.pod) {
			amount := corev1.ResourceList{corev1.ResourceCPU: cpulimit.RoundedQuantity(most.cpus)}
			r := fix.Change(p.Pod, busiest.Name, fmt.Sprintf("Raise requests.cpu of %s to its usage, so that the scheduler accounts for it.", strings.TrimPrefix(most.name, "pod ")), amount, nil)
			return r.WithInstead("If that pod should use less, set a limit on its CPU.")
		}
		return check.Remedy{Summary: fmt.Sprintf("Set a CPU limit on %s.", strings.TrimPrefix(most.name, "pod "))}.WithInstead("Move that pod to a dedicated node.")
	case ofKubelet().MatchString(most.unit):
		return []check.Remedy{{
			Summary: fmt.Sprintf("Check the log of %s. Frequent exec probes and restarting containers are common causes of its CPU usage.", most.unit),
			Steps:   nodefix.Shell(n.Node, change.Reads, "journalctl -u "+change.Quote(most.unit)+" -n 100 --no-pager"),
		}}
	case most.unit != "":
		return []check.Remedy{{
			Summary: fmt.Sprintf("Check why %s uses so much CPU.", most.unit),
			Steps:   nodefix.Shell(n.Node, change.Reads, "systemctl status "+change.Quote(most.unit)+" --no-pager"),
		}}
	}
	return check.Remedy{Summary: "Find the top processes on the node, and limit them.", Steps: nodefix.Shell(n.Node, change.Reads, "top -b -n 1 | head -20")}.WithInstead("If they need that much, add CPUs to the node.")
}
