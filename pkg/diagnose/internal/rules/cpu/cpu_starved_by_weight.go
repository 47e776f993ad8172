package cpu

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(cpuStarvedByWeight, report.CPUStarvedByWeight) }

// cpuStarvedByWeight speaks of containers that wait for CPUs while no quota
// holds them back: the CPUs are busy with siblings, and cpu.weight decides who
// gets them. The part a container is sure of is the product of its shares at
// every level, among the siblings that ran in the sample (cgroup-v2, cpu.weight).
//
// Where the pod shares a pool too small for it, that is cpu-shared-pool-crowded.
func cpuStarvedByWeight(pod *Pod) []check.Finding {
	var out []check.Finding
	for _, s := range pod.starvations() {
		out = append(out, s.finding(""))
	}
	return out
}

// starvation is a container that is short of CPU because of its weight.
type starvation struct {
	container string
	waited    float64
	// finding takes the words that name the pod in the fix, " of shop/web", for a report about something else.
	finding func(whose string) check.Finding
}

// starvations come from the sample, or else from the totals of the pod's cgroup.
func (p *Pod) starvations() []starvation {
	var out []starvation
	for _, contention := range p.Contended() {
		if confidence, _ := p.judge(contention); confidence != "" {
			out = append(out, starvation{contention.Name, contention.waited, func(whose string) check.Finding { return p.starvedFinding(contention, confidence, whose) }})
		}
	}
	return append(out, p.starvedInEarlierRuns(out)...)
}

// starved says whether a container waits for CPUs that others use longer than for its
// quota: without a limit it would wait all the same.
func (p *Pod) starved(container Container) bool {
	return slices.ContainsFunc(p.Contended(), func(contention Contention) bool {
		byWeight, crowded := p.judge(contention)
		return contention.Name == container.Name && (byWeight != "" || crowded != "")
	})
}

// judge tells the two causes of waiting without throttling apart: the weight of
// the container, and a shared pool that exclusive CPUs have left too small. An
// empty confidence is no finding.
func (p *Pod) judge(contention Contention) (byWeight, crowded report.Confidence) {
	if contention.busyKnown && contention.busy < busyShare {
		return "", "" // CPUs were free: it waits for something else
	}
	if t, ok := p.Host.Time(); ok && t.usedOutsidePods() {
		return "", "" // by nobody whom a weight holds back
	} else if ok && t.sampled && t.used < busyShare {
		return "", "" // not one CPU of the node was busy
	}
	known := contention.sure && contention.together && contention.busyKnown && contention.setKnown && contention.complete()
	pool, inPool := p.poolFor(contention)
	if inPool && pool.tooSmall() {
		if contention.together && contention.busyKnown {
			return "", report.Proven
		}
		return "", report.Likely
	}
	part, weightsKnown := contention.due()
	rivals := slices.ContainsFunc(contention.rungs, func(level weightLevel) bool { return len(level.rivals) > 0 })
	fits := !contention.fills() && (rivals || !contention.complete())
	if fits && weightsKnown && contention.usedKnown && contention.setKnown && contention.complete() {
		// What it is sure of would have been enough.
		fits = part*float64(contention.set.Size()) < contention.wants()
	}
	fits = fits && !contention.keepsUp()
	idleElsewhere := contention.nodeIdleKnown && contention.nodeIdle > idleShare && !contention.others.IsEmpty()
	switch {
	case !idleElsewhere || !inPool || contention.idleOf(pool.exclusive) < 1:
		if fits && known && weightsKnown && !idleElsewhere {
			return report.Proven, ""
		} else if fits {
			return report.Likely, ""
		}
		return "", ""
	case fits && (contention.outweighed() || !contention.complete()):
		return report.Likely, report.Likely
	case known && fits:
		return "", report.Proven
	case rivals || contention.fills():
		return "", report.Likely
	}
	return "", ""
}

// keepsUp reports that the container uses clearly less than its request and its weight would give it, and has idle time. Its waits
// are then the scheduling delay of any busy node, and no work is left undone.
func (c *Contention) keepsUp() bool {
	const (
		clearly = 0.8
		always  = 0.95
	)
	if !c.usedKnown || !c.setKnown || !c.complete() || c.used+c.waited >= always || c.busiest >= always {
		return false
	}
	claim := float64(c.set.Size())
	for _, level := range slices.Backward(c.rungs) {
		claim = level.claim(claim)
	}
	return c.used < clearly*min(claim, c.Resources.Requests.Cpu().AsApproximateFloat64())
}

