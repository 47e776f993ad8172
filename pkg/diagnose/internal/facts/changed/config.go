package changed

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// This file recognizes the differences of a template that stand for a change elsewhere.

const (
	configMap = "ConfigMap"
	secret    = "Secret"

	reloaderVariable = "env STAKATER_"
	chartLabel       = "helm.sh/chart"
)

// Config is a ConfigMap or Secret whose new contents started a rollout. Those contents are not read.
type Config struct {
	// Kind is "ConfigMap", "Secret", or "" if it may be either.
	Kind string
	// Names has the object's name. If the marker does not identify it, it has all that the template refers to, or none.
	Names []string
	// Marker is the annotation or variable that changed with the object.
	Marker facts.Difference
}

// Title returns words such as "ConfigMap routes", "Secret a or b" or "a ConfigMap or Secret".
func (c Config) Title() string {
	const maxNames = 2
	if c.Kind == "" || len(c.Names) == 0 || len(c.Names) > maxNames {
		return "a " + cmp.Or(c.Kind, configMap+" or "+secret)
	}
	return c.Kind + " " + check.Truncate(strings.Join(c.Names, " or "), 100)
}

// TitleOf joins the distinct titles of several objects.
func TitleOf(configs []Config) string {
	var titles []string
	for _, config := range configs {
		if !slices.Contains(titles, config.Title()) {
			titles = append(titles, config.Title())
		}
	}
	return check.Join(titles)
}

// LeavesConfig reports whether the template has already gone back, and only a changed ConfigMap or Secret is left of the change.
func (c Change) LeavesConfig() bool {
	return c.IsRollback && len(c.Configs) > 0 && c.From.Name == c.To.Name
}

// ByReloader reports whether Reloader set the marker. It starts another rollout when the object is restored.
func (c Config) ByReloader() bool {
	return strings.HasPrefix(c.Marker.Field, reloaderVariable) || c.Marker.Field == annotationField+trace.ReloadedFrom
}

func (c Config) describe() string {
	if c.ByReloader() {
		return c.Title() + " (Reloader)"
	}
	return c.Title() + " (" + strings.TrimPrefix(c.Marker.Field, annotationField) + ")"
}

// ConfigsBetween returns the ConfigMaps and Secrets that changed between two revisions.
func ConfigsBetween(old, updated facts.Revision) []Config {
	return configsOf(Differences(old, updated), updated)
}

func configsOf(fields []facts.Difference, updated facts.Revision) (configs []Config) {
	for _, d := range fields {
		if config, isMarker := configOf(d, updated); isMarker && !d.Removed {
			config.Marker = d
			configs = append(configs, config)
		}
	}
	return configs
}

func configOf(d facts.Difference, updated facts.Revision) (Config, bool) {
	kinds := map[string]string{"CONFIGMAP": configMap, "SECRET": secret}
	if variable, found := strings.CutPrefix(d.Field, reloaderVariable); found {
		end := strings.LastIndexByte(variable, '_')
		kind := kinds[variable[end+1:]]
		names := slices.DeleteFunc(referencesOf(updated.Spec)[kind], func(name string) bool { return lettersOf(name) != lettersOf(variable[:max(end, 0)]) })
		return Config{Kind: kind, Names: names}, kind != ""
	}
	key, isAnnotation := strings.CutPrefix(d.Field, annotationField)
	var source struct{ Type, Name string }
	if key == trace.ReloadedFrom && json.Unmarshal([]byte(updated.Template.Annotations[key]), &source) == nil && source.Name != "" {
		return Config{Kind: kinds[source.Type], Names: []string{source.Name}}, true
	}
	if !isAnnotation || !marksConfig(key, d.Added) {
		return Config{}, false
	}
	return configOfChecksum(key, referencesOf(updated.Spec)), true
}

// marksConfig reports whether an annotation changes with a ConfigMap or Secret. A checksum that was added shows no change of either.
func marksConfig(key string, added bool) bool {
	has := func(words ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(strings.ToLower(key), word) })
	}
	isChecksum := has("checksum") || (has("hash") && has("config", "secret"))
	return has(trace.ReloadedFrom, "vso.secrets.hashicorp.com/restartedat") || (isChecksum && !added)
}

