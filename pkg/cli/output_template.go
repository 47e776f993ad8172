package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/kubectl/pkg/cmd/get"

	"github.com/noderes/kubectl-noderes/pkg/render"
)

const (
	formatGoTemplate    = "go-template"
	formatCustomColumns = "custom-columns"
	// fromFile is the suffix of formats whose argument is a template file.
	fromFile = "-file"

	maxTemplateFile = 1 << 20
)

// templateFormats take an argument. A command that has jsonpath has all of them.
var templateFormats = []string{
	formatJSONPath, formatJSONPath + fromFile, formatGoTemplate, formatGoTemplate + fromFile, formatCustomColumns, formatCustomColumns + fromFile,
}

func isTemplateFormat(output string) bool {
	name, _, _ := strings.Cut(output, "=")
	return slices.Contains(templateFormats, name)
}

// withTemplate combines --output and --template into one value, such as "go-template=TEMPLATE".
func withTemplate(output, template string) (string, error) {
	switch {
	case template == "":
		return output, nil
	case output == formatText:
		return formatGoTemplate + "=" + template, nil
	case slices.Contains(templateFormats, output):
		return output + "=" + template, nil
	}
	return "", fmt.Errorf("--template cannot be used with --output=%s; use --output=go-template or --output=jsonpath", output)
}

// templatePrinter returns a function that prints a document in a jsonpath, go-template or custom-columns output format.
// It parses the template immediately, so that an invalid template is reported before the cluster is read.
func templatePrinter(output string, noHeaders bool) (func(io.Writer, any) error, error) {
	name, template, _ := strings.Cut(output, "=")
	name, inFile := strings.CutSuffix(name, fromFile)
	if inFile {
		data, err := readFile(template, maxTemplateFile)
		if err != nil {
			return nil, fmt.Errorf("--output=%s%s: %w", name, fromFile, err)
		}
		template = string(data)
	}
	switch name {
	case formatGoTemplate:
		printer, err := printers.NewGoTemplatePrinter([]byte(template))
		if err != nil {
			return nil, fmt.Errorf("parsing go-template: %w", err)
		}
		printer.AllowMissingKeys(true)
		return func(w io.Writer, document any) error { return render.Template(w, document, printer) }, nil
	case formatCustomColumns:
		printer, err := columnsPrinter(template, inFile)
		if err != nil {
			return nil, fmt.Errorf("parsing custom-columns: %w", err)
		}
		return func(w io.Writer, document any) error {
			// A printer writes its header only once.
			return render.Columns(w, document, &get.CustomColumnsPrinter{Columns: printer.Columns, NoHeaders: noHeaders})
		}, nil
	}
	// The remaining format is jsonpath. A trial run on an empty document finds syntax errors.
	if err := render.JSONPath(io.Discard, struct{}{}, template); errors.Is(err, render.ErrBadJSONPath) {
		return nil, err
	}
	return func(w io.Writer, document any) error { return render.JSONPath(w, document, template) }, nil
}

// columnsPrinter parses and validates a custom-columns specification. inFile selects the syntax of custom-columns-file.
func columnsPrinter(spec string, inFile bool) (printer *get.CustomColumnsPrinter, err error) {
	if inFile {
		printer, err = get.NewCustomColumnsPrinterFromTemplate(strings.NewReader(spec), nil)
	} else {
		printer, err = get.NewCustomColumnsPrinterFromSpec(spec, nil, false)
	}
	if err != nil {
		return nil, err
	}
	// The printer parses its paths only when it prints.
	return printer, printer.PrintObj(&unstructured.UnstructuredList{}, io.Discard)
}
