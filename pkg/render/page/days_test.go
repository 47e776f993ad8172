package page

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestMergedDaysShowWhatTheCalendarAllows(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		var segments []report.CalendarSegment
		at := time.Date(2026, time.March, 2, random.IntN(24), 0, 0, 0, time.UTC)
		for range 1 + random.IntN(12) {
			end := at.Add(time.Duration(1+random.IntN(8)) * 6 * time.Hour)
			segments = append(segments, report.CalendarSegment{From: metav1.NewTime(at), To: metav1.NewTime(end), Nodes: strconv.Itoa(random.IntN(2))})
			at = end
		}
		runs := dayRuns(segments, nil)
		for _, segment := range segments {
			for hour := segment.From.Time; hour.Before(segment.To.Time); hour = hour.Add(time.Hour) {
				if got := drawnAt(runs, hour); !slices.Equal(got, []string{segment.Nodes}) {
					t.Fatalf("%s is drawn as %q, want %s; calendar: %v", hour, got, segment.Nodes, segments)
				}
			}
		}
	}
}

func drawnAt(runs []dayRun, at time.Time) (nodes []string) {
	date := at.Truncate(day)
	for _, run := range runs {
		for _, s := range run.spans {
			hasDate := !date.Before(run.first) && !date.After(run.last)
			if hasDate && s.from <= at.Sub(date) && at.Sub(date) < s.to {
				nodes = append(nodes, s.nodes)
			}
		}
	}
	return nodes
}

func TestEachMomentHasItsOwnMark(t *testing.T) {
	for _, at := range []float64{0, 0.5, 1} {
		marks := spreadOut([]moment{{at: at}, {at: at}, {at: at}})
		if apart := marks[0].at < marks[1].at && marks[1].at < marks[2].at; !apart || marks[0].at <= 0 || marks[2].at >= 1 {
			t.Errorf("three moments at %v are drawn at %v, want three places within the picture", at, marks)
		}
	}
}
