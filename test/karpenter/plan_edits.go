package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"

	jsonpatch "github.com/evanphx/json-patch/v5"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// edit is one of a report. It is applied here without the plugin's code, as a caller would.
type edit struct {
	Kind, Namespace, Name, Type string
	Patch                       json.RawMessage
}

func (f *fleet) apply(e edit) error {
	for kind, objects := range f.objects {
		i := slices.IndexFunc(objects, func(o client.Object) bool { return o.GetName() == e.Name && o.GetNamespace() == e.Namespace })
		switch {
		case kind.Elem().Name() != e.Kind || i < 0:
			continue
		case e.Type == "delete":
			f.objects[kind] = slices.Delete(objects, i, i+1)
			return nil
		}
		text, err := e.patched(objects[i])
		if err != nil {
			return err
		}
		objects[i] = reflect.New(kind.Elem()).Interface().(client.Object)
		if err := json.Unmarshal(text, objects[i]); err != nil {
			return err
		}
		switch o := objects[i].(type) {
		case *appsv1.Deployment:
			f.rollOut(o.Spec.Selector, &o.Spec.Template)
		case *appsv1.StatefulSet:
			f.rollOut(o.Spec.Selector, &o.Spec.Template)
		}
		return nil
	}
	return errors.New("no such object")
}

func (e edit) patched(o client.Object) ([]byte, error) {
	text, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	switch e.Type {
	case "merge":
		return jsonpatch.MergePatch(text, e.Patch)
	case "strategic":
		return strategicpatch.StrategicMergePatch(text, e.Patch, o)
	case "json":
		ops, err := jsonpatch.DecodePatch(e.Patch)
		if err != nil {
			return nil, err
		}
		return ops.Apply(text)
	}
	return nil, fmt.Errorf("unknown type %q", e.Type)
}

// rollOut gives a workload's pods the annotations, containers and constraints of its template. They stay on their nodes.
func (f *fleet) rollOut(selector *metav1.LabelSelector, template *corev1.PodTemplateSpec) {
	for _, pod := range f.selectedBy(selector) {
		own := template.DeepCopy()
		pod.Annotations = own.Annotations
		pod.Spec.Containers = own.Spec.Containers
		pod.Spec.NodeSelector = own.Spec.NodeSelector
		pod.Spec.TopologySpreadConstraints = own.Spec.TopologySpreadConstraints
	}
}
