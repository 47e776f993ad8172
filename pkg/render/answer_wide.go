package render

import (
	"cmp"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// writeWideAnswer writes the start of -o wide, with the parts of the answer that the findings lack: all facts and table rows, the action,
// and how to get more data.
func writeWideAnswer(p *page, r report.Report) {
	if r.Answer == nil || r.Scan != nil {
		return
	}
	answer := *r.Answer
	s := compose.Report(r)
	whole := screen.Screen{Title: s.Title, Subject: s.Subject, Headline: answer.Headline, Tone: s.Tone, Facts: compose.Facts(compose.Figures(answer.Status, answer.Figures)), Table: answer.Table}
	if fix := answer.Fix; fix != nil {
		action := compose.ActionLabel(answer.Action).Row(cmp.Or(fix.Safer, fix.Summary))
		isHarmlessNextStep := answer.Action == report.ActionNext && fix.Safer == "" && len(fix.Edits)+len(fix.Cautions) == 0
		if isHarmlessNextStep {
			action.Command = fix.Command
		}
		whole.Action = append(whole.Action, action)
	}
	if answer.Unread != "" && !r.HasReadError() {
		whole.Action = append(whole.Action, screen.Row{Label: screen.Missing, Text: answer.Unread, Command: answer.UnreadCommand})
	}
	if offer := answer.Record; offer != nil {
		whole.Action = append(whole.Action, screen.Row{Label: screen.Missing, Text: offer.Shows + ". To record the next run:", Command: offer.Command})
	}
	p.blank()
	writeScreen(p, whole)
}
