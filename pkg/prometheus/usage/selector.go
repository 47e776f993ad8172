package usage

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxAlternatives bounds the names or prefixes in a matcher, and so the length of a URL. It exceeds the number of characters that names can have.
const maxAlternatives = 50

// matchers select at least the containers of the targets.
func (q Query) matchers(labels prometheus.Labels) []string {
	var namespaces, prefixes []string
	for _, target := range q.targets {
		namespaces = append(namespaces, target.Namespace)
		for _, stem := range target.stems {
			prefixes = append(prefixes, prefixOf(stem))
		}
	}
	namespaces = slices.Compact(namespaces)
	inNamespaces := prometheus.Named(namespaces...)
	if len(namespaces) > maxAlternatives {
		inNamespaces = beginsWithAny(namespaces)
	}
	out := []string{
		labels.Container + `!=""`, labels.Container + `!="POD"`,
		labels.Namespace + "=~" + strconv.Quote(inNamespaces), labels.Pod + "=~" + strconv.Quote(beginsWithAny(prefixes)),
	}
	if isOfCronJobs := q.targets[0].Kind == workload.CronJob.Kind && q.measure <= cpuPeak; isOfCronJobs && len(q.targets) > maxAlternatives {
		out = append(out, labels.Pod+`=~".+-[0-9]{8,10}-.+|.{63}"`) // short prefixes match the pods of other workloads too
	}
	return out
}

// beginsWithAny returns a regular expression for the names that begin with one of the prefixes. It shortens them until few enough differ.
func beginsWithAny(prefixes []string) string {
	prefixes = slices.Compact(slices.Sorted(slices.Values(prefixes)))
	for length := maxPrefix; len(prefixes) > maxAlternatives; length-- {
		for i, prefix := range prefixes {
			prefixes[i] = prefix[:min(len(prefix), length)]
		}
		prefixes = slices.Compact(prefixes)
	}
	return "(" + prometheus.Named(prefixes...) + ").*"
}

// divide returns sorted targets in two parts, unless there are fewer than two. It cuts where the names differ earliest, so that even short
// prefixes keep the parts apart and the server reads no series twice. Of several such places, it takes the one nearest to the middle.
func divide(targets []Target) [][]Target {
	if len(targets) < 2 {
		return [][]Target{targets}
	}
	shared := func(i int) int {
		return sharedLength(targets[i-1].Namespace+"/"+targets[i-1].Name, targets[i].Namespace+"/"+targets[i].Name)
	}
	largerPart := func(i int) int { return max(i, len(targets)-i) }
	cut := 1
	for i := 2; i < len(targets); i++ {
		if cmp.Or(shared(i)-shared(cut), largerPart(i)-largerPart(cut)) < 0 {
			cut = i
		}
	}
	return [][]Target{targets[:cut], targets[cut:]}
}

func sharedLength(left, right string) (length int) {
	for length < min(len(left), len(right)) && left[length] == right[length] {
		length++
	}
	return length
}
