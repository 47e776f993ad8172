package render

import (
	"fmt"
	"io"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// PlanPatches writes the edits of all steps as partial objects, in the order to apply them.
func PlanPatches(w io.Writer, r report.Report) error {
	var b strings.Builder
	for i, step := range r.Plan.Steps {
		for j, e := range step.Edits {
			b.WriteString("---\n")
			if j == 0 {
				writeStepComments(&b, i+1, step)
			}
			document, ok := e.Document()
			if !ok {
				b.WriteString(Escape(strings.TrimSpace(fmt.Sprintf("# Not a partial object: %s %s %s", e.Type, e.Object, e.Patch))) + "\n")
				continue
			}
			text, err := yaml.Marshal(document)
			if err != nil {
				return err
			}
			for line := range strings.Lines(string(text)) {
				b.WriteString(Escape(strings.TrimSuffix(line, "\n")) + "\n")
			}
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// writeStepComments writes a plan step's summary, its warnings and its manual actions that have no YAML, all as YAML comments.
func writeStepComments(b *strings.Builder, number int, step report.PlanStep) {
	b.WriteString(Escape(fmt.Sprintf("# Step %d: %s", number, step.Summary)) + "\n")
	for _, caution := range step.Cautions {
		b.WriteString("# Warning: " + Escape(caution) + "\n")
	}
	for _, s := range step.Manual {
		if s.YAML == "" {
			b.WriteString("# By hand: " + Escape(s.Manual) + "\n")
		}
	}
}
