package mask

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

const digestPrefix = "sha256:"

// Digest replaces a text that is only ever compared. The digest of a digest is that digest.
func Digest(text string) string {
	if sum, ok := strings.CutPrefix(text, digestPrefix); ok && len(sum) == 2*sha256.Size && strings.Trim(sum, "0123456789abcdef") == "" {
		return text
	}
	sum := sha256.Sum256([]byte(text))
	return digestPrefix + hex.EncodeToString(sum[:])
}
