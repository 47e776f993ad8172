package dump

import (
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

var troubleshoot = layout{
	name: "troubleshoot.sh support bundle",
	rules: []rule{
		named("cluster-resources/*", 1),
		named("cluster-resources/*/*", 1),
		named("cluster-resources/custom-resources/*.karpenter.sh.*", 2),
		named("cluster-resources/custom-resources/*.karpenter.sh/*", 2),
		{pattern: "cluster-resources/*-errors.json", wants: func(parts []string) bool { return failedKind(parts) != "" }, read: readCollectorErrors},
		{pattern: "cluster-info/cluster_version.json", read: readClusterVersion},
		{pattern: "node-metrics/*.json", read: func(r *reading, f file) error {
			_, err := r.statsSummary(f)
			return err
		}},
	},
	finish: (*reading).someNamespaces,
}

func failedKind(parts []string) string { return kinds[strings.TrimSuffix(parts[1], "-errors.json")] }

// readCollectorErrors notes that the collector failed to list a kind in some namespace.
func readCollectorErrors(r *reading, f file) error {
	data, err := r.content(f, snapshot.MaxFileBytes)
	r.failed[failedKind(f.parts)] = err != nil || strings.Trim(string(data), "[]{}nul \r\n") != ""
	return err
}

func readClusterVersion(r *reading, f file) error {
	data, err := r.content(f, 1<<20)
	if err != nil {
		return err
	}
	var version struct{ Info struct{ GitVersion string } }
	if err := json.Unmarshal(data, &version); err != nil {
		return skipError{err}
	}
	r.manifest.Server = version.Info.GitVersion
	return nil
}

// statsSummary adds a kubelet's /stats/summary to the node that it names, and returns that name.
func (r *reading) statsSummary(f file) (string, error) {
	data, err := r.content(f, snapshot.MaxFileBytes)
	if err != nil {
		return "", err
	}
	var summary struct {
		Node struct {
			NodeName string
			CPU      struct{ Time time.Time }
		}
	}
	if err := json.Unmarshal(data, &summary); err != nil || summary.Node.NodeName == "" {
		return "", skipError{errors.New("not a kubelet's stats summary")}
	}
	r.addNodeFile(summary.Node.NodeName, "stats-summary.json", data)
	r.takenAt(summary.Node.CPU.Time, "the kubelet's stats summary")
	return summary.Node.NodeName, nil
}
