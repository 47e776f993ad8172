package cli

import (
	"testing"

	"github.com/noderes/kubectl-noderes/test/cases"
)

func TestNodeGroupOfClusterAPI(t *testing.T) {
	a := answerTo(t, "explain", "nodepool", "MachineDeployment/default/md-storage", "--from", cases.Path(t, "scale-down/unneeded-for-five-hours/bundle"))
	if a.Reason != "RemovalOverdue" {
		t.Errorf("%+v", a)
	}
}
