package check

import "testing"

func TestHeadline(t *testing.T) {
	for _, c := range [][2]string{
		{"only node worker-1 reaches its volume, and is cordoned", "only node worker-1 reaches its volume, and is cordoned"},
		{"only node pool-a-27183345-machine000000 reaches its volume, and is short of disk", "only node pool-a-27183345-machine000000 reaches its volume, and is short of disk"},
		{"the first words of a sentence that has none but short ones, and more of them than fit into a line", "the first words of a sentence that has none but short ones, and more of them…"},
	} {
		if got := Headline(c[0]); got != c[1] {
			t.Errorf("%q became %q, want %q", c[0], got, c[1])
		}
	}
}

func TestCutAtWord(t *testing.T) {
	for text, want := range map[string]string{"short": "short", "all types, exceed": "all types…", "a verylongsingleword": "a verylongsi…"} {
		if got := CutAtWord(text, 12); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}
