package mask

import (
	"slices"
	"strings"
)

// maskNamed masks the values of names that denote a credential: name=value, name: value, "name": "value" and --name value.
// An unquoted value can have spaces if its name begins a line, or in free text, where nothing shows that a command follows it.
func maskNamed(text string, freeText bool) string {
	var out strings.Builder
	copied := 0
	for i := 0; i < len(text); {
		start := i
		for i < len(text) && isNameByte(text[i]) {
			i++
		}
		if i == start {
			i++
			continue
		}
		if i == len(text) || !mayPrecedeValue(text[i]) {
			continue
		}
		if from, to := credentialRange(text, start, i, freeText); to > from {
			out.WriteString(text[copied:from])
			out.WriteString(Masked)
			copied = to
			i = to
		}
	}
	if copied == 0 {
		return text
	}
	return out.String() + text[copied:]
}

// mayPrecedeValue reports whether the byte after a name can begin a closing quotation mark or a separator.
func mayPrecedeValue(c byte) bool {
	return c == ' ' || c == '=' || c == ':' || c == '"' || c == '\'' || c == '\\'
}

// credentialRange returns the range of the credential that follows the name text[start:end]. The range is empty if there is none.
func credentialRange(text string, start, end int, freeText bool) (from, to int) {
	name := text[start:end]
	rest := text[end:]
	if stated := statedValueOffset(name, rest); stated > 0 {
		opening := quoteAt(rest[stated:])
		from = end + stated + len(opening)
		return from, from + valueLength(text[from:], opening)
	}
	inSentence := strings.HasPrefix(rest, " ") && !strings.HasPrefix(rest, " =") && !strings.HasPrefix(name, "--")
	if inSentence || !isSecretName(name) {
		return 0, 0
	}
	pair := parseNamedValue(text[:start], name, rest)
	from = len(text) - len(pair.fromValue) + len(pair.valueQuote)
	to = from + valueLength(text[from:], pair.valueQuote)
	if pair.mayHaveSpaces(freeText) {
		to = from + lineValueLength(text[from:], to-from)
	}
	if !pair.isCredential(text[from:to]) {
		return 0, 0
	}
	return from, to
}

// namedValue is the syntax around a name that denotes a credential.
type namedValue struct {
	before, name string // before is all text up to the name
	nameQuote    string // the quotation mark that closes the name, or ""
	separator    string // "" if none follows the name
	spaced       bool   // blanks follow the separator
	valueQuote   string // the quotation mark that opens the value, or ""
	fromValue    string // all text from the value on, including valueQuote
}

// parseNamedValue finds the separator and the start of the value in rest, which is the text after the name.
func parseNamedValue(before, name, rest string) namedValue {
	pair := namedValue{before: before, name: name, nameQuote: quoteAt(rest)}
	rest = rest[len(pair.nameQuote):]
	for _, s := range []string{" => ", "=>", " = ", "=", ":", " "} {
		if strings.HasPrefix(rest, s) {
			pair.separator = s
			break
		}
	}
	pair.fromValue = rest[len(pair.separator):]
	if pair.separator != "=" {
		pair.fromValue = strings.TrimLeft(pair.fromValue, " \t")
	}
	pair.spaced = len(pair.fromValue)+len(pair.separator) < len(rest)
	pair.valueQuote = quoteAt(pair.fromValue)
	return pair
}

// mayHaveSpaces reports whether an unquoted value can consist of several words. It can in a setting that begins a line, and in an
// assignment in free text.
func (n namedValue) mayHaveSpaces(freeText bool) bool {
	unquoted := n.valueQuote == "" && n.nameQuote == ""
	isAssignment := n.separator == "=" && n.name[0] != '-' && !canBeProse(n.name)
	isSetting := n.separator != " " && beginsLine(n.before)
	return unquoted && (isSetting || (freeText && isAssignment))
}

// isCredential reports whether the syntax shows that value is assigned to the name, and is not just the next word of a message.
func (n namedValue) isCredential(value string) bool {
	switch {
	case n.separator == "":
		return false
	case n.separator == " ": // only as in --password VALUE
		return n.nameQuote == "" && strings.HasPrefix(n.name, "--") && !strings.HasPrefix(n.fromValue, "--")
	case n.nameQuote != "": // as in "token": "VALUE", but not an object name before an error: volume "api-token": timed out
		return n.valueQuote != ""
	case n.separator == ":":
		return n.isCredentialAfterColon(value)
	}
	return true
}

// isCredentialAfterColon reports whether the value in NAME:VALUE or NAME: VALUE is a credential. Images and error messages have the same
// form.
func (n namedValue) isCredentialAfterColon(value string) bool {
	if strings.HasSuffix(n.before, "/") { // a path, an image or NAMESPACE/NAME
		return false
	}
	if !n.spaced && n.valueQuote == "" { // a map or a struct as Go prints it, but not an image and its tag
		inGoValue := strings.Contains(n.before, "{") || strings.Contains(n.before, "map[")
		maybeImage := canBeProse(n.name) && (strings.Contains(n.name, "-") || !looksGenerated(value))
		return !strings.HasSuffix(n.before, `"`) && (inGoValue || !maybeImage)
	}
	maybeSentence := n.valueQuote == "" && canBeProse(n.name) && !beginsEntry(n.before)
	return !maybeSentence || looksGenerated(value)
}

