package snapshot

import (
	"bytes"
	"fmt"
	"testing"
	"time"
)

func TestTooManyEventsKeepTheNewest(t *testing.T) {
	const total = maxListItems + 1000
	start := time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC)
	var text bytes.Buffer
	for i := range total {
		second := i * 7 % total // not in the order of their age
		fmt.Fprintf(&text, `{"apiVersion":"v1","kind":"Event","metadata":{"name":"e%d"},"count":%[1]d,"lastTimestamp":%q}`+"\n",
			second, start.Add(time.Duration(second)*time.Second).Format(time.RFC3339))
	}
	s, err := Read(&text, "events.json")
	if err != nil {
		t.Fatal(err)
	}
	events, err := s.Events()
	if err != nil || len(events) < maxListItems*3/4 {
		t.Fatalf("%d events: %v", len(events), err)
	}
	dropped := total - len(events)
	for _, event := range events {
		if int(event.Count) < dropped {
			t.Fatalf("event %d is kept, although %d are dropped", event.Count, dropped)
		}
	}
	if reads := s.FailedReads(); len(reads) != 1 || reads[0].Reason != ReasonTooLarge {
		t.Errorf("failed reads: %+v", reads)
	}
}
