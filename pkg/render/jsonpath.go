package render

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/cli-runtime/pkg/printers"
)

// ErrBadJSONPath means that a template does not parse, whatever the document is.
var ErrBadJSONPath = errors.New("parsing jsonpath")

// JSONPath writes what a template picks from a report.Report or report.List,
// as kubectl's -o jsonpath= does: expressions stand in braces, a key that is
// not there gives nothing, no newline is added. A template without any brace,
// which kubectl would print as it is, is taken for one expression, with or
// without its leading dot.
func JSONPath(w io.Writer, v any, template string) error {
	if !strings.ContainsAny(template, "{}") {
		template = "{." + strings.TrimPrefix(template, ".") + "}"
	}
	printer, err := printers.NewJSONPathPrinter(template)
	if err != nil {
		return fmt.Errorf("%w %.80q: %w", ErrBadJSONPath, template, err)
	}
	object, err := generic(v)
	if err != nil {
		return err
	}
	// Not PrintObj: it would decode large integers to 1.34217728e+08, and on an
	// error print the whole object.
	var buf bytes.Buffer
	if err := printer.AllowMissingKeys(true).Execute(&buf, object); err != nil {
		return fmt.Errorf("jsonpath %.80q: %w", template, err)
	}
	// JSON's escapes, since what was picked may be a piece of JSON.
	_, err = io.WriteString(w, escapeJSON(buf.String(), "\n\t"))
	return err
}

// generic gives v as maps, slices, strings, bools and numbers, with integers as
// int64, which templates can compare with theirs.
func generic(v any) (any, error) {
	data, err := marshal(v, "")
	if err != nil {
		return nil, err
	}
	var object any
	if err := json.Unmarshal(data, &object); err != nil {
		return nil, fmt.Errorf("decoding %T: %w", v, err)
	}
	return object, nil
}
