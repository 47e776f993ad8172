// Package unread names the gaps of failed requests that have no file of their own in a bundle, such as that for one more object of a list.
// Their path says what the request was for, so that a report can tell whether it depends on it.
package unread

import (
	"path"
	"strings"
)

const folder = "requests"

// Purpose is what a request was sent for.
type Purpose string

// Purposes of requests.
const (
	// ForCause is the default: the data can change any answer.
	ForCause Purpose = "cause"
	// ForScheduling can change only the answer about a pod without a node.
	ForScheduling Purpose = "scheduling"
	// ForFix can change only a fix.
	ForFix Purpose = "fix"
	// ForCheck is like ForFix, but a fix that needs the data says itself that it lacks them.
	ForCheck Purpose = "check"
)

// Path returns the path of the gap for a request, such as requests/fix/jobs.
func Path(purpose Purpose, resource string) string {
	return path.Join(folder, string(purpose), resource)
}

// PurposeOf returns the purpose in a [Path], or false for the path of any other gap.
func PurposeOf(gapPath string) (Purpose, bool) {
	rest, isRequest := strings.CutPrefix(gapPath, folder+"/")
	purpose, _, _ := strings.Cut(rest, "/")
	return Purpose(purpose), isRequest
}
