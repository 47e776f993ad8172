package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// liftingInGroup is lifting for a node of Cluster Autoscaler's. Its utilization needs no fix: lower requests may bring it down.
func (x *fixer) liftingInGroup(v *placement.GroupVerdict) (fixes []*proposal, ok bool) {
	ok = true
	add := func(f *proposal) {
		if ok = ok && f != nil; f != nil {
			fixes = appendNew(fixes, f)
		}
	}
	for _, why := range v.Bars {
		if why == placement.ScaleDownDisabled {
			add(x.only(scaledown.EnableScaleDown(v.Node.Node.Name)))
		} else if why != placement.NotUnderutilized {
			ok = false
		}
	}
	for _, h := range v.Holds {
		add(x.release(v, h))
	}
	return fixes, ok
}

func (x *fixer) helpingInGroup(v *placement.GroupVerdict) []*proposal {
	u := v.Utilization
	if u.ThresholdFlag != autoscaler.FlagUtilization || !v.Barred(placement.NotUnderutilized) || u.Ratio >= raisedThreshold {
		return nil
	}
	return slices.DeleteFunc([]*proposal{x.raiseThreshold()}, func(f *proposal) bool { return f == nil })
}

// release is nil where a plan may not lift the rule.
func (x *fixer) release(v *placement.GroupVerdict, h placement.Hold) *proposal {
	switch h.Reason {
	case autoscaler.NotEnoughPDB, placement.EvictionRejected:
		return x.liftPDBs(types.NamespacedName{Namespace: h.PDB.Namespace, Name: h.PDB.Name})
	case placement.SeveralPDBs:
		var names []types.NamespacedName
		for _, pdb := range x.world.Cluster.PDBs.Matching(h.Pod) {
			names = append(names, types.NamespacedName{Namespace: pdb.Namespace, Name: pdb.Name})
		}
		return x.liftPDBs(names...)
	}
	return x.from(string(h.Reason), scaledown.WorkloadName(h.Pod), func() []scaledown.FixOption {
		// The rules that hold one replica are taken to hold them all.
		var held, all []placement.Hold
		for _, pod := range x.replicas(h.Pod) {
			held = append(held, placement.Hold{Pod: pod, Blocker: h.Blocker})
			for _, other := range v.Holds {
				if other.Pod == h.Pod {
					all = append(all, placement.Hold{Pod: pod, Blocker: other.Blocker})
				}
			}
		}
		return []scaledown.FixOption{x.world.Release(held, all)}
	})
}

// raisedThreshold is the utilization below which a plan lets Cluster Autoscaler consider a node.
const raisedThreshold = 0.7

// raiseThreshold appends the flag, since the last one counts and a bundle does not have every argument to find an index by. It is nil
// where the autoscaler's Deployment was not read or has no flags of its own.
func (x *fixer) raiseThreshold() *proposal {
	return x.once("setting", "threshold", func() *proposal {
		for _, name := range slices.Sorted(maps.Keys(x.workloads)) {
			of := x.workloads[name]
			i, is := autoscaler.IsController(of.Template.Labels, of.Template.Spec.Containers)
			if !is || of.Kind != workload.Deployment.Kind || facts.WrittenBy(of.Meta) != nil {
				continue
			}
			field, words := "args", of.Template.Spec.Containers[i].Args
			if len(words) == 0 {
				field, words = "command", of.Template.Spec.Containers[i].Command
			}
			if len(words) == 0 || !strings.HasPrefix(words[len(words)-1], "--") { // a script, perhaps
				continue
			}
			steps := change.JSONPatch(of.Object, change.Op{Op: "add", Path: fmt.Sprintf("/spec/template/spec/containers/%d/%s/-", i, field),
				Value: fmt.Sprintf("--%s=%v", autoscaler.FlagUtilization, raisedThreshold)})
			r := scaledown.ToWriter(x.facts, report.Remedy{Steps: steps})
			return &proposal{target: "Cluster Autoscaler", action: fmt.Sprint("utilization threshold ", raisedThreshold), risk: report.ClusterSetting,
				cautions: r.Cautions.Warn(report.CautionPrecondition, "A threshold that a node group has at the cloud provider overrides the flag."),
				steps:    func(*world) change.Steps { return r.Steps },
				setting: func(k *placement.Known) {
					k.Groups = slices.Clone(k.Groups)
					for i := range k.Groups {
						k.Groups[i].Settings.Utilization = raisedThreshold
					}
				}}
		}
		return nil
	})
}
