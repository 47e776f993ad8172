package check

import (
	"strings"
)

// NotDetermined begins the cause of a finding for which no cause has evidence of its own.
const NotDetermined = "Not determined"

// OpenCause is a cause that the data neither show nor exclude.
type OpenCause struct {
	// Name is a noun with its article, and Fact is what leaves the cause open, or "".
	Name, Fact string
}

// Undetermined returns the text of a cause that is one of two. decides is the sentence about the step that tells them apart. Its finding's
// cause is at most possible.
func Undetermined(first, second OpenCause, decides string) string {
	var open []string
	for _, cause := range []OpenCause{first, second} {
		if cause.Fact != "" {
			cause.Name += " (" + cause.Fact + ")"
		}
		open = append(open, cause.Name)
	}
	return Sentences(NotDetermined+": "+strings.Join(open, ", or ")+".", decides)
}
