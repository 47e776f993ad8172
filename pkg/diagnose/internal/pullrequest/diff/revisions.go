package diff

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/manifest"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// This file puts together the two sets of manifests in which the rules of scan look for a difference.

const configMapKind = "ConfigMap"

// configMapReader is a workload that may take its settings from a ConfigMap.
type configMapReader struct {
	revision.Manifest
	inFiles bool
}

// addConfigMap notes the workloads that read a changed ConfigMap, and reports whether there is one.
func (d *differ) addConfigMap(object *definitions, edit revision.Pair) (isRead bool) {
	namespace := cmp.Or(object.Namespace, d.request.Namespace)
	for _, reader := range d.readersOf(object.Name) {
		isSame := func(other revision.Manifest) bool { return other.Ref() == reader.Ref() }
		if cmp.Or(reader.Namespace, d.request.Namespace) != namespace {
			continue
		}
		isRead = true
		if !reader.inFiles && !slices.ContainsFunc(d.clusterReaders, isSame) {
			d.clusterReaders = append(d.clusterReaders, reader.Manifest)
		}
	}
	if isRead && d.request.Base != nil {
		d.Listed = append(d.Listed, describeChange(object.String(), actionOf(edit), edit.Keys, func(revision.Key) bool { return false }))
	}
	return isRead
}

// readersOf returns the workloads of the files, and the others of the cluster, that read a ConfigMap of that name.
func (d *differ) readersOf(name string) []configMapReader {
	if d.readers != nil {
		return d.readers[name]
	}
	d.readers = map[string][]configMapReader{}
	inFiles := map[objectref.Object]bool{}
	for _, file := range d.request.Head.Manifests {
		inFiles[identity(file.Ref(), file.Namespace)] = true
		d.addReader(configMapReader{file, true})
	}
	for _, kind := range []string{"Deployment", "StatefulSet", "DaemonSet"} {
		object := objectref.Object{APIVersion: "apps/v1", Kind: kind}
		list := d.cluster.listOf(object).byName
		for _, object.Name = range slices.Sorted(maps.Keys(list)) {
			for _, object.Namespace = range slices.Sorted(maps.Keys(list[object.Name])) {
				data := list[object.Name][object.Namespace]
				if mayReadConfigMap(data) && !inFiles[identity(object, object.Namespace)] && !inFiles[identity(object, "")] {
					d.addReader(configMapReader{Manifest: withContent(revision.Manifest{}, object, revision.Decode(data))})
				}
			}
		}
	}
	return d.readers[name]
}

func mayReadConfigMap(object []byte) bool { return bytes.Contains(object, []byte(`"configMap`)) }

func (d *differ) addReader(reader configMapReader) {
	var template corev1.PodTemplateSpec
	if !mayReadConfigMap(reader.JSON) || json.Unmarshal(revision.Encode(TemplateOf(reader.Kind, reader.Fields())), &template) != nil {
		return
	}
	for _, container := range slices.Concat(template.Spec.InitContainers, template.Spec.Containers) {
		for _, name := range program.ConfigMapsOf(&template.Spec, &container) {
			d.readers[name] = append(d.readers[name], reader)
		}
	}
}

// setRevisions sets Before and After. It runs after all objects are compared.
func (d *differ) setRevisions(pairs []revision.Pair) {
	if !slices.ContainsFunc(pairs, func(pair revision.Pair) bool { return !pair.Unchanged() }) {
		return
	}
	var before []revision.Manifest
	if d.request.Base != nil {
		before = d.request.Base.Manifests
	} else {
		before = d.filesBeforeChange()
	}
	d.Before = d.inNamespace(slices.Concat(before, d.clusterReaders))
	d.After = d.inNamespace(slices.Concat(d.request.Head.Manifests, d.clusterReaders))
}

// filesBeforeChange stands in for a base revision. It has the cluster's version of each object that the files change, and only those
// ConfigMaps that were read from the cluster.
func (d *differ) filesBeforeChange() (files []revision.Manifest) {
	changes := map[string]Change{}
	for _, change := range d.Changes {
		changes[change.Manifest.Source+string(change.Manifest.JSON)] = change
	}
	for _, file := range d.request.Head.Manifests {
		change, isChanged := changes[file.Source+string(file.JSON)]
		if file.Kind == configMapKind {
			object := file.Ref()
			object.Namespace = d.namespaces.resolve(revision.Pair{Head: &file}).namespace
			change.Before, _ = d.cluster.get(object)
			isChanged = true
		}
		if !isChanged || change.Unread {
			files = append(files, file)
		} else if change.Before != nil {
			files = append(files, withContent(file, file.Ref(), change.Before))
		}
	}
	return files
}

// inNamespace gives the namespace of -n to the manifests that have none, in place.
func (d *differ) inNamespace(files []revision.Manifest) []revision.Manifest {
	for i, file := range files {
		if object := file.Ref(); d.request.Namespace != "" && object.Namespace == "" && !revision.IsClusterScoped(object.Kind) {
			object.Namespace = d.request.Namespace
			files[i] = withContent(file, object, file.Fields())
		}
	}
	return files
}

// withContent returns a file with the fields of an object, as a manifest has them.
func withContent(file revision.Manifest, object objectref.Object, fields map[string]any) revision.Manifest {
	written := map[string]any{}
	maps.Copy(written, fields)
	delete(written, "status")
	written["apiVersion"] = object.APIVersion
	written["kind"] = object.Kind
	written["metadata"] = map[string]any{"name": object.Name, "namespace": object.Namespace, "labels": revision.At(fields, "metadata", "labels")}
	file.Object = manifest.Object{APIVersion: object.APIVersion, Kind: object.Kind, Namespace: object.Namespace, Name: object.Name, File: file.File, JSON: revision.Encode(written)}
	return file
}
