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
	var metrics, exec, kubelet *snapshot.Gap
	gaps, _ := s.s.Gaps()
	for i, g := range gaps {
		parts := strings.SplitN(g.Path, "/", 3)
		switch file := parts[len(parts)-1]; {
		case g.Reason != snapshot.ReasonForbidden || g.Detail == "":
			continue
		case g.Path == facts.PodMetricsFile:
			metrics = &gaps[i]
		case file == "stats-summary.json":
			kubelet = &gaps[i]
		case strings.HasPrefix(file, "root/sys/fs/cgroup/"):
			exec = &gaps[i]
		}
	}
	for _, g := range []*snapshot.Gap{metrics, exec, kubelet} {
		if g != nil {
			s.gaps.AddError(g.Path, &snapshot.GapError{Gap: *g}, "CPU throttling and memory usage of pods", "")
		}
	}
	namespace := s.scope.Pods.Namespace
	mayExec := facts.ReadAccess(s.s).Allowed("create", change.Pod(namespace, ""), "exec")
	switch {
	case kubelet == nil, s.out.Pods.Measured > 0 && exec == nil:
		return ""
	case exec != nil:
		return "cgroup stats: " + exec.Detail
	case mayExec == facts.Yes && namespace != "":
		return "cgroup stats: use --access=exec"
	case metrics != nil:
		return "usage: " + metrics.Detail
	case namespace != "":
		return "cgroup stats: needs --access=exec, and create pods/exec in namespace " + namespace
	}
	return "kubelet stats: " + kubelet.Detail
}
