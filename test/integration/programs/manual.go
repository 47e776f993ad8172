package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A setting is a flag, variable or line of a program that a fix changes.
type setting struct {
	Name, Value, Argument string
	Where, Source, Old    string
	ByCommand             bool
}

const fromConfigMap = "configMap"

var (
	// optionsVariable and configMapKey match the places that a manual step names.
	optionsVariable = regexp.MustCompile(`^([A-Z_][A-Z0-9_]*)(,|$)`)
	configMapKey    = regexp.MustCompile(`^ConfigMap \S+, key (\S+)$`)
)

func (s setting) isVariable() bool {
	return s.Name == strings.ToUpper(s.Name) && !strings.HasPrefix(s.Name, "-")
}

// A configuration is every place in which the lab's programs have settings.
type configuration struct {
	image     entrypoint
	container *corev1.Container
	// files and variables are the data of the ConfigMap, as in [incident].
	files, variables map[string]string
	// needsRestart is set if a file was edited that the fix did not know to be in a ConfigMap. Such a fix prints no restart.
	needsRestart bool
}

// set makes a setting in the place that its manual step names. Where that is only the program's arguments or configuration file, it takes
// the place in which this incident has them.
func (c *configuration) set(s setting) error {
	replacesImage := c.container.Command != nil
	switch variable := optionsVariable.FindStringSubmatch(s.Where); {
	case s.Source == fromConfigMap:
		return c.editKey(s)
	case s.isVariable() && (s.Source != "image" || replacesImage):
		c.setVariable(s.Name, s.Value)
	case variable != nil:
		c.setVariable(variable[1], strings.Join(withOption(strings.Fields(c.variable(variable[1])), s), " "))
	case c.files != nil:
		for key, text := range c.files {
			c.files[key] = withLine(text, s)
			c.needsRestart = true
		}
	case replacesImage:
		c.container.Args = withOption(c.container.Args, s)
	default:
		c.image = c.image.with(s)
	}
	return nil
}

// editKey replaces the old text, which must be there as the fix quotes it. Without one, it adds the new text.
func (c *configuration) editKey(s setting) error {
	data := c.files
	separator := "\n"
	if data == nil {
		data = c.variables
		separator = " "
	}
	m := configMapKey.FindStringSubmatch(s.Where)
	if m == nil || data[m[1]] == "" {
		return fmt.Errorf("there is no %s", s.Where)
	}
	switch key := m[1]; {
	case s.Old == "":
		data[key] = strings.TrimSpace(data[key]) + separator + s.Argument + strings.Trim(separator, " ")
	case strings.Contains(data[key], s.Old):
		data[key] = strings.Replace(data[key], s.Old, s.Argument, 1)
	default:
		return fmt.Errorf("key %q does not have %q", key, s.Old)
	}
	return nil
}

func (c *configuration) variable(name string) string {
	if i := slices.IndexFunc(c.container.Env, func(e corev1.EnvVar) bool { return e.Name == name }); i >= 0 {
		return c.container.Env[i].Value
	}
	return c.variables[name]
}

func (c *configuration) setVariable(name, value string) {
	others := slices.DeleteFunc(c.container.Env, func(e corev1.EnvVar) bool { return e.Name == name })
	c.container.Env = append(others, corev1.EnvVar{Name: name, Value: value})
}

// withOption replaces an option of one or two words. A new one goes last, where it overrides another spelling, but a JVM's must precede
// the main class.
func withOption(words []string, s setting) []string {
	option := strings.Fields(s.Argument)
	for i := range words {
		for n := 1; n <= 2 && i+n <= len(words); n++ {
			if old := strings.Join(words[i:i+n], " "); strings.HasPrefix(old, "-") && sets(old, s.Name) {
				return slices.Concat(words[:i], option, words[i+n:])
			}
		}
	}
	if strings.HasPrefix(s.Name, "-X") {
		return slices.Concat(option, words)
	}
	return slices.Concat(words, option)
}

