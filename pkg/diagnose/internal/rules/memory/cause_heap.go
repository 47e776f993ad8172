package memory

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/setting"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// heapFills reports whether a heap can be what filled the limit: the usage is anonymous memory, and not that of another program.
func (u full) heapFills() bool {
	if !u.SizedByHeap() || u.fill.anon < u.fill.total/2 {
		return false
	}
	if len(u.processes) == 0 || u.processes[0].Runtime == u.Runtime.Name {
		return true
	}
	// A name that the table does not know is no evidence against a runtime that the pod spec or the log shows.
	// An init container may only share the variables of the main one.
	renamed := u.processes[0].Runtime == "" && u.Basis > profile.ByImage && !u.Container.Init
	return renamed || u.Runtime.Name == program.Go || u.Basis == profile.ByProcess
}

// heapTooLarge: the heap ceiling leaves too little for what the runtime keeps outside the heap. A runtime collects garbage by its
// ceiling, so it fills the limit even if little is live.
func heapTooLarge(u full) (cause, bool) {
	runtime := u.Runtime.Name
	heap, known := u.Heap(u.limit)
	fits := u.MaxHeapForLimit(u.limit)
	// The default heap of a JVM is a quarter of the limit and rarely fills it, so a flag that was not seen is the likelier cause.
	killedJVM := runtime == program.JVM && u.Basis > profile.ByImage && u.killed
	unseen := killedJVM && heap.Flag == nil && !u.CommandLineKnown()
	oversized := known && heap.Flag != nil && heap.Bytes > fits+fits/10
	if !u.heapFills() || (!unseen && !oversized) {
		return cause{}, false
	}
	if unseen {
		return u.unseenHeap(), true
	}
	why := cause{reason: reasonHeapExceedsLimit, shortFix: "fit the heap to the limit", because: append(slices.Clip(u.Because), heap.Flag.Evidence)}
	switch source := setting.DescribeFlag(*heap.Flag); {
	case heap.Bytes == u.limit:
		why.text = source + " gives the whole limit to the heap"
	case heap.Bytes > u.limit:
		why.text = fmt.Sprintf("%s allows a heap of %s, more than the limit", source, memsize.FormatSize(heap.Bytes))
	default:
		why.text = fmt.Sprintf("%s allows a heap of %s, which leaves only %s for off-heap memory", source, memsize.FormatSize(heap.Bytes), memsize.FormatSize(u.limit-heap.Bytes))
	}
	mayBeOverridden := heap.Percent > 0 && u.HasUnreadOptions()
	why.confidence = provenIf(u.CommandLineRead && !mayBeOverridden)

	// Someone may have changed the heap in the template since. A higher limit has to hold that, and a cap that was made stays.
	present := memsize.CurrentLimit(u.Profile, u.limit)
	fits = u.MaxHeapForLimit(present)
	edited, _ := u.Present().ConfiguredHeap(present)
	alreadyCapped := edited.Bytes < heap.Bytes && edited.Bytes <= fits+fits/10
	choice := memsize.Choice{Leads: fits > 0 && (alreadyCapped || u.capLeads(heap.Bytes, fits))}
	if !heap.FollowsLimit() {
		size := max(heap.Bytes, edited.Bytes)
		choice.Need, choice.If = u.needOfHeap(size), "If the app needs all "+memsize.FormatSize(size)
		return u.withHeapFix(why, heap, choice), true
	}
	raised, node := memsize.LimitForHeap(u.Profile, heap.Bytes&^(memsize.Mi-1)), memsize.Allocatable(u.Pod)
	kept, hasValue := u.keepHeap(heap, raised)
	if helps := raised > present && (node == 0 || raised <= node); choice.Leads || !helps || !hasValue {
		return u.withHeapFix(why, heap, choice), true
	}
	why.arithmetic, why.remedies = u.limitArithmetic(heap.Bytes, raised), []check.Remedy{kept}
	if fits > 0 {
		why.remedies = append(why.remedies, memsize.SetHeap(u.Profile, heap, fits).AsAlternative(memsize.StayAtText(present)))
		u.warnOfCap(&why.remedies[1], fits)
	}
	return why, true
}

