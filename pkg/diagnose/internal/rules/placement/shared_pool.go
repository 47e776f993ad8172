package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(sharedPool, report.SharedNotGuaranteed, report.SharedFractionalCPU, report.SharedNoLimit, report.SharedPodLevel, report.SharedPolicyNone)
	podRule(sidecarBreaksGuaranteed, report.SidecarBreaksGuaranteed)
}

// sharedPool says why a container has no CPUs of its own: the first condition
// of the CPU Manager's static policy that fails (kubelet, guaranteedCPUs).
func sharedPool(c *podView) []check.Finding {
	static, known := c.StaticCPU()
	if !facts.IsActivePod(c.Object) || !known || c.Node.Name == "" {
		return nil
	}
	var out []check.Finding
	for _, k := range c.Containers() {
		if _, owns := c.OwnedCPUs(c.UID, k.Name); owns || k.Finished() {
			continue
		}
		if findings, decides := c.sharedUnderOther(k, static); decides {
			out = append(out, findings...)
			continue
		}
		n, why := alloc.GuaranteedCPUs(c.Object, k.Name, c.Rules)
		if static && n > 0 {
			continue // eligible: that it has none is for the replay to explain
		}
		code, text, because := c.sharedReason(k, static, why)
		if code == "" {
			continue
		}
		pool, poolEvidence := c.poolOf(k)
		summary := fmt.Sprintf("Container %s has no exclusive CPUs: %s", k.Name, text)
		if pool != "" {
			summary += "; it runs on CPUs " + pool
		}
		f := check.NewFinding(code, report.Proven, c.Subject(k.Name), summary+".", append(because, poolEvidence...)...)
		f.Harm = k.Resources.Requests.Cpu().AsApproximateFloat64()
		c.toOwnCPUs(&f, k)
		out = append(out, f)
	}
	return out
}

// toOwnCPUs says what lacks to a container that looks as if it were to have CPUs of its own: it asks for one or more with a limit as
// high, and its pod is Guaranteed or misses that by its memory alone.
func (c *podView) toOwnCPUs(f *check.Finding, k facts.Container) {
	request, limit := k.Resources.Requests.Cpu(), k.Resources.Limits.Cpu()
	guaranteed := alloc.QOSClass(c.Object, c.Rules) == corev1.PodQOSGuaranteed
	if k.Init || request.MilliValue() < 1000 && c.Object.Spec.Resources == nil || request.Cmp(*limit) != 0 {
		return
	}
	const wish = "For exclusive CPUs, "
	whole := resource.NewQuantity((request.MilliValue()+999)/1000, resource.DecimalSI)
	switch f.Code {
	case report.SharedFractionalCPU:
		if guaranteed && whole.Value() > 0 {
			amount := corev1.ResourceList{corev1.ResourceCPU: *whole}
			f.Headline = fmt.Sprintf("no exclusive CPUs: requests.cpu %s is not an integer", request)
			f.Remedies = []check.Remedy{fix.Recreate(c.Pod, k.Name, wish+"request a whole number of CPUs.", amount, amount)}
		}
	case report.SharedPolicyNone:
		if guaranteed && alloc.IsWhole(*request) {
			f.Headline = "no exclusive CPUs: cpuManagerPolicy is none"
			f.Remedies = []check.Remedy{{Summary: wish + "set cpuManagerPolicy: static and reservedSystemCPUs on the kubelet.",
				Steps: change.KubeletConfig(c.Node.Name, map[string]any{"cpuManagerPolicy": "static", "reservedSystemCPUs": "0"})}}
		}
	case report.SharedNotGuaranteed:
		offenders := alloc.QOSOffenders(c.Object, c.Rules)
		if own := slices.ContainsFunc(offenders, func(o alloc.Offender) bool { return o.Container == k.Name }); own && alloc.IsWhole(*request) {
			f.Headline = "no exclusive CPUs: " + notGuaranteedBecause(k)
			for _, o := range offenders[:min(3, len(offenders))] {
				f.Figures = append(f.Figures, offenderFigure(o))
			}
			f.Remedies = c.guaranteedRemedies(offenders)
			f.Remedies[0].Summary = wish + strings.ToLower(f.Remedies[0].Summary[:1]) + f.Remedies[0].Summary[1:]
		}
	case report.SharedPodLevel, report.SharedNoLimit:
		if c.Object.Spec.Resources == nil {
			return
		}
		f.Headline = "no exclusive CPUs: resources are set on the pod, not the container"
		f.Remedies = []check.Remedy{{Summary: wish + "set equal requests and limits with whole CPUs on the container, and remove the pod-level resources.", Effect: "Newer kubelets support both together with the PodLevelResourceManagers feature gate."}}
	}
}

