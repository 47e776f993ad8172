package change

import (
	"slices"
	"strings"
)

// Run is a program other than kubectl, such as talosctl.
func Run(effect Effect, argv ...string) Steps {
	return Steps{{Effect: effect, Pipeline: [][]string{argv}}}
}

// Inspect is a kubectl command that changes nothing. The namespace may be empty.
func Inspect(namespace string, args ...string) Steps { return Kubectl(Reads, namespace, args...) }

// Kubectl is a kubectl command that cannot be expressed as edits, such as drain or rollout undo.
func Kubectl(effect Effect, namespace string, args ...string) Steps {
	argv := []string{"kubectl"}
	if namespace != "" {
		argv = append(argv, "-n", namespace)
	}
	return Run(effect, append(argv, args...)...)
}

// InspectNamed is [Inspect] for an object whose resource or name was taken from a message or a log.
func InspectNamed(namespace, verb string, object []string, args ...string) Steps {
	return kubectlNamed(Reads, namespace, verb, object, args)
}

func kubectlOn(effect Effect, verb string, o Object, args ...string) Steps {
	return kubectlNamed(effect, o.Namespace, verb, objectArgs(o), args)
}

// kubectlNamed returns the step "kubectl VERB OBJECT ARGS", where the verb may be several words. It bars a name that looks like a flag,
// because names from messages and logs are not validated like those of API objects.
func kubectlNamed(effect Effect, namespace, verb string, object, args []string) Steps {
	if slices.ContainsFunc(object, func(word string) bool { return strings.HasPrefix(word, "-") || strings.Contains(word, "/-") }) {
		return Barred(effect, "kubectl would take the object's name for a flag.")
	}
	return Kubectl(effect, namespace, slices.Concat(strings.Fields(verb), object, args)...)
}

// Get prints an object as YAML.
func Get(o Object) Steps { return kubectlOn(Reads, "get", o, "-o", "yaml") }

// Describe describes an object.
func Describe(o Object) Steps { return kubectlOn(Reads, "describe", o) }

// OpenEditor lets the user make a change that the plugin cannot compute.
func OpenEditor(o Object) Steps {
	return kubectlOn(Modifies, "edit", o).Irreversible("Note the old values first, to be able to undo the edit.")
}

// Rollout returns the step "kubectl rollout ACTION", such as restart, undo or status, with the effect and the undo of that action.
func Rollout(action string, o Object) Steps {
	steps := kubectlOn(Modifies, "rollout "+action, o)
	restarting := steps.withLast(func(last *Step) { last.Restarts = o })
	switch action {
	case "status", "history":
		return kubectlOn(Reads, "rollout "+action, o)
	case "undo": // a second undo returns to the current revision
		return restarting.UndoneBy(steps)
	case "restart":
		return restarting.Irreversible("The pods that a restart replaces cannot be restored.")
	}
	return steps
}

// ArgoRollouts is a command of the kubectl plugin of Argo Rollouts, such as "abort".
func ArgoRollouts(effect Effect, rollout Object, command ...string) Steps {
	return Run(effect, "kubectl", "argo", "rollouts").Flags(command...).Flags(rollout.Name, "-n", rollout.Namespace)
}

// AwaitRollout waits for a workload's rollout. The step after it runs only if the rollout has finished.
func AwaitRollout(o Object) Steps {
	return Rollout("status", o).Flags("--timeout=10m").withLast(func(last *Step) { last.Gate = true })
}

// Plugin is another command of this plugin.
func Plugin(args ...string) Steps { return Inspect("", append([]string{"noderes"}, args...)...) }

// ExplainPod is this plugin's "explain pod".
func ExplainPod(namespace, name string) Steps { return Plugin("explain", "pod", name, "-n", namespace) }

// ExplainNode is this plugin's "explain node".
func ExplainNode(name string) Steps { return Plugin("explain", "node", name) }

// SSH returns one step for each shell script, which runs it as root on the host. Each command names the host, so that it cannot be pasted
// into the wrong machine. Build a script that has variable parts with [Line].
func SSH(effect Effect, host string, scripts ...string) Steps {
	var out Steps
	for _, script := range scripts {
		remote := strings.Fields("sudo " + script)
		if slices.ContainsFunc(remote, func(word string) bool { return !isShellSafe(word) }) {
			remote = []string{"sudo " + script} // one quoted word, so that only the remote shell interprets it
		}
		out = out.Then(Run(effect, append([]string{"ssh", host}, remote...)...))
	}
	return out
}
