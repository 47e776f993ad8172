package report

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// Diff is a fix as a change of the checkout that --repo names. It has either Patch or Declined.
type Diff struct {
	// Patch is a unified diff, and Files are the paths that it changes, from the root of the checkout.
	Patch string   `json:"patch,omitempty"`
	Files []string `json:"files,omitempty"`
	// InChart is set if it changes the values of a chart, which was not rendered.
	InChart bool `json:"inChart,omitempty"`
	// Confirmed is set if the user named a place with --repo-file, so that no build has checked it.
	Confirmed bool `json:"confirmed,omitempty"`
	// Warnings say what is not known about the diff, and what else it changes.
	Warnings []string `json:"warnings,omitempty"`
	// Declined says why there is no diff.
	Declined string `json:"declined,omitempty"`
	// Places are then the likeliest lines, as PATH:LINE. Command confirms the first, or has that placeholder if it is in doubt.
	Places  []string `json:"places,omitempty"`
	Command string   `json:"command,omitempty"`
	// Advice says what else would lead to a diff.
	Advice string `json:"advice,omitempty"`
	// Objects are those of a declined fix that edits several. The diff of a review has them if it leaves some out.
	Objects []DiffObject `json:"objects,omitempty"`
	// Rows have each changed place with its lines, for a screen.
	Rows []screen.Row `json:"-"`
}

// DiffObject says where a checkout takes the edit of one object.
type DiffObject struct {
	Object change.Object `json:"object"`
	// Places are those of its edit, as PATH[:LINE]. If Declined says why it has none, they are only the likeliest ones.
	Places   []string `json:"places,omitempty"`
	Declined string   `json:"declined,omitempty"`
}
