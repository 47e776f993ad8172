package managed

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// chart is the change that a remedy makes in the values of one release.
type chart struct {
	// object is the first one of the release that the remedy edits.
	object *object
	// file is where the user saves the new values. The steps of several releases can alternate, so each has its own.
	file string
	// given are the values from --values, if hasGiven is set.
	given    values.Outline
	hasGiven bool
	// field is the place of the keys in the Application or HelmRelease, if they were found there.
	field values.Path

	keys               []values.Path
	uncertain          bool
	set, undo          values.Tree
	manual, undoByHand []string

	// unkept describes the kubectl edits that the values lack. conflicts is set if the fix changes a field that kubectl owns.
	unkept    []string
	conflicts bool
	// running describes the images that the values may lack, and that neither Helm nor kubectl is known to have set.
	running []string
	// otherImage is set if Helm has set an image that the given values do not have, so another revision runs.
	otherImage bool
	// flag is an extra flag for helm upgrade, if any.
	flag string

	// end is the index after the release's last step. touched marks it until that is known.
	end     int
	touched bool
}

func (x *routing) chartOf(o *object) *chart {
	i := slices.IndexFunc(x.charts, func(c *chart) bool { return c.object.releaseID() == o.releaseID() })
	if i < 0 {
		c := &chart{object: o, file: fixFile}
		if len(x.charts) > 0 {
			c.file = fmt.Sprintf("fix-%d.yaml", len(x.charts)+1)
		}
		c.given, c.hasGiven = x.given(o)
		i, x.charts = len(x.charts), append(x.charts, c)
	}
	x.charts[i].touched = true
	return x.charts[i]
}

// inChart returns the step with the YAML or the instructions for its edit.
func (x *routing) inChart(step change.Step, o *object, d difference) change.Steps {
	c := x.chartOf(o)
	first := len(c.set) == 0
	l := locator{routing: x, chart: c, object: o, resizes: len(d.resizes) > 0}
	for _, r := range d.resizes {
		l.resize(r)
	}
	l.counts(d.counts)
	l.annotations(d.annotations)
	if l.settings(append(d.settings, x.settingsOf(o)...)) && len(d.settings) > 0 {
		step = withoutVariables(step)
	}
	if key, value, known := o.argumentKey(step.Edits); known {
		l.byHand("Set %s to %q in %s.", key, value, c.place())
	} else if d.other {
		l.byHand("Make the change to %s in %s. The key depends on the chart.", o.Kind+" "+o.Name, c.place())
	}
	l.overrides()
	l.meetDrift()
	c.set, c.undo, c.manual = values.Merge(c.set, l.set), values.Merge(l.undo, c.undo), append(c.manual, l.manual...)
	sentences := l.manual
	switch step.YAML = change.ValuesYAML(l.set); {
	case step.YAML != "":
		sentences = slices.Insert(sentences, 0, x.pasteInstruction(c, first))
	case l.unfound:
		sentence, command := x.howToFind(c)
		sentences, step.Aid = slices.Insert(sentences, 0, sentence), command
	case len(sentences) == 0 && len(step.Edits) == 0:
		return nil
	case len(sentences) == 0:
		sentences = []string{"Make the change in " + c.place() + "."}
	}
	step.Instruction = sentences[0]
	steps := change.Steps{step}
	for _, sentence := range sentences[1:] {
		steps = steps.Then(change.ByHand(sentence))
	}
	return steps
}

// settingsOf are the remedy's settings, if the object has the subject's container.
func (x *routing) settingsOf(o *object) (all []setting) {
	container := x.subject.Container
	if containers := o.template.Spec.Containers; container == "" && len(containers) == 1 {
		container = containers[0].Name
	}
	if facts.ContainerIn(&o.template.Spec, container) == nil {
		return nil
	}
	for i, s := range x.remedy.Settings {
		all = append(all, setting{container: container, name: s.Name, old: s.Was, new: s.Value, index: i})
	}
	return all
}

func (c *chart) byHelm() bool { return c.object.Manager.Tool == facts.Helm }

func (x *routing) pasteInstruction(c *chart, first bool) string {
	own, printed := "your own values file", " (-o values prints it)"
	if len(x.releases()) > 1 {
		own, printed = own+" for release "+check.Cut(cmp.Or(c.object.releaseID().String(), "RELEASE"), 120), ""
	}
	switch {
	case !c.byHelm():
		return "Merge this into " + c.place() + ":"
	case c.lacksEdits():
		return "Add this to " + own + ":"
	case first:
		return "Add this to " + own + ", so that it lasts. To apply it now, also save it as " + c.file + printed + ":"
	}
	return "Merge this into " + c.file + ":"
}

// howToFind says why no key is named, with the command that finds it if there is one.
func (x *routing) howToFind(c *chart) (string, change.Steps) {
	o, why := c.object, ""
	switch {
	case o.Deployer == nil:
	case o.Deployer.Unread != "":
		why = fmt.Sprintf("The %s was not read: %s.", o.Deployer.Object.Kind, check.Cut(o.Deployer.Unread, 120))
	case len(o.Charts) > 1:
		why = "Several sources of the Application may render " + o.title() + "."
	case o.Manager.Tool == facts.ArgoCD && !o.ValuesInGit(), !o.Deployer.External:
		why = "Its inline values do not have the key."
	case o.Manager.Tool == facts.Flux:
		why = "Its inline values do not have the key, and those of valuesFrom are not read."
	default:
		why = "Its inline values do not have the key, and those in Git are not read."
	}
	argument := "-"
	if names := x.valuesNames(o.releaseID()); !slices.Contains(names, "") {
		argument = cmp.Or(cmp.Or(names...), "RELEASE") + "=-"
	}
	if !o.hasRelease() {
		return check.Sentences(why, "To find the key in "+c.place()+", add --values for the chart's values.yaml, then for each of your files."), nil
	}
	release := o.helmRelease()
	return check.Sentences(why, "Find the chart's key. This prints the values to apply:"), change.HelmValues(release.Name, release.Namespace, x.again().Flags("--values", argument))
}

func (c *chart) result() report.Values {
	in := c.inline()
	v := report.Values{Release: c.object.release(), ReleaseID: c.object.releaseID(), Object: in.object, Field: in.field.String(), AppliedFrom: in.appliedFrom, Uncertain: c.uncertain,
		YAML: change.ValuesYAML(c.set), Undo: change.ValuesYAML(c.undo), Manual: c.manual}
	for _, key := range c.keys {
		if !slices.Contains(v.Keys, key.String()) {
			v.Keys = append(v.Keys, key.String())
		}
	}
	if v.Undo != "" {
		v.UndoCondition = c.undoCondition()
	}
	return v
}
