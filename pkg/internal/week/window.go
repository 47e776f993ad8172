package week

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Window is what one --block or --allow-only says.
type Window struct {
	Times Times
	Dates []Dates
	// Doubts say how hours were read that could be meant otherwise.
	Doubts []string
}

const (
	clockPattern = `\d+(?::\d+)?(?:am|pm)?`
	hoursPattern = clockPattern + `-` + clockPattern
	daysPattern  = `[a-z]+(?:-[a-z]*)?`
)

var (
	acrossDays  = lazyregexp.New(`^([a-z]+) (` + clockPattern + `)-([a-z]+) (` + clockPattern + `)$`)
	daysFirst   = lazyregexp.New(`^(?:(` + daysPattern + `) )?(` + hoursPattern + `)$`)
	hoursFirst  = lazyregexp.New(`^(` + hoursPattern + `) (` + daysPattern + `)$`)
	onlyDays    = lazyregexp.New(`^` + daysPattern + `$`)
	errNoWindow = errors.New("write days and hours, such as 'weekdays 9am-5pm', 'Mon-Fri 09:00-18:00', '22-06', 'weekends', 'Fri 18:00-Mon 06:00' or 'Dec 20 - Jan 5', and the zone in --timezone")
)

// spellings turn everyday words into one notation, in this order.
var spellings = []struct {
	pattern lazyregexp.Regexp
	with    string
}{
	{lazyregexp.New(`[–—~]|\b(?:to|through|thru|until|till)\b`), "-"},
	{lazyregexp.New(`\bbetween (\S+(?: [ap]m)?) and `), "$1-"},
	{lazyregexp.New(`[;&]|\band\b`), ","},
	{lazyregexp.New(`\bevery ?day\b`), "daily"},
	{lazyregexp.New(`\b(?:nightly|nights?)( (?:from )?\d)`), "$1"},
	{lazyregexp.New(`\b(?:on|from|every|the|all day)\b`), ""},
	{lazyregexp.New(`\b(?:week ?days?|work(?:ing)? ?days?|business days?)\b`), "mon-fri"},
	{lazyregexp.New(`\bweekends?\b`), "sat-sun"},
	{lazyregexp.New(`days\b`), "day"},
	{lazyregexp.New(`\bnoon\b`), "12pm"},
	{lazyregexp.New(`\bmidnight\b`), "12am"},
	{lazyregexp.New(`(\d) ?([ap])\.?m\b\.?`), "$1${2}m"},
	{lazyregexp.New(`\s+`), " "},
	{lazyregexp.New(` ?([-,]) ?`), "$1"},
	{lazyregexp.New(`,+`), ","},
}

// ParseWindow reads a window such as "Mon-Fri 09:00-18:00" or "weekdays 9am-5pm, Sat 10-14". The days are those on which it starts;
// without any, it starts every day.
func ParseWindow(text string) (Window, error) {
	text = strings.Join(strings.Fields(strings.ToLower(text)), " ")
	for _, s := range spellings {
		text = s.pattern().ReplaceAllString(text, s.with)
	}
	var p windowParser
	for part := range strings.SplitSeq(strings.TrimSpace(text), ",") {
		if err := p.add(part); err != nil {
			return Window{}, err
		}
	}
	p.finish()
	return p.Window, nil
}

// windowParser joins the parts between commas. Days and hours are lists, and either can come first.
type windowParser struct {
	Window
	days      []int
	hours     []run
	hoursLead bool
}

func (p *windowParser) add(part string) error {
	if dates, isDates, err := parseDates(part); isDates {
		p.Dates = append(p.Dates, dates)
		return err
	}
	if m := acrossDays().FindStringSubmatch(part); m != nil {
		p.finish()
		return p.addAcrossDays(m[1], m[2], m[3], m[4])
	}
	if m := daysFirst().FindStringSubmatch(part); m != nil {
		// Days after hours, or hours after a list that has both, start another list.
		if len(p.hours) > 0 && (m[1] != "" || p.hoursLead) {
			p.finish()
		}
		return cmp.Or(p.addDays(m[1]), p.addHours(m[2]))
	}
	if m := hoursFirst().FindStringSubmatch(part); m != nil {
		if len(p.days) > 0 {
			p.finish()
		}
		p.hoursLead = true
		if p.addDays(m[2]) != nil {
			return errNoWindow // the word may be a zone
		}
		return p.addHours(m[1])
	}
	if !onlyDays().MatchString(part) {
		return errNoWindow
	}
	if len(p.hours) > 0 && !p.hoursLead {
		p.finish()
	}
	return p.addDays(part)
}

// finish adds the hours on the days. Days alone are whole, and hours alone are on every day.
func (p *windowParser) finish() {
	switch {
	case len(p.hours) == 0:
		p.hours = []run{{0, Day}}
	case len(p.days) == 0:
		p.days = numbers(everyDay, 7)
	}
	for _, day := range p.days {
		for _, run := range p.hours {
			p.Times.add(day*Day+run.from, run.length)
		}
	}
	p.days = nil
	p.hours = nil
	p.hoursLead = false
}

