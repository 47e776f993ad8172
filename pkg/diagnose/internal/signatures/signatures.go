// Package signatures recognizes the messages of other programs: the kubelet, container runtimes, the scheduler,
// Karpenter. The patterns are data, one YAML table for each source in the data directory. Rules act on the
// reason of a match, never on its text.
package signatures

import (
	"embed"
	"fmt"
	"regexp"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

//go:embed data/*.yaml
var data embed.FS

// Signature is one known message. In the texts, the key and the values, $1 or ${1} stands for a group of the pattern.
type Signature struct {
	Reason  report.Reason `json:"reason"`
	Pattern string        `json:"pattern"`
	// Key is what the message is about, such as an image or a taint.
	Key      string `json:"key,omitempty"`
	Headline string `json:"headline,omitempty"`
	Fix      string `json:"fix,omitempty"`
	ShortFix string `json:"shortFix,omitempty"`
	// Instead is an alternative to Fix.
	Instead string         `json:"instead,omitempty"`
	Caution report.Caution `json:"caution,omitzero"`
	// Confidence is the most that the match supports. It is set where the message only suggests the cause.
	Confidence report.Confidence `json:"confidence,omitempty"`
	// Step names the step of the fix, and InsteadStep that of the alternative. Its user maps the name to a step. The kubelet settings that
	// the step changes follow the name, as in "SetKubelet resolvConf".
	Step        string `json:"step,omitempty"`
	InsteadStep string `json:"insteadStep,omitempty"`
	// Values are further data that only one table needs.
	Values map[string]string `json:"values,omitempty"`
	// Examples are messages for which this is the first match of its table.
	Examples []string `json:"examples"`
}

// Table is the signatures of one source, in the order they are tried.
type Table struct {
	entries func() []entry
}

type entry struct {
	Signature
	pattern func() *regexp.Regexp
}

// Load returns the table in data/NAME.yaml. The file is parsed on first use and each pattern is compiled when it is first tried, because
// most commands need none of them. An invalid file causes a panic, so a test parses every table.
func Load(name string) *Table {
	return &Table{sync.OnceValue(func() []entry {
		var list []Signature
		text, err := data.ReadFile("data/" + name + ".yaml")
		if err == nil {
			err = yaml.UnmarshalStrict(text, &list)
		}
		if err != nil {
			panic(fmt.Sprintf("signatures %s: %v", name, err))
		}
		out := make([]entry, len(list))
		for i, s := range list {
			out[i] = entry{s, sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(s.Pattern) })}
		}
		return out
	})}
}

// Signatures returns the table's entries as they are written.
func (t *Table) Signatures() []Signature {
	var out []Signature
	for _, e := range t.entries() {
		out = append(out, e.Signature)
	}
	return out
}

// Match is a signature with the groups of a message filled in.
type Match struct {
	Signature
	// Groups are the whole match and its groups.
	Groups []string
}

// Match returns the first signature that matches the message, with the pattern's groups substituted into its texts.
func (t *Table) Match(message string) (Match, bool) {
	message = strings.ReplaceAll(message, `\"`, `"`) // runtimes and logs escape the messages that they pass on
	for _, e := range t.entries() {
		re := e.pattern()
		indexes := re.FindStringSubmatchIndex(message)
		if indexes == nil {
			continue
		}
		expand := func(template string) string { return string(re.ExpandString(nil, template, message, indexes)) }
		m := Match{Signature: e.Signature, Groups: re.FindStringSubmatch(message)}
		m.Key = expand(e.Key)
		m.Headline = check.Headline(expand(e.Headline))
		m.Fix = expand(e.Fix)
		m.Caution.Text = expand(e.Caution.Text)
		m.Values = make(map[string]string, len(e.Values))
		for name, value := range e.Values {
			m.Values[name] = expand(value)
		}
		return m, true
	}
	return Match{}, false
}

// Is reports whether the first signature that matches the message has the reason.
func (t *Table) Is(message string, reason report.Reason) bool {
	m, ok := t.Match(message)
	return ok && m.Reason == reason
}

// ApplyTo copies the match's reason, key, headline and short fix to a finding, and caps the finding's confidence.
func (m Match) ApplyTo(f *check.Finding) {
	f.Reason = m.Reason
	f.Key = m.Key
	f.Headline = m.Headline
	f.ShortFix = m.ShortFix
	if m.Confidence != "" {
		f.Cap(m.Confidence)
	}
}
