package collect

import (
	"google.golang.org/protobuf/encoding/protowire"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// Field numbers of k8s.io/api/core/v1 and meta/v1, generated.proto.
const (
	fieldMetadata      = 1
	fieldSpec          = 2
	fieldStatus        = 3
	fieldManagedFields = 17 // of the metadata
	fieldNodeName      = 10 // of the spec
)

// decodePartialPod decodes only the metadata, node name and status of a protobuf pod, because the other fields are most of its size and a
// scan rarely needs them. A JSON pod is decoded completely, and whole is then true.
func decodePartialPod(l apiclient.ListItem) (pod *corev1.Pod, whole bool, err error) {
	pod = &corev1.Pod{}
	if !l.Protobuf {
		return pod, true, l.Decode(pod)
	}
	err = apiclient.EachField(l.Data, func(number protowire.Number, field []byte) error {
		switch number {
		case fieldMetadata:
			return pod.ObjectMeta.Unmarshal(truncateAtField(field, fieldManagedFields))
		case fieldSpec:
			return apiclient.EachField(field, func(number protowire.Number, field []byte) error {
				if number == fieldNodeName {
					pod.Spec.NodeName = string(field)
				}
				return nil
			})
		case fieldStatus:
			return pod.Status.Unmarshal(field)
		}
		return nil
	})
	return pod, false, err
}

// truncateAtField returns the part of a protobuf message that precedes a field. The API server writes fields in numeric order.
func truncateAtField(message []byte, field protowire.Number) []byte {
	for rest := message; len(rest) > 0; {
		number, _, n := protowire.ConsumeField(rest)
		if n < 0 {
			break
		}
		if number == field {
			return message[:len(message)-len(rest)]
		}
		rest = rest[n:]
	}
	return message
}
