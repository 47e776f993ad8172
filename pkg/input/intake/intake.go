// Package intake is the boundary that every API object passes before a rule sees it, whether it comes from a cluster, from --from or
// from -f. It works on JSON, so it covers every field of every kind.
package intake

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/input/mask"
)

// JSON masks the credentials in an object or a list, and writes its quantities and times as the API server stores them. It fails for a name
// that a printed command would take for a flag. It never changes data, and returns it if nothing needs a change. Invalid JSON is left
// to the decoder.
func JSON(data []byte) ([]byte, error) { return sanitize(data, newMasker(data)) }

// Manifest is like [JSON] for an object from a file, which may contain ${...} variables. If a text with a variable is replaced by its
// digest, the result is ${DIGEST}, so that it still counts as unknown.
func Manifest(data []byte) ([]byte, error) {
	masked := newMasker(data)
	return sanitize(data, func(at field, value []byte) (string, bool) {
		text, changed := masked(at, value)
		if !changed || !bytes.Contains(value, []byte("${")) || text != mask.Digest(string(value)) {
			return text, changed
		}
		return "${" + text + "}", true
	})
}

// sanitize normalizes the quantities and times in data, and applies masked to all other strings. It returns an error for a name that starts
// with "-".
func sanitize(data []byte, masked func(at field, value []byte) (string, bool)) ([]byte, error) {
	var invalid error
	out := rewriteStrings(data, func(at field, value []byte) (string, bool) {
		if invalid == nil && at.hasFlagLikeName(value) {
			invalid = fmt.Errorf(`%.40s %.80q is invalid: a name cannot begin with "-"`, strings.Trim(fmt.Sprintf("%+q", at.key), `"`), mask.Text(string(value)))
		}
		if at.holdsQuantity() {
			if stored, changed := normalizeQuantity(value); changed {
				return stored, true
			}
		}
		if stored, changed := normalizeTime(at, value); changed {
			return stored, true
		}
		if string(at.parent) == "annotations" && isOption(value) {
			return mask.Masked, true // valid in the API, but fixes use annotations as arguments of commands
		}
		return masked(at, value)
	})
	return out, invalid
}

// Mask only masks the strings of any JSON.
func Mask(data []byte) []byte { return rewriteStrings(data, newMasker(data)) }

// newMasker returns a function that masks one string of data. User data and the private fields of a NodeClass become digests instead,
// because masking would make two texts equal that differ only in a credential.
func newMasker(data []byte) func(at field, value []byte) (string, bool) {
	hasClass := bytes.Contains(data, []byte(`NodeClass"`))
	return func(at field, value []byte) (string, bool) {
		isUserData := string(at.parent) == "spec" && string(at.key) == "userData"
		if isUserData || (hasClass && at.isPrivateNodeClassField()) {
			digest := mask.Digest(string(value))
			return digest, digest != string(value)
		}
		return maskedText(at, value)
	}
}

// maskedText returns a string with its credentials masked, and whether it changed. A message is also truncated. The returned text is
// valid only if it changed.
func maskedText(at field, value []byte) (string, bool) {
	if string(at.key) == "message" || string(at.key) == "note" {
		text := at.maskMessage(string(value))
		return text, text != string(value)
	}
	if mask.IsCertainlySafe(value) {
		return "", false
	}
	text := mask.Text(string(value))
	return text, text != string(value)
}

func looksLikeFlag(value []byte) bool { return len(value) > 0 && value[0] == '-' }

// isOption reports whether value looks like -x or --x, and is not a lone dash or a negative number.
func isOption(value []byte) bool { return looksLikeFlag(value) && len(value) > 1 && !isDigit(value[1]) }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// field is the place of a string: its key, and the key of the object that holds it. Arrays are transparent.
type field struct{ parent, key []byte }

func (f field) hasFlagLikeName(value []byte) bool {
	if looksLikeFlag(value) && f.holdsName() {
		return true
	}
	return looksLikeFlag(f.key) && f.isLabel()
}

// holdsName reports whether the field identifies an object, a container, a node, a label or a taint. None of these can begin with a
// dash. A reference to a Secret, a ConfigMap or a claim can, as when a template's prefix is empty, and its pod must stay explainable.
func (f field) holdsName() bool {
	key := string(f.key)
	switch string(f.parent) {
	case "annotations", "volumeAttributes", "options":
		return false
	case "metadata", "ownerReferences", "involvedObject", "related", "claimRef", "scaleTargetRef", "nodeClassRef":
		return slices.Contains([]string{"name", "namespace", "generateName", "kind", "apiVersion"}, key)
	case "containers", "initContainers", "ephemeralContainers", "containerStatuses", "initContainerStatuses", "ephemeralContainerStatuses":
		return key == "name"
	case "taints", "startupTaints", "tolerations":
		return key == "key"
	case "source":
		return key == "host"
	}
	return f.isLabel() || slices.Contains([]string{"nodeName", "nominatedNodeName", "reportingInstance"}, key)
}

