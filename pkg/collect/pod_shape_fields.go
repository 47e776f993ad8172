package collect

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// messageFilter selects fields of a protobuf message by their number. The numbers are those of generated.proto in k8s.io/api/core/v1 and
// meta/v1.
type messageFilter []*fieldFilter

// fieldFilter keeps a field. Its zero value keeps all of it.
type fieldFilter struct {
	// only narrows a message to some of its fields.
	only messageFilter
	// when keeps only the values for which it returns true.
	when func(value []byte) bool
}

var (
	wholeField = &fieldFilter{}

	containerFilter = &fieldFilter{only: messageFilter{1: wholeField, 8: wholeField, 24: wholeField}} // name, resources, restartPolicy
	stateFilter     = &fieldFilter{only: messageFilter{
		1: {only: messageFilter{1: wholeField}},                // waiting.reason
		2: {only: messageFilter{}},                             // running
		3: {only: messageFilter{1: wholeField, 3: wholeField}}, // terminated.exitCode and reason
	}}
	conditionFilter = &fieldFilter{only: messageFilter{1: wholeField, 2: wholeField, 5: wholeField}, when: isReadCondition} // type, status, reason
	// These have name, allocatedResources and resources. The second adds state, lastState and restartCount.
	resizeStatusFilter = &fieldFilter{only: messageFilter{1: wholeField, 10: wholeField, 11: wholeField}}
	runStatusFilter    = &fieldFilter{only: messageFilter{1: wholeField, 10: wholeField, 11: wholeField, 2: stateFilter, 3: stateFilter, 5: wholeField}}
)

// rowFields are what top pods shows of a pod whose kubelet is not read.
var rowFields = messageFilter{
	fieldMetadata: {only: messageFilter{3: wholeField}}, // namespace
	fieldSpec: {only: messageFilter{
		2: containerFilter, 20: containerFilter,
		32: wholeField, // overhead
		40: wholeField, // resources
	}},
	fieldStatus: {only: messageFilter{1: wholeField, 9: wholeField, 2: conditionFilter, 8: runStatusFilter, 10: runStatusFilter}}, // phase, qosClass
}

// accountFields decide what a pod requests, whose it is, and whether it keeps its node.
var accountFields = messageFilter{
	fieldMetadata: {only: messageFilter{
		3:  wholeField, // namespace
		9:  wholeField, // deletionTimestamp
		11: wholeField, // labels
		12: {when: isReadAnnotation},
		13: wholeField, // ownerReferences
	}},
	fieldSpec: {only: messageFilter{
		1: {when: isLocalVolume},
		2: containerFilter, 20: containerFilter,
		4:  wholeField, // terminationGracePeriodSeconds
		22: wholeField, // tolerations
		25: wholeField, // priority
		32: wholeField, // overhead
		40: wholeField, // resources
	}},
	fieldStatus: {only: messageFilter{1: wholeField, 9: wholeField, 2: conditionFilter, 8: resizeStatusFilter, 10: resizeStatusFilter}}, // phase, qosClass
}

func isReadCondition(condition []byte) bool {
	name := fieldAt(condition, 1)
	return string(name) == string(corev1.PodReady) || string(name) == string(corev1.PodResizePending)
}

func isReadAnnotation(entry []byte) bool {
	key := fieldAt(entry, 1)
	return string(key) == karpenter.DoNotDisruptAnnotation || string(key) == corev1.MirrorPodAnnotationKey ||
		bytes.HasPrefix(key, []byte("cluster-autoscaler.kubernetes.io/"))
}

// isLocalVolume reports whether a volume is a hostPath or an emptyDir.
func isLocalVolume(volume []byte) bool {
	source := fieldAt(volume, 2)
	return fieldAt(source, 1) != nil || fieldAt(source, 2) != nil
}

// appendTo appends the selected fields of a message to out.
func (m messageFilter) appendTo(out, message []byte) ([]byte, error) {
	for len(message) > 0 {
		number, value, length := nextField(message)
		if length < 0 {
			return nil, errNoPod
		}
		encoded := message[:length]
		message = message[length:]
		if int(number) >= len(m) || m[number] == nil {
			continue
		}
		filter := m[number]
		if filter.when != nil && !filter.when(value) {
			continue
		}
		if filter.only == nil {
			out = append(out, encoded...)
			continue
		}
		out = protowire.AppendTag(out, number, protowire.BytesType)
		start := len(out)
		var err error
		out, err = filter.only.appendTo(out, value)
		if err != nil {
			return nil, err
		}
		var size [10]byte
		out = slices.Insert(out, start, protowire.AppendVarint(size[:0], uint64(len(out)-start))...)
	}
	return out, nil
}

// nextField returns the first field of a message. length is that of its encoding, and negative for an invalid one.
func nextField(message []byte) (number protowire.Number, value []byte, length int) {
	number, kind, tagLength := protowire.ConsumeTag(message)
	if tagLength < 0 {
		return 0, nil, tagLength
	}
	rest := message[tagLength:]
	if kind == protowire.BytesType {
		value, length = protowire.ConsumeBytes(rest)
	} else {
		length = protowire.ConsumeFieldValue(number, kind, rest)
		value = rest[:max(length, 0)]
	}
	if length < 0 {
		return 0, nil, length
	}
	return number, value, tagLength + length
}

// fieldAt returns the first value of a field, or nil.
func fieldAt(message []byte, wanted protowire.Number) []byte {
	for len(message) > 0 {
		number, value, length := nextField(message)
		if length < 0 || number == wanted {
			return value
		}
		message = message[length:]
	}
	return nil
}
