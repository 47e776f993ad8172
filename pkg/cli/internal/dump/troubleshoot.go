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
		kindFromPathRule("cluster-resources/*", 1),
		kindFromPathRule("cluster-resources/*/*", 1),
		kindFromPathRule("cluster-resources/custom-resources/*.karpenter.sh.*", 2),
		kindFromPathRule("cluster-resources/custom-resources/*.karpenter.sh/*", 2),
		{pattern: "cluster-resources/*-errors.json", wants: func(parts []string) bool { return kindOfErrorsFile(parts) != "" }, read: readCollectorErrors},
		{pattern: "cluster-info/cluster_version.json", read: readClusterVersion},
		{pattern: "node-metrics/*.json", read: func(r *reading, f file) error {
			_, err := r.addStatsSummary(f)
			return err
		}},
	},
	finish: (*reading).markPartialLists,
}

// kindOfErrorsFile returns the kind that a path such as cluster-resources/pods-errors.json refers to, or "" if the kind is not read.
func kindOfErrorsFile(parts []string) string {
	return kinds[strings.TrimSuffix(parts[1], "-errors.json")]
}

// readCollectorErrors reads a support bundle's KIND-errors.json, and records whether the collector failed to list that kind.
func readCollectorErrors(r *reading, f file) error {
	data, err := r.readIntoMemory(f, snapshot.MaxFileBytes)
	// Without errors, the file holds null, [] or {}.
	r.failed[kindOfErrorsFile(f.parts)] = err != nil || strings.Trim(string(data), "[]{}nul \r\n") != ""
	return err
}

func readClusterVersion(r *reading, f file) error {
	data, err := r.readIntoMemory(f, 1<<20)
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

// addStatsSummary adds a kubelet's /stats/summary to the files of the node that it names, and returns that node's name.
func (r *reading) addStatsSummary(f file) (string, error) {
	data, err := r.readIntoMemory(f, snapshot.MaxFileBytes)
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
	r.updateCaptureTime(summary.Node.CPU.Time, "the kubelet's stats summary")
	return summary.Node.NodeName, nil
}
