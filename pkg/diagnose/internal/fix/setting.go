package fix

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// AdviseSetting is the advice as a fix. It has no command, because the setting's chain was not observed.
func AdviseSetting(s profile.Sizing, limit uint64) report.Remedy {
	r := report.Remedy{Summary: check.Sentence(s.Advice(limit)) + "."}
	if value, ok := s.Fit(limit); ok {
		r.Settings = []report.Setting{s.Profile.Advised(s.Setting, value)}
	}
	if s.Risk != "" {
		r.Warn(report.CautionSideEffect, s.Risk)
	}
	if row, _ := s.Profile.Row(); row.Docs != "" {
		r.Effect = fmt.Sprintf("%s. See %s", s.Origin(), row.Docs)
	}
	return r
}
