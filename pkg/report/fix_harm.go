package report

// FixHarm is a harm that a fix can do beyond what any cure would cost. A fix that has one never leads an answer.
type FixHarm string

// The harms of a fix.
const (
	HarmDeletesData         FixHarm = "DeletesData"         // keys, files or a volume that are not scratch data
	HarmDeletesPod          FixHarm = "DeletesPod"          // a running pod that nothing recreates
	HarmReplacesWorkingPods FixHarm = "ReplacesWorkingPods" // with pods that may fail or not fit
	HarmRemovesProtection   FixHarm = "RemovesProtection"   // one that is doing its job
	HarmLowersOnShortData   FixHarm = "LowersOnShortData"   // lowers a size from minutes of data
)
