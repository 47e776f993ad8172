package past

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// whyUnconfirmed returns why the history cannot rule out a problem of the pod although it shows none, or "". A period that is over is not
// compared with the present.
func (p *Pod) whyUnconfirmed() string {
	h := p.History
	if p.IsRangeOver() {
		return ""
	}
	running := prometheus.ScrapedContainers(p.Object, h.Until)
	if isStale := h.Until.Sub(h.Last(p.name)) > max(h.Silence(), prometheus.Recently); isStale && len(running) > 0 {
		return "Prometheus has no recent sample of this pod"
	}
	for _, container := range running {
		if peak, isMeasured := h.Highest(prometheus.WorkingSet, p.name, container, h.From, h.Until); isMeasured && peak.Value == 0 {
			return "the memory of container " + container + " is recorded as 0"
		}
	}
	return ""
}

// unconfirmedFinding says that the history gives no all-clear, and why.
func (p *Pod) unconfirmedFinding(why string) check.Finding {
	f := check.NewFinding(report.EvidenceMissing, report.Proven, p.Subject(""), "Problems "+p.timeRangeText()+" cannot be ruled out: "+why+".")
	f.Headline = "the history is not confirmed: " + why
	f.Reason = "UnconfirmedHistory"
	f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Check that Prometheus scrapes the kubelet of this pod's node, and that the kubelet measures its containers."}}
	return f
}
