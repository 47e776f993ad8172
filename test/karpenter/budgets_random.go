package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
	_ "time/tzdata"

	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// writtenBudget is a budget as a manifest has it.
type writtenBudget struct {
	Nodes    string   `json:"nodes"`
	Reasons  []string `json:"reasons,omitempty"`
	Schedule string   `json:"schedule,omitempty"`
	Duration string   `json:"duration,omitempty"`
}

// budgetCase is a list of budgets, and one written by hand that does what its author meant.
type budgetCase struct{ budgets, meant []writtenBudget }

// budgetQuestion is one run of the plugin. With a wish, blocks says when a reason must be 0 besides.
type budgetQuestion struct {
	cases           []budgetCase
	flags           []string
	at, clockChange time.Time
	blocks          func(v1.DisruptionReason, time.Time) bool
}

var evicting = []string{"Underutilized", "Drifted"}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func randomBudgetQuestion(r *rand.Rand, run int) *budgetQuestion {
	name := pick(r, "UTC", "Asia/Kathmandu", "Europe/Berlin", "America/Los_Angeles", "America/St_Johns", "Pacific/Auckland", "Australia/Lord_Howe")
	zone, err := time.LoadLocation(name)
	if err != nil {
		panic(err) // the zones are embedded
	}
	q := &budgetQuestion{at: time.Date(2027, time.January, 1, r.IntN(365*24), 10, 0, 0, time.UTC)}
	q.clockChange = q.at.Truncate(time.Hour)
	if _, next := q.at.In(zone).ZoneBounds(); !next.IsZero() && next.Year() < 2029 {
		q.clockChange = next.UTC()
	}
	if run%2 == 0 {
		q.addWish(r, zone)
	}
	for range poolsPerRun {
		if q.blocks != nil {
			list := randomList(r)
			q.cases = append(q.cases, budgetCase{list, list})
		} else {
			q.cases = append(q.cases, randomMistake(r))
		}
	}
	return q
}

func (q *budgetQuestion) addWish(r *rand.Rand, zone *time.Location) {
	const (
		day  = 24 * 60
		week = 7 * 24 * 60
	)
	flag := pick(r, "--block", "--allow-only")
	reasons := pick(r, evicting, evicting, []string{"Drifted"}, []string{"Empty", "Underutilized", "Drifted"})
	days := map[string][]int{"": {0, 1, 2, 3, 4, 5, 6}, "Mon-Fri ": {1, 2, 3, 4, 5}, "Fri-Mon ": {5, 6, 0, 1}, "Tue,Thu ": {2, 4}, "Sun ": {0}}
	var inside [week]bool
	for range 1 + r.IntN(3) {
		// An allowed window is longer than any freeze of randomList, which thus never covers it.
		names := pick(r, "", "Mon-Fri ", "Fri-Mon ", "Tue,Thu ", "Sun ")
		start := 15 * r.IntN(96)
		length := 300 + 15*r.IntN(24)
		end := (start + length) % day
		q.flags = append(q.flags, flag, fmt.Sprintf("%s%02d:%02d-%02d:%02d", names, start/60, start%60, end/60, end%60))
		for _, weekday := range days[names] {
			for minute := range length {
				inside[(weekday*day+start+minute)%week] = true
			}
		}
	}
	q.flags = append(q.flags, "--reasons", strings.Join(reasons, ","), "--timezone", zone.String())
	seasons := []*time.Location{zone}
	for _, at := range []time.Time{q.clockChange.Add(-time.Hour), q.clockChange.Add(time.Hour)} {
		seasons = append(seasons, time.FixedZone(at.In(zone).Zone()))
	}
	q.blocks = func(reason v1.DisruptionReason, at time.Time) bool {
		return slices.Contains(reasons, string(reason)) && slices.ContainsFunc(seasons, func(season *time.Location) bool {
			local := at.In(season)
			return inside[int(local.Weekday())*day+local.Hour()*60+local.Minute()] == (flag == "--block")
		})
	}
}

func randomList(r *rand.Rand) (list []writtenBudget) {
	for i := range 1 + r.IntN(3) {
		b := writtenBudget{Nodes: pick(r, "1", "3", "10%", "25%", "100%"), Reasons: pick(r, nil, nil, evicting, []string{"Drifted"}, []string{"Empty"})}
		if r.IntN(2) == 0 {
			b.Schedule = fmt.Sprintf("%d %d %s", 15*r.IntN(4), r.IntN(24), pick(r, "* * *", "* * mon-fri", "* * 0,6", "1-15 * *"))
			b.Duration = pick(r, "45m", "2h", "3h30m")
			if i == 0 {
				b.Nodes = "0"
			}
		}
		list = append(list, b)
	}
	return list
}

func randomMistake(r *rand.Rand) budgetCase {
	hour := r.IntN(13)
	length := 3 + r.IntN(8)
	days := pick(r, "*", "1-5", "mon-fri")
	window := func(nodes string, reasons []string) writtenBudget {
		return writtenBudget{nodes, reasons, fmt.Sprintf("0 %d * * %s", hour, days), fmt.Sprintf("%dh", length)}
	}
	rest := func(nodes string, reasons []string) []writtenBudget {
		list := []writtenBudget{{nodes, reasons, fmt.Sprintf("0 %d * * *", hour+length), fmt.Sprintf("%dh", 24-length)}}
		if days != "*" {
			list = append(list, writtenBudget{nodes, reasons, "0 0 * * 0,6", "24h"})
		}
		return list
	}
	general := writtenBudget{Nodes: pick(r, "3", "20%")}
	tenth := writtenBudget{Nodes: "10%"}
	drifted := []string{"Drifted"}
	others := []string{"Empty", "Underutilized"}
	switch r.IntN(7) {
	case 0: // other reasons have no limit
		own := writtenBudget{Nodes: pick(r, "5", "80%"), Reasons: drifted}
		return budgetCase{[]writtenBudget{own}, []writtenBudget{own, {Nodes: "10%", Reasons: others}}}
	case 1: // a freeze replaces the default, and may keep empty nodes
		return budgetCase{[]writtenBudget{window("0", pick(r, nil, evicting))}, []writtenBudget{window("0", evicting), tenth}}
	case 2: // a range of hours, alone or with a freeze of empty nodes
		stretched := window("0", pick(r, nil, evicting))
		stretched.Schedule = fmt.Sprintf("0 %d-%d * * %s", hour, hour+length-r.IntN(2), days)
		return budgetCase{[]writtenBudget{general, stretched}, []writtenBudget{general, window("0", evicting)}}
	case 3: // a wider window never wins
		return budgetCase{[]writtenBudget{{Nodes: "15%"}, window("50%", drifted)}, append(rest("15%", drifted), window("50%", drifted), writtenBudget{Nodes: "15%", Reasons: others})}
	case 4: // a single window means "only then"
		return budgetCase{[]writtenBudget{window("2", drifted)}, append(rest("0", drifted), window("2", drifted), writtenBudget{Nodes: "10%", Reasons: others})}
	case 5: // so does a lone window for every reason
		return budgetCase{[]writtenBudget{window("40%", nil)}, append(rest("0", nil), window("40%", nil))}
	}
	return budgetCase{[]writtenBudget{general, window("0", nil)}, []writtenBudget{general, window("0", evicting)}}
}
