package screen

// Label names a row. The list is closed, so that a rule cannot invent a label. Add one here rather than misuse another.
type Label int

// The labels. A row without one continues the row above it.
const (
	NoLabel Label = iota

	// Facts.
	Status
	Cause
	Message
	When
	Memory
	CPU
	Requests
	Usage
	Limits
	Probe
	Pods
	Down
	Node
	Nodes
	Budget
	NUMA
	Applied
	Drawback
	Detail

	// Actions.
	Fix
	Next
	Wait
	OK

	// Parts of an action.
	Changes
	Warning
	Step
	Verify
	Instead

	// The end of an answer.
	Note
	Missing
	Also
	Evidence

	endOfLabels
)

var labelTexts = [endOfLabels]string{
	Status: "Status", Cause: "Cause", Message: "Message", When: "When", Memory: "Memory", CPU: "CPU", Requests: "Requests", Usage: "Usage",
	Limits: "Limits", Probe: "Probe", Pods: "Pods", Node: "Node", Nodes: "Nodes", Budget: "Budget", NUMA: "NUMA", Applied: "Applied",
	Down: "Down", Drawback: "Drawback", Detail: "Detail",
	Fix: "Fix", Next: "Next", Wait: "Wait", OK: "OK",
	Changes: "Changes", Warning: "Warning", Step: "Step", Verify: "Verify", Instead: "Instead",
	Note: "Note", Missing: "Missing", Also: "Also", Evidence: "Evidence",
}

// String is the label as a screen shows it.
func (l Label) String() string { return labelTexts[l] }

// IsFact reports whether the label belongs above the action.
func (l Label) IsFact() bool { return l < Fix }

// IsAction reports whether the label is one of the four actions.
func (l Label) IsAction() bool { return l >= Fix && l <= OK }

// IsAside reports whether a row with the label counts against [MaxAsides].
func (l Label) IsAside() bool { return l == Warning || l == Instead || l == Note || l == Missing }

// Row returns a row with this label that has only text.
func (l Label) Row(text string) Row { return Row{Label: l, Text: text} }
