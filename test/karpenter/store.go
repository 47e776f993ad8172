package main

import (
	"context"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// store answers reads from memory, as the controller's cache does. The fake client of controller-runtime encodes every object that it
// returns, which would be most of what a settlement costs. A write panics: consolidation only reads until it acts.
type store struct {
	client.Client
	objects map[reflect.Type][]client.Object
}

func (s *store) add(objects ...client.Object) {
	for _, o := range objects {
		s.objects[reflect.TypeOf(o)] = append(s.objects[reflect.TypeOf(o)], o)
	}
}

// all are the stored objects of a type themselves, no copies.
func all[T client.Object](s *store) []T {
	var out []T
	for _, o := range s.objects[reflect.TypeFor[T]()] {
		out = append(out, o.(T))
	}
	return out
}

func drop[T client.Object](s *store, gone func(T) bool) {
	kind := reflect.TypeFor[T]()
	s.objects[kind] = slices.DeleteFunc(s.objects[kind], func(o client.Object) bool { return gone(o.(T)) })
}

func (s *store) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	for _, o := range s.objects[reflect.TypeOf(into)] {
		if o.GetName() == key.Name && (o.GetNamespace() == key.Namespace || o.GetNamespace() == "") {
			reflect.ValueOf(into).Elem().Set(reflect.ValueOf(o.DeepCopyObject()).Elem())
			return nil
		}
	}
	return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
}

func (s *store) List(_ context.Context, into client.ObjectList, options ...client.ListOption) error {
	asked := (&client.ListOptions{}).ApplyOptions(options)
	items, _ := reflect.TypeOf(into).Elem().FieldByName("Items")
	var found []runtime.Object
	for _, o := range s.objects[reflect.PointerTo(items.Type.Elem())] {
		switch {
		case asked.Namespace != "" && asked.Namespace != o.GetNamespace():
			continue
		case asked.LabelSelector != nil && !asked.LabelSelector.Matches(labels.Set(o.GetLabels())):
			continue
		case asked.FieldSelector != nil && !asked.FieldSelector.Matches(fields.Set{"spec.nodeName": o.(*corev1.Pod).Spec.NodeName}):
			continue
		default:
			found = append(found, o.DeepCopyObject())
		}
	}
	return meta.SetList(into, found)
}
