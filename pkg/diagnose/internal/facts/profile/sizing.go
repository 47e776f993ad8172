package profile

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Sizing is the setting that decides how much memory, or how many threads or workers, a container's program uses.
//
// Its methods take a limit: bytes for [Profile.Memory], and a number for [Profile.CPU] and [Profile.Workers].
type Sizing struct {
	program.Sizer
	// Program is the name of the table's row.
	Program string
	// Flag is the present value, nil if it was not seen. A file in the image may still set it.
	Flag    *Flag
	Because []report.Evidence
	// Guess is set if only the image name suggests the program.
	Guess bool
	// Fills is set if the program fills a heap, pool or cache by design, so that growth may level off.
	Fills bool

	Profile *Profile
	runtime program.Name
	counts  bool
}

// OfProcess is the profile as it applies to the container's processes of one name.
func (p *Profile) OfProcess(name string) *Profile {
	runtime, own, _ := program.OfProcess(name)
	all := p.allProcesses()
	if i := slices.IndexFunc(all, func(process Process) bool { return process.Name == name && process.Runtime != "" }); i >= 0 {
		runtime, own = all[i].Runtime, all[i].Program
	}
	isLargest := len(all) == 0 || all[0].Name == name
	sameProgram := own == p.Program || program.RowOf(own).RunsOn == ""
	if runtime == "" && isLargest {
		return p
	}
	if runtime == p.Runtime.Name && sameProgram {
		return p
	}
	other := &Profile{Pod: p.Pod, Container: p.Container, Runtime: program.Lookup(runtime), Program: own, Basis: ByProcess, Processes: p.Processes, Replica: p.Replica}
	if runtime != "" {
		other.recognizeApp()
		other.readFlags()
	}
	return other
}

// TableEntry returns the entry of the program table for the container's program. It has no name if the program is unknown. guess is set if
// only the image suggests it.
func (p *Profile) TableEntry() (row program.Runtime, guess bool) {
	if p.Runtime.Name != "" && p.Basis != ByImage {
		return p.AppOrRuntime(), false
	}
	all := p.allProcesses()
	if i := slices.IndexFunc(all, func(process Process) bool { return program.RowOf(process.Program).Spawns }); i >= 0 && p.Basis != ByProcess {
		return program.RowOf(all[i].Program), false
	}
	if len(all) > 0 || p.Basis == ByProcess {
		return program.Lookup(""), false
	}
	if row, _ = program.OfImage(p.Container.Image); p.App.Name != "" {
		row = p.App
	} else if !p.runsImageProgram(row) {
		return program.Lookup(""), false
	}
	return row, true
}

// TableEntryFor returns the entry of the program table whose syntax and configuration file apply to a setting: the application's, unless
// only its runtime has the setting.
func (p *Profile) TableEntryFor(s program.Setting) program.Runtime {
	has := func(r program.Runtime) bool {
		return slices.ContainsFunc(r.Settings, func(own program.Setting) bool { return own.Name == s.Name })
	}
	row, _ := p.TableEntry()
	if row.Name == "" {
		row = p.AppOrRuntime()
	}
	if base := program.Lookup(row.Base()); !has(row) && has(base) {
		return base
	}
	return row
}

// SizedByHeap reports whether the runtime's heap ceiling is the setting to change, and not one of the application's own.
func (p *Profile) SizedByHeap() bool {
	own := p.AppOrRuntime().Memory
	return own.Name == "" || own.Role == program.HeapMax
}

// Memory returns the setting that sizes the program's memory. It returns false if there is none, or if it is a worker count and only one
// worker runs.
func (p *Profile) Memory() (Sizing, bool) {
	if s, ok := p.resolveSizing(func(r program.Runtime) program.Sizer { return r.AtStart }, program.NodeMemory); ok && s.DefaultsToNodeSize() && p.oomKilledAtStartup() {
		return s, true
	}
	s, ok := p.resolveSizing(func(r program.Runtime) program.Sizer { return r.Memory }, program.NodeMemory)
	if s.Role == program.Workers {
		const parentAndTwo = 3
		seen := len(p.Processes)
		if kill, _ := p.LastKill(); kill.Complete {
			seen = max(seen, len(kill.Processes))
		}
		oneConfigured := s.Flag != nil && s.Flag.Number == 1
		ok = (seen == 0 || seen >= parentAndTwo) && !oneConfigured
	}
	return s, ok
}

