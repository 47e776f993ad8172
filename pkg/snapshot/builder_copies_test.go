package snapshot

import (
	"fmt"
	"strings"
	"testing"
)

func TestNewerStateCountsOrElseTheLast(t *testing.T) {
	const (
		early = `"uid":"1","creationTimestamp":"2026-01-01T00:00:00Z"`
		late  = `"uid":"2","creationTimestamp":"2026-01-02T00:00:00Z"`
	)
	for metadata, want := range map[[2]string]string{
		{`"resourceVersion":"10"`, `"resourceVersion":"9"`}: "0",
		{`"resourceVersion":"9"`, `"resourceVersion":"10"`}: "1",
		{late, early}:          "0",
		{early, late}:          "1",
		{early, early}:         "1",
		{early, `"labels":{}`}: "0",
	} {
		builder := NewBuilder()
		for i, fields := range metadata {
			pod := fmt.Sprintf(`{"kind":"Pod","metadata":{"name":"a",%s},"spec":{"hostname":"%d"}}`, fields, i)
			if _, err := builder.AddObjects(strings.NewReader(pod), "file", ""); err != nil {
				t.Fatal(err)
			}
		}
		s, err := builder.Build(Manifest{})
		if err != nil {
			t.Fatal(err)
		}
		stored, _ := s.File("cluster/pods.json")
		if pods, _ := s.Pods(); len(pods) != 1 || pods[0].Spec.Hostname != want || strings.Count(string(stored), "hostname") != 1 {
			t.Errorf("%v: got %s, want input %s", metadata, stored, want)
		}
	}
}
