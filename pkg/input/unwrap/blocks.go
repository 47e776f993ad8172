package unwrap

import (
	"html"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Block is a run of lines without their wrappers. Each line ends in a newline.
type Block struct {
	Text []byte
	// Line is the number of its first line in the whole text.
	Line int
	// Prose looks like sentences. So do some messages of programs, which a reader of logs may want.
	Prose bool
	// Continues is true if no fence, tag or prompt separates the block from the one before.
	Continues bool
}

// Blocks splits a decoded text into blocks of data and prose, without code fences, quote marks and shell prompts.
func Blocks(text []byte) (blocks []Block) {
	for _, part := range Parts(text) {
		blocks = appendBlocks(blocks, part.Lines, part.Line)
	}
	return blocks
}

// Part is what stands between two wrappers, whether data or prose. Line is the number of its first line in the whole text.
type Part struct {
	Lines []string
	Line  int
}

// Parts is like [Blocks], for a reader that finds its data among prose by itself.
func Parts(text []byte) []Part {
	var s splitter
	for i, line := range strings.Split(Normalize(string(text)), "\n") {
		s.lineNumber = i + 1
		s.read(line)
	}
	s.flush()
	return s.parts
}

const noBreakSpace = "\u00a0"

var (
	color = lazyregexp.New("\x1b\\[[0-9;?]*[A-Za-z]")
	// plainText undoes what editors, browsers and terminals do to characters.
	plainText = []string{
		"\r\r\n", "\n", "\r\n", "\n", "\r", "\n", "\u2028", "\n", "\u0085", "\n",
		noBreakSpace, " ", "\u202f", " ", "\u2007", " ", "\u200b", "", "\ufeff", "",
	}
	// frame matches a line between two borders, of which a selection may lack one, and the top and bottom of the box.
	frame      = lazyregexp.New(`(?m)^(?: *│ ?)?([^│\n]*?) *│ *$|^ *│ ?|^ *[┌└]─.*`)
	curlyValue = lazyregexp.New(`(?m)(^[ -]*|[:,\[{] ?)[“”]([^“”"\n]*)[“”]( *$|[:,\]}])`)
)

// Normalize undoes what terminals, editors and browsers do to line ends, spaces and quotes, and removes colors and the frame of k9s.
func Normalize(text string) string {
	text = strings.NewReplacer(plainText...).Replace(text)
	if strings.Contains(text, "\x1b") {
		text = color().ReplaceAllString(text, "")
	}
	if strings.Contains(text, "│") {
		text = frame().ReplaceAllString(text, "$1")
	}
	// Only the quotes around a whole key or value are syntax. Two matches can share a separator, so it takes two passes.
	for pass := 0; pass < 2 && strings.Contains(text, "”"); pass++ {
		text = curlyValue().ReplaceAllString(text, `$1"$2"$3`)
	}
	return text
}

// splitter collects the lines between two wrappers.
type splitter struct {
	parts      []Part
	lineNumber int

	lines     []string
	firstLine int
	// fence is the mark that ends the open fence, and fenceIndent the indentation of the mark that began it.
	fence       string
	fenceIndent int
	// quotes is how many quote marks the collected lines have.
	quotes int
}

var (
	fenceMark = lazyregexp.New("`{3,}|^ *~{3,}|\\{noformat\\}|\\{code(?::[^}]*)?\\}|(?i:<pre[^>]*>(?:<code[^>]*>)?)")
	language  = lazyregexp.New(`^ ?[\w+-]*(?: +\w+=.*)?$`)
	htmlTags  = lazyregexp.New(`(?i)<summary>.*</summary>|<!--.*-->|</?(?:details|summary|p|br|div|blockquote|code)(?: [^>]*)?/?>`)
)

const endOfPre = "</pre>"

// read processes one line. It strips quote marks and HTML tags, and starts a new block at a code fence.
func (s *splitter) read(line string) {
	if s.fence != "" {
		s.readFenced(line)
		return
	}
	content, quotes := cutQuotes(line, len(line))
	if quotes != s.quotes && strings.TrimSpace(line) != "" {
		s.flush()
		s.quotes = quotes
	}
	s.readUnfenced(s.splitAtHTMLTags(content))
}

// readUnfenced adds a line outside a code fence, and opens the fence that it begins.
func (s *splitter) readUnfenced(content string) {
	var at []int
	if strings.ContainsAny(content, "`~{<") {
		at = fenceMark().FindStringIndex(content)
	}
	if at == nil || isInValue(content[:at[0]]) {
		s.add(content)
		return
	}
	s.add(content[:at[0]])
	s.flush()
	s.fence = closingMark(strings.TrimSpace(content[at[0]:at[1]]))
	s.fenceIndent = indentOf(content)
	if rest := strings.TrimRight(content[at[1]:], " \t"); !language().MatchString(rest) { // Slack begins the content on this line
		s.addFenced(rest, true)
	}
}

// splitAtHTMLTags ends the current block at a line that starts with an HTML tag or ends with </details>. It returns the text that is left
// for the next block, without the tags. It returns any other line unchanged.
func (s *splitter) splitAtHTMLTags(line string) string {
	trimmed := strings.TrimSpace(line)
	startsWithTag := strings.HasPrefix(trimmed, "<")
	if !startsWithTag && !strings.HasSuffix(trimmed, "</details>") {
		return line
	}
	rest := htmlTags().ReplaceAllString(line, "")
	if rest == line {
		return line
	}
	if !startsWithTag { // the text before a closing tag belongs to the block that ends here
		s.add(rest)
		rest = ""
	}
	s.flush()
	return rest
}

// isInValue reports whether a fence that follows this text is a part of an indented value, such as a program's message.
func isInValue(before string) bool { return indentOf(before) > 0 && strings.Contains(before, ":") }

func closingMark(opening string) string {
	switch {
	case opening[0] == '<':
		return endOfPre
	case strings.HasPrefix(opening, "{code"):
		return "{code}"
	}
	return opening
}

func (s *splitter) readFenced(line string) {
	content, _ := cutQuotes(line, s.quotes)
	s.addFenced(content[min(s.fenceIndent, indentOf(content)):], false)
}

// addFenced adds a line inside a code fence, and ends the block if the line closes the fence. opening is true for the line that opened it.
func (s *splitter) addFenced(line string, opening bool) {
	before, after, closes := strings.Cut(line, s.fence)
	const maxFenceIndent = 3             // CommonMark
	if strings.TrimSpace(before) == "" { // a mark that starts the line closes the fence, unless it is indented as content
		closes = closes && len(before) <= maxFenceIndent
	} else if !opening && s.fence != endOfPre { // a mark after other text closes the fence only at the end of the line or of a word
		closes = closes && (strings.Trim(after, "` ") == "" || endsWord(before, after))
	}
	if closes {
		line = before
	}
	if s.fence == endOfPre {
		line = html.UnescapeString(strings.TrimSuffix(line, "</code>"))
	}
	s.add(line)
	if !closes {
		return
	}
	s.flush()
	s.fence = ""
	if !opening && endsWord(before, after) && fenceMark().MatchString(after) { // a chat's message goes on with another block
		s.readUnfenced(after)
	}
}

// endsWord reports whether a mark between two texts touches the first, and is followed by a sentence.
func endsWord(before, after string) bool {
	touches := before != "" && !strings.HasSuffix(before, " ")
	return touches && after != "" && strings.ContainsAny(after[:1], " .,?!")
}

// cutQuotes removes up to limit leading ">" quote marks from a line, and returns how many it removed. The space after the last one stays,
// and is later removed with the common indentation.
func cutQuotes(line string, limit int) (content string, quotes int) {
	for ; quotes < limit; quotes++ {
		rest, found := strings.CutPrefix(strings.TrimPrefix(line, " "), ">")
		if !found {
			break
		}
		line = rest
	}
	return line, quotes
}

func (s *splitter) add(line string) {
	if len(s.lines) == 0 {
		if strings.TrimSpace(line) == "" {
			return
		}
		s.firstLine = s.lineNumber
	}
	s.lines = append(s.lines, line)
}

// flush turns the collected lines into parts, one for each command's output.
func (s *splitter) flush() {
	lines := withoutMargin(s.lines)
	from := 0
	s.lines = nil
	for i := range lines {
		if isOfTerminal(lines, i) {
			s.addPart(lines[from:i], s.firstLine+from)
			from = i + 1
		}
	}
	s.addPart(lines[from:], s.firstLine+from)
}

func (s *splitter) addPart(lines []string, first int) {
	if len(lines) > 0 {
		s.parts = append(s.parts, Part{Lines: lines, Line: first})
	}
}

func isBlank(line string) bool { return strings.TrimSpace(line) == "" }

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

// withoutMargin removes the quote marks and the indentation that all lines share, and the backticks of inline code around them.
func withoutMargin(lines []string) []string {
	for len(lines) > 0 && isBlank(lines[len(lines)-1]) {
		lines = lines[:len(lines)-1]
	}
	if len(lines) == 0 {
		return nil
	}
	isUnquoted := func(line string) bool { return !isBlank(line) && line[0] != '>' }
	if !slices.ContainsFunc(lines, isUnquoted) {
		for i := range lines {
			lines[i], _ = cutQuotes(lines[i], len(lines[i]))
		}
	}
	removeSharedIndent(lines)
	for i, line := range lines {
		if strings.Count(line, "`") == 1 && (line[0] == '`' || line[len(line)-1] == '`') {
			lines[i] = strings.Trim(line, "`")
		}
	}
	return lines
}

// removeSharedIndent removes the indentation that all non-blank lines have, in place.
func removeSharedIndent(lines []string) {
	margin := -1
	for _, line := range lines {
		if !isBlank(line) && (margin < 0 || indentOf(line) < margin) {
			margin = indentOf(line)
		}
	}
	for i, line := range lines {
		lines[i] = line[min(max(margin, 0), indentOf(line)):]
	}
}
