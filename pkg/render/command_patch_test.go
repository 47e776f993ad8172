package render

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
)

// However a patch is broken into lines, it stays the same JSON.
func TestPatchLinesKeepThePatch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	texts := []string{"0 6 * * *", `a,"b`, `","value":`, `ends in a comma,`, `back\`, "Mon,Tue,Wed,Thu,Fri"}
	text := func() string { return texts[r.IntN(len(texts))] }
	for range 500 {
		var operations []map[string]any
		for range 1 + r.IntN(3) {
			operations = append(operations, map[string]any{"op": "add", "path": "/spec/" + text(), "value": map[string]any{"a": text(), "b": []string{text(), text()}}})
		}
		patch, _ := json.Marshal(operations)
		lines := wrapJSONPatch("-p '"+string(patch)+"'", 20+r.IntN(30))
		var got bytes.Buffer
		err := json.Compact(&got, []byte(strings.TrimSuffix(strings.TrimPrefix(strings.Join(lines, "\n"), "-p '"), "'")))
		if err != nil || got.String() != string(patch) {
			t.Fatalf("%s became %q: %v", patch, lines, err)
		}
	}
}
