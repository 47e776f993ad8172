package worlds

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/past"
	"github.com/noderes/kubectl-noderes/test/past/kills"
)

// A store is how one differs from Prometheus, by its documentation. Request may change the form, or reject it with a status.
type store struct {
	request func(path string, form url.Values) int
	answer  func([]byte) []byte
}

func (s store) serve(t *testing.T, series []past.Series, query string) history.Server {
	t.Helper()
	mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = r.ParseForm()
		if s.request != nil {
			if status := s.request(r.URL.Path, r.Form); status != 0 {
				http.Error(w, `{"message":"Missing Authentication Token, or not supported"}`, status)
				return
			}
		}
		data, err := past.Server(series).Get(r.Context(), r.URL.Path, r.Form)
		if err != nil {
			t.Error(err)
		}
		if s.answer != nil {
			data = s.answer(data)
		}
		_, _ = w.Write(data)
	}))
	t.Cleanup(mock.Close)
	server, err := history.AtURL(mock.URL+query, history.Credentials{})
	if err != nil {
		t.Fatal(err)
	}
	return server
}

func rejectIf(status int, is bool) int {
	if is {
		return status
	}
	return 0
}

func TestKillsInEveryStore(t *testing.T) {
	number := func(form url.Values, name string) int { n, _ := strconv.Atoi(form.Get(name)); return n }
	end := morning.Add(11 * time.Minute)
	series := kills.Series(end)
	for name, s := range map[string]store{
		"Prometheus": {},
		"a query frontend that rounds times down": {request: func(_ string, form url.Values) int {
			for _, name := range []string{"start", "end"} {
				form.Set(name, strconv.Itoa(number(form, name)-number(form, name)%max(1, number(form, "step"))))
			}
			return 0
		}},
		"Google": {request: func(_ string, form url.Values) int {
			return rejectIf(http.StatusBadRequest, strings.Contains(fmt.Sprint(form), "__name__=~"))
		}},
		"Azure": {
			request: func(path string, form url.Values) int {
				length := time.Duration(number(form, "end")-number(form, "start")) * time.Second
				return rejectIf(http.StatusNotImplemented, length > 32*24*time.Hour || (path == "/api/v1/series" && (length > 12*time.Hour || strings.Contains(fmt.Sprint(form), "=~"))))
			},
			answer: func(data []byte) []byte { return bytes.ReplaceAll(data, []byte("OOMKilled"), []byte("oomkilled")) },
		},
	} {
		if err := kills.Check(t.Context(), s.serve(t, series, ""), end, 0, 5); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Stores with an allowlist of metrics may lack the pod's creation time, or the time of the last termination too.
func TestKillsWithoutCreationTime(t *testing.T) {
	for _, without := range [][]string{{prometheus.Created}, {prometheus.Created, prometheus.LastFinished}} {
		series := slices.DeleteFunc(kills.Series(morning), func(s past.Series) bool { return slices.Contains(without, s.Labels["__name__"]) })
		if err := kills.Check(t.Context(), history.Server{Get: past.Server(series).Get}, morning, 0); err != nil {
			t.Errorf("without %v: %v", without, err)
		}
	}
}

func ask(since time.Duration, uids ...types.UID) history.Ask {
	a := history.Ask{Window: prometheus.NewWindow(morning, since), Metrics: prometheus.Metrics(), Subjects: []prometheus.Subject{{Namespace: "kills", Pods: ".+"}}}
	for _, uid := range uids {
		a.Pods = append(a.Pods, prometheus.PresentPod{Namespace: "kills", Name: strings.TrimPrefix(string(uid), "uid-"), UID: uid})
	}
	return a
}

func read(t *testing.T, server history.Server, a history.Ask) (*prometheus.History, error) {
	t.Helper()
	answers, err := history.Read(t.Context(), server, a)
	if err != nil {
		return nil, err
	}
	live := map[types.UID]bool{}
	for _, pod := range a.Pods {
		live[pod.UID] = true
	}
	return prometheus.ReadOf(func(file string) ([]byte, error) { return answers.Files[path.Base(file)], nil }, 0, time.Time{}, live)
}

func restarts(h *prometheus.History, pod string) (n int) {
	for _, e := range h.Ends(types.NamespacedName{Namespace: "kills", Name: pod}, "app") {
		n += e.Count
	}
	return n
}

func TestPartialResponse(t *testing.T) {
	for field, partial := range map[string]bool{`"warnings":["store down"]`: true, `"isPartial":true`: true, `"warnings":["PromQL info: no counter"]`: false} {
		server := store{answer: func(data []byte) []byte { return append([]byte("{"+field+","), data[1:]...) }}.serve(t, kills.Series(morning), "")
		h, err := read(t, server, ask(8*time.Hour))
		if h == nil || errors.As(err, new(*prometheus.PartialError)) != partial || h.Complete(types.NamespacedName{Namespace: "kills", Name: "before"}) == partial {
			t.Errorf("%s: %v", field, err)
		}
		totals := prometheus.Totals{}
		err = history.Sum(t.Context(), server, ask(8*time.Hour), totals)
		if rows := totals.Sorted(); errors.As(err, new(*prometheus.PartialError)) != partial || len(rows) != 4 || rows[0].Partial != partial {
			t.Errorf("%s: top has %d rows, %v", field, len(rows), err)
		}
	}
}

// relabelled copies series with other labels; an empty value removes the label.
func relabelled(all []past.Series, change func(labels map[string]string)) []past.Series {
	all = slices.Clone(all)
	for i := range all {
		all[i].Labels = maps.Clone(all[i].Labels)
		change(all[i].Labels)
	}
	return all
}

func TestNamesakes(t *testing.T) {
	for _, label := range []string{"k8s_cluster", "env"} {
		ours := relabelled(kills.Series(morning), func(l map[string]string) { l[label] = "prod" })
		theirs := relabelled(kills.Series(morning), func(l map[string]string) {
			l[label] = "staging"
			l["id"] = strings.ReplaceAll(l["id"], "uid", "other")
			l["uid"] = strings.ReplaceAll(l["uid"], "uid", "other")
			l["pod"] = map[string]string{"steady": "before", "late": "only-there"}[l["pod"]]
		})
		server := history.Server{Get: past.Server(slices.Concat(ours, theirs)).Get}
		h, err := read(t, server, ask(8*time.Hour, "uid-before"))
		if err != nil || restarts(h, "before") != 0 || restarts(h, "only-there") != 0 || restarts(h, "steady") != 3 {
			t.Errorf("%s: the other cluster's restarts are counted, or ours are not: %v", label, err)
		}
		if _, err := read(t, server, ask(8*time.Hour)); err == nil || !strings.Contains(err.Error(), "--prometheus-match "+label) {
			t.Errorf("%s, without a live pod: %v", label, err)
		}
	}
}

// A label that only sounds like that of a cluster refuses nothing if the present pods show that it varies among them.
func TestLabelOfDatabaseClusters(t *testing.T) {
	series := relabelled(kills.Series(morning), func(l map[string]string) { l["db_cluster"] = l["pod"] })
	server := history.Server{Get: past.Server(series).Get}
	question := ask(8 * time.Hour)
	for _, name := range []string{"before", "steady"} {
		question.Pods = append(question.Pods, prometheus.PresentPod{Namespace: "kills", Name: name, UID: types.UID("uid-" + name)})
	}
	if h, err := read(t, server, question); err != nil || restarts(h, "steady") != 3 {
		t.Errorf("the restarts are not counted: %v", err)
	}
}

func TestLabelsThatChange(t *testing.T) {
	someClustered := relabelled(kills.Series(morning), func(l map[string]string) {
		if l["uid"] != "" {
			l["cluster"] = "prod"
		}
	})
	var uidDropped []past.Series
	for _, s := range kills.Series(morning) {
		i := slices.IndexFunc(s.Samples, func(sample past.Sample) bool { return sample.At.After(morning.Add(-time.Hour)) })
		if i > 0 {
			uidDropped = append(uidDropped, relabelled([]past.Series{{Labels: s.Labels, Samples: s.Samples[i:]}}, func(l map[string]string) { delete(l, "uid") })...)
			s.Samples = s.Samples[:i]
		}
		uidDropped = append(uidDropped, s)
	}
	for name, series := range map[string][]past.Series{"cluster on some series": someClustered, "uid dropped": uidDropped} {
		if h, err := read(t, history.Server{Get: past.Server(series).Get}, ask(8*time.Hour)); err != nil || restarts(h, "steady") != 3 {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRareScrapes(t *testing.T) {
	throttled := func(at time.Time) float64 {
		return map[bool]float64{true: 0.8}[at.After(morning.Add(-4*time.Hour)) && at.Before(morning.Add(-2*time.Hour))]
	}
	began := morning.Add(-100 * time.Hour)
	world := past.World{Every: 5 * time.Minute, Late: time.Minute + time.Second, Pods: []past.Pod{{Namespace: "shop", Name: "web-0", UID: "u", Node: "n1", Began: began,
		Containers: []past.Container{{Name: "app", CPULimit: 1, Lives: []past.Life{{Start: began, Use: past.Always(0.5), Throttled: throttled}}}}}}}
	r, err := Explain(t.Context(), world, 8*time.Hour, morning, morning)
	i := slices.IndexFunc(r.Findings, func(f report.Finding) bool {
		return f.Code == report.CPUQuotaThrottled || f.Code == report.CPUQuotaBurstThrottled
	})
	if err != nil || i < 0 || (duration(r.Findings[i].Headline)-2*time.Hour).Abs() > 10*time.Minute {
		t.Errorf("throttled for 2 hours: %v, %+v", err, r.Answer)
	}
}

func TestAddress(t *testing.T) {
	server := store{request: func(_ string, form url.Values) int {
		return rejectIf(http.StatusForbidden, form.Get("extra_label") != "env=prod")
	}}
	with := server.serve(t, kills.Series(morning), "?extra_label=env%3Dprod")
	if _, err := read(t, with, ask(time.Hour)); err != nil || strings.Contains(with.Name, "prod") {
		t.Errorf("%s: %v", with.Name, err)
	}
	if _, err := read(t, server.serve(t, nil, ""), ask(time.Hour)); err == nil || !strings.Contains(err.Error(), "aws-sigv4-proxy") {
		t.Errorf("Amazon's answer to an unsigned request: %v", err)
	}
}
