package history

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

// replicas returns a server whose request of each number is answered by a replica that has so many steps. The value of each result is
// that number of steps too.
func replicas(stepsAt func(request int) int) Server {
	var requests atomic.Int32
	return Server{Get: func(_ context.Context, _ string, form url.Values) ([]byte, error) {
		steps := stepsAt(int(requests.Add(1)))
		result := fmt.Sprintf(`{"metric":{"noderes_steps_with_data":"%d"},"values":[[60,"1"]]}`, steps)
		if strings.HasPrefix(form.Get("query"), "(asked) or ") {
			result += fmt.Sprintf(`,{"metric":{},"values":[[60,"%d"]]}`, steps)
		}
		return []byte(`{"status":"success","data":{"resultType":"matrix","result":[` + result + `]}}`), nil
	}}
}

// askThrice returns the values of three responses.
func askThrice(t *testing.T, server Server) (string, error) {
	t.Helper()
	connection, err := Connect(t.Context(), server, Cluster{Until: noon, Now: noon, Period: 14 * 24 * time.Hour, IsWide: true})
	if err != nil {
		t.Fatal(err)
	}
	return Use(connection, func(server Server) (string, error) {
		var values []float64
		for range 3 {
			series, _, err := querySeries(t.Context(), server, atMoment("asked", noon))
			if err != nil {
				return "", err
			}
			for _, s := range series {
				values = append(values, s.Points[0].Value)
			}
		}
		return fmt.Sprint(values), nil
	})
}

func TestEachResponseProvesItsPeriod(t *testing.T) {
	pick := func(isOld bool) int { return map[bool]int{true: 168, false: 3}[isOld] }
	for name, c := range map[string]struct {
		stepsAt func(request int) int
		want    string
	}{
		"one server":                    {func(int) int { return 120 }, "[120 120 120]"},
		"in turn":                       {func(request int) int { return pick(request%2 == 0) }, "[168 168 168]"},
		"the old replica is found late": {func(request int) int { return pick(request > firstProofs+1 && request%2 == 0) }, "[168 168 168]"},
		"the old replica goes":          {func(request int) int { return pick(request <= firstProofs) }, ""},
	} {
		got, err := askThrice(t, replicas(c.stepsAt))
		if got != c.want || errors.Is(err, errUnproven) != (c.want == "") {
			t.Errorf("%s: got %s, %v; want %s", name, got, err, c.want)
		}
	}
}

func TestStoreWithoutProofsIsStillRead(t *testing.T) {
	server := Server{Get: func(_ context.Context, _ string, form url.Values) ([]byte, error) {
		if strings.Contains(form.Get("query"), " @ ") {
			return nil, &StatusError{Code: http.StatusBadRequest, Text: "@ modifier is disabled"}
		}
		return []byte(`{"status":"success","data":{"resultType":"matrix","result":[{"metric":{},"values":[[60,"1"]]}]}}`), nil
	}}
	if got, err := askThrice(t, server); got != "[1 1 1]" {
		t.Errorf("%s, %v", got, err)
	}
}

func TestPartialResponseKeepsItsWarning(t *testing.T) {
	rest, _, isWhole := prometheus.CutProof([]byte(`{"status":"success","data":{"resultType":"matrix","result":[]},"warnings":["store down"]}`))
	if isWhole || prometheus.Warning(rest) != "store down" {
		t.Errorf("%v, %s", isWhole, rest)
	}
}
