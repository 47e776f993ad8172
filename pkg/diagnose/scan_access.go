package diagnose

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// missingAccess returns a hint on the smallest permission or flag that would let the scan measure more pods, or "" if none is needed.
// It also adds the reads that RBAC denied to the scan's list of missing data.
func (s *scanner) missingAccess() string {
	if pods := s.out.Pods; pods.Measured >= pods.Total {
		return ""
	}
	metricsDenial, execDenial, kubeletDenial := usageReadDenials(s.snap)
	for _, g := range []*snapshot.Gap{metricsDenial, execDenial, kubeletDenial} {
		if g != nil {
			s.gaps.AddError(g.Path, &snapshot.GapError{Gap: *g}, "CPU throttling and memory usage of pods", "")
		}
	}
	namespace := s.scope.Pods.Namespace
	mayExec := facts.ReadAccess(s.snap).Allowed("create", change.Pod(namespace, ""), "exec")
	measuredWithoutDenial := s.out.Pods.Measured > 0 && execDenial == nil
	if kubeletDenial == nil || measuredWithoutDenial {
		return ""
	}
	// The kubelet's stats were denied. They are suggested last, because the alternatives need less access.
	switch {
	case execDenial != nil:
		return "cgroup stats: " + execDenial.Detail
	case mayExec == facts.Yes && namespace != "":
		return "cgroup stats: use --access=exec"
	case metricsDenial != nil:
		return "usage: " + metricsDenial.Detail
	case namespace != "":
		return "cgroup stats: needs --access=exec, and create pods/exec in namespace " + namespace
	}
	return "kubelet stats: " + kubeletDenial.Detail
}

// usageReadDenials returns the last gap that RBAC caused in each source of pod usage: the Metrics API, the cgroup files that are read by
// exec, and the kubelet's stats. A result is nil if that source was not denied.
func usageReadDenials(s *snapshot.Snapshot) (metricsDenial, execDenial, kubeletDenial *snapshot.Gap) {
	gaps, _ := s.Gaps()
	for i, g := range gaps {
		if g.Reason != snapshot.ReasonForbidden || g.Detail == "" {
			continue
		}
		parts := strings.SplitN(g.Path, "/", 3) // the path of a node's file is nodes/NAME/FILE
		file := parts[len(parts)-1]
		switch {
		case g.Path == facts.PodMetricsFile:
			metricsDenial = &gaps[i]
		case file == "stats-summary.json":
			kubeletDenial = &gaps[i]
		case strings.HasPrefix(file, "root/sys/fs/cgroup/"):
			execDenial = &gaps[i]
		}
	}
	return metricsDenial, execDenial, kubeletDenial
}
