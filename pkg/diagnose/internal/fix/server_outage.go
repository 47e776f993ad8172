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

// deletesOldPodsFirst reports whether the fix deletes running pods before their replacements are admitted.
func (e evaluation) deletesOldPodsFirst() bool {
	owner := facts.WorkloadOf(e.intent.pod)
	if owner == nil || owner.Kind == "CronJob" || owner.Kind == "Job" {
		return false
	}
	replacesOthers := e.plan.delivery == deliverByRollout && !e.replacement.Surge && e.replacesReadyPod()
	return !e.oldPodSurvives || replacesOthers
}

// deletesReadyPodFirst reports whether the fix deletes a Ready pod before its replacement is admitted.
func (e evaluation) deletesReadyPodFirst() bool {
	return e.deletesOldPodsFirst() && e.replacesReadyPod()
}

// replacesReadyPod reports whether the fix replaces a Ready pod. For a rollout it also uses the workload's status, which counts pods
// that were not read.
func (e evaluation) replacesReadyPod() bool {
	pod := e.intent.pod
	if e.plan.delivery != deliverByRollout {
		return facts.IsActivePod(pod.Object) && facts.PodReady(pod.Object)
	}
	ready, _ := facts.WorkloadOf(pod).ReadyPods()
	return ready > 0 || slices.ContainsFunc(facts.ReplicasOf(pod), facts.PodReady)
}

// withOutageCheck guards against an outage if the dry run failed or denied even the unchanged pod. It rejects a fix that deletes old
// pods first, if one of them is Ready or the controller would get the same error. Otherwise it adds at most a warning.
func (e evaluation) withOutageCheck() evaluation {
	server := e.server
	switch {
	case server.outcome == outcomeDeniedAtAnySize && server.denial.RequiresController():
		e.server.unknownReason = fmt.Sprintf("%s lets only controllers create pods: %s.", check.Capitalize(server.denial.DeniedBy), quoteDenial(server.denial))
		e.server.outcome = outcomeUnknown
	case server.outcome == outcomeDeniedAtAnySize && deniedDryRunRisksOutage(e):
		e.rejection = &policy.Violation{Reason: DeniedAtAnySize, RejectedBy: server.denial.DeniedBy, Detail: "denies even the unchanged pod in a dry run: " + quoteDenial(server.denial)}
	case server.outcome == outcomeDeniedAtAnySize:
		effect := "No new pod starts until that is corrected."
		if server.denial.MayDependOnUser {
			effect = "If it denies the controller too, no new pod starts."
		}
		e.server.caution = fmt.Sprintf("%s denies even the unchanged pod in your dry run: %s. %s", check.Capitalize(server.denial.DeniedBy), quoteDenial(server.denial), effect)
		e.unchecked = notChecked(DeniedAtAnySize, "The API server denied the dry run, with and without the fix.")
	case server.failure != nil && failedDryRunRisksOutage(e):
		e.rejection = &policy.Violation{Reason: DryRunFailed, RejectedBy: "the dry run of the new pod", Detail: "failed: " + quoteDenial(server.failure)}
	case server.failure != nil && server.failure.WebhookDown():
		e.server.caution = "A webhook failed in the dry run. Nothing that it must admit succeeds until it works again."
	}
	e.server.searching = server.searching || e.rejection != nil
	return e
}

// deniedDryRunRisksOutage reports whether the fix deletes a Ready pod first, or any pod although the denial applies to its controller too.
func deniedDryRunRisksOutage(e evaluation) bool {
	return e.deletesReadyPodFirst() || (e.deletesOldPodsFirst() && !e.server.denial.MayDependOnUser)
}

// failedDryRunRisksOutage reports whether the fix deletes a Ready pod first, or any pod while a webhook is down.
func failedDryRunRisksOutage(e evaluation) bool {
	return e.deletesReadyPodFirst() || (e.deletesOldPodsFirst() && e.server.failure.WebhookDown())
}

// unblockAdmissionFix returns advice on what to repair first, for a fix that was rejected because its dry run failed or denied even
// the unchanged pod. It returns false for any other rejection.
func (e evaluation) unblockAdmissionFix() (check.Remedy, bool) {
	var d *facts.Denial
	var short, bypass string
	switch e.rejection.Reason {
	case DeniedAtAnySize:
		d = e.server.denial
		short = "get new pods admitted"
		if d.MayDependOnUser {
			return e.userDenialAdvice(), true
		}
	case DryRunFailed:
		d = e.server.failure
		short = "repeat the dry run"
		if d.WebhookDown() {
			short = "repair the webhook"
		} else {
			d = &facts.Denial{Fix: "Check the API server and its webhooks."}
			bypass = "--check=local prints the command without a dry run."
		}
	default:
		return check.Remedy{}, false
	}
	next := "Then run this again for the fix."
	if !e.plan.overrides.Empty() {
		next = "Then run this again for the fix, which is " + e.plan.overrides.String() + "."
	}
	return check.Remedy{Short: short, Summary: check.Sentences("Do not restart the pods yet: creating their replacements could fail.", violationSentence(e.rejection), cmp.Or(d.Fix, "Correct that first."), next, bypass)}, true
}

// userDenialAdvice returns the next step after a policy denied the unchanged pod, if that policy may deny only the user and not the pod's
// controller.
func (e evaluation) userDenialAdvice() check.Remedy {
	const advice = "If it denies only your user, --check=local prints the fix. Otherwise do not restart the pods before their replacements are admitted."
	r := check.Next(check.Sentences(violationSentence(e.rejection), advice), nil)
	r.Short = "get new pods admitted"
	return r
}

// uncheckedDeletionWarning returns a warning if the fix deletes a Ready pod although the API server has not fully checked its
// replacement. Otherwise it returns "".
func (e evaluation) uncheckedDeletionWarning() string {
	risk := "A Ready pod is deleted before its replacement exists, and admission policies were not checked."
	if e.avoided != nil { // the warning about the strategy already names the downtime
		risk = "The admission policies were not checked."
	}
	switch server := e.server; {
	case !e.deletesReadyPodFirst():
		return ""
	case server.passedCheck() == report.CheckAdmissionPolicies:
		return "A Ready pod is deleted before its replacement exists, and the quota has no room for a dry run that shows the pod as admitted."
	case server.outcome != outcomeUnknown:
		return ""
	case server.denial != nil: // Only controllers may create pods, so no user can check more.
		return risk
	case server.unknownReason != "" && e.intent.policies != nil: // The fix raises a LimitRange or quota first.
		return risk + " To check them, raise only the LimitRange, and run this again."
	case server.unknownReason != "" || !e.mayCreatePods():
		return risk + " To check them, ask someone who may create pods to run explain."
	}
	return risk + " --check=server checks them on the cluster."
}

// serverWarnings returns the API server's warnings as cautions.
func (s serverCheck) serverWarnings() (cautions report.Cautions) {
	for _, text := range s.warnings {
		cautions = cautions.Warn(report.CautionPrecondition, `The API server warns: "`+strings.TrimSuffix(check.Truncate(text, maxQuoted), ".")+`".`)
	}
	return cautions
}
