package render

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"charm.land/lipgloss/v2"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// accountPart is a row of an account.
type accountPart struct {
	label string
	// mark draws the part in a bar. It is empty for a sum.
	mark  string
	style lipgloss.Style
	// amount returns nil if the amount is unknown.
	amount func(report.ResourceAccount) *int64
	note   string
	// ofPods marks a lower bound if pods may be missing, and ofUsage a part that only CPU and memory have.
	ofPods, ofUsage bool
	// optional leaves out a row of zeros.
	optional bool
}

// accountView is an account with the resources that its screen shows.
type accountView struct {
	report.Account
	resources []string
	// lead is the one of CPU and memory of which more is requested or used.
	lead string
}

func newAccountView(account report.Account) accountView {
	view := accountView{Account: account, resources: []string{resourceCPU, resourceMemory}, lead: resourceCPU}
	if takenShare(account.Resources[resourceMemory]) > takenShare(account.Resources[resourceCPU]) {
		view.lead = resourceMemory
	}
	if account.Resources[resourcePods].Allocatable > 0 {
		view.resources = append(view.resources, resourcePods)
	}
	extended := extendedResources(account.Resources)
	slices.SortStableFunc(extended, func(left, right string) int {
		return cmp.Compare(requestedShare(account.Resources[right]), requestedShare(account.Resources[left]))
	})
	view.resources = append(view.resources, extended...)
	return view
}

func takenShare(own report.ResourceAccount) float64 {
	return requestedShare(own) + float64(own.AboveRequests)/float64(max(own.Allocatable, 1))
}

// ofRoom returns the amount of a part of what is not requested.
func ofRoom(part func(*report.Room) int64) func(report.ResourceAccount) *int64 {
	return func(own report.ResourceAccount) *int64 {
		if own.Room == nil {
			return nil
		}
		return new(part(own.Room))
	}
}

// freeOf returns what new pods can have, or nil if that is unknown.
func freeOf(own report.ResourceAccount) *int64 {
	return ofRoom(func(room *report.Room) int64 { return room.Available })(own)
}

// writeAccount writes the headline, the bars and the table of an account. It reports whether a resource did not fit.
func writeAccount(p *page, account report.Account, wide bool) (dropped bool) {
	view := newAccountView(account)
	parts := view.parts(p)
	p.prose(0, p.palette.strong, view.headline())
	p.blank()
	for _, name := range []string{resourceCPU, resourceMemory} {
		writeBar(p, name, account.Resources[name], parts)
	}
	p.blank()
	t := table{gap: gap, columns: []column{{}}}
	for _, name := range view.resources {
		t.columns = append(t.columns, column{head: resourceHead(name, view.resources), figure: true})
	}
	for _, part := range parts {
		cells := []string{part.style.Render(cmp.Or(part.mark, " ")) + " " + part.label}
		for _, name := range view.resources {
			cells = append(cells, view.cell(part, name))
		}
		t.add(cells...)
	}
	const minNoteCells = 22
	const minColumns = 3
	for !wide && p.style.Width > 0 && t.width()+minNoteCells > p.style.Width && len(t.columns) > minColumns {
		t.drop(len(t.columns) - 1)
		dropped = true
	}
	room := 0
	if p.style.Width > 0 {
		room = max(minNoteCells, p.style.Width-t.width()) - gap
	}
	p.block(0, withNotes(p, t, parts, room), 0)
	return dropped
}

// withNotes adds a column with the note of each part, which wraps at room cells unless that is 0.
func withNotes(p *page, t table, parts []accountPart, room int) table {
	noted := table{gap: t.gap, columns: append(slices.Clone(t.columns), column{})}
	for i, cells := range t.rows {
		if parts[i].note == "" {
			noted.add(cells...)
			continue
		}
		for _, line := range wrap(Escape(parts[i].note), room) {
			noted.add(append(cells, p.palette.faint.Render(line))...)
			cells = make([]string, len(t.columns))
		}
	}
	return noted
}

func (v accountView) headline() string {
	lead := v.Resources[v.lead]
	text := fmt.Sprintf("%s: %s of %s requested", countOf(v.Nodes, "node"), shareOf(&lead.Requested, lead.Allocatable, v.AtLeast), resourceNoun(v.lead))
	if lead.Room != nil && lead.Room.Closed > 0 { // the reader would take all the rest for free
		text += ", " + shareOf(freeOf(lead), lead.Allocatable, false) + " free"
	}
	if lead.Usage == nil {
		return text
	}
	text += ", " + shareOf(lead.Usage, lead.Allocatable, isUsagePartial(v.PodCounts)) + " used (one sample"
	if v.MeasuredPods < v.Pods {
		text += fmt.Sprintf(", %d of %d pods", v.MeasuredPods, v.Pods)
	}
	return text + ")"
}

