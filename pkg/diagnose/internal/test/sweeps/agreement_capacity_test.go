package sweeps

import (
	"math"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// capacity compares the tables of nodes, pools, workloads and namespaces with explain and scan.
func (a agreement) capacity() {
	nodes, _ := top.Nodes(a.s, top.Options{})
	for _, row := range nodes.Nodes {
		node := a.reports["node/"+row.Name]
		for _, own := range node.NodeResources {
			if own.Requested != nil && row.Account != nil {
				inTop := row.Account.Resources[own.Name]
				a.check("node requests", node, inTop.Requested == *own.Requested && inTop.Allocatable == own.Allocatable, own, inTop)
			}
		}
	}
	pools, _ := top.NodePools(a.s, top.Options{})
	workloads, _ := top.Workloads(a.s, top.Options{})
	namespaces, _ := top.Namespaces(a.s, top.Options{})
	a.check("owner requests", a.scan, requestedCPU(workloads.Workloads) == requestedCPU(namespaces.Namespaces))
	a.podUsage(namespaces.Namespaces)
	kept := map[string]int{}
	for _, row := range workloads.Workloads {
		kept[row.Kind+" "+row.Namespace+"/"+row.Name] = ptr.Deref(row.Blocks, report.KeptNodes{}).Nodes
	}
	for _, r := range a.reports {
		if protected := r.Protected; protected != nil {
			inTop := kept[protected.Subject.Kind+" "+protected.Subject.Namespace+"/"+protected.Subject.Name]
			a.check("kept nodes of a pod", r, inTop == protected.Nodes, inTop, protected)
		}
		if r.Pool != nil {
			a.poolInTop(r, pools.NodePools)
		}
	}
	for _, blocker := range a.scan.Scan.KeptBy {
		isOfPod := slices.Contains([]report.Code{report.PodDoNotDisrupt, report.CAPodNotSafeToEvict, report.CALocalStorage}, blocker.Code)
		standsForItsKind := strings.HasPrefix(blocker.Object, "EphemeralRunner ") // each has one pod, so scan joins them
		if inTop, isWorkload := kept[blocker.Object]; isWorkload && isOfPod && !standsForItsKind {
			a.check("kept nodes", a.scan, inTop >= blocker.Nodes, inTop, blocker) // top counts all pools and protections
		}
	}
}

// podUsage compares the namespaces whose pods are all measured with the rows of those pods.
func (a agreement) podUsage(namespaces []report.TopOwner) {
	for _, namespace := range namespaces {
		table, _ := top.Pods(a.s, top.Options{Namespace: namespace.Name})
		pods := slices.DeleteFunc(table.Pods, func(row report.TopPod) bool {
			return row.Phase != "Running" || row.CPU.Used == nil || row.Memory.Current == nil
		})
		if len(pods) == 0 || len(pods) != namespace.Pods || namespace.MeasuredPods != namespace.Pods {
			continue
		}
		var millicores float64
		for _, row := range pods {
			millicores += *row.CPU.Used * 1000
		}
		inAccount := float64(*namespace.Resources["cpu"].Usage)
		a.check("pod usage", a.scan, math.Abs(millicores-inAccount) <= float64(len(pods)), namespace.Name, millicores, inAccount) // each pod is rounded
	}
}

func requestedCPU(rows []report.TopOwner) (sum int64) {
	for _, row := range rows {
		sum += row.Resources["cpu"].Requested
	}
	return sum
}

// poolInTop compares a pool whose nodes have all registered, and of which none is leaving.
func (a agreement) poolInTop(pool report.Report, rows []report.TopNodePool) {
	i := slices.IndexFunc(rows, func(row report.TopNodePool) bool {
		return row.Name == pool.Metadata.Name && row.Nodes == len(pool.Pool.Nodes)
	})
	if i < 0 {
		return
	}
	var requested int64
	var cost float64
	for _, node := range pool.Pool.Nodes {
		requested += node.CPU.Requested
		cost += ptr.Deref(node.HourlyCost, 0)
	}
	a.check("pool requests", pool, requested == rows[i].Resources["cpu"].Requested, requested, rows[i].Resources["cpu"])
	if inTop := rows[i].HourlyCost; inTop != nil && rows[i].UnpricedNodes == 0 {
		a.check("pool cost", pool, math.Abs(cost-*inTop) < 1e-4, cost, *inTop)
	}
}
