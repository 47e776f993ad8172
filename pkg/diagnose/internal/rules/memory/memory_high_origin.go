package memory

import (
	"fmt"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(memoryHighDiffers, report.MemoryFilesDifferFromSpec) }

// highOrigin is where a value of memory.high comes from, and what to do about it.
type highOrigin struct {
	because    []report.Evidence
	arithmetic string
	remedies   []check.Remedy
}

// highOriginOf looks for the value among those that the kubelet writes now, by
// its configuration and version, then among those that it wrote by an earlier
// one: a running container keeps its file.
func highOriginOf(c *facts.Pod, m memcg.Group, high cgroup.Limit, highErr error) highOrigin {
	var o highOrigin
	amounts, field := amounts(c, m)
	for _, list := range []struct {
		name   string
		values corev1.ResourceList
	}{{"requests", amounts.Requests}, {"limits", amounts.Limits}} {
		if q, ok := list.values[corev1.ResourceMemory]; ok {
			o.because = append(o.because, c.PodField(field+".resources."+list.name+".memory", q.String(), ""))
		}
	}
	factor, hasFactor := c.Config.ThrottlingFactor(c.Rules.Minor)
	if hasFactor && c.ConfigErr == nil {
		means := "memory.high = request + (limit − request) × factor, rounded down to a page"
		if !c.Config.IsSet("memoryThrottlingFactor") {
			means += "; the default in this version"
		}
		o.because = append(o.because, c.ConfigEvidence("memoryThrottlingFactor", fmt.Sprint(factor), means))
	}
	least, effect := uint64(0), "memory.high rises with the limit."
	if bytes, text := lowestLimit(c, m, factor); hasFactor && text != "" {
		least, effect = bytes, text
	}
	raise, ok := raiseCgroupLimitFix(c, m, memsize.Need{Limit: max(least, 2*m.Limit.Bytes), Why: "a higher limit also raises memory.high."})
	var instead string
	if !ok {
		raise.Summary = "Raise limits.memory."
		instead = "Set requests.memory equal to the limit, so that the kubelet sets no memory.high."
	}
	raise.Effect = effect + " Demand is unknown because memory.high caps current usage."
	unset := check.Remedy{
		Summary: "Raise memoryThrottlingFactor, or remove it on kubelet 1.37 or later, then recreate the pods.",
		Steps:   nodefix.SetKubelet(c.Node.Name, "memoryThrottlingFactor"),
		Effect:  "The container can then use its whole limit, and is OOM-killed above it.",
	}
	switch want, stale, ok := highValue(c, m, high); {
	case highErr != nil || c.ConfigErr != nil || !c.RulesExact:
		o.remedies = append(raise.WithInstead(instead), unset)
	case !ok:
		o.because = append(o.because, c.FileEvidence(m.Group.File("memory.high"), "", high.String(), "not set by the kubelet: a systemd drop-in (MemoryHigh), an NRI plugin or a user set it"))
		o.remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Find what set memory.high and revert it. Restarting the container restores the kubelet's value."}}
	case stale != "":
		o.arithmetic = want.Arithmetic
		o.because = append(o.because, c.FileEvidence(m.Group.File("memory.high"), "", high.String(), "the value for "+stale+": the container predates the current kubelet configuration"))
		o.remedies = []check.Remedy{fix.Restart(c, "Recreate the pod. A running container keeps the memory.high that it started with.")}
	default:
		o.arithmetic = want.Arithmetic
		o.remedies = append(raise.WithInstead(instead), unset)
	}
	return o
}

// amounts are the requests and limits that the group's memory.high follows
// from, and where they stand: the container's, or the pod's own.
func amounts(c *facts.Pod, m memcg.Group) (corev1.ResourceRequirements, string) {
	if m.IsPod(c) {
		if c.Object.Spec.Resources == nil {
			return corev1.ResourceRequirements{}, "spec"
		}
		return *c.Object.Spec.Resources, "spec"
	}
	for _, k := range c.Containers() {
		if k.Name == m.Container {
			return k.Resources, k.Field("spec")
		}
	}
	return corev1.ResourceRequirements{}, ""
}

