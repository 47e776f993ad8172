package fix

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file requires evidence that the replacement is admitted before a fix may delete a pod.

// deletesOldPodsFirst reports whether running pods are deleted before their replacements are admitted.
func (v verdict) deletesOldPodsFirst() bool {
	o := facts.WorkloadOf(v.intent.pod)
	if o == nil || o.Kind == "CronJob" || o.Kind == "Job" {
		return false
	}
	replacesOthers := v.plan.delivery == byRollout && !v.replacement.Surge && v.replacesReadyPod()
	return !v.oldPodSurvives || replacesOthers
}

// deletesReadyPodFirst reports whether the fix deletes a Ready pod before its replacement is admitted.
func (v verdict) deletesReadyPodFirst() bool { return v.deletesOldPodsFirst() && v.replacesReadyPod() }

// replacesReadyPod reports whether a pod that the fix replaces is Ready. The workload's status also counts pods that were not read.
func (v verdict) replacesReadyPod() bool {
	c := v.intent.pod
	if v.plan.delivery != byRollout {
		return facts.Active(c.Object) && facts.PodReady(c.Object)
	}
	ready, _ := facts.WorkloadOf(c).ReadyPods()
	return ready > 0 || slices.ContainsFunc(facts.ReplicasOf(c), facts.PodReady)
}

// withOutageCheck handles a dry run that failed, or that was denied at any size. It rejects a fix that deletes old pods first, if one is
// Ready or the controller would get the same error. Otherwise it at most adds a caution.
func (v verdict) withOutageCheck() verdict {
	a := v.server
	switch {
	case a.outcome == outcomeDeniedAtAnySize && (v.deletesReadyPodFirst() || (v.deletesOldPodsFirst() && !a.denial.MayConcernUser)):
		v.rejected = &policy.Violation{Reason: DeniedAtAnySize, By: a.denial.By, Detail: "denies even the unchanged pod in a dry run: " + quoteDenial(a.denial)}
	case a.outcome == outcomeDeniedAtAnySize:
		effect := "No new pod starts until that is corrected."
		if a.denial.MayConcernUser {
			effect = "If it denies the controller too, no new pod starts."
		}
		v.server.caution = fmt.Sprintf("%s denies even the unchanged pod in your dry run: %s. %s", check.Capitalize(a.denial.By), quoteDenial(a.denial), effect)
		v.unchecked = notChecked(DeniedAtAnySize, "The API server denied the dry run, with and without the fix.")
	case a.failure != nil && (v.deletesReadyPodFirst() || (v.deletesOldPodsFirst() && a.failure.WebhookDown())):
		v.rejected = &policy.Violation{Reason: DryRunFailed, By: "the dry run of the new pod", Detail: "failed: " + quoteDenial(a.failure)}
	case a.failure != nil && a.failure.WebhookDown():
		v.server.caution = "A webhook failed in the dry run. Nothing that it must admit succeeds until it works again."
	}
	v.server.searching = a.searching || v.rejected != nil
	return v
}

// unblockAdmissionRemedy returns advice on what to repair first if the dry run failed or was denied at any size. It returns false for any
// other rejection.
func (v verdict) unblockAdmissionRemedy() (check.Remedy, bool) {
	var d *facts.Denial
	var short, bypass string
	switch v.rejected.Reason {
	case DeniedAtAnySize:
		if d, short = v.server.denial, "get new pods admitted"; d.MayConcernUser {
			bypass = "If the policy denies only your user, --check=local prints the command anyway."
		}
	case DryRunFailed:
		if d, short = v.server.failure, "repeat the dry run"; d.WebhookDown() {
			short = "repair the webhook"
		} else {
			d, bypass = &facts.Denial{Fix: "Check the API server and its webhooks."}, "--check=local prints the command without a dry run."
		}
	default:
		return check.Remedy{}, false
	}
	next := "Then run this again for the fix."
	if !v.plan.applies.Empty() {
		next = "Then run this again for the fix, which is " + v.plan.applies.String() + "."
	}
	return check.Remedy{Short: short, Summary: check.Sentences("Do not restart the pods yet: a new one may not be created.", violationSentence(v.rejected), cmp.Or(d.Fix, "Correct that first."), next, bypass)}, true
}

// uncheckedDeletionWarning is the warning for a command that deletes a Ready pod although the API server has not fully checked its replacement.
func (v verdict) uncheckedDeletionWarning() string {
	const risk = "A Ready pod goes first, and admission policies were not checked for the new one."
	switch a := v.server; {
	case !v.deletesReadyPodFirst():
		return ""
	case a.passedCheck() == report.CheckAdmissionPolicies:
		return "A Ready pod goes first, and a mutating webhook could revert the change. To check that, make room for one more pod in the quota, and run this again."
	case a.outcome != outcomeUnknown:
		return ""
	case a.unknown != "" && v.intent.policies != nil:
		return risk + " To check them, raise only the LimitRange, and run this again."
	case a.unknown != "" || !v.mayCreatePods():
		return risk + " To check them, ask someone who may create pods to run explain."
	}
	return risk + " To check them, run explain on the cluster with --check=server."
}

// serverWarnings returns the API server's warnings as cautions.
func (a serverCheck) serverWarnings() (cautions report.Cautions) {
	for _, text := range a.warnings {
		cautions = cautions.Warn(report.CautionPrecondition, `The API server warns: "`+strings.TrimSuffix(check.Truncate(text, maxQuoted), ".")+`".`)
	}
	return cautions
}
