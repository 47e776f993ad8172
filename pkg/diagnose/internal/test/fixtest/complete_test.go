package fixtest_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func quota(key, hard, used string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: ResourceQuota, metadata: {name: team, namespace: shop}, spec: {hard: {%s: %s}}, status: {hard: {%[1]s: %[2]s}, used: {%[1]s: %[3]s}}}", key, hard, used)
}

// newAmounts returns the new value of a field in each container, in MiB.
func newAmounts(changes []change.FieldChange, field string) map[string]int64 {
	amounts := map[string]int64{}
	for _, c := range changes {
		if amount, err := resource.ParseQuantity(c.New); err == nil && c.Field == field {
			amounts[c.Container] = amount.Value() >> 20
		}
	}
	return amounts
}

func editsQuota(fix *report.Fix) bool {
	return slices.ContainsFunc(fix.Edits, func(e change.Edit) bool { return e.Kind == "ResourceQuota" })
}

func TestOnePatchRaisesEveryKilledContainer(t *testing.T) {
	for _, sidecars := range [][]string{{"proxy"}, {"proxy", "logs"}} {
		containers := int64(1 + len(sidecars))
		for _, room := range []int64{520, 600, 1000, 4096} { // for each container
			limits := quota("limits.memory", fmt.Sprint(containers*room, "Mi"), fmt.Sprint(containers*256, "Mi"))
			fix := scene{sidecars: sidecars, objects: []string{limits}}.explain(t).Answer.Fix
			amounts := newAmounts(fix.Changes, "limits.memory")
			var total int64
			for _, amount := range amounts {
				total += amount
			}
			allRaised := len(amounts) == int(containers) && slices.Min(slices.Collect(maps.Values(amounts))) > 256
			if !allRaised || total > containers*room || len(fix.Edits) != 1 {
				t.Errorf("%d containers with room for %dMi each: got limits %v in %d edits, want one edit that raises all within the quota", containers, room, amounts, len(fix.Edits))
			}
		}
	}
}

func TestQuotaOnRequestsKeepsTheRequest(t *testing.T) {
	fix := scene{objects: []string{quota("requests.memory", "128Mi", "128Mi")}}.explain(t).Answer.Fix
	limits := newAmounts(fix.Changes, "limits.memory")
	if requests := newAmounts(fix.Changes, "requests.memory"); limits["app"] != 1024 || len(requests) > 0 || editsQuota(fix) {
		t.Errorf("got %+v, want only a limit of 1Gi", fix.Changes)
	}
}

func TestQuotaOnRequestsKeepsTheQOSClass(t *testing.T) {
	const guaranteed = "{limits: {memory: 256Mi, cpu: '1'}, requests: {memory: 256Mi, cpu: '1'}}"
	fix := scene{resources: guaranteed, objects: []string{quota("requests.memory", "256Mi", "256Mi")}}.explain(t).Answer.Fix
	if !editsQuota(fix) {
		t.Errorf("got %+v, want a higher quota, because the pod has to stay Guaranteed", fix.Changes)
	}
}

func TestRestartStampIsNoHeldUpdate(t *testing.T) {
	const (
		first  = "2026-01-01T11:00:00Z"
		second = "2026-01-01T11:30:00Z"
	)
	for name, c := range map[string]struct {
		// stamps are those of the revisions after the pod's.
		stamps []string
		held   bool
	}{
		"one restart":               {[]string{first}, false},
		"two restarts":              {[]string{first, second}, false},
		"a restart, then a change":  {[]string{first, first}, true},
		"a change, then a restart":  {[]string{"", first}, true},
		"revisions that are unread": {nil, true},
	} {
		s := scene{spec: "updateStrategy: {type: OnDelete},", stamp: first}
		for i, stamp := range append([]string{""}, c.stamps...) {
			s.objects = append(s.objects, fmt.Sprintf("{apiVersion: apps/v1, kind: ControllerRevision, metadata: {name: web-%d, namespace: shop, %s}, revision: %[1]d, "+
				"data: {spec: {template: {metadata: {annotations: {kubectl.kubernetes.io/restartedAt: '%[3]s'}}, spec: {%s}}}}}", i+1, ownedBySet, stamp, s.podSpec()))
		}
		edits := s.explain(t).Answer.Fix.Edits
		if editsTemplate := slices.ContainsFunc(edits, change.Edit.RollsOut); editsTemplate == c.held {
			t.Errorf("%s: the fix edits the template: %t, want %t", name, editsTemplate, !c.held)
		}
	}
}

func TestRerunKeepsTheSubjectAndTheAccess(t *testing.T) {
	r := scene{metadata: "annotations: {meta.helm.sh/release-name: shop},"}.explain(t)
	r.Connect(change.Connection{Flags: []change.Flag{{Name: "access", Value: "api"}}})
	wantText(t, textOf(r.Answer.Fix), []string{"helm get values shop -n shop --all |\nkubectl noderes explain sts/web -n shop --values - --access=api"}, []string{"Helm has no"})
	wantText(t, r.Answer.Fix.Verify, []string{"--access=api"}, nil)
}
