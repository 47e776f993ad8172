package verify

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func TestPrintedOldValuesAreRead(t *testing.T) {
	spec := &corev1.PodSpec{
		Resources:  &corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1")}},
		Containers: []corev1.Container{{Name: "app", Env: []corev1.EnvVar{{Name: "OPTS", Value: "-XX:MaxRAMPercentage=90"}}, LivenessProbe: &corev1.Probe{TimeoutSeconds: 1}}},
		Volumes:    []corev1.Volume{{Name: "spool", EmptyDir: &corev1.EmptyDirVolumeSource{SizeLimit: new(resource.MustParse("1Gi"))}}},
	}
	for want, changed := range map[OldValue]change.FieldChange{
		"app:limits.memory=none":               {Container: "app", Field: "limits.memory"},
		"limits.cpu=1":                         {Field: "resources.limits.cpu"},
		"app:env.OPTS=-XX:MaxRAMPercentage=90": {Container: "app", Field: "env OPTS"},
		"app:livenessProbe.timeoutSeconds=1":   {Container: "app", Field: "livenessProbe.timeoutSeconds"},
		"spool:sizeLimit=1Gi":                  {Field: "volumes[spool].emptyDir.sizeLimit"},
	} {
		if got, found := oldValueOf(spec, changed); !found || got != want || !got.isIn(spec) || got.validate([]*corev1.PodSpec{spec}) != nil {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	for _, typo := range []OldValue{"app", "app:limits.memory", "app:limits.memroy=1Gi", "app:limits.memory=1GB", "web:limits.cpu=1", "=", ":="} {
		if typo.validate([]*corev1.PodSpec{spec}) == nil {
			t.Errorf("%q is accepted", typo)
		}
	}
}

// The kills of a Rollout's old pod do not count against the pod that replaces it.
func TestCustomControllerGetsItsNewValue(t *testing.T) {
	podWith := func(limit string) (pod corev1.Pod) {
		pod.UID = types.UID(limit)
		pod.Spec.Containers = []corev1.Container{{Name: "app", Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(limit)}}}}
		pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
		return pod
	}
	old := podWith("128Mi")
	old.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: facts.ReasonOOMKilled}}}}
	l := &Log{Ref: workload.Ref{Kind: workload.Custom("rollout"), Name: "web"}, RolloutTimeout: 10 * time.Minute, OldValue: "app:limits.memory=128Mi"}
	for minute, pods := range [][]corev1.Pod{{old}, {old, podWith("1Gi")}, {podWith("1Gi")}} {
		s, err := snapshot.NewBuilder().Build(snapshot.Manifest{CapturedAt: start.Add(time.Duration(minute) * time.Minute)})
		if err == nil {
			err = l.Observe(s, nil, pods)
		}
		if v := l.Judge(); err != nil || v.Final || v.State != report.StateTooEarly || (v.Reason == NotSynced) != (minute < 2) {
			t.Errorf("minute %d: %s %s, %v", minute, v.State, v.Reason, err)
		}
	}
}