// withLine replaces or adds a line of a configuration file.
func withLine(text string, s setting) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	line := strings.TrimLeft(s.Argument, "-")
	if i := slices.IndexFunc(lines, func(old string) bool { return sets(old, s.Name) }); i >= 0 {
		lines[i] = line
	} else {
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n") + "\n"
}

// setByHand does the manual steps of a fix. A changed image or pod spec is rolled out; a ConfigMap is left to the fix's own restart.
func (t *trial) setByHand(ctx context.Context, settings []setting) error {
	if len(settings) == 0 {
		return nil
	}
	now := appOf(&t.pod.Spec)
	c := configuration{image: t.entrypoint, container: now.DeepCopy(), files: maps.Clone(t.files), variables: maps.Clone(t.variables)}
	for _, s := range settings {
		if err := c.set(s); err != nil {
			return err
		}
		t.notef("by hand: %s in %s", s.Argument, s.Where)
	}
	if err := t.updateConfigMap(ctx, c); err != nil {
		return err
	}
	t.version++
	if c.image.String() != t.entrypoint.String() {
		t.entrypoint = c.image
		c.container.Image = imageName(t.name, 1+t.version)
		if err := t.lab.push(ctx, image{c.container.Image, t.entrypoint}); err != nil {
			return err
		}
	}
	switch {
	case !equality.Semantic.DeepEqual(now, c.container):
		return t.ship(ctx, c.container)
	case c.needsRestart:
		return errors.Join(t.deletePod(ctx), t.awaitReplacement(ctx))
	}
	t.since = time.Now()
	return nil
}

func (t *trial) updateConfigMap(ctx context.Context, c configuration) error {
	if maps.Equal(c.files, t.files) && maps.Equal(c.variables, t.variables) {
		return nil
	}
	t.files = c.files
	t.variables = c.variables
	_, err := t.lab.client.CoreV1().ConfigMaps(namespace).Update(ctx, t.configMap(), metav1.UpdateOptions{})
	return err
}

// ship gives the workload a container's image, args and variables, and waits for a pod that has them.
func (t *trial) ship(ctx context.Context, want *corev1.Container) error {
	if err := t.updateTemplate(ctx, want); err != nil || t.kind == cronJob {
		return err
	}
	t.since = time.Time{}
	return t.await(ctx, rollout, "", func(ctx context.Context) bool {
		has := appOf(&t.pod.Spec)
		lacksVariable := slices.ContainsFunc(want.Env, func(e corev1.EnvVar) bool { return !slices.Contains(has.Env, e) })
		shipped := has.Image == want.Image && slices.Equal(has.Args, want.Args) && !lacksVariable
		if !shipped && t.kind == statefulSet { // which does not replace a pod that is not Ready
			_ = t.deletePod(ctx) // tried again at the next poll
		}
		return shipped
	})
}

func (t *trial) updateTemplate(ctx context.Context, want *corev1.Container) error {
	if t.kind == job { // its template is immutable, so it gets a successor
		template := t.template()
		*appOf(&template.Spec) = *want
		return t.lab.createJob(ctx, fmt.Sprintf("%s-v%d", t.name, 1+t.version), template)
	}
	list := "containers"
	if t.init {
		list = "initContainers"
	}
	container, err := json.Marshal(corev1.Container{Name: want.Name, Image: want.Image, Args: want.Args, Env: want.Env})
	if err != nil {
		return err
	}
	patch := fmt.Sprintf(`{"spec":{"template":{"spec":{%q:[%s]}}}}`, list, container)
	if t.kind == cronJob {
		patch = `{"spec":{"jobTemplate":` + patch + `}}`
	}
	_, err = t.lab.shell(ctx, nil, `kubectl -n `+namespace+` patch "$1" -p "$2"`, t.workload(), patch)
	return err
}

func (t *trial) deletePod(ctx context.Context) error {
	return t.lab.client.CoreV1().Pods(namespace).Delete(ctx, t.pod.Name, *metav1.NewPreconditionDeleteOptions(string(t.pod.UID)))
}