// maskMessage masks and truncates the free text of the field.
func (f field) maskMessage(text string) string {
	if string(f.parent) == "terminated" {
		return mask.Termination(text)
	}
	return mask.Message(text, mask.MaxMessageBytes)
}

// isPrivateNodeClassField reports whether the field is the value of a tag, or the account in a selector term.
func (f field) isPrivateNodeClassField() bool {
	isAccount := string(f.key) == "owner" || string(f.key) == "ownerID"
	return string(f.parent) == "tags" || (isAccount && bytes.HasSuffix(f.parent, []byte("SelectorTerms")))
}

func (f field) isLabel() bool {
	return string(f.parent) == "labels" || string(f.parent) == "matchLabels" || string(f.parent) == "nodeSelector"
}

func (f field) holdsQuantity() bool {
	switch string(f.parent) {
	case "requests", "limits", "overhead", "capacity", "allocatable", "allocatedResources", "hard", "used", "max", "min", "default", "defaultRequest":
		return true
	}
	return string(f.key) == "sizeLimit"
}

func (f field) holdsTime() bool {
	return bytes.HasSuffix(f.key, []byte("Time")) || bytes.HasSuffix(f.key, []byte("Timestamp")) || bytes.HasSuffix(f.key, []byte("edAt"))
}

// normalizeQuantity returns a quantity as the API server would store it. It returns true only if that form behaves differently: it was
// rounded up to thousandths, or it now parses as an integer. For example, the Memory Manager accepts 1536Mi but not 1.5Gi, which parses as
// a decimal.
func normalizeQuantity(value []byte) (string, bool) {
	const longest = 32
	fractional := bytes.IndexByte(value, '.') >= 0 || bytes.HasSuffix(value, []byte("000m"))
	if !fractional || len(value) > longest || bytes.ContainsAny(value, "eE") { // parsing an exponent can be very slow
		return "", false
	}
	q, err := resource.ParseQuantity(string(value))
	if err != nil {
		return "", false
	}
	_, wasInteger := q.AsInt64()
	exact := q.RoundUp(resource.Milli)
	stored, err := resource.ParseQuantity(q.String())
	_, isInteger := stored.AsInt64()
	becameInteger := isInteger && !wasInteger
	return q.String(), err == nil && (!exact || becameInteger)
}

// normalizeTime converts a timestamp that a YAML library rewrote with a space before the time back to RFC 3339. It returns false for any
// other value.
func normalizeTime(at field, value []byte) (string, bool) {
	const dateLength = len(time.DateOnly)
	if len(value) <= len(time.DateTime) || value[dateLength] != ' ' || !at.holdsTime() {
		return "", false
	}
	stored := string(value[:dateLength]) + "T" + strings.ReplaceAll(string(value[dateLength:]), " ", "")
	_, err := time.Parse(time.RFC3339, stored)
	return stored, err == nil
}

// maxDepth is that of encoding/json, which rejects anything deeper.
const maxDepth = 10_000

// rewriteStrings replaces each string value in JSON data for which rewrite returns true. It returns data itself if nothing changes.
func rewriteStrings(data []byte, rewrite func(at field, value []byte) (string, bool)) []byte {
	var out []byte
	var at field
	outer := make([]field, 0, 16)
	copied := 0
	for i := 0; i < len(data) && len(outer) <= maxDepth; i++ {
		switch data[i] {
		case '{':
			outer = append(outer, at)
			at = field{parent: at.key}
		case '}':
			if n := len(outer); n > 0 {
				at = outer[n-1]
				outer = outer[:n-1]
			}
		case '"':
			start := i
			var value []byte
			value, i = stringAt(data, start)
			if isKey(data, i+1) {
				at.key = value
			} else if text, changed := rewrite(at, value); changed {
				quoted, _ := json.Marshal(text) // a string always has a JSON form
				out = append(append(out, data[copied:start]...), quoted...)
				copied = i + 1
			}
		}
	}
	if out == nil {
		return data
	}
	return append(out, data[copied:]...)
}

// stringAt decodes the JSON string whose opening quote is at start, and returns the index of its closing quote. An invalid string yields
// nil.
func stringAt(data []byte, start int) (value []byte, end int) {
	if n := bytes.IndexByte(data[start+1:], '"'); n >= 0 && bytes.IndexByte(data[start+1:start+1+n], '\\') < 0 {
		return data[start+1 : start+1+n], start + 1 + n
	}
	for end = start + 1; end < len(data) && data[end] != '"'; end++ {
		if data[end] == '\\' {
			end++
		}
	}
	if end >= len(data) {
		return nil, len(data) - 1
	}
	var text string
	if json.Unmarshal(data[start:end+1], &text) != nil {
		return nil, end
	}
	return []byte(text), end
}

// isKey reports whether the JSON string that ends before the index after is an object key, which a colon follows.
func isKey(data []byte, after int) bool {
	for _, c := range data[after:] {
		if c > ' ' || strings.IndexByte(" \t\r\n", c) < 0 {
			return c == ':'
		}
	}
	return false
}
