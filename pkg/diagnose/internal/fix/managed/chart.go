package managed

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/values"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// chart is the change that a remedy makes in the values of one release.
type chart struct {
	// object is the first one of the release that the remedy edits.
	object *object
	// given are the values from --values, if hasGiven is set.
	given    values.Outline
	hasGiven bool
	// field is the place of the keys in the Application or HelmRelease, if they were found there.
	field values.Path

	keys      []values.Path
	uncertain bool
	set, undo values.Tree
	manual    []string

	// end is the index after the release's last step. touched marks it until that is known.
	end     int
	touched bool
}

func (x *routing) chartOf(o *object) *chart {
	i := slices.IndexFunc(x.charts, func(c *chart) bool { return c.object.release() == o.release() })
	if i < 0 {
		c := &chart{object: o}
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
	if d.other {
		l.byHand("Make the change to %s in %s. The key depends on the chart.", o.Kind+" "+o.Name, c.place())
	}
	c.set, c.undo, c.manual = values.Merge(c.set, l.set), values.Merge(l.undo, c.undo), append(c.manual, l.manual...)
	sentences := l.manual
	switch step.YAML = change.ValuesYAML(l.set); {
	case step.YAML != "":
		sentences = slices.Insert(sentences, 0, c.pasteInstruction(first))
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

func (c *chart) byHelm() bool { return c.object.manager.Tool == facts.Helm }

const fixFile = "fix.yaml"

// place names the values that a change goes into.
func (c *chart) place() string {
	o := c.object
	switch field := c.inlineField(); {
	case field != nil:
		return field.String() + " of " + o.manager.Release()
	case o.manager.Tool == facts.ArgoCD && o.deployer != nil && o.deployer.External:
		return "the values file in Git of " + o.manager.Release()
	}
	return "the values of " + o.manager.Release()
}

// inlineField is the field of the Application or HelmRelease that takes the change, nil if it is not known.
func (c *chart) inlineField() values.Path {
	switch deployer := c.object.deployer; {
	case c.field != nil:
		return c.field
	case c.object.manager.Tool == facts.Flux:
		return values.Path{"spec", "values"} // it overrides valuesFrom
	case deployer != nil && len(deployer.Parts) == 1 && !deployer.External:
		return deployer.Parts[0].Field
	}
	return nil
}

func (c *chart) pasteInstruction(first bool) string {
	switch {
	case !c.byHelm():
		return "Merge this into " + c.place() + ":"
	case first:
		return "Save this as " + fixFile + " (-o values prints it), and add it to your own values file:"
	}
	return "Merge this into " + fixFile + ":"
}

// howToFind says why no key is named, with the command that finds it if there is one.
func (x *routing) howToFind(c *chart) (string, change.Steps) {
	o, why := c.object, ""
	switch {
	case o.deployer == nil:
	case o.deployer.Unread != "":
		why = fmt.Sprintf("The %s was not read: %s.", o.deployer.Object.Kind, check.Cut(o.deployer.Unread, 120))
	case !o.deployer.External:
		why = "Its inline values do not have the key."
	case o.manager.Tool == facts.Flux:
		why = "Its inline values do not have the key, and those of valuesFrom are not read."
	default:
		why = "Its inline values do not have the key, and those in Git are not read."
	}
	argument := "-"
	if !x.oneRelease() {
		argument = cmp.Or(o.release(), "RELEASE") + "=-"
	}
	if o.manager.Tool == facts.ArgoCD { // Argo CD creates no Helm release
		return check.Sentences(why, "To find the key in "+c.place()+", add --values for the chart's values.yaml, then for each of your files."), nil
	}
	release, namespace := o.helmRelease()
	return check.Sentences(why, "Find the chart's key. This prints the values to apply:"), change.HelmValues(release, namespace, x.again().Flags("--values", argument))
}

// helmRelease is the release as the helm command names it. Flux keeps it in the namespace of its HelmRelease.
func (o *object) helmRelease() (name, namespace string) {
	m := o.applied
	return cmp.Or(m.Annotations["meta.helm.sh/release-name"], o.release()),
		cmp.Or(m.Labels["helm.toolkit.fluxcd.io/namespace"], m.Annotations["meta.helm.sh/release-namespace"], m.Namespace, "NAMESPACE")
}

// applying returns the step that upgrades the release. Argo CD and Flux do that themselves.
func (c *chart) applying() change.Steps {
	if !c.byHelm() || c.uncertain || len(c.keys) == 0 {
		return nil
	}
	release, namespace := c.object.helmRelease()
	version, fill := c.version(), "Replace CHART with the chart that you installed"
	if version == "" {
		fill += ", and INSTALLED with its version in helm list"
	}
	return change.ByHand("Upgrade the release. " + fill + ":").Showing(change.HelmUpgrade(release, namespace, version, fixFile, values.HasNull(c.set)))
}

// version is the installed version of the chart. It is "" if the object's label may be that of a subchart.
func (c *chart) version() string {
	name, version := values.Chart(c.object.applied.Labels)
	mayBeSubchart := func(key values.Path) bool {
		return key[0] == "global" || slices.ContainsFunc(key[:len(key)-1], func(segment string) bool { return strings.EqualFold(segment, name) })
	}
	if slices.ContainsFunc(c.keys, mayBeSubchart) {
		return ""
	}
	return version
}

func (c *chart) result() report.Values {
	v := report.Values{Release: c.object.release(), Uncertain: c.uncertain, YAML: change.ValuesYAML(c.set), Undo: change.ValuesYAML(c.undo)}
	for _, key := range c.keys {
		if !slices.Contains(v.Keys, key.String()) {
			v.Keys = append(v.Keys, key.String())
		}
	}
	if v.Manual = c.manual; c.object.deployer != nil && c.object.deployer.Unread == "" {
		v.Object = &c.object.deployer.Object
	}
	if c.byHelm() && values.HasNull(c.undo) {
		v.UndoCondition = "Use --reset-then-reuse-values, because --reuse-values ignores a null."
	}
	v.Field = c.inlineField().String()
	return v
}
