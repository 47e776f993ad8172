package fix_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// What a fix does about its rollout.
const (
	plain        = "a plain command"
	oldPodsFirst = "a change of the strategy"
	withheld     = "no command"
)

func treatmentOf(r check.Remedy) string {
	switch {
	case !r.Steps.Runnable():
		return withheld
	case strings.Contains(r.Steps.String(), `"maxSurge":0`):
		return oldPodsFirst
	}
	return plain
}

// A higher limit and an annotation raise no request, and take different routes. Both must treat an obstacle alike.
func TestEveryFixAsksWhetherItsRolloutFinishes(t *testing.T) {
	const (
		mounts    = `volumes: [{name: data, persistentVolumeClaim: {claimName: data}}],`
		spareNode = `{metadata: {name: m}, status: {allocatable: {cpu: 8, memory: 8Gi}}}`
		cordoned  = `{metadata: {name: m}, spec: {unschedulable: true}, status: {allocatable: {cpu: 8, memory: 8Gi}}}`
		sharer    = `{metadata: {namespace: shop, name: other}, spec: {` + mounts + ` nodeName: "n", containers: [{name: app}]}}`
		recreate  = `strategy: {type: Recreate},`
		disk      = `accessModes: [ReadWriteOnce], csi: {driver: ebs.csi.aws.com}`
	)
	extra := `{metadata: {` + ofDeployment + ` namespace: shop, name: web-1}, spec: {` + mounts + ` nodeName: "n", containers: [{name: app, resources: ` + burstable + `}]}}`
	unpulled := `{metadata: {` + ofDeployment + ` namespace: shop, name: web-2},
		spec: {nodeName: "n", containers: [{name: app, resources: ` + burstable + `}]},
		status: {phase: Pending, containerStatuses: [{name: app, state: {waiting: {reason: ImagePullBackOff}}}]}}`
	for name, test := range map[string]struct{ strategy, volume, nodes, pods, memory, labels, want string }{
		"room for the surge":               {want: plain},
		"a full node":                      {memory: "200Mi", want: oldPodsFirst},
		"a full node under Karpenter":      {memory: "200Mi", labels: "karpenter.sh/nodepool: a", want: plain},
		"a full node and a spare":          {memory: "200Mi", nodes: spareNode, want: plain},
		"a full node and a cordon":         {memory: "200Mi", nodes: cordoned, want: oldPodsFirst},
		"a full node with Recreate":        {memory: "200Mi", strategy: recreate, want: plain},
		"a disk":                           {volume: disk, nodes: spareNode, want: oldPodsFirst},
		"a disk on the only node":          {volume: disk, want: plain},
		"a disk and a node to launch":      {volume: disk, memory: "200Mi", labels: "karpenter.sh/nodepool: a", want: oldPodsFirst},
		"a disk with Recreate":             {volume: disk, nodes: spareNode, strategy: recreate, want: plain},
		"a disk that another pod holds":    {volume: disk, nodes: spareNode, pods: sharer, want: withheld},
		"the room of an unready extra pod": {memory: "300Mi", pods: extra, want: plain},
		"a disk in an unfinished rollout":  {volume: disk, nodes: spareNode, pods: extra, want: oldPodsFirst},
		"a disk and a wrong image":         {volume: disk, nodes: spareNode, pods: unpulled, want: withheld},
		"room and a wrong image":           {pods: unpulled, want: plain},
		"a file system":                    {volume: `accessModes: [ReadWriteOnce], csi: {driver: efs.csi.aws.com}`, nodes: spareNode, want: plain},
		"a disk for many nodes":            {volume: `accessModes: [ReadWriteMany], csi: {driver: ebs.csi.aws.com}`, nodes: spareNode, want: plain},
	} {
		t.Run(name, func(t *testing.T) {
			s := scene{metadata: ofDeployment, ready: true, nodeMemory: test.memory, nodeLabels: test.labels, lists: map[string]string{
				"deployments": web("", test.strategy, burstable, ""), "nodes": test.nodes, "pods": test.pods,
				"persistentvolumeclaims": `{metadata: {namespace: shop, name: data}, spec: {volumeName: a}}`,
				"persistentvolumes":      fmt.Sprintf(`{metadata: {name: a}, spec: {%s}}`, test.volume),
			}}
			if test.volume != "" {
				s.spec = mounts
			}
			s.ask = func(pod *facts.Pod) check.Remedy {
				return fix.Change(pod, "app", "Raise it.", nil, amounts("memory", "512Mi"))
			}
			owner := &facts.Workload{APIVersion: "apps/v1", Kind: "Deployment", Namespace: "shop", Name: "web"}
			annotation := fix.CheckRollouts(s.snapshot(t), check.Remedy{Steps: fix.AnnotateTemplate(owner, "a", "b")})
			for _, r := range []check.Remedy{s.remedies(t)[0], annotation} {
				if got := treatmentOf(r); got != test.want {
					t.Errorf("got %s, want %s: %s", got, test.want, r.Steps)
				}
				edits := r.Steps.Edits()
				wantEdits := 1
				if strings.Contains(r.Steps.String(), `"maxSurge":0`) {
					wantEdits = 2
				}
				if len(edits) != wantEdits || !edits[wantEdits-1].RollsOut() {
					t.Errorf("got the edits %v, want that of the template after that of any strategy", edits)
				}
				if r.Cautions.Has(report.CautionAvailability) != (test.want != plain) {
					t.Errorf("got the warnings %q with %s", r.Cautions, test.want)
				}
			}
		})
	}
}
