package compose

import (
	"cmp"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Evidence returns the text that gives an answer's confidence and its first maxSources sources. It prefers the confidence of the cause if
// that is lower, because the action depends on it. A cause that is only possible has no evidence of its own, so the sources are then those
// of the problem. An answer that only reports missing data shows no confidence.
func Evidence(answer report.Answer, maxSources int) string {
	list, remark, _ := strings.Cut(strings.TrimSpace(answer.Proof), "; ") // as in "source, source; remark"
	names := strings.Split(list, ", ")
	sources := strings.Join(names[:min(len(names), maxSources)], ", ")
	causeIsWeaker := answer.CauseConfidence != "" && answer.CauseConfidence.Rank() > answer.Confidence.Rank() // a higher rank is less certain
	switch {
	case onlyReportsGap(answer):
		return joinParts("; ", cmp.Or(sources, "none"), remark)
	case causeIsWeaker && answer.CauseConfidence == report.Possible:
		return joinParts("; ", "problem "+withSources(answer.Confidence, sources), "cause open", remark)
	case causeIsWeaker:
		return joinParts("; ", withSources(answer.CauseConfidence, sources), remark)
	}
	return joinParts("; ", withSources(answer.Confidence, sources), remark)
}

func withSources(confidence report.Confidence, sources string) string {
	if confidence == report.Proven {
		return joinParts(" by ", string(confidence), sources)
	}
	return joinParts(" from ", string(confidence), sources)
}

// onlyReportsGap reports whether an answer only says that data is missing. Either it reached no conclusion for lack of evidence, or its
// proven finding is itself about what could not be checked.
func onlyReportsGap(answer report.Answer) bool {
	unchecked := answer.State == report.EvidenceMissing.State() && (answer.Code == "" || answer.Code.Role() == report.RoleUnknown)
	provesGap := answer.Confidence == report.Proven && answer.Code.Has(report.Coverage) && answer.Code.Role() == report.RoleUnknown
	return unchecked || provesGap
}

// Code returns the finding code to show beside the evidence. It returns "" for a code that would contradict the headline, such as
// node-healthy below "Pod problems".
func Code(answer report.Answer) string {
	if answer.State == report.StateFixed || answer.Code == report.NothingHappened || answer.Reason == report.PodsInTrouble {
		return ""
	}
	return string(answer.Code)
}

// checkedText says in a few words how far a fix was checked.
func checkedText(check *report.Check) string {
	if check != nil && check.OtherNodesUnread {
		return outcomeText(check) + "; other nodes not read"
	}
	return outcomeText(check)
}

// outcomeText names the weakest check. A dry run shows only that the API server admits the pod.
func outcomeText(check *report.Check) string {
	switch {
	case check == nil:
		return ""
	case check.Reason == "FitUnknown":
		return "node fit not checked"
	case check.Reason == "NeedsAnotherNode":
		return "fix fits no node"
	case check.ByServer() && check.KubeletUnchecked:
		return "kubelet not replayed"
	case check.ByServer() && check.Reason == "NodeUnreadable":
		return "node fit not checked"
	case check.ByServer() && check.Reason == "OwnerUnreadable":
		return "rollout not checked"
	case check.ByServer():
		return "dry run passed"
	case check.Outcome == report.Clears:
		return "fix simulated"
	case check.Outcome == report.Admissible:
		return "checked locally"
	}
	return "fix not checked"
}
