# Startup errors about the kubelet's checkpoints and reservations. values.code is the finding's code, and values.problem follows
# the name of the checkpoint.
- reason: MachineStateChanged
  pattern: 'expected machine state is different'
  values:
    problem: does not fit the machine
    code: kubelet-checkpoint-invalid
  examples:
    - the expected machine state is different from the real one
- reason: PolicyChanged
  pattern: 'differs from state checkpoint policy'
  values:
    problem: was written under another policy
    code: kubelet-checkpoint-invalid
  examples:
    - configured policy "static" differs from state checkpoint policy "none"
- reason: AvailableCPUsChanged
  pattern: 'current set of available CPUs'
  values:
    problem: does not list the CPUs that the node has
    code: kubelet-checkpoint-invalid
  examples:
    - current set of available CPUs "0-3" doesn't match with CPUs in state "0-7"
- reason: ReservedCPUsChanged
  pattern: 'not all reserved cpus'
  values:
    problem: does not match the reserved CPUs
    code: kubelet-checkpoint-invalid
  examples:
    - 'not all reserved cpus: "0-1" are present in defaultCpuSet: "1-7"'
- reason: ReservedCPUsChanged
  pattern: 'strictly reserved cpus'
  values:
    problem: gives reserved CPUs to pods
    code: kubelet-checkpoint-invalid
  examples:
    - 'some of strictly reserved cpus: "0" are present in defaultCpuSet: "0-7"'
- reason: StateFilePolicyChanged
  pattern: '!= policy from state'
  values:
    problem: was written under another policy
    code: kubelet-checkpoint-invalid
  examples:
    - policy configured "static" != policy from state file "none"
- reason: CheckpointCorrupt
  pattern: '(?s)(?:checkpoint|state file|^start (?:cpu|memory) manager error).*(?:corrupted|unexpected end of JSON)|(?:corrupted|unexpected end of JSON).*(?:checkpoint|state file|^start (?:cpu|memory) manager error)'
  values:
    problem: is broken
    code: kubelet-checkpoint-invalid
  examples:
    - 'could not restore state from checkpoint: checkpoint is corrupted'
- reason: CheckpointRejected
  pattern: '(?:checkpoint|state file|^start (?:cpu|memory) manager error)'
  values:
    problem: is rejected by the kubelet
    code: kubelet-checkpoint-invalid
  examples:
    - 'start cpu manager error: something new'
- reason: ReservedHugePagesMismatch
  pattern: '(?s)hugepages-.*determined by Node Allocatable|determined by Node Allocatable.*hugepages-'
  headline: reservedMemory has other huge pages than the node keeps back
  fix: Give reservedMemory as many huge pages as kubeReserved and systemReserved have, usually none, then restart the kubelet.
  step: RestartKubelet
  values:
    code: reserved-memory-mismatch
  examples:
    - the total amount "1Gi" of type "hugepages-1Gi" is not equal to the value "0" determined by Node Allocatable feature
- reason: KubeletPanic
  pattern: '^runtime error: .'
  headline: the kubelet crashes with a panic
  fix: Run another kubelet version, or undo the last change to its settings. The lines after the panic show which part crashed.
  shortFix: change kubelet version
  values:
    code: node-not-ready
  examples:
    - 'runtime error: invalid memory address or nil pointer dereference'
- reason: ReservedMemoryMismatch
  pattern: 'determined by Node Allocatable'
  headline: reservedMemory is not what the node keeps back
  fix: Make reservedMemory sum up to kubeReserved + systemReserved + evictionHard of memory, then restart the kubelet.
  step: RestartKubelet
  values:
    code: reserved-memory-mismatch
  examples:
    - the total amount "1Gi" of type "memory" is not equal to the value "2Gi" determined by Node Allocatable feature
- reason: TooManyNUMANodes
  pattern: 'unsupported on machines with more than'
  headline: more NUMA nodes than its Topology Manager takes
  fix: Set the Topology Manager's option max-allowable-numa-nodes, or its policy to none, then restart the kubelet.
  step: RestartKubelet
  values:
    code: too-many-numa-nodes
  examples:
    - unsupported on machines with more than 8 NUMA Nodes
- reason: ConfigRejected
  pattern: 'kubelet (?:config file|configuration|flag)|^unknown flag'
  values:
    code: kubelet-config-invalid
  examples:
    - 'unknown flag: --network-plugin'
