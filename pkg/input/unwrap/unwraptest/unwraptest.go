// Package unwraptest wraps texts as people paste them, for the tests of every reader of input.
package unwraptest

import (
	"html"
	"strings"
)

// Wrapper changes a text that ends in a newline.
type Wrapper struct {
	Name string
	Wrap func(text string) string
}

func around(name, before, after string) Wrapper {
	return Wrapper{name, func(text string) string { return before + text + after }}
}

func eachLine(name, prefix string) Wrapper {
	return Wrapper{name, func(text string) string {
		return prefix + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n"+prefix) + "\n"
	}}
}

func replacing(name, old, replacement string) Wrapper {
	return Wrapper{name, func(text string) string { return strings.ReplaceAll(text, old, replacement) }}
}

// Layers are the wrappers from the innermost to the outermost. A paste has at most one of each layer.
var Layers = [][]Wrapper{
	{
		around("prompt", "$ kubectl get pod api -o yaml\n", ""),
		around("prompt with a host", "dev@laptop:~/shop$ kubectl describe pod api\n", "dev@laptop:~/shop$\n"),
		around("prompt of root", "[root@cp-1 ~]# cat input\n", "[root@cp-1 ~]# \n"),
		around("prompt of two lines", "~ on ☸ prod (shop)\n❯ cat input\n", "\n~ on ☸ prod (shop)\n❯ \n"),
		around("prompt with a directory", "infra on main\n❯ cat input\n", "\ninfra took 3s\n❯\n"),
		around("prompt in a frame", "╭─ ~/infra main\n╰─❯ cat input\n", "╭─ ~/infra main\n"),
		around("Git Bash", "dev@laptop MINGW64 ~/infra (main)\n$ cat input\n", "\ndev@laptop MINGW64 ~/infra (main)\n$\n"),
		around("log of kubectl", "E0104 10:00:01.123456    4242 memcache.go:287] couldn't get resource list for metrics.k8s.io/v1beta1\n", ""),
		around("warning of kubectl", "W0104 10:00:01.123456    4242 warnings.go:70] Use tokens from the TokenRequest API instead\n", ""),
		around("PowerShell", `PS C:\Users\dev> kubectl get pod api`+"\n", ""),
	},
	{
		around("fence", "```\n", "```\n"),
		around("fence with a language", "```yaml\n", "```\n"),
		around("tildes", "~~~\n", "~~~\n"),
		around("fence with a blank line", "```console\n", "\n```\n"),
		around("Jira", "{code:yaml}\n", "{code}\n"),
		{"Slack", func(text string) string { return "```" + strings.TrimSuffix(text, "\n") + "```\n" }},
		{"Slack with a question", func(text string) string { return "```" + strings.TrimSuffix(text, "\n") + "``` any idea?\n" }},
		{"pre", func(text string) string { return "<pre><code>" + html.EscapeString(text) + "</code></pre>\n" }},
	},
	{around("details", "<details>\n<summary>Output</summary>\n\n", "\n</details>\n")},
	{
		around("prose", "Hi all, this keeps happening since the upgrade:\n\n", "\nAny idea what is wrong? Thanks!\n"),
		around("issue form", "**What happened**:\nIt fails every night.\n\n", "\n**What you expected to happen**:\n\nNo failure.\n"),
	},
	{eachLine("quote", "> "), eachLine("nested quote", "> > ")},
	{replacing("no-break spaces", " ", "\u00a0"), replacing("some no-break spaces", "  ", " \u00a0")},
	{replacing("CRLF", "\n", "\r\n"), replacing("CR", "\n", "\r")},
}

// Each calls check with the text in each single wrapper, and then in n random combinations of wrappers. pick returns a random number below
// its argument, like rand.IntN.
func Each(text string, n int, pick func(int) int, check func(name, wrapped string)) {
	for _, layer := range Layers {
		for _, w := range layer {
			check(w.Name, w.Wrap(text))
		}
	}
	for range n {
		var names []string
		wrapped := text
		for _, layer := range Layers {
			if pick(2) == 0 {
				w := layer[pick(len(layer))]
				names = append(names, w.Name)
				wrapped = w.Wrap(wrapped)
			}
		}
		check(strings.Join(names, ", "), wrapped)
	}
}
