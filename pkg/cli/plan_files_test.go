package cli

import (
	"strings"
	"testing"
)

func TestPlanRejectsFiles(t *testing.T) {
	const (
		pool  = "{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: general}, spec: "
		class = "nodeClassRef: {group: g, kind: K, name: c}"
		pdb   = "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: a}, spec: "
	)
	requiring := func(requirement string) string {
		return pool + "{template: {spec: {" + class + ", requirements: [" + requirement + "]}}}}"
	}
	for _, c := range []struct{ file, want string }{
		{pool + "{limits: {cpu: 4}}}", "not a patch"},
		{requiring("{key: k, operator: in, values: [a]}"), "requirements[0].operator"},
		{requiring("{key: k, operator: In}"), "requirements[0].values"},
		{requiring("{key: k, operator: In, values: [a], minValues: 2}"), "minValues"},
		{requiring("{key: k, operator: Gt, values: [a]}"), "requirements[0].values"},
		{pool + "{weight: 0, template: {spec: {" + class + ", requirements: []}}}}", "spec.weight"},
		{pool + "{template: {spec: {" + class + ", requirements: [], taints: [{key: k}]}}}}", "taints[0].effect"},
		{pdb + "{selector: {}, minAvailable: 1, maxUnavailable: 1}}", "both"},
		{pdb + "{selector: {}, minAvailable: -1}}", "at least 0"},
		{pdb + "{selector: {}, maxUnavailable: 101%}}", "up to 100%"},
		{pdb + "{maxUnavailable: 1}}", "not a patch"},
		{"{apiVersion: autoscaling/v1, kind: HorizontalPodAutoscaler, metadata: {name: a}, spec: {scaleTargetRef: {name: a}, minReplicas: 3, maxReplicas: 2}}", "maxReplicas"},
	} {
		if _, errOut := run(t, ExitError, "plan", "--from", "demo/fleet", "-f", fileWith(t, c.file)); !strings.Contains(errOut, c.want) {
			t.Errorf("%s: %s, want %s", c.file, errOut, c.want)
		}
	}
}
