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
	// Only multiples of half an hour count. Zones with a quarter-hour offset are so rare that such a difference is as likely to be an error.
	isZone := offset%(2*quarter) == 0 && offset >= westmost && offset <= eastmost
	if !isZone || (difference-offset).Abs() > slack {
		return 0, false
	}
	return offset, true
}

// addAnchor records the zone offset that follows from a local time and the UTC time of the same event, if that offset is valid within
// slack.
func (p *placer) addAnchor(local, utc time.Time, slack time.Duration) {
	local, ok := p.withYear(local, utc)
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

// learnTime relates the log's clocks to UTC if the true time of a kernel message is known. Audit messages and the clock setting at boot
// contain that time, and the "Linux version" line is logged at boot. A local time then gives the zone offset, and an uptime the boot time.
func (p *parser) learnTime(h *head, text []byte) {
	datedByUptime := h.wall == nil && h.delta == nil && !p.clock.Wall.IsZero()
	if datedByUptime || h.layout == layoutUnix {
		return // the stamp needs no anchor
	}
	utc, ok := embeddedTime(text)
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
		p.addAnchor(s.Local, utc, time.Minute)
	}
	if s.HasUptime && !atBoot && p.clock.Wall.IsZero() {
		p.clock.Wall = utc
		p.clock.Uptime = s.Uptime
	}
}

// embeddedTime returns the Unix time that a kernel message contains, as in "audit: type=1400 audit(1764470762.123:45): …" or "rtc_cmos
// 00:04: setting system clock to 2026-11-30T02:46:02 UTC (1764470762)".
func embeddedTime(text []byte) (time.Time, bool) {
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

// withYear completes a date that has no year. It picks the latest year that does not put t after the reference time, with a day of
// tolerance for zones and clock changes. A zero reference defaults to the times that the placer knows.
func (p *placer) withYear(t, reference time.Time) (time.Time, bool) {
	if t.Year() != 0 {
		return t, true
	}
	for _, other := range []time.Time{p.clock.Captured, p.clock.Wall, p.latest} {
		if reference.IsZero() {
			reference = other
		}
	}
	if reference.IsZero() {
		return t, false
	}
	latest := reference.UTC().Add(24 * time.Hour)
	const yearsToTry = 9 // leap years are at most eight years apart
	for year := latest.Year(); year > latest.Year()-yearsToTry; year-- {
		dated := time.Date(year, t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), time.UTC)
		// 29 February does not exist in every year.
		if dated.Day() == t.Day() && !dated.After(latest) {
			return dated, true
		}
	}
	return t, false
}

// place fills in the absolute time of a stamp from its local time or its uptime, if possible.
func (p *placer) place(s *Stamp) {
	if s.HasLocal && !s.HasWall {
		p.placeLocal(s)
	}
	if s.hasOnlyUptime() && !p.clock.Wall.IsZero() {
		s.Wall = p.wallTimeAt(s.Uptime)
		s.HasWall = true
	}
}

func (p *placer) wallTimeAt(uptime time.Duration) time.Time {
	return p.clock.Wall.Round(0).Add(uptime - p.clock.Uptime)
}

// placeLocal converts the local time of a stamp to an absolute time, if its year and zone offset can be determined.
func (p *placer) placeLocal(s *Stamp) {
	local, ok := p.withYear(s.Local, time.Time{})
	if !ok {
		return
	}
	s.Local = local
	offset, ok := p.offsetAt(local)
	if s.HasUptime && !p.clock.Wall.IsZero() {
		// A syslog file can span reboots. The uptime of an earlier boot fits no zone, and is ignored.
		drift := (s.Uptime - p.clock.Uptime).Abs() / 50000 // the log's clock drifts by up to 20 ppm
		if uptimeOffset, fits := zoneBetween(local, p.wallTimeAt(s.Uptime), 5*time.Second+drift); fits {
			offset = uptimeOffset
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

// offsetAt returns the node's UTC offset at a local time. It uses the last anchor before that time, or else the first anchor, or else the
// configured zone.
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

// anchorKills derives the node's zone offset by matching the local times of kills with their containers' termination times from the API.
func (p *placer) anchorKills(reports []*report) {
	for _, r := range reports {
		if len(p.anchors) > 0 {
			return
		}
		if id := containerID(r.TaskMemcg); id != "" && r.Time.HasLocal && p.clock.Ended != nil {
			if end, ok := p.clock.Ended(id); ok {
				p.addAnchor(r.Time.Local, end, killSlack)
			}
		}
	}
	if p.clock.Zone == nil {
		p.anchorAnyKill(reports)
	}
}

// anchorAnyKill derives the zone offset from kills that name no container. It does so only if exactly one offset makes any kill coincide
// with a container's termination.
func (p *placer) anchorAnyKill(reports []*report) {
	const maxKills = 100 // with more kills, a coincidental match becomes likely
	if len(reports) > maxKills || len(p.clock.OOMKilled) > maxKills {
		return
	}
	var found placer
	for _, r := range reports {
		for _, end := range p.clock.OOMKilled {
			if r.Time.HasLocal {
				found.addAnchor(r.Time.Local, end, killSlack/2)
			}
		}
	}
	if len(found.anchors) == 1 {
		p.anchors = found.anchors
		p.latest = found.latest
	}
}

// anchorEnd derives an unknown zone offset by matching the log's last line with the time of collection. A complete log continues until it
// is read, so the two are at most minutes apart.
func (p *placer) anchorEnd(last Stamp) {
	zoneKnown := len(p.anchors) > 0 || p.clock.Zone != nil
	if zoneKnown || !last.HasLocal || p.clock.Captured.IsZero() {
		return
	}
	const longest = 10 * time.Minute
	if local, ok := p.withYear(last.Local, time.Time{}); ok {
		// The line may be up to ten minutes older than the collection, and the clocks may differ by seconds.
		p.addAnchor(local.Add(longest/2), p.clock.Captured.UTC(), longest/2+5*time.Second)
	}
}

// containerID returns the container ID in a cgroup path, which is 64 lowercase hexadecimal digits, or "" if there is none.
func containerID(memcg string) string {
	const length = 64
	hexDigits := 0
	for i := len(memcg) - 1; i >= 0; i-- {
		if strings.IndexByte("0123456789abcdef", memcg[i]) < 0 {
			hexDigits = 0
			continue
		}
		hexDigits++
		if hexDigits == length {
			return memcg[i : i+length]
		}
	}
	return ""
}