func (c *podView) sharedReason(k facts.Container, static bool, why alloc.NoExclusive) (report.Code, string, []report.Evidence) {
	requests := c.PodField(k.Field("spec")+".resources.requests.cpu", check.QuantityOrNone(k.Resources.Requests, corev1.ResourceCPU), "")
	if !static {
		because := c.ConfigEvidence("cpuManagerPolicy", c.Config.CPUManagerPolicy, "no container on the node gets exclusive CPUs")
		if c.ConfigErr != nil {
			state, _ := c.CPUState()
			because = c.FileEvidence(facts.CPUStatePath, "policyName", state.PolicyName, "no container on the node gets exclusive CPUs")
		}
		return report.SharedPolicyNone, "the kubelet's CPU Manager policy is none", []report.Evidence{because}
	}
	switch why {
	case alloc.NotGuaranteed:
		text := "the pod is " + string(alloc.QOSClass(c.Object, c.Rules)) + ", not Guaranteed"
		because := []report.Evidence{c.PodField("status.qosClass", string(alloc.QOSClass(c.Object, c.Rules)), "")}
		offenders, offences := c.offenders()
		if offenders != "" {
			text += " (" + offenders + ")"
		}
		because = append(because, offences...)
		return report.SharedNotGuaranteed, text, because
	case alloc.Fractional:
		return report.SharedFractionalCPU, fmt.Sprintf("it requests %s, which is not a whole number of CPUs", k.Resources.Requests.Cpu()), []report.Evidence{requests}
	case alloc.Uncountable:
		return report.SharedFractionalCPU, fmt.Sprintf("it requests %s CPUs, which overflows int64 in millicores and fails the kubelet's integer check", k.Resources.Requests.Cpu()), []report.Evidence{requests}
	case alloc.NoRequest:
		if q, ok := k.Resources.Requests[corev1.ResourceCPU]; ok {
			return report.SharedNoLimit, fmt.Sprintf("its CPU request is %s, not above zero", q.String()), []report.Evidence{requests}
		}
		return report.SharedNoLimit, "it has no CPU request", []report.Evidence{requests}
	case alloc.PodLevelResources:
		return report.SharedPodLevel, "the pod has pod-level resources, and the PodLevelResourceManagers feature gate is off",
			[]report.Evidence{c.PodField("spec.resources", podLevelText(c.Object), "")}
	case alloc.ContainerNotGuaranteed:
		return report.SharedPodLevel, "the pod has pod-level resources, and the container does not set equal CPU and memory requests and limits",
			[]report.Evidence{c.PodField("spec.resources", podLevelText(c.Object), ""), requests}
	default:
		return "", "", nil
	}
}

// poolOf is the CPU set that a sharing container runs on: the cgroup's, else
// the checkpoint's default set.
func (c *podView) poolOf(k facts.Container) (string, []report.Evidence) {
	if live, file, ok := c.LiveCPUs(k.Name); ok {
		return live, []report.Evidence{c.FileEvidence(file, "", live, "the cgroup's cpuset")}
	}
	if state, ok := c.CPUCheckpoint(); ok && state.PolicyName == "static" {
		return state.Default.String(), []report.Evidence{c.FileEvidence(facts.CPUStatePath, "defaultCpuSet", state.Default.String(), "the shared pool")}
	}
	return "", nil
}

// sidecarBreaksGuaranteed speaks of a container that would own CPUs if another
// one of its pod did not keep the pod from being Guaranteed. Init containers
// count for the QoS class.
func sidecarBreaksGuaranteed(c *podView) []check.Finding {
	if static, known := c.StaticCPU(); !facts.IsActivePod(c.Object) || !static || !known {
		return nil
	}
	return c.brokenGuarantees()
}

// brokenGuarantees is what the spec alone decides of that.
func (c *podView) brokenGuarantees() []check.Finding {
	if alloc.QOSClass(c.Object, c.Rules) == corev1.PodQOSGuaranteed || c.Object.Spec.Resources != nil {
		return nil
	}
	offenders := alloc.QOSOffenders(c.Object, c.Rules)
	broken := func(name string) bool {
		return slices.ContainsFunc(offenders, func(o alloc.Offender) bool { return o.Container == name })
	}
	var losers []string
	for _, k := range c.Containers() {
		cpu := k.Resources.Requests.Cpu()
		if !k.Init && len(k.Resources.Claims) == 0 && !broken(k.Name) && cpu.Sign() > 0 && alloc.IsWhole(*cpu) {
			losers = append(losers, k.Name)
		}
	}
	if len(losers) == 0 {
		return nil
	}
	var out []check.Finding
	for _, name := range losers {
		f := check.NewFinding(report.SidecarBreaksGuaranteed, report.Proven, c.Subject(name), "")
		parts, because := c.offenders()
		f.Because = append(f.Because, because...)
		f.Summary = fmt.Sprintf("Container %s requests whole CPUs with equal requests and limits, but gets no exclusive CPUs: the pod is %s because of %s.",
			name, alloc.QOSClass(c.Object, c.Rules), parts)
		first := offenders[0]
		f.Headline = "no exclusive CPUs: the pod is not Guaranteed because of " + cmp.Or(first.Container, "its pod-level resources")
		const most = 3
		for _, o := range offenders[:min(most, len(offenders))] {
			f.Figures = append(f.Figures, offenderFigure(o))
		}
		f.Remedies = c.guaranteedRemedies(offenders)
		if first.Limit != nil && !first.Limit.IsZero() {
			f.ShortFix = "raise requests to the limits"
		}
		out = append(out, f)
	}
	return out
}

