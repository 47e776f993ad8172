package collect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

// HistoryTotals sums the history of all pods of a namespace. If namespace is "", it queries each namespace in turn.
func HistoryTotals(ctx context.Context, client *Client, want History, namespace string, now time.Time, forwarding Forwarding) (prometheus.Totals, prometheus.Window, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := newCollector(ctx, client, Request{Forwarding: forwarding})
	var window prometheus.Window
	namespaces := []string{namespace}
	if namespace == "" {
		all, err := listSortedNamespaces(ctx, client)
		if err != nil {
			return nil, window, err
		}
		namespaces = all
	}
	now = cmp.Or(client.api.ServerTime(), now)
	window = prometheus.NewWindow(cmp.Or(want.Until, now), want.Since)
	question := historyQuestion{Window: window, now: now, isWide: true, namespace: namespace}
	var partial *prometheus.PartialError
	totals, server, err := readHistory(ctx, c, &want, question, func(ctx context.Context, source confirmed) (prometheus.Totals, error) {
		partial = nil
		all := prometheus.Totals{}
		hasData := false
		for _, name := range namespaces {
			ask := history.Ask{Window: window, Pods: source.pods, Subjects: []prometheus.Subject{{Namespace: name, Pods: ".+", Match: source.match}}}
			err := history.Sum(ctx, source.Server, ask, all)
			if errors.As(err, &partial) { // partial totals are still used, and the user is notified below
				err = nil
			}
			if err != nil && err != history.ErrNothing {
				return nil, err
			}
			hasData = hasData || err == nil
		}
		if !hasData {
			return nil, history.ErrNothing
		}
		return all, nil
	})
	if err == nil && want.Used != nil {
		want.Used(server)
	}
	if err == nil && partial != nil {
		want.notifyLost(partial.Error())
	}
	return totals, window, err
}

// listSortedNamespaces returns the names of all namespaces in alphabetical order.
func listSortedNamespaces(ctx context.Context, client *Client) ([]string, error) {
	var namespaces []string
	err := client.api.Each(ctx, "/api/v1/namespaces", nil, apiclient.MetadataOnly, func(l apiclient.ListItem) error {
		var one metav1.PartialObjectMetadata
		if err := l.Decode(&one); err != nil {
			return fmt.Errorf("a list item is not a namespace")
		}
		namespaces = append(namespaces, one.Name)
		return nil
	})
	if err != nil {
		return nil, apiclient.WrapError(err, "", "list namespaces")
	}
	slices.Sort(namespaces)
	return namespaces, nil
}