// highValue is the kubelet's value that memory.high has. stale names the
// configuration of another time that gives it.
func highValue(c *facts.Pod, m memcg.Group, high cgroup.Limit) (want cgroup.Value, stale string, ok bool) {
	now := c.Settings(c.UID)
	if v, ok := highOf(c, m, high, now); ok {
		return v, "", true
	}
	earlier := now
	factor := 0.9
	earlier.MemoryQoS, earlier.MemoryThrottlingFactor = true, &factor
	if v, ok := highOf(c, m, high, earlier); ok {
		return v, "memoryThrottlingFactor 0.9, the default up to 1.36", true
	}
	return cgroup.Value{}, "", false
}

func highOf(c *facts.Pod, m memcg.Group, high cgroup.Limit, s cgroup.Settings) (cgroup.Value, bool) {
	for _, view := range facts.ResourceViews {
		files := cgroup.PodValues(c.Object, view, s)
		if !m.IsPod(c) {
			files, _ = cgroup.ContainerValues(c.Object, m.Container, view, s)
		}
		for _, f := range files {
			if f.File != "memory.high" {
				continue
			}
			if v, ok := f.Accepts(high.String()); ok {
				return v, true
			}
		}
	}
	return cgroup.Value{}, false
}

// lowestLimit says from which limit on memory.high would lie above what is in
// use now: the formula the other way round. It is empty where the container has
// no limit, or does not use more than its request.
func lowestLimit(c *facts.Pod, m memcg.Group, factor float64) (uint64, string) {
	amounts, _ := amounts(c, m)
	request := float64(amounts.Requests.Memory().Value())
	used := float64(m.Current)
	if amounts.Limits.Memory().IsZero() || m.CurrentErr != nil || factor <= 0 || used <= request {
		return 0, ""
	}
	least := request + (used-request)/factor
	if least > math.MaxInt64 {
		return 0, ""
	}
	return uint64(least), fmt.Sprintf("memory.high exceeds current usage with a limit of %s or more: %.0f + (%.0f − %.0f) / %v = %.0f bytes.",
		check.Bytes(uint64(least)), request, used, request, factor, least)
}

// memoryHighDiffers compares memory.high with what the kubelet writes, or where
// it writes none with what a new cgroup has. A value that another configuration
// gives is stale and not another's: a running container keeps its file.
func memoryHighDiffers(c *facts.Pod) []check.Finding {
	if !c.RulesExact || c.ConfigErr != nil {
		return nil
	}
	var out []check.Finding
	for _, m := range memoryGroups(c) {
		wants, subject := c.PodWants(), c.Subject("")
		if !m.IsPod(c) {
			wants, subject = c.ContainerWants(m.Container), c.Subject(m.Container)
		}
		text, _ := cgroup.DefaultText("memory.high")
		want := cgroup.FileValues{File: "memory.high", Accept: []cgroup.Value{{Text: text, Rule: "the kubelet configuration sets none"}}}
		if i := slices.IndexFunc(wants, func(f cgroup.FileValues) bool { return f.File == want.File }); i >= 0 {
			want = wants[i]
		}
		high, err := m.Group.MemoryHigh()
		if err != nil {
			continue
		}
		for _, f := range diagnosis.CompareFile(c.Node, report.MemoryFilesDifferFromSpec, subject, m.Who, m.Group, want) {
			_, stale, known := highValue(c, m, high)
			if high.Max {
				stale, known = "a configuration without memory.high", true
			}
			if known && stale != "" {
				f.Cap(report.Likely)
				f.Summary = fmt.Sprintf("memory.high of %s is %q, the value for %s, but the kubelet would now set %s. The container predates the current kubelet configuration.", m.Who, high, stale, diagnosis.FormatAcceptedValues(want.Accept))
				f.Remedies = []check.Remedy{fix.Restart(c, "Recreate the pod. A running container keeps the memory.high that it started with.")}
			}
			if times, local, ok := m.EventCount("high"); ok && times > 0 && !(m.IsPod(c) && !local) {
				f.Summary = fmt.Sprintf("%s memory.high has throttled %s %s.", f.Summary, m.Who, check.Plural(times, "time"))
				f.Because = append(f.Because, memoryEventEvidence(c, m, "high", "memory.high throttling events")...)
			}
			out = append(out, f)
		}
	}
	return out
}
