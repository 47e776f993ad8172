package change

import (
	"slices"
	"strings"
)

// Connection is how a run selected its cluster and its user. Printed commands repeat it, so that they reach the same cluster.
type Connection struct {
	// Flags are kubectl's connection flags that hold no secret, and the plugin's flags that limit what it does in the cluster.
	Flags []Flag
	// History are the flags that select a Prometheus. Only commands that query it repeat them.
	History []Flag
	// Secrets names the flags that were given but are never printed, such as "token".
	Secrets []string
}

// Flag is one of kubectl's connection flags, named without dashes.
type Flag struct{ Name, Value string }

// helmFlags are Helm's names for kubectl's flags. Helm has no equivalent of the others.
var helmFlags = map[string]string{
	"kubeconfig": "kubeconfig", "context": "kube-context", "server": "kube-apiserver", "as": "kube-as-user", "as-group": "kube-as-group",
	"token": "kube-token", "certificate-authority": "kube-ca-file", "tls-server-name": "kube-tls-server-name",
	"insecure-skip-tls-verify": "kube-insecure-skip-tls-verify",
}

// pluginFlags are the plugin's own flags that a rerun repeats, each with the commands that have it.
var pluginFlags = map[string][]string{
	"access": {"explain", "verify", "placement", "whatif", "scan", "top", "plan", "collect"},
	"check":  {"explain", "verify", "collect"},
}

// needsPluginFlag reports whether words are a command of this plugin that accepts the named flag and does not already set it.
func needsPluginFlag(words []string, name string) bool {
	return isPluginCommand(words) && slices.Contains(pluginFlags[name], words[2]) && !setsFlag(words, name)
}

func isPluginCommand(words []string) bool {
	return len(words) > 2 && words[0] == "kubectl" && words[1] == "noderes"
}

// setsFlag reports whether words have one of the named flags.
func setsFlag(words []string, names ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool {
		flag, _, _ := strings.Cut(strings.TrimPrefix(word, "'"), "=")
		name, isFlag := strings.CutPrefix(flag, "--")
		return isFlag && slices.Contains(names, name)
	})
}

// otherThanPods are the subjects of explain and verify whose history is read only with --since, if at all.
var otherThanPods = []string{"node", "nodeclaim", "nodepool", "nodegroup", "finding"}

// queriesPrometheus reports whether words are a command of this plugin that may read history from a server.
func queriesPrometheus(words []string) bool {
	if !isPluginCommand(words) || setsFlag(words, "from") {
		return false
	}
	if setsFlag(words, "since") {
		return true
	}
	switch words[2] {
	case "plan":
		return !setsFlag(words, "drain", "drain-each", "upgrade")
	case "explain", "verify":
		return len(words) > 3 && !slices.Contains(otherThanPods, strings.Split(words[3], "/")[0])
	}
	return false
}

// addPluginFlags adds the plugin's own flags at the end of a command.
func (c Connection) addPluginFlags(words []string) []string {
	var added []string
	for _, f := range c.Flags {
		if needsPluginFlag(words, f.Name) {
			added = append(added, Quote("--"+f.Name+"="+f.Value))
		}
	}
	for _, f := range c.History {
		if queriesPrometheus(words) && !setsFlag(words, f.Name) {
			added = append(added, Quote("--"+f.Name+"="+f.Value))
		}
	}
	at := slices.IndexFunc(words, func(word string) bool { return slices.Contains([]string{"|", ">", "&&"}, word) })
	if at < 0 {
		at = len(words)
	}
	return slices.Insert(words, at, added...)
}

// flagName returns the name that a program uses for a kubectl flag, or "" if it has no such flag.
func flagName(program, name string) string {
	if program == "helm" {
		return helmFlags[name]
	}
	return name
}

func usesKubeconfig(program string) bool {
	return program == "kubectl" || program == "helm" || program == "flux"
}

