package memsize

import (
	"fmt"
	"math"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/setting"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// ScalePercentages lowers the percentages that size a heap, so that it keeps its size when the limit rises. It is false for a heap that
// is sized otherwise. Unlike a fixed size, a percentage in its own place cannot shrink a heap that an unread option sets, so the edit
// does not depend on whether the command line was read.
func ScalePercentages(p *profile.Profile, heap profile.Heap, limit, raised uint64) (setting.Edit, bool) {
	f := heap.Flag
	isPercentage := heap.Percent > 0 && f != nil && (f.Role == program.HeapPercent || f.Role == program.SmallHeapPercent)
	if !isPercentage || f.Form == program.Variable {
		return setting.Edit{}, false
	}
	scaled := func(f profile.Flag) setting.Option {
		value := fmt.Sprint(math.Ceil(f.Number * float64(limit) / float64(raised)))
		if p.Runtime.Name == program.JVM {
			value += ".0" // JDK 8 rejects a whole number
		}
		return setting.Option{Setting: f.Setting, Value: value}
	}
	var options []setting.Option
	for _, role := range []program.Role{program.HeapInitialPercent, program.SmallHeapPercent, program.HeapPercent} {
		other, presence := p.Flag(role)
		if samePlace := other.Source == f.Source && other.Variable == f.Variable; presence == profile.Set && samePlace {
			options = append(options, scaled(other))
		}
	}
	switch {
	case f.Source == profile.Env:
		return setting.InVariable(p, f.Variable, nil, options...), true
	case f.Source == profile.CommandLine && p.Runtime.Name == program.JVM && p.IsKnownEffective(f):
		return setJVMOptions(p, f, nil, options...), true // no command edits an image
	}
	return setting.InPlaceOf(p, f, options...), true
}
