package render

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// writeGroups writes the table of pools, workloads or namespaces. Without headers it writes only the rows.
func writeGroups(w io.Writer, top report.Top, o TopOptions, s Style) error {
	p := &page{style: s, palette: newPalette(s.Color)}
	var t table
	var notes []screen.Row
	dropped := false
	if top.Account == nil {
		withCost := o.Headers || !top.GrowthSince.IsZero() // scripts count the columns
		t = ownersTable(top, &p.palette, withCost, true)
		if !o.Wide && !fitsWithUsage(t, o, s) {
			t = ownersTable(top, &p.palette, withCost, false)
			dropped = t.known(len(t.columns) - 1)
		}
	} else {
		t = poolsTable(top, &p.palette)
	}
	if top.Account != nil && top.Account.Nodes > 0 && o.Headers {
		dropped = writeAccount(p, *top.Account, o.Wide)
		p.blank()
		notes = newAccountView(*top.Account).outsideTheSum()
	}
	dropped = writeTopTable(p, &t, o, "PODS", "UNSCHEDULED", "MEM-USED", "CPU-USED") || dropped
	if !o.Headers {
		return p.flush(w)
	}
	label := screen.Missing
	for _, gap := range top.Gaps {
		notes = append(notes, label.Row(topGapText(gap)))
		label = screen.NoLabel
	}
	if top.Next != "" {
		notes = append(notes, screen.Row{Label: screen.Next, Command: top.Next})
	}
	legend := groupsLegend(top, dropped)
	if o.Legend && legend != "" {
		p.blank()
		p.prose(0, p.palette.faint, legend)
	}
	if len(notes) > 0 {
		p.blank()
		p.style.Width = cmp.Or(s.Width, answerWidth)
		writeRowsAroundAction(p, notes)
	}
	return p.flush(w)
}

func topGapText(gap report.Gap) string {
	if gap.Detail == "" || gap.Failure == report.FailureRefused {
		return gap.Costs + " (not in the input)"
	}
	return gap.Costs + " (" + gap.Detail + ")"
}

func groupsLegend(top report.Top, dropped bool) string {
	var sentences []string
	if top.Account != nil {
		sentences = append(sentences, ofAllocatableText)
	}
	owners := slices.Concat(top.Workloads, top.Namespaces)
	if slices.ContainsFunc(owners, func(row report.TopOwner) bool { return row.MeasuredPods > 0 }) {
		sentences = append(sentences, "USED: one sample, not a peak.")
	}
	if slices.ContainsFunc(owners, func(row report.TopOwner) bool { return row.Blocks != nil }) {
		sentences = append(sentences, "BLOCKS: nodes kept from scale-down; rows overlap.")
	}
	sentences = append(sentences, costLegend(top)...)
	if dropped {
		sentences = append(sentences, droppedColumnsText)
	}
	return strings.Join(sentences, " ")
}

// tableBuilder builds a table column by column.
type tableBuilder[R any] struct {
	table
	of []R
}

func newTableBuilder[R any](rows []R) *tableBuilder[R] {
	return &tableBuilder[R]{rows: make([][]string, len(rows)), of: rows}
}

func (b *tableBuilder[R]) addColumn(c column, cellOf func(*R) string) {
	b.columns = append(b.columns, c)
	for i := range b.of {
		b.rows[i] = append(b.rows[i], cellOf(&b.of[i]))
	}
}

// measuredResources have usage, and these prefixes in the heads of their columns.
var measuredResources = []struct{ name, prefix string }{{resourceCPU, "CPU"}, {resourceMemory, "MEM"}}

func poolsTable(top report.Top, colors *palette) table {
	type pool = report.TopNodePool
	b := newTableBuilder(top.NodePools)
	b.addColumn(column{head: "POOL"}, func(row *pool) string { return topName(cmp.Or(row.Name, "<none>")) })
	b.addColumn(column{head: "NODES", figure: true}, func(row *pool) string { return strconv.Itoa(row.Nodes) })
	for _, measured := range measuredResources {
		name := measured.name
		format := func(amount int64) string { return shortAmount(name, amount) }
		b.addColumn(column{head: measured.prefix + "-REQ", figure: true}, func(row *pool) string { return colors.requestedCell(&row.Account, name) })
		b.addColumn(column{head: measured.prefix + "-USED", short: "USED", figure: true}, func(row *pool) string {
			return shareOf(row.Resources[name].Usage, row.Resources[name].Allocatable, isUsagePartial(row.PodCounts))
		})
		b.addColumn(column{head: measured.prefix + "-STRANDED", figure: true, wide: "stranded"}, func(row *pool) string { return optional(row.Resources[name].Stranded, format) })
		b.addColumn(column{head: measured.prefix + "-FREE", figure: true, wide: "free"}, func(row *pool) string { return optional(freeOf(row.Resources[name]), format) })
	}
	b.addColumn(column{head: "PODS", figure: true, sparse: true}, func(row *pool) string { return colors.requestedCell(&row.Account, resourcePods) })
	extended := extendedResources(top.Account.Resources)
	requested := func(name string) int64 { return min(top.Account.Resources[name].Requested, 1) }
	// A narrow terminal drops the last ones, so those without any request come last.
	slices.SortStableFunc(extended, func(left, right string) int { return cmp.Compare(requested(right), requested(left)) })
	for _, name := range extended {
		b.addColumn(column{head: resourceHead(name, extended), figure: true, sparse: true, extra: true}, func(row *pool) string { return colors.requestedCell(&row.Account, name) })
	}
	b.addColumn(column{head: costHead, figure: true}, func(row *pool) string {
		return optional(row.HourlyCost, func(hourly float64) string { return marked(compose.Monthly(hourly), row.UnpricedNodes > 0) })
	})
	return b.table
}