// claim is how many of its parent's CPUs the level would get if it were always runnable. A sibling that uses less than its share
// leaves the rest to the others.
func (w weightLevel) claim(cpus float64) float64 {
	if w.idle || w.weight == 0 {
		return 0
	}
	rivals := slices.SortedFunc(slices.Values(w.rivals), func(left, right rival) int {
		return cmp.Compare(left.cpus*float64(right.weight), right.cpus*float64(left.weight))
	})
	weights := float64(w.weight)
	for _, rival := range rivals {
		weights += float64(rival.weight)
	}
	for _, rival := range rivals {
		if rival.cpus >= cpus*float64(rival.weight)/weights {
			break
		}
		cpus = cpus - rival.cpus
		weights = weights - float64(rival.weight)
	}
	return cpus * float64(w.weight) / weights
}

// wants is how many CPUs the container would have used at least: what it used,
// and one more for the time in which a thread waited, up to its limit.
func (c *Contention) wants() float64 {
	if len(c.Levels) == 0 { // it has no cgroup now
		return min(c.used+c.waited, cmp.Or(c.Resources.Limits.Cpu().AsApproximateFloat64(), math.Inf(1)))
	}
	if own := c.OwnLevel(); own.HasQuota() {
		return min(c.used+c.waited, float64(own.Max.Quota)/float64(own.Max.Period))
	}
	return c.used + c.waited
}

// upToLimit says that the limit bounds what is wanted.
func (c *Contention) upToLimit() string {
	if c.wants() < c.used+c.waited {
		return ", which is its limit"
	}
	return ""
}

// besideQuota says whether a quota is a cause of the waiting too.
func (c *Contention) besideQuota() string {
	if c.quota > 0 {
		return fmt.Sprintf("for others, and for a quota %s at most", check.Percent(c.quota))
	}
	return "and is not throttled"
}

func (p *Pod) starvedFinding(contention Contention, confidence report.Confidence, whose string) check.Finding {
	summary := fmt.Sprintf("Container %s waits for a CPU %s of the time (%s), %s", contention.Name, check.Percent(contention.waited), contention.window, contention.besideQuota())
	part, known := contention.due()
	if known && contention.setKnown && part < 1 {
		summary += fmt.Sprintf(": its CPU weights guarantee %s of CPUs %s, that is %s, while ", check.Percent(part), contention.set, check.Cores(part*float64(contention.set.Size())))
		if slices.ContainsFunc(contention.rungs, weightLevel.unread) {
			summary += "all its siblings run"
		} else {
			summary += "its siblings are busy"
		}
	} else {
		summary += ": other containers use its CPUs"
	}
	if contention.usedKnown {
		summary += fmt.Sprintf("; it got %s", check.Cores(contention.used))
	}
	if names := contention.biggest(); len(names) > 0 {
		summary += "; most went to " + check.Join(names)
	}
	f := check.NewFinding(report.CPUStarvedByWeight, confidence, p.Subject(contention.Name), summary+".")
	f.Headline = fmt.Sprintf("waits for a CPU %.0f%% of the time behind other containers", contention.waited*100)
	f.Figures = contention.waitFigures()
	if names := contention.mostUsed(); names != "" {
		f.Figures = slices.Insert(f.Figures, 1, report.FigureCause.Row(fmt.Sprintf("It requests %s. The CPUs are busy with %s.", requestText(contention.Resources.Requests.Cpu()), names)))
	}
	f.Because = append(f.Because, contention.pressure...)
	f.Because = append(f.Because, contention.times...)
	f.Because = append(f.Because, p.usedEvidence(contention)...)
	f.Because = append(f.Because, p.quotaEvidence(contention)...)
	f.Because = append(f.Because, p.setEvidence(contention)...)
	for _, level := range contention.rungs {
		f.Because = append(f.Because, p.rungEvidence(level)...)
	}
	f.Arithmetic = contention.shareText()
	f.Harm = contention.waited
	used := 1.0 // the most that one thread can use
	if contention.usedKnown {
		used = contention.used
	}
	f.Starved = cputime.IsStarved(contention.waited, used)
	if contention.mostUsed() == "" {
		f.CapCause(report.Possible) // no busy sibling was seen
	} else {
		f.CapCause(confidence)
	}
	f.Remedies = p.starvedRemedies(contention, whose)
	if !contention.sampled || !contention.complete() {
		p.Gaps.AddText("nodes/"+p.Node.Name+"/samples", "the usage or weight of some siblings was not read twice", "which siblings of "+contention.OwnLevel().Label()+" use the CPUs, and how much", "two samples")
	}
	return f
}

