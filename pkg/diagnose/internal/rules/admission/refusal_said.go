package admission

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// cpuShortfall returns an upper bound on the number of missing CPUs, from the kubelet's message or else from the pod's requests.
func (p *podView) cpuShortfall(message string) int {
	if m := missingCPUs().FindStringSubmatch(message); m != nil {
		requested, _ := strconv.Atoi(m[1])
		available, _ := strconv.Atoi(m[2])
		return requested - available
	}
	largest := int64(1)
	for _, container := range p.Containers() {
		largest = max(largest, container.Resources.Requests.Cpu().Value())
	}
	return int(largest)
}

// missingCPUs has the figures of the CPU Manager's message.
var missingCPUs = lazyregexp.New(`requested=([0-9]{1,9}), available=([0-9]{1,9})`)

// rejectionFromStatus explains a rejection from the pod's status alone, if no replay reproduces it. currentState is a sentence about the
// node's present state, or "".
func (p *podView) rejectionFromStatus(currentState string) []check.Finding {
	reason := facts.RejectionReason(p.Object.Status)
	message := p.refusedWords()
	code, confidence, text, headline := classifyManagerRejection(p, reason, message)
	if code == "" {
		return nil
	}
	f := check.NewFinding(code, confidence, p.Subject(""), fmt.Sprintf("The kubelet on %s rejected the pod: %s.%s", p.Node.Name, strings.TrimSuffix(text, "."), behind(currentState)))
	f.Reason = managerReasons[code]
	if bug, requests := p.alignmentBug(); bug != "" && code == report.TopologyAffinityRefused {
		blameAlignmentBug(p, &f, bug, requests)
		return []check.Finding{f}
	}
	f.Headline = headline
	fallback := freeCapacityAdvice
	if code == report.TopologyAffinityRefused {
		f.Figures = p.alignedRequestFigures()
		fallback = "lower the requests to fit one NUMA node"
		noteUnlocatedDeviceCause(p, &f)
	}
	f.Remedies = p.retryOnOtherNodeFixes(fallback)
	f.Remedies[0].Effect = strings.TrimSpace(currentState)
	offered := uncheckedFixes(p.candidateFixes())
	if len(offered) > 0 && f.Remedies[0].Steps.Runnable() {
		f.Remedies = f.Remedies[:1] // the offered fixes recreate the pod, so that is no alternative to them
	}
	f.Remedies = slices.Concat(offered, f.Remedies)
	if code == report.TopologyAffinityRefused && len(offered) == 0 {
		weakerPolicy := check.Instead("Set topologyManagerPolicy=best-effort, which lets all pods span NUMA nodes.")
		f.Remedies = append(f.Remedies, weakerPolicy.With(nodefix.SetKubelet(p.Node.Name, "topologyManagerPolicy")))
	}
	if len(offered) == 0 {
		if next, helps := p.readNodeFilesStep(code); helps {
			f.Remedies = slices.Replace(f.Remedies, 0, 2, next.WithInstead("Without a check, "+fallback+".")...) // the search, and its alternative
		}
		f.Explains = append(f.Explains, report.AdmissionLoop)
	}
	if code == report.CPUsExhausted {
		p.noteJustTerminated(&f, " the CPU Manager releases their CPUs after a delay.", "the kubelet had probably not released their CPUs yet")
		p.host.heldForInit(&f, p.cpuShortfall(message))
	}
	if _, afterRestart, _ := p.refusedAgain(); afterRestart && (code == report.CPUsExhausted || code == report.MemoryExhausted) {
		// Its former allocation has been released.
		f.Headline = "the kubelet restarted and had too few free CPUs to readmit the pod"
		if m := missingCPUs().FindStringSubmatch(message); m != nil {
			f.Headline = fmt.Sprintf("the kubelet restarted and had %s free CPUs, but the pod needs %s", m[2], m[1])
		}
	}
	if m := unalignedCPUs().FindStringSubmatch(message); m != nil {
		f.Reason = notWholeCores
		requested, _ := strconv.Atoi(m[1])
		f.Headline = fmt.Sprintf("requests %s, but full-pcpus-only needs a multiple of %s", check.Plural(requested, "CPU"), m[2])
		if len(offered) > 0 {
			perCore, _ := strconv.ParseInt(m[2], 10, 64)
			f.Remedies = p.withoutReplay(code, perCore, rankByCost(offered)) // other nodes usually have the same threads per core
		}
	}
	if confidence != report.Proven {
		p.Gaps.AddText("nodes/"+p.Node.Name+"/root/"+facts.KubeletDir, "the state at the time of the rejection is not recorded", "which resource was short on which NUMA node", "the kubelet's log from that time")
	}
	return []check.Finding{f}
}

