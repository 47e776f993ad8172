package collect

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// recordArgumentPositions appends to each container's command and args the positions of the arguments that contain a setting, before
// redaction moves them. o is a pod or workload. original reports whether a list still has its arguments in place.
func recordArgumentPositions(o map[string]any, original func(arguments []any, of string) bool) {
	for _, field := range []string{"spec", "jobTemplate", "template"} {
		if below, ok := o[field].(map[string]any); ok {
			recordArgumentPositions(below, original)
		}
	}
	containers, _ := o["containers"].([]any)
	initContainers, _ := o["initContainers"].([]any)
	for _, item := range slices.Concat(containers, initContainers) {
		container, _ := item.(map[string]any)
		for field, of := range map[string]string{"command": "", "args": programOf(container)} {
			list, _ := container[field].([]any)
			texts := toStrings(list)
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

// expandReferences replaces each $(VAR) whose value is in the container's spec, before redaction removes that value.
func expandReferences(container map[string]any) {
	command, _ := container["command"].([]any)
	args, _ := container["args"].([]any)
	env, _ := container["env"].([]any)
	k := corev1.Container{Command: toStrings(command), Args: toStrings(args)}
	for _, item := range env {
		variable, _ := item.(map[string]any)
		value, _ := variable["value"].(string)
		k.Env = append(k.Env, corev1.EnvVar{Name: nameOfItem(item), Value: value})
	}
	k = program.Expand(k, func(program.DataKey) (string, bool) { return "", false })
	for i, text := range k.Command {
		command[i] = text
	}
	for i, text := range k.Args {
		args[i] = text
	}
	for i, e := range k.Env {
		if variable, ok := env[i].(map[string]any); ok && e.Value != "" {
			variable["value"] = e.Value
		}
	}
}

// isUnredacted reports whether redaction would change an argument list. If not, an earlier release may already have redacted it.
func isUnredacted(arguments []any, of string) bool {
	return !slices.Equal(toStrings(sizing(arguments, of)), toStrings(arguments))
}

// programOf identifies a container's program from its image and command, so that short options in its arguments can be recognized.
func programOf(container map[string]any) string {
	image, _ := container["image"].(string)
	if command, ok := container["command"].([]any); ok {
		return program.ProgramOf(image, toStrings(command))
	}
	return program.ProgramOf(image, nil)
}

// toStrings converts a JSON array to strings, with "" for an item of another type.
func toStrings(list []any) []string {
	texts := make([]string, len(list))
	for i, item := range list {
		texts[i], _ = item.(string)
	}
	return texts
}
