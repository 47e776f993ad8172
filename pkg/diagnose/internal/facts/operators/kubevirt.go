package operators

import (
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// VirtualMachine is what decides the eviction of a KubeVirt VM. It follows admitLauncherPod in pod-eviction-admitter.go of virt-api.
type VirtualMachine struct {
	// MustMigrate is Yes if KubeVirt refuses to shut the VM down.
	MustMigrate, CanMigrate facts.Answer
}

type machinesKey struct{}

// VirtualMachineOf returns the VM that a pod runs, if any. Without its VirtualMachineInstance, a claim that is not shared shows that it
// cannot migrate, and the PodDisruptionBudget of an older KubeVirt that it must.
func VirtualMachineOf(s *snapshot.Snapshot, pod *corev1.Pod, hasPDB bool) (machine VirtualMachine, found bool) {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil || owner.Kind != "VirtualMachineInstance" {
		return machine, false
	}
	machines := s.Derived(machinesKey{}, func() map[types.NamespacedName]VirtualMachine { return readMachines(s) })
	machine, wasRead := machines[types.NamespacedName{Namespace: pod.Namespace, Name: owner.Name}]
	if hasPDB && !wasRead {
		machine.MustMigrate = facts.Yes
	}
	isExclusive := func(name string) bool {
		claim, _ := facts.SchedulerView(s).Storage.Claim(pod.Namespace, name)
		isCopied := strings.HasPrefix(name, "persistent-state-for-") // the state of the TPM and the firmware
		return claim != nil && !isCopied && !slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteMany)
	}
	if machine.CanMigrate == facts.Unknown && slices.ContainsFunc(podfit.ClaimNames(pod), isExclusive) {
		machine.CanMigrate = facts.No
	}
	return machine, true
}

func readMachines(s *snapshot.Snapshot) map[types.NamespacedName]VirtualMachine {
	var list struct {
		Items []struct {
			Metadata types.NamespacedName
			Spec     struct{ EvictionStrategy string }
			Status   struct {
				Conditions []struct{ Type, Status string }
			}
		}
	}
	if data, err := s.CustomList(platform.VirtualMachines); err != nil || json.Unmarshal(data, &list) != nil {
		return nil
	}
	answers := map[string]facts.Answer{"True": facts.Yes, "False": facts.No}
	machines := map[types.NamespacedName]VirtualMachine{}
	for _, item := range list.Items {
		var machine VirtualMachine
		for _, condition := range item.Status.Conditions {
			if condition.Type == "LiveMigratable" {
				machine.CanMigrate = answers[condition.Status]
			}
		}
		switch item.Spec.EvictionStrategy {
		case "LiveMigrate":
			machine.MustMigrate = facts.Yes
		case "LiveMigrateIfPossible":
			machine.MustMigrate = machine.CanMigrate
		case "None":
			machine.MustMigrate = facts.No
		case "External": // another controller decides
			machine.CanMigrate = facts.Unknown
		}
		machines[item.Metadata] = machine
	}
	return machines
}

// Lift says whether the VM leaves a drained node.
func (m VirtualMachine) Lift() Lift {
	switch {
	case m.MustMigrate == facts.No:
		return Lift{Happens: facts.Yes, Why: "the VM does not migrate, and is shut down"}
	case m.MustMigrate == facts.Yes && m.CanMigrate == facts.Yes:
		return Lift{Happens: facts.Yes, Why: "the VM migrates"}
	case m.MustMigrate == facts.Yes && m.CanMigrate == facts.No:
		return holds("the VM must migrate, and cannot")
	case m.CanMigrate == facts.Yes:
		return Lift{Happens: facts.Yes, Why: "the VM migrates or is shut down, by KubeVirt's default evictionStrategy"}
	case m.CanMigrate == facts.No:
		return Lift{Why: "the VM cannot migrate, so it blocks if its evictionStrategy is LiveMigrate"}
	}
	return Lift{Why: "its evictionStrategy decides, and whether the VM can migrate"}
}
