package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// parseCodes validates the finding codes of a flag.
func parseCodes(flag string, values []string) (codes []report.Code, err error) {
	for _, value := range values {
		if _, ok := report.Lookup(report.Code(value)); !ok {
			return nil, fmt.Errorf("%s=%q is not a known code; to list the codes, run: %s explain finding", flag, value, commandName)
		}
		codes = append(codes, report.Code(value))
	}
	return codes, nil
}

// validateAccepted checks that each value of --accept is CODE, CODE@NAMESPACE/NAME or CODE@NAME.
func validateAccepted(values []string) error {
	for _, value := range values {
		code, object, hasObject := strings.Cut(value, "@")
		if _, err := parseCodes("--accept", []string{code}); err != nil {
			return err
		}
		parts := strings.Split(object, "/")
		isName := len(parts) <= 2 && !slices.Contains(parts, "")
		if hasObject && !isName {
			return fmt.Errorf("--accept=%q must be CODE, CODE@NAMESPACE/NAME, or CODE@NAME for an object without a namespace", value)
		}
	}
	return nil
}

// failingRows returns the rows of a scan that match --fail-on, and are not accepted.
func (o *ScanOptions) failingRows(r report.Report) (rows []report.ScanRow) {
	for i, row := range r.Scan.Rows {
		if !row.Accepted && !row.Ungated && o.failsOn(r.Findings[i].Severity) {
			rows = append(rows, row)
		}
	}
	return rows
}

// printHowToAccept prints the values of --accept with which the rows would pass.
func (o *ScanOptions) printHowToAccept(rows []report.ScanRow) {
	const maxValues = 100
	var values []string
	seen := map[string]bool{}
	for _, row := range rows {
		for _, value := range row.AcceptedBy {
			if !seen[value] {
				seen[value] = true
				values = append(values, value)
			}
		}
	}
	if len(values) == 0 {
		return
	}
	what := "what fails"
	if len(values) > maxValues {
		what = fmt.Sprintf("the first %d of %d findings", maxValues, len(values))
		values = values[:maxValues]
	}
	printMessage(o.ErrOut, hinted+"to accept "+what+", add --accept="+change.Quote(strings.Join(values, ",")))
}
