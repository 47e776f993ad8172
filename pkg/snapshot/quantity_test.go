package snapshot

import (
	"encoding/json"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestCheckQuantities(t *testing.T) {
	for text, ok := range map[string]bool{
		`{"limits":{"cpu":"1e999999999"}}`:                            false,
		`{"limits":{"cpu":"123456789012345678901e999999999"}}`:        false,
		`{"requests":{"cpu":"-0.5E-999999999"}}`:                      false,
		`{"allocatable":{"cpu":1e999999999}}`:                         false,
		`{"overhead":{"cpu":"1\u0065999999999"}}`:                     false,
		`{"Limits":[{"x":{"cpu":"\u0031e999999999"}}]}`:               false,
		`{"limits":{"cpu":"1e3","memory":"1e000000003"}}`:             true,
		`{"limits":{"memory":"` + strings.Repeat("9", 40) + `Mi"}}`:   true,
		`{"labels":{"commit":"12e4567890"}}`:                          true,
		`{"limits":{"cpu":"1"},"message":"a 1e999999999 \u003c b"}`:   true,
		`{"limits":{"cpu":"1e99999999`:                                true, // no JSON, refused elsewhere
		`{"image":"x@sha256:1e999999999","resources":{"limits":{}}}`:  true,
		`{"resources":{"claims":[{"name":"dead1e999999999"}]},"n":3}`: true,
	} {
		if err := CheckQuantities([]byte(text)); (err == nil) != ok {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// maybeEndless finds every place where an endless quantity may stand, in escapes
// too, and many others.
var maybeEndless = regexp.MustCompile(`[0-9.][eE][+-]?[0-9]{6}|\\u00(?:3[0-9]|2[bBdDeE]|[46]5)`)

// checkEvery is CheckQuantities by decoding whatever holds such a place.
func checkEvery(data []byte) error {
	decoder := json.NewDecoder(strings.NewReader(string(data)))
	decoder.UseNumber()
	var value any
	if !maybeEndless.Match(data) || decoder.Decode(&value) != nil {
		return nil
	}
	return checkQuantities(value, false)
}

func FuzzCheckQuantities(f *testing.F) {
	for _, text := range []string{"1e999999999", "-0.5E-0999999", `\u2003 1e999999\n`, `1\u0065999999`, ".e000100000", "a1e999999", "1e999999-", "\u00a01e999999\u2003", `\t12e+123456`, "x 1e123456", `\/1e123456`} {
		f.Add(text, true)
	}
	f.Fuzz(func(t *testing.T, text string, quoted bool) {
		if quoted {
			text = `"` + text + `"`
		}
		data := []byte(`{"labels":{"a":"b"},"limits":{"cpu":` + text + `}}`)
		if got, want := CheckQuantities(data), checkEvery(data); (got == nil) != (want == nil) {
			t.Errorf("%s: %v, and %v by decoding it", data, got, want)
		}
	})
}

// Texts of the characters that numbers, spaces and escapes are made of.
func TestCheckQuantitiesAgainstDecoding(t *testing.T) {
	parts := []string{"0", "1", "9", "12", "000000", "100000", "999999", ".", "e", "E", "e1", "e+", "e-", "+", "-", " ", `\n`, `\t`, `\u2003`, `\u0020`, `\u0065`, `\u0031`, "\u00a0", "a", "/", ":", `\"`, "é"}
	r := rand.New(rand.NewPCG(1, 2))
	refused := 0
	for range 400_000 {
		var text strings.Builder
		for range 1 + r.IntN(7) {
			text.WriteString(parts[r.IntN(len(parts))])
		}
		data := `{"limits":{"cpu":"` + text.String() + `"}}`
		if r.IntN(4) == 0 {
			data = `{"limits":{"cpu":` + text.String() + `}}`
		}
		got, want := CheckQuantities([]byte(data)), checkEvery([]byte(data))
		if (got == nil) != (want == nil) {
			t.Fatalf("%s: %v, and %v by decoding it", data, got, want)
		}
		if want != nil {
			refused++
		}
	}
	if refused < 1000 {
		t.Errorf("only %d of them were refused", refused)
	}
}

func TestEndlessQuantityInAPod(t *testing.T) {
	list := `{"items":[{"spec":{"containers":[{"resources":{"limits":{"cpu":"1e999999999"}}}]}}]}`
	if _, err := decodeList[corev1.Pod](strings.NewReader(list), podKind, &skippedItems{}, 0); err == nil || !strings.Contains(err.Error(), `line 1: a quantity out of range: "1e999999999"`) {
		t.Errorf("%v", err)
	}
}