// statedValueOffset returns the offset of VALUE in rest for a phrase such as "password is VALUE". It returns 0 for "password is wrong" and
// any other text.
func statedValueOffset(name, rest string) int {
	for _, verb := range []string{" is: ", " is ", " was "} {
		value, stated := strings.CutPrefix(rest, verb)
		if !stated || !isSecretName(name) {
			continue
		}
		if quoteAt(value) != "" {
			return len(verb)
		}
		word := strings.TrimRight(value[:valueLength(value, "")], ".,;:!)")
		if !isOrdinaryWord(word, canBeProse(name)) {
			return len(verb)
		}
	}
	return 0
}

// predicates are what messages say about a password. Any other word may be the password, unless it has one of the [stems].
var predicates = strings.Fields(`a an the not no too wrong incorrect invalid valid correct empty blank null nil none unset set weak
	short long mandatory optional unknown unavailable in on at for being now still already also only either about stale bad ok`)

// stems begin the participles and nouns of a message about a password. An ending alone shows nothing, as in "spring" and "trinity".
var stems = strings.Fields(`accept allow argu assign authenticat block chang check complex compromis configur confirm contain creat decod decrypt defin
	delet deni deprecat detect disabl enabl encod encrypt enter environ exceed expect expir fail fetch generat hash ignor includ initializ load lock
	malform manag mask match migrat mismatch miss need obtain pars pass prompt protect provid read receiv redact refus reject remov requir require
	retriev revok rotat sav specifi stor suppli support truncat unchang undefin unspecifi updat us valid validat verif verifi`)

func hasKnownStem(word string) bool {
	return slices.ContainsFunc([]string{"ed", "ing", "ion", "ation", "ication", "ment", "ity"}, func(ending string) bool {
		stem, hasEnding := strings.CutSuffix(word, ending)
		return hasEnding && slices.Contains(stems, stem)
	})
}

// isOrdinaryWord reports whether the word after a phrase such as "password is" is ordinary English, and not the credential itself.
// afterProse is true if the name may itself be an ordinary word, such as "token". Then only a word that looks generated is a credential.
func isOrdinaryWord(word string, afterProse bool) bool {
	if afterProse {
		return !looksGenerated(word)
	}
	word = strings.ToLower(word)
	return word == "" || slices.Contains(predicates, word) || hasKnownStem(word)
}

// beginsLine reports whether the text that follows before starts a line, ignoring indentation and a leading "export".
func beginsLine(before string) bool {
	before = strings.TrimRight(strings.TrimSuffix(before, "export "), " \t+")
	return before == "" || strings.HasSuffix(before, "\n")
}

// lineValueLength extends an unquoted value of the given length over further words, up to the next setting or the end of the line.
func lineValueLength(text string, length int) int {
	for length > 0 && length < len(text) && text[length] == ' ' {
		rest := strings.TrimLeft(text[length:], " ")
		word := rest[:valueLength(rest, "")]
		if word == "" || word[0] == '-' || strings.ContainsAny(word, "=:") {
			break
		}
		length = len(text) - len(rest) + len(word)
	}
	return length
}