// configOfChecksum chooses among the objects that a template refers to, by the words in the key of its checksum.
func configOfChecksum(key string, references map[string][]string) Config {
	words := lettersOf(key)
	kind := ""
	switch {
	case strings.Contains(words, "secret"), len(references[configMap]) == 0 && len(references[secret]) > 0:
		kind = secret
	case strings.Contains(words, "configmap"), strings.HasSuffix(words, "checksumconfig"), len(references[configMap]) > 0 && len(references[secret]) == 0:
		kind = configMap
	}
	last := lettersOf(key[strings.LastIndexByte(key, '/')+1:])
	named := slices.DeleteFunc(slices.Clone(references[kind]), func(name string) bool { return !strings.HasSuffix(lettersOf(name), last) })
	if len(named) > 0 && last != "config" && last != "secret" { // those words fit any object
		return Config{Kind: kind, Names: named}
	}
	return Config{Kind: kind, Names: references[kind]}
}

// lettersOf returns the letters and digits of a name in lower case, which survive its conversion to a variable's name.
func lettersOf(name string) string {
	return strings.Join(strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return strings.ContainsRune("-_./", r) }), "")
}

// referencesOf returns the names of the ConfigMaps and Secrets that the containers of a pod can read, by kind.
func referencesOf(spec *corev1.PodSpec) map[string][]string {
	names := map[string][]string{}
	add := func(kind, name string) {
		if name != "" && !slices.Contains(names[kind], name) {
			names[kind] = append(names[kind], name)
		}
	}
	for _, container := range slices.Concat(spec.Containers, spec.InitContainers) {
		for _, source := range container.EnvFrom {
			add(configMap, orZero(source.ConfigMapRef).Name)
			add(secret, orZero(source.SecretRef).Name)
		}
		for _, variable := range container.Env {
			add(configMap, orZero(orZero(variable.ValueFrom).ConfigMapKeyRef).Name)
			add(secret, orZero(orZero(variable.ValueFrom).SecretKeyRef).Name)
		}
	}
	for _, volume := range spec.Volumes {
		add(configMap, orZero(volume.ConfigMap).Name)
		add(secret, orZero(volume.Secret).SecretName)
		for _, source := range orZero(volume.Projected).Sources {
			add(configMap, orZero(source.ConfigMap).Name)
			add(secret, orZero(source.Secret).Name)
		}
	}
	return names
}

func orZero[T any](pointer *T) T { return *cmp.Or(pointer, new(T)) }

// configBeforeRollback returns the change of a ConfigMap or Secret that the return to the revision at index own has left in place. It shows
// in a pod that started before that change and is well, while the failing pod of the same template started after it.
func (h History) configBeforeRollback(pod *facts.Pod, own int, failure Failure) (Change, bool) {
	if own < 0 || !h.Revisions[own].Reused {
		return Change{}, false
	}
	present := h.Revisions[own]
	for _, abandoned := range slices.Backward(h.Revisions[own+1:]) {
		at := abandoned.Created
		if !at.After(present.Created) {
			continue
		}
		configs := ConfigsBetween(present, abandoned)
		hasOldContents := func(replica *corev1.Pod) bool {
			hasFailure, _ := failure.In(replica)
			return facts.IsServing(replica) && hasFailure == facts.No && uptime(replica, pod.At) > pod.At.Sub(at)
		}
		if len(configs) == 0 || !slices.ContainsFunc(h.podsOf(present), hasOldContents) {
			continue
		}
		c := Change{From: present, To: present, At: at, Workload: h.Workload, Failure: failure, Configs: configs, IsRollback: true, beforeRaise: present}
		for _, config := range configs {
			c.Fields = append(c.Fields, config.Marker)
		}
		return c, true
	}
	return Change{}, false
}

// Chart has the values of the label helm.sh/chart in two templates, such as "web-1.2.0".
type Chart struct{ Old, New string }

// ChartBetween returns the versions of the chart in two revisions, or nil if they do not differ.
func ChartBetween(old, updated facts.Revision) *Chart {
	chart := Chart{Old: old.Template.Labels[chartLabel], New: updated.Template.Labels[chartLabel]}
	if chart.Old == "" || chart.New == "" || chart.Old == chart.New {
		return nil
	}
	return &chart
}
