package scaledown

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/internal/week"
)

// BudgetQuestion is what the user asks about the budgets of NodePools.
type BudgetQuestion struct {
	// Wish is in the time zone of [Options], or nil.
	Wish *week.Wish
	// Files are the arguments of -f, for the commands that ask again.
	Files []string
	// Sources say how the NodePools of the files were read, by name.
	Sources map[string]PoolSource
	// ExpectsDrift judges a budget for Drifted although no node has drifted yet, as the check of a change must.
	ExpectsDrift bool
	// SingleFixes keeps each fix to the edit of its own finding.
	SingleFixes bool
	// LoadZone resolves a time zone that a budget names. Without it, such a budget is not converted to UTC.
	LoadZone func(name string) (*time.Location, error)
}

// PoolSource is what the NodePool of a file does not show itself.
type PoolSource struct {
	// ValuesKey is the path of its block in Helm values, to which a template may add budgets.
	ValuesKey string
	// Overlay is the kustomization that it was built from.
	Overlay string
	// Invalid says why the API server would reject it, for a field outside the budgets.
	Invalid string
	// UnknownFields lists the fields outside the budgets that no known version of Karpenter has.
	UnknownFields string
	// Default is set if the user gave no NodePool, so that it has only Karpenter's defaults.
	Default bool
}

// BudgetQuestionOf returns the user's options for checking NodePool disruption budgets, with which the cluster was read.
func BudgetQuestionOf(c *Cluster) BudgetQuestion { return c.options.Budgets }