// parts returns the rows of the account: those of the sum, and then what lies outside it.
func (v accountView) parts(p *page) []accountPart {
	type account = report.ResourceAccount
	mark := func(unicode, ascii string) string {
		if p.style.Unicode {
			return unicode
		}
		return ascii
	}
	colors := p.palette
	lead := v.Resources[v.lead]
	parts := []accountPart{
		{label: "capacity", style: colors.plain, amount: func(a account) *int64 { return &a.Capacity }},
		{label: "reserved", mark: "R", style: colors.faint, amount: func(a account) *int64 { return &a.Reserved }},
		{label: "requested", style: colors.plain, ofPods: true, amount: func(a account) *int64 { return &a.Requested }, note: v.largestNote(lead.MostRequested)},
		{label: "  DaemonSets", mark: "D", style: colors.command, ofPods: true, amount: func(a account) *int64 { return &a.DaemonSets }},
	}
	unmeasured := func(a account) *int64 { return &a.Unmeasured }
	if v.MeasuredPods == 0 {
		parts = append(parts, accountPart{label: "  other pods", mark: mark("█", "#"), style: colors.plain, ofPods: true, amount: unmeasured})
	} else {
		parts = append(parts, []accountPart{
			{label: "  used", mark: mark("█", "#"), style: colors.added, ofPods: true, ofUsage: true, amount: func(a account) *int64 { return &a.Used }},
			{label: "  idle", mark: mark("░", "="), style: colors.doubtful, ofPods: true, ofUsage: true, amount: func(a account) *int64 { return &a.Idle }, note: v.largestNote(lead.MostIdle)},
			{label: "  unmeasured", mark: "?", style: colors.plain, ofPods: true, ofUsage: true, optional: true, amount: unmeasured},
		}...)
	}
	parts = append(parts, []accountPart{
		{label: "above requests", mark: mark("▓", "+"), style: colors.removed, ofUsage: true, optional: true, amount: ofRoom(func(room *report.Room) int64 { return room.InUse }), note: "used, but not requested"},
		{label: "stranded", mark: "x", style: colors.removed, amount: func(a account) *int64 { return a.Stranded }, note: v.strandedNote()},
		{label: "closed", mark: "/", style: colors.plain, optional: true, amount: ofRoom(func(room *report.Room) int64 { return room.Closed }), note: v.closedNote()},
		{label: "free", mark: mark("·", "."), style: colors.faint, amount: freeOf, note: v.freeNote()},
		{label: "  tainted", style: colors.plain, optional: true, amount: ofRoom(func(room *report.Room) int64 { return room.Tainted }), note: "needs a toleration"},
		{label: "overbooked", style: colors.plain, ofPods: true, optional: true, amount: func(a account) *int64 { return &a.Overbooked }, note: "requests above allocatable"},
	}...)
	return slices.DeleteFunc(parts, func(part accountPart) bool {
		hasAmount := func(name string) bool { return part.appliesTo(name) && valueOrZero(part.amount(v.Resources[name])) > 0 }
		return part.optional && !slices.ContainsFunc(v.resources, hasAmount)
	})
}

func (p accountPart) appliesTo(name string) bool {
	return !p.ofUsage || name == resourceCPU || name == resourceMemory
}

func (v accountView) cell(part accountPart, name string) string {
	amount := part.amount(v.Resources[name])
	switch {
	case !part.appliesTo(name):
		return ""
	case amount == nil:
		return absent
	}
	return marked(alignedAmount(name, *amount, v.Resources[name].Capacity), part.ofPods && v.AtLeast)
}

func (v accountView) largestNote(largest *report.WorkloadAmount) string {
	if largest == nil {
		return ""
	}
	return "largest: " + amountInWords(v.lead, largest.Amount) + ", " + largest.Namespace + "/" + largest.Name
}

var strandedTexts = map[report.StrandedReason]string{
	report.StrandedNotReady: "not Ready", report.StrandedCordoned: "cordoned", report.StrandedByPods: "out of pod slots",
	report.StrandedByCPU: "low on CPU", report.StrandedByMemory: "low on memory",
}

var closedTexts = map[report.ClosedReason]string{
	report.ClosedVirtual: "without a machine (virtual)", report.ClosedControlPlane: "of the control plane",
	report.ClosedByPressure: "under pressure", report.ClosedByLifecycle: "starting or leaving",
}

