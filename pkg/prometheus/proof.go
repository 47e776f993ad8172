package prometheus

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"
)

const (
	// proofLabel has the count, in the series by which a response proves its period.
	proofLabel = "noderes_steps_with_data"
	// proofSteps is into how many steps a proof divides the period, at most.
	proofSteps = 168
)

// Proof makes a response show how much of a period the server that gave it has. Behind one Service or URL, one replica can have 15 days
// and another 6 hours, and "no series" means "none" only from the first.
type Proof struct {
	// Expression counts the steps of the period in which a few pods have samples. Its value is the same at every time.
	Expression string
	// Steps is that count for a server that has the whole period.
	Steps int
}

// NewProof returns the proof for the series that a selector matches, in the period of that length before until.
func NewProof(selector string, until time.Time, length time.Duration) Proof {
	w := WindowOf(until, length, proofSteps)
	length = w.Until.Sub(w.From)
	count := fmt.Sprintf("count_over_time(count(%s)[%ds:%ds] @ %d)", selector, length/time.Second, w.Step/time.Second, w.Until.Unix())
	return Proof{Expression: fmt.Sprintf("count_values(%q, %s)", proofLabel, count), Steps: int(length / w.Step)}
}

// AddTo returns a query whose result also has the proof.
func (p Proof) AddTo(query string) string { return "(" + query + ") or " + p.Expression }

// CutProof returns a response without its proof, and the number of steps that it proves. isWhole is false if the response is an error or
// says that it is partial, and so proves nothing.
func CutProof(data []byte) (rest []byte, steps int, isWhole bool) {
	var response struct {
		Status string `json:"status"`
		Data   struct {
			ResultType string            `json:"resultType"`
			Result     []json.RawMessage `json:"result"`
		} `json:"data"`
		Warnings  []string `json:"warnings,omitempty"`
		IsPartial bool     `json:"isPartial,omitempty"`
	}
	if json.Unmarshal(data, &response) != nil || response.Status != "success" {
		return data, 0, false
	}
	response.Data.Result = slices.DeleteFunc(response.Data.Result, func(series json.RawMessage) bool {
		var proof struct {
			Metric map[string]string `json:"metric"`
		}
		if !bytes.Contains(series, []byte(proofLabel)) || json.Unmarshal(series, &proof) != nil || proof.Metric[proofLabel] == "" {
			return false
		}
		count, _ := strconv.Atoi(proof.Metric[proofLabel]) // anything else proves no step
		steps = min(max(count, 0), proofSteps+1)
		return true
	})
	rest, err := json.Marshal(response)
	if err != nil {
		return data, 0, false
	}
	return rest, steps, partial{response.Warnings, response.IsPartial}.warning() == ""
}
