package cli

import (
	"fmt"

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

// hasFailingRow reports whether a row of a scan matches --fail-on, and is not accepted.
func (o *ScanOptions) hasFailingRow(r report.Report) bool {
	for i, row := range r.Scan.Rows {
		if !row.Accepted && o.failsOn(r.Findings[i].Severity) {
			return true
		}
	}
	return false
}
