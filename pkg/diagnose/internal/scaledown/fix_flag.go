package scaledown

import (
	"fmt"
	"math"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// autoscalerDeployment returns Cluster Autoscaler's Deployment, the index of its container, and the field (args or command) to append a
// flag to. w is nil if it was not read, an operator owns it, or it has no flags of its own.
func (c *Cluster) autoscalerDeployment() (w *facts.Workload, container int, field string) {
	deployments, _ := c.Snap.Deployments()
	for i := range deployments {
		d := &deployments[i]
		container, isController := autoscaler.IsController(d.Spec.Template.Labels, d.Spec.Template.Spec.Containers)
		if !isController || facts.CustomResourceOwner(&d.ObjectMeta) != nil {
			continue
		}
		field := "args"
		args := d.Spec.Template.Spec.Containers[container].Args
		if len(args) == 0 {
			field = "command"
			args = d.Spec.Template.Spec.Containers[container].Command
		}
		if len(args) > 0 && strings.HasPrefix(args[len(args)-1], "--") { // not a script
			return c.workloadOfDeployment(d), container, field
		}
	}
	return nil, 0, ""
}

// SetAutoscalerFlag adds steps to r that set a flag in Cluster Autoscaler's Deployment, or returns r unchanged if no command can. The flag
// is appended, because the last occurrence wins and a bundle does not store every argument. oldValue is for the undo.
func SetAutoscalerFlag(c *Cluster, flag string, oldValue, value any, r check.Remedy) check.Remedy {
	w, container, field := c.autoscalerDeployment()
	if w == nil {
		return r
	}
	return c.editTemplate(w, fix.AppendArgument(container, field, fmt.Sprintf("--%s=%v", flag, value), fmt.Sprintf("--%s=%v", flag, oldValue)), r)
}

// maxThreshold is the highest utilization threshold that gets a command, in tenths. Above it, little room is left for load.
const maxThreshold = 7

// raiseThreshold returns fixes that raise Cluster Autoscaler's utilization threshold above the node's utilization: one per step of 0.1 up
// to 0.7, because a higher threshold can free other nodes too. Otherwise, as for an empty node, it advises the smallest value that works.
func (f *Fixer) raiseThreshold(b Block) (fixes []FixOption) {
	utilization := b.Group.Utilization
	if utilization.Resource == "" || utilization.Ratio >= 1 {
		return nil
	}
	option := func(value float64) (FixOption, bool) {
		if override, found := OverrideOn(f.origin, b.Node, utilization.ThresholdFlag); found {
			return raiseOverridingThreshold(override, value), true
		}
		how, settable := HowToSet(f.origin, support.Feature(utilization.ThresholdFlag), fmt.Sprint(value))
		r := check.Remedy{Summary: "To scale down busier nodes, " + how + ".", Risk: report.ClusterSetting,
			Cautions: report.Warn(report.CautionSideEffect, "This applies to every node whose node group does not override the threshold.")}
		if utilization.Threshold == 0 && utilization.Ratio == 0 {
			r.Summary = check.Capitalize(how) + ". Only nodes below the threshold are scaled down."
		}
		return FixOption{Remedy: r, Target: autoscalerTarget, Action: fmt.Sprint("utilization threshold ", value), Planned: true, CoversAll: true}, settable
	}
	const epsilon = 1e-9 // guards against floating-point error when rounding down
	offersSteps := utilization.Ratio > 0 && utilization.ThresholdFlag == autoscaler.FlagUtilization
	nextTenth := int(utilization.Ratio*10+epsilon) + 1
	for tenths := nextTenth; offersSteps && tenths <= maxThreshold; tenths++ {
		if fix, ok := option(float64(tenths) / 10); ok {
			fix.Remedy = SetAutoscalerFlag(f.origin, utilization.ThresholdFlag, utilization.Threshold, float64(tenths)/10, fix.Remedy)
			fixes = append(fixes, fix)
		}
	}
	if len(fixes) > 0 {
		return fixes
	}
	nextHundredth := math.Floor(utilization.Ratio*100+1+epsilon) / 100
	return fixIf(option(nextHundredth))
}

// raiseOverridingThreshold gives no command, because the present value was not read.
func raiseOverridingThreshold(override support.Override, threshold float64) FixOption {
	r := check.Remedy{Summary: fmt.Sprintf("To scale down busier nodes, raise %s to at least %.0f.", override, threshold*100), Risk: report.ClusterSetting,
		Cautions: report.Warn(report.CautionSideEffect, "This applies to every node of "+override.Object+".")}
	return FixOption{Remedy: r, Target: override.Object, Action: fmt.Sprint("utilization threshold ", threshold)}
}

const autoscalerTarget = "Cluster Autoscaler"

// manyWorkloads is the number of workloads from which one flag is better than an edit of each.
const manyWorkloads = 4

// allowLocalStorageEviction returns the fix that sets --skip-nodes-with-local-storage=false if local storage blocks many workloads, and
// otherwise a fix for only the block's pods.
func (f *Fixer) allowLocalStorageEviction(b Block) []FixOption {
	names := f.emptyDirWorkloads()
	if len(names) < manyWorkloads || f.AtInjector(b.Holds[0], b.Group.Holds) != nil { // an injector has a narrower setting
		return f.allowPodEviction(b)
	}
	r := SetAutoscalerFlag(f.origin, autoscaler.FlagSkipLocalStorage, true, false, check.Remedy{Risk: report.Protection,
		Summary:  "Set --" + autoscaler.FlagSkipLocalStorage + "=false in Cluster Autoscaler.",
		Cautions: report.Warn(report.CautionDataLoss, "Every pod can then lose its emptyDir and hostPath data in a scale-down. Now that affects "+check.JoinFirstFew(names)+".")})
	if len(r.Steps) == 0 || EditsAddon(f.origin, r.Steps) {
		return f.allowPodEviction(b)
	}
	return []FixOption{{Remedy: r, Target: autoscalerTarget, Action: "evict pods with local storage", Planned: true, CoversAll: true}}
}

// emptyDirWorkloads returns the names of the workloads whose local storage keeps Cluster Autoscaler from evicting their pods. It returns
// nil if evicting any of them would lose more than the emptyDir data of a replaceable pod.
func (f *Fixer) emptyDirWorkloads() []string {
	if f.emptyDirCache != nil {
		return *f.emptyDirCache
	}
	f.emptyDirCache = new([]string) // an early return leaves nil in the cache
	var names []string
	for _, v := range f.Groups {
		for _, h := range v.Holds {
			switch {
			case h.Reason != autoscaler.LocalStorage, f.AtInjector(h, v.Holds) != nil: // an injector has a narrower setting
				continue
			case !f.Disposable(h):
				return nil
			default:
				names = append(names, WorkloadName(h.Pod))
			}
		}
	}
	*f.emptyDirCache = sortedUnique(names)
	return *f.emptyDirCache
}
