package kubelet

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func checkpointsFamily() bundletest.Family {
	invalid := []string{"kubelet-checkpoint-invalid@ proven"}
	perhapsCut := []string{"kubelet-checkpoint-invalid@ likely"}
	state := func(manager, text string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.Files[b.Root("var/lib/kubelet/"+manager+"_manager_state")] = text }
	}
	cut := func(manager string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			text := b.Files[b.Root("var/lib/kubelet/"+manager+"_manager_state")]
			state(manager, text[:len(text)/2])(b)
		}
	}
	f := bundletest.Family{Name: "checkpoints", Codes: []report.Code{report.KubeletCheckpointInvalid}}
	for _, node := range []bool{false, true} {
		for _, c := range []bundletest.RuleCase{
			{Name: "as recorded", On: bundletest.ExclusivePod, Want: nil},
			{Name: "a wrong checksum", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) { bundletest.SpoilChecksum(b, "cpu_manager_state") }, Want: invalid, Text: []string{"12345", "cpu_manager_state"}},
			{Name: "a wrong checksum of the Memory Manager", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) { bundletest.SpoilChecksum(b, "memory_manager_state") }, Want: invalid, Text: []string{"memory_manager_state"}},
			{Name: "both", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) {
				bundletest.SpoilChecksum(b, "cpu_manager_state")
				bundletest.SpoilChecksum(b, "memory_manager_state")
			}, Want: append(invalid, invalid...)},
			{Name: "breaks off", On: bundletest.ExclusivePod, Edit: cut("cpu"), Want: perhapsCut},
			{Name: "breaks off, the Memory Manager's", On: bundletest.ExclusivePod, Edit: cut("memory"), Want: perhapsCut},
			{Name: "empty", On: bundletest.ExclusivePod, Edit: state("cpu", ""), Want: perhapsCut},
			{Name: "not JSON", On: bundletest.ExclusivePod, Edit: state("cpu", "\x00\x00\x00"), Want: perhapsCut},
			{Name: "written under another policy", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"cpuManagerPolicy": "none"}) }, Want: invalid,
				Text: []string{`configured policy \"none\" differs from state checkpoint policy \"static\"`}},
			{Name: "written under another policy of the Memory Manager", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"memoryManagerPolicy": "None"}) }, Want: invalid,
				Text: []string{`[memorymanager] configured policy \"None\" differs`}},
			{Name: "written under a policy that nobody can compare", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) { b.Forget("nodes/smt2/configz.json") }, Want: nil},
			{Name: "not there", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) { b.ForgetKnown(b.Root("var")) }, Want: nil},
			{Name: "not collected", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) { b.Forget(b.Root("var")) }, Want: nil},
			{Name: "forbidden", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) {
				b.Forget(b.Root("var"))
				b.Files["gaps.json"] = fmt.Sprintf(`[{"path":%q,"reason":"Forbidden","detail":"nodes \"smt2\" is forbidden"}]`, b.Root("var/lib/kubelet"))
			}, Want: nil},
			{Name: "policy none on both sides", On: bundletest.ExclusivePod, Edit: bundletest.WithPolicyNone, Want: nil},
		} {
			c.Node = node
			if node {
				c.Name = "asked about the node: " + c.Name
			}
			f.Cases = append(f.Cases, c)
		}
	}
	return f
}
