package kubeletconfig

import (
	"fmt"
	"os"
	"testing"
)

func TestNewestKubeletHasItsModuleAndGates(t *testing.T) {
	if _, err := os.Stat(fmt.Sprintf("../../../test/kubelet/1.%d/go.mod", MaxMinor)); err != nil {
		t.Errorf("make conformance-all does not run the newest kubelet: %v", err)
	}
	for gate, stages := range gateStages {
		if stages[len(stages)-1] == none {
			t.Errorf("%s has no stage in 1.%d", gate, MaxMinor)
		}
	}
}