func (p *windowParser) addDays(text string) error {
	switch text {
	case "":
		return nil
	case "daily":
		text = "sun-sat"
	}
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, errFirst := parseDay(from)
	last, errLast := parseDay(to)
	for n := range (last-first+7)%7 + 1 {
		p.days = append(p.days, (first+n)%7)
	}
	return cmp.Or(errFirst, errLast)
}

func (p *windowParser) addHours(text string) error {
	start, end, _ := strings.Cut(text, "-")
	from, errFrom := parseClock(start)
	to, errTo := parseClock(end)
	if err := cmp.Or(errFrom, errTo); err != nil {
		return err
	}
	const halfDay = Day / 2
	// If only one end has am or pm, the other is read so that the range is at most 12 hours.
	switch span := ((to.minute-from.minute)%halfDay + halfDay) % halfDay; {
	case from.open && to.hasHalf:
		from.minute = (to.minute - cmp.Or(span, halfDay) + Day) % Day
	case to.open && from.hasHalf:
		to.minute = (from.minute + cmp.Or(span, halfDay)) % Day
	case from.open && to.open && to.minute < from.minute:
		likely := clockText(from.minute) + "-" + clockText(to.minute+halfDay)
		if !strings.Contains(start, ":") || !strings.Contains(end, ":") {
			return fmt.Errorf("%s is ambiguous: write %s, or %s-%s to end on the next day", text, likely, clockText(from.minute), clockText(to.minute))
		}
		p.Doubts = append(p.Doubts, fmt.Sprintf("%s was read as ending on the next day. For the same day, write %s.", text, likely))
	case from.open && to.open && from.minute < 7*Hour && to.minute < halfDay && !strings.Contains(text, ":"):
		p.Doubts = append(p.Doubts, fmt.Sprintf("%s was read as %s-%s. For the afternoon, write %[1]spm.", text, clockText(from.minute), clockText(to.minute)))
	}
	switch {
	case from.minute == Day:
		return errors.New("a window cannot start at 24:00: write 00:00 of the next day")
	case from.minute == to.minute:
		return errors.New("the window starts and ends at the same time: for a whole day, write 00:00-24:00")
	case to.minute < from.minute:
		to.minute += Day
	}
	p.hours = append(p.hours, run{from.minute, to.minute - from.minute})
	return nil
}

func (p *windowParser) addAcrossDays(firstDay, start, lastDay, end string) error {
	first, errFirst := parseDay(firstDay)
	from, errFrom := parseClock(start)
	last, errLast := parseDay(lastDay)
	to, errTo := parseClock(end)
	if err := cmp.Or(errFirst, errFrom, errLast, errTo); err != nil {
		return err
	}
	length := wrap((last-first)*Day + to.minute - from.minute)
	if length == 0 {
		return errors.New("the window starts and ends at the same time")
	}
	p.Times.add(first*Day+from.minute, length)
	return nil
}

func parseDay(name string) (int, error) {
	for day := time.Sunday; day <= time.Saturday; day++ {
		if len(name) >= 3 && strings.HasPrefix(strings.ToLower(day.String()), name) {
			return int(day), nil
		}
	}
	return 0, fmt.Errorf("%.20q is not a day: use Mon, Tue, Wed, Thu, Fri, Sat, Sun, weekdays or weekends", name)
}

// timeOfDay is a time as it was typed.
type timeOfDay struct {
	minute  int
	hasHalf bool
	// The time is ambiguous if its hour is from 1 to 12, without am or pm and without a leading zero.
	open bool
}

func parseClock(text string) (timeOfDay, error) {
	digits := strings.TrimRight(text, "apm")
	hours, minutes, hasMinutes := strings.Cut(digits, ":")
	military := !hasMinutes && len(hours) == 4
	if military {
		minutes = hours[2:]
		hours = hours[:2]
	} else if !hasMinutes {
		minutes = "00"
	}
	h, _ := strconv.Atoi(hours)
	m, _ := strconv.Atoi(minutes)
	t := timeOfDay{hasHalf: digits != text}
	onDial := h >= 1 && h <= 12
	if len(hours) > 2 || len(minutes) != 2 || m >= Hour || h*Hour+m > Day || (t.hasHalf && !onDial) {
		return t, fmt.Errorf("%.20q is not a time of day: use 00:00 to 24:00, or 9am and 5:30pm", text)
	}
	if t.hasHalf {
		h %= 12
	}
	if strings.HasSuffix(text, "pm") {
		h += 12
	}
	t.minute = h*Hour + m
	t.open = onDial && !t.hasHalf && !military && hours[0] != '0'
	return t, nil
}

func clockText(minute int) string { return fmt.Sprintf("%02d:%02d", minute/Hour, minute%Hour) }