// unseenHeap is the cause for a JVM whose command line was not read, and whose pod spec sets no heap.
func (u full) unseenHeap() cause {
	why := cause{reason: reasonHeapExceedsLimit, shortFix: "fit the heap to the limit", because: u.Because, confidence: report.Likely, flagUnseen: true,
		text: "Most likely -Xmx or MaxRAMPercentage lets the JVM outgrow the limit; its command line was not read"}
	fits := u.MaxHeapForLimit(memsize.CurrentLimit(u.Profile, u.limit))
	choice := memsize.Choice{Leads: u.capLeads(0, fits), Need: &memsize.Need{}, If: "If the app needs a larger heap"}
	s, _ := u.MemorySizing()
	switch size := s.FixedSize(); {
	case size > fits && s.Flag == nil:
		choice.Need = u.needOfHeap(size)
		why.text = fmt.Sprintf("%s, which is too large for the limit; its command line was not read", s.OriginText())
	case s.DefaultsToNodeSize():
		choice.Need, why.text = nil, s.OriginText()+"; its command line was not read"
	default:
		why.runDecides = true // a size needs a higher limit, and a percentage has to be lowered too
	}
	if why = u.withHeapFix(why, profile.Heap{}, choice); why.runDecides && !choice.Leads {
		why.remedies[0].Warn(report.CautionPrecondition, "If the heap is a percentage of the limit, lower that percentage too.")
	}
	return why
}

// withHeapFix offers the higher limit of a choice and a heap that fits the present limit, in the order that the choice gives.
func (u full) withHeapFix(why cause, heap profile.Heap, choice memsize.Choice) cause {
	limit := memsize.CurrentLimit(u.Profile, u.limit)
	fits := u.MaxHeapForLimit(limit)
	choice.Goal = fmt.Sprintf("Cap the heap at %s, which leaves the rest of the limit for off-heap memory.", memsize.FormatSize(fits))
	if fits == 0 { // the runtime alone needs the limit
		limit = memsize.NextLimitOnNode(u.Pod, u.limit)
		if fits = u.MaxHeapForLimit(limit); choice.Need != nil || fits == 0 {
			why.shortFix, why.remedies = "raise the memory limit", u.raise(*cmp.Or(choice.Need, &memsize.Need{}))
			return why
		}
		goal := "Raise limits.memory, and cap the heap to fit it."
		why.remedies = []check.Remedy{memsize.SettingRemedy(u.Profile, memsize.SetHeap(u.Profile, heap, fits), goal, limit)}
	} else {
		choice.Edit = memsize.SetHeap(u.Profile, heap, fits)
		why.remedies = choice.Remedies(u.Profile)
	}
	why.arithmetic = fmt.Sprintf("limit %s − %s for %s = heap %s", memsize.FormatSize(limit), memsize.FormatSize(limit-fits), u.Runtime.OffHeap, memsize.FormatSize(fits))
	capAt := len(why.remedies) - 1
	if choice.Leads && choice.Edit.Reliable() {
		capAt = 0
	}
	if capAt > 0 && heap.Bytes > 0 && choice.Need.Limit > heap.Bytes {
		why.arithmetic = u.limitArithmetic(heap.Bytes, choice.Need.Limit) + "; " + why.arithmetic
	}
	u.warnOfCap(&why.remedies[capAt], fits)
	return why
}

func (u full) limitArithmetic(heap, limit uint64) string {
	return fmt.Sprintf("heap %s + %s for %s = limit %s", memsize.FormatSize(heap), memsize.FormatSize(limit-heap), u.Runtime.OffHeap, memsize.FormatSize(limit))
}

// needOfHeap is the limit that holds a heap of a fixed size. A ceiling far above the limit was not chosen for this container, and shows
// no need, unless the JVM touches its whole heap at the start.
func (u full) needOfHeap(heap uint64) *memsize.Need {
	initial, _ := u.Flag(program.HeapInitial)
	_, preTouch := u.Flag(program.PreTouch)
	touchedAtStart := preTouch == profile.Set && memsize.LimitForHeap(u.Profile, initial.Bytes) > memsize.NextLimitOnNode(u.Pod, u.limit)
	if heap/2 > u.limit && !touchedAtStart {
		return &memsize.Need{Why: fmt.Sprintf("the heap cap of %s does not show how much the program needs, so measure that afterwards.", memsize.FormatSize(heap))}
	}
	return &memsize.Need{Limit: memsize.LimitForHeap(u.Profile, heap), Why: "it has to hold the heap and off-heap memory."}
}

