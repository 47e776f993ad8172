package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"charm.land/lipgloss/v2"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// Marks of the tree's cells. They are one character, because the tree has little room.
const (
	lifetimeMark = "*"
	tieMark      = "="
)

// writeCgroups writes a cgroup tree, and for a pod what its requests and limits became.
func writeCgroups(w io.Writer, top report.Top, o TopOptions, s Style) error {
	p := page{style: s, palette: newPalette(s.Color)}
	rows := slices.DeleteFunc(slices.Clone(top.Cgroups), func(row report.TopCgroup) bool { return row.Wide && !o.Wide })
	tree := cgroupTable(rows, o.Wide)
	for i, row := range rows { // the root's children are not indented, which saves a level
		tree.rows[i][0] = strings.Repeat("  ", max(row.Depth-1, 0)) + tree.rows[i][0]
	}
	var dropped []string
	if !o.Wide {
		if o.Headers { // a script needs one line for each row
			setLongNamesApart(&tree, s.Width)
		}
		dropped = fitCgroups(&tree, s.Width, top.SortBy)
	}
	if !o.Headers {
		for i := range tree.columns {
			tree.columns[i].head = ""
		}
		p.block(0, tree, 0)
		return p.flush(w)
	}
	p.block(0, tree, 0)
	if !o.Wide {
		p.style.Width = cmp.Or(s.Width, answerWidth)
	}
	if files := compose.CgroupFiles(top.Tree.Pod, o.Wide); files != nil {
		p.blank()
		writeTableAt(&p, files, 0)
	}
	p.blank()
	notes := cgroupNotes(top)
	if len(dropped) > 0 {
		notes = append(notes, "The terminal is too narrow for "+strings.Join(dropped, ", ")+": use -o wide.")
	}
	for _, note := range notes {
		p.prose(0, p.palette.faint, note)
	}
	if o.Wide {
		p.gaps(top.Gaps)
	}
	return p.flush(w)
}

// Cgroups returns every row of a cgroup tree without indentation, and the sentences that explain them.
func Cgroups(top report.Top) (Table, []string) {
	tree := cgroupTable(top.Cgroups, false)
	exported := Table{Rows: tree.rows}
	for _, column := range tree.columns {
		exported.Heads = append(exported.Heads, column.head)
		exported.Figures = append(exported.Figures, column.figure)
	}
	return exported, cgroupNotes(top)
}

func cgroupTable(rows []report.TopCgroup, wide bool) table {
	heads := []string{"CPU", "WEIGHT", "LIMIT", "THROTTLED", "MEMORY", "MAX", "OOM-ADJ", "EVICT"}
	if wide {
		heads = append(heads, "WORKING-SET", "ANON", "FILE", "SHMEM", "KERNEL", "PATH")
	}
	tree := table{gap: gap, columns: []column{{head: "CGROUP"}}}
	for _, head := range heads {
		tree.columns = append(tree.columns, column{head: head, figure: head != "PATH"})
	}
	for _, row := range rows {
		cells := cgroupCells(row)
		if memory := row.Memory; wide {
			cells = append(cells, shortBytes(memory.WorkingSet), shortBytes(memory.Anon), shortBytes(memory.File), shortBytes(memory.Shmem),
				shortBytes(memory.Kernel), orNone(Escape(row.Path)))
		}
		tree.add(cells...)
	}
	return tree
}

func cgroupCells(row report.TopCgroup) []string {
	ofFile := func(file, text string) string {
		switch {
		case text == absent && slices.Contains(row.Without, file):
			return none
		case text != none && slices.Contains(row.Expected, file):
			return compose.ExpectedMark + text
		}
		return text
	}
	quota := cpuLimit(row.CPU.Quota, row.CPU.Period)
	throttling := optional(row.CPU.Throttled, shortThrottling)
	if unlimited(row.CPU.Quota) || slices.Contains(row.Without, "cpu.max") {
		quota = none
		if row.CPU.Throttled == nil && row.Level != "pod" { // a pod's cell includes its containers
			throttling = none
		}
	}
	memoryMax := none
	if !unlimited(row.Memory.Max) {
		memoryMax = limit(row.Memory.Max, compose.RoundedBytes)
	}
	rank := none
	if row.Level == "pod" {
		rank = optional(row.Eviction, evictionRank)
	}
	return []string{topName(row.Name), cpus(row.CPU.Used), ofFile("cpu.weight", count(row.Weight)), ofFile("cpu.max", quota), throttling,
		shortBytes(row.MemoryUsed()), ofFile("memory.max", memoryMax), ofFile("oom_score_adj", count(row.OOMScoreAdj)), rank}
}

// shortBytes is as in top pods up to 10Gi, and has three digits from there.
func shortBytes(bytes *uint64) string {
	if bytes != nil && *bytes>>20 >= 10000 {
		return compose.RoundedBytes(*bytes)
	}
	return mebibytes(bytes)
}

func shortThrottling(throttled report.TopThrottled) string {
	text := marked(percent(throttled.Share, throttled.Unlimited), throttled.AtLeast)
	if throttled.Over == report.OverLifetime {
		text += lifetimeMark
	}
	return text
}

func evictionRank(rank report.EvictionRank) string {
	if rank.Never {
		return "never"
	}
	text := marked(strconv.Itoa(rank.Rank), rank.AtLeast)
	if rank.Tied {
		text += tieMark
	}
	return text
}

