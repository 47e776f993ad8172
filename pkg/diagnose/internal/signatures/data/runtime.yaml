# Why a container runtime cannot create or start a container, and what the kubelet reports before it calls the runtime.
# Specific patterns come first. A cause that the message only suggests has a confidence below proven.
- reason: RuntimeBinaryMissing
  pattern: '(?:start shim|apparmor_parser version|hook)[^\n]*exec: "([^"]{1,60})": executable file not found'
  key: $1
  headline: the container runtime cannot find $1
  fix: Install $1 on the node, in the container runtime's PATH, then restart the runtime.
  shortFix: install it on the node
  step: RestartRuntime
  examples:
    - 'failed to start shim: start failed: exec: "containerd-shim-runc-v2": executable file not found in $PATH: exit status 1'
- reason: RuncBroken
  pattern: 'runc did not terminate successfully|exec: "(?:runc|crun)": executable file not found|(?:runc|crun)\S*: (?:symbol lookup error|error while loading shared libraries)'
  confidence: likely
  headline: runc is missing or broken on the node
  fix: Run runc --version on the node and reinstall runc. It is often newer than the node's libseccomp.
  shortFix: reinstall runc
  examples:
    - 'runc did not terminate successfully: exit status 127: unknown'
- reason: RuntimeBinaryMissing
  pattern: 'fork/exec (\S{1,60}): no such file or directory'
  key: $1
  headline: the container runtime cannot find $1
  fix: Install $1 on the node or remove it from the container runtime's configuration, then restart the runtime.
  shortFix: install it on the node
  step: RestartRuntime
  examples:
    - 'fork/exec /usr/bin/nvidia-container-runtime: no such file or directory: unknown'
- reason: KVMUnavailable
  pattern: '(?i)KVM kernel module|/dev/kvm|failed to initialize kvm'
  confidence: likely
  headline: the RuntimeClass needs KVM, which the node does not provide
  fix: Schedule pods of this RuntimeClass on bare metal nodes or nodes with nested virtualization.
  shortFix: use nodes with KVM
  examples:
    - 'failed to launch qemu: exit status 1, error messages from qemu log: Could not access KVM kernel module: No such file or directory'
- reason: KataAgentUnreachable
  pattern: 'vsock|kata-agent'
  confidence: likely
  headline: the Kata virtual machine does not respond
  fix: Check the runtime's log. The pod's limits and the RuntimeClass overhead size the VM, and it may have too little memory.
  shortFix: check the runtime's log
  examples:
    - 'Failed to Check if grpc server is working: timed out connecting to vsock 1234:1024'
- reason: GVisorStartFailed
  pattern: 'cannot read client sync file|runsc did not terminate'
  confidence: likely
  headline: gVisor cannot start the sandbox
  fix: 'Run runsc --rootless do true on the node. If the memory limit is small, raise it: gVisor needs about 50Mi.'
  shortFix: check gVisor on the node
  examples:
    - 'creating container: cannot create sandbox: cannot read client sync file: waiting for sandbox to start: EOF'
- reason: NRIPluginRejected
  pattern: 'NRI (?:\w+|container start) failed'
  headline: an NRI plugin of the container runtime rejected the container
  fix: Check the logs of the NRI plugin pods on the node.
  shortFix: check the NRI plugin
  step: ListPods
  examples:
    - 'NRI RunPodSandbox failed: rpc error: plugin timed out'
- reason: CDIDeviceUnresolved
  pattern: 'unresolvable CDI devices (\S{1,60})'
  key: $1
  headline: the container runtime cannot resolve a CDI device
  fix: 'Regenerate the CDI spec for $1: restart the device plugin pod, or run nvidia-ctk cdi generate.'
  shortFix: regenerate the CDI spec
  step: ListPods
  examples:
    - 'CDI device injection failed: unresolvable CDI devices management.nvidia.com/gpu=all'
- reason: NVIDIAToolkitOutdated
  pattern: 'nvidia-container-cli: (?:container error: )?cgroup subsystem devices not found'
  confidence: likely
  headline: the NVIDIA Container Toolkit does not support cgroup v2
  fix: Update the NVIDIA Container Toolkit on the node to 1.8 or later.
  shortFix: update the NVIDIA toolkit
  examples:
    - 'nvidia-container-cli: container error: cgroup subsystem devices not found'
- reason: NVIDIADriverPathWrong
  pattern: 'nvidia-container-cli: ldcache error'
  confidence: likely
  headline: the NVIDIA Container Toolkit cannot find the driver
  fix: With the GPU Operator, restart the driver and toolkit pods on the node. Otherwise correct ldconfig in /etc/nvidia-container-runtime/config.toml.
  shortFix: check the NVIDIA toolkit
  step: ListPods
  examples:
    - 'nvidia-container-cli: ldcache error: open failed: /run/nvidia/driver/sbin/ldconfig.real: no such file or directory'
- reason: DeviceFilterFailed
  pattern: 'BPF_CGROUP_DEVICE|existing device filters'
  confidence: likely
  headline: the runtime cannot set up the cgroup device filter
  fix: Update runc and, for GPUs, the NVIDIA Container Toolkit. A node that runs in a container must be privileged.
  shortFix: update runc
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: bpf_prog_query(BPF_CGROUP_DEVICE) failed: operation not permitted: unknown'
- reason: CgroupV2Unsupported
  pattern: 'cgroup mountpoint does not exist'
  confidence: likely
  headline: the container runtime does not support the node's cgroup v2
  fix: Update the container runtime, or boot the node with systemd.unified_cgroup_hierarchy=0 until then.
  shortFix: update the runtime
  examples:
    - 'failed to create containerd task: cgroups: cgroup mountpoint does not exist: unknown'
