package change

import "testing"

func TestPatchFieldsAreNotFoundInValues(t *testing.T) {
	for patch, want := range map[string][2]bool{
		`{"spec":{"containers":[{"resources":{"limits":{"cpu":null}}}]}}`: {true, true},
		`{"spec":{"resources":{"limits":{"cpu":"1"}}}}`:                   {true, false},
		`{"env":[{"name":"limits","value":"{\"a\":null}"}]}`:              {false, false},
		``: {false, false},
	} {
		e := Edit{Patch: []byte(patch)}
		if got := [2]bool{e.Touches("limits"), e.RemovesField()}; got != want {
			t.Errorf("%s: touches limits, removes a field = %v, want %v", patch, got, want)
		}
	}
}
