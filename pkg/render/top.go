package render

import (
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// TopOptions are how a table looks.
type TopOptions struct {
	Headers bool
	// Wide has all columns; without it a terminal of 80 columns has room for those that matter most, and the one that SortedBy names.
	Wide     bool
	SortedBy string
	// Namespaces has their column also where all rows are of one.
	Namespaces bool
	// Legend says below the table what its figures count.
	Legend bool
}

// Top writes the rows of a table. No row, no
// output. Beside a share stands in brackets what it is of where that is not what
// the column is about: the level of a quota or limit that is not the container's
// own, or a time other than the sample. A share with ">=" may be larger.
func Top(w io.Writer, top report.Top, o TopOptions, s Style) error {
	p := &page{style: s, palette: newPalette(s.Color)}
	var t table
	switch {
	case len(top.NodePools)+len(top.Workloads)+len(top.Namespaces) > 0:
		return writeGroups(w, top, o, s)
	case top.Tree != nil:
		return writeCgroups(w, top, o, s)
	case !o.Headers:
		return writeTopForScripts(w, top, o, s)
	case len(top.Pods) > 0 && !top.Since.IsZero():
		t = pastPods(top.Pods)
	case len(top.Pods) > 0:
		t = topPods(top.Pods, commonCPUWindow(top), &p.palette)
		shortenPodHeads(&t, s.Width)
	case len(top.Nodes) > 0:
		t = topNodes(top.Nodes, commonCPUWindow(top), &p.palette)
	default:
		return nil
	}
	if o.Namespaces && len(top.Pods) > 0 {
		t.columns[0].wide = ""
	}
	leastImportant := []string{"MEM-LIMIT", "WAIT", "RESTARTS", "MEM-REQ", "CPU-REQ", "MEMORY", "CPU"}
	if len(top.Nodes) > 0 {
		leastImportant = []string{"CPU-LIM", "AVAILABLE", "PSI-CPU", "PODS", "MEMORY", "CPU", "MEM-LIM", "CPU-REQ", "MEM-REQ", "POOL"}
	}
	dropped := writeTopTable(p, &t, o, leastImportant...)
	if legend := topLegend(top, t); legend != "" && o.Legend {
		p.blank()
		p.prose(0, p.palette.faint, legend)
	}
	if o.Legend && dropped {
		p.prose(0, p.palette.faint, droppedColumnsText)
	}
	writePageCacheNote(p, top.Pods)
	return p.flush(w)
}

// shortenPodHeads makes room for the requests in a narrow terminal.
func shortenPodHeads(t *table, width int) {
	if width == 0 || width >= maxProse {
		return
	}
	short := map[string]string{"CPU-REQ": "REQ", "MEM-REQ": "REQ", memoryShareHead: "%LIMIT", "OOM-KILLS": "OOMS"}
	for i, c := range t.columns {
		if needsUsageBefore := short[c.head] == "REQ"; !needsUsageBefore || t.known(i-1) {
			t.columns[i].short = short[c.head]
		}
	}
}

const droppedColumnsText = "Columns that do not fit are in -o wide."

// writeTopTable leaves the columns in t that the options and the terminal allow, and writes it. It reports whether any did not fit.
func writeTopTable(p *page, t *table, o TopOptions, leastImportant ...string) (dropped bool) {
	t.gap = 3
	if o.Headers { // a script counts the columns
		t.dropEmpty()
	}
	if !o.Wide {
		t.gap = 2
		t.narrow(o.SortedBy)
		for _, c := range t.columns {
			if c.extra {
				leastImportant = slices.Insert(leastImportant, 0, c.head)
			}
		}
		columns := len(t.columns)
		t.fit(p.style.Width, slices.DeleteFunc(leastImportant, func(head string) bool { return strings.EqualFold(head, o.SortedBy) })...)
		dropped = len(t.columns) < columns
	}
	for i := range t.columns {
		if o.Wide || !o.Headers {
			t.columns[i].short = ""
		}
		if !o.Headers {
			t.columns[i].head = ""
		}
	}
	p.block(0, *t, 0)
	return dropped
}

const memoryShareHead = "MEM/LIMIT"

// topPods returns the table of pods. A CPU cell does not name the window inLegend.
func topPods(rows []report.TopPod, inLegend report.Window, colors *palette) table {
	containers := slices.ContainsFunc(rows, func(r report.TopPod) bool { return r.Container != "" })
	t := table{columns: []column{{head: "NAMESPACE"}, {head: "NAME"}}}
	if !slices.ContainsFunc(rows, func(r report.TopPod) bool { return r.Namespace != rows[0].Namespace }) {
		t.columns[0].wide = "namespace" // one tells nothing
	}
	if containers {
		t.columns = append(t.columns, column{head: "CONTAINER"})
	}
	t.columns = append(t.columns, column{head: "NODE", wide: "node"}, column{head: "CPU", figure: true}, column{head: "CPU-REQ", figure: true}, column{head: "CPU-LIMIT", figure: true, wide: "limit"},
		column{head: "THROTTLED", figure: true}, column{head: "WAIT", figure: true}, column{head: "MEMORY", figure: true}, column{head: "MEM-REQ", figure: true},
		column{head: "MEM-LIMIT", figure: true, sparse: true},
		column{head: memoryShareHead, figure: true, sparse: true}, column{head: "NONRECLAIMABLE", figure: true, wide: "nonreclaimable"}, column{head: "OOM-KILLS", figure: true}, column{head: "CPUS", wide: "cpus"},
		column{head: "RESTARTS", figure: true})
	t.rows = make([][]string, 0, len(rows))
	for _, r := range rows {
		cells := append(make([]string, 0, len(t.columns)), topName(r.Namespace), topName(r.Name))
		if containers {
			cells = append(cells, topName(r.Container))
		}
		cpuRequest := optional(r.Requests, func(requests report.TopRequests) string { return strconv.FormatInt(requests.CPU, 10) + "m" })
		memoryRequest := optional(r.Requests, func(requests report.TopRequests) string { return mebibytes(new(uint64(requests.Memory))) })
		t.add(append(cells, orNone(strings.TrimSpace(Escape(r.Node))), cpuCell(r.CPU.Used, windowOf(r.CPU.Over, r.CPU.Source), inLegend), cpuRequest, cpuLimit(r.CPU.Quota, r.CPU.Period),
			colors.throttledCell(r.CPU.Throttled), colors.waitingCell(r.CPU.Waiting), mebibytes(r.Memory.Current), memoryRequest, optional(r.Memory.Max, memoryLimitCell), colors.memoryShareCell(r.Memory),
			nonReclaimable(r.Memory.NonReclaimable), colors.harm(oomKills(r), valueOrZero(r.OOMKills) > 0), optional(r.CPUs, ownCPUs), count(r.Restarts))...)
	}
	return t
}

func memoryLimitCell(limit report.Limit) string {
	if limit.Unlimited {
		return none
	}
	return mebibytes(&limit.Value)
}

func oomKills(r report.TopPod) string {
	if r.OOMKillsOfPod {
		return marked(count(r.OOMKills), r.OOMKillsAtLeast, "pod")
	}
	return marked(count(r.OOMKills), r.OOMKillsAtLeast)
}

// overSample names the window of a sample, after a space. It is "" without one.
func overSample(seconds *float64) string {
	if seconds == nil {
		return ""
	}
	return " over " + decimal(*seconds, 1) + " s"
}

// pastPods are rows of a time that is over.
func pastPods(rows []report.TopPod) table {
	containers := slices.ContainsFunc(rows, func(r report.TopPod) bool { return r.Container != "" })
	t := table{columns: []column{{head: "NAMESPACE"}, {head: "NAME"}}}
	if !slices.ContainsFunc(rows, func(r report.TopPod) bool { return r.Namespace != rows[0].Namespace }) {
		t.columns[0].wide = "namespace"
	}
	if containers {
		t.columns = append(t.columns, column{head: "CONTAINER"})
	}
	t.columns = append(t.columns, column{head: "RESTARTS", figure: true}, column{head: "OOM-KILLS", figure: true}, column{head: "THROTTLED", figure: true},
		column{head: "WAIT", figure: true}, column{head: "CPU", figure: true}, column{head: "PEAK-MEMORY", figure: true}, column{head: "PEAK/LIMIT", figure: true, sparse: true})
	for _, r := range rows {
		cells := []string{topName(r.Namespace), topName(r.Name)}
		if containers {
			cells = append(cells, topName(r.Container))
		}
		t.add(append(cells, count(r.Restarts), count(r.OOMKills), throttled(r.CPU.Throttled), waiting(r.CPU.Waiting), cpusOver(r.CPU.Used, r.CPU.Over),
			mebibytes(r.Memory.Current), percent(r.Memory.Share, unlimited(r.Memory.Max)))...)
	}
	return t
}

func topName(name string) string { return orAbsent(strings.TrimSpace(name)) }

func unlimited(l *report.Limit) bool { return l != nil && l.Unlimited }

// cpus writes a number of CPUs in millicores, as kubectl top does.
func cpus(v *float64) string {
	return optional(v, func(n float64) string {
		if n > 0 && n < 0.001 {
			return "<1m"
		}
		return strconv.FormatFloat(n*1000, 'f', 0, 64) + "m"
	})
}

// mebibytes writes memory in whole Mi, rounded down as in kubectl top.
func mebibytes(v *uint64) string {
	return optional(v, func(n uint64) string {
		if n > 0 && n < 1<<20 {
			return "<1Mi"
		}
		return plainUint(n>>20) + "Mi"
	})
}

// cpusOver is cpus with what it is an average of, if not of the sample or, like all of the table, of a time that is over.
func cpusOver(v *float64, over report.Window) string {
	if v == nil {
		return absent
	}
	if over == report.OverPast {
		over = ""
	}
	return marked(cpus(v), false, string(over))
}

const overMetricsAPI report.Window = "metrics"

// windowOf names the Metrics API if an average of the kubelet was read from there.
func windowOf(over report.Window, source string) report.Window {
	if over == report.OverKubelet && strings.HasPrefix(source, "api:") {
		return overMetricsAPI
	}
	return over
}

// cpuLimit writes cpu.max as CPUs.
func cpuLimit(quota *report.Limit, period *uint64) string {
	switch {
	case unlimited(quota):
		return "unlimited"
	case quota == nil || period == nil || *period == 0:
		return absent
	}
	n := float64(quota.Value) / float64(*period)
	return cpus(&n)
}

// percent writes a share as percent, cut to a tenth: only the whole is 100%.
func percent(share *float64, unlimited bool) string {
	switch {
	case share == nil && unlimited:
		return none
	case share == nil:
		return absent
	case *share > 0 && *share < 0.001:
		return "<0.1%"
	}
	// A hair more, so that 0.29 is not cut to 28.9 %.
	return decimal(math.Floor(*share*1000+1e-9)/10, 1) + "%"
}

// decimal writes a number with so many digits behind the point, without zeros at
// the end.
func decimal(n float64, digits int) string {
	s := strconv.FormatFloat(n, 'f', digits, 64)
	return strings.TrimSuffix(strings.TrimRight(s, "0"), ".")
}

// marked writes a share with what has to be known of it.
func marked(share string, atLeast bool, marks ...string) string {
	if atLeast {
		share = ">=" + share
	}
	if marks = slices.DeleteFunc(marks, func(m string) bool { return m == "" }); len(marks) > 0 {
		share += "(" + Escape(strings.Join(marks, ",")) + ")"
	}
	return share
}

func throttled(t *report.TopThrottled) string {
	return optional(t, func(t report.TopThrottled) string {
		over := ""
		if t.Over == report.OverLifetime {
			over = string(t.Over)
		}
		return marked(percent(t.Share, t.Unlimited), t.AtLeast, otherLevel(t.Level), over)
	})
}

// memoryShare is that of the container closest to its limit, if the pod's sum hides one.
func memoryShare(m report.TopMemory) string {
	if k := m.Closest; k != nil {
		return marked(percent(&k.Share, false), false, k.Container)
	}
	return percent(m.Share, unlimited(m.Max))
}

func nonReclaimable(n *report.TopNonReclaimable) string {
	return optional(n, func(n report.TopNonReclaimable) string {
		return marked(percent(n.Share, unlimited(n.Max)), n.AtLeast && n.Share != nil, otherLevel(n.Level))
	})
}

// otherLevel is the level unless it is the container's own.
func otherLevel(level string) string {
	if level == "container" {
		return ""
	}
	return level
}

func waiting(w *report.TopWaiting) string {
	return optional(w, func(w report.TopWaiting) string {
		over := ""
		if w.Over != report.OverSample && w.Over != report.OverPast {
			over = string(w.Over)
		}
		return marked(percent(&w.Share, false), false, over)
	})
}

// ownCPUs writes the CPUs of a row's own, and whether it shares others.
func ownCPUs(c report.TopCPUSet) string {
	var parts []string
	if c.Exclusive != "" {
		parts = append(parts, Escape(c.Exclusive))
	}
	if c.Shared {
		parts = append(parts, "shared")
	}
	return orNone(strings.Join(parts, "+"))
}