- reason: BPFJITLimitReached
  pattern: 'seccomp filter.*errno 524'
  confidence: likely
  headline: the kernel has no BPF JIT memory left for seccomp filters
  fix: 'Double the sysctl net.core.bpf_jit_limit on the node. If it fills again, update the kernel: some versions leak filters.'
  shortFix: raise bpf_jit_limit
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: unable to init seccomp: error loading seccomp filter into kernel: error loading seccomp filter: errno 524: unknown'
- reason: RuncOutdated
  pattern: 'requested action matches default action of filter'
  confidence: likely
  headline: runc is too old for the seccomp profile
  fix: Update runc on the node, or remove the rules that repeat the profile's default action.
  shortFix: update runc
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: unable to init seccomp: error adding seccomp filter rule for syscall bdflush: requested action matches default action of filter: unknown'
- reason: SELinuxLabelInvalid
  pattern: 'process label|attr/exec: invalid argument'
  confidence: likely
  headline: SELinux on the node rejects the container's label
  fix: Correct securityContext.seLinuxOptions, or load the policy with that type on the node.
  shortFix: correct seLinuxOptions
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: unable to set selinux process label: write /proc/thread-self/attr/exec: invalid argument: unknown'
- reason: SELinuxRelabelFailed
  pattern: '(?:relabel|lsetxattr)[^\n]*(?:not supported|not allowed|permission denied|read-only)'
  headline: a volume cannot be relabeled for SELinux
  fix: Mount it with the context= option, or set seLinuxOptions.type to spc_t. System directories such as /home and /usr are never relabeled.
  shortFix: check SELinux settings
  examples:
    - 'relabel failed /var/lib/kubelet/pods/5b/volumes/kubernetes.io~nfs/data: lsetxattr: operation not supported'
- reason: KernelKeyQuotaExceeded
  pattern: 'session key[^\n]*disk quota exceeded'
  headline: the kernel's session key quota is exhausted
  fix: 'Raise the sysctls kernel.keys.maxkeys and kernel.keys.maxbytes on the node: each container uses a key.'
  shortFix: raise kernel.keys.maxkeys
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: join session keyring: create session key: disk quota exceeded: unknown'
- reason: DevNullDenied
  pattern: '/dev/null: (?:permission denied|operation not permitted)'
  confidence: likely
  headline: runc is denied access to /dev/null
  fix: 'Recreate the pod and update runc: old versions lose their device rules when systemd reloads.'
  shortFix: update runc
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: open /dev/null: permission denied: unknown'
- reason: SysctlNotNamespaced
  pattern: 'sysctl "([^"]{1,60})" is not in a separate kernel namespace'
  key: $1
  headline: sysctl $1 cannot be set for a pod
  fix: Set it on the node (/etc/sysctl.d) or in a privileged init container. With hostNetwork this applies to all net.* sysctls.
  shortFix: remove the sysctl
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: sysctl "vm.max_map_count" is not in a separate kernel namespace: unknown'
- reason: SELinuxDenied
  pattern: 'attr/keycreate'
  confidence: likely
  headline: SELinux on the node denies the container's start
  fix: Update container-selinux (k3s-selinux, rke2-selinux) on the node.
  shortFix: update container-selinux
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: write /proc/self/attr/keycreate: permission denied: unknown'
- reason: RlimitDenied
  pattern: 'error setting rlimit'
  confidence: likely
  headline: the container runtime cannot set a ulimit
  fix: Raise LimitNOFILE in the runtime's systemd unit or lower its default ulimits, then restart the runtime.
  shortFix: check runtime ulimits
  step: RestartRuntime
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error setting rlimits for ready process: error setting rlimit type 7: operation not permitted: unknown'
- reason: SysctlMissing
  pattern: '/proc/sys/(\S{1,60}): no such file'
  key: $1
  headline: the node's kernel has no sysctl $1
  fix: Load the kernel module that provides it, or remove it from securityContext.sysctls.
  shortFix: remove the sysctl
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: open /proc/sys/net/ipv4/tcp_foo: no such file or directory: unknown'
- reason: NestedMountDenied
  pattern: 'mounting "(proc|sysfs|cgroup)" .*operation not permitted'
  key: $1
  confidence: likely
  headline: the runtime is not permitted to mount $1
  fix: If the node runs in a container, make that container privileged or allow nesting (LXC).
  shortFix: allow nested containers
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error mounting "proc" to rootfs at "/proc": mount proc:/proc, flags: 0xe: operation not permitted: unknown'
- reason: OOMScoreAdjDenied
  pattern: 'oom_score_adj\W+(?i)permission denied'
  confidence: likely
  headline: the runtime is not permitted to set oom_score_adj
  fix: If the node runs in a container, make that container privileged or allow nesting (LXC).
  shortFix: allow nested containers
  examples:
    - 'container create failed: write to `/proc/self/oom_score_adj`: Permission denied'
- reason: CgroupControllerDisabled
  pattern: 'requested cgroup controller \W?(\w{1,20})\W? is not available'
  key: $1
  headline: the $1 cgroup controller is disabled on the node
  fix: Enable it on the kernel command line, or with Delegate=yes in the systemd unit of a rootless runtime.
  shortFix: enable the controller
  step: Reboot
  examples:
    - 'container create failed: the requested cgroup controller `pids` is not available: Operation not permitted'
- reason: MountNotShared
  pattern: 'but it is not a shared(?: or slave)? mount'
  headline: mountPropagation needs a shared mount on the node
  fix: Make the node's mounts shared, at every boot.
  shortFix: make node mounts shared
  step: ShareMounts
  examples:
    - 'failed to generate container "0d1f" spec: failed to generate spec: path "/var/lib/kubelet" is mounted on "/" but it is not a shared mount'
- reason: KubeletDBusClosed
  pattern: 'pod container exists.*dbus: connection closed'
  confidence: likely
  headline: the kubelet lost its D-Bus connection to systemd
  fix: 'Restart the kubelet: it does not reconnect after D-Bus restarts.'
  shortFix: restart the kubelet
  step: RestartKubelet
  examples:
    - 'unable to ensure pod container exists: failed to create container for [kubepods pod5b] : dbus: connection closed by user'
- reason: NodeOutOfMemory
  pattern: '(?:fork|clone|exec)\S*.*cannot allocate memory'
  confidence: likely
  headline: the runtime cannot allocate memory to start the container
  fix: Find what uses the node's memory.
  shortFix: check the node's memory
  step: ExplainNode
  examples:
    - 'failed to start shim: fork/exec /usr/bin/containerd-shim-runc-v2: cannot allocate memory'
