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
	var metricsDenial, execDenial, kubeletDenial *snapshot.Gap
	gaps, _ := s.snap.Gaps()
	for i, g := range gaps {
		parts := strings.SplitN(g.Path, "/", 3)
		switch file := parts[len(parts)-1]; {
		case g.Reason != snapshot.ReasonForbidden || g.Detail == "":
			continue
		case g.Path == facts.PodMetricsFile:
			metricsDenial = &gaps[i]
		case file == "stats-summary.json":
			kubeletDenial = &gaps[i]
		case strings.HasPrefix(file, "root/sys/fs/cgroup/"):
			execDenial = &gaps[i]
		}
	}
	for _, g := range []*snapshot.Gap{metricsDenial, execDenial, kubeletDenial} {
		if g != nil {
			s.gaps.AddError(g.Path, &snapshot.GapError{Gap: *g}, "CPU throttling and memory usage of pods", "")
		}
	}
	namespace := s.scope.Pods.Namespace
	mayExec := facts.ReadAccess(s.snap).Allowed("create", change.Pod(namespace, ""), "exec")
	switch {
	case kubeletDenial == nil, s.out.Pods.Measured > 0 && execDenial == nil:
		return ""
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
