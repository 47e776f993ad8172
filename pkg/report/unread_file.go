package report

// UnreadFile is a file, chart or kustomization of the input that may hold a workload, and was not read.
type UnreadFile struct {
	File   string `json:"file"`
	Reason string `json:"reason"`
	// Command checks it, if one can.
	Command string `json:"command,omitempty"`
}
