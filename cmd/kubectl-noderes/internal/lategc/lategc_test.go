package lategc

import (
	"runtime"
	"runtime/debug"
	"testing"
	"time"
)

func TestUsualPercentReturnsAfterTheFirstCollection(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	postponeFirstCollection()
	if got := currentPercent(); got != firstPercent {
		t.Errorf("got GOGC=%d before the first collection, want %d", got, firstPercent)
	}
	runtime.GC()
	for deadline := time.Now().Add(time.Minute); currentPercent() == firstPercent; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("got GOGC=%d after the first collection, want 100", firstPercent)
		}
	}
}

func TestCommandsOwnPercentIsKept(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(50))
	restorePercent(100)
	if got := currentPercent(); got != 50 {
		t.Errorf("got GOGC=%d, want 50", got)
	}
}
