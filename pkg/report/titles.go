package report

import (
	"cmp"
	"strings"
	"sync"
)

// Category is a class of states, for logic that must not depend on titles.
type Category int

// Categories of states.
const (
	CategoryOther Category = iota
	CategoryOOMKill
	CategoryEvicted
	CategoryTerminated
	CategoryRejected
	CategoryNotStarted
	CategoryBlocked // an autoscaler does not remove the node
)

type titleRow struct {
	category Category
	title    string
	states   []string
}

// titles map states to the heading that is shown if Kubernetes has no reason string. The states cannot change, because scripts match on
// them.
var titles = []titleRow{
	{CategoryOther, "CPU throttled", []string{"throttled", "was throttled"}},
	{CategoryOther, "Possibly throttled", []string{"may be throttled"}},
	{CategoryOther, "CPU contention", []string{"waits for CPU", "short of CPU", "slow node", "on few CPUs", "high load", "busy", "waited for CPU"}},
	{CategoryOOMKill, "OOM kill", []string{"OOM-killed", "pods OOM-killed", "lost a process", "lost processes", "killed as a whole"}},
	{CategoryOther, "Resource pressure", []string{
		"out of memory", "slow: thrashing", "slow: reclaiming", "was held back", "near its limit", "nearly full", "unbounded", "short of memory", "low on memory", "was short",
		"disk full", "disk fills", "disk pressure", "low on disk", "images stay", "volume full", "cannot fork", "evicts pods", "next to be evicted", "may be evicted", "half evicted", "next to be killed",
	}},
	{CategoryOther, "Memory grows", []string{"grows steadily"}},
	{CategoryEvicted, "Evicted", []string{"evicted", "made anew"}},
	{CategoryTerminated, "Terminated", []string{"killed", "crashed", "restarted", "restarts", "in back-off", "ended", "ended otherwise", "deleted", "gone"}},
	{CategoryOther, "Removed", []string{"removed"}},
	{CategoryOther, "Misconfigured", []string{
		"wrong limits", "wrong cgroup", "wrong OOM score", "wrong unit?", "cannot scale", "limit too small", "uneven shares", "reserves less", "wastes CPUs", "uneven cores", "on isolated CPUs",
		"budget without effect", "open at all other times", "active at other times", "windows will move", "not protected", "setting ignored", "will be lost", "replaced again and again",
	}},
	{CategoryOther, "Misaligned", []string{"misplaced", "shares a core", "shares its CPUs", "odd placement", "on wrong CPUs"}},
	{CategoryOther, "Placement", []string{"placed", "holds CPUs", "changes pods"}},
	{CategoryRejected, "Rejected", []string{"refused", "refused again and again", "not created"}},
	{CategoryRejected, "Not resized", []string{"not resized"}},
	{CategoryOther, "Would be rejected", []string{"would be refused"}},
	{CategoryOther, "Would be admitted", []string{"would be admitted", "keeps its pods"}},
	{CategoryNotStarted, "Not started", []string{"not started", "cannot start", "a start failed", "not scheduled"}},
	{CategoryOther, "Not ready", []string{"not ready", "not ready yet"}},
	{CategoryOther, "Probe failing", []string{"fails its probe"}},
	{CategoryOther, "Node problem", []string{"kubelet fails", "kubelet hangs", "impaired", "devices unhealthy", "not updated", "not reached"}},
	{CategoryOther, "Pod problems", []string{"pods in trouble"}},
	{CategoryOther, "Stuck", []string{"does not go", "does not end", "hangs"}},
	{CategoryBlocked, "Consolidation blocked", []string{"stays", "does not shrink", "loses only empty nodes", "pauses", "shrinks slowly", "keeps empty nodes", "keeps drifted nodes", "keeps unhealthy nodes", "all disruption stops"}},
	{CategoryOther, "Change needed", []string{"not as requested"}},
	{CategoryOther, "No change needed", []string{"as requested"}},
	{CategoryOther, "Limit reached", []string{"does not grow"}},
	{CategoryOther, "Removable", []string{"can go", "open"}},
	{CategoryOther, "Being removed", []string{"goes", "goes later"}},
	{CategoryOther, "Healthy", []string{"healthy", "no fault found", "was well", "not throttled"}},
	{CategoryOther, "Not checked", []string{"not known", "not measured", "runs"}},
	{CategoryOther, "Resource usage", []string{"filled", "swap limited"}},
}

var titleByState = sync.OnceValue(func() map[string]titleRow {
	out := map[string]titleRow{}
	for _, row := range titles {
		for _, state := range row.states {
			out[state] = row
		}
	}
	return out
})

// TitleScaleDownBlocked is the title of [CategoryBlocked] in Cluster Autoscaler's terms.
const TitleScaleDownBlocked = "Scale-down blocked"

// TitleNeeded is the title of a node that stays because its capacity is in use.
const TitleNeeded = "Still needed"

// TitleOf returns the title that a screen shows for a state. A state without a title, such as "cordoned", is capitalized.
func TitleOf(state string) string {
	if row, ok := titleByState()[state]; ok || state == "" {
		return row.title
	}
	return strings.ToUpper(state[:1]) + state[1:]
}

// Category is the class of the finding's state.
func (f Finding) Category() Category { return titleByState()[f.Happened()].category }

// Heading is the word that a screen shows for the finding.
func (f Finding) Heading() string { return cmp.Or(f.Title, TitleOf(f.Happened())) }

// Heading is the word that the screen starts with.
func (a Answer) Heading() string { return cmp.Or(a.Title, TitleOf(a.State)) }
