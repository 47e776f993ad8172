package history

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
)

// addInferredKills reads the series of the pods that restarted without a known cause, so that the review counts the kills that explain does.
func addInferredKills(ctx context.Context, server Server, ask UsageAsk, source usage.Source, builder *usage.Builder) {
	for _, suspects := range builder.Suspects() {
		pods, err := readPods(ctx, server, Ask{
			Window: prometheus.NewWindow(ask.Until, ask.Until.Sub(ask.From)), Subjects: []prometheus.Subject{suspects.Subject(source.Match)},
			Pods: ask.Pods, Metrics: prometheus.KillMetrics(),
		})
		if errors.Is(err, ErrNothing) {
			continue
		}
		builder.AddKills(suspects, pods, err)
	}
}

// readPods is like [Read], but parses the responses. After a [prometheus.PartialError], the history may be usable.
func readPods(ctx context.Context, server Server, ask Ask) (*prometheus.History, error) {
	answers, err := Read(ctx, server, ask)
	if err != nil {
		return nil, err
	}
	if len(answers.Failed) > 0 {
		return nil, firstQueryError(answers.Failed)
	}
	return prometheus.Read(func(path string) ([]byte, error) {
		return answers.Files[strings.TrimPrefix(path, prometheus.Folder+"/")], nil
	}, 0, time.Time{})
}
