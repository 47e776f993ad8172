package collect

import (
	"fmt"
	"slices"
	"testing"
)

func TestOnlyTheLatestCronRunsAreStored(t *testing.T) {
	s := driftedServer(t)
	schedule := func(pod, node string, minute int) {
		s.add("events", "shop", pod+".1", map[string]any{"involvedObject": map[string]any{"kind": "Pod", "namespace": "shop", "name": pod}, "reason": "Scheduled",
			"message": "Successfully assigned shop/" + pod + " to " + node, "lastTimestamp": fmt.Sprintf("2026-01-01T00:%02d:00Z", minute)})
	}
	for minute := range 5 {
		schedule(fmt.Sprintf("poll-2940000%d-bbbbb", minute), "k1", minute)
	}
	schedule("poll-29400009-bbbbb", "unmanaged", 9)
	schedule("api-6c9d7b5f48-bbbbb", "k1", 9)
	var stored []string
	for _, event := range s.collect(t, Request{Removal: WholeCluster}).EventsFor("Scheduled") {
		stored = append(stored, event.InvolvedObject.Name)
	}
	if want := []string{"poll-29400002-bbbbb", "poll-29400003-bbbbb", "poll-29400004-bbbbb"}; !slices.Equal(stored, want) {
		t.Errorf("stored %v, want %v", stored, want)
	}
}
