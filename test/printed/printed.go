// Package printed compares the plugin's output in tests.
package printed

import "regexp"

// SameButForFrom reports whether a live run and a run from its bundle print the same, apart from --from in the suggested commands and the
// line breaks that it causes.
func SameButForFrom[T string | []byte](live, fromBundle T) bool {
	withoutFrom := func(out T) string {
		joined := regexp.MustCompile(` \\\n *`).ReplaceAllString(string(out), " ")
		return regexp.MustCompile(` --from \S+`).ReplaceAllString(joined, "")
	}
	return withoutFrom(live) == withoutFrom(fromBundle)
}
