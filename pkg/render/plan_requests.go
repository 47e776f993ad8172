package render

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// planFigure has about three digits.
func planFigure(v float64) string {
	scale := 1.0
	if v < 1 {
		scale = 100
	} else if v < 100 {
		scale = 10
	}
	return strconv.FormatFloat(math.Round(v*scale)/scale, 'f', -1, 64)
}

// planBytes is in Gi, or below that in Mi.
func planBytes(n uint64) string {
	if n < 1<<30 {
		return strconv.FormatUint((n+1<<19)>>20, 10) + "Mi"
	}
	return planFigure(float64(n)/(1<<30)) + "Gi"
}

func planShare(share float64) string {
	return strconv.FormatFloat(math.Abs(share)*100, 'f', 0, 64) + "%"
}

// planUsage is the sum of what pods request and use.
func planUsage(r *report.PlanRequests, wide bool) (lines []string) {
	switch {
	case r == nil || r.Requested == report.PlanAmount{}:
		return nil
	case r.Used == nil:
		return []string{fmt.Sprintf("Pods request %s CPUs and %s. Their usage was not read.", planFigure(r.Requested.CPUs), planBytes(r.Requested.MemoryBytes))}
	}
	share := func(used, requested float64) string {
		if requested <= 0 {
			return ""
		}
		return " (" + planShare(used/requested) + ")"
	}
	subject := "Usage/requests"
	if r.Peaks {
		subject = "Peak/requests"
	}
	text := fmt.Sprintf("%s: %s/%s CPUs%s, %s/%s%s", subject, planFigure(r.Used.CPUs), planFigure(r.Requested.CPUs), share(r.Used.CPUs, r.Requested.CPUs),
		planBytes(r.Used.MemoryBytes), planBytes(r.Requested.MemoryBytes), share(float64(r.Used.MemoryBytes), float64(r.Requested.MemoryBytes)))
	if r.Unmeasured > 0 {
		text += "; " + planCount(r.Unmeasured, "pod") + " unmeasured"
	}
	text += "."
	if wide {
		text += " Source: " + r.Source + "."
	}
	return []string{text}
}

// planIdle lists up to limit workloads, and what the plan does with each. Those that a step lowers are dropped last.
func planIdle(plan *report.Plan, limit int, wide bool) table {
	t := table{gap: 2, columns: []column{{head: "MOST IDLE"}, {head: "CPUS USED", figure: true}, {head: "MEMORY USED", figure: true}, {head: "CHANGE, OR WHY NOT"}}}
	if plan.Requests == nil {
		return t
	}
	all := slices.Clone(plan.Requests.Workloads)
	for i := len(all) - 1; i > 0 && len(all) > limit; i-- {
		if all[i].Step == 0 {
			all = slices.Delete(all, i, i+1)
		}
	}
	for _, w := range all[:min(len(all), limit)] {
		name := w.Namespace + "/" + w.Name
		outcome := planOutcome(plan, w, wide)
		if wide {
			name = w.Kind + " " + name
		}
		t.add(Escape(name), planFigure(w.Used.CPUs)+"/"+planFigure(w.Requested.CPUs), planBytes(w.Used.MemoryBytes)+"/"+planBytes(w.Requested.MemoryBytes), Escape(outcome))
	}
	return t
}

// narrowed shortens the names in the first column until the table fits, as far as they stay readable.
func (t table) narrowed(width int) table {
	const minNameWidth = 16
	widths := t.widths()
	room := width
	for _, w := range widths[1:] {
		room -= w + t.gap
	}
	room = max(room, minNameWidth)
	for _, row := range t.rows {
		if name := []rune(row[0]); width > 0 && len(name) > room {
			row[0] = string(name[:room/3]) + "..." + string(name[len(name)-(room-room/3-3):])
		}
	}
	return t
}

func planOutcome(plan *report.Plan, w report.PlanWorkload, wide bool) string {
	if w.Step < 1 || w.Step > len(plan.Steps) {
		return w.Summary
	}
	var lowered []string
	for _, r := range plan.Steps[w.Step-1].Requests {
		if r.Workload == w.Kind+" "+w.Namespace+"/"+w.Name {
			lowered = append(lowered, r.Resource+" "+r.From+" to "+r.To)
		}
	}
	if !wide && len(lowered) > 1 {
		lowered = []string{fmt.Sprintf("%s, %d more", lowered[0], len(lowered)-1)}
	}
	text := fmt.Sprintf("step %d: %s", w.Step, strings.Join(lowered, ", "))
	if wide && w.Summary != "" {
		text += "; " + w.Summary
	}
	return text
}

// planLowered is the table of the requests that a step lowers.
func planLowered(step report.PlanStep) table {
	t := table{gap: 2, columns: []column{{head: "WORKLOAD"}, {head: "CONTAINER"}, {head: "REQUEST"}, {head: "FROM", figure: true}, {head: "TO", figure: true}, {head: "USED", figure: true}, {head: "BY"}}}
	for _, r := range step.Requests {
		t.add(Escape(r.Workload), Escape(r.Container), Escape(r.Resource), Escape(r.From), Escape(r.To), Escape(r.Used), Escape(r.Basis))
	}
	return t
}
