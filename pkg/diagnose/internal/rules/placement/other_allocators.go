package placement

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(claimNotAllocated, report.SandboxNotCreated) }

// Reasons of cpuset-drift where the kubelet is not the only allocator.
const (
	twoAllocators    report.Reason = "TwoAllocators"
	differsFromClaim report.Reason = "DiffersFromClaim"
)

// claimDrift compares a container's claim of CPUs with the cgroups.
func (c *podView) claimDrift(k facts.Container, claim managers.CPUClaim) []check.Finding {
	if !k.Running() {
		return nil
	}
	o, read := managers.ReadCPUSet(c.Pod, k)
	f := check.NewFinding(report.CPUSetDrift, report.Proven, c.Subject(k.Name), "", claim.AllocationEvidence())
	f.Key = claim.Name
	promised := fmt.Sprintf("ResourceClaim %s has %s", check.Truncate(claim.Name, 63), claim.AllocationEvidence().Value)
	if read {
		f.Because = append(f.Because, o.Evidence())
		f.Summary = fmt.Sprintf("Container %s runs on CPUs %s, and %s.", k.Name, o.CPUs, promised)
		f.Figures = []report.Figure{{Name: "cpuset", Text: o.CPUs.String() + ", but " + promised}}
	}
	switch static, known := c.StaticCPU(); {
	case static:
		if !read || claim.Matches(o.CPUs) {
			f.Cap(report.Likely) // the kubelet overwrites it when its shared pool next changes
			f.Summary, f.Figures = fmt.Sprintf("For container %s, %s.", k.Name, promised), []report.Figure{{Name: "claim", Text: promised}}
		}
		c.conflict(&f, managers.DRADriver)
	case !read:
		return nil
	case !claim.Matches(o.CPUs):
		f.Reason, f.ShortFix, f.Headline = differsFromClaim, "check the DRA driver", "does not run on the CPUs of its ResourceClaim"
		f.Remedies = []check.Remedy{c.checkDriver()}
		if !known {
			f.Remedies[0].Summary += " The kubelet's cpuManagerPolicy must be none."
		}
	default:
		if !c.neighborsOn(&f, o, claim) {
			return nil
		}
	}
	if read && c.Snap.Manifest().CapturedAt.Sub(k.Status.State.Running.StartedAt.Time) < c.host.reconcilePeriod() {
		f.Cap(report.Possible)
	}
	return []check.Finding{f}
}

// conflict describes the kubelet's static policy beside another allocator.
func (c *podView) conflict(f *check.Finding, other managers.Allocator) {
	f.Reason, f.ShortFix = twoAllocators, "set cpuManagerPolicy none"
	f.Headline = fmt.Sprintf("the static CPU Manager and %s both set its cpuset", other)
	f.Summary += fmt.Sprintf(" The kubelet's static policy and %s overwrite each other's cpusets.", other)
	if c.ConfigErr == nil {
		f.Because = append(f.Because, c.ConfigEvidence("cpuManagerPolicy", "static", "the kubelet writes the cpuset of every container"))
	}
	f.Remedies = []check.Remedy{{
		Summary:  fmt.Sprintf("Turn the static CPU Manager off, so that only %s sets cpusets.", other),
		Steps:    change.KubeletConfig(c.Node.Name, change.Field("none", "cpuManagerPolicy")),
		Cautions: report.Warn(report.CautionPrecondition, "The kubelet then gives no pod exclusive CPUs. It does not start with the old cpu_manager_state."),
	}, check.Instead(fmt.Sprintf("Keep the static policy, and remove %s from this node.", other))}
}

func (c *podView) checkDriver() check.Remedy {
	return check.Remedy{Summary: "Check that NRI is enabled in the container runtime, then restart the dra.cpu driver on this node, which rewrites all cpusets.",
		Steps: change.Inspect("", "get", "pods", "-A", "--field-selector", "spec.nodeName="+c.Node.Name)}
}

// neighborsOn describes the containers that run on a claim's CPUs without using the claim.
func (c *podView) neighborsOn(f *check.Finding, o managers.Observed, claim managers.CPUClaim) bool {
	sharing, _ := o.OverlappingContainers()
	sharing = slices.DeleteFunc(sharing, func(other managers.Observed) bool {
		same, ok := managers.CPUClaimOf(other.Pod, other.Container)
		return ok && same.Namespace == claim.Namespace && same.Name == claim.Name
	})
	if len(sharing) == 0 {
		return false
	}
	first := sharing[0]
	*f = check.NewFinding(report.ClaimedCPUsShared, f.Confidence, f.Subject, f.Summary, f.Because...)
	f.Key = claim.Name
	f.Headline = check.Plural(len(sharing), "other container") + " can run on its claimed CPUs"
	neighbor := fmt.Sprintf("%s/%s, container %s, has CPUs %s", first.Pod.Object.Namespace, first.Pod.Object.Name, first.Name, first.CPUs)
	f.Summary += fmt.Sprintf(" They are not exclusive: %s.", neighbor)
	f.Figures = []report.Figure{{Name: "claim", Text: fmt.Sprintf("%s has CPUs %s", claim.Name, o.CPUs)}, {Name: "neighbor", Text: neighbor}}
	f.Because, f.Remedies = append(f.Because, first.Evidence()), []check.Remedy{c.checkDriver()}
	return true
}

