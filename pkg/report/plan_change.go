package report

// ObjectAction is what the files of plan -f do to an object.
type ObjectAction string

// ObjectApplied is for an object whose other side was not read, so that it may be new, changed or the same.
const (
	ObjectAdded   ObjectAction = "added"
	ObjectChanged ObjectAction = "changed"
	ObjectDeleted ObjectAction = "deleted"
	ObjectApplied ObjectAction = "applied"
)

// PlanChange is an object that the files add, change or delete.
type PlanChange struct {
	Object string       `json:"object"`
	Action ObjectAction `json:"action"`
	// Keys are the first that differ, and MoreKeys counts the others.
	Keys     []PlanKey `json:"keys,omitempty"`
	MoreKeys int       `json:"moreKeys,omitempty"`
	// NotRendered is set if another program makes objects of it, which were not seen.
	NotRendered bool `json:"notRendered,omitempty"`
}

// PlanKey is a changed field. It has no values if they could be private or are not known.
type PlanKey struct {
	Key string `json:"key"`
	Old string `json:"old,omitempty"`
	New string `json:"new,omitempty"`
}

// ConsequenceKind is a name that --accept takes.
type ConsequenceKind string

// The kinds, in the order in which they lead a report. The last two are those of [PlanUnchecked].
const (
	ConsequenceData       ConsequenceKind = "data"       // a node with local data is removed
	ConsequenceDeletion   ConsequenceKind = "deletion"   // nodes go with their NodePool, or a NodePool loses its class
	ConsequenceDrift      ConsequenceKind = "drift"      // nodes drift, or may
	ConsequencePending    ConsequenceKind = "pending"    // pods find no node
	ConsequenceFinding    ConsequenceKind = "finding"    // a rule reports a new problem
	ConsequenceSpot       ConsequenceKind = "spot"       // pods may now run on spot nodes
	ConsequenceReplicas   ConsequenceKind = "replicas"   // an HPA changes the number of pods
	ConsequenceCost       ConsequenceKind = "cost"       // the cluster settles at another size
	ConsequenceUnrendered ConsequenceKind = "unrendered" // only rendering would show the effect
	ConsequenceUnknown    ConsequenceKind = "unknown"    // a value, a field, a kind or the usage is not known
)

// ConsequenceKinds lists the kinds in that order.
func ConsequenceKinds() []ConsequenceKind {
	return []ConsequenceKind{ConsequenceData, ConsequenceDeletion, ConsequenceDrift, ConsequencePending, ConsequenceFinding, ConsequenceSpot,
		ConsequenceReplicas, ConsequenceCost, ConsequenceUnrendered, ConsequenceUnknown}
}

// PlanConsequence is something that follows from the files, and that the cluster does not have without them.
type PlanConsequence struct {
	Kind ConsequenceKind `json:"kind"`
	// Code is that of a finding.
	Code Code `json:"code,omitempty"`
	// Severity is what --fail-on compares, unless --accept names the kind or the code. It is absent for a mere fact.
	Severity Severity `json:"severity,omitempty"`
	Accepted bool     `json:"accepted,omitempty"`
	// Title is a word or two, and Headline a clause with the key number.
	Title    string `json:"title"`
	Headline string `json:"headline"`
	// Cause says why it follows, and Pods what it means for them. Details are further sentences.
	Cause   string   `json:"cause,omitempty"`
	Pods    string   `json:"pods,omitempty"`
	Details []string `json:"details,omitempty"`
	// Fix says how to avoid it. It is empty if the change may well intend it.
	Fix string `json:"fix,omitempty"`
}

// PlanVerdict is what a reviewer reads first.
type PlanVerdict struct {
	Title    string `json:"title"`
	Headline string `json:"headline"`
	// LeadsWithConsequence is set if it is about the first of the consequences.
	LeadsWithConsequence bool `json:"leadsWithConsequence,omitempty"`
	// Action and Advice are empty if the title says it all.
	Action Action `json:"action,omitempty"`
	Advice string `json:"advice,omitempty"`
}
