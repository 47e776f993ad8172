package bundletest

import (
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

var (
	shareOfTime    = lazyregexp.New(`([\d.]+)% of (the time|the last|CFS periods|the \S+ \S+ sample|[\d.]+ s)`)
	usageUnchecked = lazyregexp.New(`memory usage (was|were) not (checked|read)`)
	memoryAmount   = lazyregexp.New(`^(peak )?\d.* of `)
	exitAndCount   = lazyregexp.New(`exited with code \d+, \d+ restarts`)
	fillOfLimit    = lazyregexp.New(`^\d.* of [\d.]+\w+ .*\(`)
	measuredAt     = lazyregexp.New(`\b(now|(at|before) the kill)\b`)
)

// contradictionsIn returns a description of each contradiction and each repeated statement on a screen.
func contradictionsIn(s screen.Screen) (faults []string) {
	rows := slices.Concat(s.Facts, s.Action, s.Notes)
	var all strings.Builder
	all.WriteString(s.Headline)
	for _, row := range rows {
		all.WriteString("\n" + row.Text)
	}
	status := textOf(s, screen.Status)
	memory := textOf(s, screen.Memory)
	fix := textOf(s, screen.Fix)
	also := textOf(s, screen.Also)
	uncordons := strings.HasPrefix(fix, "Uncordon")
	for name, contradicts := range map[string]bool{
		"proven beside evidence-missing":         strings.HasPrefix(s.Evidence, "proven") && s.Code == "evidence-missing",
		"usage that was not checked":             usageUnchecked().MatchString(all.String()) && memoryAmount().MatchString(memory),
		"no change as a fix":                     strings.HasPrefix(fix, "No change is needed"),
		"a node that is removed and blocked":     s.Title == "Being removed" && strings.HasPrefix(also, "Consolidation blocked: NodePool"),
		"an uncordon of a node that must not be": uncordons && strings.Contains(all.String(), "Keep the node cordoned"),
		"an uncordon during a drain":             uncordons && (s.Title == "Stuck" || strings.Contains(all.String(), "first step of a drain")),
		"one OOM kill twice":                     s.Title == "OOM kill" && strings.Contains(s.Subject, "container") && strings.HasPrefix(also, "the container keeps running"),
		"the status twice":                       strings.Contains(status, "restarts") && exitAndCount().MatchString(textOf(s, screen.Note)),
		"a running container that is terminated": s.Title == "Terminated" && strings.Contains(s.Subject, ", container") && strings.HasPrefix(status, "Running") && strings.Contains(status, "restart"),
		"a memory bar without its time":          fillOfLimit().MatchString(memory) && !measuredAt().MatchString(memory),
		"a share above 100%":                     hasShareAbove100(all.String()),
	} {
		if contradicts {
			faults = append(faults, name)
		}
	}
	slices.Sort(faults)
	return append(faults, repeatedRows(rows)...)
}

// hasShareAbove100 reports whether text gives a share of time of more than 100%.
func hasShareAbove100(text string) bool {
	return slices.ContainsFunc(shareOfTime().FindAllStringSubmatch(text, -1), func(match []string) bool {
		percent, _ := strconv.ParseFloat(match[1], 64)
		return percent > 100
	})
}

// repeatedRows returns a fault for each row whose text repeats that of an earlier row.
func repeatedRows(rows []screen.Row) (faults []string) {
	const minLength = 30 // shorter texts can be equal by chance
	seen := map[string]bool{}
	for _, row := range rows {
		if len(row.Text) < minLength || row.Label == screen.NUMA || row.Label == screen.Step {
			continue
		}
		if seen[row.Text] {
			faults = append(faults, "one row twice: "+row.Name()+" "+row.Text)
		}
		seen[row.Text] = true
	}
	return faults
}
