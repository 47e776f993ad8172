package report

import "slices"

// Step is one step of a fix that its commands alone do not complete. It has either Command or Manual.
type Step struct {
	Command string `json:"command,omitempty"`
	// Manual is what to do by hand, and YAML what to paste for it.
	Manual string `json:"manual,omitempty"`
	YAML   string `json:"yaml,omitempty"`
	// Optional is that of [change.Step].
	Optional bool `json:"-"`
}

// Instead is a remedy that is offered as an alternative to the fix. Its summary must stand alone.
func Instead(summary string) Remedy { return Remedy{Summary: summary, Alternative: true} }

// NoChange is the conclusion that nothing has to be changed.
func NoChange(summary string) Remedy { return Remedy{Summary: summary, NoChange: true} }

// ManualSettings returns the settings that the user must change by hand, because no command sets them.
func ManualSettings(settings []Setting) (manual []Setting) {
	for _, s := range settings {
		if !s.ByCommand {
			manual = append(manual, s)
		}
	}
	return manual
}

// WithInstead returns the remedy with the summary of an alternative added, unless that is empty.
func (r Remedy) WithInstead(summary string) Remedy {
	if summary != "" {
		r.Instead = append(slices.Clip(r.Instead), summary)
	}
	return r
}
