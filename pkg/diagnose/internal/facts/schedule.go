package facts

import (
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// NextSchedule returns when a CronJob starts its next Job after the given time. It returns false if that is unknown, if the CronJob is
// suspended, or if its schedule has an inline time zone ("TZ="). Without spec.timeZone, it assumes that the controller runs in UTC.
func (w *Workload) NextSchedule(s *snapshot.Snapshot, after time.Time) (time.Time, bool) {
	if w.Kind != workload.CronJob.Kind {
		return time.Time{}, false
	}
	all, _ := s.CronJobs()
	for i := range all {
		job := &all[i]
		if job.Namespace != w.Namespace || job.Name != w.Name || ptr.Deref(job.Spec.Suspend, false) || strings.Contains(job.Spec.Schedule, "TZ=") {
			continue
		}
		schedule, err := cron.ParseStandard("TZ=" + ptr.Deref(job.Spec.TimeZone, "UTC") + " " + job.Spec.Schedule)
		// An "@every" schedule names no calendar times, so its next start is unknown.
		if _, onCalendar := schedule.(*cron.SpecSchedule); err == nil && onCalendar {
			next := schedule.Next(after)
			return next, !next.IsZero()
		}
	}
	return time.Time{}, false
}
