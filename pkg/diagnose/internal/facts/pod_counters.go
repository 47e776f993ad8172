package facts

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
)

// OwnCadvisor returns the cAdvisor counters of this pod's cgroups, by cgroup path.
func (c *Pod) OwnCadvisor() (map[string]kubeletstats.Counters, error) {
	_, err := c.Cadvisor()
	return ownCounters(c), err
}

var ownCounters = MemoizePerPod(func(c *Pod) map[string]kubeletstats.Counters {
	all, _ := c.Cadvisor()
	own, inSlice := map[string]kubeletstats.Counters{}, strings.ReplaceAll(c.UID, "-", "_")
	for path, counters := range all {
		if strings.Contains(path, c.UID) || strings.Contains(path, inSlice) {
			own[path] = counters
		}
	}
	return own
})
