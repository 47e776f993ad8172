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
func (v verdict) deletesOldPodsFirst() bool {
	owner := facts.WorkloadOf(v.intent.pod)
	if owner == nil || owner.Kind == "CronJob" || owner.Kind == "Job" {
		return false
	}
	replacesOthers := v.plan.delivery == byRollout && !v.replacement.Surge && v.replacesReadyPod()
	return !v.oldPodSurvives || replacesOthers
}

// deletesReadyPodFirst reports whether the fix deletes a Ready pod before its replacement is admitted.
func (v verdict) deletesReadyPodFirst() bool { return v.deletesOldPodsFirst() && v.replacesReadyPod() }

// replacesReadyPod reports whether the fix replaces a Ready pod. For a rollout it also uses the workload's status, which counts pods
// that were not read.
func (v verdict) replacesReadyPod() bool {
	pod := v.intent.pod
	if v.plan.delivery != byRollout {
		return facts.IsActivePod(pod.Object) && facts.PodReady(pod.Object)
	}
	ready, _ := facts.WorkloadOf(pod).ReadyPods()
	return ready > 0 || slices.ContainsFunc(facts.ReplicasOf(pod), facts.PodReady)
}

// withOutageCheck guards against an outage if the dry run failed or denied even the unchanged pod. It rejects a fix that deletes old
// pods first, if one of them is Ready or the controller would get the same error. Otherwise it adds at most a warning.
func (v verdict) withOutageCheck() verdict {
	server := v.server
	switch {
	case server.outcome == outcomeDeniedAtAnySize && server.denial.ConcernsCreator():
		v.server.unknown = fmt.Sprintf("%s lets only controllers create pods: %s.", check.Capitalize(server.denial.By), quoteDenial(server.denial))
		v.server.outcome = outcomeUnknown
	case server.outcome == outcomeDeniedAtAnySize && (v.deletesReadyPodFirst() || (v.deletesOldPodsFirst() && !server.denial.MayConcernUser)):
		v.rejected = &policy.Violation{Reason: DeniedAtAnySize, By: server.denial.By, Detail: "denies even the unchanged pod in a dry run: " + quoteDenial(server.denial)}
	case server.outcome == outcomeDeniedAtAnySize:
		effect := "No new pod starts until that is corrected."
		if server.denial.MayConcernUser {
			effect = "If it denies the controller too, no new pod starts."
		}
		v.server.caution = fmt.Sprintf("%s denies even the unchanged pod in your dry run: %s. %s", check.Capitalize(server.denial.By), quoteDenial(server.denial), effect)
		v.unchecked = notChecked(DeniedAtAnySize, "The API server denied the dry run, with and without the fix.")
	case server.failure != nil && (v.deletesReadyPodFirst() || (v.deletesOldPodsFirst() && server.failure.WebhookDown())):
		v.rejected = &policy.Violation{Reason: DryRunFailed, By: "the dry run of the new pod", Detail: "failed: " + quoteDenial(server.failure)}
	case server.failure != nil && server.failure.WebhookDown():
		v.server.caution = "A webhook failed in the dry run. Nothing that it must admit succeeds until it works again."
	}
	v.server.searching = server.searching || v.rejected != nil
	return v
}

// unblockAdmissionFix returns advice on what to repair first, for a fix that was rejected because its dry run failed or denied even
// the unchanged pod. It returns false for any other rejection.
func (v verdict) unblockAdmissionFix() (check.Remedy, bool) {
	var d *facts.Denial
	var short, bypass string
	switch v.rejected.Reason {
	case DeniedAtAnySize:
		d = v.server.denial
		short = "get new pods admitted"
		if d.MayConcernUser {
			return v.bypassUserPolicy(), true
		}
	case DryRunFailed:
		d = v.server.failure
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
	if !v.plan.applies.Empty() {
		next = "Then run this again for the fix, which is " + v.plan.applies.String() + "."
	}
	return check.Remedy{Short: short, Summary: check.Sentences("Do not restart the pods yet: creating their replacements could fail.", violationSentence(v.rejected), cmp.Or(d.Fix, "Correct that first."), next, bypass)}, true
}

// bypassUserPolicy is the next step after a denial of the unchanged pod, by a policy that may let the controller create it.
func (v verdict) bypassUserPolicy() check.Remedy {
	const advice = "If it denies only your user, --check=local prints the fix. Otherwise do not restart the pods before their replacements are admitted."
	r := check.Next(check.Sentences(violationSentence(v.rejected), advice), nil)
	r.Short = "get new pods admitted"
	return r
}

// uncheckedDeletionWarning returns a warning if the fix deletes a Ready pod although the API server has not fully checked its
// replacement. Otherwise it returns "".
func (v verdict) uncheckedDeletionWarning() string {
	const risk = "A Ready pod is deleted before its replacement exists, and admission policies were not checked."
	switch server := v.server; {
	case !v.deletesReadyPodFirst():
		return ""
	case server.passedCheck() == report.CheckAdmissionPolicies:
		return "A Ready pod is deleted before its replacement exists, and the quota has no room for a dry run that shows the pod as admitted."
	case server.outcome != outcomeUnknown:
		return ""
	case server.denial != nil:
		return risk
	case server.unknown != "" && v.intent.policies != nil:
		return risk + " To check them, raise only the LimitRange, and run this again."
	case server.unknown != "" || !v.mayCreatePods():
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
