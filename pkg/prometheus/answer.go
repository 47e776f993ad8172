package prometheus

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Point is a value at one moment, in milliseconds since 1970.
type Point struct {
	Millis int64
	Value  float64
}

// At is its moment.
func (p Point) At() time.Time { return time.UnixMilli(p.Millis).UTC() }

// UnmarshalJSON parses a Prometheus sample, which is a pair of Unix seconds and a quoted value, such as [1700000000, "1.5"].
func (p *Point) UnmarshalJSON(data []byte) error {
	inside, opened := bytes.CutPrefix(bytes.TrimSpace(data), []byte("["))
	inside, closed := bytes.CutSuffix(inside, []byte("]"))
	at, value, pair := strings.Cut(string(inside), ",")
	seconds, err := strconv.ParseFloat(strings.TrimSpace(at), 64)
	if isPair := opened && closed && pair; !isPair || err != nil || math.Abs(seconds) > maxSeconds {
		return errNoPoint
	}
	text, err := strconv.Unquote(strings.TrimSpace(value))
	if err != nil {
		return errNoPoint
	}
	v, err := strconv.ParseFloat(text, 64)
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return errNoPoint
	}
	*p = Point{int64(math.Round(seconds * 1000)), v}
	return nil
}

// maxSeconds is the year 9999, the last that RFC 3339 can write.
const maxSeconds = 253402300800

var errNoPoint = errors.New("a sample is not a pair of a timestamp and a string")

// Series is one of an answer: its labels and its values in the order of time.
type Series struct {
	Labels map[string]string
	Points []Point
}

// ServerError is the error that Prometheus returns for a query.
type ServerError struct{ Type, Text string }

func (e *ServerError) Error() string {
	if e.Text == "" {
		return e.Type
	}
	return e.Text
}

// ParseAnswer reads the answer to a range query. Values that are no numbers are left out, as where a series ends.
func ParseAnswer(data []byte) ([]Series, error) {
	series, _, err := ParseWithWarning(data)
	return series, err
}

// partial are the fields by which a server says that some of its stores did not answer: warnings in Prometheus and Thanos, isPartial in
// VictoriaMetrics.
type partial struct {
	Warnings  []string `json:"warnings"`
	IsPartial bool     `json:"isPartial"`
}

// warning returns the reason why the response is incomplete, or "".
func (p partial) warning() string {
	for _, text := range p.Warnings {
		if text != "" && !strings.HasPrefix(text, "PromQL ") { // PromQL warnings are about the query, not about missing data
			return strings.ToValidUTF8(text[:min(len(text), 200)], "")
		}
	}
	if p.IsPartial {
		return "some storage nodes did not respond"
	}
	return ""
}

// Warning returns the reason why a Prometheus response is incomplete, or "".
func Warning(data []byte) string {
	var p partial
	_ = json.Unmarshal(data, &p)
	return p.warning()
}

// PartialError reports that a server returned only part of its data.
type PartialError struct {
	Warning string
	// From and Until bound the data that came; they are zero if none did.
	From, Until time.Time
}

func (e *PartialError) Error() string {
	text := "partial response: " + e.Warning
	if !e.From.IsZero() {
		text += fmt.Sprintf("; the data cover %s to %s", e.From.Format(time.RFC3339), e.Until.Format(time.RFC3339))
	}
	return text
}

// ParseWithWarning parses the response to a range query into series with sorted, finite points. warning is set if the response is incomplete.
func ParseWithWarning(data []byte) (series []Series, warning string, err error) {
	var answer struct {
		partial
		Status    string `json:"status"`
		ErrorType string `json:"errorType"`
		Error     string `json:"error"`
		Data      struct {
			ResultType string `json:"resultType"`
			Result     []struct {
				Metric map[string]string `json:"metric"`
				Values []Point           `json:"values"`
			} `json:"result"`
		} `json:"data"`
	}
	if err := json.Unmarshal(data, &answer); err != nil {
		if answer.Status == "error" { // the fields that were decoded still explain the failure
			return nil, "", &ServerError{answer.ErrorType, answer.Error}
		}
		return nil, "", errNotPrometheus(data, err)
	}
	switch {
	case answer.Status == "error":
		return nil, "", &ServerError{answer.ErrorType, answer.Error}
	case answer.Status != "success" || answer.Data.ResultType != "matrix":
		return nil, "", errors.New("not a Prometheus response to a range query")
	}
	out := make([]Series, 0, len(answer.Data.Result))
	for _, r := range answer.Data.Result {
		points := slices.DeleteFunc(r.Values, func(p Point) bool { return math.IsNaN(p.Value) || math.IsInf(p.Value, 0) })
		slices.SortStableFunc(points, func(left, right Point) int { return int(min(max(left.Millis-right.Millis, -1), 1)) })
		out = append(out, Series{r.Metric, points})
	}
	return out, answer.warning(), nil
}

// errNotPrometheus describes a response that is not Prometheus JSON.
func errNotPrometheus(data []byte, err error) error {
	if bytes.HasPrefix(bytes.TrimSpace(data), []byte("<")) {
		return errors.New("the response is a web page: the URL needs a login, or is not a Prometheus API")
	}
	return fmt.Errorf("not a Prometheus response: %w", err)
}
