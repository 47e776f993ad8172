package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// waitNotice is the text above a terminal's progress line while debug pods start: the answer so far, and what the command waits for.
type waitNotice struct {
	line *progressLine
	// printsOnInterrupt is set if Ctrl-C gives a report.
	printsOnInterrupt bool

	mu     sync.Mutex
	answer string
	// states has those of the debug pods that are slow to start, by node.
	states map[string]string
	shown  string
}

func (n *waitNotice) setAnswer(answer *report.Answer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.answer = "From the API so far: " + answer.Heading() + " " + answer.Subject + ": " + answer.Headline
	n.update()
}

// setState is for [collect.NodePods.SlowStart].
func (n *waitNotice) setState(node, state string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.states == nil {
		n.states = map[string]string{}
	}
	n.states[node] = state
	if state == "" {
		delete(n.states, node)
	}
	n.update()
}

func (n *waitNotice) update() {
	var paragraphs []string
	if n.answer != "" {
		paragraphs = append(paragraphs, n.answer)
	}
	if len(n.states) > 0 {
		paragraphs = append(paragraphs, n.describeWait())
	}
	if text := strings.Join(paragraphs, "\n"); text != n.shown && n.line.isTerminal {
		n.shown = text
		n.line.meanwhile(paragraphs...)
	}
}

func (n *waitNotice) describeWait() string {
	node := slices.Min(slices.Collect(maps.Keys(n.states)))
	text := fmt.Sprintf("The debug pod on node %s has not started yet (%s).", node, n.states[node])
	switch {
	case !n.printsOnInterrupt:
		return text
	case n.answer == "":
		return text + " Ctrl-C prints what is known."
	}
	return text + " Ctrl-C prints this answer."
}
