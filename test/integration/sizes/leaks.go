//go:build unix

package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/incidents"
)

const week = 7 * 24 * time.Hour

// judgeLeaks scores the rule for growth on the traces in files whose names spaces separate, each with and without a leak. The leak adds one peak evenly
// over the last week of a trace's first half. The limit is 1.1 times the new peak, and without a leak 1.25 times the peak.
func judgeLeaks(paths string) error {
	var all [][]float64
	for path := range strings.FieldsSeq(paths) {
		traces, err := readTraces(path)
		if err != nil {
			return err
		}
		for _, t := range traces {
			var samples []float64
			for _, sample := range t.MemoryMiB[:half] {
				if sample != nil {
					samples = append(samples, *sample)
				}
			}
			all = append(all, samples[max(len(samples)-int(week/traceStep), 0):])
		}
	}
	var errs []error
	for _, since := range []time.Duration{weekend, week} {
		var leaks, unchanged alarms
		for _, samples := range all {
			peak := max(slices.Max(samples), 1)
			leaking := slices.Clone(samples)
			for i := range leaking {
				leaking[i] += peak * float64(i) / float64(len(leaking))
			}
			leaks.add(leaking, 1.1*slices.Max(leaking), since)
			unchanged.add(samples, 1.25*peak, since)
		}
		fmt.Printf("With --since %s, scan finds %d of %d added leaks and explain %d; without one, they raise %d and %d alarms\n",
			since, leaks.ofScan, len(all), leaks.ofExplain, unchanged.ofScan, unchanged.ofExplain)
		errs = append(errs, atMost("alarms, against 1%", float64(unchanged.ofScan)/(0.01*float64(len(all))), 1))
		if since == week { // a shorter period has only a part of the leak
			errs = append(errs, atMost("missed leaks, against 15%", float64(len(all)-leaks.ofScan)/(0.15*float64(len(all))), 1))
		}
	}
	return errors.Join(errs...)
}

// alarms counts the containers whose growth is a warning.
type alarms struct{ ofScan, ofExplain int }

// add judges a container with these samples and this limit, in MiB. A scan first needs a sign, for which it reads longer steps.
func (a *alarms) add(samples []float64, limitMiB float64, since time.Duration) {
	const mebibyte = 1 << 20
	now := time.Unix(0, 0).Add(100 * week)
	window := prometheus.NewWindow(now, since)
	limit := limitMiB * mebibyte
	pod := &corev1.Pod{Namespace: namespace, Name: podName(0), Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app",
		Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{"memory": *resource.NewQuantity(int64(limit), resource.BinarySI)}}}}}}
	source := incidents.Source{Kubelet: prometheus.UsualLabels, Memory: prometheus.WorkingSet}
	signs := incidents.NewSigns(source, window, []*corev1.Pod{pod}, false)
	for _, q := range incidents.Queries(source, window, nil, true) {
		if steps := q.Request(source).Window; steps.From.Equal(window.From) {
			labels := map[string]string{"namespace": pod.Namespace, "pod": pod.Name, "container": "app"}
			signs.Add(q, []prometheus.Series{{Labels: labels, Points: lowsOf(peaksOf(samples, window, 1), steps)}})
		}
	}
	rise, rises := prometheus.RiseOf(peaksOf(samples, window, mebibyte))
	if rises && !rise.MayBeDailyLoad(limit) && rise.TimeTo(limit) <= prometheus.GrowthHorizon {
		a.ofExplain++
		a.ofScan += len(signs.Suspects())
	}
}

// peaksOf returns the highest sample of each step of a window at whose end the samples end.
func peaksOf(samples []float64, w prometheus.Window, unit float64) (points []prometheus.Point) {
	perStep := int(w.Step / traceStep)
	for at := w.From.Add(w.Step); !at.After(w.Until); at = at.Add(w.Step) {
		if end := len(samples) - int(w.Until.Sub(at)/traceStep); end > 0 {
			points = append(points, prometheus.Point{Millis: at.UnixMilli(), Value: unit * slices.Max(samples[max(end-perStep, 0):end])})
		}
	}
	return points
}

// lowsOf returns the lowest of the points in each step of a window.
func lowsOf(points []prometheus.Point, w prometheus.Window) (lows []prometheus.Point) {
	for _, p := range points {
		p.Millis = w.Until.Add(-w.Until.Sub(p.At()).Truncate(w.Step)).UnixMilli()
		if last := len(lows) - 1; last >= 0 && lows[last].Millis == p.Millis {
			lows[last].Value = min(lows[last].Value, p.Value)
		} else {
			lows = append(lows, p)
		}
	}
	return lows
}
