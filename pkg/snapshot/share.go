package snapshot

import (
	"bytes"
	"maps"
	"reflect"
	"time"

	corev1 "k8s.io/api/core/v1"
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
		equal = equal && !like.IsNil() && v.Len() == like.Len() && isDeeplyEqual(v, like)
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
	for i := range v.NumField() {
		field := v.Field(i)
		if !field.CanSet() { // as in times and quantities
			return 0, equal && isDeeplyEqual(v, like)
		}
		var other reflect.Value
		if like.IsValid() {
			other = like.Field(i)
		}
		n, same := shareMemory(field, other)
		size += n
		equal = equal && same
	}
	return size, equal
}

// isDeeplyEqual compares two addressable values of one type. It needs no reflection for the types of which a pod has many.
func isDeeplyEqual(v, like reflect.Value) bool {
	other := like.Addr().Interface()
	switch value := v.Addr().Interface().(type) {
	case *time.Time:
		otherTime := other.(*time.Time)
		return value.Equal(*otherTime) && value.Location() == otherTime.Location()
	case *map[string]string:
		return maps.Equal(*value, *other.(*map[string]string))
	case *corev1.ResourceList:
		return maps.Equal(*value, *other.(*corev1.ResourceList))
	default:
		return reflect.DeepEqual(value, other)
	}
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
