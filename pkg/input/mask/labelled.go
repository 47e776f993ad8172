package mask

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// label is how sure a word makes it that a credential follows in a sentence.
type label int

const (
	noLabel label = iota
	// objectLabel is a word such as "secret" or "key", which the name of an object often follows.
	objectLabel
	// proseLabel is a word such as "token", which a parser's error also has.
	proseLabel
	// nameLabel is a name such as "API key" or DB_PASSWORD, which a sentence about that setting also follows.
	nameLabel
	// passwordLabel is the word "password" or Redis' AUTH. What follows may be made of letters only.
	passwordLabel
)

var (
	// toValue is what can stand between a label and its value: punctuation, and words that announce a value.
	toValue = lazyregexp.New(`^(\\*["'\x60])?(?:[ \t]*[:=,]?\s+((?i:value|provided|given|supplied|used|received|got|of|with args beginning with))\b)*` +
		`(?:[ \t]*([:=])[ \t]*|[ \t]+)(\\*["'\x60]|[(\[])?`)
	uuid = lazyregexp.New(`^(?i:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})$`)
)

// qualifiers make the next word "token" or "secret" the name of a credential.
var qualifiers = strings.Fields("api access auth bearer refresh session client shared signing webhook")

// maskLabelled masks the value after a word for a credential in a sentence, as in "invalid API key VALUE". [maskNamed] masks assignments.
func maskLabelled(text string) string {
	var out strings.Builder
	copied := 0
	previous := ""
	for i := 0; i < len(text); i++ {
		start := i
		for i < len(text) && isNameByte(text[i]) {
			i++
		}
		word := text[start:i]
		if word == "" {
			continue
		}
		kind := labelOf(previous, word)
		previous = word
		if kind == noLabel || strings.HasSuffix(text[:start], "/") { // a path, an image or NAMESPACE/NAME
			continue
		}
		for from, to := labelledRange(text, i, kind); to > from; from, to = labelledRange(text, i, proseLabel) {
			out.WriteString(text[copied:from] + Masked)
			copied = to
			i = to
			if word != "AUTH" { // only that may have a user before the password
				break
			}
		}
	}
	if copied == 0 {
		return text
	}
	return out.String() + text[copied:]
}

func labelOf(previous, word string) label {
	is := func(words ...string) bool {
		return slices.ContainsFunc(words, func(other string) bool { return strings.EqualFold(word, other) })
	}
	follows := func(words []string) bool { return slices.Contains(words, strings.ToLower(previous)) }
	if !hasSuffixFold(word, "key") && !isSecretName(word) {
		return noLabel
	}
	switch {
	case word == "AUTH", is("password", "passwd", "passphrase", "passcode"):
		return passwordLabel
	case is("key") && follows(keyKinds), is("token", "secret") && follows(qualifiers):
		return nameLabel
	case is("key", "secret"):
		return objectLabel
	case is("token", "credential", "credentials"):
		return proseLabel
	case isSecretName(word) && !canBeProse(word):
		return nameLabel
	}
	return noLabel
}

// labelledRange returns the range of the credential after a label that ends at the index end. The range is empty if there is none.
func labelledRange(text string, end int, kind label) (from, to int) {
	const maxGap = 100
	gap := toValue().FindStringSubmatch(text[end:min(len(text), end+maxGap)])
	if gap == nil {
		return 0, 0
	}
	from = end + len(gap[0])
	opening := gap[4]
	closing := strings.NewReplacer("(", ")", "[", "]").Replace(opening)
	value := text[from : from+valueLength(text[from:], closing)]
	if opening == "" {
		if isPrefix := len(value) == 1 && quoteAt(text[from+1:]) != ""; isPrefix { // as in SQL's E'VALUE'
			return 0, 0
		}
		value = strings.TrimRight(value, ".,;:)]")
	}
	found := labelledValue{
		text: value, isQuoted: opening != "" && opening == closing, isAnnounced: gap[2] != "" && gap[3] != "", followsDirectly: gap[0] == " ",
	}
	if isRemark := opening != closing && strings.Contains(value, " "); isRemark || !found.isCredential(kind) {
		return 0, 0
	}
	return from, from + len(value)
}

// labelledValue is the word or the quoted text after a label.
type labelledValue struct {
	text string
	// isAnnounced is true after words such as "provided:", and followsDirectly if only a space precedes the text.
	isQuoted, isAnnounced, followsDirectly bool
}

func (v labelledValue) isCredential(kind label) bool {
	const minDigits = 6
	isPlaceholder := strings.HasPrefix(v.text, "<")
	isAssignment := !v.isQuoted && strings.Contains(strings.TrimRight(v.text, "="), "=")
	if v.text == "" || isPlaceholder || isAssignment || strings.HasPrefix(v.text, "/") || strings.HasPrefix(v.text, "-") {
		return false
	}
	isNumber := len(v.text) >= minDigits && strings.Trim(v.text, "0123456789") == ""
	isGenerated := (looksGenerated(v.text) && !strings.Contains(v.text, "://")) || isNumber
	switch kind {
	case objectLabel:
		return uuid().MatchString(v.text)
	case proseLabel:
		return isGenerated
	case nameLabel:
		return isGenerated || v.isQuoted || v.isAnnounced
	}
	return isGenerated || v.isQuoted || v.isAnnounced || (v.followsDirectly && !continuesSentence(v.text))
}

// afterPassword are the words, besides predicates and stems, with which a sentence about a password goes on.
var afterPassword = strings.Fields(`is was are were be has have had must should can cannot can't could may will does doesn't did and or but if as to of
	from with by via when because contains needs requires fails failure error errors mismatch match matches check file hash policy length format
	reset change field key value secret prompt login auth command given provided supplied used received got again here sent`)

// continuesSentence reports whether the word after "password" is ordinary English. Any other word may be the password.
func continuesSentence(word string) bool {
	return isOrdinaryWord(word, false) || slices.Contains(afterPassword, strings.ToLower(word))
}
