package collect

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// locateArguments records which arguments of a pod's or a template's containers hold a setting, before redaction moves them.
// original reports whether a list still has its arguments in place.
func locateArguments(o map[string]any, original func(arguments []any, of string) bool) {
	for _, field := range []string{"spec", "jobTemplate", "template"} {
		if below, ok := o[field].(map[string]any); ok {
			locateArguments(below, original)
		}
	}
	containers, _ := o["containers"].([]any)
	initContainers, _ := o["initContainers"].([]any)
	for _, item := range slices.Concat(containers, initContainers) {
		container, _ := item.(map[string]any)
		for field, of := range map[string]string{"command": "", "args": programOf(container)} {
			list, _ := container[field].([]any)
			texts := textsOf(list)
			if len(list) == 0 || len(program.Locations(texts)) > 0 || !original(list, of) {
				continue
			}
			for _, l := range program.Locate(of, texts) {
				list = append(list, l.String())
			}
			container[field] = list
		}
	}
}

// isUnredacted reports whether redaction would change an argument list. If not, an earlier release may already have redacted it.
func isUnredacted(arguments []any, of string) bool {
	return !slices.Equal(textsOf(sizing(arguments, of)), textsOf(arguments))
}

// programOf is the program whose short options a container's arguments may have.
func programOf(container map[string]any) string {
	image, _ := container["image"].(string)
	if command, ok := container["command"].([]any); ok {
		return program.ProgramOf(image, textsOf(command))
	}
	return program.ProgramOf(image, nil)
}

func textsOf(list []any) []string {
	texts := make([]string, len(list))
	for i, item := range list {
		texts[i], _ = item.(string)
	}
	return texts
}
