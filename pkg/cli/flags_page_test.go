package cli

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"
)

const (
	flagsPage  = "../../docs/reference/flags.md"
	flagsBegin = "<!-- flags: made from the commands by `make update-golden` -->\n"
)

func TestFlagsPage(t *testing.T) {
	data, err := os.ReadFile(flagsPage)
	before, _, ok := strings.Cut(string(data), flagsBegin)
	if !ok {
		t.Fatalf("no %q: %v", flagsBegin, err)
	}
	streams, _, _, _ := genericiooptions.NewTestIOStreams()
	keepCurrent(t, flagsPage, before+flagsBegin+flagSections(NewCmdNoderes(streams)))
}

// A flagUse is a flag as one command has it.
type flagUse struct {
	*pflag.Flag
	cmd *cobra.Command
}

// flagSections lists each flag once: kubectl's by name, and ours under the commands that have it. Flags that share their commands with no
// other are in one table.
func flagSections(root *cobra.Command) string {
	kubectl := pflag.NewFlagSet("", pflag.ContinueOnError)
	genericclioptions.NewConfigFlags(false).AddFlags(kubectl)
	uses := map[string][]flagUse{}
	collectFlags(root, uses)
	var connection, ours []string
	flagsOf := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(uses)) {
		if kubectl.Lookup(name) != nil {
			connection = append(connection, flagName(uses[name][0].Flag))
			continue
		}
		ours = append(ours, name)
		if len(meaningsOf(uses[name])) == 1 {
			flagsOf[strings.Join(commandsOf(uses[name]), ", ")]++
		}
	}
	rows := map[string]string{}
	for _, name := range ours {
		commands := strings.Join(commandsOf(uses[name]), ", ")
		meanings := meaningsOf(uses[name])
		isOfOneCommand := !strings.Contains(commands, ",")
		hasSection := len(meanings) == 1 && (isOfOneCommand || flagsOf[commands] > 1)
		if hasSection {
			rows[commands] += fmt.Sprintf("| %s | %s |\n", flagName(uses[name][0].Flag), meanings[0].text)
		} else {
			rows[""] += fmt.Sprintf("| %s | %s |\n", flagName(uses[name][0].Flag), withCommands(meanings))
		}
	}
	text := ""
	for _, commands := range slices.Sorted(maps.Keys(rows)) {
		text += "\n## " + cmp.Or(commands, "Shared flags") + "\n\n| Flag | Description |\n|---|---|\n" + rows[commands]
	}
	return text + "\n## kubectl's flags\n\nThese work as in kubectl, except that nothing is cached: " + strings.Join(connection, ", ") + ".\n"
}

func collectFlags(cmd *cobra.Command, uses map[string][]flagUse) {
	if cmd.Name() == "completion" || cmd.Name() == "help" {
		return
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" && !f.Hidden {
			uses[f.Name] = append(uses[f.Name], flagUse{f, cmd})
		}
	})
	for _, sub := range cmd.Commands() {
		collectFlags(sub, uses)
	}
}

// commandsOf names the commands of some uses. A subcommand is left out if its parent is named.
func commandsOf(uses []flagUse) (names []string) {
	for _, u := range uses {
		if !slices.ContainsFunc(uses, func(other flagUse) bool { return other.cmd == u.cmd.Parent() }) {
			names = append(names, strings.TrimPrefix(u.cmd.CommandPath(), commandName+" "))
		}
	}
	return names
}

func flagName(f *pflag.Flag) string {
	if f.Shorthand != "" {
		return "`--" + f.Name + "` (`-" + f.Shorthand + "`)"
	}
	return "`--" + f.Name + "`"
}

// A flagMeaning is one description of a flag, with the uses that have it.
type flagMeaning struct {
	text string
	uses []flagUse
}

func meaningsOf(uses []flagUse) (meanings []flagMeaning) {
	for _, u := range uses {
		text := u.describe()
		i := slices.IndexFunc(meanings, func(meaning flagMeaning) bool { return meaning.text == text })
		if i < 0 {
			i = len(meanings)
			meanings = append(meanings, flagMeaning{text: text})
		}
		meanings[i].uses = append(meanings[i].uses, u)
	}
	return meanings
}

func withCommands(meanings []flagMeaning) string {
	var texts []string
	for _, meaning := range meanings {
		texts = append(texts, "**"+strings.Join(commandsOf(meaning.uses), ", ")+":** "+meaning.text)
	}
	return strings.Join(texts, "<br>")
}

func (u flagUse) describe() string {
	text := strings.TrimSuffix(u.Usage, ".")
	if complete, ok := u.cmd.GetFlagCompletionFunc(u.Name); ok && u.Name == "output" {
		// The page's introduction explains the formats once.
		if formats, _ := complete(u.cmd, nil, ""); slices.Contains(formats, "json") {
			for i := range formats {
				formats[i], _, _ = strings.Cut(formats[i], "\t")
			}
			return strings.Join(formats, ", ")
		}
	}
	if !slices.Contains([]string{"", "false", "[]", "0"}, u.DefValue) {
		text += ". Default: `" + u.DefValue + "`"
	}
	return text
}
