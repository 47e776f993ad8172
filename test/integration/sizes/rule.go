//go:build unix

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// This file asks the plugin for the sizes of its rules. A trace can be too short for a review, so a bundle repeats its figures for 14 days.

// size is what the rules give a trace.
type size struct{ milliCPU, requestMiB, limitMiB float64 }

// Each trace is a workload with two containers. The memory request of the second equals its limit.
const (
	burstable = "burstable"
	limited   = "limited"
)

// sizesOf returns the sizes for the first half of each trace.
func sizesOf(ctx context.Context, traces []trace) ([]size, error) {
	dir, err := os.MkdirTemp("", "sizes")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	plugin, err := plane.BuildPlugin(ctx, filepath.Join("..", ".."), dir)
	if err != nil {
		return nil, err
	}
	bundle := filepath.Join(dir, "bundle")
	if err := writeBundle(bundle, traces); err != nil {
		return nil, err
	}
	out, errs, err := plane.Noderes(ctx, plugin, dir, "", "top", "workloads", "-A", "--since=14d", "--lower-limits", "--from", bundle, "-o=json")
	var r report.Report
	if err == nil {
		err = json.Unmarshal(out, &r)
	}
	if err != nil {
		return nil, fmt.Errorf("the review: %w\n%s", err, errs)
	}
	rows := map[[2]string]report.ReviewRow{}
	for _, row := range r.Review.Rows {
		rows[[2]string{row.Name, row.Container}] = row
	}
	sizes := make([]size, len(traces))
	for i, t := range traces {
		requests := rows[[2]string{workloadName(i), burstable}]
		limit := rows[[2]string{workloadName(i), limited}].Memory
		if requests.CPU.To == nil || requests.Memory.To == nil || limit.LimitTo == nil {
			return nil, fmt.Errorf("%s has no size: %s, %s, %s", t.Name, requests.CPU.Summary, requests.Memory.Summary, limit.Summary)
		}
		sizes[i] = size{milliCPU: float64(*requests.CPU.To), requestMiB: float64(*requests.Memory.To >> 20), limitMiB: float64(*limit.LimitTo >> 20)}
	}
	return sizes, nil
}

// writeBundle stores workloads whose requests are far above the usage of their traces.
func writeBundle(dir string, traces []trace) error {
	const (
		day  = 24 * time.Hour
		days = int(period / day)
	)
	now := time.Now().UTC().Truncate(day)
	ample := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1000"), corev1.ResourceMemory: resource.MustParse("16Ti")}
	containers := []corev1.Container{
		{Name: burstable, Image: "app", Resources: corev1.ResourceRequirements{Requests: ample}},
		{Name: limited, Image: "app", Resources: corev1.ResourceRequirements{Requests: ample, Limits: ample}},
	}
	var deployments appsv1.DeploymentList
	history := usage.History{From: now.Add(-period), Until: now, StepSeconds: int(day.Seconds())}
	for i, t := range traces {
		deployment := appsv1.Deployment{Namespace: namespace, Name: workloadName(i)}
		deployment.Spec.Template.Spec.Containers = containers
		deployments.Items = append(deployments.Items, deployment)
		milliCPU := int32(math.Ceil(quantile(present(t.MilliCPU[:half]), usage.Percentile)))
		peak := max(int32(math.Ceil(quantile(present(t.MemoryMiB[:half]), 1))), 1)
		record := usage.Workload{Kind: "Deployment", Namespace: namespace, Name: deployment.Name}
		for _, container := range containers {
			record.Containers = append(record.Containers, usage.Container{Name: container.Name, MilliCPUP99: &milliCPU,
				MilliCPU: slices.Repeat(usage.Steps{milliCPU}, days), MemoryMiB: slices.Repeat(usage.Steps{peak}, days)})
		}
		history.Workloads = append(history.Workloads, record)
	}
	files := map[string]any{"bundle.json": map[string]any{"formatVersion": 1, "capturedAt": now}, "cluster/deployments.json": deployments, usage.File: history}
	for _, empty := range []string{"pods", "horizontalpodautoscalers", "limitranges", "resourcequotas"} {
		files["cluster/"+empty+".json"] = json.RawMessage(`{"items": []}`)
	}
	if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(usage.File)), 0o700); err != nil {
		return err
	}
	for name, content := range files {
		data, err := json.Marshal(content)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), data, 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
