package cli

import (
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// offlineFlags are the flags of a suggested command that ask for no further data. Each takes a value.
var offlineFlags = []string{"-n", "-c", "-o", "-f", "--node", "--sort-by", "--set", "--block", "--allow-only", "--reasons", "--timezone", "--window", "--drain", "--accept"}

// addressCommands ties a report to what this run read: it redirects the commands, and names the inputs that played no part.
func (o *sourceOptions) addressCommands(r *report.Report, format string) {
	o.redirectCommands(r, format)
	o.noteDemo()
	o.noteUnusedInputs(*r)
}

// redirectCommands makes the commands of a report address what this run read. All get its connection flags. In text, a follow-up that the
// same data can answer also keeps --from, because it would otherwise ask the current cluster.
func (o *sourceOptions) redirectCommands(r *report.Report, format string) {
	isText := format == formatText || format == formatWide
	if isText && o.opened != nil && !o.readsStdin() {
		for _, command := range followUpsOf(r) {
			*command = o.withFrom(*command, r)
		}
	}
	for _, command := range followUpsOf(r) {
		*command = withLongerTimeout(*command, o.cluster.timeout)
	}
	r.Connect(o.cluster.flagsToRepeat())
}

// withLongerTimeout keeps the advice to allow more time from repeating this run, whose timeout no snapshot has.
func withLongerTimeout(command string, used time.Duration) string {
	const flag = " --timeout="
	question, value, _ := strings.Cut(command, flag)
	advised, err := time.ParseDuration(value)
	if _, isFollowUp := parseFollowUp(question); err != nil || !isFollowUp || advised > used {
		return command
	}
	return question + flag + (2 * used).String()
}

func (o *sourceOptions) addressCommandsOfAll(reports []report.Report, format string) {
	for i := range reports {
		o.redirectCommands(&reports[i], format)
	}
	o.noteDemo()
	o.noteUnusedInputs(reports...)
}

// followUpsOf returns the commands of a report that change nothing, and that do not wait for a change either.
func followUpsOf(r *report.Report) (commands []*string) {
	answers := []*report.Answer{r.Answer}
	if r.Scan != nil {
		commands = append(commands, &r.Scan.Next)
		for i := range r.Scan.Skipped {
			commands = append(commands, &r.Scan.Skipped[i].Command)
		}
		for _, row := range r.Scan.Rows {
			answers = append(answers, row.Answer)
		}
	}
	for _, answer := range answers {
		if answer == nil || answer.Fix == nil {
			continue
		}
		commands = append(commands, &answer.Fix.Command)
		for i := range answer.Fix.Readings {
			commands = append(commands, &answer.Fix.Readings[i].Command)
		}
	}
	for _, finding := range r.Findings {
		for i := range finding.Remedies {
			commands = append(commands, &finding.Remedies[i].Command)
		}
	}
	if r.Review != nil {
		for i := range r.Review.Screen.Action {
			commands = append(commands, &r.Review.Screen.Action[i].Command)
		}
		for i := range r.Review.Screen.Notes {
			commands = append(commands, &r.Review.Screen.Notes[i].Command)
		}
	}
	if r.Plan != nil && r.Plan.Screen != nil {
		for i := range r.Plan.Screen.Action {
			commands = append(commands, &r.Plan.Screen.Action[i].Command)
		}
	}
	return commands
}

// withFrom adds --from to a command of the plugin, if the input can answer it.
func (o *sourceOptions) withFrom(command string, r *report.Report) string {
	question, ok := parseFollowUp(command)
	if !ok || !question.isAnsweredBy(o.opened, r) {
		return command
	}
	return o.withInputs(command)
}

func (o *sourceOptions) withInputs(command string) string {
	for _, path := range o.inputs() {
		command += " --from " + change.Quote(path)
	}
	return command
}

// followUp is a suggested command of the plugin. TYPE/NAME counts as two arguments.
type followUp struct {
	verb  string
	args  []string
	flags map[string]string
}

// parseFollowUp returns false unless script is a single command of the plugin whose flags ask for no further data.
func parseFollowUp(script string) (followUp, bool) {
	rest, isPlugin := strings.CutPrefix(script, change.Plugin().String()+" ")
	lines := change.Words(rest)
	if !isPlugin || len(lines) != 1 || len(lines[0]) == 0 {
		return followUp{}, false
	}
	question := followUp{verb: lines[0][0], flags: map[string]string{}}
	for words := lines[0][1:]; len(words) > 0; words = words[1:] {
		switch word := words[0]; {
		case slices.Contains(offlineFlags, word) && len(words) > 1:
			question.flags[word] = words[1]
			words = words[1:]
		case word == "--upgrade", strings.HasPrefix(word, "--upgrade="):
			question.flags["--upgrade"] = platformStrategy // each strategy needs the same data
		case word == "--drain-each":
			question.flags[word] = ""
		case strings.HasPrefix(word, "--since="), strings.HasPrefix(word, "--until="):
			question.flags["--since"] = word
		case word == "--access=api":
			question.flags["--access"] = "api"
		case strings.HasPrefix(word, "-"):
			return followUp{}, false
		default:
			question.args = append(question.args, strings.Split(word, "/")...)
		}
	}
	return question, true
}

// isAnsweredBy reports whether a snapshot has the subject of the command. r is the report that suggests it.
func (f followUp) isAnsweredBy(s *snapshot.Snapshot, r *report.Report) bool {
	if hasPeriod := r.Scan != nil && r.Scan.Period != nil; f.flags["--since"] != "" && !hasPeriod {
		return false
	}
	switch f.verb {
	case "plan", "budgets":
		return hasPools(s, r)
	case "placement":
		return len(f.args) > 0 && (f.args[0] == "pod" || slices.Contains(s.ReadNodes(), f.args[0]))
	case "top", "whatif":
		nodes := s.ReadNodes()
		if f.flags["--access"] != "" {
			nodes = s.NodeNames()
		}
		return slices.Contains(nodes, f.flags["--node"]) || (len(f.args) > 1 && slices.Contains(nodes, f.args[1]))
	case "explain":
		return len(f.args) > 1 && f.hasNewSubject(s, r)
	}
	return false
}

// hasNewSubject reports whether explain is about another object of the snapshot. To ask about the same one again needs newer data.
func (f followUp) hasNewSubject(s *snapshot.Snapshot, r *report.Report) bool {
	kind := f.args[0]
	name := f.args[1]
	isRerun := strings.EqualFold(kind+"Report", string(r.Kind)) && name == r.Metadata.Name && f.flags["--set"] == ""
	switch {
	case isRerun, kind == "finding":
		return false
	case r.Scan != nil:
		return true
	case kind == "node":
		return slices.Contains(s.NodeNames(), name)
	case kind == "nodepool", kind == "nodegroup":
		return hasPools(s, r)
	}
	pods, _ := s.Pods()
	found := false
	for i := range pods {
		pod := &pods[i]
		owner, owned := workload.Of(&pod.ObjectMeta)
		isNamed := (kind == "pod" && pod.Name == name) || (owned && owner.Argument() == kind+"/"+name)
		if !isNamed || pod.Namespace != f.flags["-n"] {
			continue
		}
		if r.Kind == report.PodReport && pod.Name == r.Metadata.Name {
			return false
		}
		found = true
	}
	return found
}

// hasPools reports whether the input has what a question about scale-down reads.
func hasPools(s *snapshot.Snapshot, r *report.Report) bool {
	if r.Kind != report.PodReport {
		return true
	}
	_, err := s.CustomList("nodepools.karpenter.sh")
	return err == nil
}