// oomKilledAtStartup reports whether the last run was OOM-killed within seconds, despite a limit in which a server normally starts.
func (p *Profile) oomKilledAtStartup() bool {
	const enough, seconds = 192 << 20, 5 * time.Second
	end := p.Container.End()
	if end == nil || end.Reason != facts.ReasonOOMKilled {
		return false
	}
	return end.FinishedAt.Sub(end.StartedAt.Time) <= seconds && p.Container.Resources.Limits.Memory().Value() >= enough
}

// CPU is the setting that decides how many threads or workers run at once.
func (p *Profile) CPU() (Sizing, bool) {
	s, ok := p.resolveSizing(func(r program.Runtime) program.Sizer { return r.CPU }, program.NodeCPUs)
	s.counts = true
	return s, ok
}

// Workers is the setting that counts the program's worker processes.
func (p *Profile) Workers() (Sizing, bool) {
	s, ok := p.resolveSizing(func(r program.Runtime) program.Sizer {
		for _, s := range []program.Sizer{r.Memory, r.CPU} {
			if s.Role == program.Workers {
				return s
			}
		}
		if f, presence := p.Flag(program.Workers); presence == Set {
			return program.Sizer{Setting: f.Setting}
		}
		own, _ := r.Setting(program.Workers)
		return program.Sizer{Setting: own}
	}, program.NodeCPUs)
	s.counts, s.Waits = true, false // the caller's count comes from the memory
	return s, ok
}

// resolveSizing returns the setting that of selects for the application, or else for its runtime, with its current value. node is the node
// resource that the default follows in versions that do not read their cgroup.
func (p *Profile) resolveSizing(of func(program.Runtime) program.Sizer, node program.Follows) (Sizing, bool) {
	row, guess := p.TableEntry()
	base := program.Lookup(row.Base())
	s := Sizing{Sizer: of(row), Program: cmp.Or(string(row.Name), p.Program, "The program"), Because: p.Because, Guess: guess, Fills: row.Bounded || base.Bounded, Profile: p, runtime: base.Name}
	if s.Name == "" {
		s.Sizer = of(base)
	}
	if s.Name == "" || (s.Until != "" && !row.Predates(p.Container.Image, s.Until)) {
		return Sizing{}, false
	}
	if guess {
		s.Because = []report.Evidence{p.imageEvidence(row.Name)}
	}
	if row.Predates(p.Container.Image, s.Since) {
		s.Follows, s.Default = node, ""
		if s.Role == program.HeapMax && base.Name == program.Go {
			s.Follows = base.Memory.Follows
		}
	}
	noCPULimit := p.Container.Resources.Limits.Cpu().IsZero() && p.Pod.Object.Spec.Resources == nil
	if s.Follows == program.Limit && node == program.NodeCPUs && noCPULimit {
		s.Follows = node
	}
	if f := p.Effective(s.Setting).Flag; f != nil {
		if s.Flag, s.Because = f, append(slices.Clip(s.Because), f.Evidence); f.Name != s.Name && (!s.Script || f.Source != CommandLine) {
			s.Setting = f.Setting
		}
	} else if preferred, ok := p.PreferredSetting(s.Role); ok && len(preferred.Images)+len(s.Images) > 0 {
		s.Setting = preferred
	}
	return s, true
}

// currentValue is the size or count that was seen, 0 for none or for a word such as "auto".
func (s Sizing) currentValue() uint64 {
	if s.Flag == nil {
		return 0
	}
	return max(s.Flag.Bytes, uint64(s.Flag.Number))
}

// Unlimited reports whether the setting was seen with a value that removes its cap.
func (s Sizing) Unlimited() bool { return s.ZeroIsUnlimited && s.Flag != nil && s.Flag.Value == "0" }

