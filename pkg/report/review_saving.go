package report

// ReviewSaving is what the autoscalers would do after the edits of a review, compared with what they do without them.
type ReviewSaving struct {
	// Now is the size of the autoscaled pools. Saves is negative if the edits add nodes.
	Now   PlanSize `json:"now"`
	Saves PlanSize `json:"saves"`
	// Summary says all of this in words.
	Summary string `json:"summary"`
	// AddsPending is set if more pods would have no node.
	AddsPending bool `json:"addsPending,omitempty"`
	// KeptBy is the blocker that keeps the most nodes of the edited workloads.
	KeptBy *PlanKept `json:"keptBy,omitempty"`
}
