package change

import "strings"

// Quote returns a word that bash, zsh and PowerShell all read as the text.
//
// The shells escape differently, so the quotes are chosen to need no escape. Text that has both a single quote
// and a character that is special in double quotes cannot be written for all of them. It is written for POSIX
// shells, in a form that PowerShell reads as several literal words and never runs.
func Quote(text string) string {
	switch {
	case isShellSafe(text):
		return text
	case !strings.ContainsAny(text, singleQuotes):
		return "'" + text + "'"
	case !strings.ContainsAny(text, "\"$`\\!“”„"):
		return `"` + text + `"`
	}
	var b strings.Builder
	for _, r := range text {
		if strings.ContainsRune(singleQuotes, r) {
			b.WriteString(`'"` + string(r) + `"'`)
		} else {
			b.WriteRune(r)
		}
	}
	return "'" + b.String() + "'"
}

// singleQuotes all end a single-quoted string in PowerShell.
const singleQuotes = "'‘’‚‛"

// isShellSafe reports whether the text needs no quotes in bash, zsh and PowerShell.
func isShellSafe(text string) bool {
	if text == "" || strings.ContainsFunc(text, needsQuotes) {
		return false
	}
	expandedByZsh := text[0] == '='
	return !expandedByZsh && !specialInPowerShell(text)
}

func needsQuotes(r rune) bool {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:=,@%+"
	return !strings.ContainsRune(safe, r)
}

// specialInPowerShell reports whether PowerShell changes a word: it splats a leading @, takes an outer comma for an array, stops parsing
// at --%, and splits -x.y at the dot.
func specialInPowerShell(word string) bool {
	if strings.HasPrefix(word, "@") || word == "--%" {
		return true
	}
	if strings.HasPrefix(word, ",") || strings.HasSuffix(word, ",") {
		return true
	}
	shortFlag := strings.HasPrefix(word, "-") && !strings.HasPrefix(word, "--")
	return shortFlag && strings.ContainsAny(word, ".:")
}

// Line quotes and joins the arguments of one command.
func Line(argv ...string) string {
	words := make([]string, len(argv))
	for i, word := range argv {
		words[i] = Quote(word)
	}
	return strings.Join(words, " ")
}
