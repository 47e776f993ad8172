# Follows kubelet.yaml on the node with two small NUMA nodes.
memoryManagerPolicy: Static
topologyManagerPolicy: single-numa-node
kubeReserved: {memory: 599Mi}
evictionHard: {memory.available: 1Mi} # so that the kubelet cannot win the race with the kernel
reservedMemory:
- {numaNode: 0, limits: {memory: 600Mi}}
