package scaledown

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// KarpenterDeployment returns the Deployment of Karpenter's controller and its container, or nil if the snapshot has none.
func (c *Cluster) KarpenterDeployment() (*appsv1.Deployment, corev1.Container) {
	type key struct{}
	type controller struct {
		deployment *appsv1.Deployment
		container  corev1.Container
	}
	found := c.Snap.Derived(key{}, func() controller { // an overlay asks for each of its edits
		deployments, _ := c.Snap.Deployments()
		for i := range deployments {
			d := &deployments[i]
			if container, ok := controllerContainer(d.Spec.Template.Labels, d.Spec.Template.Spec.Containers); ok {
				return controller{d, container}
			}
		}
		return controller{}
	})
	return found.deployment, found.container
}

// setKarpenterVariable adds steps to r that set an environment variable of Karpenter's controller. It returns r unchanged if the Deployment
// was not read, or if the equivalent flag, valueFrom or envFrom may decide the setting.
func (c *Cluster) setKarpenterVariable(name, flag, value string, r check.Remedy) check.Remedy {
	d, container := c.KarpenterDeployment()
	if d == nil || isSetIndirectly(container, name, flag) {
		return r
	}
	patch := change.Field([]any{map[string]any{"name": container.Name, "env": []corev1.EnvVar{{Name: name, Value: value}}}}, "containers")
	return c.editTemplate(c.workloadOfDeployment(d), fix.PodSpecPatch(patch), r)
}

// GatesWith returns the FEATURE_GATES value of Karpenter's controller with the given gate set to true.
func (c *Cluster) GatesWith(gate string) string {
	gates, _, _ := c.ControllerSetting("FEATURE_GATES", "feature-gates")
	kept := slices.DeleteFunc(strings.Split(gates, ","), func(g string) bool { return g == "" || strings.HasPrefix(strings.TrimSpace(g), gate+"=") })
	return strings.Join(append(kept, gate+"=true"), ",")
}

// EnableSpotToSpot returns the fix that enables Karpenter's feature gate SpotToSpotConsolidation. It is only advice if no command can set
// the gate.
func (o *Overlay) EnableSpotToSpot() FixOption {
	const gate = "SpotToSpotConsolidation"
	how, settable := HowToSet(o.origin, support.SpotToSpot, "true")
	if !settable {
		return FixOption{Remedy: check.NoChange("The node stays: " + ProviderOf(o.origin, support.Karpenter).Name + " has no setting for " + gate + ".")}
	}
	return karpenterSettingFix("enable "+gate, o.origin.setKarpenterVariable("FEATURE_GATES", "feature-gates", o.origin.GatesWith(gate), check.Remedy{
		Summary:  check.Capitalize(how) + ".",
		Cautions: report.Warn(report.CautionSideEffect, "This affects every NodePool, and cheaper spot types may be interrupted more often.")}))
}

// IgnorePreferences returns the fix that sets PREFERENCE_POLICY=Ignore, so that Karpenter stops treating scheduling preferences as
// required. It is only advice if no command can set that.
func (o *Overlay) IgnorePreferences() FixOption {
	how, settable := HowToSet(o.origin, support.PreferencePolicy, "Ignore")
	if !settable || o.Known.IgnorePreferences {
		return FixOption{Summary: "Remove the preferred affinity or ScheduleAnyway spread from the workload, if its replicas can share a node or a zone."}
	}
	return karpenterSettingFix("PREFERENCE_POLICY=Ignore", o.origin.setKarpenterVariable("PREFERENCE_POLICY", "preference-policy", "Ignore", check.Remedy{
		Summary:  check.Capitalize(how) + ", so that preferred affinities and ScheduleAnyway spreads do not block consolidation.",
		Cautions: report.Warn(report.CautionAvailability, "The setting affects every workload: replicas may then share a node or a zone.")}))
}

func (f *Fixer) enableSpotToSpot(Block) []FixOption  { return []FixOption{f.EnableSpotToSpot()} }
func (f *Fixer) ignorePreferences(Block) []FixOption { return []FixOption{f.IgnorePreferences()} }

// karpenterSettingFix wraps a remedy that changes a setting of Karpenter's controller in a fix option.
func karpenterSettingFix(action string, r check.Remedy) FixOption {
	r.Risk = report.ClusterSetting
	return FixOption{Remedy: r, Target: "Karpenter", Action: action, Planned: len(r.Steps) > 0, CoversAll: true}
}

// isSetIndirectly reports whether a flag, valueFrom or envFrom may decide a setting instead of the literal value of its environment
// variable.
func isSetIndirectly(container corev1.Container, variable, flag string) bool {
	byFlag := slices.ContainsFunc(slices.Concat(container.Command, container.Args), func(arg string) bool { return strings.Contains(arg, flag) })
	byReference := slices.ContainsFunc(container.Env, func(e corev1.EnvVar) bool { return e.Name == variable && e.ValueFrom != nil })
	return byFlag || byReference || len(container.EnvFrom) > 0
}
