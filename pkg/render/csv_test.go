package render

import "testing"

func TestCSVTextStaysText(t *testing.T) {
	for text, want := range map[string]string{
		"web-1": "web-1", "3scale": "3scale", "10.0.0.1": "10.0.0.1", "market-1": "market-1", "": "",
		"=1+1": "'=1+1", " @a": "'@a", "2-5": "'2-5", "2,4": "'2,4", "007": "'007", "1e5": "'1e5", "mar-1": "'mar-1", "true": "'true",
	} {
		var row csvRow
		row.addText("name", text)
		if row.cells[0] != want {
			t.Errorf("%q is written as %q, want %q", text, row.cells[0], want)
		}
	}
}
