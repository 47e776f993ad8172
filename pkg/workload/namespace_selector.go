package workload

import (
	"fmt"

	"k8s.io/apimachinery/pkg/fields"
)

const namespaceField = "metadata.namespace"

// ParseNamespaceSelector reads a field selector that has only conditions on metadata.namespace. It returns nil if there are none.
func ParseNamespaceSelector(text string) (fields.Selector, error) {
	selector, err := fields.ParseSelector(text)
	if err != nil || selector.Empty() {
		return nil, err
	}
	for _, requirement := range selector.Requirements() {
		if requirement.Field != namespaceField {
			return nil, fmt.Errorf("the only supported field is %s", namespaceField)
		}
	}
	return selector, nil
}

// SelectsPodFields reports whether the field selector asks for more than a namespace, so that only an existing pod can match it.
func (s Selection) SelectsPodFields() bool {
	return s.Fields != nil && len(s.namespaceSelector().Requirements()) < len(s.Fields.Requirements())
}

// FieldsAllow reports whether the field selector allows a namespace. As in the API server, a cluster-scoped object has the namespace "".
func (s Selection) FieldsAllow(namespace string) bool {
	return s.Fields == nil || s.namespaceSelector().Matches(fields.Set{namespaceField: namespace})
}

// HasNamespace reports whether pods of a namespace can be selected.
func (s Selection) HasNamespace(namespace string) bool {
	return (s.Namespace == "" || s.Namespace == namespace) && s.FieldsAllow(namespace)
}

// namespaceSelector returns the conditions of the field selector on the namespace.
func (s Selection) namespaceSelector() fields.Selector {
	selector, _ := s.Fields.Transform(func(field, value string) (string, string, error) { // only this function could fail
		if field != namespaceField {
			return "", "", nil
		}
		return field, value, nil
	})
	return selector
}