// movedByCRIO reports whether the pod's annotations explain a cpuset that differs from the kubelet's.
func (c *podView) movedByCRIO(k facts.Container, have, want, pool cpuset.Set) bool {
	reserved, known := c.managers.ReservedCPUs()
	if c.Partitioned() {
		return !known || have.IsSubsetOf(reserved)
	}
	return c.HasSharedCPUs(k.Name) && want.IsSubsetOf(have) && have.Difference(want).IsSubsetOf(pool.Union(reserved))
}

// sharedUnderOther replaces the kubelet's reasons for a shared pool where another allocator decides. It gives no finding for a
// container whose exclusive CPUs would not be visible.
func (c *podView) sharedUnderOther(k facts.Container, static bool) (findings []check.Finding, decides bool) {
	if _, claimed := managers.CPUClaimOf(c.Pod, k); claimed {
		return nil, true
	}
	unread := slices.ContainsFunc(managers.ClaimsOf(c.Node, c.Object, k), func(claim managers.Claim) bool { return !claim.Read })
	if static {
		return nil, unread || c.Partitioned()
	}
	if _, pinned := managers.ExclusiveCPUs(c.Pod, k); pinned || unread {
		return nil, true
	}
	other := managers.OtherAllocatorOn(c.Node)
	f := check.NewFinding(report.SharedPolicyNone, report.Likely, c.Subject(k.Name), "")
	f.Reason = "OtherAllocator"
	if o, by, confined := managers.RestrictedByOtherAllocator(c.Pod, k); confined {
		f.Summary = fmt.Sprintf("Container %s runs on CPUs %s, set by %s. The kubelet's CPU Manager policy is none.", k.Name, o.CPUs, by)
		f.Headline, f.Because = check.Headline(fmt.Sprintf("runs on CPUs %s, set by %s", o.CPUs, by)), []report.Evidence{o.Evidence()}
		return []check.Finding{f}, true
	}
	if !other.Runs {
		return nil, false
	}
	f.Summary = fmt.Sprintf("The kubelet gives container %s no exclusive CPUs. On this node, %s assigns them.", k.Name, other.Allocator)
	f.Because = []report.Evidence{other.Because}
	return []check.Finding{f}, true
}

// forAnyAllocator replaces a rule's fixes where the kubelet's settings have no effect on the container's CPUs or devices.
func forAnyAllocator(find func(*podView) []check.Finding, goal, shortFix string) func(*podView) []check.Finding {
	return func(c *podView) []check.Finding {
		out := find(c)
		for _, k := range managers.PinnedContainers(c.Pod) {
			for i := range out {
				if f := &out[i]; k.By != managers.Kubelet && f.Subject.Container == k.Name && f.Reason != exceedsNUMANode {
					f.ShortFix, f.Remedies = shortFix, []check.Remedy{allocatorRemedy(k.By, goal)}
				}
			}
		}
		return out
	}
}

func allocatorRemedy(by managers.Allocator, goal string) check.Remedy {
	const effect = "The kubelet's CPU and Topology Manager settings do not apply to these CPUs."
	if by == managers.DRADriver {
		return check.Remedy{Summary: fmt.Sprintf("Change the ResourceClaim to request %s, for example with a matchAttribute constraint. Then recreate the pod.", goal), Effect: effect}
	}
	where := "its NRI resource policy"
	if by != managers.NRIPlugin {
		where = "the program that writes the cpuset, such as an NRI plugin,"
	}
	return check.Remedy{Summary: fmt.Sprintf("Configure %s to give the container %s. Then recreate the pod.", where, goal), Effect: effect}
}

// claimNotAllocated finds a claim that keeps a pod on a node from starting. Only the scheduler allocates claims, before it binds a pod.
func claimNotAllocated(c *podView) []check.Finding {
	if c.Object.Spec.NodeName == "" || c.Object.Status.Phase != corev1.PodPending || c.Object.DeletionTimestamp != nil {
		return nil
	}
	for _, claim := range managers.PodClaims(c.Node, c.Object) {
		if unknown := !claim.Read && !claim.Missing; claim.Allocated || unknown {
			continue
		}
		state, fix := "was never allocated", "Recreate the pod without spec.nodeName, so that the scheduler allocates the claim. Use a nodeSelector to choose the node."
		if claim.Missing {
			state, fix = "does not exist", "Create the ResourceClaim, then recreate the pod without spec.nodeName."
		} else if class := claim.MissingClass(c.Node); class != "" {
			fix = fmt.Sprintf("Install the driver that provides DeviceClass %s, which does not exist. Then recreate the pod without spec.nodeName.", check.Clip(class))
		}
		f := check.NewFinding(report.SandboxNotCreated, report.Proven, c.Subject(""),
			fmt.Sprintf("The pod is bound to %s, but its ResourceClaim %s %s, so the kubelet cannot start it.", c.Node.Name, claim.Name, state),
			claim.Evidence("status.allocation", "absent", "the scheduler sets it before it binds a pod"), c.PodField("spec.nodeName", c.Node.Name, ""))
		f.Reason, f.Key, f.ShortFix = "ResourceClaimNotReserved", claim.Name, "remove spec.nodeName"
		f.Headline, f.Remedies = fmt.Sprintf("ResourceClaim %s %s", check.TruncateMiddle(claim.Name, 40), state), []check.Remedy{{Summary: fix}}
		return []check.Finding{f}
	}
	return nil
}
