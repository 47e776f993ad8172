package scaledown

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// applyKarpenterSettings adjusts the simulated behavior of Karpenter to its feature gates and node repair settings, as far as its pods or
// its Deployment show them.
func (c *Cluster) applyKarpenterSettings() {
	rules := c.Release.Rules.Under(func(gate string) (on, known bool) {
		on, _, known = c.FeatureGate(gate)
		return on, known
	})
	if legacy, _, _ := c.ControllerSetting("LEGACY_NODE_REPAIR", "legacy-node-repair"); strings.EqualFold(legacy, "true") {
		rules.RepairByMethod = false
	}
	c.Release.Rules = rules
	c.Karpenter.Rules = rules
	if rules.RepairByMethod {
		gates, _, _ := c.ControllerSetting("AWS_FEATURE_GATES", "aws-feature-gates")
		reboot := isGateEnabled(gates, "RebootForRepair")
		c.Karpenter.RepairPolicies = disruption.AWSMethodPolicies(reboot)
	}
}

// FeatureGate returns the state of one of Karpenter's feature gates, if the provider fixes it, or else if Karpenter's pods or its
// Deployment show it.
func (c *Cluster) FeatureGate(name string) (on bool, proof report.Evidence, known bool) {
	text, proof, ok := c.ControllerSetting("FEATURE_GATES", "feature-gates")
	p := ProviderOf(c, support.Karpenter)
	if value, fixed := p.Values(autoscalerVersion(c, support.Karpenter))[support.Feature(name)]; fixed {
		return value == "true", report.Evidence{Source: "assumed:default of " + p.Name, Field: "FEATURE_GATES", Value: name + "=" + value, Means: p.Name + " runs Karpenter with this feature gate"}, true
	}
	if !ok {
		return false, proof, false
	}
	return isGateEnabled(text, name), proof, true
}

// isGateEnabled reports whether a gate is on in a list such as a=true,b=false.
func isGateEnabled(list, name string) bool {
	for part := range strings.SplitSeq(list, ",") {
		if key, value, _ := strings.Cut(strings.TrimSpace(part), "="); key == name {
			return strings.EqualFold(value, "true")
		}
	}
	return false
}

// ControllerSetting reads a setting of Karpenter's controller from its flag or environment variable.
// The flag takes precedence.
func (c *Cluster) ControllerSetting(variable, flag string) (value string, proof report.Evidence, ok bool) {
	for _, controller := range c.controllers() {
		args := append(append([]string{}, controller.Container.Command...), controller.Container.Args...)
		if flagValue, written, found := findControllerFlag(args, flag); found {
			return flagValue, report.Evidence{Source: controller.Source, Field: "args", Value: check.Truncate(written, 300), Means: "Karpenter controller setting"}, true
		}
		for _, e := range controller.Container.Env {
			if e.Name == variable && e.ValueFrom == nil {
				return e.Value, report.Evidence{Source: controller.Source, Field: "env." + variable, Value: check.Truncate(e.Value, 300), Means: "Karpenter controller setting"}, true
			}
		}
	}
	return "", report.Evidence{}, false
}

// findControllerFlag returns the value of the first occurrence of a flag in args, and the flag with its value as it is written there.
func findControllerFlag(args []string, flag string) (value, written string, found bool) {
	for i, arg := range args {
		if !strings.HasPrefix(arg, "-") {
			continue
		}
		name, v, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if name != flag {
			continue
		}
		if !hasValue { // the value is the next argument, or the flag is a boolean
			v = "true"
			if i+1 < len(args) && !strings.HasPrefix(args[i+1], "-") {
				v = args[i+1]
				arg += " " + v
			}
		}
		return v, arg, true
	}
	return "", "", false
}

// DefaultSpread reports whether Karpenter's scheduler configuration has default topology spread constraints for pods without their own,
// and returns the setting as evidence (Karpenter 1.15, pkg/controllers/provisioning/scheduling/defaultconstraints.go).
// An invalid configuration counts as unset, because Karpenter does not start with it.
func (c *Cluster) DefaultSpread() (proof report.Evidence, set bool) {
	if !Supports(c, support.SchedulerConfig) {
		return report.Evidence{}, false
	}
	text, proof, _ := c.ControllerSetting("SCHEDULER_CONFIG", "scheduler-config")
	var config struct {
		PodTopologySpread struct {
			DefaultConstraints []any `json:"defaultConstraints"`
		} `json:"podTopologySpread"`
	}
	if err := safeyaml.Unmarshal([]byte(text), &config); err != nil {
		return proof, false
	}
	return proof, len(config.PodTopologySpread.DefaultConstraints) > 0
}
