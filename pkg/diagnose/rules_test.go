package diagnose

import (
	"slices"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/admission"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/past"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/answers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func families() []bundletest.Family {
	return []bundletest.Family{nodesFamily(), evidenceFamily(), cgroupsFamily(), startCheckedFamily()}
}

func TestRules(t *testing.T) {
	bundletest.Run(t, families(), func(b *bundletest.Bundle, node bool) []report.Finding {
		if node {
			return explainNode(b, Options{}).Findings
		}
		return explain(b, Options{}).Findings
	})
}

func TestEveryCodeHasItsData(t *testing.T) {
	bundletest.Cover(t, []report.Code{report.EvidenceMissing, report.NodeHealthy, report.CgroupV1Unsupported}, families())
}

// The rules that are registered can give the codes of the catalogue, and no
// others.
func TestRegisteredCodes(t *testing.T) {
	registered := map[report.Code]bool{
		report.NothingHappened:    true, // of a history without findings
		report.RecreatedOtherwise: true, // of supposed settings
		report.NodeRemoved:        true, // of what is gone
		report.JobEnded:           true,
		report.PodNotCreated:      true, // of workloads without pods
		report.HPALacksRequest:    true, // of manifests
	}
	for _, code := range bundletest.Codes(podRules, nodeRules) {
		registered[code] = true
	}
	for _, r := range slices.Concat(presentCombiners, podCombiners) {
		for _, code := range r.Codes {
			registered[code] = true
		}
	}
	for _, r := range nodeCombiners {
		for _, code := range r.Codes {
			registered[code] = true
		}
	}
	for _, r := range past.PodRules {
		for _, code := range r.Codes {
			registered[code] = true
		}
	}
	for _, code := range answers.Codes() {
		registered[code] = true
	}
	for _, code := range admission.WhatIfCodes {
		registered[code] = true
	}
	for _, e := range report.Catalogue() {
		if !registered[e.Code] {
			t.Errorf("%s is in the catalogue and of no rule", e.Code)
		}
		delete(registered, e.Code)
	}
	for code := range registered {
		t.Errorf("%s is of a rule and not in the catalogue", code)
	}
}
