package kernlog

import (
	"bytes"
	"math"
	"strings"
	"time"
)

// Clock is what is known of a node's clock beside its log. All of it may be
// missing: times whose zone or year cannot be found then stay as they were printed.
type Clock struct {
	// Wall and Uptime are one instant by both clocks of the node, from which times
	// since boot become absolute. The log's clock is not disciplined and stops in
	// suspend, so that these may be off by some 2·10⁻⁵ of the uptime.
	Wall   time.Time
	Uptime time.Duration
	// Captured is when the log had been read.
	Captured time.Time
	// Zone is the node's, nil if it is not known.
	Zone *time.Location
	// Ended returns when a container ended, by the runtime's ID, which dates its kill in the log.
	Ended func(container string) (time.Time, bool)
	// OOMKilled are the termination times of killed containers, whatever reason the runtime reports.
	OOMKilled []time.Time
	// Run returns when a container of this node ran, by the runtime's ID. Its kills calibrate the log's dates, and show which cgroups are the
	// node's.
	Run func(container string) (Run, bool)
	// NoPodKilled: the cgroup of all pods counts no OOM kill.
	NoPodKilled bool
}

// Stamp is when a line was logged, by either clock or both.
type Stamp struct {
	Uptime    time.Duration // since boot
	HasUptime bool
	Wall      time.Time
	HasWall   bool
	// Local is the node's local time, stored as UTC, if its zone is unknown. The year is 0 if that is unknown too.
	Local    time.Time
	HasLocal bool
}

func (s Stamp) hasOnlyUptime() bool { return s.HasUptime && !s.HasWall && !s.HasLocal }

// stamp parses the timestamps of a line's header. [placer.place] later converts them to absolute times.
func (h *head) stamp() Stamp {
	var s Stamp
	switch {
	case h.uptime != nil:
		s.Uptime, s.HasUptime = parseSeconds(h.uptime)
	case h.usec != nil:
		s.Uptime, s.HasUptime = parseMicroseconds(h.usec)
	}
	if h.wall == nil {
		return s
	}
	t, zoned, ok := parseWall(string(h.wall), h.layout)
	if offset, known := zoneOffset(h.zone); ok && !zoned && known {
		t = t.Add(-offset)
		zoned = true
	}
	if zoned {
		s.Wall = t
		s.HasWall = ok
	} else {
		s.Local = t
		s.HasLocal = ok
	}
	return s
}

func parseMicroseconds(text []byte) (time.Duration, bool) {
	usec, ok := parseUint(text)
	if !ok || usec > math.MaxInt64/1000 {
		return 0, false
	}
	return time.Duration(usec) * time.Microsecond, true
}

// parseSeconds reads "68.908424".
func parseSeconds(text []byte) (time.Duration, bool) {
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	seconds, ok := parseUint(whole)
	if !ok || seconds >= math.MaxInt64/uint64(time.Second) {
		return 0, false
	}
	d := time.Duration(seconds) * time.Second
	unit := time.Second
	for _, c := range fraction {
		unit /= 10
		d += time.Duration(c-'0') * unit
	}
	return d, true
}

// parseWall parses a date. zoned reports whether it includes a zone.
func parseWall(text string, form layout) (t time.Time, zoned, ok bool) {
	var err error
	switch form {
	case layoutISO:
		text = strings.Replace(text, " ", "T", 1)
		for _, l := range []string{"2006-01-02T15:04:05Z07:00", "2006-01-02T15:04:05-0700", "2006-01-02T15:04:05-07"} {
			if t, err := time.Parse(l, text); err == nil {
				return t.UTC(), true, true
			}
		}
		t, err = time.Parse("2006-01-02T15:04:05", text)
	case layoutHuman:
		t, err = time.Parse(time.ANSIC, text)
	case layoutMinute:
		t, err = time.Parse("Jan_2 15:04", text)
		if err != nil {
			t, err = time.Parse("Jan _2 15:04", text)
		}
	case layoutSyslog:
		month, rest, _ := strings.Cut(text, " ")
		t, err = time.Parse("1 _2 15:04:05", monthNumber(month)+" "+rest)
	case layoutUnix:
		since, ok := parseSeconds([]byte(text))
		return time.Unix(0, 0).Add(since).UTC(), true, ok
	default:
		return t, false, false
	}
	return t, false, err == nil
}

// monthNumber is the number of "Nov", or of "11월" and "11月".
func monthNumber(name string) string {
	digits := strings.TrimRight(name, "月월")
	if digits != name {
		return digits
	}
	for m := time.January; m <= time.December; m++ {
		if name == m.String()[:3] {
			return string(rune('0'+m/10)) + string(rune('0'+m%10))
		}
	}
	return name
}

// zones are abbreviations that have one meaning in the time zone database.
var zones = map[string]time.Duration{
	"UTC": 0, "GMT": 0, "Z": 0, "WET": 0, "WEST": 1, "CET": 1, "CEST": 2, "EET": 2, "EEST": 3, "MSK": 3,
	"SAST": 2, "WIB": 7, "HKT": 8, "AWST": 8, "JST": 9, "KST": 9, "AEST": 10, "AEDT": 11, "NZST": 12, "NZDT": 13,
	"EST": -5, "EDT": -4, "CDT": -5, "MDT": -6, "MST": -7, "PDT": -7, "AKST": -9, "AKDT": -8, "HST": -10,
}

// zoneOffset reads "KST", "+09" or "+0530".
func zoneOffset(zone []byte) (time.Duration, bool) {
	if hours, ok := zones[string(zone)]; ok {
		return hours * time.Hour, true
	}
	if len(zone) < 3 || (zone[0] != '+' && zone[0] != '-') {
		return 0, false
	}
	for _, l := range []string{"-07", "-0700", "-07:00"} {
		if t, err := time.Parse(l, string(zone)); err == nil {
			_, seconds := t.Zone()
			return time.Duration(seconds) * time.Second, true
		}
	}
	return 0, false
}

// within reports whether right is at most d after left. It returns true if the two have no clock in common.
func within(left, right Stamp, d time.Duration) bool {
	switch {
	case left.HasUptime && right.HasUptime:
		return right.Uptime-left.Uptime <= d
	case left.HasWall && right.HasWall:
		return right.Wall.Sub(left.Wall) <= d
	case left.HasLocal && right.HasLocal:
		return right.Local.Sub(left.Local) <= d
	}
	return true
}
