package facts_test

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

func TestDenialOf(t *testing.T) {
	for message, want := range map[string]facts.Denial{
		`create Pod db-0 in StatefulSet db failed error: pods "db-0" is forbidden: ValidatingAdmissionPolicy 'max' with binding 'max' denied request: at most 1Gi`: {
			DeniedBy: "ValidatingAdmissionPolicy max", Message: "at most 1Gi", Permanent: true, MayDependOnUser: true, Reason: "AdmissionPolicyDenied"},
		"admission webhook \"policy.example.com\" denied the request: \n\nmax-memory:\n  maximum memory usage per Container is 1Gi, but limit is 2Gi": {
			DeniedBy: "webhook policy.example.com", Message: "max-memory: maximum memory usage per Container is 1Gi, but limit is 2Gi", Permanent: true, MayDependOnUser: true, Reason: "WebhookDenied"},
		`pods "a" is forbidden: exceeded quota: team, requested: pods=1, used: pods=2, limited: pods=2`: {
			DeniedBy: "ResourceQuota team", Message: "exceeded quota: team, requested: pods=1, used: pods=2, limited: pods=2", ByQuota: true,
			Reason: "ExceededQuota", Quota: "team", Requested: "pods=1", Used: "pods=2", Limited: "pods=2"},
		`Internal error occurred: failed calling webhook "a.example.com": EOF`: {
			DeniedBy: "the API server", Message: `Internal error occurred: failed calling webhook "a.example.com": EOF`, Reason: "WebhookUnavailable"},
	} {
		got := facts.ParseDenial(message)
		want.Fix = got.Fix
		if got != want || got.Fix == "" {
			t.Errorf("%s\ngot  %+v\nwant %+v", message, got, want)
		}
	}
}