// readNodeFilesStep returns the run that gets the files for a replay, or false if no flag would. A kubelet that keeps rejecting pods is
// slow to start a debug pod. A pod without a controller needs no replay here, because it can be recreated on any node that admits it.
func (p *podView) readNodeFilesStep(code report.Code) (check.Remedy, bool) {
	if _, err := p.managers.ReplayInput(); err == nil || p.IsFragment() {
		return check.Remedy{}, false
	}
	again := change.ExplainPod(p.Object.Namespace, p.Object.Name)
	timedOut := func(read snapshot.FailedRead) bool {
		return read.Node == p.Node.Name && read.Reason == snapshot.ReasonTimeout
	}
	if slices.ContainsFunc(p.Snap.FailedReads(), timedOut) {
		return check.Next("The fix depends on the node's files, which did not arrive in time. Allow more time.", again.Flags("--timeout=3m")), true
	}
	const withDebugPod = "--access=node"
	next := check.Next("A checked size needs the node's CPU topology and checkpoints. Read them with a debug pod.", again.Flags(withDebugPod))
	return next, p.Replaced() && gap.AdviceFor(code, p.Gaps.List()).Flag == withDebugPod
}

// classifyManagerRejection returns the code, confidence, explanation and headline for the reason and message with which a resource manager
// rejected the pod. The code is "" if they are not recognized.
func classifyManagerRejection(p *podView, reason, message string) (code report.Code, confidence report.Confidence, text, headline string) {
	failure := facts.ManagerErrorReason(message)
	confidence = report.Proven
	switch {
	case reason == "SMTAlignmentError":
		code = report.SMTAlignmentRefused
		text = "full-pcpus-only assigns whole cores: " + message
		headline = "the CPU request cannot be met with whole cores"
	case reason == "TopologyAffinityError":
		code = report.TopologyAffinityRefused
		confidence = report.Likely
		text = "the Topology Manager policy accepted no set of NUMA nodes; the message does not name the resource"
		headline = "no set of NUMA nodes satisfied all of the pod's requests"
	case reason == "EmptyPodSharedPoolError":
		code = report.PodPoolEmpty
		text = message
		headline = "exclusive containers leave no pod-level resources for the others"
	case failure == facts.InsufficientCPUs:
		code = report.CPUsExhausted
		text = "a container requested more CPUs than were free: " + message
		headline = "too few CPUs were free on " + p.Node.Name
		if m := missingCPUs().FindStringSubmatch(message); m != nil {
			headline = fmt.Sprintf("requests %s CPUs, but %s on %s", m[1], onlyFreeText(m[2]), p.Node.Name)
		}
	case failure == facts.NUMAGroupConflict:
		code = report.MemoryGroupConflict
		text = "a NUMA node with other allocations cannot join the group: " + message
		headline = "NUMA nodes cannot be grouped to provide the requested memory"
	case failure == facts.InsufficientMemory:
		code = report.MemoryExhausted
		confidence = report.Likely
		text = "no set of NUMA nodes that the Memory Manager can use had enough free memory: " + message
		headline = "the usable NUMA nodes had too little free memory"
	}
	return code, confidence, text, headline
}

