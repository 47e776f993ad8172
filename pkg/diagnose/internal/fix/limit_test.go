package fix_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
)

func TestCPULimitsAndProbes(t *testing.T) {
	const (
		limited  = `{requests: {cpu: 50m}, limits: {cpu: 400m}}`
		defaults = `{requests: {cpu: 400m}, limits: {cpu: 400m}}`
		bare     = `{limits: {cpu: 400m}}`
	)
	raise := func(to string) func(*facts.Pod) check.Remedy {
		return func(pod *facts.Pod) check.Remedy {
			return fix.RaiseLimit(pod, "app", "Raise.", corev1.ResourceCPU, resource.MustParse(to))
		}
	}
	remove := func(pod *facts.Pod) check.Remedy {
		if r, ok := fix.RemoveLimit(pod, "app", "Remove.", corev1.ResourceCPU); ok {
			return r
		}
		return check.Remedy{}
	}
	probe := func(pod *facts.Pod) check.Remedy {
		return fix.Configure(pod, "Wait.", change.Resources{Container: "app", StartupProbe: &corev1.Probe{FailureThreshold: 60}})
	}
	of := func(pod, template string, ask func(*facts.Pod) check.Remedy, resources string, lists ...string) scene {
		s := scene{metadata: ofDeployment, resources: pod, ready: true, ask: ask, lists: map[string]string{"deployments": web("", "", template, "")}, outcome: "none"}
		if resources != "" {
			s.edits = []string{inTemplate("Deployment", resources)}
			s.command = true
			s.outcome = ""
		}
		if len(lists) > 0 {
			s.lists[lists[0]] = lists[1]
		}
		return s
	}
	added := of(limited, limited, probe, "-")
	added.edits = []string{`strategic Deployment/web {"spec":{"template":{"spec":{"containers":[{"name":"app","startupProbe":{"failureThreshold":60}}]}}}}`}
	runScenes(t, map[string]scene{
		"the request stays":                  of(limited, limited, raise("2"), `{"limits":{"cpu":"2"}}`),
		"a defaulted request stays":          of(defaults, bare, raise("2"), `{"limits":{"cpu":"2"},"requests":{"cpu":"400m"}}`),
		"Guaranteed, and the node has room":  of(guaranteed, guaranteed, raise("4"), `{"limits":{"cpu":"4"},"requests":{"cpu":"4"}}`),
		"Guaranteed, and the node has none":  of(guaranteed, guaranteed, raise("8"), `{"limits":{"cpu":"8"}}`),
		"removed":                            of(limited, limited, remove, `{"limits":{"cpu":null}}`),
		"removed beside a defaulted request": of(defaults, bare, remove, `{"limits":{"cpu":null},"requests":{"cpu":"400m"}}`),
		"not removed from a Guaranteed pod":  of(guaranteed, guaranteed, remove, ""),
		"a LimitRange would add a limit":     of(limited, limited, remove, "", "limitranges", caps(`{type: Container, default: {cpu: 100m}}`)),
		"a quota requires a limit":           of(limited, limited, remove, "", "resourcequotas", team("", "limits.cpu: 20", "limits.cpu: 1")),
		"LimitRanges were not read":          of(limited, limited, remove, "", "limitranges", "-"),
		"a startup probe":                    added,
	})
}