// KeepsServing reports whether the setting is safe to lower, because the program keeps working when it reaches the value. That includes the
// usual count in place of one derived from the open-file limit, which the program is not expected to reach.
func (s Sizing) KeepsServing() bool {
	restoresUsualCount := s.Follows == program.OpenFiles && s.Count > 0
	return restoresUsualCount || s.Profile.AtCap(s.Setting).KeepsServing()
}

// Confirmed reports whether a fix may give the setting a value.
func (s Sizing) Confirmed() bool { return s.Profile.Confirms(s.Setting) }

// Confirms reports whether a fix may give a setting a value.
func (p *Profile) Confirms(s program.Setting) bool {
	if row, _ := p.TableEntry(); row.Name != "" {
		return row.Confirms(s)
	}
	return p.AppOrRuntime().Confirms(s)
}

// DefaultsToNodeSize reports whether the default follows the node's memory, CPUs or open-file limit, and no other value was seen.
func (s Sizing) DefaultsToNodeSize() bool {
	followsNode := s.Follows == program.NodeMemory || s.Follows == program.NodeCPUs || s.Follows == program.OpenFiles
	return s.currentValue() == 0 && followsNode
}

// belongsInConfigFile reports whether advice should point to the configuration file.
func (s Sizing) belongsInConfigFile() bool {
	if s.Flag != nil {
		return s.Flag.Source == ConfigMap && s.Flag.Variable == ""
	}
	return s.Form != program.Variable && s.Profile.TableEntryFor(s.Setting).File.Name != ""
}

// Label returns the setting's name for advice: its configuration file key, or else its flag or variable.
func (s Sizing) Label() string {
	if s.belongsInConfigFile() && s.Form != program.Joined {
		return s.FileKey()
	}
	return cmp.Or(s.Setting.Label, s.Name)
}

// OriginText is a clause that says what determines the present value.
func (s Sizing) OriginText() string {
	follows := map[program.Follows]string{
		program.NodeMemory: "follows the node's memory", program.NodeCPUs: "follows the node's CPUs", program.OpenFiles: "follows the open-file limit",
		program.Limit: "follows the container's limit", program.Unbounded: "is unlimited", program.Fixed: "is " + cmp.Or(s.Default, "fixed"),
	}[s.Follows]
	switch {
	case s.currentValue() > 0, s.Unlimited():
		return fmt.Sprintf("%s runs with %s", s.Program, s.Flag.Text())
	case follows == "":
		return fmt.Sprintf("%s is sized by %s", s.Program, s.Label())
	}
	return fmt.Sprintf("%s's %s %s by default", s.Program, s.Label(), follows)
}

// ValueForLimit returns the formatted value to recommend for a limit. It returns false if none can be computed, or if the current value is
// no larger.
func (s Sizing) ValueForLimit(limit uint64) (string, bool) {
	amount := limit
	if !s.counts {
		amount = cmp.Or(s.Amount(s.runtime, limit), s.halved())
	}
	smallEnough := s.currentValue() > 0 && s.currentValue() <= amount
	if unknown := amount == 0 || s.Waits; unknown || smallEnough || !s.Confirmed() {
		return "", false
	}
	return s.Spell(amount), true
}

// halved is half of the current count: a value to try when the memory per item is not known.
func (s Sizing) halved() uint64 {
	if s.Unit > 0 || !s.KeepsServing() {
		return 0
	}
	return s.currentValue() / 2
}

// MayBeLower reports whether the setting was not seen, and may already be below the value that fits.
func (s Sizing) MayBeLower() bool { return s.Flag == nil && !s.DefaultsToNodeSize() }

// AtMinimum reports whether a size cannot be lowered to fit a limit.
func (s Sizing) AtMinimum(limit uint64) bool {
	isSize := !s.counts && s.Minimum > 0 && s.Role != program.HeapMax
	return isSize && s.Amount(s.runtime, limit) == 0 && s.currentValue() <= uint64(s.Minimum)
}

// MayExceed reports whether the setting may be above a number of threads or workers.
func (s Sizing) MayExceed(count uint64) bool {
	return s.currentValue() == 0 || s.currentValue() > count
}
