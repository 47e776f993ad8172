package memory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// holder is the processes of one program, largest first.
type holder struct {
	processes []profile.Process
	// bytes is an upper bound, because forked processes share pages.
	bytes uint64
}

func (h holder) name() string { return quoteName(h.processes[0].Name) }

// holders groups the processes by name, largest group first. Workers that only differ in a number are one group.
func (e exhaustedLimit) holders() []holder {
	var out []holder
	index := map[string]int{}
	for _, p := range e.processes {
		key := strings.TrimRight(p.Name, "0123456789")
		if p.Runtime == program.Redis { // its forks rename themselves
			key = string(p.Runtime)
		}
		i, seen := index[key]
		if !seen {
			i = len(out)
			index[key] = len(out)
			out = append(out, holder{bytes: p.Shmem})
		}
		out[i] = holder{append(out[i].processes, p), saturated(out[i].bytes, p.PrivateMemory())}
	}
	slices.SortStableFunc(out, func(left, right holder) int { return cmp.Compare(right.bytes, left.bytes) })
	return out
}

// family are the processes of the largest group.
func (e exhaustedLimit) family() []profile.Process {
	if all := e.holders(); len(all) > 0 {
		return all[0].processes
	}
	return nil
}

// holder is the program that holds most of the memory, if one does.
func (e exhaustedLimit) holder() (holder, bool) {
	all := e.holders()
	if len(all) == 0 {
		return holder{}, false
	}
	var rest uint64
	for _, h := range all[1:] {
		rest = saturated(rest, h.bytes)
	}
	return all[0], all[0].bytes > rest && (all[0].bytes >= e.limit/2 || len(all[0].processes) > 2)
}

// name is what to call the program.
func (e exhaustedLimit) name() string {
	if h, ok := e.holder(); ok {
		return h.name()
	}
	return "The program"
}

// severalHolders lists the largest programs where a second one holds a quarter of the limit, or none holds most of it.
func (e exhaustedLimit) severalHolders() (string, bool) {
	const maxShown = 3
	all := slices.DeleteFunc(e.holders(), func(h holder) bool { return h.bytes < e.limit/10 })
	if _, dominant := e.holder(); len(all) < 2 || (dominant && all[1].bytes < e.limit/4) {
		return "", false
	}
	var parts []string
	for _, h := range all[:min(len(all), maxShown)] {
		part := fmt.Sprintf("%s (%s)", h.name(), memsize.FormatSize(h.bytes))
		if n := len(h.processes); n > 1 {
			part = fmt.Sprintf("%d × %s (up to %s)", n, h.name(), memsize.FormatSize(h.bytes))
		}
		parts = append(parts, part)
	}
	return "Several programs share the limit: " + check.Join(parts), true
}