- reason: SystemdUnresponsive
  pattern: '(?i)unable to start unit|error creating systemd unit|Failed to start transient scope|/run/systemd/private|message bus|org\.freedesktop\.systemd1|dbus: connection closed|waiting for systemd to create|active connections for UID|pod container exists.*Argument list too long'
  confidence: likely
  headline: systemd on the node does not create the container's unit
  fix: Run systemctl daemon-reexec on the node.
  shortFix: check systemd on the node
  instead: If that does not help, reboot the node.
  insteadStep: Reboot
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: unable to apply cgroup configuration: error creating systemd unit `cri-containerd-0d1f.scope`: got `failed`: unknown'
- reason: StaleMount
  pattern: '(?i)transport endpoint is not connected|stale (?:NFS )?file handle|: host is down'
  confidence: likely
  headline: a volume's mount is stale
  fix: Recreate the pod to remount the volume. If that fails, check whether the CSI driver on the node restarted.
  shortFix: recreate the pod
  examples:
    - 'lstat /var/lib/kubelet/pods/5b/volumes/kubernetes.io~csi/a/mount: transport endpoint is not connected'
- reason: RootfsMountFailed
  pattern: 'to mount rootfs|mount rootfs component|rootfs: (?:invalid argument|too many levels)'
  confidence: likely
  headline: the runtime cannot mount the image's layers
  fix: Keep the runtime's data directory on ext4 or XFS (ftype=1), not on NFS or another overlay.
  shortFix: check the node's storage
  examples:
    - 'failed to mount rootfs component: invalid argument: unknown'
- reason: CgroupControllerDisabled
  pattern: 'controller "?memory"? not available|"memory\.oom\.group" can''t be set|cannot find cgroup mount destination|memory cgroup .* not (?:found|mounted)'
  key: memory
  headline: the memory cgroup controller is disabled on the node
  fix: Add cgroup_enable=memory cgroup_memory=1 to the kernel's command line (cmdline.txt on a Raspberry Pi), and reboot the node.
  shortFix: enable the controller
  step: Reboot
  examples:
    - controller "memory" not available
- reason: RuncOutdated
  pattern: 'memory\.kmem\.[a-z_.]+: operation not supported'
  confidence: likely
  headline: runc is too old for the node's kernel
  fix: 'Update runc on the node: newer kernels have no kernel memory limit.'
  shortFix: update runc
  examples:
    - 'write memory.kmem.limit_in_bytes: operation not supported'
- reason: DevicePluginUnavailable
  pattern: 'device plugin PreStartContainer|endpoint not found in cache for a registered resource'
  headline: the device plugin does not respond
  fix: Check why the device plugin pod is not running on the node.
  shortFix: check the device plugin
  step: ListPods
  examples:
    - 'device plugin PreStartContainer rpc failed with err: rpc error: code = Unavailable desc = connection error'
- reason: SwapAccountingDisabled
  pattern: 'memory\.(?:swap\.max|memsw\.limit_in_bytes)[^:]{0,20}: (?i:no such file)'
  confidence: likely
  headline: the runtime needs swap accounting, which the kernel has disabled
  fix: Boot the node with swapaccount=1, or update its container runtime.
  shortFix: enable swap accounting
  examples:
    - 'opening file `memory.swap.max` for writing: No such file or directory'
- reason: CgroupControllerDisabled
  pattern: 'hugetlb\.\w+\.[\w.]+[^:]{0,20}: (?i:no such file)|hugetlb cgroup controller is missing'
  key: hugetlb
  headline: the hugetlb cgroup controller is not available
  fix: Enable hugetlb in the cgroups above the pods, or set disable_hugetlb_controller in containerd's configuration.
  shortFix: enable the controller
  examples:
    - 'openat2 /sys/fs/cgroup/kubepods/pod5b/0d1f/hugetlb.2MB.max: no such file or directory'
- reason: NetnsLimitReached
  pattern: 'failed to setup netns: no space left'
  confidence: likely
  headline: the node reached its limit of network namespaces or mounts
  fix: Raise the sysctl user.max_net_namespaces or fs.mount-max.
  shortFix: raise namespace limits
  instead: If they leak, reboot the node.
  insteadStep: Reboot
  examples:
    - 'failed to setup netns: no space left on device'
- reason: RootCgroupHasProcesses
  pattern: 'with domain controllers -- it is in'
  confidence: likely
  headline: the node is a container with processes in its root cgroup
  fix: Move the processes to a child cgroup before the kubelet starts, as newer kind and k3d images do.
  shortFix: update the node image
  examples:
    - cannot enter cgroupv2 "/sys/fs/cgroup/kubepods" with domain controllers -- it is in an invalid state
- reason: CgroupFrozen
  pattern: 'cgroup unexpectedly frozen'
  headline: the container's cgroup was left frozen
  fix: Recreate the pod to get a new cgroup.
  shortFix: recreate the pod
  examples:
    - container's cgroup unexpectedly frozen
- reason: CPULimitExceedsNode
  pattern: 'Range of CPUs is from'
  headline: limits.cpu is higher than the node's CPU count
  fix: Lower limits.cpu to the node's CPU count, or schedule the pod on a larger node.
  shortFix: lower limits.cpu
  examples:
    - 'Error response from daemon: Range of CPUs is from 0.01 to 4.00, as there are only 4 CPUs available'
- reason: CFSBandwidthUnsupported
  pattern: 'open \S*cpu\.cfs_(?:period|quota)_us: permission denied'
  confidence: likely
  headline: the kernel has no CPU quota support (CONFIG_CFS_BANDWIDTH)
  fix: Use a kernel that supports it.
  shortFix: 'set cpuCFSQuota: false'
  instead: 'Set cpuCFSQuota: false for the kubelet.'
  insteadStep: SetKubelet cpuCFSQuota
  examples:
    - 'open /sys/fs/cgroup/cpu/kubepods/pod5b/0d1f/cpu.cfs_period_us: permission denied'
- reason: CPUPeriodRejected
  pattern: 'cpu\.cfs_period_us: invalid argument'
  headline: the kernel rejects the container's CFS period
  fix: 'Recreate the pod: an old kernel may have changed its cgroup''s period.'
  shortFix: recreate the pod
  instead: If the new pod fails too, reset cpuCFSQuotaPeriod to 100ms.
  insteadStep: SetKubelet cpuCFSQuotaPeriod
  examples:
    - 'failed to write 100000: write /sys/fs/cgroup/cpu,cpuacct/kubepods/burstable/pod5b/0d1f/cpu.cfs_period_us: invalid argument'