// blameAlignmentBug rewrites f to say that a kubelet bug caused the rejection. bug and requests are the results of alignmentBug.
func blameAlignmentBug(p *podView, f *check.Finding, bug, requests string) {
	f.Summary = fmt.Sprintf("The kubelet on %s rejected the pod for NUMA alignment, although the pod requests %s.", p.Node.Name, requests)
	f.Headline = "a bug in this kubelet version rejects pods without devices"
	f.Because = append(f.Because, p.APIEvidence("status.nodeInfo.kubeletVersion", p.Node.Object.Status.NodeInfo.KubeletVersion, bug))
	f.Figures = []report.Figure{{Name: "version", Label: screen.Detail, Prefix: "version: ", Text: bug}}
	f.Remedies = []check.Remedy{{Summary: "Upgrade the kubelet. Until then, set topologyManagerPolicy to best-effort.", Cautions: report.Warn(report.CautionSideEffect, "This affects all pods on the node."),
		Steps: change.KubeletConfig(p.Node.Name, change.Field("best-effort", "topologyManagerPolicy"))}}
	f.Reason = "KubeletBug"
	f.ShortFix = "upgrade the kubelet"
}

// noteUnlocatedDeviceCause adds a figure to f if the replay rejects the pod for some placement of the devices whose NUMA nodes are unknown.
func noteUnlocatedDeviceCause(p *podView, f *check.Finding) {
	if input, err := p.managers.ReplayInput(); err == nil {
		if possibilities := p.managers.ReplayDeviceLayouts(input, kubelet.KubeletPod(p.Object).Pod); len(possibilities.Rejected) > 0 {
			f.Figures = append(f.Figures, report.FigureCause.Row(fmt.Sprintf("probably the unallocated %s, whose NUMA nodes are unknown: the replay rejects the pod with %s", check.Join(possibilities.Resources), layoutsText(possibilities.Rejected))))
		}
	}
}

// alignmentBug returns the kubelet bug that rejects a pod without devices ("" if none), and a description of the pod's requests.
func (p *podView) alignmentBug() (bug, requests string) {
	if kubelet.RequestsExtendedResources(p.Object) {
		return "", ""
	}
	for _, container := range p.Containers() {
		if cpus, _ := alloc.GuaranteedCPUs(p.Object, container.Name, p.Rules); cpus > 0 {
			return p.Fault(facts.AlignsOnlyDevices), "CPUs and no devices"
		}
	}
	bug = p.Fault(facts.AlignsNothing)
	if bug == "" && p.Node.Object != nil && alloc.QOSClass(p.Object, p.Rules) != corev1.PodQOSGuaranteed {
		bug = "a correct kubelet does not align a pod that is not Guaranteed and has no devices"
	}
	return bug, "no exclusive CPUs and no devices"
}

// unalignedCPUs matches the message for a request that is not a multiple of the CPUs per core.
var unalignedCPUs = lazyregexp.New(`requested ([0-9]{1,6}) cpus not multiple cpus per core = ([0-9]{1,3})`)

// alignedRequestFigures lists the pod's requests that the Topology Manager aligns, and its policy.
func (p *podView) alignedRequestFigures() []report.Figure {
	var requests []string
	static, known := p.StaticCPU()
	for _, container := range p.Containers() {
		if cpus, _ := alloc.GuaranteedCPUs(p.Object, container.Name, p.Rules); cpus > 0 && (static || !known) {
			requests = append(requests, check.Plural(cpus, "CPU")+" for "+container.Name)
		}
	}
	if memory := p.managers.CountedRequests(p.Object)[corev1.ResourceMemory]; p.Config.MemoryManagerPolicy == "Static" && !memory.IsZero() {
		requests = append(requests, sizeText(corev1.ResourceMemory, memory))
	}
	devices := requestedDevices(p.Object)
	for _, name := range slices.Sorted(maps.Keys(devices)) {
		requests = append(requests, fmt.Sprintf("%d %s", devices[name], name))
	}
	if len(requests) == 0 {
		return nil
	}
	text := check.Truncate(strings.Join(requests, ", "), 100)
	if p.ConfigErr == nil {
		text += ", under policy " + p.Config.TopologyManagerPolicy
	}
	return []report.Figure{{Name: "requests", Label: screen.Requests, Text: text}}
}