// fitsWithUsage reports whether a table of owners fits the terminal, if need be without its count of pods.
func fitsWithUsage(t table, o TopOptions, s Style) bool {
	var places []int
	for i, c := range t.columns {
		if isShown := c.wide == "" || c.wide == o.SortedBy; isShown && c.head != "PODS" && t.known(i) {
			places = append(places, i)
		}
	}
	t.gap = gap
	shown := t.pick(places)
	return s.Width == 0 || shown.width() <= s.Width
}

// ownersTable returns the table of workloads or namespaces. withReasons adds what protects the pods to the last column.
func ownersTable(top report.Top, colors *palette, withCost, withReasons bool) table {
	type owner = report.TopOwner
	b := newTableBuilder(slices.Concat(top.Workloads, top.Namespaces))
	requested := map[string]report.PodTotals{}
	names := map[string]bool{}
	for _, row := range b.of {
		maps.Copy(requested, row.Resources)
		names[row.Namespace+"/"+row.Name] = true
	}
	nameOf := func(row *owner) string { return qualified(row.Namespace, row.Name) }
	if len(top.Workloads) > 0 {
		kind := column{head: "KIND", wide: "kind"}
		if len(names) < len(b.of) { // only the kind tells some rows apart
			kind.wide = ""
		}
		b.addColumn(column{head: "WORKLOAD"}, nameOf)
		b.addColumn(kind, func(row *owner) string { return orAbsent(row.Kind) })
	} else {
		b.addColumn(column{head: resourceHead(cmp.Or(top.OwnerLabel, "namespace"), nil)}, nameOf)
	}
	b.addColumn(column{head: "PODS", figure: true}, func(row *owner) string { return strconv.Itoa(row.Pods) })
	b.addColumn(column{head: "UNSCHEDULED", figure: true, sparse: true}, func(row *owner) string {
		return colors.attention(amountOrNone(resourcePods, int64(row.UnscheduledPods)), row.UnscheduledPods > 0)
	})
	for _, measured := range measuredResources {
		addOwnerResource(b, measured.name, measured.prefix, colors)
	}
	extended := extendedResources(requested)
	for _, name := range extended {
		b.addColumn(column{head: resourceHead(name, extended), figure: true, extra: true}, func(row *owner) string { return amountOrNone(name, row.Resources[name].Requested) })
	}
	if withCost {
		addOwnerCost(b, !top.GrowthSince.IsZero())
	}
	b.addColumn(column{head: "BLOCKS", sparse: true}, func(row *owner) string {
		if row.Blocks == nil {
			return none
		}
		kept := *row.Blocks
		if !withReasons {
			kept.By = nil
		}
		return colors.doubtful.Render(Escape(compose.KeptNodes(kept)))
	})
	if withCost && top.Cost != nil {
		addUnrequestedRow(&b.table, *top.Cost)
	}
	return b.table
}

// addOwnerResource adds the columns of CPU or of memory.
func addOwnerResource(b *tableBuilder[report.TopOwner], name, prefix string, colors *palette) {
	type owner = report.TopOwner
	b.addColumn(column{head: prefix + "-REQ", figure: true}, func(row *owner) string { return marked(shortAmount(name, row.Resources[name].Requested), row.AtLeast) })
	b.addColumn(column{head: prefix + "-USED", short: "USED", figure: true}, func(row *owner) string {
		own := row.Resources[name]
		return optional(own.Usage, func(usage int64) string {
			return colors.attention(marked(shortAmount(name, usage), isUsagePartial(row.PodCounts)), usage > own.Requested)
		})
	})
	b.addColumn(column{head: prefix + "-IDLE", short: "IDLE", figure: true, wide: "idle"}, func(row *owner) string {
		own := row.Resources[name]
		switch {
		case own.Usage == nil:
			return absent
		case own.Requested == own.DaemonSets:
			return none
		}
		return marked(shortAmount(name, own.Idle), row.AtLeast || own.Unmeasured > 0)
	})
	b.addColumn(column{head: prefix + "-LIMIT", figure: true, sparse: true, wide: "limit"}, func(row *owner) string {
		own := row.Resources[name]
		return marked(amountOrNone(name, own.Limits), own.Limits > 0 && (row.AtLeast || own.PodsWithoutLimit > 0))
	})
	b.addColumn(column{head: prefix + "-INIT", figure: true, sparse: true, wide: "init"}, func(row *owner) string { return amountOrNone(name, row.Resources[name].InitContainers) })
}

func amountOrNone(name string, amount int64) string {
	if amount == 0 {
		return none
	}
	return shortAmount(name, amount)
}
