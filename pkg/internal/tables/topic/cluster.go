package topic

import (
	"errors"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

const clusterFile = "cluster.json"

// Cluster saves the objects that top, scan, plan and drains read, with kubectl alone.
//
// kubectl get prints the same for a kind that has no object as for one that it may not list. So the third request runs only if the first
// two succeed, and prints a typed list. Package snapshot recognizes that sequence, and then takes a kind without objects as empty.
// Karpenter's kinds have a request of their own, because kubectl prints nothing if one of several kinds is unknown.
func Cluster() Next {
	get := func(args ...string) [][]string { return [][]string{append([]string{"kubectl", "get"}, args...)} }
	return Next{"Save the cluster, and ask again with --from " + clusterFile + ".", change.Steps{
		{Pipeline: get("nodes,pods,pdb,ev,deploy,rs,sts,ds,jobs,cj,hpa,pv,pvc,quota,limits", "-A", "-o", "json"), Output: clusterFile, Gate: true},
		{Pipeline: get("cm", "-A", "--field-selector", "metadata.name=cluster-autoscaler-status", "-o", "json"), Output: clusterFile, Append: true, Gate: true},
		{Pipeline: get("--raw", "/apis/policy/v1/poddisruptionbudgets"), Output: clusterFile, Append: true},
		{Pipeline: get("nodepools.karpenter.sh,nodeclaims", "-o", "json"), Output: clusterFile, Append: true, OnFailure: "Saved without Karpenter"},
	}}
}

// ErrUnsaved matches the errors of questions that the output of [Cluster] would answer. The command line prints that command below them.
var ErrUnsaved = errors.New("the input lacks objects")

// Unsaved is an [ErrUnsaved] with its own text.
type Unsaved string

func (u Unsaved) Error() string { return string(u) }

func (Unsaved) Unwrap() error { return ErrUnsaved }