// offHeap: the heap ceiling fits, so the rest of the runtime needs more than it was left.
func offHeap(u full) (cause, bool) {
	heap, known := u.Heap(u.limit)
	setBelowLimit := known && heap.Flag != nil && heap.Bytes < u.limit
	if !u.killed || !setBelowLimit || !u.heapFills() {
		return cause{}, false
	}
	why := cause{reason: reasonOffHeap, shortFix: "raise the memory limit", confidence: report.Likely, because: append(slices.Clip(u.Because), heap.Flag.Evidence)}
	by := heap.Flag.String()
	if u.Runtime.Name == program.Go { // a soft limit, which live data exceed
		raised := memsize.NextLimitOnNode(u.Pod, u.limit)
		why.reason, why.text = reasonLiveHeap, fmt.Sprintf("Usage exceeded %s, so it is live data, not garbage", by)
		goal := "Raise limits.memory, and GOMEMLIMIT with it."
		why.remedies = []check.Remedy{memsize.SettingRemedy(u.Profile, memsize.SetHeap(u.Profile, heap, memsize.HeapFor(program.Go, raised)).AsIncrease(), goal, raised)}
		why.remedies[0].Guessed = true
		return why, true
	}
	rest := u.limit - heap.Bytes
	raised := min(memsize.RoundUp(heap.Bytes+memsize.NextLimit(rest)), memsize.NextLimitOnNode(u.Pod, u.limit))
	why.text = fmt.Sprintf("The heap is at most %s (%s), so %s need more than %s", memsize.FormatSize(heap.Bytes), by, u.Runtime.OffHeap, memsize.FormatSize(rest))
	why.arithmetic = fmt.Sprintf("heap %s + off-heap %s, up from %s = limit %s", memsize.FormatSize(heap.Bytes), memsize.FormatSize(raised-heap.Bytes), memsize.FormatSize(rest), memsize.FormatSize(raised))
	why.remedies = u.raise(memsize.Need{Limit: raised, Why: "leave the heap as it is."})
	// A percentage or a computed size would grow with the limit, and an unread command line may set a larger heap than the pod spec.
	mayBeOverridden := !u.CommandLineKnown() && heap.Flag.Source == profile.Env
	if u.Runtime.Name == program.JVM && (heap.FollowsLimit() || mayBeOverridden) {
		why.remedies[0], _ = u.keepHeap(heap, raised)
	}
	why.remedies[0].Guessed = true
	return why, true
}

// heapNotSeen: the command line has no heap flag, but the environment may. Only the limit is safe to change, as an override of an
// assumed size could shrink the real heap.
func heapNotSeen(u full) (cause, bool) {
	byDefault, hasDefault := u.ConfiguredHeap(u.limit)
	noHeapFlag := hasDefault && byDefault.Flag == nil && u.CommandLineKnown()
	if !u.killed || !noHeapFlag || !u.heapFills() {
		return cause{}, false
	}
	why := cause{reason: reasonOffHeap, shortFix: "raise the memory limit", confidence: report.Likely, because: u.Because, flagUnseen: true,
		text: fmt.Sprintf("No heap option was seen. If the default heap of %s applies, off-heap memory filled the rest", memsize.FormatSize(byDefault.Bytes))}
	if _, plausible := u.Heap(u.limit); !plausible {
		why.reason, why.confidence = "", report.Possible
		why.text = fmt.Sprintf("The heap's ceiling is unknown: %s held %s, so an option that was not seen may set it", u.name(), memsize.FormatSize(u.MaxResident()))
	}
	var need memsize.Need
	if s, _ := u.MemorySizing(); memsize.DefaultHeapGrows(u.Profile, u.limit, memsize.NextLimitOnNode(u.Pod, u.limit)) {
		need.Why = fmt.Sprintf("the heap grows with it, unless %s is set.", s.Label())
	}
	why.remedies = append(u.raise(need), memsize.PrintHeapEnvRemedy(u.Profile))
	return why, true
}

