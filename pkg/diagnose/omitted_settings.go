package diagnose

import (
	"encoding/json"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/machinefile"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// admissionQuestion asks what new pods get.
type admissionQuestion func(*snapshot.Snapshot, WhatIfOptions) (report.Report, error)

// askDespiteOmissions answers a question about new pods. If the node is planned from partial settings, and a large value for an omitted
// reservation would change the verdict, the answer asks for that reservation instead.
func askDespiteOmissions(s *snapshot.Snapshot, o WhatIfOptions, ask admissionQuestion) (report.Report, error) {
	r, err := ask(s, o)
	if err != nil || !facts.IsPlanned(s, fragment.Unknown) {
		return r, err
	}
	n, err := managers.Of(facts.NewNode(s, fragment.Unknown, o.At)).With(o.Set)
	if err != nil {
		return r, nil //nolint:nilerr // the report says what is invalid
	}
	notes := n.SettingsNotes()
	if n.UnknownSettings() != nil {
		// Under the Memory Manager, omitted memory only decides whether the kubelet starts. A rejected pod runs in neither case.
		notes.Omitted = n.OmittedReservations(corev1.ResourceCPU)
		notes.Assumed = append(notes.Assumed, "no other reserved memory")
		if other, err := askWithNotes(s, notes, o, ask); err == nil && rejectsAPod(other) {
			return other, nil
		}
		return r, nil
	}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		large := n.LargeReservations(name)
		if len(large) == 0 {
			continue
		}
		trial := o
		trial.Set = slices.Concat(o.Set, large)
		if other, err := ask(s, trial); err != nil || rejectsAPod(other) != rejectsAPod(r) {
			notes.Unknown = append(notes.Unknown, n.OmittedReservations(name)...)
		}
	}
	if len(notes.Unknown) == 0 {
		return r, nil
	}
	return askWithNotes(s, notes, o, ask)
}

func askWithNotes(s *snapshot.Snapshot, notes machinefile.Notes, o WhatIfOptions, ask admissionQuestion) (report.Report, error) {
	data, _ := json.Marshal(notes) // cannot fail
	changed, err := s.WithCompleteFiles(map[string][]byte{path.Join("nodes", fragment.Unknown, machinefile.NotesPath): data})
	if err != nil {
		return report.Report{}, err
	}
	return ask(changed, o)
}

func rejectsAPod(r report.Report) bool {
	isRejected := func(admitted *bool) bool { return admitted != nil && !*admitted }
	return slices.ContainsFunc(r.Admissions, func(pod report.PodAdmission) bool { return isRejected(pod.Admitted) }) ||
		slices.ContainsFunc(r.WhatIf, func(node report.WhatIf) bool { return isRejected(node.Admitted) })
}
