package profile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Sizing is the setting that decides how much memory, or how many threads or workers, a container's program uses.
//
// Its methods take a limit: bytes for [Profile.Memory], and a number for [Profile.CPU] and [Profile.Workers].
type Sizing struct {
	program.Sizer
	// Program is the name of the table's row.
	Program string
	// Flag is the present value, nil if it was not seen. A configuration file may still set it.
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

// Row is the program's row of the table. It has no name if the program is not known. guess is set if only the image suggests it.
func (p *Profile) Row() (row program.Runtime, guess bool) {
	if p.Runtime.Name != "" && p.Basis != ByImage {
		return p.Owner(), false
	}
	all := p.allProcesses()
	if i := slices.IndexFunc(all, func(process Process) bool { return program.RowOf(process.Program).Spawns }); i >= 0 && p.Basis != ByProcess {
		return program.RowOf(all[i].Program), false
	}
	// An image also has other programs, such as a client or a backup tool.
	if len(all) > 0 || p.Basis == ByProcess {
		return program.Lookup(""), false
	}
	if row, _ = program.OfImage(p.Container.Image); p.App.Name != "" {
		row = p.App
	}
	return row, true
}

// RowWith is the row whose syntax and configuration file apply to a setting.
func (p *Profile) RowWith(s program.Setting) program.Runtime {
	has := func(r program.Runtime) bool {
		return slices.ContainsFunc(r.Settings, func(own program.Setting) bool { return own.Name == s.Name })
	}
	row, _ := p.Row()
	if row.Name == "" {
		row = p.Owner()
	}
	if base := program.Lookup(row.Base()); !has(row) && has(base) {
		return base
	}
	return row
}

// SizedByHeap reports whether the runtime's heap ceiling is the setting to change, and not one of the application's own.
func (p *Profile) SizedByHeap() bool {
	own := p.Owner().Memory
	return own.Name == "" || own.Role == program.HeapMax
}

// Memory is the setting that sizes the program's memory. It is false for the number of workers if there is only one.
func (p *Profile) Memory() (Sizing, bool) {
	if s, ok := p.sizing(func(r program.Runtime) program.Sizer { return r.AtStart }, program.NodeMemory); ok && s.Flag == nil && p.killedAtOnce() {
		return s, true
	}
	s, ok := p.sizing(func(r program.Runtime) program.Sizer { return r.Memory }, program.NodeMemory)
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

// killedAtOnce reports whether the last run filled, within seconds, a limit in which a server normally starts.
func (p *Profile) killedAtOnce() bool {
	const enough, seconds = 192 << 20, 5 * time.Second
	end := p.Container.End()
	if end == nil || end.Reason != facts.ReasonOOMKilled {
		return false
	}
	return end.FinishedAt.Sub(end.StartedAt.Time) <= seconds && p.Container.Resources.Limits.Memory().Value() >= enough
}

// CPU is the setting that decides how many threads or workers run at once.
func (p *Profile) CPU() (Sizing, bool) {
	s, ok := p.sizing(func(r program.Runtime) program.Sizer { return r.CPU }, program.NodeCPUs)
	s.counts = true
	return s, ok
}

// Workers is the setting that counts the program's worker processes.
func (p *Profile) Workers() (Sizing, bool) {
	s, ok := p.sizing(func(r program.Runtime) program.Sizer {
		for _, s := range []program.Sizer{r.Memory, r.CPU} {
			if s.Role == program.Workers {
				return s
			}
		}
		if f, seen := p.Flag(program.Workers); seen {
			return program.Sizer{Setting: f.Setting}
		}
		own, _ := r.Setting(program.Workers)
		return program.Sizer{Setting: own}
	}, program.NodeCPUs)
	s.counts, s.Waits = true, false // the caller's count comes from the memory
	return s, ok
}

// sizing takes a row's sizer, or else its runtime's. node is what the default followed before the program read its cgroup.
func (p *Profile) sizing(of func(program.Runtime) program.Sizer, node program.Follows) (Sizing, bool) {
	row, guess := p.Row()
	base := program.Lookup(row.Base())
	s := Sizing{Sizer: of(row), Program: cmp.Or(string(row.Name), p.Program, "The program"), Because: p.Because, Guess: guess, Fills: row.Bounded || base.Bounded, Profile: p, runtime: base.Name}
	if s.Name == "" {
		s.Sizer = of(base)
	}
	if s.Name == "" {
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
	// A program has several pools of threads, but one heap and one number of workers, whichever flag sets them.
	single := s.Role == program.HeapMax || s.Role == program.Workers
	for _, f := range slices.Backward(p.Flags) {
		if f.Name == s.Name || (single && f.Role == s.Role) {
			if s.Flag, s.Because = &f, append(slices.Clip(s.Because), f.Evidence); !s.Script || f.Source != CommandLine {
				s.Setting = f.Setting
			}
			break
		}
	}
	return s, true
}

// present is the size or count that was seen, 0 for none or for a word such as "auto".
func (s Sizing) present() uint64 {
	if s.Flag == nil {
		return 0
	}
	return max(s.Flag.Bytes, uint64(s.Flag.Number))
}

// ByNode reports whether the default follows the node's memory, CPUs or open-file limit, and no other value was seen.
func (s Sizing) ByNode() bool {
	followsNode := s.Follows == program.NodeMemory || s.Follows == program.NodeCPUs || s.Follows == program.OpenFiles
	return s.present() == 0 && followsNode
}

// inFile reports whether advice should point to the configuration file.
func (s Sizing) inFile() bool {
	return s.Flag == nil && s.Form != program.Variable && s.Profile.RowWith(s.Setting).File.Name != ""
}

// Label is the setting's name where it is to be set.
func (s Sizing) Label() string {
	if s.inFile() {
		return s.FileKey()
	}
	return s.Name
}

// Origin is a clause that says what determines the present value.
func (s Sizing) Origin() string {
	follows := map[program.Follows]string{
		program.NodeMemory: "follows the node's memory", program.NodeCPUs: "follows the node's CPUs", program.OpenFiles: "follows the open-file limit",
		program.Limit: "follows the container's limit", program.Unbounded: "is unlimited", program.Fixed: "is " + cmp.Or(s.Default, "fixed"),
	}[s.Follows]
	switch {
	case s.present() > 0:
		return fmt.Sprintf("%s runs with %s", s.Program, s.Flag)
	case follows == "":
		return fmt.Sprintf("%s is sized by %s", s.Program, s.Label())
	}
	return fmt.Sprintf("%s's %s %s by default", s.Program, s.Label(), follows)
}

// Fit is the value that suits a limit. It is false if none can be computed, or if the present one is no larger.
func (s Sizing) Fit(limit uint64) (string, bool) {
	amount := limit
	if !s.counts {
		amount = s.Amount(s.runtime, limit)
	}
	smallEnough := s.present() > 0 && s.present() <= amount
	if amount == 0 || s.Waits || smallEnough {
		return "", false
	}
	return s.Spell(amount), true
}

// place is where the setting is, or would be, in effect.
func (s Sizing) place() string {
	row, _ := s.Profile.Row()
	own := s.Profile.RowWith(s.Setting)
	inRowOptions := own.Launcher != nil && len(row.Options) > 0
	switch f := s.Flag; {
	case f != nil && f.Source == Args:
		return "the container's args"
	case s.Form == program.Variable:
		return "the container's env"
	case f != nil && f.Source == Env:
		return f.Variable
	case inRowOptions && (f == nil || row.RunsOn != ""):
		return row.Options[0].Name
	case f != nil:
		return "the image's entrypoint"
	case own.Launcher != nil && len(own.Options) > 0:
		return own.Options[0].Name
	}
	return cmp.Or(own.File.Name, "the program's arguments")
}

// Advice is a clause that names the setting, its place and, if it can be computed, its value for a limit.
func (s Sizing) Advice(limit uint64) string {
	value, ok := s.Fit(limit)
	if s.How != "" && (ok || !strings.Contains(s.How, "VALUE")) {
		return strings.ReplaceAll(s.How, "VALUE", value)
	}
	row := s.Profile.RowWith(s.Setting)
	text := fmt.Sprintf("set %s in %s", row.AsArgument(s.Setting, value), s.place())
	switch {
	case !ok && s.Follows == program.Unbounded && s.present() == 0:
		text = fmt.Sprintf("set %s in %s", s.Label(), s.place())
	case !ok:
		text = fmt.Sprintf("lower %s in %s", s.Label(), s.place())
	case s.inFile():
		text = fmt.Sprintf("set '%s' in %s", row.AsLine(s.Setting, value), s.place())
	}
	mayBeLower := s.present() == 0 && !s.ByNode() && s.Follows != program.Unbounded
	if ok && mayBeLower {
		text += ", if it is higher now"
	}
	if len(s.Companions) > 0 {
		text += fmt.Sprintf(" (%s must not exceed it)", check.Join(s.Companions))
	}
	return text
}

// Alternative is the advice as it follows a fix that raises the limit.
func (s Sizing) Alternative(limit uint64) string {
	if row, _ := s.Profile.Row(); row.GrowsWith != "" && s.Role == program.HeapMax {
		return fmt.Sprintf("%s's usage grows with %s.", s.Program, row.GrowsWith)
	}
	atMinimum := !s.counts && s.Minimum > 0 && s.present() <= uint64(s.Minimum)
	if _, fits := s.Fit(limit); !fits && atMinimum && s.Role != program.HeapMax {
		return fmt.Sprintf("%s's %s should not be lower than %s, which is too much for the present limit.", s.Program, s.Label(), check.Bytes(uint64(s.Minimum)))
	}
	return "or keep the limit, and " + s.Advice(limit) + "."
}

// Exceeds reports whether the setting may be above a number of threads or workers.
func (s Sizing) Exceeds(count uint64) bool { return s.present() == 0 || s.present() > count }

// Advised is a value that the user is to give a setting, with the one that it has now.
func (p *Profile) Advised(s program.Setting, value string) report.Setting {
	out := report.Setting{Name: s.Name, Value: value, Argument: p.RowWith(s).AsArgument(s, value)}
	if now, ok := p.Flag(s.Role); ok && now.Name == s.Name {
		out.Was = now.Value
	}
	return out
}
