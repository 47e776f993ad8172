package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// A commandGroup has the commands that answer one question.
type commandGroup struct {
	question string
	names    []string
}

// commandGroups are in the order of the help, with the everyday commands first.
var commandGroups = []commandGroup{
	{"What is wrong, and did the fix work?", []string{"explain", "scan", "verify", "top"}},
	{"Which nodes can be removed, and when?", []string{"plan", "budgets"}},
	{"Which CPUs and memory does a pod get?", []string{"placement", "whatif"}},
	{"How do I work without a cluster?", []string{"collect", "demo"}},
}

// formatSubcommands formats the list of subcommands for the help. The root's subcommands are grouped by the question that they answer.
// width is the terminal's width, or 0 for a pipe.
func formatSubcommands(cmd *cobra.Command, width int) string {
	var groups []commandGroup
	if !cmd.HasParent() {
		groups = commandGroups
	}
	rows, headings := subcommandRows(cmd, groups)
	if width > 0 { // people get helm-diff from a fix, but scripts find the promised commands in this list
		rows = slices.DeleteFunc(rows, func(row [2]string) bool { return strings.TrimSpace(row[0]) == "helm-diff" })
	}
	all := "Available Commands:\n" + formatTwoColumns(rows, width)
	switch {
	case len(groups) == 0:
		return all
	case width == 0:
		// Scripts parse the first word of each line under "Available Commands" as a command, so in a pipe the questions get their
		// own section.
		var index [][2]string
		for _, group := range groups {
			index = append(index, [2]string{"  " + group.question, strings.Join(group.names, ", ")})
		}
		return "Commands by question:\n" + formatTwoColumns(index, 0) + "\n" + all
	}
	var text strings.Builder
	for i, row := range alignColumns(rows, width) {
		if heading, ok := headings[i]; ok {
			text.WriteString("\n" + heading + "\n")
		}
		text.WriteString(row)
	}
	return strings.TrimPrefix(text.String(), "\n")
}

// subcommandRows returns the name and summary of each available subcommand, in the order of the groups and then those without a group.
// headings maps the index of each group's first row to the group's heading.
func subcommandRows(cmd *cobra.Command, groups []commandGroup) (rows [][2]string, headings map[int]string) {
	add := func(c *cobra.Command) { rows = append(rows, [2]string{"  " + c.Name(), c.Short}) }
	others := slices.DeleteFunc(slices.Clone(cmd.Commands()), func(c *cobra.Command) bool { return !c.IsAvailableCommand() })
	headings = map[int]string{}
	for _, group := range groups {
		headings[len(rows)] = group.question
		for _, name := range group.names {
			if i := slices.IndexFunc(others, func(c *cobra.Command) bool { return c.Name() == name }); i >= 0 {
				add(others[i])
				others = slices.Delete(others, i, i+1)
			}
		}
	}
	headings[len(rows)] = "Other commands:"
	for _, c := range others {
		add(c)
	}
	return rows, headings
}
