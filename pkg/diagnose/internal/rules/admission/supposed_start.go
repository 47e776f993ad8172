package admission

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/noderes/kubectl-noderes/pkg/alloc/kubeletconfig"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// adaptFixesToSimulatedSettings removes the commands from the fixes of a finding that holds only with the settings of --set. The node does
// not have these settings, so a drain or a restart would evict its pods for nothing. An edit of the kubelet belongs in the new settings.
func adaptFixesToSimulatedSettings(n *nodeView, f *check.Finding) {
	if len(n.Supposed) == 0 {
		return
	}
	onlyVersion := len(n.Supposed) == 1 && n.SupposedVersion != ""
	f.Remedies = slices.Clone(f.Remedies)
	for i := range f.Remedies {
		switch r := &f.Remedies[i]; {
		case check.ChangesKubelet(*r) && onlyVersion:
			r.Steps = kubeletEdits(r.Steps).In("the kubelet's configuration, before you change its version")
		case check.ChangesKubelet(*r):
			r.Summary = "In the new settings: " + r.Summary
			r.Steps = kubeletEdits(r.Steps).In("the settings that you plan to apply")
		case check.IsAdvice(*r):
			r.Steps = nil
		case r.Steps.Runnable() && r.Steps.Effect() != change.Reads && r.Intent == nil:
			*r = check.Remedy{Summary: "When you apply these settings: " + r.Summary, Alternative: r.Alternative}
		}
	}
}

// kubeletEdits leaves out the steps around an edit of the kubelet, such as its restart.
func kubeletEdits(steps change.Steps) change.Steps {
	return slices.DeleteFunc(slices.Clone(steps), func(step change.Step) bool { return len(step.Edits) == 0 }).Manual()
}

// cgroupV1AfterUpgrade reports an upgrade past 1.34 of a node with cgroup v1. It is not proven: /configz of an older kubelet shows
// failCgroupV1 as false whether or not the file sets it.
func cgroupV1AfterUpgrade(n *nodeView) []check.Finding {
	onV1 := n.TreeErr == nil && (n.Mode == cgroup.V1 || n.Mode == cgroup.Hybrid)
	if n.SupposedVersion == "" || n.Object == nil || !onV1 {
		return nil
	}
	now, err := version.ParseGeneric(n.Object.Status.NodeInfo.KubeletVersion)
	var defaults kubeletconfig.Config
	if err != nil || defaults.FailsOnCgroupV1(int(now.Minor())) || !defaults.FailsOnCgroupV1(n.Rules.Minor) {
		return nil
	}
	f := check.NewFinding(report.KubeletConfigInvalid, report.Likely, n.Subject(),
		"Since 1.35, the kubelet does not start on a node with cgroup v1 unless its configuration sets failCgroupV1: false.",
		n.FileEvidence("sys/fs/cgroup", "", "cgroup v1", "no cgroup.controllers at the root of the hierarchy"))
	f.Reason = "CgroupV1"
	f.Key = "failCgroupV1"
	f.ShortFix = "switch to cgroup v2"
	f.Headline = "kubelet " + n.SupposedVersion + " does not start on cgroup v1 by default"
	f.Remedies = []check.Remedy{{Summary: "Before the upgrade, switch the node to cgroup v2."}, check.Instead("To stay on cgroup v1, set failCgroupV1: false in the kubelet configuration.")}
	return []check.Finding{f}
}
