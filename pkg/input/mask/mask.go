// Package mask replaces the credentials that it recognizes in free text. It matches patterns and randomness, not meaning.
// Masking is idempotent.
package mask

import (
	"regexp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Masked replaces a credential.
const Masked = "xxxxx"

// tokenPrefixes begin the tokens of GitHub, GitLab, Slack, Stripe, Google, OpenAI, Anthropic, Vault, Hugging Face and npm.
var tokenPrefixes = []string{"ghp_", "gho_", "ghs_", "github_pat_", "glpat-", "xoxb-", "xoxp-", "sk_live_", "rk_live_", "sk_test_", "AIza", "sk-", "hvs.", "hf_", "npm_"}

const slackHook = "hooks.slack.com/"

// argument is a word of a command line, with its quotes.
const argument = `(?:'[^'\n]*'|\\*"[^"\n]*"|[^\s'"]+)`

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
	// URLs and data source names. Digits before a slash are a port if a longer path follows them, which a database has not.
	{[]string{"@"}, lazyregexp.New(`(://)[^\s/:@"]*:(?:[^\s"/]*|[0-9]*[^\s"0-9/][^\s"]*|[0-9]*/[^\s"/]+)@`), "${1}" + Masked + "@"},
	{[]string{"@"}, lazyregexp.New(`(\b(?:postgres|mysql|mariadb|redis|amqp|mongodb)[\w+]*://)[^\s/:@"]*:[^\s"]*@`), "${1}" + Masked + "@"},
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
	{[]string{"-cli ", "sshpass ", " login ", "mongo", "sqlcmd "}, lazyregexp.New(`(\b(?:(?:redis|valkey|keydb)-cli (?:[^\n]*? )??-a|(?:sshpass|(?:docker|podman|oc|az|registry) login|mongo\w*) (?:[^\n]*? )??-p|sqlcmd (?:[^\n]*? )?-P) +)` + argument), "${1}" + Masked},
	{[]string{"PASSWORD ", "assword ", " BY ", " by '"}, lazyregexp.New(`((?i:\bpassword|\bidentified (?:with \w+ )?by) +[EN]?\\*')(?:[^'\n]|'')+?(\\*'(?:[^']|$))`), "${1}" + Masked + "${2}"},
	{[]string{"requirepass ", "masterauth "}, lazyregexp.New(`(\b(?:requirepass|masterauth) \\?['"]?)[^\s'"\\]+`), "${1}" + Masked},
	{[]string{"assword>"}, lazyregexp.New(`(<\w*[Pp]assword>)[^<\n]+(</)`), "${1}" + Masked + "${2}"},
	// Credentials that are known by their form. A capital letter or a very long word distinguishes them from the names of objects.
	{tokenPrefixes, lazyregexp.New(`\b(?:` + strings.ReplaceAll(strings.Join(tokenPrefixes, "|"), ".", `\.`) + `)(?:[\w-]*[A-Z][\w-]{8,}|(?:proj-)?[a-z0-9]{20}[\w-]*)`), Masked},
	{[]string{slackHook}, lazyregexp.New(`\b(hooks\.slack\.com/services/)[\w/]+`), "${1}" + Masked},
	{[]string{"eyJ"}, lazyregexp.New(`\beyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*`), Masked},
	{[]string{"AKIA", "ASIA"}, lazyregexp.New(`\bA[KS]IA[A-Z0-9]{16}\b`), Masked},
	{[]string{"PRIVATE KEY-"}, lazyregexp.New(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)`), Masked},
}

// mirrorQuery is how containerd names the upstream registry to a mirror, which a rule reads.
var mirrorQuery = lazyregexp.New(`^/[^?]*/(?:manifests|blobs)/[^?]*\?ns=[a-z0-9.-]+(?::[0-9]+)?$`)

// Text masks the credentials in any string, including names and arguments. Use [Message] for a program's free-text output.
func Text(text string) string {
	candidates := candidatePatterns(text)
	for i := range patterns {
		m := &patterns[i]
		if candidates.has(i) && slices.ContainsFunc(m.hints, func(hint string) bool { return strings.Contains(text, hint) }) {
			text = replace(text, m.pattern(), m.with)
			candidates = candidatePatterns(text)
		}
	}
	return maskNamed(text, false)
}

// replace is like pattern.ReplaceAllString, but leaves image digests and containerd's mirror queries unchanged.
func replace(text string, pattern *regexp.Regexp, with string) string {
	var out []byte
	copied := 0
	for _, at := range pattern.FindAllStringSubmatchIndex(text, -1) {
		isDigest := strings.HasPrefix(text[at[1]-1:], digestMark)
		if !isDigest && !mirrorQuery().MatchString(text[at[0]:at[1]]) {
			out = pattern.ExpandString(append(out, text[copied:at[0]]...), with, text, at)
			copied = at[1]
		}
	}
	return string(out) + text[copied:]
}

// digestMark follows the name of an image, which can look like a user and a password: host:5000/name@sha256:0a1b.
const digestMark = "@sha256:"

// IsCertainlySafe reports whether [Text] would certainly not change the text, as for names, UIDs and times. It is much faster than Text.
func IsCertainlySafe(text []byte) bool {
	nameStart := 0 // the start of the current sequence of name characters
	for i, c := range text {
		switch {
		case isPlainNameByte[c]:
			continue
		case isNameByte(c):
			if beginsWord(text, i) && hasCredentialPrefix(text[i:]) {
				return false
			}
			continue
		case c == ':' && mayBeSecretName(text[nameStart:i]): // as in password:VALUE
			return false
		case c == '@' && !hasPrefix(text[i:], digestMark): // as in USER:PASSWORD@HOST
			return false
		case strings.IndexByte(":@/+,", c) < 0: // any other character, such as a space or "=", needs the full check
			return false
		}
		nameStart = i + 1
	}
	return true
}

// credentialPrefixes begin the credentials that need no other text around them. isPlainNameByte marks the bytes of names that begin none.
var (
	credentialPrefixes = slices.Concat(tokenPrefixes, []string{slackHook, "eyJ", "AKIA", "ASIA"})
	isPlainNameByte    = func() (plain [256]bool) {
		for c := range plain {
			plain[c] = isNameByte(byte(c))
		}
		for _, form := range credentialPrefixes {
			plain[form[0]] = false
		}
		return plain
	}()
)

func hasCredentialPrefix(text []byte) bool {
	return slices.ContainsFunc(credentialPrefixes, func(form string) bool { return text[0] == form[0] && hasPrefix(text, form) })
}

// beginsWord reports whether the letter at index i starts a word, like \b in a regular expression.
func beginsWord(text []byte, i int) bool {
	return i == 0 || (!isAlphanumeric(text[i-1]) && text[i-1] != '_')
}

// mayBeSecretName reports whether name denotes a credential. It first rules out names that end in a digit, such as the hours of a time, to
// avoid the slow check.
func mayBeSecretName(name []byte) bool {
	if len(name) == 0 || (isDigit(name[len(name)-1]) && !slices.Contains(name, '_')) {
		return false
	}
	return isSecretName(string(name))
}

func hasPrefix(text []byte, prefix string) bool {
	return len(text) >= len(prefix) && string(text[:len(prefix)]) == prefix
}
