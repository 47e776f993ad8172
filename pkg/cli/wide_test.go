package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/demo"
)

// demoQuestions returns the arguments of explain for everything that the demo command lists.
func demoQuestions() (questions [][]string) {
	for _, recording := range demo.All() {
		ask := func(args ...string) {
			questions = append(questions, slices.Concat([]string{"explain"}, args, []string{"--from", "demo/" + recording.Name}))
		}
		for _, pod := range recording.Pods {
			ask("pod", pod.Name, "-n", pod.Namespace)
		}
		for _, deployment := range recording.Deployments {
			ask("deploy/"+deployment.Name, "-n", deployment.Namespace)
		}
		for _, pool := range recording.NodePools {
			ask("nodepool", pool.Name)
		}
	}
	return questions
}

func TestSweepWideOutputOfTheDemosIsShort(t *testing.T) {
	t.Parallel()
	const (
		medianRows     = 82
		lastCommandRow = 30
	)
	command := regexp.MustCompile(`^ +(Step \d* +)?\(?(kubectl|helm) `)
	var lengths []int
	latest := 0
	for _, question := range demoQuestions() {
		out, _ := run(t, ExitReport, append(question, "-o", "wide")...)
		lengths = append(lengths, strings.Count(out, "\n"))
		answer, _, _ := strings.Cut(out, "\nPROOF")
		row := 1 + slices.IndexFunc(strings.Split(answer, "\n"), command.MatchString)
		latest = max(latest, row)
		if row > lastCommandRow {
			t.Errorf("%v: the command starts on row %d, want at most %d:\n%s", question, row, lastCommandRow, answer)
		}
	}
	slices.Sort(lengths)
	median := lengths[len(lengths)/2]
	t.Logf("%d outputs of %d to %d rows, median %d; the latest command starts on row %d", len(lengths), lengths[0], slices.Max(lengths), median, latest)
	if median > medianRows || latest == 0 {
		t.Errorf("want a median of at most %d rows, and some commands", medianRows)
	}
}
