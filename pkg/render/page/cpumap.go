package page

import (
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Sizes of the map in pixels. A group is no wider than the narrowest screen has room for.
const (
	threadWidth = 27
	coreHeight  = 32
	coreGap     = 6
	groupWidth  = 300
)

// writeCPUMap draws a box with the cores of each NUMA node or shared cache, and a legend. ownPod is the namespace/name of the pod to
// highlight.
func (w *writer) writeCPUMap(placement report.Placement, v render.View, ownPod string) {
	groups := placement.Layout
	if len(groups) == 0 {
		return
	}
	w.Open(markup.Div, markup.Class.Is("machine"))
	for i, g := range groups {
		w.Open(markup.Figure)
		name := "Socket " + strconv.Itoa(g.Socket) + " · NUMA node " + strconv.Itoa(g.NUMANode)
		if g.Cache != "" && g.Cache != g.CPUs {
			name += " · cache of CPUs " + g.Cache
		}
		w.Open(markup.FigCaption)
		w.Put(markup.Strong, name)
		w.Put(markup.Span, " CPUs "+g.CPUs, markup.Class.Is("remark"))
		w.Shut()
		w.writeCores(g, v, ownPod)
		if isLastOfNUMANode := i == len(groups)-1 || groups[i+1].NUMANode != g.NUMANode; isLastOfNUMANode {
			for _, line := range v.OnNUMANode(g.NUMANode) {
				w.Put(markup.P, line, markup.Class.Is("remark"))
			}
		}
		w.Shut()
	}
	w.Shut()
	w.writeOwners(groups, v)
}

// writeCores draws a grid of cores. Each hardware thread shows its CPU ID and its owner's mark, and those of ownPod are highlighted.
func (w *writer) writeCores(g report.PlacementGroup, v render.View, ownPod string) {
	maxThreads := 1
	for _, core := range g.Cores {
		maxThreads = max(maxThreads, len(core))
	}
	step := maxThreads*threadWidth + coreGap
	coresPerRow := max(1, (groupWidth+coreGap)/step)
	rows := (len(g.Cores) + coresPerRow - 1) / coresPerRow
	width := min(coresPerRow, len(g.Cores))*step - coreGap
	height := rows*(coreHeight+coreGap) - coreGap
	w.Open(markup.SVG, markup.Role.Is("img"), markup.Label.Is(countOf(len(g.Cores), "core")+"; the owners are listed below"),
		markup.Width.Of(float64(width+2)), markup.Height.Of(float64(height+2)), markup.ViewBox.Is("-1 -1 "+strconv.Itoa(width+2)+" "+strconv.Itoa(height+2)))
	for i, core := range g.Cores {
		x := float64(i % coresPerRow * step)
		y := float64(i / coresPerRow * (coreHeight + coreGap))
		for t, cpu := range core {
			threadX := x + float64(t*threadWidth)
			class := "cpu " + useClass(cpu.Use)
			if ownPod != "" && strings.HasPrefix(cpu.Owner, ownPod+"/") {
				class += " own"
			}
			w.Open(markup.G, markup.Class.Is(class))
			w.Put(markup.Rect, "", markup.X.Of(threadX), markup.Y.Of(y), markup.Width.Of(threadWidth), markup.Height.Of(coreHeight))
			w.Put(markup.SVGText, strconv.Itoa(cpu.ID), markup.Class.Is("id"), markup.X.Of(threadX+threadWidth/2.0), markup.Y.Of(y+11), markup.Anchor.Is("middle"))
			w.Put(markup.SVGText, v.Mark(cpu), markup.X.Of(threadX+threadWidth/2.0), markup.Y.Of(y+25), markup.Anchor.Is("middle"))
			w.Shut()
		}
		w.Put(markup.Rect, "", markup.Class.Is("core"), markup.X.Of(x), markup.Y.Of(y), markup.Width.Of(float64(len(core)*threadWidth)), markup.Height.Of(coreHeight), markup.RX.Of(4))
	}
	w.Shut()
}

func useClass(use report.CPUUse) string {
	switch use {
	case report.CPUExclusive, report.CPUReserved, report.CPUFree:
		return string(use)
	}
	return "unknown"
}

// writeOwners writes the legend of a CPU map: each mark with its owner and CPUs.
func (w *writer) writeOwners(groups []report.PlacementGroup, v render.View) {
	type owner struct {
		mark, name string
		cpus       []int
	}
	var all []owner
	for _, g := range groups {
		for _, core := range g.Cores {
			for _, cpu := range core {
				name := cpuOwnerName(cpu)
				at := slices.IndexFunc(all, func(o owner) bool { return o.name == name })
				if at < 0 {
					at = len(all)
					all = append(all, owner{mark: v.Mark(cpu), name: name})
				}
				all[at].cpus = append(all[at].cpus, cpu.ID)
			}
		}
	}
	w.Open(markup.DL, markup.Class.Is("owners"))
	for _, o := range all {
		w.Open(markup.Div)
		w.Put(markup.DT, o.mark)
		w.Put(markup.DD, o.name+": CPUs "+formatCPUList(o.cpus))
		w.Shut()
	}
	w.Shut()
}

// cpuOwnerName returns the owner of an exclusive CPU, or describes the use of any other CPU.
func cpuOwnerName(cpu report.PlacementCPU) string {
	if cpu.Use == report.CPUExclusive {
		return cpu.Owner
	}
	return map[string]string{"reserved": "reserved for the system", "free": "shared pool", "unknown": "unknown owner"}[useClass(cpu.Use)]
}

// formatCPUList formats numbers as the kernel lists CPUs, such as "0-3,8". It sorts them in place.
func formatCPUList(numbers []int) string {
	slices.Sort(numbers)
	var parts []string
	for i := 0; i < len(numbers); {
		end := i
		for end+1 < len(numbers) && numbers[end+1] == numbers[end]+1 {
			end++
		}
		part := strconv.Itoa(numbers[i])
		if end > i {
			part += "-" + strconv.Itoa(numbers[end])
		}
		parts = append(parts, part)
		i = end + 1
	}
	return strings.Join(parts, ",")
}