- reason: CPUQuotaRejected
  pattern: '(?:cpu\.cfs_quota_us|cpu\.max): invalid argument'
  headline: the kernel rejects the CPU limit, usually as above a parent cgroup's
  fix: Make limits.cpu a multiple of 10m, to which systemd rounds the pod's limit, or remove it.
  shortFix: change limits.cpu
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error setting cgroup config for procHooks process: failed to write "5100": write /sys/fs/cgroup/cpu,cpuacct/kubepods.slice/kubepods-pod5b.slice/0d1f/cpu.cfs_quota_us: invalid argument: unknown'
- reason: CPUWeightTooHigh
  pattern: '(?i)maximum allowed cpu-shares|cpu\.weight\S*: numerical result out of range'
  headline: requests.cpu gives a CPU weight above the kernel's maximum
  fix: Request 256 CPUs at most.
  shortFix: lower requests.cpu
  instead: Upgrade the kubelet, which then caps the weight.
  insteadStep: UpgradeKubelet
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: The maximum allowed cpu-shares is 262144'
- reason: CpusetOutsideParent
  pattern: 'cpuset\.cpus\S*: permission denied'
  confidence: likely
  headline: the container's cpuset has CPUs that a parent cgroup lacks
  fix: On the node, find what narrowed cpuset.cpus of the kubepods cgroup and its children, and restore all online CPUs.
  shortFix: restore the cpuset
  instead: To keep pods off reserved CPUs, use the option strict-cpu-reservation.
  insteadStep: SetKubelet cpuManagerPolicyOptions.strict-cpu-reservation
  examples:
    - 'write /sys/fs/cgroup/cpuset/kubepods/pod5b/0d1f/cpuset.cpus: permission denied'
- reason: CpusetUnavailable
  pattern: 'Requested CPUs are not available|cpuset\.cpus\S*: (?:invalid argument|numerical result out of range|no such device)'
  headline: the container's cpuset has CPUs that are offline or do not exist
  fix: Bring offline CPUs back online.
  shortFix: bring CPUs online
  step: ExplainNode
  instead: If they were removed, delete cpu_manager_state and restart the kubelet.
  insteadStep: Recount
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: Requested CPUs are not available - requested 0-3,5,7, available: 0,2,4,6'
    - 'failed to write "0-111": write /sys/fs/cgroup/cpuset/kubepods/pod5b/0d1f/cpuset.cpus: numerical result out of range'
- reason: CgroupControllerDisabled
  pattern: '/cpu\.(?:max|weight)\S*: no such file or directory'
  key: cpu
  confidence: likely
  headline: the CPU controller is disabled for the container's cgroup
  fix: Enable it in each cgroup.subtree_control above the pod. Realtime processes outside the root cgroup prevent that, as does a rootless runtime without Delegate=cpu.
  shortFix: enable the controller
  examples:
    - 'openat2 /sys/fs/cgroup/kubepods.slice/kubepods-pod5b.slice/cpu.max: no such file or directory'
- reason: CgroupMissing
  pattern: '(?:open|openat2?|stat|lstat) /sys/fs/cgroup/\S+: no such file or directory'
  headline: the container runtime cannot find the container's cgroup
  fix: Recreate the pod to get a new cgroup. If that fails too, update the container runtime.
  shortFix: recreate the pod
  examples:
    - 'System error: open /sys/fs/cgroup/cpu,cpuacct/init.scope/system.slice/docker-0d1f.scope/cpu.shares: no such file or directory'
- reason: CgroupDriverMismatch
  pattern: 'expected cgroupsPath to be of format "slice:prefix:name"|cgroup-parent for systemd cgroup should be a valid slice'
  headline: the container runtime has the cgroup driver systemd, the kubelet has cgroupfs
  fix: 'Set cgroupDriver: systemd for the kubelet.'
  shortFix: align the cgroup drivers
  step: SetKubelet cgroupDriver
  examples:
    - expected cgroupsPath to be of format "slice:prefix:name" for systemd cgroups, got "/kubepods/burstable/pod5b/0d1f" instead
- reason: CgroupLimitReached
  pattern: '/sys/fs/cgroup/\S*: (?:no space left on device|cannot allocate memory)'
  confidence: likely
  headline: the node's kernel cannot create more cgroups
  fix: 'Reboot the node and update its kernel: old kernels leak the memory cgroups of deleted containers.'
  shortFix: reboot the node
  step: Reboot
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: unable to apply cgroup configuration: mkdir /sys/fs/cgroup/memory/kubepods/burstable/pod5b/0d1f: no space left on device: unknown'
- reason: MountLimitReached
  pattern: 'mounting shm tmpfs: no space left on device|bind mount [^\n]*no space left on device|to rootfs .*(?:caused\W+|flags: 0x[0-9a-f]+: )no space left on device'
  confidence: likely
  headline: the node has too many mounts
  fix: Find what leaks mounts on the node (/proc/self/mounts). The limit is fs.mount-max.
  shortFix: find leaked mounts
  instead: Reboot the node.
  insteadStep: Reboot
  examples:
    - 'Error response from daemon: mounting shm tmpfs: no space left on device'
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: container init caused: rootfs_linux.go:59: mounting "/run/a/shm" to rootfs at "/run/b/rootfs/dev/shm" caused: no space left on device: unknown'
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error mounting "/a" to rootfs at "/b": mount /a:/b (via /proc/self/fd/7), flags: 0x5000: no space left on device: unknown'
    - 'failed to mount on /var/run/netns/cni-1: bind mount /proc/1/task/1/ns/net -> /var/run/netns/cni-1: no space left on device'
- reason: NoSpaceLeft
  pattern: 'no space left on device|Thin Pool has [0-9]+ free data blocks'
  headline: the node's disk is full
  fix: Free disk space on the node, or recreate the pod on another node.
  shortFix: free the node's disk
  step: ExplainNode
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error mounting "/a" to rootfs at "/b": create mountpoint for /b mount: mkdir /c/rootfs/b: no space left on device: unknown'
    - 'failed to extract layer sha256:1: write /var/lib/containerd/x: no space left on device'
