package change

import (
	"slices"
	"strings"
)

// Effect is what running a step does to the cluster or the node.
type Effect int

// Effects, the most harmless first.
const (
	Reads Effect = iota
	Modifies
	Deletes
)

// Step is one line of a fix.
type Step struct {
	Effect Effect
	// Pipeline holds the arguments of each command, whose output is the input of the next.
	// It is empty where the user makes the edits somewhere else, such as in Git.
	Pipeline [][]string
	// Guarded: if the first command fails, the next one reads a word that is no YAML mapping, and so fails too. A shell would run it
	// with empty input. The form works in bash, zsh and PowerShell 7.
	Guarded bool
	// Prelude is a command whose output the last command of the pipeline reads first. If it fails, the others do not run.
	Prelude []string
	// Gate: the next step runs only if this one succeeds.
	Gate bool
	// Output is the file that the pipeline writes to, if any. Append keeps what that file already has.
	Output string
	Append bool
	// OnFailure is printed if the step fails, which then counts as a success.
	OnFailure string
	// Edits are what the step changes. A step that cannot be simulated has none.
	Edits []Edit
	// InSource: the edits are made in the chart, manifest or custom resource that their object comes from.
	InSource bool
	// Instruction, Place and Sets describe a step without a command: what to do, where, and the setting that it changes.
	Instruction, Place string
	Sets               *FieldChange
	// YAML and Aid go with an Instruction: what to paste, and a command that the user completes or that finds what to do.
	YAML string
	Aid  Steps

	// Undo, Final and Transient describe a step whose undo does not follow from its edits. Undo reverts it, Final is a sentence on what cannot
	// be reverted, and a Transient step changes no setting.
	Undo      Steps
	Final     string
	Transient bool
	// Confirm is set on a destructive step that its edits do not show to be one. It only reads, and shows whether the step is needed.
	Confirm Steps
	// Barred is a sentence on why the user cannot run the step. Such a step has no command.
	Barred string
	// Enables marks a step that only lets the rollout of a later one finish. Sets stands for its edits in a list of changes.
	Enables bool
	// Protects marks a step that keeps an autoscaler from the running pods that the later steps would expose to it.
	Protects bool
	// SparesRollout marks the resize of a controller's pod that stands in for a rollout. No manifest describes that pod.
	SparesRollout bool
	// Restarts is the workload whose pods the command replaces, even if it has no edit.
	Restarts Object
	// Optional marks a step that the user's own pipeline can replace, such as helm upgrade. The default screen leaves it to -o wide.
	Optional bool
	// Intent says what the step is for, such as what it does to a node, for the package that completes or joins such steps.
	Intent any
}

// Steps are run in order. Every constructor returns Steps, so that results join with Then.
type Steps []Step

// Barred is a step that the platform does not allow.
func Barred(effect Effect, why string) Steps { return Steps{{Effect: effect, Barred: why}} }

// Barred returns the reason why one of the steps cannot be run, or "" if all can.
func (s Steps) Barred() string {
	for _, step := range s {
		if step.Barred != "" {
			return step.Barred
		}
	}
	return ""
}

// Then appends steps.
func (s Steps) Then(more ...Steps) Steps {
	return slices.Concat(append([]Steps{s}, more...)...)
}

// Pipe sends the output of the last step to another command.
func (s Steps) Pipe(argv ...string) Steps {
	return s.withLast(func(last *Step) { last.Pipeline = append(slices.Clip(last.Pipeline), argv) })
}

// To writes the output of the last step to a file.
func (s Steps) To(file string) Steps {
	return s.withLast(func(last *Step) { last.Output = file })
}

// Flags adds arguments to the last command.
func (s Steps) Flags(flags ...string) Steps {
	return s.withLast(func(last *Step) {
		if n := len(last.Pipeline); n > 0 {
			last.Pipeline = append(slices.Clone(last.Pipeline[:n-1]), slices.Concat(last.Pipeline[n-1], flags))
		}
	})
}

// Making declares the effect and the edits of the last step, for a command that has no constructor of its own.
func (s Steps) Making(effect Effect, edits ...Edit) Steps {
	return s.withLast(func(last *Step) {
		last.Effect = effect
		last.Edits = edits
	})
}

// UndoneBy declares the steps that revert the last step.
func (s Steps) UndoneBy(undo Steps) Steps { return s.withLast(func(last *Step) { last.Undo = undo }) }

// Irreversible declares, in a sentence, what cannot be restored after the last step.
func (s Steps) Irreversible(why string) Steps {
	return s.withLast(func(last *Step) { last.Final = why })
}

// Transient declares that the last step leaves nothing to restore, as the restart of a service does.
func (s Steps) Transient() Steps { return s.withLast(func(last *Step) { last.Transient = true }) }

// Destructive declares that the last step should run only for a cause that is certain, and how to confirm that cause.
func (s Steps) Destructive(confirm Steps) Steps {
	return s.withLast(func(last *Step) { last.Confirm = confirm })
}

// Protecting declares that the last step protects running pods. The steps after it run only if it succeeds.
func (s Steps) Protecting() Steps {
	return s.withLast(func(last *Step) {
		last.Protects = true
		last.Gate = true
	})
}

// Protection returns the steps that protect running pods.
func (s Steps) Protection() Steps {
	return slices.DeleteFunc(slices.Clone(s), func(step Step) bool { return !step.Protects })
}