// guaranteedRemedies make requests and limits equal: by a command where one container is
// in the way and has limits, to which its requests can be raised without harm to it.
func (c *podView) guaranteedRemedies(offenders []alloc.Offender) []check.Remedy {
	r := check.Remedy{Summary: "Set CPU and memory requests equal to limits in every container, including init containers."}
	amounts := corev1.ResourceList{}
	name, known := offenders[0].Container, true
	for _, o := range offenders {
		if known = known && o.Limit != nil && !o.Limit.IsZero() && o.Container != "" && o.Container == name; known {
			amounts[o.Resource] = *o.Limit
		}
	}
	switch {
	case known:
		r = fix.Recreate(c.Pod, name, fmt.Sprintf("Raise the requests of %s to its limits.", name), amounts, amounts)
	case name != "" && !slices.ContainsFunc(offenders, func(o alloc.Offender) bool { return o.Container != name }):
		r.Summary = fmt.Sprintf("Set CPU and memory limits on %s, with equal requests. The amounts it needs are unknown.", name)
	}
	r.Effect = "The pod becomes Guaranteed. Containers with integer CPU requests get exclusive CPUs; the others stay in the shared pool."
	return []check.Remedy{r}
}

// offenders names what keeps the pod from being Guaranteed: the first few, for
// a pod may have hundreds of containers.
func (c *podView) offenders() (string, []report.Evidence) {
	const most = 6
	all := alloc.QOSOffenders(c.Object, c.Rules)
	var parts []string
	var because []report.Evidence
	for _, o := range all[:min(most, len(all))] {
		parts = append(parts, offenderText(o))
		because = append(because, c.offenderEvidence(o))
	}
	if more := len(all) - most; more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(parts, "; "), because
}

func offenderFigure(o alloc.Offender) report.Figure {
	text := fmt.Sprintf("%s request %s, limit %s", o.Resource, orNone(o.Request), orNone(o.Limit))
	if o.Container == "" {
		return report.Figure{Name: "pod", Text: text}
	}
	return report.Figure{Name: "container", Text: o.Container + ": " + text}
}

func offenderText(o alloc.Offender) string {
	kind := "container"
	if o.Init {
		kind = "init container"
	}
	if o.Container == "" {
		return fmt.Sprintf("the pod-level resources (%s: request %s, limit %s)", o.Resource, orNone(o.Request), orNone(o.Limit))
	}
	return fmt.Sprintf("%s %s (%s: request %s, limit %s)", kind, o.Container, o.Resource, orNone(o.Request), orNone(o.Limit))
}

func orNone(q *resource.Quantity) string {
	if q == nil {
		return "none"
	}
	return q.String()
}

func (c *podView) offenderEvidence(o alloc.Offender) report.Evidence {
	field := fmt.Sprintf("spec.containers[%s].resources %s", o.Container, o.Resource)
	switch {
	case o.Container == "":
		field = fmt.Sprintf("spec.resources %s", o.Resource)
	case o.Init:
		field = fmt.Sprintf("spec.initContainers[%s].resources %s", o.Container, o.Resource)
	}
	return c.PodField(field, fmt.Sprintf("request %s, limit %s", orNone(o.Request), orNone(o.Limit)), "Guaranteed needs both, equal and not zero")
}

func podLevelText(pod *corev1.Pod) string {
	if pod.Spec.Resources == nil {
		return "none"
	}
	r := pod.Spec.Resources
	return fmt.Sprintf("requests cpu %s memory %s, limits cpu %s memory %s",
		check.QuantityOrNone(r.Requests, corev1.ResourceCPU), check.QuantityOrNone(r.Requests, corev1.ResourceMemory),
		check.QuantityOrNone(r.Limits, corev1.ResourceCPU), check.QuantityOrNone(r.Limits, corev1.ResourceMemory))
}

// notGuaranteedBecause names what keeps a container out of the Guaranteed class.
func notGuaranteedBecause(k facts.Container) string {
	for _, name := range []corev1.ResourceName{corev1.ResourceMemory, corev1.ResourceCPU} {
		if limit := k.Resources.Limits[name]; limit.IsZero() {
			return "limits." + string(name) + " is not set"
		}
	}
	return "requests and limits differ"
}