- reason: RuntimeDown
  pattern: 'dial unix \S*(?:containerd|crio|docker|dockershim)\S*: connect'
  headline: the node's container runtime is not running
  fix: Start the container runtime. If it exits, check its log.
  shortFix: restart the runtime
  step: RestartRuntime
  examples:
    - 'connection error: desc = "transport: Error while dialing dial unix /run/containerd/containerd.sock: connect: connection refused"'
- reason: SandboxExited
  pattern: 'non running container|no running task found|sandbox container \S+ is not running|lstat (?:on namespace path )?\S*/proc/[0-9]+/ns/'
  headline: the pod's sandbox exited during container creation
  fix: The kubelet creates another. If this recurs, check the node's kernel log for kills of the pause process.
  shortFix: check the kernel log
  step: ExplainNode
  examples:
    - 'failed to get sandbox container task: no running task found: task 77aa not found'
- reason: PIDsExhausted
  pattern: '(?:fork|clone|pthread_create|newosproc|exec)\S*.*[Rr]esource temporarily unavailable'
  confidence: likely
  headline: the container runtime cannot create another process or thread
  fix: Raise TasksMax of the runtime's systemd unit if it is reached (systemctl status). Otherwise find what uses the node's PIDs.
  shortFix: check PID limits
  step: ExplainNode
  examples:
    - 'fork/exec /usr/bin/containerd-shim-runc-v2: resource temporarily unavailable'
- reason: NVIDIADriverOutdated
  pattern: 'unsatisfied condition: (cuda ?>= ?[0-9.]+)'
  headline: the node's NVIDIA driver is too old for the image ($1)
  fix: Update the NVIDIA driver on the node, or use an image for an older CUDA.
  shortFix: update the NVIDIA driver
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error running hook #0: exit status 1, stdout: , stderr: nvidia-container-cli: requirement error: unsatisfied condition: cuda>=12.4, please update your driver'
- reason: NVIDIADriverMismatch
  pattern: 'Driver/library version mismatch|driver/library version mismatch'
  headline: the loaded NVIDIA driver does not match its libraries
  fix: Reboot the node to load the new driver.
  shortFix: reboot the node
  step: Reboot
  examples:
    - 'nvidia-container-cli: initialization error: nvml error: driver/library version mismatch'
- reason: NVIDIADriverNotLoaded
  pattern: 'libnvidia-ml\.so\S* cannot open|libnvidia-ml\.so\S* no such file|nvml error: driver not loaded|driver not loaded|nvidia-container-cli: initialization error'
  confidence: likely
  headline: the node has no working NVIDIA driver
  fix: Install the NVIDIA driver on the node, or run nvidia-smi there to see why it does not load.
  shortFix: check the NVIDIA driver
  examples:
    - 'nvidia-container-cli: initialization error: nvml error: driver not loaded'
- reason: InsufficientGPUMemory
  pattern: 'device error: no-gpu-has-(\S+)-to-run'
  headline: no GPU of the node has $1 of free memory
  fix: Request less GPU memory, or schedule the pod on another node.
  shortFix: request less GPU memory
  examples:
    - 'nvidia-container-cli: device error: no-gpu-has-128MiB-to-run: unknown device'
- reason: GPUNotFound
  pattern: 'nvidia-container-cli: device error: (\S+): unknown device'
  key: $1
  headline: the node no longer has GPU $1
  fix: 'Reboot the node: the driver lost or renamed the GPU.'
  shortFix: reboot the node
  step: Reboot
  examples:
    - 'nvidia-container-cli: device error: GPU-1: unknown device'
- reason: HostDeviceMissing
  pattern: '(?:custom device|failed to stat|l?stat) "?(/dev/[^"\s:]{1,60})"?: .*no such file or directory'
  key: $1
  headline: the node has no device $1
  fix: Attach the device or load the driver for $1, or schedule the pod on nodes that have it.
  shortFix: select nodes that have it
  examples:
    - 'error gathering device information while adding custom device "/dev/ttyUSB0": no such file or directory'
- reason: SeccompProfileMissing
  pattern: 'cannot load seccomp profile "([^"]{1,200})"|seccomp profile "?([^"\s]{1,200})"?: no such file'
  key: $1$2
  headline: the seccomp profile is missing on the node
  fix: Install the profile $1$2 on each node, or set seccompProfile.type to RuntimeDefault.
  shortFix: install the profile
  examples:
    - 'failed to generate container "0d1f" spec: failed to generate seccomp spec opts: cannot load seccomp profile "/var/lib/kubelet/seccomp/a.json": open /var/lib/kubelet/seccomp/a.json: no such file or directory'
- reason: AppArmorProfileMissing
  pattern: 'apparmor profile not found:? (\S{1,100})'
  key: $1
  headline: AppArmor profile $1 is not loaded on the node
  fix: Load the profile on each node with apparmor_parser, or set appArmorProfile.type to RuntimeDefault.
  shortFix: load the profile
  examples:
    - 'failed to generate container "0d1f" spec: failed to generate apparmor spec opts: apparmor profile not found k8s-nginx'
- reason: AppArmorProfileMissing
  pattern: 'apparmor failed to apply profile|attr/(?:apparmor/)?exec.?: [Nn]o such file'
  confidence: likely
  headline: the container's AppArmor profile is not loaded on the node
  fix: Restart the container runtime to reload its default profile. Load a custom profile with apparmor_parser.
  shortFix: load the profile
  step: RestartRuntime
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: unable to apply apparmor profile: apparmor failed to apply profile: write /proc/self/attr/apparmor/exec: no such file or directory: unknown'
- reason: HostPathReadOnly
  pattern: 'error while creating mount source path ''([^'']{1,200})'': .*read-only file system|failed to mkdir "([^"]{1,200})": .*read-only file system'
  key: $1$2
  headline: the hostPath cannot be created on a read-only file system
  fix: Choose a hostPath below /var instead of $1$2.
  shortFix: change the hostPath
  examples:
    - 'Error response from daemon: error while creating mount source path ''/data'': mkdir /data: read-only file system'
