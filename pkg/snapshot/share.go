package snapshot

import (
	"bytes"
	"reflect"
	"sync"
)

// shareMemory makes each part of v that equals the same part of like point to like's data. That saves memory, because the pods of a
// workload have mostly equal fields. like may be the zero Value. It returns roughly how many bytes are not shared, and whether the two are
// equal.
func shareMemory(v, like reflect.Value) (size int64, equal bool) {
	equal = like.IsValid()
	switch v.Kind() {
	case reflect.String:
		size = int64(v.Len())
		equal = equal && v.String() == like.String()
	case reflect.Pointer:
		if v.IsNil() {
			return 0, equal && like.IsNil()
		}
		var to reflect.Value
		if equal {
			to = like.Elem()
		}
		size, equal = shareMemory(v.Elem(), to)
		size += int64(v.Type().Elem().Size())
	case reflect.Slice:
		size, equal = shareSlice(v, like)
	case reflect.Map:
		if v.IsNil() {
			return 0, equal && like.IsNil()
		}
		equal = equal && v.Len() == like.Len() && reflect.DeepEqual(v.Interface(), like.Interface())
		if !equal {
			size = estimateMapBytes(v)
		}
	case reflect.Struct:
		return shareStruct(v, like)
	default:
		return 0, equal && v.Comparable() && v.Equal(like)
	}
	if equal {
		v.Set(like)
		return 0, true
	}
	return size, false
}

// shareSlice makes the elements of v share memory with equal elements of like, and trims spare capacity. It returns the unshared bytes, and
// whether the slices are equal.
func shareSlice(v, like reflect.Value) (size int64, equal bool) {
	equal = like.IsValid() && v.Len() == like.Len() && v.IsNil() == like.IsNil()
	size = int64(v.Cap()) * int64(v.Type().Elem().Size())
	if v.Type().Elem().Kind() == reflect.Uint8 {
		return size, equal && bytes.Equal(v.Bytes(), like.Bytes())
	}
	for i := range v.Len() {
		var other reflect.Value
		if like.IsValid() && i < like.Len() {
			other = like.Index(i)
		}
		n, same := shareMemory(v.Index(i), other)
		size += n
		equal = equal && same
	}
	if spare := int64(v.Cap()-v.Len()) * int64(v.Type().Elem().Size()); !equal && like.IsValid() && spare > 0 { // the decoder doubles a slice as it grows
		exact := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		reflect.Copy(exact, v)
		v.Set(exact)
		size -= spare
	}
	return size, equal
}

// shareStruct makes the fields of v share memory with equal fields of like. It returns the unshared bytes, and whether the structs are
// equal.
func shareStruct(v, like reflect.Value) (size int64, equal bool) {
	equal = like.IsValid()
	if hasUnexportedFields(v.Type()) {
		return 0, equal && reflect.DeepEqual(v.Addr().Interface(), like.Addr().Interface())
	}
	for i := range v.NumField() {
		var other reflect.Value
		if like.IsValid() {
			other = like.Field(i)
		}
		n, same := shareMemory(v.Field(i), other)
		size += n
		equal = equal && same
	}
	return size, equal
}

var unexportedFieldsCache sync.Map // by reflect.Type

// hasUnexportedFields reports whether a struct has unexported fields, as times and quantities do.
func hasUnexportedFields(t reflect.Type) bool {
	if found, known := unexportedFieldsCache.Load(t); known {
		return found.(bool)
	}
	found := false
	for field := range t.Fields() {
		found = found || !field.IsExported()
	}
	unexportedFieldsCache.Store(t, found)
	return found
}

// estimateMapBytes returns roughly how much memory a map uses, including its string keys and, for a map of strings, its values.
func estimateMapBytes(v reflect.Value) int64 {
	const leastSlots = 8
	size := int64(max(v.Len(), leastSlots)) * int64(v.Type().Key().Size()+v.Type().Elem().Size())
	if texts, ok := reflect.TypeAssert[map[string]string](v); ok {
		for key, value := range texts {
			size += int64(len(key) + len(value))
		}
		return size
	}
	for entry := v.MapRange(); entry.Next(); {
		if key := entry.Key(); key.Kind() == reflect.String {
			size += int64(key.Len())
		}
	}
	return size
}
