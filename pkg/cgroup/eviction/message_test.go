package eviction

import (
	"reflect"
	"testing"
)

func TestShortenedMessageKeepsItsFigures(t *testing.T) {
	want := Message{Kind: NodeLow, Resource: "memory", Threshold: "1.5Gi", Available: "900Ki", Consumers: []Consumer{{Name: "app", Usage: "20Mi", Request: "0"}}}
	for _, low := range []string{"memory. ", "memory\n"} {
		for _, threshold := range []string{"Threshold quantity: 1.5Gi, available: 900Ki. ", "Threshold: 1.5Gi, available: 900Ki.\n", "threshold 1.5Gi; available 900Ki "} {
			for _, end := range []string{"", ".", ", has larger consumption of memory. "} {
				text := "The node was low on resource: " + low + threshold + "Container app was using 20Mi, request is 0" + end
				if got := ParseMessage(text); !reflect.DeepEqual(got, want) {
					t.Errorf("%q: %+v", text, got)
				}
			}
		}
	}
}

func TestCutMessageHasNoWrongFigure(t *testing.T) {
	const text = "The node was low on resource: memory. Threshold quantity: 600Mi, available: 549156Ki. Container app was using 500Mi, request is 100Mi, has larger"
	for end := range len(text) {
		m := ParseMessage(text[:end])
		wrongRequest := len(m.Consumers) > 0 && m.Consumers[0].Request != "100Mi"
		if wrongRequest || (m.Available != "" && m.Available != "549156Ki") {
			t.Errorf("%q: %+v", text[:end], m)
		}
	}
}