- reason: SubPathStale
  pattern: 'volume-subpaths/\S+[^\n]*no such file or directory'
  confidence: likely
  headline: the source of a subPath mount was replaced
  fix: Recreate the pod. Old kubelets cannot restart a container after its ConfigMap or Secret changed.
  shortFix: recreate the pod
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error mounting "/var/lib/kubelet/pods/5b/volume-subpaths/cfg/app/0" to rootfs at "/etc/app.conf": mount /a:/b (via /proc/self/fd/6), flags: 0x5001: no such file or directory: unknown'
- reason: HostPathMissing
  pattern: '(?:failed to stat|source path does not exist:?) "?(/[^"\s:]{1,60})"?(?:: .*no such file|$)'
  key: $1
  headline: the node has no $1
  fix: Create $1 on the node, correct the volume's hostPath, or schedule the pod on nodes that have it.
  shortFix: correct the hostPath
  examples:
    - 'failed to stat "/mnt/data": stat /mnt/data: no such file or directory'
- reason: InitProcessKilled
  pattern: 'OOM-killed|signal: killed|init-p: (?:broken pipe|connection reset)|(?i:child''s pid from) .*EOF'
  confidence: likely
  headline: the runtime's init process was killed
  fix: 'Check whether the node ran out of memory. If not, raise limits.memory: the runtime''s init process and hooks count against it.'
  shortFix: check the memory limit
  step: ExplainNode
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error running hook #0: error running hook: signal: killed, stdout: , stderr: : unknown'
- reason: InitProcessDied
  pattern: 'procReady not received'
  confidence: likely
  headline: the runtime's init process died, possibly out of memory
  fix: Check for an OOM kill in the node's cgroup stats or kernel log. The runtime's init process and memory-backed emptyDir volumes count against limits.memory.
  shortFix: check the memory limit
  step: ExplainNode
  examples:
    - 'OCI runtime create failed: runc create failed: unable to start container process: procReady not received: unknown'
- reason: RuntimeStateLost
  pattern: '/state\.json: no such file|container with (?:given )?(?i:id) already exists|container \S* ?does not exist|task \S+ already exists'
  confidence: likely
  headline: the container runtime lost the container's state
  fix: Recreate the pod. If the new pod fails too, restart and update the container runtime.
  shortFix: recreate the pod
  step: RestartRuntime
  examples:
    - 'OCI runtime create failed: open /var/run/docker/runtime-runc/moby/app/state.json: no such file or directory: unknown'
- reason: ContainerUnkillable
  pattern: 'did not receive an exit event|(?:cannot|could not|unable to) (?:kill|stop) container|an error occurs during waiting for container \S+ to be killed'
  headline: a process in the container cannot be killed
  fix: Look for processes in state D on the node, usually blocked on a disk or NFS server.
  shortFix: check for blocked I/O
  step: ExplainNode
  instead: If the storage does not recover, reboot the node.
  insteadStep: Reboot
  examples:
    - 'cannot stop container: 0d1f: tried to kill container, but did not receive an exit event'
- reason: RuntimeBusy
  pattern: 'name "?[^"]*"? ?is (?:reserved for|already in use by)|name is reserved|container name .* is already in use|sandbox with name .* already exists'
  headline: the container runtime is still working on the previous attempt
  fix: The kubelet retries. If it never succeeds, restart the container runtime. If this recurs, check the node's disk latency.
  shortFix: check the runtime
  step: RestartRuntime
  examples:
    - 'failed to reserve container name "app_web_shop_5b_0": name "app_web_shop_5b_0" is reserved for "0d1f"'
    - 'Error response from daemon: Conflict. The container name "/k8s_app_web_shop_5b_0" is already in use by container "0d1f".'
- reason: RuntimeTimeout
  pattern: '(?i)context deadline exceeded|operation timeout'
  headline: the node's container runtime timed out
  fix: The kubelet retries. If it never succeeds, restart the container runtime. If this recurs, check the node's disk latency.
  shortFix: check the runtime
  step: RestartRuntime
  examples:
    - context deadline exceeded
- reason: ImageCorrupt
  pattern: 'content digest sha256:\S+ not found|failed to extract layer|failed to commit snapshot|(?:layer|snapshot)(?: \S+)? (?:not found|does not exist)|layer not known|No such image|recreating the missing symlinks|/overlay2?/\S*: no such file|unexpected (?:EOF|commit digest)'
  confidence: likely
  headline: the node's copy of the image is corrupt
  fix: Delete the image on the node (crictl rmi), so that it is pulled again.
  shortFix: pull the image again
  examples:
    - 'failed to create containerd container: content digest sha256:12ab: not found'
- reason: DiskReadOnly
  pattern: 'mkdir /var/lib/\S+: read-only file system'
  headline: the node's disk is read-only
  fix: 'Check dmesg on the node: the kernel remounts a disk read-only after errors. Repair the file system or replace the node.'
  shortFix: check the node's disk
  step: ExplainNode
  examples:
    - 'error making pod data directories: mkdir /var/lib/kubelet/pods/5b: read-only file system'
- reason: WindowsVersionMismatch
  pattern: 'hcs(?:shim)?::CreateComputeSystem[^\n]*does not match the host'
  headline: the image is for another Windows version than the node's
  fix: Use the tag of the image for the node's Windows version, or select nodes by node.kubernetes.io/windows-build.
  shortFix: use a matching image
  examples:
    - 'hcs::CreateComputeSystem app: The container operating system does not match the host operating system.: unknown'
- reason: ExecutableNotFound
  pattern: 'CreateProcess[^\n]*cannot find the (?:file|path)'
  headline: the image does not contain the command
  fix: Correct the command in the pod template.
  shortFix: correct the command
  examples:
    - 'hcs::System::CreateProcess app: The system cannot find the file specified.: unknown'
