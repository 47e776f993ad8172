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

// fromConfigMap returns the value that a variable gets from a ConfigMap, and that ConfigMap. A later envFrom that was not read
// may override it.
func (p *Profile) fromConfigMap(name string) (value, configMap string) {
	if e, inSpec := variable(p.Container.Env, name); inSpec {
		if ref := program.KeyRef(e); ref != nil {
			data, _ := p.configMap(ref.Name)
			if value, has := data[name]; has {
				return value, ref.Name
			}
		}
		return "", ""
	}
	for _, from := range slices.Backward(p.Container.EnvFrom) {
		if from.ConfigMapRef != nil && from.Prefix == "" {
			data, _ := p.configMap(from.ConfigMapRef.Name)
			if value, has := data[name]; has {
				return value, from.ConfigMapRef.Name
			}
		}
	}
	return "", ""
}

// unreadEnvFrom reports whether the container takes variables from a Secret, or from a ConfigMap that was not read.
func (p *Profile) unreadEnvFrom() bool {
	return slices.ContainsFunc(p.Container.EnvFrom, func(from corev1.EnvFromSource) bool {
		if from.ConfigMapRef == nil || from.Prefix != "" {
			return true
		}
		_, read := p.configMap(from.ConfigMapRef.Name)
		return !read
	})
}

// fileFlags are the program's settings in the mounted ConfigMaps. Within a file, the last line wins. The order of several files or inputs
// is not known, so the largest value has precedence.
func (p *Profile) fileFlags() []Flag {
	row, _ := p.Row()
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
	row, _ := p.Row()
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
