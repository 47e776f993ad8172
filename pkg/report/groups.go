package report

// Code identifies the cause of a finding. Codes are documented in docs/findings and never renamed.
type Code string

// Group is the theme of a code. A report has at least one finding for each group that was checked.
type Group string

// Groups of the catalogue.
const (
	GroupCPU       Group = "CPU time"
	GroupMemory    Group = "Memory"
	GroupPlacement Group = "Placement"
	GroupAdmission Group = "Admission"
	GroupStart     Group = "Start"
	GroupShrinking Group = "Scale-down"
	GroupNode      Group = "Node"
	GroupEvidence  Group = "Evidence"
)