func requestText(q *resource.Quantity) string {
	if q.IsZero() {
		return "no CPU"
	}
	return check.Cores(q.AsApproximateFloat64())
}

// mostUsed names the two siblings that used most, in a few words.
func (c *Contention) mostUsed() string {
	var parts []string
	for _, seen := range c.rivalsByUse() {
		if seen.cpus >= runnableShare && len(parts) < 2 {
			name, _, _ := strings.Cut(seen.name, " (")
			parts = append(parts, fmt.Sprintf("%s (%s)", name, check.Cores(seen.cpus)))
		}
	}
	return strings.Join(parts, ", ")
}

// seen is a sibling with the weight that it stands against.
type seen struct {
	rival
	against uint64
}

func (c *Contention) rivalsByUse() []seen {
	var all []seen
	for _, level := range c.rungs {
		for _, rival := range level.rivals {
			if !rival.unread {
				all = append(all, seen{rival, level.weight})
			}
		}
	}
	slices.SortStableFunc(all, func(left, right seen) int { return compareDesc(left.cpus, right.cpus) })
	return all
}

// biggest names the siblings that used most.
func (c *Contention) biggest() []string {
	all := c.rivalsByUse()
	var out []string
	for _, seen := range all[:min(len(all), 3)] {
		out = append(out, fmt.Sprintf("%s with %s (weight %d against %d)", seen.name, check.Cores(seen.cpus), seen.weight, seen.against))
	}
	return out
}

func (p *Pod) usedEvidence(contention Contention) []report.Evidence {
	total, ok := contention.OwnLevel().Stat.UsageUsec()
	if !contention.usedKnown || !ok {
		return nil
	}
	return []report.Evidence{p.FileEvidence(contention.OwnLevel().Group.File("cpu.stat"), "usage_usec", fmt.Sprint(total),
		fmt.Sprintf("+%d µs in %s: %s used", contention.OwnLevel().Rate.UsageUsec, contention.OwnLevel().Between.Name(), check.Cores(contention.used)))}
}

// quotaEvidence shows the quota that is the lesser cause of the waiting.
func (p *Pod) quotaEvidence(contention Contention) []report.Evidence {
	local, ok := p.GrowthOf(contention.OwnLevel().Group, facts.LocalThrottled)
	if contention.quota == 0 {
		return nil
	}
	if !ok {
		return contention.OwnLevel().Evidence()
	}
	return append(contention.OwnLevel().Evidence(), local.Evidence(p.Host, "run-queue time under a quota, its own or one above, summed over CPUs: no thread waited longer for one")...)
}

func (p *Pod) setEvidence(contention Contention) []report.Evidence {
	if !contention.setKnown {
		return nil
	}
	return []report.Evidence{p.FileEvidence(contention.OwnLevel().Group.File("cpuset.cpus.effective"), "", contention.set.String(), "the CPUs it may run on")}
}

// shownRivals bounds the siblings that a report shows of one level.
const shownRivals = 3

func (p *Pod) rungEvidence(level weightLevel) []report.Evidence {
	if len(level.rivals) == 0 && !level.idle {
		return nil
	}
	var out []report.Evidence
	if level.weightErr == nil {
		out = append(out, p.FileEvidence(level.level.Group.File("cpu.weight"), "", fmt.Sprint(level.weight), "weight of "+level.level.Label()))
	}
	if level.idle {
		out = append(out, p.FileEvidence(level.level.Group.File("cpu.idle"), "", "1", level.level.Label()+" runs only when nothing else is runnable; the kubelet never sets it"))
	}
	for _, rival := range level.rivals[:min(len(level.rivals), shownRivals)] {
		out = append(out, p.FileEvidence(rival.group.File("cpu.weight"), "", fmt.Sprint(rival.weight), "weight of its sibling, "+rival.name))
		if stat, err := rival.group.CPUStat(); err == nil && !rival.unread {
			if total, ok := stat.UsageUsec(); ok {
				out = append(out, p.FileEvidence(rival.group.File("cpu.stat"), "usage_usec", fmt.Sprint(total),
					fmt.Sprintf("+%d µs in %s by what may run on the container's CPUs: %s", rival.usec, rival.between.Name(), check.Cores(rival.cpus))))
			}
		}
	}
	return out
}

func (w weightLevel) unread() bool {
	return slices.ContainsFunc(w.rivals, func(rival rival) bool { return rival.unread })
}

