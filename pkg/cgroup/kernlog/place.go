package kernlog

import (
	"bytes"
	"strings"
	"time"
)

// An anchor is a local time in the log whose UTC time is known too. The difference is the zone's offset.
type anchor struct {
	local  time.Time
	offset time.Duration
}

// maxAnchors bounds those that are kept. A zone's offset changes twice a year.
const maxAnchors = 16

// placer turns what the log's clocks showed into times.
type placer struct {
	clock   Clock
	anchors []anchor
	latest  time.Time // the true time of the last anchor
}

// The range of the world's UTC offsets.
const (
	westmost = -12 * time.Hour
	eastmost = 14 * time.Hour
	quarter  = 15 * time.Minute
)

// zoneBetween returns the UTC offset by which local and utc differ, within slack. It is false if no zone has that offset.
func zoneBetween(local, utc time.Time, slack time.Duration) (time.Duration, bool) {
	difference := local.Sub(utc)
	offset := difference.Round(quarter)
	// Only half hours count: zones with a quarter-hour offset are so rare that a mismatch is as likely.
	isZone := offset%(2*quarter) == 0 && offset >= westmost && offset <= eastmost
	if !isZone || (difference-offset).Abs() > slack {
		return 0, false
	}
	return offset, true
}

func (p *placer) anchor(local, utc time.Time, slack time.Duration) {
	local, ok := p.dated(local, utc)
	if !ok {
		return
	}
	offset, ok := zoneBetween(local, utc, slack)
	if !ok {
		return
	}
	p.latest = utc
	if n := len(p.anchors); n == 0 || (n < maxAnchors && p.anchors[n-1].offset != offset) {
		p.anchors = append(p.anchors, anchor{local, offset})
	}
}

// learn adds an anchor if a kernel message contains the true time, as audit messages and the clock setting at boot do.
func (p *parser) learn(h *head, text []byte) {
	datedByUptime := h.wall == nil && h.delta == nil && !p.clock.Wall.IsZero()
	if datedByUptime || h.layout == layoutUnix {
		return // the stamp needs no anchor
	}
	utc, ok := timeIn(text)
	atBoot := !ok && bytes.HasPrefix(text, []byte("Linux version ")) && !p.clock.Wall.IsZero()
	if atBoot {
		utc = p.clock.Wall.Add(-p.clock.Uptime)
		ok = true
	}
	if !ok {
		return
	}
	s := p.stampOf(h)
	if s.HasLocal {
		p.anchor(s.Local, utc, time.Minute)
	}
	if s.HasUptime && !atBoot && p.clock.Wall.IsZero() {
		p.clock.Wall = utc
		p.clock.Uptime = s.Uptime
	}
}

// timeIn reads the seconds since 1970 in "audit: type=1400 audit(1764470762.123:45):
// …" and in "rtc_cmos 00:04: setting system clock to 2026-11-30T02:46:02 UTC
// (1764470762)".
func timeIn(text []byte) (time.Time, bool) {
	text = text[:min(len(text), 160)]
	var digits []byte
	if bytes.HasPrefix(text, []byte("audit: type=")) {
		_, rest, _ := bytes.Cut(text, []byte(" audit("))
		digits, _, _ = bytes.Cut(rest, []byte(":"))
	} else if _, rest, ok := bytes.Cut(text, []byte(": setting system clock to ")); ok {
		_, rest, _ = bytes.Cut(rest, []byte(" UTC ("))
		digits, _, _ = bytes.Cut(rest, []byte(")"))
	}
	since, ok := parseSeconds(digits)
	return time.Unix(0, 0).Add(since).UTC(), ok && since > 0
}

// dated gives a date without a year the latest one that is not after the instant
// known, with a day of tolerance for zones and for a clock that was set.
func (p *placer) dated(t, known time.Time) (time.Time, bool) {
	if t.Year() != 0 {
		return t, true
	}
	for _, other := range []time.Time{p.clock.Captured, p.clock.Wall, p.latest} {
		if known.IsZero() {
			known = other
		}
	}
	if known.IsZero() {
		return t, false
	}
	latest := known.UTC().Add(24 * time.Hour)
	for year := latest.Year(); year > latest.Year()-9; year-- {
		dated := time.Date(year, t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), time.UTC)
		// 29 February does not exist in every year.
		if dated.Day() == t.Day() && !dated.After(latest) {
			return dated, true
		}
	}
	return t, false
}

