// Package alloc decides as the kubelet does which QoS class a pod has, and which containers get exclusive CPUs. It reads no file and no
// cluster.
//
// Get the [Rules] of a kubelet version from [RulesFor]. Pass them with a pod to [QOSClass], [GuaranteedCPUs] or [RequestsOf].
//
// To find out which CPUs and NUMA nodes a pod gets, use the subpackage node. It combines cpumanager, memorymanager and topologymanager,
// and takes what topology, kubeletconfig and checkpoint parse.
package alloc
