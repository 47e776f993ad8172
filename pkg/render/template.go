package render

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/printers"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Template writes a document through one of kubectl's printers.
func Template(w io.Writer, document any, printer printers.ResourcePrinter) error {
	object, err := unstructuredOf(document)
	if err != nil {
		return err
	}
	return printSafely(w, &object, printer)
}

// Columns is [Template] for a printer that writes a row for each object: the reports of a list, the rows of scan or top, or else the
// document itself.
func Columns(w io.Writer, document any, printer printers.ResourcePrinter) error {
	var rows []any
	switch d := document.(type) {
	case report.List:
		rows = toAnySlice(d.Items)
	case report.Top:
		rows = slices.Concat(toAnySlice(d.Pods), toAnySlice(d.Nodes), toAnySlice(d.Cgroups), toAnySlice(d.NodePools), toAnySlice(d.Workloads), toAnySlice(d.Namespaces))
	case report.Report:
		rows = []any{d}
		if d.Scan != nil {
			rows = toAnySlice(d.Scan.Rows)
		}
	default:
		rows = []any{d}
	}
	list := &unstructured.UnstructuredList{}
	for _, row := range rows {
		object, err := unstructuredOf(row)
		if err != nil {
			return err
		}
		list.Items = append(list.Items, object)
	}
	return printSafely(w, list, printer)
}

func toAnySlice[T any](items []T) []any {
	out := make([]any, len(items))
	for i, item := range items {
		out[i] = item
	}
	return out
}

func unstructuredOf(v any) (unstructured.Unstructured, error) {
	object, err := generic(v)
	if err != nil {
		return unstructured.Unstructured{}, err
	}
	fields, ok := object.(map[string]any)
	if !ok {
		return unstructured.Unstructured{}, fmt.Errorf("%T is not a JSON object", v)
	}
	return unstructured.Unstructured{Object: fields}, nil
}

// printSafely prints an object and escapes the output. On an error it writes nothing, because kubectl's printers would dump the whole
// object.
func printSafely(w io.Writer, object runtime.Object, printer printers.ResourcePrinter) error {
	var buf bytes.Buffer
	if err := printer.PrintObj(object, &buf); err != nil {
		return err
	}
	_, err := io.WriteString(w, escapeJSON(buf.String(), "\n\t"))
	return err
}