func (v accountView) strandedNote() string {
	return nodesByReason(v.Resources, strandedTexts, func(own report.ResourceAccount) map[report.StrandedReason]int { return own.StrandedNodes })
}

func (v accountView) closedNote() string {
	return nodesByReason(v.Resources, closedTexts, func(own report.ResourceAccount) map[report.ClosedReason]int { return valueOrZero(own.Room).ClosedNodes })
}

// nodesByReason counts nodes, as in "3 nodes low on CPU, 1 cordoned".
func nodesByReason[R ~string](resources map[string]report.ResourceAccount, textOf map[R]string, countsOf func(report.ResourceAccount) map[R]int) string {
	nodes := map[R]int{}
	for _, own := range resources {
		for reason, count := range countsOf(own) {
			nodes[reason] = max(nodes[reason], count)
		}
	}
	var texts []string
	mostFirst := func(left, right R) int { return cmp.Or(nodes[right]-nodes[left], cmp.Compare(left, right)) }
	for i, reason := range slices.SortedFunc(maps.Keys(nodes), mostFirst) {
		number := strconv.Itoa(nodes[reason])
		if i == 0 {
			number = countOf(nodes[reason], "node")
		}
		texts = append(texts, number+" "+textOf[reason])
	}
	return strings.Join(texts, ", ")
}

// freeNote names the largest request that fits. It never rounds up, because that request would stay Pending.
func (v accountView) freeNote() string {
	const mebibyte = 1 << 20
	room := valueOrZero(v.Resources[v.lead].Room)
	if room.LargestRequest == 0 {
		return ""
	}
	amount := resource.NewQuantity(room.LargestRequest/mebibyte*mebibyte, resource.BinarySI).String()
	if v.lead == resourceCPU {
		amount = resource.NewMilliQuantity(room.LargestRequest, resource.DecimalSI).String() + " CPU"
	}
	if room.LargestRequest > room.Available { // the scheduler ignores usage, and what is stranded
		return "yet a pod can request " + amount
	}
	return "a pod can request " + amount
}

// outsideTheSum returns a row for each fact about pods that is no part of the capacity.
func (v accountView) outsideTheSum() (rows []screen.Row) {
	var above, unscheduled, unset []string
	isPartlyInSum := false
	for _, name := range v.resources {
		own := v.Resources[name]
		if inUse := valueOrZero(own.Room).InUse; own.AboveRequests > inUse {
			above = append(above, amountInWords(name, own.AboveRequests))
			isPartlyInSum = isPartlyInSum || inUse > 0
		}
		if own.Unscheduled > 0 && name != resourcePods {
			unscheduled = append(unscheduled, amountInWords(name, own.Unscheduled))
		}
		if own.PodsWithoutRequest > 0 {
			unset = append(unset, fmt.Sprintf("no %s request on %s", resourceNoun(name), countOf(own.PodsWithoutRequest, "pod")))
		}
	}
	if len(above) > 0 {
		where := "outside this sum"
		if isPartlyInSum {
			where = "partly " + where
		}
		rows = append(rows, screen.Usage.Row(strings.Join(above, " and ")+" above requests, "+where))
	}
	if len(unset) > 0 {
		rows = append(rows, screen.Requests.Row(strings.Join(unset, "; ")))
	}
	if v.UnscheduledPods > 0 {
		rows = append(rows, screen.Pods.Row(fmt.Sprintf("%d unscheduled, requesting %s", v.UnscheduledPods, cmp.Or(strings.Join(unscheduled, " and "), "nothing"))))
	}
	return rows
}

// writeBar draws the parts of a resource's capacity side by side. An unknown remainder stays blank.
func writeBar(p *page, name string, own report.ResourceAccount, parts []accountPart) {
	const (
		labelCells = len("memory ")
		minCells   = 10
		maxCells   = 70
	)
	if own.Capacity <= 0 {
		return
	}
	cells := max(minCells, min(maxCells, cmp.Or(p.style.Width, answerWidth)-labelCells-len("[]")))
	whole := float64(own.Capacity) + float64(own.Overbooked)
	var bar strings.Builder
	var sum float64
	drawn := 0
	for _, part := range parts {
		amount := part.amount(own)
		if part.mark == "" || amount == nil {
			continue
		}
		sum += float64(*amount) // rounding the running sum keeps the length of the bar
		if end := min(cells, int(math.Round(sum/whole*float64(cells)))); end > drawn {
			bar.WriteString(part.style.Render(strings.Repeat(part.mark, end-drawn)))
			drawn = end
		}
	}
	p.line(0, p.palette.plain, pad(resourceNoun(name), labelCells, false)+"["+pad(bar.String(), cells, false)+"]")
}
