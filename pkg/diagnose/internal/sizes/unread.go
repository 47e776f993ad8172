package sizes

import (
	"errors"
	"io/fs"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// This file keeps the requests whose change an unread list could forbid.

const (
	quotasResource      = "resourcequotas"
	limitRangesResource = "limitranges"
)

// unreadResources has the resource behind each reason that names an unread list.
var unreadResources = map[report.Reason]string{HPAsUnread: facts.HPAResource, QuotasUnread: quotasResource, LimitRangesUnread: limitRangesResource}

// UnreadResource returns the resource whose list was not read if a request stays for that reason, and otherwise "".
func UnreadResource(reason report.Reason) string { return unreadResources[reason] }

// unreadList keeps the requests of a namespace. Its zero value keeps none.
type unreadList struct {
	reason     report.Reason
	onlyRaises bool
}

func (sizer *Sizer) keepUnchecked(w *Workload) {
	if !w.Has(func(size *Size) bool { return size.To != nil }) {
		return
	}
	unread := sizer.unreadIn(w.Namespace)
	for _, size := range w.Sizes() {
		if unread.reason != "" && (size.Raises() || !unread.onlyRaises) {
			size.keep(unread.reason)
		}
	}
}

func (sizer *Sizer) unreadIn(namespace string) unreadList {
	type key struct{ namespace string }
	return sizer.snap.Derived(key{namespace}, func() unreadList { return sizer.findUnread(namespace) })
}

func (sizer *Sizer) findUnread(namespace string) unreadList {
	s := sizer.snap
	pod := facts.NewPodWithoutCgroups(&facts.Node{Snap: s}, &corev1.Pod{Namespace: namespace})
	_, hpasErr := s.HorizontalPodAutoscalers()
	_, rangesErr := s.LimitRanges()
	_, quotasErr := s.ResourceQuotas()
	switch {
	case hpasErr != nil || !fix.IsListComplete(pod, facts.HPAResource, sizer.hpaCounts[namespace]):
		return unreadList{reason: HPAsUnread}
	case rangesErr != nil || !fix.IsListComplete(pod, limitRangesResource, len(sizer.limitRanges[namespace])):
		return unreadList{reason: LimitRangesUnread}
	case quotasErr != nil || !fix.IsListComplete(pod, quotasResource, len(sizer.quotas[namespace])):
		// The bundle of a plan may never have asked for quotas, and a quota rejects no lower request.
		wasAsked := slices.ContainsFunc(s.FailedReads(), func(read snapshot.FailedRead) bool { return read.Path == "cluster/"+quotasResource+".json" })
		isAbsent := errors.Is(quotasErr, snapshot.ErrNotCollected) || errors.Is(quotasErr, fs.ErrNotExist)
		return unreadList{reason: QuotasUnread, onlyRaises: isAbsent && !wasAsked}
	}
	return unreadList{}
}