- reason: ExecFormatError
  pattern: 'exec format error'
  confidence: likely
  headline: 'exec format error: wrong CPU architecture, or a script without #!'
  fix: 'Use an image built for the node''s architecture. A script needs a first line such as #!/bin/sh.'
  shortFix: check the architecture
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: exec /app/run.sh: exec format error: unknown'
- reason: CommandIsOption
  pattern: 'exec:? "(-[^"]{1,60})": '
  key: $1
  headline: the command starts with an option, $1
  fix: 'Put options in args: command replaces the image''s entrypoint.'
  shortFix: correct the command
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: exec: "--port=80": executable file not found in $PATH: unknown'
- reason: CommandNotSplit
  pattern: 'exec:? "([^"/\s]{1,30}) ([^"]{1,60})": '
  key: $1
  headline: 'the command is one word: "$1 $2"'
  fix: 'Write each word of the command as its own list item: ["$1", …], or use a shell: ["sh", "-c", …].'
  shortFix: correct the command
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: exec: "npm start": executable file not found in $PATH: unknown'
- reason: CommandIsDirectory
  pattern: 'exec:? "([^"]{1,60})": is a directory'
  key: $1
  headline: the command $1 is a directory
  fix: 'Correct the command in the pod template: it must name an executable.'
  shortFix: correct the command
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: exec: "/app": is a directory: unknown'
- reason: ExecutableNotFound
  pattern: 'exec:? "([^"]{1,60})": (?:stat [^:]*: no such file|executable file not found)|executable file [`''"]?([^`''"\s]{1,60})[`''"]? not found'
  key: $1$2
  headline: the image has no $1$2
  fix: Correct the command in the pod template, or use an image that has it.
  shortFix: correct the command
  examples:
    - 'OCI runtime create failed: container_linux.go:349: starting container process caused "exec: \"serve\": executable file not found in $PATH": unknown'
    - 'container create failed: executable file `/manager` not found: No such file or directory'
- reason: ExecPermissionDenied
  pattern: 'exec:? "([^"]{1,60})": (?:stat [^:]*: |is a directory: )?permission denied'
  key: $1
  headline: $1 is not executable for the container's user
  fix: Make the file executable in the image, or run the container as a user who can execute it.
  shortFix: make it executable
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: exec: "/app/run.sh": permission denied: unknown'
- reason: InterpreterNotFound
  pattern: 'exec(?: user process caused)?:? "?(/[^"\s:]{1,60})?"?:? ?no such file or directory'
  confidence: likely
  headline: the command's interpreter or loader is not in the image
  fix: A script needs the shell on its first line, which must not end in CRLF. A binary needs the C library it was built for.
  shortFix: fix the image
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: exec /app/run.sh: no such file or directory: unknown'
- reason: ExecPermissionDenied
  pattern: 'open executable: Permission denied'
  headline: the command is not executable for the container's user
  fix: Make the file executable in the image, or run the container as a user who can execute it.
  shortFix: make it executable
  examples:
    - 'container create failed: open executable: Permission denied'
- reason: UnknownCapability
  pattern: '(?i)unknown capability:? \\*"?(?:CAP_)?(\w{1,40})'
  key: $1
  headline: the container runtime does not know capability $1
  fix: Correct the name in securityContext.capabilities. Omit CAP_, as in NET_ADMIN.
  shortFix: correct the capability
  examples:
    - 'invalid CapAdd: unknown capability: "CAP_FOO"'
- reason: NoCommand
  pattern: '(?i)no command specified'
  headline: neither the image nor the pod specifies a command
  fix: Set command in the pod template, or an ENTRYPOINT in the image.
  shortFix: set a command
  examples:
    - 'failed to generate container "0d1f" spec: failed to generate spec: no command specified'
- reason: MountInsideReadOnlyVolume
  pattern: '(?:create|make) mountpoint (?:for )?"?([^"\s]{1,60}).*read-only file system'
  confidence: likely
  headline: a volume is mounted inside a read-only volume
  fix: 'Change the mountPath: $1 is inside a ConfigMap, Secret or read-only volume, where no directory can be created.'
  shortFix: correct the mountPath
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error mounting "/a" to rootfs at "/var/run/secrets/kubernetes.io/serviceaccount": create mountpoint for /var/run/secrets/kubernetes.io/serviceaccount mount: mkdirat /c: read-only file system: unknown'
- reason: MountInsideProc
  pattern: 'cannot be mounted because it is inside /proc'
  headline: a volume is mounted below /proc, which the runtime forbids
  fix: Choose another mountPath.
  shortFix: correct the mountPath
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error mounting "/a" to rootfs at "/proc/cpuinfo": "/proc/cpuinfo" cannot be mounted because it is inside /proc: unknown'
- reason: WorkingDirIsFile
  pattern: 'mkdir (/\S{1,60}): (?:not a directory|file exists)'
  key: $1
  confidence: likely
  headline: the working directory $1 is a file in the image
  fix: Correct or remove workingDir in the pod template.
  shortFix: correct workingDir
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: mkdir /app: not a directory: unknown'
- reason: SubPathExprVariableMissing
  pattern: 'missing value for "([^"]{1,60})"'
  key: $1
  headline: subPathExpr uses the undefined variable $1
  fix: Add $1 to the container's env, or correct subPathExpr.
  shortFix: correct subPathExpr
  examples:
    - 'couldn''t resolve object for volumeMount subPathExpr: missing value for "POD_NAME"'
- reason: RecursiveReadOnlyUnsupported
  pattern: 'recursive read-only'
  headline: the runtime does not support recursive read-only mounts
  fix: Set recursiveReadOnly of the volumeMount to IfPossible, or update the container runtime and the kernel.
  shortFix: use IfPossible
  examples:
    - 'failed to resolve recursive read-only mode: volume "data" requested recursive read-only mode, but it is not supported by the runtime'
- reason: IDMappedMountUnsupported
  pattern: '(?i)id-?mapp?(?:ed|ing)? mounts?|MOUNT_ATTR_IDMAP'
  confidence: likely
  headline: a volume cannot be mounted in a user namespace
  fix: 'Remove hostUsers: false, or use a file system that supports ID-mapped mounts. NFS does not.'
  shortFix: check hostUsers
  examples:
    - 'failed to set MOUNT_ATTR_IDMAP on /a: invalid argument'
- reason: EnvFileKeyMissing
  pattern: 'environment variable key "([^"]{1,60})" not found in file'
  key: $1
  headline: the env file has no key $1
  fix: 'Have the init container write $1 into that file, or set optional: true in fileKeyRef.'
  shortFix: add the key
  examples:
    - environment variable key "DB" not found in file "/etc/env"
