package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// prometheusVariable is the environment variable with the default for --prometheus.
const prometheusVariable = "NODERES_PROMETHEUS"

// noPrometheus is the value of --prometheus that disables history.
const noPrometheus = "none"

// historyOptions select a past time range, and the Prometheus to query.
type historyOptions struct {
	sinceFlag, untilFlag string
	url                  string
	headers, match       []string
	credentials          history.Credentials

	since time.Duration // 0 without --since
	until time.Time
}

// sinceHint is the hint for --since on a command that has no history.
const sinceHint = "--since applies only to pods, workloads, NodePools and nodes that are gone: use scan -A --since=12h, or explain deploy/NAME --since=12h"

func (o *historyOptions) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&o.sinceFlag, "since", "", "Add history from Prometheus, such as 12h or 7d")
	flags.StringVar(&o.untilFlag, "until", "", "With --since, the end of the time range (RFC 3339) instead of now")
	flags.StringVar(&o.url, "prometheus", "", "Prometheus-compatible URL. Default: $"+prometheusVariable+", then auto-discovery; \"none\" disables it. Without --since, it is queried only to size requests, and for an OOM kill that the node no longer records")
	flags.StringArrayVar(&o.headers, "prometheus-header", nil, "HTTP header for --prometheus, as NAME=VALUE, such as X-Scope-OrgID=prod. Can be repeated")
	flags.StringVar(&o.credentials.TokenFile, "prometheus-token-file", "", "File with a bearer token for --prometheus")
	flags.StringVar(&o.credentials.BasicFile, "prometheus-basic-auth-file", "", "File with USER:PASSWORD for --prometheus")
	flags.StringVar(&o.credentials.CAFile, "prometheus-ca-file", "", "File with the CA certificates to trust for --prometheus")
	flags.StringArrayVar(&o.match, "prometheus-match", nil, "Query only series with this label, as NAME=VALUE, such as cluster=prod. Can be repeated")
	setFlagGroup(flags, historyFlags, "until", "prometheus", "prometheus-header", "prometheus-token-file", "prometheus-basic-auth-file", "prometheus-ca-file", "prometheus-match")
	for _, name := range []string{"since", "until", "prometheus", "prometheus-header", "prometheus-match"} {
		mustRegisterCompletion(cmd, name, cobra.NoFileCompletions)
	}
}

// complete parses and validates --since and --until. It makes the cluster's suggested commands ask the same Prometheus.
func (o *historyOptions) complete(cluster *clusterOptions) error {
	cluster.prometheusFlags = o.flagsToRepeat()
	if o.sinceFlag == "" {
		if o.untilFlag != "" {
			return fmt.Errorf("--until=%s requires --since, such as --since=12h", o.untilFlag)
		}
		return nil
	}
	if o.url == noPrometheus {
		return errors.New("--since needs Prometheus and cannot be used with --prometheus=none")
	}
	var err error
	o.since, err = parseDurationFlag("--since", o.sinceFlag)
	if err != nil {
		return err
	}
	if o.untilFlag != "" {
		o.until, err = time.Parse(time.RFC3339, o.untilFlag)
		if err != nil {
			return fmt.Errorf("--until=%q is not an RFC 3339 time, such as 2026-11-30T07:00:00Z", o.untilFlag)
		}
		o.until = o.until.UTC()
		if o.until.After(time.Now().Add(time.Hour)) { // the hour allows for clock skew
			return fmt.Errorf("--until=%s is in the future: omit it to end the range now", o.untilFlag)
		}
	}
	return nil
}

// request builds the Prometheus history request from the flags and the environment. It returns nil if Prometheus is disabled.
// Without --since, Prometheus is queried only on demand.
func (o *historyOptions) request() (*collect.History, error) {
	if o.url == noPrometheus {
		return nil, nil
	}
	matchers, err := parseLabelMatchers(o.match)
	if err != nil {
		return nil, err
	}
	want := &collect.History{Since: o.since, Until: o.until, Match: matchers}
	address := o.url
	if address == "" {
		address = os.Getenv(prometheusVariable)
	}
	if address == noPrometheus {
		return nil, nil
	}
	if address == "" {
		if len(o.headers) > 0 || o.credentials.TokenFile+o.credentials.BasicFile+o.credentials.CAFile != "" {
			return nil, errors.New("headers and credentials require --prometheus=URL: they are never sent to a discovered server")
		}
		return want, nil
	}
	want.Server, err = o.serverAt(address)
	if err != nil {
		return nil, err
	}
	return want, nil
}

