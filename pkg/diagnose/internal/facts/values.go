package facts

import (
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// LimitOrNil converts the result of reading a cgroup limit to the report's type. It returns nil if the read failed.
func LimitOrNil(l cgroup.Limit, err error) *report.Limit {
	if err != nil {
		return nil
	}
	return &report.Limit{Value: l.Bytes, Unlimited: l.Max}
}

// ValueOrNil converts the result of reading a counter to an optional value for the report. It returns nil if the read failed.
func ValueOrNil(v uint64, err error) *uint64 {
	if err != nil {
		return nil
	}
	return &v
}
