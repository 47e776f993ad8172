package prometheus

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

var (
	noon = time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC)
	pod  = types.NamespacedName{Namespace: "shop", Name: "web-0"}
)

func TestWindow(t *testing.T) {
	for _, c := range []struct {
		length, step time.Duration
		pages        int
	}{
		{30 * time.Second, time.Minute, 1},
		{12 * time.Hour, time.Minute, 1},
		{12*time.Hour + time.Second, 2 * time.Minute, 1},
		{7 * 24 * time.Hour, 15 * time.Minute, 4},
		{31 * 24 * time.Hour, 2 * time.Hour, 16},
	} {
		w := NewWindow(noon, c.length)
		pages := w.pages()
		if w.Step != c.step || w.Until.Sub(w.From) < c.length || len(pages) != c.pages {
			t.Errorf("%s: steps of %s in %d pages from %s", c.length, w.Step, len(pages), w.From)
		}
		at := w.From
		for _, window := range pages {
			if !window.From.Equal(at) || window.Until.Sub(window.From)%w.Step != 0 {
				t.Errorf("%s: a page from %s to %s after %s", c.length, window.From, window.Until, at)
			}
			at = window.Until
		}
		if !at.Equal(w.Until) {
			t.Errorf("%s: the pages end at %s", c.length, at)
		}
	}
}

func TestQuery(t *testing.T) {
	subject := Subject{Namespace: "shop", Pods: Named("web-0", "a.b"), Match: []string{`cluster="prod"`}}
	got := Metric{Name: Anon, Highest: true}.Queries(subject, OldLabels, NewWindow(noon, time.Hour), "")[0]
	want := `max_over_time(container_memory_rss{namespace="shop",pod_name=~"web-0|a\\.b",cluster="prod"}[60s])`
	if got.Query != want || got.File != "container_memory_rss-0.json" {
		t.Errorf("%s: %s", got.File, got.Query)
	}
}

func TestAnswers(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"a matrix", `{"status":"success","data":{"resultType":"matrix","result":[{"metric":{"pod":"a"},"values":[[1.5,"2"],[3,"NaN"],[4,"+Inf"]]}]}}`, "map[pod:a] [{1500 2}]"},
		{"an error", `{"status":"error","errorType":"execution","error":"query processing would load too many samples"}`, "too many samples"},
		{"a page to sign in", "\n<html><body>Sign in</body></html>", "a web page"},
		{"cut off", `{"status":"success","data":{"resultType":"matrix","result":[{"met`, "not a Prometheus response"},
		{"a vector", `{"status":"success","data":{"resultType":"vector","result":[]}}`, "range query"},
		{"a value that is none", `{"status":"success","data":{"resultType":"matrix","result":[{"metric":{},"values":[[1]]}]}}`, "not a pair"},
		{"nothing", "", "not a Prometheus response"},
	} {
		series, err := ParseAnswer([]byte(c.text))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(series[0].Labels, " ", series[0].Points)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s", c.name, got)
		}
	}
}

// history makes one of single answers, of which each point is a minute.
func historyOf(t *testing.T, series map[string]map[string][]float64) *History {
	t.Helper()
	w := NewWindow(noon, 12*time.Hour)
	index := Index{Server: "a test", Window: w}
	files := map[string][]byte{}
	for metric, byID := range series {
		q := Query{File: metric + ".json", Metric: metric, StepSeconds: 60, Labels: UsualLabels, Window: w}
		index.Queries = append(index.Queries, q)
		result := []any{}
		for id, values := range byID {
			pairs := [][2]any{}
			for i, v := range values {
				if v >= 0 {
					pairs = append(pairs, [2]any{w.From.Add(time.Duration(i+1) * time.Minute).Unix(), fmt.Sprint(v)})
				}
			}
			result = append(result, map[string]any{"metric": map[string]string{"namespace": "shop", "pod": "web-0", "container": "app", "id": id, "uid": id}, "values": pairs})
		}
		files[q.File], _ = json.Marshal(map[string]any{"status": "success", "data": map[string]any{"resultType": "matrix", "result": result}})
	}
	files["queries.json"], _ = json.Marshal(index)
	h, err := Read(func(path string) ([]byte, error) { return files[strings.TrimPrefix(path, Folder+"/")], nil }, 0, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestGrowths(t *testing.T) {
	for _, c := range []struct {
		name   string
		series map[string][]float64
		want   float64
	}{
		{"steady", map[string][]float64{"a": {5, 6, 8}}, 3},
		{"set back", map[string][]float64{"": {5, 9, 2, 3}}, 7},
		{"another cgroup after it", map[string][]float64{"a": {5, 9}, "b": {-1, -1, 2, 3}}, 7},
		{"a gap", map[string][]float64{"a": {5, -1, -1, 9}}, 4},
		{"one value", map[string][]float64{"a": {5}}, 0},
	} {
		got := 0.0
		for _, g := range historyOf(t, map[string]map[string][]float64{CPUSeconds: c.series}).Growths(CPUSeconds, pod, "app") {
			got += g.By
		}
		if got != c.want {
			t.Errorf("%s: grew by %v, not %v", c.name, got, c.want)
		}
	}
}

func FuzzParseAnswer(f *testing.F) {
	f.Add([]byte(`{"status":"success","data":{"resultType":"matrix","result":[{"metric":{"pod":"a"},"values":[[1.5,"2"],[3,"NaN"]]}]}}`))
	f.Add([]byte(`{"status":"error","error":"x"}`))
	f.Add([]byte(`[[1e400,"0x1p-2"]]`))
	f.Fuzz(func(t *testing.T, data []byte) {
		series, err := ParseAnswer(data)
		if err != nil && series != nil {
			t.Error("series beside an error")
		}
		for _, s := range series {
			for i, p := range s.Points {
				if i > 0 && p.Millis < s.Points[i-1].Millis {
					t.Error("not in the order of time")
				}
			}
		}
		_, _ = ParseSeries(data)
	})
}

// FuzzRead reads a list of queries and an answer that a stranger wrote.
func FuzzRead(f *testing.F) {
	f.Add([]byte(`{"server":"x","from":"2026-12-22T00:00:00Z","until":"2026-12-22T12:00:00Z","queries":[{"file":"a.json","metric":"kube_pod_container_status_restarts_total","stepSeconds":60,"labels":{"namespace":"namespace","pod":"pod","container":"container"}}]}`),
		[]byte(`{"status":"success","data":{"resultType":"matrix","result":[{"metric":{"namespace":"shop","pod":"web-0","container":"app"},"values":[[1798000000,"1"],[1798000060,"4"]]}]}}`))
	f.Fuzz(func(t *testing.T, index, answer []byte) {
		h, _ := Read(func(path string) ([]byte, error) {
			if path == IndexFile {
				return index, nil
			}
			return answer, nil
		}, 0, time.Time{})
		if h == nil {
			return
		}
		for _, name := range h.Pods() {
			for _, c := range h.Containers(name) {
				for _, e := range h.Ends(name, c) {
					if e.Count < 1 {
						t.Error("an end that was none")
					}
				}
				for _, l := range h.Lives(Anon, name, c) {
					RiseOf(l.Points)
				}
				if cells := h.Join(h.Throttled(name, c), 48); len(cells) != 48 {
					t.Error("cells are missing")
				}
			}
			h.Seen(name, 48)
		}
	})
}

func TestNoHistory(t *testing.T) {
	gone := errors.New("gone")
	if h, err := Read(func(string) ([]byte, error) { return nil, gone }, 0, time.Time{}); h != nil || !errors.Is(err, gone) {
		t.Errorf("%v, %v", h, err)
	}
}
