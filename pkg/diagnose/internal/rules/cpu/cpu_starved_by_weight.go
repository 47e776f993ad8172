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
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(cpuStarvedByWeight, report.CPUStarvedByWeight) }

// cpuStarvedByWeight speaks of containers that wait for CPUs while no quota
// holds them back: the CPUs are busy with siblings, and cpu.weight decides who
// gets them. The part a container is sure of is the product of its shares at
// every level, among the siblings that ran in the sample (cgroup-v2, cpu.weight).
//
// Where the pod shares a pool too small for it, that is cpu-shared-pool-crowded.
func cpuStarvedByWeight(c *Pod) []check.Finding {
	var out []check.Finding
	for _, s := range c.starvations() {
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
func (c *Pod) starvations() []starvation {
	var out []starvation
	for _, w := range c.Contended() {
		if confidence, _ := c.judge(w); confidence != "" {
			out = append(out, starvation{w.Name, w.waited, func(whose string) check.Finding { return c.starvedFinding(w, confidence, whose) }})
		}
	}
	return append(out, c.starvedInEarlierRuns(out)...)
}

// starved says whether a container waits for CPUs that others use longer than for its
// quota: without a limit it would wait all the same.
func (c *Pod) starved(k Container) bool {
	return slices.ContainsFunc(c.Contended(), func(w Contention) bool {
		byWeight, crowded := c.judge(w)
		return w.Name == k.Name && (byWeight != "" || crowded != "")
	})
}

// judge tells the two causes of waiting without throttling apart: the weight of
// the container, and a shared pool that exclusive CPUs have left too small. An
// empty confidence is no finding.
func (c *Pod) judge(w Contention) (byWeight, crowded report.Confidence) {
	if w.busyKnown && w.busy < busyShare {
		return "", "" // CPUs were free: it waits for something else
	}
	if t, ok := c.Host.Time(); ok && t.usedOutsidePods() {
		return "", "" // by nobody whom a weight holds back
	} else if ok && t.sampled && t.used < busyShare {
		return "", "" // not one CPU of the node was busy
	}
	known := w.sure && w.together && w.busyKnown && w.setKnown && w.complete()
	pool, inPool := c.poolFor(w)
	if inPool && pool.tooSmall() {
		if w.together && w.busyKnown {
			return "", report.Proven
		}
		return "", report.Likely
	}
	part, weightsKnown := w.due()
	rivals := slices.ContainsFunc(w.rungs, func(r weightLevel) bool { return len(r.rivals) > 0 })
	fits := !w.fills() && (rivals || !w.complete())
	if fits && weightsKnown && w.usedKnown && w.setKnown && w.complete() {
		// What it is sure of would have been enough.
		fits = part*float64(w.set.Size()) < w.wants()
	}
	fits = fits && !w.keepsUp()
	idleElsewhere := w.nodeIdleKnown && w.nodeIdle > idleShare && !w.others.IsEmpty()
	switch {
	case !idleElsewhere || !inPool || w.idleOf(pool.exclusive) < 1:
		if fits && known && weightsKnown && !idleElsewhere {
			return report.Proven, ""
		} else if fits {
			return report.Likely, ""
		}
		return "", ""
	case fits && (w.outweighed() || !w.complete()):
		return report.Likely, report.Likely
	case known && fits:
		return "", report.Proven
	case rivals || w.fills():
		return "", report.Likely
	}
	return "", ""
}

// keepsUp reports that the container uses clearly less than its request and its weight would give it, and has idle time. Its waits
// are then the scheduling delay of any busy node, and no work is left undone.
func (w *Contention) keepsUp() bool {
	const clearly, always = 0.8, 0.95
	if !w.usedKnown || !w.setKnown || !w.complete() || w.used+w.waited >= always || w.busiest >= always {
		return false
	}
	claim := float64(w.set.Size())
	for _, r := range slices.Backward(w.rungs) {
		claim = r.claim(claim)
	}
	return w.used < clearly*min(claim, w.Resources.Requests.Cpu().AsApproximateFloat64())
}

// claim is how many of its parent's CPUs the level would get if it were always runnable. A sibling that uses less than its share
// leaves the rest to the others.
func (r weightLevel) claim(cpus float64) float64 {
	if r.idle || r.weight == 0 {
		return 0
	}
	rivals := slices.SortedFunc(slices.Values(r.rivals), func(a, b rival) int {
		return cmp.Compare(a.cpus*float64(b.weight), b.cpus*float64(a.weight))
	})
	weights := float64(r.weight)
	for _, o := range rivals {
		weights += float64(o.weight)
	}
	for _, o := range rivals {
		if o.cpus >= cpus*float64(o.weight)/weights {
			break
		}
		cpus, weights = cpus-o.cpus, weights-float64(o.weight)
	}
	return cpus * float64(r.weight) / weights
}

// wants is how many CPUs the container would have used at least: what it used,
// and one more for the time in which a thread waited, up to its limit.
func (w *Contention) wants() float64 {
	if len(w.Levels) == 0 { // it has no cgroup now
		return min(w.used+w.waited, cmp.Or(w.Resources.Limits.Cpu().AsApproximateFloat64(), math.Inf(1)))
	}
	if own := w.OwnLevel(); own.HasQuota() {
		return min(w.used+w.waited, float64(own.Max.Quota)/float64(own.Max.Period))
	}
	return w.used + w.waited
}

// upToLimit says that the limit bounds what is wanted.
func (w *Contention) upToLimit() string {
	if w.wants() < w.used+w.waited {
		return ", which is its limit"
	}
	return ""
}

// besideQuota says whether a quota is a cause of the waiting too.
func (w *Contention) besideQuota() string {
	if w.quota > 0 {
		return fmt.Sprintf("for others, and for a quota %s at most", check.Percent(w.quota))
	}
	return "and is not throttled"
}

func (c *Pod) starvedFinding(w Contention, confidence report.Confidence, whose string) check.Finding {
	summary := fmt.Sprintf("Container %s waits for a CPU %s of the time (%s), %s", w.Name, check.Percent(w.waited), w.window, w.besideQuota())
	part, known := w.due()
	if known && w.setKnown && part < 1 {
		summary += fmt.Sprintf(": its CPU weights guarantee %s of CPUs %s, that is %s, while ", check.Percent(part), w.set, check.Cores(part*float64(w.set.Size())))
		if slices.ContainsFunc(w.rungs, weightLevel.unread) {
			summary += "all its siblings run"
		} else {
			summary += "its siblings are busy"
		}
	} else {
		summary += ": other containers use its CPUs"
	}
	if w.usedKnown {
		summary += fmt.Sprintf("; it got %s", check.Cores(w.used))
	}
	if names := w.biggest(); len(names) > 0 {
		summary += "; most went to " + check.Join(names)
	}
	f := check.NewFinding(report.CPUStarvedByWeight, confidence, c.Subject(w.Name), summary+".")
	f.Headline, f.Figures = fmt.Sprintf("waits for a CPU %.0f%% of the time behind other containers", w.waited*100), w.waitFigures()
	if names := w.mostUsed(); names != "" {
		f.Figures = slices.Insert(f.Figures, 1, report.FigureCause.Row(fmt.Sprintf("It requests %s. The CPUs are busy with %s.", requestText(w.Resources.Requests.Cpu()), names)))
	}
	f.Because = append(f.Because, w.pressure...)
	f.Because = append(f.Because, w.times...)
	f.Because = append(f.Because, c.usedEvidence(w)...)
	f.Because = append(f.Because, c.quotaEvidence(w)...)
	f.Because = append(f.Because, c.setEvidence(w)...)
	for _, r := range w.rungs {
		f.Because = append(f.Because, c.rungEvidence(r)...)
	}
	f.Arithmetic, f.Harm = w.shareText(), w.waited
	used := 1.0 // the most that one thread can use
	if w.usedKnown {
		used = w.used
	}
	f.Starved = cputime.IsStarved(w.waited, used)
	if w.mostUsed() == "" {
		f.CapCause(report.Possible) // no busy sibling was seen
	} else {
		f.CapCause(confidence)
	}
	f.Remedies = c.starvedRemedies(w, whose)
	if !w.sampled || !w.complete() {
		c.Gaps.AddText("nodes/"+c.Node.Name+"/samples", "the usage or weight of some siblings was not read twice", "which siblings of "+w.OwnLevel().Label()+" use the CPUs, and how much", "two samples")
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
func (w *Contention) mostUsed() string {
	var parts []string
	for _, o := range w.rivalsByUse() {
		if o.cpus >= runnableShare && len(parts) < 2 {
			name, _, _ := strings.Cut(o.name, " (")
			parts = append(parts, fmt.Sprintf("%s (%s)", name, check.Cores(o.cpus)))
		}
	}
	return strings.Join(parts, ", ")
}

// seen is a sibling with the weight that it stands against.
type seen struct {
	rival
	against uint64
}

func (w *Contention) rivalsByUse() []seen {
	var all []seen
	for _, r := range w.rungs {
		for _, o := range r.rivals {
			if !o.unread {
				all = append(all, seen{o, r.weight})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b seen) int { return compareDesc(a.cpus, b.cpus) })
	return all
}

// biggest names the siblings that used most.
func (w *Contention) biggest() []string {
	all := w.rivalsByUse()
	var out []string
	for _, o := range all[:min(len(all), 3)] {
		out = append(out, fmt.Sprintf("%s with %s (weight %d against %d)", o.name, check.Cores(o.cpus), o.weight, o.against))
	}
	return out
}

func (c *Pod) usedEvidence(w Contention) []report.Evidence {
	total, ok := w.OwnLevel().Stat.UsageUsec()
	if !w.usedKnown || !ok {
		return nil
	}
	return []report.Evidence{c.FileEvidence(w.OwnLevel().Group.File("cpu.stat"), "usage_usec", fmt.Sprint(total),
		fmt.Sprintf("+%d µs in %s: %s used", w.OwnLevel().Rate.UsageUsec, w.OwnLevel().Between.Name(), check.Cores(w.used)))}
}

// quotaEvidence shows the quota that is the lesser cause of the waiting.
func (c *Pod) quotaEvidence(w Contention) []report.Evidence {
	local, ok := c.GrowthOf(w.OwnLevel().Group, facts.LocalThrottled)
	if w.quota == 0 {
		return nil
	}
	if !ok {
		return w.OwnLevel().Evidence()
	}
	return append(w.OwnLevel().Evidence(), local.Evidence(c.Host, "run-queue time under a quota, its own or one above, summed over CPUs: no thread waited longer for one")...)
}

func (c *Pod) setEvidence(w Contention) []report.Evidence {
	if !w.setKnown {
		return nil
	}
	return []report.Evidence{c.FileEvidence(w.OwnLevel().Group.File("cpuset.cpus.effective"), "", w.set.String(), "the CPUs it may run on")}
}

// shownRivals bounds the siblings that a report shows of one level.
const shownRivals = 3

func (c *Pod) rungEvidence(r weightLevel) []report.Evidence {
	if len(r.rivals) == 0 && !r.idle {
		return nil
	}
	var out []report.Evidence
	if r.weightErr == nil {
		out = append(out, c.FileEvidence(r.level.Group.File("cpu.weight"), "", fmt.Sprint(r.weight), "weight of "+r.level.Label()))
	}
	if r.idle {
		out = append(out, c.FileEvidence(r.level.Group.File("cpu.idle"), "", "1", r.level.Label()+" runs only when nothing else is runnable; the kubelet never sets it"))
	}
	for _, o := range r.rivals[:min(len(r.rivals), shownRivals)] {
		out = append(out, c.FileEvidence(o.group.File("cpu.weight"), "", fmt.Sprint(o.weight), "weight of its sibling, "+o.name))
		if stat, err := o.group.CPUStat(); err == nil && !o.unread {
			if total, ok := stat.UsageUsec(); ok {
				out = append(out, c.FileEvidence(o.group.File("cpu.stat"), "usage_usec", fmt.Sprint(total),
					fmt.Sprintf("+%d µs in %s by what may run on the container's CPUs: %s", o.usec, o.between.Name(), check.Cores(o.cpus))))
			}
		}
	}
	return out
}

func (r weightLevel) unread() bool {
	return slices.ContainsFunc(r.rivals, func(o rival) bool { return o.unread })
}

// shareText writes out the product of the shares.
func (w *Contention) shareText() string {
	var parts, factors []string
	for _, r := range w.rungs {
		if len(r.rivals) == 0 || r.weightErr != nil {
			continue
		}
		terms := []string{fmt.Sprint(r.weight)}
		rest, more := uint64(0), 0
		for i, o := range r.rivals {
			if i < shownRivals {
				terms = append(terms, fmt.Sprint(o.weight))
			} else {
				rest += o.weight
				more++
			}
		}
		if more > 0 {
			terms = append(terms, fmt.Sprintf("%d of %d others", rest, more))
		}
		text := fmt.Sprintf("%s: %d / (%s) = %s", r.level.Label(), r.weight, strings.Join(terms, " + "), check.Percent(r.share))
		if r.unread() {
			text += ", if all siblings run: how much they use was not read"
		}
		parts = append(parts, text)
		factors = append(factors, check.Percent(r.share))
	}
	part, known := w.due()
	if len(parts) == 0 || !known {
		return strings.Join(parts, "; ")
	}
	if len(factors) > 1 {
		parts = append(parts, fmt.Sprintf("%s = %s", strings.Join(factors, " × "), check.Percent(part)))
	}
	if w.setKnown {
		parts = append(parts, fmt.Sprintf("%s × %s = %s", check.Percent(part), check.Plural(int64(w.set.Size()), "CPU"), check.Cores(part*float64(w.set.Size()))))
	}
	if w.usedKnown {
		parts = append(parts, fmt.Sprintf("%s used + %s waited ≥ %s wanted%s", check.Cores(w.used), check.Percent(w.waited), check.Cores(w.wants()), w.upToLimit()))
	}
	return strings.Join(parts, "; ")
}

func (c *Pod) starvedRemedies(w Contention, whose string) []check.Remedy {
	var out []check.Remedy
	for _, r := range w.rungs {
		if r.idle {
			out = append(out, check.Remedy{
				Summary: "Find what set cpu.idle on " + r.level.Label() + ": an NRI plugin, a systemd drop-in or a manual change.",
				Effect:  "With cpu.idle 0, its weight applies again.",
			})
		}
	}
	if len(out) == 0 {
		out = append(out, c.moreWeight(w, whose))
	}
	return append(out, check.Remedy{
		Alternative: true,
		Summary:     "Limit or move the pod that uses the most CPU.",
		Effect:      "The freed CPU time goes to the waiting containers.",
	})
}

// moreWeight is the request that gives a container the weight for what it wants.
func (c *Pod) moreWeight(w Contention, whose string) check.Remedy {
	request := w.Resources.Requests.Cpu()
	r := check.Remedy{Summary: "Raise requests.cpu of container " + w.Name + whose + ". Its share of busy CPUs is proportional to the request."}
	if !w.usedKnown {
		r.Summary += " No value is suggested, because the container's demand was not measured."
	} else if w.wants() > request.AsApproximateFloat64() {
		want := cpulimit.RoundedQuantity(c.generousRequest(w))
		r = fix.Change(c.Pod, w.Name, fmt.Sprintf("Raise requests.cpu%s. Busy CPUs are shared in proportion to requests.", whose), corev1.ResourceList{corev1.ResourceCPU: want}, nil)
	}
	r.Effect = "The scheduler does not overcommit requests, so a request is available under contention."
	r.Warn(report.CautionSideEffect, "Other pods get less CPU time while the node is busy.")
	return r
}

// generousRequest goes from what the container wants at least towards what its runnable threads can use, as far as the node can
// hold. The first alone may be too little: PSI counts a thread that moves between CPUs only in part.
func (c *Pod) generousRequest(w Contention) float64 {
	most := min(w.runnable, max(1, 2*w.wants()))
	if limit := w.Resources.Limits.Cpu(); !limit.IsZero() {
		most = min(most, limit.AsApproximateFloat64())
	}
	if free, known := c.Unrequested(corev1.ResourceCPU); known {
		most = min(most, float64(free/100)/10)
	}
	return max(w.wants(), most)
}

// waitFigures are what a container got of what it wants, and how long it waited.
func (w *Contention) waitFigures() []report.Figure {
	out := []report.Figure{{Name: "waiting", Share: &w.waited, Text: check.Percent(w.waited) + " of the time, measured over " + w.window}}
	if w.usedKnown && w.wants() > 0 {
		got := min(w.used/w.wants(), 1)
		out = slices.Insert(out, 0, report.Figure{Name: "usage", Share: &got, Text: fmt.Sprintf("%s, but it needs at least %s", check.Cores(w.used), check.Cores(w.wants()))})
	}
	return out
}