// parseLabelMatchers converts the NAME=VALUE pairs of --prometheus-match to PromQL label matchers.
func parseLabelMatchers(pairs []string) ([]string, error) {
	const labelNameBytes = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
	var matchers []string
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" || strings.Trim(name, labelNameBytes) != "" {
			return nil, fmt.Errorf("--prometheus-match=%q is not NAME=VALUE", pair)
		}
		matchers = append(matchers, fmt.Sprintf("%s=%q", name, strings.Trim(value, `"`)))
	}
	return matchers, nil
}

// serverAt returns the Prometheus server at a URL, with the headers and credentials from the flags.
func (o *historyOptions) serverAt(address string) (*history.Server, error) {
	o.credentials.Header = http.Header{}
	for _, pair := range o.headers {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--prometheus-header=%q is not NAME=VALUE", pair)
		}
		o.credentials.Header.Add(name, value)
	}
	server, err := history.AtURL(address, o.credentials)
	if err != nil {
		return nil, fmt.Errorf("--prometheus: %w", err)
	}
	return &server, nil
}

// read returns the snapshot's history for the requested time range.
func (o *historyOptions) read(s *snapshot.Snapshot) *diagnose.History {
	return diagnose.ReadHistory(s, o.since, o.until)
}

// withSinceHint suggests --since in the error for a pod or node that does not exist, or a workload without pods, because Prometheus may still have it.
// If the events of s could not be listed, or s is from --from and has none, it says that instead. s may be nil.
func (o *historyOptions) withSinceHint(err error, s *snapshot.Snapshot, live bool) error {
	var missing *diagnose.NotFoundError
	var noWorkload *workload.NotFoundError
	notInBundle := errors.As(err, &missing) && missing.What != "containers"
	podGone := collect.IsGone(err) && !errors.As(err, &noWorkload) && !errors.As(err, new(interface{ NamesOtherObject() }))
	var empty *workload.NoPodsError
	hasNoPods := errors.As(err, &empty) && empty.Selection == nil
	mayBeInHistory := notInBundle || podGone || hasNoPods || collect.IsNodeGone(err)
	if failure := eventListFailure(s); failure != nil && mayBeInHistory {
		return errors.Join(err, failure)
	}
	if hint := hintForOtherSubject(err, s); hint != nil && !live {
		return errors.Join(err, hint)
	}
	if o.since > 0 || !mayBeInHistory {
		return err
	}
	if !live && s != nil {
		if _, unread := s.Events(); unread != nil {
			return errors.Join(err, errors.New("the input has no events, which may show a removal; add them, or ask the cluster without --from"))
		}
		return errors.Join(err, errors.New("events last an hour; for an earlier removal, ask the cluster with --since=24h instead of --from"))
	}
	return errors.Join(err, errors.New("events last an hour; for an earlier removal, add --since=24h to read Prometheus"))
}

// eventListFailure returns an error that names a failed list of events, or nil.
func eventListFailure(s *snapshot.Snapshot) error {
	if s == nil {
		return nil
	}
	for _, read := range s.FailedReads() {
		if read.Path == "cluster/events.json" {
			return fmt.Errorf("events may show a removal, but the request to %s failed: %s", read.Request, cmp.Or(read.Detail, string(read.Reason)))
		}
	}
	return nil
}

// parseDurationFlag parses a positive duration of up to 31 days. It also accepts days, such as 7d.
func parseDurationFlag(flag, text string) (time.Duration, error) {
	const maxRange = 31 * 24 * time.Hour
	goDuration := text
	if days, ok := strings.CutSuffix(text, "d"); ok {
		var n int
		// The "!" makes Sscanf fail on any text after the number.
		if _, err := fmt.Sscanf(days+"!", "%d!", &n); err != nil || n > 31 {
			n = 0 // rejected below
		}
		goDuration = fmt.Sprintf("%dh", 24*n)
	}
	length, err := time.ParseDuration(goDuration)
	if err != nil || length <= 0 || length > maxRange {
		return 0, fmt.Errorf("%s=%q must be a positive duration of at most 31d, such as 24h or 7d", flag, text)
	}
	return length, nil
}