- reason: MountAtRoot
  pattern: 'destination can''t be ''/'''
  headline: a volume is mounted at /
  fix: 'Correct mountPath in the pod template or chart values: it cannot be /.'
  shortFix: correct the mountPath
  examples:
    - 'invalid mount config for type "bind": invalid specification: destination can''t be ''/'''
- reason: DuplicateMountPoint
  pattern: 'Duplicate mount point: (\S{1,60})'
  key: $1
  headline: two volumes are mounted at $1
  fix: Give each volume its own mountPath. The image's VOLUME counts too.
  shortFix: correct the mountPath
  examples:
    - 'Error response from daemon: Duplicate mount point: /tmp'
- reason: MountTypeMismatch
  pattern: '(?s)mount.*(?:not a directory|is a directory)'
  confidence: likely
  headline: a directory is mounted on a file, or the reverse
  fix: Correct mountPath or subPath in the pod template.
  shortFix: correct the mountPath
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error during container init: error mounting "/var/lib/kubelet/pods/5b/volume-subpaths/cfg/app/0" to rootfs at "/etc/app.conf": not a directory: unknown'
- reason: WorkingDirInaccessible
  pattern: 'chdir to cwd \("([^"]{1,100})"\) set in config\.json failed'
  key: $1
  headline: the container's user cannot enter the working directory $1
  fix: Make $1 accessible to that user in the image, or set another workingDir.
  shortFix: correct workingDir
  examples:
    - 'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: chdir to cwd ("/home/app") set in config.json failed: permission denied: unknown'
- reason: UserNotInImage
  pattern: 'unable to find (user|group) ([^\s:]{1,60}): no matching entries'
  key: $2
  headline: the image has no $1 $2
  fix: Use a $1 that exists in the image, or a numeric ID, in USER and securityContext.
  shortFix: correct the user
  examples:
    - 'unable to find user app: no matching entries in passwd file'
- reason: RunAsUserIsRoot
  pattern: 'runAsUser breaks non-root policy'
  headline: runAsUser is 0, which runAsNonRoot forbids
  fix: 'Set another runAsUser. If the container needs root, set runAsNonRoot: false in its own securityContext.'
  shortFix: change runAsUser
  examples:
    - container's runAsUser breaks non-root policy
- reason: ImageRunsAsRoot
  pattern: 'runAsNonRoot and image will run as root'
  headline: the image runs as root, which runAsNonRoot forbids
  fix: Set securityContext.runAsUser to a non-zero user of the image.
  shortFix: set runAsUser
  examples:
    - 'container has runAsNonRoot and image will run as root (pod: "web_shop(5b)", container: app)'
- reason: NonNumericUser
  pattern: 'runAsNonRoot and image has non-numeric user \(([^)]{1,60})\)'
  key: $1
  headline: runAsNonRoot cannot verify the image's non-numeric user $1
  fix: Set securityContext.runAsUser to the UID of $1 in the image.
  shortFix: set runAsUser
  examples:
    - container has runAsNonRoot and image has non-numeric user (nginx), cannot verify user is non-root
- reason: SubPathFailed
  pattern: '(?:prepare subPath|create subPath directory) for volumeMount "([^"]{1,100})"'
  key: $1
  headline: the subPath of volumeMount $1 cannot be mounted
  fix: Check the kubelet's log. On NFS, root must be allowed to create it (no_root_squash); in a ConfigMap or Secret the key must exist.
  shortFix: check the kubelet's log
  step: ReadKubeletLog
  examples:
    - failed to prepare subPath for volumeMount "data" of container "app"
- reason: SnapshotterMissing
  pattern: 'snapshotter (\S{1,40}) was not found'
  key: $1
  headline: containerd has no snapshotter $1
  fix: Start the snapshotter or correct its name in containerd's configuration, then restart containerd.
  shortFix: check the snapshotter
  step: RestartRuntime
  examples:
    - 'failed to create containerd container: snapshotter nydus was not found: not found'
- reason: DRAPrepareFailed
  pattern: 'prepare dynamic resources.*claim (\S{1,60}?):'
  key: $1
  headline: the DRA driver cannot prepare ResourceClaim $1
  fix: Check the log of the DRA driver pod on the node.
  shortFix: check the DRA driver
  step: ListPods
  examples:
    - 'Failed to prepare dynamic resources: NodePrepareResources failed for claim shop/gpu: error preparing devices: no such device'
- reason: NodeNotAuthorized
  pattern: '(\w+) "([^"]{1,100})" is forbidden: [^\n]*no relationship found between node'
  key: $2
  headline: the API server does not yet authorize the node to read $2
  fix: The kubelet retries. If this persists, check that $2 exists and that the kubelet authenticates with the node's name.
  shortFix: wait for the retry
  examples:
    - 'configmaps "web" is forbidden: User "system:node:n1" cannot get resource "configmaps" in API group "" in the namespace "shop": no relationship found between node ''n1'' and this object'
- reason: ObjectNotRegistered
  pattern: 'object "([^"]{1,100})"/"([^"]{1,100})" not registered'
  key: $2
  headline: the kubelet has not read $2 from the API server yet
  fix: The kubelet retries. If this persists, restart the kubelet.
  shortFix: wait for the retry
  step: RestartKubelet
  examples:
    - object "shop"/"kube-root-ca.crt" not registered
- reason: CacheSyncFailed
  pattern: 'failed to sync (configmap|secret) cache'
  key: $1
  headline: the kubelet timed out syncing its $1 cache
  fix: The kubelet retries. If this persists, check its connection to the API server and restart it.
  shortFix: wait for the retry
  step: RestartKubelet
  examples:
    - 'failed to sync secret cache: timed out waiting for the condition'
- reason: ServicesNotSynced
  pattern: 'services have not yet been read at least once'
  headline: the kubelet has not read the cluster's Services yet
  fix: This takes seconds after the kubelet starts. If it persists, check the kubelet's log for API server errors.
  shortFix: check the kubelet's log
  step: ReadKubeletLog
  examples:
    - services have not yet been read at least once, cannot construct envvars
