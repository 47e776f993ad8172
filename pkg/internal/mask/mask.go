// Package mask replaces the credentials that it recognizes in free text. It matches patterns, not meaning. Masking is idempotent.
package mask

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Masked replaces a credential.
const Masked = "xxxxx"

// tokenPrefixes begin the tokens of GitHub, GitLab, Slack, Stripe and Google.
var tokenPrefixes = []string{"ghp_", "gho_", "ghs_", "github_pat_", "glpat-", "xoxb-", "xoxp-", "sk_live_", "AIza"}

const slackHook = "https://hooks.slack.com/"

// patterns are the forms in which credentials and commands appear in messages. A pattern is tried only if the text has one of its
// hints: there may be millions of messages, and few match.
var patterns = []struct {
	hints   []string
	pattern lazyregexp.Regexp
	with    string
}{
	// A container spec as the kubelet prints it.
	{[]string{"EnvVar{"}, lazyregexp.New(`(?s)(EnvVar\{Name:[^,]*,Value:).*?(,ValueFrom:|$)`), "${1}" + Masked + "${2}"},
	{[]string{"Command:["}, lazyregexp.New(`(?s)\b(Command:\[).*?(\],WorkingDir:|\],\}|$)`), "${1}" + Masked + "${2}"},
	{[]string{"HTTPHeader{"}, lazyregexp.New(`(?s)(HTTPHeader\{Name:[^,]*,Value:).*?(,\}|$)`), "${1}" + Masked + "${2}"},
	// The commands of probes and hooks, and the options of mounts, as events quote them.
	{[]string{`" timed out`}, lazyregexp.New(`(?s)(command (?:timed out: )?\\?").*?(\\?" timed out)`), "${1}" + Masked + "${2}"},
	{[]string{"' exited with"}, lazyregexp.New(`(?s)(command ').*?(' exited with)`), "${1}" + Masked + "${2}"},
	{[]string{"hook ("}, lazyregexp.New(`(?s)(lifecycle hook \().*?(\) for Container)`), "${1}" + Masked + "${2}"},
	{[]string{"Mounting arguments"}, lazyregexp.New(`(Mounting arguments:.* -o )\S+`), "${1}" + Masked},
	// URLs and data source names. An image digest has an @ too, but no colon before it.
	{[]string{"@"}, lazyregexp.New(`(://)[^\s/:@"]*:(?:[^\s"/]*|[^\s"0-9][^\s"]*)@`), "${1}" + Masked + "@"},
	{[]string{"p://", "ps://", "ssh://", "git://", "P://", "PS://"}, lazyregexp.New(`((?i:https?|ssh|git)://)[^\s/:@"]+@`), "${1}" + Masked + "@"},
	{[]string{"?"}, lazyregexp.New(`(/[^\s"'?]*\?)[^\s"'\\]*[^\s"'\\:,.)]`), "${1}" + Masked},
	{[]string{"@tcp("}, lazyregexp.New(`[^\s:"'=]+:[^\s"']+@tcp\(`), Masked + "@tcp("},
	{[]string{"earer ", "EARER ", "asic ", "ASIC "}, lazyregexp.New(`(?i)(authorization\\?"?: ?\[?\\?"?(?:bearer|basic) )[\w.~+/=-]+|(\bbearer )[\w.~+/=-]{16,}`), "${1}${2}" + Masked},
	{[]string{"uthorization", "UTHORIZATION"}, lazyregexp.New(`(?i)(authorization\\?"?: ?\[?\\?"?(?:token|apikey|negotiate) )[\w.~+/=-]*[0-9][\w.~+/=-]*`), "${1}" + Masked},
	{[]string{"ookie: "}, lazyregexp.New(`([Cc]ookie: )[\w.-]+=[^\s"';]*(?:; [\w.-]+=[^\s"';]*)*`), "${1}" + Masked},
	{[]string{"jdbc:oracle:"}, lazyregexp.New(`(jdbc:oracle:\w+:)[^\s/@]+/[^\s@]+@`), "${1}" + Masked + "@"},
	// Command lines that a shell traces, and lines of configuration files that an error quotes.
	{[]string{"curl "}, lazyregexp.New(`(\bcurl (?:[^\n]*? )?(?:-u|--user) ['"]?)[^\s:'"]*:[^\s'"]+`), "${1}" + Masked},
	{[]string{"mysql", "mariadb"}, lazyregexp.New(`(\b(?:mysql|mariadb)[\w-]* (?:[^\n]*? )?-p['"]?)[^\s'"]+`), "${1}" + Masked},
	{[]string{"requirepass ", "masterauth "}, lazyregexp.New(`(\b(?:requirepass|masterauth) \\?['"]?)[^\s'"\\]+`), "${1}" + Masked},
	{[]string{"assword>"}, lazyregexp.New(`(<\w*[Pp]assword>)[^<\n]+(</)`), "${1}" + Masked + "${2}"},
	// Credentials that are known by their form. A capital letter distinguishes them from the names of objects.
	{tokenPrefixes, lazyregexp.New(`\b(?:` + strings.Join(tokenPrefixes, "|") + `)[\w-]*[A-Z][\w-]{8,}`), Masked},
	{[]string{slackHook}, lazyregexp.New(`(hooks\.slack\.com/services/)[\w/]+`), "${1}" + Masked},
	{[]string{"eyJ"}, lazyregexp.New(`\beyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*`), Masked},
	{[]string{"AKIA", "ASIA"}, lazyregexp.New(`\bA[KS]IA[A-Z0-9]{16}\b`), Masked},
	{[]string{"PRIVATE KEY-"}, lazyregexp.New(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)`), Masked},
}

// mirrorQuery is how containerd names the upstream registry to a mirror, which a rule reads.
var mirrorQuery = lazyregexp.New(`^/[^?]*/(?:manifests|blobs)/[^?]*\?ns=[a-z0-9.-]+(?::[0-9]+)?$`)

// Text masks a message.
func Text(text string) string {
	for _, m := range patterns {
		if slices.ContainsFunc(m.hints, func(hint string) bool { return strings.Contains(text, hint) }) {
			text = m.pattern().ReplaceAllStringFunc(text, func(match string) string {
				if mirrorQuery().MatchString(match) {
					return match
				}
				return m.pattern().ReplaceAllString(match, m.with)
			})
		}
	}
	return maskNamed(text)
}

// Needless reports whether Text would certainly leave a text alone, as it does names, UIDs and times. It is much faster than Text.
func Needless(text []byte) bool {
	const shortestToken = 20
	if len(text) >= shortestToken && (hasAt(text, 0, slackHook) || slices.ContainsFunc(tokenPrefixes, func(p string) bool { return text[0] == p[0] && hasAt(text, 0, p) })) {
		return false
	}
	for i, c := range text {
		switch c {
		case ' ', '=', '?', '{', '[', '"', '\'', '\t', '<':
			return false
		case '@':
			if !hasAt(text, i, "@sha256:") {
				return false
			}
		case 'J', 'I':
			if hasAt(text, i-2, "eyJ") || hasAt(text, i-2, "AKIA") || hasAt(text, i-2, "ASIA") {
				return false
			}
		}
	}
	return true
}

func hasAt(text []byte, i int, part string) bool {
	return i >= 0 && i+len(part) <= len(text) && string(text[i:i+len(part)]) == part
}