// setLongNamesApart gives a name a line of its own if it would push figures out of the terminal.
func setLongNamesApart(tree *table, width int) {
	const minNameWidth = 20
	room := width
	for _, cells := range tree.widths()[1:] {
		room -= cells + 1
	}
	if room < minNameWidth { // there is no terminal, or nearly every row would take two lines
		return
	}
	tree.above = map[int]string{}
	for i, row := range tree.rows {
		if lipgloss.Width(row[0]) > room {
			tree.above[i] = row[0]
			row[0] = ""
		}
	}
}

// fitCgroups narrows the gaps of a tree, and in a terminal then drops columns, which it returns. Names are never cut.
func fitCgroups(tree *table, width int, sortedBy string) (dropped []string) {
	widths := tree.widths()
	exceeds := func(room int) bool {
		total := -tree.gap
		for _, cells := range widths {
			total += cells + tree.gap
		}
		return total > room
	}
	if exceeds(cmp.Or(width, answerWidth)) {
		tree.gap = 1
	}
	for _, head := range []string{"WEIGHT", "LIMIT", "THROTTLED", "MAX", "OOM-ADJ", "CPU"} {
		if width > 0 && exceeds(width) && !strings.EqualFold(head, sortedBy) {
			i := slices.IndexFunc(tree.columns, func(c column) bool { return c.head == head })
			tree.drop(i)
			widths = slices.Delete(widths, i, i+1)
			dropped = append(dropped, head)
		}
	}
	return dropped
}

// cgroupNotes says where a tree's values come from, and what the marks in it mean.
func cgroupNotes(top report.Top) []string {
	tree := top.Tree
	notes := []string{cgroupSource(*tree)}
	if i := slices.IndexFunc(top.Cgroups, func(row report.TopCgroup) bool { return row.Level == "pod" }); tree.Pod != nil && i >= 0 {
		notes = append(notes, podCgroupNotes(top.Cgroups[i])...)
	} else if signal := tree.Signal; signal != nil {
		notes = append(notes, fmt.Sprintf("EVICT 1 goes first once %s (%s) is below %s.", signal.Name, shortBytes(&signal.Available), shortBytes(&signal.Threshold)))
	}
	if tree.Read && rootLacksCPU(top.Cgroups) {
		notes = append(notes, "In the same interval, the rows have more CPU than /. The kernel counts its root only at timer ticks, and files are read one after the other.")
	}
	if tree.SomePods {
		notes = append(notes, "Not all pods of the node were listed, so their order of eviction is unknown.")
	}
	var hasExpected, hasLifetime, hasTie bool
	for _, row := range top.Cgroups {
		hasExpected = hasExpected || len(row.Expected) > 0
		hasLifetime = hasLifetime || (row.CPU.Throttled != nil && row.CPU.Throttled.Over == report.OverLifetime)
		hasTie = hasTie || (row.Eviction != nil && row.Eviction.Tied)
	}
	hasUnread := tree.Pod != nil && slices.ContainsFunc(tree.Pod.Files, func(file report.CgroupFile) bool { return file.Unread && !file.Wide })
	var marks []string
	if hasExpected || hasUnread {
		marks = append(marks, compose.ExpectedMark+" is expected from the spec, and was not read.")
	}
	if tree.DefaultConfig && (hasExpected || tree.Pod != nil) {
		marks = append(marks, "Expected values assume the kubelet's default configuration.")
	}
	if hasLifetime {
		marks = append(marks, lifetimeMark+" is since the cgroup was created.")
	}
	if hasTie {
		marks = append(marks, tieMark+" is a tie.")
	}
	if len(marks) > 0 {
		notes = append(notes, strings.Join(marks, " "))
	}
	return notes
}

// rootLacksCPU reports whether the root and all its children have a CPU usage, and yet leave none for the rest.
func rootLacksCPU(rows []report.TopCgroup) bool {
	i := slices.IndexFunc(rows, func(row report.TopCgroup) bool { return row.Depth <= 1 && row.CPU.Used == nil })
	return i >= 0 && rows[i].Level == "rest" // the rest is the last of its siblings
}

func cgroupSource(tree report.CgroupTree) string {
	const reported = "Usage is the kubelet's, and MEMORY is the working set."
	switch {
	case tree.Read:
		return "Node " + tree.Node + " has cgroup v2 and the " + tree.Driver + " driver. MEMORY includes page cache."
	case tree.Version == 1:
		return "Node " + tree.Node + " has cgroup v1, whose tree is not read. " + reported
	}
	return "The cgroup tree of node " + tree.Node + " was not read, which needs --access=node and cgroup v2. " + reported
}

func podCgroupNotes(pod report.TopCgroup) (notes []string) {
	if memory := pod.Memory; memory.Anon != nil {
		notes = append(notes, fmt.Sprintf("The pod has %s anon, %s file (%s shmem) and %s kernel; working set %s.",
			shortBytes(memory.Anon), shortBytes(memory.File), shortBytes(memory.Shmem), shortBytes(memory.Kernel), shortBytes(memory.WorkingSet)))
	}
	if pod.Path != "" {
		notes = append(notes, "/sys/fs/cgroup"+pod.Path)
	}
	return notes
}

// writePredictedFiles writes the cgroup files that a pod would get on the first node that admits it.
func writePredictedFiles(p *page, nodes []report.WhatIf) {
	for _, node := range nodes {
		if files := compose.CgroupFiles(node.Cgroups, true); files != nil {
			p.section("CGROUP FILES", "expected on "+Escape(node.Node))
			writeTableAt(p, files, rowIndent)
			return
		}
	}
}