// ownSoftLimit: a Go program that derives GOMEMLIMIT from the limit has collected its garbage before it is killed.
func ownSoftLimit(u full) (cause, bool) {
	app := u.AppOrRuntime()
	_, limited := u.Heap(u.limit)
	derivesLimit := u.Runtime.Name == program.Go && app.SizesItself && !limited
	if !u.killed || !derivesLimit || !u.heapFills() {
		return cause{}, false
	}
	return cause{reason: reasonLiveHeap, shortFix: "raise the memory limit", confidence: report.Likely, because: u.Because, remedies: unknownDemand(u).remedies,
		text: fmt.Sprintf("%s sets GOMEMLIMIT from the limit, so the usage is most likely live data", app.Name)}, true
}

// goLimit is the GOMEMLIMIT for a Go program that has none.
func (u full) goLimit() (string, bool) {
	heap := memsize.HeapFor(program.Go, u.limit)
	_, limited := u.Heap(u.limit)
	derived := slices.ContainsFunc(u.Container.Env, func(e corev1.EnvVar) bool { return e.Name == "GOMEMLIMIT" && e.ValueFrom != nil })
	if hasLimit := limited || derived || u.AppOrRuntime().SizesItself; u.Runtime.Name != program.Go || hasLimit {
		return "", false
	}
	if heap == 0 || u.podLevel || !u.heapFills() {
		return "", false
	}
	s, _ := u.Runtime.Setting(program.HeapMax)
	return s.Format(s.Value(heap)), true
}

// goIgnoresLimit: Go lets its heap grow to twice the live data, whatever the limit. At startup the live data may not fit at all,
// and GOMEMLIMIT would only make the collector spin, unless GOGC explains the garbage.
func goIgnoresLimit(u full) (cause, bool) {
	gc, presence := u.Flag(program.GCPercent)
	tuned, lazy := presence == profile.Set, u.collectsLazily()
	mayBeStarting := u.killed && (u.life == 0 || u.shortRun())
	if _, ok := u.goLimit(); !ok || (mayBeStarting && !lazy) {
		return cause{}, false
	}
	if row, _ := u.TableEntry(); row.GrowsWith != "" && !lazy && len(u.Processes) == 0 {
		return cause{}, false // its live data are known to grow, and no run shows that they fit
	}
	limit := memsize.CurrentLimit(u.Profile, u.limit)
	heap := memsize.HeapFor(program.Go, limit)
	why := cause{reason: reasonGoIgnoresLimit, shortFix: "set GOMEMLIMIT", confidence: report.Likely, because: u.Because,
		text:       "Without GOMEMLIMIT, Go ignores the limit and lets garbage double the heap",
		arithmetic: fmt.Sprintf("limit %s − %s for %s = %s", memsize.FormatSize(limit), memsize.FormatSize(limit-heap), u.Runtime.OffHeap, memsize.FormatSize(heap))}
	if lazy {
		why.text = fmt.Sprintf("%s delays garbage collection, and without GOMEMLIMIT Go ignores the limit", gc)
	}
	// A leak or growing live data look the same, unless the usage was measured or the program ran for long.
	supported := !u.killed || u.sampled || u.shape.Kind != "" || u.liveDataFit(heap) || u.servedLong()
	if !supported {
		why.confidence, why.runDecides = report.Possible, true
	}
	choice := memsize.Choice{Edit: memsize.SetHeap(u.Profile, profile.Heap{}, heap), Leads: supported, Need: &memsize.Need{},
		Goal: "Set GOMEMLIMIT, so that Go collects garbage before it reaches the limit.", If: "If the live heap is above " + memsize.FormatSize(heap)}
	if tuned && gc.Number == 0 { // without collections, garbage fills any limit
		choice.Need = nil
	}
	why.remedies = choice.Remedies(u.Profile)
	return why, true
}