// Confirmation returns the read-only steps with which the user can confirm that the destructive steps are needed. It is empty if no step is
// destructive.
func (s Steps) Confirmation() (confirm Steps) {
	for _, step := range s {
		confirm = append(confirm, step.Confirm...)
		if i := slices.IndexFunc(step.Edits, step.destroys); i >= 0 && len(confirm) == 0 {
			confirm = Describe(step.Edits[i].Object) // the default, if no step so far has declared a confirmation
		}
	}
	return confirm
}

// destroys reports whether the step's command deletes something that no controller or manifest restores, such as a node, volume or Secret,
// or skips an object's cleanup. The graceful deletion of a pod, Job or PodDisruptionBudget does not count.
func (s Step) destroys(e Edit) bool {
	if len(s.Pipeline) == 0 || s.Effect != Deletes {
		return false
	}
	routineDeletion := e.Type == TypeDelete && slices.Contains([]string{"Pod", "Job", "PodDisruptionBudget"}, e.Kind)
	return !routineDeletion || slices.Contains(s.Pipeline[0], "--force")
}

func (s Steps) withLast(update func(*Step)) Steps {
	s = slices.Clone(s)
	if len(s) > 0 {
		update(&s[len(s)-1])
	}
	return s
}

// Manual converts the steps to manual ones, which keep the instructions and edits but have no commands. It is for objects whose changes
// another tool would overwrite. A protection stays a command, because it changes only what runs.
func (s Steps) Manual() Steps {
	var out Steps
	for len(s) > 0 && s[0].Protects {
		out = append(out, s[0])
		s = s[1:]
	}
	for _, step := range s {
		if step.Instruction != "" && len(step.Edits) == 0 {
			if step.Aid.Effect() != Reads {
				step.Aid = nil // a helper command is kept only if it changes nothing
			}
			out = append(out, step)
		}
	}
	if edits := s.Edits(); len(edits) > 0 { // all edits become one step
		first := slices.IndexFunc(s, func(step Step) bool { return len(step.Edits) > 0 })
		out = append(out, Step{Effect: s.Effect(), Edits: edits, Place: s[first].Place})
	}
	return out
}

// InSource is [Steps.Manual] for edits that belong in the source of their object, see [Steps.Snippet].
func (s Steps) InSource() Steps {
	return s.Manual().withLast(func(last *Step) { last.InSource = true })
}

// Edits returns the edits of all steps, in the order in which they are applied.
func (s Steps) Edits() []Edit {
	var out []Edit
	for _, step := range s {
		out = append(out, step.Edits...)
	}
	return out
}

// Effect is the most severe effect of any step.
func (s Steps) Effect() Effect {
	severest := Reads
	for _, step := range s {
		severest = max(severest, step.Effect)
	}
	return severest
}

// Runnable reports whether there is a command to paste.
func (s Steps) Runnable() bool {
	return slices.ContainsFunc(s, func(step Step) bool { return len(step.Pipeline) > 0 })
}

// Runs reports whether a step's first command starts with these arguments.
func (s Steps) Runs(argv ...string) bool {
	return slices.ContainsFunc(s, func(step Step) bool {
		return len(step.Pipeline) > 0 && len(step.Pipeline[0]) >= len(argv) && slices.Equal(step.Pipeline[0][:len(argv)], argv)
	})
}

// Equal reports whether both run the same commands and make the same edits.
func (s Steps) Equal(other Steps) bool {
	return slices.EqualFunc(s, other, func(left, right Step) bool {
		sameText := left.Output == right.Output && left.Instruction == right.Instruction
		return sameText && slices.EqualFunc(left.Pipeline, right.Pipeline, slices.Equal) && slices.EqualFunc(left.Edits, right.Edits, sameEdit)
	})
}

func sameEdit(left, right Edit) bool {
	sameTarget := left.Object == right.Object && left.Subresource == right.Subresource
	return sameTarget && left.Type == right.Type && slices.Equal(left.Patch, right.Patch)
}

// String is the text to paste into a shell: a line for each step, and for each command of a pipeline.
func (s Steps) String() string {
	var lines []string
	for at, step := range s {
		commands := step.quotedPipeline()
		line := strings.Join(commands, " |\n")
		if step.Append {
			line += " >> " + Quote(step.Output)
		} else if step.Output != "" {
			line += " > " + Quote(step.Output)
		}
		if step.OnFailure != "" {
			line += " || " + Line("echo", step.OnFailure)
		}
		if step.Gate && s[at+1:].Runnable() {
			line += " &&"
		}
		if len(commands) > 0 {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "\n")
}

// quotedPipeline returns the shell text of each command of the step's pipeline, with the guard and the prelude added.
func (s Step) quotedPipeline() []string {
	commands := make([]string, len(s.Pipeline))
	for i, argv := range s.Pipeline {
		commands[i] = Line(argv...)
	}
	if s.Guarded && len(commands) > 1 {
		// FAILED is invalid input for the next command, which would otherwise run with empty input.
		commands[0] = "(" + commands[0] + " || echo FAILED)"
	}
	if n := len(commands); len(s.Prelude) > 0 && n > 1 {
		// In "(PRELUDE && A | B) | LAST", the last command reads the prelude's output and then that of the others.
		commands[0] = "(" + Line(s.Prelude...) + " &&\n" + commands[0]
		commands[n-2] += ")"
	}
	return commands
}
