package page

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// facts are the parts of a report beside its findings: each as a picture, with its
// numbers folded below it.
func (w *writer) facts(r report.Report, v render.View) {
	w.lastRun(r.Run)
	w.courses(r, v)
	for _, whatIf := range r.WhatIf {
		w.whatIf(whatIf, v)
	}
	if tables := v.Watch(); len(tables) > 0 {
		w.begin("watch", "Watch")
		w.numbers(tables, "Containers", "")
		w.Shut()
	}
	if tables := v.Consolidation(); len(tables) > 0 {
		w.begin("consolidation", "Consolidation")
		w.numbers(tables, "Nodes", "")
		w.Shut()
	}
	for _, pool := range r.Capacity {
		w.capacity(pool)
	}
	if tables := v.Budgets(); len(tables)+len(r.Timeline) > 0 {
		w.begin("budgets", "Disruption budgets")
		if r.Kind != report.BudgetReport { // the answer of a BudgetReport already shows the timeline
			w.timeline(v.Calendar(), r.Zone)
		}
		for _, pool := range r.Budgets {
			for _, note := range render.WeekNotes(pool) {
				w.labelled("Note", note)
			}
		}
		w.numbers(tables, "Budgets", "")
		w.Shut()
	}
	if tables := v.Resources(); len(tables) > 0 {
		w.begin("cgroups", "CPU and memory, by cgroup")
		w.cgroups(r.Resources.Containers)
		w.numbers(tables, "Cgroups", "")
		w.Shut()
	}
	if r.Placement != nil {
		own := ""
		if r.Kind == report.PodReport {
			own = r.Metadata.Namespace + "/" + r.Metadata.Name
		}
		w.placement(*r.Placement, v, own)
	}
}

// begin opens a section of a report with its heading.
func (w *writer) begin(class, heading string) {
	w.Open(markup.Section, markup.Class.Is(class))
	w.Put(markup.Heading(w.level), heading)
}

// numbers are the tables below a picture, with the source that all share.
func (w *writer) numbers(tables []render.Table, name, source string) {
	if len(tables) == 0 {
		return
	}
	w.fold("All numbers", "? = not known")
	w.tables(tables, name)
	if source != "" {
		w.Put(markup.P, capital(source), markup.Class.Is("remark"))
	}
	w.Shut()
}

// placement writes the node's CPU and memory allocation. own is the report's pod, which is highlighted.
func (w *writer) placement(placement report.Placement, v render.View, own string) {
	tables, source := v.Placement()
	w.begin("placement", "CPUs and NUMA nodes")
	w.cpuMap(placement, v, own)
	w.terms(policies(placement))
	w.numbers(tables, "Placement", source)
	w.Shut()
}

type term struct{ name, value string }

// terms are names with their values, those without one left out.
func (w *writer) terms(terms []term) {
	terms = slices.DeleteFunc(terms, func(t term) bool { return t.value == "" })
	if len(terms) == 0 {
		return
	}
	w.Open(markup.DL, markup.Class.Is("terms"))
	for _, t := range terms {
		w.Open(markup.Div)
		w.Put(markup.DT, t.name)
		w.Put(markup.DD, t.value)
		w.Shut()
	}
	w.Shut()
}

func policies(placement report.Placement) []term {
	options := make([]string, 0, len(placement.Options))
	for _, name := range slices.Sorted(maps.Keys(placement.Options)) {
		options = append(options, name+"="+placement.Options[name])
	}
	terms := []term{{"CPU Manager", placement.Policy}, {"options", strings.Join(options, ", ")}, {"Topology Manager", placement.TopologyPolicy}, {"scope", placement.Scope}, {"Memory Manager", placement.MemoryPolicy}}
	if c := placement.CPUs; c != nil {
		terms = append(terms, term{"CPUs", set(c.All)}, term{"online", set(c.Online)}, term{"reserved", set(c.Reserved)}, term{"isolated", set(c.Isolated)},
			term{"shared", set(c.Shared)}, term{"free", set(c.Free)})
	}
	return terms
}

// set distinguishes an empty CPU set from an unknown one, which is "".
func set(cpus *string) string {
	switch {
	case cpus == nil:
		return ""
	case *cpus == "":
		return "none"
	}
	return *cpus
}

// capacity is how many nodes a NodePool has against what its pods need at least.
func (w *writer) capacity(pool report.NodePoolCapacity) {
	has, needs := render.Capacity(pool)
	w.begin("capacity", "Nodes of "+pool.NodePool)
	terms := []term{{"current", has}, {"needed", "at least " + counted(pool.Needed, "node")}}
	w.terms(terms)
	if len(needs) > 0 {
		w.fold("How the minimum is calculated", "")
		w.Open(markup.UL)
		for _, n := range needs {
			w.Put(markup.LI, n)
		}
		w.Shut()
		w.Put(markup.P, "This is a lower bound from pod requests, after DaemonSet and static pods, on nodes of the current size. Other instance types may need fewer nodes.", markup.Class.Is("remark"))
		w.Shut()
	}
	w.Shut()
}

// whatIf is what the kubelet of a node would answer.
func (w *writer) whatIf(whatIf report.WhatIf, v render.View) {
	answer := "not known"
	if whatIf.Admitted != nil {
		answer = "rejected"
		if *whatIf.Admitted {
			answer = "admitted"
		}
	}
	w.Open(markup.Section, markup.Class.Is("whatif"))
	w.Put(markup.Heading(w.level), "Node "+whatIf.Node+": "+answer)
	w.terms([]term{{"reason", whatIf.Reason}, {"message", whatIf.Message}, {"settings", strings.Join(whatIf.Settings, ", ")}})
	if r := whatIf.Readmitted; r != nil {
		w.readmitted(*r)
	}
	w.tables(v.Places(whatIf), "Allocation on "+whatIf.Node)
	if len(whatIf.Nearest) > 0 {
		w.Put(markup.P, "The simulation admits the pod with any one of these changes:")
		w.Open(markup.UL)
		for _, n := range whatIf.Nearest {
			w.Put(markup.LI, render.NearestText(n))
		}
		w.Shut()
	}
	w.Shut()
}

// readmitted writes which pods a kubelet restart with other settings would admit and reject.
func (w *writer) readmitted(r report.Readmitted) {
	for _, path := range r.CheckpointsRemoved {
		w.Put(markup.P, "Assumes that "+path+" is deleted; otherwise the kubelet would not start.")
	}
	w.Put(markup.P, counted(r.Admitted, "existing pod")+" readmitted, "+strconv.Itoa(len(r.Refused))+" rejected")
	if len(r.Refused) == 0 {
		return
	}
	w.Open(markup.UL)
	for _, refused := range r.Refused {
		w.Put(markup.LI, refused.Namespace+"/"+refused.Pod+": "+sentence(refused.Reason, refused.Message))
	}
	w.Shut()
}