// place finds the true time of a stamp.
func (p *placer) place(s *Stamp) {
	if s.HasLocal && !s.HasWall {
		p.placeLocal(s)
	}
	if s.hasOnlyUptime() && !p.clock.Wall.IsZero() {
		s.Wall = p.ofUptime(s.Uptime)
		s.HasWall = true
	}
}

func (p *placer) ofUptime(uptime time.Duration) time.Time {
	return p.clock.Wall.Round(0).Add(uptime - p.clock.Uptime)
}

func (p *placer) placeLocal(s *Stamp) {
	local, ok := p.dated(s.Local, time.Time{})
	if !ok {
		return
	}
	s.Local = local
	offset, ok := p.offsetAt(local)
	if s.HasUptime && !p.clock.Wall.IsZero() {
		// A syslog file can span reboots. The uptime of an earlier boot fits no zone, and is ignored.
		drift := (s.Uptime - p.clock.Uptime).Abs() / 50000 // the log's clock drifts by up to 20 ppm
		if own, fits := zoneBetween(local, p.ofUptime(s.Uptime), 5*time.Second+drift); fits {
			offset = own
			ok = true
		}
	}
	if ok {
		s.Wall = local.Add(-offset)
		s.HasWall = true
		s.Local = time.Time{}
		s.HasLocal = false
	}
}

// offsetAt is the offset of the node's zone at a local time: that of the last
// anchor before, else of the first, else of the zone that was given.
func (p *placer) offsetAt(local time.Time) (offset time.Duration, ok bool) {
	for i, a := range p.anchors {
		if i == 0 || !a.local.After(local) {
			offset = a.offset
			ok = true
		}
	}
	if !ok && p.clock.Zone != nil {
		at := time.Date(local.Year(), local.Month(), local.Day(), local.Hour(), local.Minute(), local.Second(), 0, p.clock.Zone)
		_, seconds := at.Zone()
		offset = time.Duration(seconds) * time.Second
		ok = true
	}
	return offset, ok
}

// killSlack is how long after a kill the runtime may record the termination, on a busy node.
const killSlack = 10 * time.Second

// anchorKills anchors kills in the log at their containers' termination times from the API.
func (p *placer) anchorKills(reports []*report) {
	for _, r := range reports {
		if len(p.anchors) > 0 {
			return
		}
		if id := containerID(r.TaskMemcg); id != "" && r.Time.HasLocal && p.clock.Ended != nil {
			if end, ok := p.clock.Ended(id); ok {
				p.anchor(r.Time.Local, end, killSlack)
			}
		}
	}
	if p.clock.Zone == nil {
		p.anchorAnyKill(reports)
	}
}

// anchorAnyKill anchors kills that name no container, if exactly one zone makes any of them coincide with a termination.
func (p *placer) anchorAnyKill(reports []*report) {
	const maxKills = 100 // with more kills, a coincidental match becomes likely
	if len(reports) > maxKills || len(p.clock.OOMKilled) > maxKills {
		return
	}
	var found placer
	for _, r := range reports {
		for _, end := range p.clock.OOMKilled {
			if r.Time.HasLocal {
				found.anchor(r.Time.Local, end, killSlack/2)
			}
		}
	}
	if len(found.anchors) == 1 {
		p.anchors = found.anchors
		p.latest = found.latest
	}
}

// anchorEnd anchors the last line at the time of collection, if some zone puts them within minutes: a complete log continues until it is
// read.
func (p *placer) anchorEnd(last Stamp) {
	zoneKnown := len(p.anchors) > 0 || p.clock.Zone != nil
	if zoneKnown || !last.HasLocal || p.clock.Captured.IsZero() {
		return
	}
	const longest = 10 * time.Minute
	if local, ok := p.dated(last.Local, time.Time{}); ok {
		// The line may be up to ten minutes older than the collection, and the clocks may differ by seconds.
		p.anchor(local.Add(longest/2), p.clock.Captured.UTC(), longest/2+5*time.Second)
	}
}

// containerID is the runtime's ID in the path of a container's cgroup, "" if there
// is none: 64 hexadecimal digits, of which none is a capital.
func containerID(memcg string) string {
	const length = 64
	run := 0
	for i := len(memcg) - 1; i >= 0; i-- {
		if strings.IndexByte("0123456789abcdef", memcg[i]) < 0 {
			run = 0
			continue
		}
		run++
		if run == length {
			return memcg[i : i+length]
		}
	}
	return ""
}
