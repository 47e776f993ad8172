package report

// Code names the cause a finding speaks of. Codes are stable: documented in
// docs/findings, never renamed.
type Code string

// Group is what a code belongs to; every report says at least one thing about
// each group that was asked about.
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
