package render_test

import (
	"fmt"
	"log"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Render the default screen of a report, and print its title.
func Example() {
	recording, err := demo.Open("smt2")
	if err != nil {
		log.Fatal(err)
	}
	explained, err := diagnose.Pod(recording, "shop", "oom", diagnose.Options{})
	if err != nil {
		log.Fatal(err)
	}
	var screen strings.Builder
	if err := render.Answer(&screen, []report.Report{explained}, render.Style{Width: 80}); err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Fields(screen.String())[0])
	// Output: OOMKilled
}