// Apply adds the flags to each command of a script from [Steps.String] that talks to the API server. Applying it twice changes nothing.
func (c Connection) Apply(script string) string {
	if len(c.Flags)+len(c.History) == 0 || script == "" {
		return script
	}
	var lines []string
	for _, words := range Words(script) {
		lines = append(lines, strings.Join(c.addPluginFlags(c.addConnectionFlags(words)), " "))
	}
	return strings.Join(lines, "\n")
}

// addConnectionFlags inserts the connection flags into the words of a kubectl, helm or flux command, unless it already has them.
func (c Connection) addConnectionFlags(words []string) []string {
	if len(words) < 2 {
		return words
	}
	program := strings.TrimPrefix(words[0], "(") // a guarded step starts with a parenthesis
	if !usesKubeconfig(program) {
		return words
	}
	flags := c.flagWordsFor(program)
	for i := range words {
		if slices.Equal(words[i:min(i+len(flags), len(words))], flags) {
			return words
		}
	}
	return slices.Insert(words, connectionFlagIndex(words), flags...)
}

// flagWordsFor returns the connection flags that a program has, under its own names for them, as quoted shell words.
func (c Connection) flagWordsFor(program string) []string {
	var flags []string
	for _, f := range c.Flags {
		switch name := flagName(program, f.Name); {
		case name == "", pluginFlags[f.Name] != nil:
			continue
		case f.Name == "insecure-skip-tls-verify", strings.HasPrefix(f.Value, "-"): // a separate word would not be read as the value
			flags = append(flags, Quote("--"+name+"="+f.Value))
		default:
			flags = append(flags, "--"+name, Quote(f.Value))
		}
	}
	return flags
}

// connectionFlagIndex returns where the connection flags belong in a command: directly after "kubectl", or else before the namespace flag
// or the end of the command's own arguments.
func connectionFlagIndex(words []string) int {
	if words[0] == "kubectl" && words[1] != "noderes" && words[1] != "argo" { // kubectl accepts no flag before a plugin's name
		return 1
	}
	if at := slices.IndexFunc(words, func(word string) bool { return slices.Contains([]string{"-n", "--", "|", ">"}, word) }); at >= 0 {
		return at
	}
	return len(words)
}

// Caveats returns a sentence for each flag that [Connection.Apply] cannot add to the script's commands: secrets, and flags that Helm lacks.
func (c Connection) Caveats(script string) (caveats []string) {
	for _, words := range Words(script) {
		if len(words) == 0 || !usesKubeconfig(words[0]) {
			continue
		}
		program := words[0]
		for _, secret := range c.Secrets {
			if name := flagName(program, secret); name == "" {
				caveats = appendUnique(caveats, helmLacks(secret))
			} else {
				caveats = appendUnique(caveats, "Add --"+name+" to each "+program+" command: this run used it, and secrets are not printed.")
			}
		}
		for _, f := range c.Flags {
			if flagName(program, f.Name) == "" && pluginFlags[f.Name] == nil {
				caveats = appendUnique(caveats, helmLacks(f.Name))
			}
		}
	}
	return caveats
}

func helmLacks(flag string) string {
	return "Helm has no --" + flag + ". Run it only with a context that has the same cluster and user."
}

// Words splits a script into the words of each line, as a shell does, and keeps their quotes. A line break inside quotes ends no line.
func Words(script string) [][]string {
	lines := [][]string{nil}
	start := 0
	quote := byte(0)
	endWord := func(end int) {
		if last := len(lines) - 1; end > start {
			lines[last] = append(lines[last], script[start:end])
		}
		start = end + 1
	}
	for i := range len(script) {
		switch b := script[i]; {
		case b == quote:
			quote = 0
		case quote != 0:
			continue
		case b == '\'', b == '"':
			quote = b
		case b == ' ':
			endWord(i)
		case b == '\n':
			endWord(i)
			lines = append(lines, nil)
		}
	}
	endWord(len(script))
	return lines
}