// shareText writes out the product of the shares.
func (c *Contention) shareText() string {
	var parts, factors []string
	for _, level := range c.rungs {
		if len(level.rivals) == 0 || level.weightErr != nil {
			continue
		}
		terms := []string{fmt.Sprint(level.weight)}
		rest := uint64(0)
		more := 0
		for i, rival := range level.rivals {
			if i < shownRivals {
				terms = append(terms, fmt.Sprint(rival.weight))
			} else {
				rest += rival.weight
				more++
			}
		}
		if more > 0 {
			terms = append(terms, fmt.Sprintf("%d of %d others", rest, more))
		}
		text := fmt.Sprintf("%s: %d / (%s) = %s", level.level.Label(), level.weight, strings.Join(terms, " + "), check.Percent(level.share))
		if level.unread() {
			text += ", if all siblings run: how much they use was not read"
		}
		parts = append(parts, text)
		factors = append(factors, check.Percent(level.share))
	}
	part, known := c.due()
	if len(parts) == 0 || !known {
		return strings.Join(parts, "; ")
	}
	if len(factors) > 1 {
		parts = append(parts, fmt.Sprintf("%s = %s", strings.Join(factors, " × "), check.Percent(part)))
	}
	if c.setKnown {
		parts = append(parts, fmt.Sprintf("%s × %s = %s", check.Percent(part), check.Plural(int64(c.set.Size()), "CPU"), check.Cores(part*float64(c.set.Size()))))
	}
	if c.usedKnown {
		parts = append(parts, fmt.Sprintf("%s used + %s waited ≥ %s wanted%s", check.Cores(c.used), check.Percent(c.waited), check.Cores(c.wants()), c.upToLimit()))
	}
	return strings.Join(parts, "; ")
}

func (p *Pod) starvedRemedies(contention Contention, whose string) []check.Remedy {
	var out []check.Remedy
	for _, level := range contention.rungs {
		if level.idle {
			out = append(out, check.Remedy{
				Action:  report.ActionNext,
				Summary: "Find what set cpu.idle on " + level.level.Label() + ": an NRI plugin, a systemd drop-in or a manual change.",
				Effect:  "With cpu.idle 0, its weight applies again.",
			})
		}
	}
	if len(out) == 0 {
		out = append(out, p.moreWeight(contention, whose))
	}
	return append(out, check.Remedy{
		Alternative: true,
		Summary:     "Limit or move the pod that uses the most CPU.",
		Effect:      "The freed CPU time goes to the waiting containers.",
	})
}

// moreWeight is the request that gives a container the weight for what it wants.
func (p *Pod) moreWeight(contention Contention, whose string) check.Remedy {
	request := contention.Resources.Requests.Cpu()
	r := check.Remedy{Summary: "Raise requests.cpu of container " + contention.Name + whose + ". Its share of busy CPUs is proportional to the request."}
	if !contention.usedKnown {
		r.Summary += " No value is suggested, because the container's demand was not measured."
	} else if contention.wants() > request.AsApproximateFloat64() {
		want := cpulimit.RoundedQuantity(p.generousRequest(contention))
		r = fix.Change(p.Pod, contention.Name, fmt.Sprintf("Raise requests.cpu%s. Busy CPUs are shared in proportion to requests.", whose), corev1.ResourceList{corev1.ResourceCPU: want}, nil)
	}
	r.Effect = "The scheduler does not overcommit requests, so a request is available under contention."
	r.Warn(report.CautionSideEffect, "Other pods get less CPU time while the node is busy.")
	return r
}

// generousRequest goes from what the container wants at least towards what its runnable threads can use, as far as the node can
// hold. The first alone may be too little: PSI counts a thread that moves between CPUs only in part.
func (p *Pod) generousRequest(contention Contention) float64 {
	most := min(contention.runnable, max(1, 2*contention.wants()))
	if limit := contention.Resources.Limits.Cpu(); !limit.IsZero() {
		most = min(most, limit.AsApproximateFloat64())
	}
	if free, known := p.Unrequested(corev1.ResourceCPU); known {
		most = min(most, float64(free/100)/10)
	}
	return max(contention.wants(), most)
}

// waitFigures are what a container got of what it wants, and how long it waited.
func (c *Contention) waitFigures() []report.Figure {
	out := []report.Figure{{Name: "waiting", ShownAs: screen.CPU, Share: &c.waited, Text: "waited " + check.Percent(c.waited) + " of " + c.window}}
	if c.usedKnown && c.wants() > 0 {
		got := min(c.used/c.wants(), 1)
		out = slices.Insert(out, 0, report.Figure{Name: "usage", Share: &got, Text: fmt.Sprintf("%s, but it needs at least %s", check.Cores(c.used), check.Cores(c.wants()))})
	}
	return out
}
