package profile

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// configMaps has the data of the ConfigMaps that were read. A bundle keeps only their program settings.
var configMaps = facts.OfNode(func(n *facts.Node) map[types.NamespacedName]map[string]string {
	if n.Snap == nil {
		return nil
	}
	var list struct {
		Items []struct {
			Metadata types.NamespacedName
			Data     map[string]string
		}
	}
	if data, err := n.Snap.CustomList(program.ConfigMaps); err != nil || json.Unmarshal(data, &list) != nil {
		return nil
	}
	index := map[types.NamespacedName]map[string]string{}
	for _, item := range list.Items {
		index[item.Metadata] = item.Data
	}
	return index
})

func (p *Profile) configMap(name string) (data map[string]string, read bool) {
	data, read = configMaps(p.Pod.Node)[types.NamespacedName{Namespace: p.Pod.Object.Namespace, Name: name}]
	return data, read
}

func (p *Profile) configMapEvidence(name, key, value string) report.Evidence {
	return report.Evidence{Source: "api:configmaps/" + p.Pod.Object.Namespace + "/" + name, Field: "data[" + key + "]", Value: value, Means: "sizes the program"}
}

func (p *Profile) readKey(key program.DataKey) (string, bool) {
	data, _ := p.configMap(key.ConfigMap)
	value, has := data[key.Key]
	return value, has
}

// inConfigMap reports whether a variable's value was read from a ConfigMap.
func (p *Profile) inConfigMap(name string) bool {
	_, key := program.FromConfigMap(&p.Container.Container, name, p.readKey)
	return key.ConfigMap != ""
}

// expanded is the container's spec with the known values of its $(VAR) references.
func (p *Profile) expanded() corev1.Container {
	return program.Expand(p.Container.Container, p.readKey)
}

// hasUnreadEnvFrom reports whether the container takes variables from a Secret, or from a ConfigMap that was not read.
func (p *Profile) hasUnreadEnvFrom() bool {
	return slices.ContainsFunc(p.Container.EnvFrom, func(from corev1.EnvFromSource) bool {
		if from.ConfigMapRef == nil || from.Prefix != "" {
			return true
		}
		_, read := p.configMap(from.ConfigMapRef.Name)
		return !read
	})
}

// unreadVariables may hold the runtime's flags or their values, and come from an object or a field that was not read.
func (p *Profile) unreadVariables() []corev1.EnvVar {
	return slices.DeleteFunc(program.Indirect(&p.Container.Container), func(e corev1.EnvVar) bool {
		return p.inConfigMap(e.Name) || (program.IsVariable(e.Name) && e.ValueFrom.SecretKeyRef == nil)
	})
}

// UnreadSource names the likeliest place of a flag that was not seen, such as "JAVA_OPTS from Secret jvm". It is "" if there is none.
func (p *Profile) UnreadSource() string {
	if unread := p.unreadVariables(); len(unread) > 0 {
		return withSource(unread[0])
	}
	for _, from := range slices.Backward(p.Container.EnvFrom) {
		if from.SecretRef != nil {
			return "Secret " + from.SecretRef.Name + " in envFrom"
		}
	}
	return ""
}

// SecretVariable is [Profile.UnreadSource] for a variable that is known to size the program and comes from a Secret.
func (p *Profile) SecretVariable() string {
	for _, e := range p.unreadVariables() {
		if e.ValueFrom.SecretKeyRef != nil {
			return withSource(e)
		}
	}
	return ""
}

func withSource(e corev1.EnvVar) string {
	switch from := e.ValueFrom; {
	case from.SecretKeyRef != nil:
		return e.Name + " from Secret " + from.SecretKeyRef.Name
	case from.ConfigMapKeyRef != nil:
		return e.Name + " from ConfigMap " + from.ConfigMapKeyRef.Name
	}
	return e.Name
}

// noteSecrets records a gap if a variable that sizes the program comes from a Secret.
func (p *Profile) noteSecrets() {
	if source := p.SecretVariable(); source != "" && p.Pod.Snap != nil {
		p.Pod.Gaps.AddText(source, "the plugin never reads Secrets", "the settings in that variable", "")
	}
}

// fileFlags are the program's settings in the mounted ConfigMaps. Within a file, the last line wins. The order of several files or inputs
// is not known, so the largest value has precedence.
func (p *Profile) fileFlags() []Flag {
	row, _ := p.TableEntry()
	var out []Flag
	for _, mount := range program.MountsOf(&p.Pod.Object.Spec, &p.Container.Container) {
		data, _ := p.configMap(mount.ConfigMap)
		for _, key := range slices.DeleteFunc(slices.Sorted(maps.Keys(data)), func(key string) bool { return !mount.Has(key) }) {
			var inFile []Flag
			for _, line := range program.ParseFile(key, data[key]) {
				if line.Row != row.Name && line.Row != row.RunsOn {
					continue
				}
				inFile = slices.DeleteFunc(inFile, func(f Flag) bool { return f.Name == line.Name && f.Role != program.Buffer })
				inFile = append(inFile, Flag{Flag: line.Flag, Source: ConfigMap, ConfigMap: mount.ConfigMap, Key: key, Written: line.Text, rank: inMountedFile,
					Evidence: p.configMapEvidence(mount.ConfigMap, key, line.Text)})
			}
			out = append(out, inFile...)
		}
	}
	slices.SortStableFunc(out, func(a, b Flag) int { return cmp.Or(cmp.Compare(a.Bytes, b.Bytes), cmp.Compare(a.Number, b.Number)) })
	return out
}

// noteUnreadConfigMaps records a gap if a ConfigMap that may configure a known program could not be read.
func (p *Profile) noteUnreadConfigMaps() {
	row, _ := p.TableEntry()
	if row.Name == "" || p.Pod.Snap == nil {
		return
	}
	var failed *snapshot.GapError
	if !errors.As(p.Pod.Snap.Partial(program.ConfigMapsFile), &failed) {
		return
	}
	unread := slices.DeleteFunc(program.ConfigMapsOf(&p.Pod.Object.Spec, &p.Container.Container), func(name string) bool {
		_, read := p.configMap(name)
		return read
	})
	if len(unread) > 0 {
		p.Pod.Gaps.AddError(program.ConfigMapsFile, failed, "the settings of "+string(row.Name)+" in ConfigMap "+strings.Join(unread, ", "), "get configmaps")
	}
}
