package memory

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// littleApart is the share of what is in use from which two ways to count it
// are apart enough to be told apart.
const littleApart = 0.05

// usage names the figures that different tools give for the same memory.
type usage struct {
	because    []report.Evidence
	arithmetic string // begins with "; ", or is empty
	top        string // what kubectl top shows, "" where that is not known or no other figure
}

// usageOfGroup explains memory.current, the working set (kubectl top, eviction)
// and RSS where they are more than a little apart.
func usageOfGroup(c *facts.Pod, m memcg.Group) usage {
	if m.CurrentErr != nil || m.StatErr != nil {
		return usage{}
	}
	set, okSet := cgroup.WorkingSet(m.Current, m.Stat)
	anon, okAnon := m.Stat.Anon()
	apart := func(v uint64) bool { return float64(m.Current)-float64(v) > littleApart*float64(m.Current) }
	if !(okSet && apart(set)) && !(okAnon && apart(anon)) {
		return usage{}
	}
	u := usage{because: []report.Evidence{c.FileEvidence(m.Group.File("memory.current"), "", fmt.Sprint(m.Current),
		"all charged memory, including page cache (container_memory_usage_bytes)")}}
	if okSet {
		inactive, _ := m.Stat.InactiveFile()
		u.because = append(u.because, c.FileEvidence(m.Group.File("memory.stat"), "inactive_file", fmt.Sprint(inactive),
			fmt.Sprintf("memory.current − inactive_file is the working set that kubectl top and eviction use: %s", check.Bytes(set))))
		u.top = check.Bytes(set)
		u.arithmetic = fmt.Sprintf("; working set (kubectl top) %d − %d = %d", m.Current, inactive, set)
	}
	if okAnon {
		u.because = append(u.because, c.FileEvidence(m.Group.File("memory.stat"), "anon", fmt.Sprint(anon), memcg.AnonMeans))
	}
	return u
}
