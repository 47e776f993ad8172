package kernlog

import (
	"cmp"
	"slices"
	"time"
)

// The log's clock stops while a machine is suspended or paused, and it does not follow when the time is set. Its dates can then be
// days off. The API knows when containers ran, so their kills show by how much.

// Run is what the API knows of one run of a container. Times are zero if they are not known, or if it still runs.
type Run struct {
	Started, Finished time.Time
	// OOMKilled: it ended by SIGKILL with that reason. The runtime keeps the reason of an earlier kill of a child process too.
	OOMKilled bool
}

const (
	// exitLag is how long after its kill a container's end may be recorded on a thrashing node.
	exitLag = time.Minute
	// maxDrift is the error that a clock can build up by running, in about half a year. A larger one is a jump.
	maxDrift = 5 * time.Minute
	// maxSyncDistance is how far from a sync point its correction applies, unless one on the other side confirms it.
	maxSyncDistance = 15 * time.Minute
)

// A syncPoint is a kill whose true time the API knows.
type syncPoint struct {
	logged     time.Time
	correction time.Duration // true time − logged time
	// unknown: the logged time is wrong, by an amount that nothing shows.
	unknown bool
}

func (s syncPoint) jumped() bool { return s.unknown || s.correction.Abs() > maxDrift }

// calibrate corrects the log's timestamps by the container exit times from the API, and clears those that a clock jump makes unreliable.
func (p *parser) calibrate() {
	if p.clock.Run == nil {
		return
	}
	points := p.withMisdatedKills(p.syncPoints())
	for _, syncPoint := range points {
		p.log.ClockJumped = p.log.ClockJumped || syncPoint.jumped()
		if syncPoint.correction.Abs() > p.log.ClockError.Abs() {
			p.log.ClockError = -syncPoint.correction
		}
	}
	for _, s := range p.log.stamps() {
		if s.HasWall {
			s.Wall, s.HasWall = correctTime(points, s.Wall)
		}
	}
}

// withMisdatedKills adds a sync point with an unknown correction for each kill that lies outside its container's run even after its time
// is corrected. Such a kill shows that the clock was wrong, but not by how much.
func (p *parser) withMisdatedKills(points []syncPoint) []syncPoint {
	for _, k := range p.log.Kills {
		run, known := p.runOf(k)
		if at, ok := correctTime(points, k.Time.Wall); known && ok && !run.includes(at) {
			points = append(points, syncPoint{logged: k.Time.Wall, unknown: true})
			sortSyncPoints(points)
		}
	}
	return points
}

// anchorUptime links uptime to wall-clock time if the node's uptime was not read. It matches the last kill that terminated a known
// container with that container's exit time.
func (p *parser) anchorUptime() {
	if !p.clock.Wall.IsZero() || p.clock.Run == nil {
		return
	}
	for _, r := range slices.Backward(p.reports) {
		id := containerID(r.TaskMemcg)
		if id == "" || r.GroupKill == "" || !r.Time.hasOnlyUptime() {
			continue
		}
		if run, _ := p.clock.Run(id); run.OOMKilled && !run.Finished.IsZero() {
			p.clock.Wall = run.Finished
			p.clock.Uptime = r.Time.Uptime
			return
		}
	}
}

// runOf returns the run of the container in which a kill happened. It returns false if the container is unknown or the kill has no date.
func (p *parser) runOf(k Kill) (Run, bool) {
	if id := containerID(k.TaskMemcg); id != "" && k.Time.HasWall {
		return p.clock.Run(id)
	}
	return Run{}, false
}

func (r Run) includes(t time.Time) bool {
	return !t.Before(r.Started.Add(-exitLag)) && (r.Finished.IsZero() || !t.After(r.Finished.Add(exitLag)))
}

// syncPoints returns the kills whose true time is known because they terminated a container. It uses a container's last kill if that
// matches the exit time, killed the whole cgroup, or cannot have happened at the logged time.
func (p *parser) syncPoints() []syncPoint {
	var points []syncPoint
	seen := map[string]bool{}
	for _, k := range slices.Backward(p.log.Kills) {
		run, known := p.runOf(k)
		id := containerID(k.TaskMemcg)
		if !known || seen[id] {
			continue
		}
		seen[id] = true
		if !run.OOMKilled || run.Finished.IsZero() {
			continue
		}
		switch untilExit := run.Finished.Sub(k.Time.Wall); {
		case untilExit >= -killSlack && untilExit <= exitLag: // the logged time is right
			points = append(points, syncPoint{logged: k.Time.Wall})
		case k.GroupKill != "" || untilExit < 0 || !run.includes(k.Time.Wall):
			points = append(points, syncPoint{logged: k.Time.Wall, correction: untilExit})
		}
	}
	sortSyncPoints(points)
	return points
}

func sortSyncPoints(points []syncPoint) {
	slices.SortStableFunc(points, func(left, right syncPoint) int { return left.logged.Compare(right.logged) })
}

// correctTime returns the true time of a logged timestamp. It returns false if the clock may have jumped between that timestamp and the
// nearest sync point.
func correctTime(points []syncPoint, logged time.Time) (time.Time, bool) {
	if len(points) == 0 {
		return logged, true
	}
	i, _ := slices.BinarySearchFunc(points, logged, func(syncPoint syncPoint, t time.Time) int { return syncPoint.logged.Compare(t) })
	before := points[max(i-1, 0)]
	after := points[min(i, len(points)-1)]
	nearest := slices.MinFunc([]syncPoint{before, after}, func(left, right syncPoint) int {
		return cmp.Compare(left.logged.Sub(logged).Abs(), right.logged.Sub(logged).Abs())
	})
	distance := nearest.logged.Sub(logged).Abs()
	between := i > 0 && i < len(points)
	switch {
	case nearest.unknown:
		return time.Time{}, false
	case distance <= groupGap: // logged together with the kill of the sync point
		return logged.Add(nearest.correction), true
	case before.unknown || after.unknown || (before.correction-after.correction).Abs() > maxDrift: // the clock may have jumped in between
		return time.Time{}, false
	case between || distance <= maxSyncDistance: // the points on both sides agree, or one is near enough
		return logged.Add(nearest.correction), true
	case !nearest.jumped(): // too far away for a correction, but the clock has only drifted
		return logged, true
	}
	return time.Time{}, false
}

// stamps returns pointers to all timestamps in the log.
func (l *Log) stamps() []*Stamp {
	all := []*Stamp{&l.First, &l.Last}
	for _, kills := range [][]Kill{l.Kills, l.NoKillable} {
		for i := range kills {
			all = append(all, &kills[i].Time)
		}
	}
	for i := range l.Notes {
		all = append(all, &l.Notes[i].Time)
	}
	for i := range l.UserKills {
		all = append(all, &l.UserKills[i].Time)
	}
	return all
}