// quoteAt returns the quotation mark that text starts with, including the backslashes that escape it, or "".
func quoteAt(text string) string {
	n := len(text) - len(strings.TrimLeft(text, `\`))
	if n < len(text) && (text[n] == '"' || text[n] == '\'') {
		return text[:n+1]
	}
	return ""
}

// valueLength returns the length of the value that text starts with. A quoted value ends at its closing quote or the end of the line, and
// an unquoted one at the end of the word.
func valueLength(text, quote string) int {
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\n', c == '\r':
			return i
		case quote == "":
			if strings.IndexByte(" \t\"'\\", c) >= 0 || (strings.IndexByte(",;&", c) >= 0 && isSeparatorBefore(text[i+1:])) {
				return i
			}
		case strings.HasPrefix(text[i:], quote):
			return i
		case c == '\\' && len(quote) == 1: // skip an escaped character, unless the quotes are escaped themselves
			i++
		}
	}
	return len(text)
}

// isSeparatorBefore reports whether the comma, semicolon or ampersand before text separates two settings, instead of being part of a
// password. That is so if another key follows, or no word at all.
func isSeparatorBefore(text string) bool {
	i := 0
	for i < len(text) && isNameByte(text[i]) {
		i++
	}
	rest := text[i:]
	if next := strings.TrimPrefix(rest, " "); i > 0 && next != rest { // "User Id=" in a connection string
		rest = strings.TrimLeftFunc(next, func(r rune) bool { return r < 0x80 && isNameByte(byte(r)) })
		return strings.HasPrefix(rest, "=") && isUpper(text[0])
	}
	return i == 0 || strings.HasPrefix(rest, "=") || strings.HasPrefix(rest, ":")
}

var (
	passwordEndings = []string{"password", "passwd", "passphrase", "passcode", "pwd", "dbpass", "secret_value", "secret_id"}
	// proseEndings are ordinary words of error messages too: "failed to fetch token: unexpected status".
	proseEndings = []string{"secret", "token", "credential", "credentials", "signature"}
	keyKinds     = []string{"api", "access", "account", "private", "secret", "license", "encryption", "signing", "master"}
)

// isSecretName reports whether the name of a variable, key or flag denotes a credential.
func isSecretName(name string) bool {
	switch {
	case hasSuffixFold(name, "pull-secret"), hasSuffixFold(name, "pullsecret"): // the name of a Secret
		return false
	case hasAnySuffixFold(name, passwordEndings), hasAnySuffixFold(name, proseEndings), endsInWord(name, "pass"), endsInWord(name, "pw"), hasSuffixFold(name, "key_base"):
		return true
	case isVariableOfSecrets(name):
		return true
	case hasSuffixFold(name, "key"):
		return strings.HasSuffix(name, "_KEY") || hasAnySuffixFold(strings.TrimRight(name[:len(name)-len("key")], "_.-"), keyKinds)
	}
	endsInPass := strings.HasSuffix(name, "PASS") && !strings.HasSuffix(name, "BYPASS")
	return endsInPass || strings.HasSuffix(name, "_AUTH") || isQualifiedPassword(name)
}

// isVariableOfSecrets reports whether name is AUTH or a plural such as API_TOKENS, but not a count such as MAX_TOKENS.
func isVariableOfSecrets(name string) bool {
	if hasSuffixFold(name, "passwords") || name == "AUTH" {
		return true
	}
	plural := slices.ContainsFunc([]string{"TOKENS", "SECRETS", "_KEYS"}, func(ending string) bool { return strings.HasSuffix(name, ending) })
	return plural && !strings.Contains(name, "MAX_") && !strings.Contains(name, "NUM_")
}

// isQualifiedPassword is true for DB_PASSWORD_PROD and PASSWORD_2, but not for a variable that says where a password is.
func isQualifiedPassword(name string) bool {
	return strings.Contains(name, "PASSWORD_") && !hasAnySuffixFold(name, []string{"file", "path", "dir", "name"})
}

// canBeProse reports whether a credential's name, such as "token", could also be an ordinary word, an object's name or an error code.
// api_key and clientSecret cannot.
func canBeProse(name string) bool {
	if !hasAnySuffixFold(name, proseEndings) && !endsInWord(name, "pass") {
		return false
	}
	lowerCamel := isLower(name[0]) && name != strings.ToLower(name)
	variable := strings.Contains(name, "_") || (name == strings.ToUpper(name) && name != "PASS")
	return !lowerCamel && !variable
}

// beginsEntry reports whether the text that follows before is in the position of a mapping's key.
func beginsEntry(before string) bool {
	before = strings.TrimRight(before, " \t-")
	return before == "" || strings.IndexByte("\n{,", before[len(before)-1]) >= 0
}

// looksGenerated reports whether value looks like a credential, and not like a word of a sentence, a status code or a path.
func looksGenerated(value string) bool {
	letter := func(r rune) bool { return r < 0x80 && (isLower(byte(r)) || isUpper(byte(r))) }
	alphanumeric := strings.ContainsAny(value, "0123456789") && strings.ContainsFunc(value, letter)
	pathOrKey := strings.HasPrefix(value, "/") || strings.HasSuffix(value, ":")
	return len(value) >= 6 && alphanumeric && !pathOrKey
}

func hasSuffixFold(name, ending string) bool {
	n := len(name) - len(ending)
	const lowerCaseBit = 0x20 // comparing the last byte first avoids most calls of EqualFold
	return n >= 0 && name[len(name)-1]|lowerCaseBit == ending[len(ending)-1] && strings.EqualFold(name[n:], ending)
}

func hasAnySuffixFold(name string, endings []string) bool {
	return slices.ContainsFunc(endings, func(ending string) bool { return hasSuffixFold(name, ending) })
}

// endsInWord reports whether word is the last whole word of name, ignoring case. For "pass", that matches pass, db_pass and dbPass, but not
// bypass.
func endsInWord(name, word string) bool {
	n := len(name) - len(word)
	if !hasSuffixFold(name, word) {
		return false
	}
	camelCase := n > 0 && isLower(name[n-1]) && isUpper(name[n])
	return n == 0 || camelCase || isNamePunctuation(name[n-1])
}

func isNameByte(c byte) bool { return isAlphanumeric(c) || isNamePunctuation(c) }

func isNamePunctuation(c byte) bool { return c == '_' || c == '.' || c == '-' }

func isAlphanumeric(c byte) bool { return isLower(c) || isUpper(c) || isDigit(c) }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isLower(c byte) bool { return 'a' <= c && c <= 'z' }
func isUpper(c byte) bool { return 'A' <= c && c <= 'Z' }
