package report

// Selection is what a list says of a question about the pods of workloads or of a
// selector.
type Selection struct {
	// Of is what was asked about, such as "deployment shop/web".
	Of string `json:"of"`
	// Pods are how many it has there; Explained how many of them are items of the
	// list, those that look worst.
	Pods      int `json:"pods"`
	Explained int `json:"explained"`
	// Refused is why the API server creates no more of them, such as a quota.
	Refused string `json:"refused,omitempty"`
	// Partial says that the data hold a part of the pods of their cluster, so that
	// there may be more.
	Partial bool `json:"partial,omitempty"`
	// Verdicts are groups of items with the same findings, or with one fix of their workload for one cause, the worst first, in the
	// order of the items.
	Verdicts []Verdict `json:"verdicts"`
	// NotExplained are the others by how they look, and JudgedBy to whom.
	NotExplained []PodState `json:"notExplained,omitempty"`
	JudgedBy     string     `json:"judgedBy,omitempty"`
	// NotRead lists the files of the input that may hold more workloads.
	NotRead []UnreadFile `json:"notRead,omitempty"`
	// Gaps are pods that were too many to be read.
	Gaps []Gap `json:"gaps,omitempty"`
}

// Verdict is the codes of findings that several pods have in common.
type Verdict struct {
	Codes []Code     `json:"codes"`
	Pods  []Metadata `json:"pods"`
}

// PodState counts pods that look the same to the API server.
type PodState struct {
	State string `json:"state"`
	Pods  int    `json:"pods"`
	// Dead is set if one of them has failed for good.
	Dead bool `json:"-"`
}
