# Errors with which the kubelet, or systemd for it, gives up at the start. Checkpoints and settings are in kubelet-state.
- reason: InotifyExhausted
  pattern: 'inotify.*(?:too many open files|no space left)'
  headline: the node has no inotify watches or instances left
  fix: Raise fs.inotify.max_user_watches and fs.inotify.max_user_instances with sysctl, then restart the kubelet.
  shortFix: raise inotify limits
  step: RestartKubelet
  examples:
    - 'inotify_add_watch /sys/fs/cgroup/cpu: no space left on device'
    - 'inotify_init: too many open files'
- reason: KubeletNotExecutable
  pattern: '^EXEC spawning (\S{1,200}): Permission denied'
  headline: systemd may not execute the kubelet
  fix: Restore its SELinux label (restorecon -v $1) and its execute permission. If setenforce 0 lets it start, update the node's SELinux policy.
  shortFix: fix the kubelet binary
  examples:
    - 'EXEC spawning /usr/bin/hyperkube: Permission denied'
- reason: KubeletNotInstalled
  pattern: '^EXEC spawning (\S{1,200}): No such file'
  headline: the kubelet binary is missing
  fix: Install the kubelet at $1, or correct ExecStart in its systemd unit.
  shortFix: install the kubelet
  examples:
    - 'EXEC spawning /usr/bin/kubelet: No such file or directory'
- reason: KubeletNotExecutable
  pattern: '^code=exited, status=203'
  headline: systemd cannot execute the kubelet
  fix: Check that the ExecStart binary exists, is executable and is built for the node (systemctl cat kubelet).
  shortFix: fix the kubelet binary
  step: ReadKubeletLog
  examples:
    - code=exited, status=203/EXEC
- reason: ExecStartPreFailed
  pattern: '^ExecStartPre=.*?nf_conntrack'
  key: nf_conntrack
  headline: an ExecStartPre command fails because nf_conntrack is not loaded
  fix: Load the kernel module, now (modprobe nf_conntrack) and at each boot (a file in /etc/modules-load.d). Then restart the kubelet.
  shortFix: load nf_conntrack
  step: RestartKubelet
  examples:
    - ExecStartPre=/sbin/sysctl -w net.netfilter.nf_conntrack_tcp_be_liberal=1 (code=exited, status=255)
- reason: ExecStartPreFailed
  pattern: '^ExecStartPre=(?:/\S*/)?(.{1,200}?) \(code'
  key: $1
  headline: 'an ExecStartPre command fails: $1'
  fix: Run that command on the node to see why it fails, and fix it in the kubelet's systemd unit (systemctl cat kubelet). Then restart the kubelet.
  shortFix: fix ExecStartPre
  step: RestartKubelet
  examples:
    - ExecStartPre=/usr/bin/docker pull example (code=exited, status=1/FAILURE)
- reason: ExecStartPreTimeout
  pattern: '^Start-pre operation timed out'
  headline: an ExecStartPre command times out
  fix: 'Check what the commands wait for (systemctl cat kubelet): a download, a mount or the runtime. If they only need longer, raise TimeoutStartSec.'
  shortFix: fix ExecStartPre
  step: ReadKubeletLog
  examples:
    - Start-pre operation timed out
- reason: KubeletStartTimeout
  pattern: '^(?:[Ss]tart operation timed out|Watchdog timeout)'
  headline: the kubelet does not start within systemd's timeout
  fix: 'Check its log for what it waits for: usually its server, datastore or container runtime.'
  shortFix: check the kubelet's log
  step: ReadKubeletLog
  examples:
    - start operation timed out
- reason: DependencyFailed
  pattern: '^Dependency failed'
  headline: a systemd unit that the kubelet requires failed
  fix: Find the unit (systemctl --failed), usually the container runtime, and start it. Then restart the kubelet.
  shortFix: start the failed unit
  step: RestartKubelet
  examples:
    - 'Dependency failed for kubelet: The Kubernetes Node Agent.'
- reason: KubeletOOMKilled
  pattern: 'oom-kill'
  headline: the kubelet was OOM-killed
  fix: Raise the memory limit of its systemd unit, or reserve more memory for it.
  shortFix: reserve more memory
  step: ReadUnreadKills
  examples:
    - Failed with result 'oom-kill'
- reason: StartLimitHit
  pattern: '^(?:Start request repeated|Result: start-limit)'
  headline: systemd stopped restarting the kubelet after too many failures
  fix: Fix the error that the kubelet logged at its last starts. Then restart the kubelet.
  shortFix: check the kubelet's log
  step: ReadKubeletLog
  examples:
    - Start request repeated too quickly
- reason: KubeletDisabled
  pattern: '^Active: inactive \(dead\), and disabled'
  headline: the kubelet is stopped and disabled
  fix: Start the kubelet, and enable it at boot.
  shortFix: enable the kubelet
  step: EnableKubelet
  examples:
    - 'Active: inactive (dead), and disabled'
- reason: KubeletStopped
  pattern: '^(?:Active: inactive|it was stopped)'
  headline: the kubelet was stopped
  fix: Start it, unless the node is under maintenance.
  shortFix: start the kubelet
  step: EnableKubelet
  examples:
    - it was stopped Nov 20 09:58:12
- reason: KubeletNotInstalled
  pattern: '^could not be found'
  headline: the kubelet's systemd unit was not found
  fix: Install the kubelet on the node, or correct the name of its systemd unit.
  shortFix: install the kubelet
  examples:
    - could not be found
- reason: KubeletMasked
  pattern: '^is masked'
  headline: the kubelet is masked in systemd
  fix: Unmask it (systemctl unmask) and start it, unless the node is under maintenance.
  shortFix: unmask the kubelet
  step: EnableKubelet
  examples:
    - is masked
- reason: GlibcTooOld
  pattern: 'GLIBC_[0-9.]+\W+ not found'
  headline: the kubelet needs a newer glibc than the node has
  fix: Install the kubelet from the packages for the node's OS, or update the OS.
  shortFix: install a matching build
  examples:
    - '/usr/bin/kubelet: /lib/x86_64-linux-gnu/libc.so.6: version `GLIBC_2.34'' not found (required by /usr/bin/kubelet)'
- reason: UnitFileMissing
  pattern: '^(?:No such file|Failed to run ''start-pre'')'
  headline: the kubelet's systemd unit names a missing file
  fix: Correct EnvironmentFile and ExecStartPre in the kubelet's systemd unit (systemctl cat kubelet), then restart the kubelet.
  shortFix: correct the systemd unit
  step: RestartKubelet
  examples:
    - No such file or directory
- reason: KubeletKilled
  pattern: '^code=killed, status=9'
  headline: the kubelet was killed (SIGKILL)
  fix: Check the node's kernel log for an OOM kill.
  shortFix: check the kernel log
  step: ReadKills
  examples:
    - code=killed, status=9/KILL
- reason: KubeletExited
  pattern: '^code=(?:exited|dumped|killed), status=(\S{1,30})'
  headline: the kubelet exited (status $1)
  fix: 'Check the kubelet''s own log just before: systemd does not show why.'
  shortFix: check the kubelet's log
  step: ReadKubeletLog
  examples:
    - code=exited, status=1/FAILURE
- reason: NoSpaceLeft
  pattern: 'no space left on device'
  headline: the node's disk is full
  fix: Free space under /var/lib/kubelet and /var/log, then restart the kubelet.
  shortFix: free the node's disk
  step: RestartKubelet
  examples:
    - 'mkdir /var/lib/kubelet/device-plugins: no space left on device'
- reason: ProcSysReadOnly
  pattern: '/proc/sys/(\S{1,60}): read-only file system'
  headline: 'the kubelet cannot set $1: /proc/sys is read-only'
  fix: If the node is a container, mount /proc/sys writable in it, or set that value on its host.
  shortFix: make /proc/sys writable
  examples:
    - 'open /proc/sys/vm/overcommit_memory: read-only file system'
- reason: EvictionSignalInvalid
  pattern: 'unsupported eviction signal (\S{1,40})'
  key: $1
  headline: the kubelet does not know the eviction signal $1
  fix: Correct it in evictionHard or evictionSoft, such as to memory.available or nodefs.inodesFree, then restart the kubelet.
  shortFix: correct the signal
  step: RestartKubelet
  examples:
    - unsupported eviction signal nodefs.inodesfree
- reason: QuantityInvalid
  pattern: '^quantities must match'
  headline: a kubelet setting is not a valid quantity
  fix: Write amounts of evictionHard and evictionSoft as 500Mi or 10%, not 500MB, then restart the kubelet.
  shortFix: correct the quantity
  step: RestartKubelet
  examples:
    - quantities must match the regular expression
- reason: MountTableUnparsable
  pattern: 'wrong number of fields \(expected 6'
  headline: the kubelet cannot parse a line of /proc/mounts
  fix: Unmount the entry with a space in its options, such as /Docker/host of Docker Desktop, then restart the kubelet.
  shortFix: unmount that entry
  step: RestartKubelet
  examples:
    - system validation failed - wrong number of fields (expected 6, got 7)
- reason: DiskReadOnly
  pattern: 'read-only file system'
  headline: the node's disk is read-only
  fix: Check the kernel log, and repair or replace the disk, then restart the kubelet.
  shortFix: check the node's disk
  step: RestartKubelet
  examples:
    - 'cannot initialize checkpoint manager: read-only file system'
- reason: ProcSysDenied
  pattern: '/proc/sys/\S+: permission denied'
  headline: the kubelet is denied access to /proc/sys
  fix: If the node is a container, make it privileged, or enable the feature gate KubeletInUserNamespace. Then restart the kubelet.
  shortFix: allow nested containers
  step: RestartKubelet
  examples:
    - '[open /proc/sys/vm/overcommit_memory: permission denied, open /proc/sys/kernel/panic: permission denied]'
- reason: TooManyOpenFiles
  pattern: 'too many open files'
  headline: the kubelet has too many open files
  fix: Raise fs.inotify.max_user_instances with sysctl, and LimitNOFILE in the kubelet's systemd unit. Then restart the kubelet.
  shortFix: raise the file limits
  step: RestartKubelet
  examples:
    - 'failed to create a registered manager: open /var/lib/kubelet/x: too many open files'
- reason: KubeletFilesDenied
  pattern: '(?:open|mkdir|stat|chmod|unlinkat) (/[^\s:]{1,200}): permission denied'
  headline: the kubelet is denied access to its own files
  fix: Run the kubelet as root. If it is root, restore the SELinux label of $1 (restorecon -R).
  shortFix: check file permissions
  step: RestartKubelet
  examples:
    - 'could not restore state from checkpoint: open /var/lib/kubelet/cpu_manager_state: permission denied'
- reason: RootfsInfoUnavailable
  pattern: 'unable to find data in memory cache'
  headline: the kubelet has no stats for its root file system
  fix: Start the container runtime first, then restart the kubelet. If that fails, move its root directory to a supported file system.
  shortFix: restart runtime, kubelet
  step: RestartKubelet
  examples:
    - 'failed to get rootfs info: unable to find data in memory cache'
- reason: RootfsUnsupported
  pattern: 'failed to get device for dir|could not find device with major'
  headline: the kubelet cannot measure its root file system
  fix: 'Put /var/lib/kubelet on ext4 or XFS, or set localStorageCapacityIsolation: false in {kubeletConfig}. Then restart the kubelet.'
  shortFix: move /var/lib/kubelet
  step: RestartKubelet
  examples:
    - 'failed to get rootfs info: failed to get device for dir "/var/lib/kubelet": could not find device with major: 0, minor: 45 in cached partitions map'
- reason: UnknownFlag
  pattern: 'flag provided but not defined: -{1,2}(\S{1,60})'
  key: $1
  headline: the node's agent has no flag $1
  fix: 'Remove $1 from /etc/rancher/k3s/config.yaml, rke2/config.yaml or the unit''s ExecStart: servers have options that agents do not. Then restart the kubelet.'
  shortFix: remove the flag
  step: RestartKubelet
  examples:
    - 'flag provided but not defined: -system-default-registry'
- reason: ClusterTokenMismatch
  pattern: 'encrypted with different token'
  headline: the node has another token than the cluster's first server
  fix: Use the token in /var/lib/rancher/k3s/server/token (rke2/server/token) on the first server. Then restart the kubelet.
  shortFix: correct the token
  step: RestartKubelet
  examples:
    - 'starting kubernetes: preparing server: bootstrap data already found and encrypted with different token'
- reason: ServerConfigMismatch
  pattern: 'configuration value mismatch'
  headline: the node's settings differ from the other servers'
  fix: Align the settings that the message names with the other servers. Then restart the kubelet.
  shortFix: align server settings
  step: RestartKubelet
  examples:
    - 'starting kubernetes: preparing server: failed to validate server configuration: critical configuration value mismatch between servers'
- reason: ClusterTokenMismatch
  pattern: 'token CA hash does not match'
  headline: the node's token is for another cluster
  fix: Use the token in /var/lib/rancher/k3s/server/node-token on its server. Then restart the kubelet.
  shortFix: correct the token
  step: RestartKubelet
  examples:
    - 'token CA hash does not match the Cluster CA certificate hash: 1c != 2d'
- reason: EtcdUnreachable
  pattern: 'no available endpoints|joining etcd cluster: .*(?:deadline exceeded|refused|timeout|no route)'
  headline: the node cannot reach etcd on the other servers
  fix: Open ports 2379 and 2380 between the servers, and check that etcd runs on the first. Then restart the kubelet.
  shortFix: check etcd's ports
  step: RestartKubelet
  examples:
    - 'starting kubernetes: preparing server: start managed database: joining etcd cluster: etcdclient: no available endpoints'
- reason: EtcdUnhealthy
  pattern: 'not enough started members|unhealthy cluster'
  headline: etcd accepts no new member while one is down
  fix: Restore the other servers, or delete the node of one that is gone for good. Then restart the kubelet.
  shortFix: restore the etcd members
  step: RestartKubelet
  examples:
    - 'joining etcd cluster: etcdserver: re-configuration failed due to not enough started members'
- reason: EtcdDuplicateMember
  pattern: 'duplicate node name found'
  headline: etcd already has a member with the node's name
  fix: Delete the old node to remove its member, or rename this one. Then restart the kubelet.
  shortFix: remove the old member
  step: RestartKubelet
  examples:
    - 'etcd cluster join failed: duplicate node name found, please use a unique name for this node'
- reason: ClusterTokenMismatch
  pattern: 'bootstrap: 401 Unauthorized|[Tt]oken is required|invalid token'
  headline: the server rejects the node's token
  fix: Use the server's token. Then restart the kubelet.
  shortFix: correct the token
  step: RestartKubelet
  examples:
    - 'starting kubernetes: preparing server: https://192.0.2.5:6443/v1-k3s/server-bootstrap: 401 Unauthorized'
- reason: KernelModuleMissing
  pattern: 'flannel exited: operation not supported'
  key: vxlan
  headline: the node's kernel has no vxlan module, which the pod network needs
  fix: Install the extra kernel modules (linux-modules-extra-raspi on a Raspberry Pi), then restart the kubelet.
  shortFix: install kernel modules
  step: RestartKubelet
  examples:
    - 'flannel exited: operation not supported'
- reason: DatastoreUnreachable
  pattern: '(?:building kine|storage endpoint).*(?:refused|timeout|no such host|denied)'
  headline: the node cannot reach the cluster's datastore
  fix: Check that the database of datastore-endpoint runs and accepts the connection. Then restart the kubelet.
  shortFix: check the datastore
  step: RestartKubelet
  examples:
    - 'starting kubernetes: preparing server: creating storage endpoint: building kine: dial tcp 192.0.2.7:3306: connect: connection refused'
- reason: RuntimeDown
  pattern: '^containerd'
  headline: the container runtime exits at startup
  fix: Check the runtime's log, then {restartRuntime}.
  shortFix: check the runtime's log
  step: RepairRuntime
  examples:
    - 'containerd exited: exit status 1'
- reason: CRIDisabled
  pattern: 'unknown service runtime\.v1'
  headline: the container runtime has CRI disabled, or is too old
  fix: Remove cri from disabled_plugins in /etc/containerd/config.toml, where Docker's package puts it, or update the runtime. Then restart it.
  shortFix: enable CRI in containerd
  step: RestartRuntime
  examples:
    - 'validate service connection: rpc error: code = Unimplemented desc = unknown service runtime.v1.RuntimeService'
- reason: RuntimeEndpointMissing
  pattern: 'endpoint (?:address )?was not specified|dial unix: missing address'
  headline: the kubelet has no container runtime endpoint
  fix: Set containerRuntimeEndpoint in {kubeletConfig}, such as unix:///run/containerd/containerd.sock. Then restart the kubelet.
  shortFix: set the runtime endpoint
  step: RestartKubelet
  examples:
    - the container runtime endpoint address was not specified or empty, use --container-runtime-endpoint to set
- reason: RuntimeDown
  pattern: '\.sock:? connect:|docker daemon running'
  headline: the container runtime is not running
  fix: Check the runtime's log, then {restartRuntime}. The kubelet reconnects.
  shortFix: restart the runtime
  step: RepairRuntime
  examples:
    - 'validate service connection: connection error: desc = "transport: Error while dialing: dial unix /var/run/crio/crio.sock: connect: no such file or directory"'
    - 'failed to get docker version: Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?'
- reason: RuntimeUnresponsive
  pattern: 'validate service connection|unable to determine runtime API version'
  headline: the container runtime does not respond
  fix: Check the runtime's log, then {restartRuntime}. The kubelet reconnects.
  shortFix: restart the runtime
  step: RepairRuntime
  examples:
    - 'validate service connection: timed out'
- reason: RuntimeStateCorrupt
  pattern: 'failed to build map of initial containers|no Pod[Ss]and[Bb]ox found'
  headline: the container runtime has corrupt state from old pods
  fix: Restart the container runtime, then the kubelet. If that fails, remove the sandbox that the message names (crictl rmp -f).
  shortFix: restart the runtime
  step: RestartRuntime
  examples:
    - 'failed to build map of initial containers from runtime: no PodsandBox found with Id "0d1f"'
- reason: CgroupWatchRace
  pattern: 'inotify_add_watch.*no such file'
  headline: a cgroup was removed while the kubelet began to watch it
  fix: Restart the kubelet.
  shortFix: restart the kubelet
  step: RestartKubelet
  examples:
    - 'inotify_add_watch /sys/fs/cgroup/memory/x.service: no such file or directory'
- reason: KernelDefaultsDiffer
  pattern: 'invalid kernel flag: (\S+), expected value'
  headline: the node's sysctls differ from those that the kubelet requires
  fix: 'Set vm.overcommit_memory=1, kernel.panic=10 and kernel.panic_on_oops=1 with sysctl, or protectKernelDefaults: false in {kubeletConfig}. Then restart the kubelet.'
  shortFix: set the sysctls
  step: RestartKubelet
  examples:
    - 'invalid kernel flag: vm/overcommit_memory, expected value: 1, actual value: 0'
- reason: CgroupControllerDisabled
  pattern: 'subsystem not mounted: \[([a-z, ]+)\]|ailed to find (\w+) cgroup'
  key: $1$2
  headline: the node's kernel has no cgroup controller $1$2
  fix: Add cgroup_enable=cpuset cgroup_enable=memory cgroup_memory=1 to the kernel's command line (cmdline.txt on a Raspberry Pi), and reboot the node.
  shortFix: enable the controller
  examples:
    - 'system validation failed - Following Cgroup subsystem not mounted: [cpuset]'
    - failed to find memory cgroup (v2)
- reason: CgroupControllerDisabled
  pattern: 'ind subsystem mount for (?:required )?subsystem: (\w+)'
  key: $1
  headline: the node has no cgroup controller $1 mounted
  fix: Update the node's kernel, or have it mount the controller at boot. Without pids a kubelet up to 1.19 runs with the feature gates SupportPodPidsLimit=false and SupportNodePidsLimit=false.
  shortFix: enable the controller
  step: RestartKubelet
  examples:
    - 'failed to set supported cgroup subsystems for cgroup [kubepods burstable]: Failed to find subsystem mount for required subsystem: pids'
- reason: CgroupControllerDisabled
  pattern: 'missing controllers: ([a-z, ]+)'
  key: $1
  headline: the kubepods cgroup lacks the controllers $1
  fix: Enable them in /sys/fs/cgroup/cgroup.subtree_control. Realtime processes outside the root cgroup block cpu, and a node in a container needs them delegated. Then restart the kubelet.
  shortFix: enable the controller
  step: RestartKubelet
  examples:
    - 'error validating root container [kubepods] : cgroup ["kubepods"] has some missing controllers: cpu, memory'
- reason: SystemdOutdated
  pattern: 'Cannot set property (\w+), or unknown property'
  headline: 'the node''s systemd is too old: it does not know $1'
  fix: Update systemd on the node (yum update systemd on CentOS 7), then restart the kubelet.
  shortFix: update systemd
  step: RestartKubelet
  examples:
    - Cannot set property TasksAccounting, or unknown property.
- reason: CgroupV2Unsupported
  pattern: 'mountpoint for (\S+) not found'
  headline: the kubelet does not support the node's cgroup v2
  fix: Update the kubelet, or boot the node with systemd.unified_cgroup_hierarchy=0 until then.
  shortFix: update the kubelet
  examples:
    - mountpoint for cpu not found
- reason: CgroupHierarchyNotUnified
  pattern: 'cgroup hierarchy not unified'
  headline: the kubelet's CPU and memory cgroups differ
  fix: Set CPUAccounting=true and MemoryAccounting=true in the kubelet's systemd unit, then restart the kubelet.
  shortFix: enable unit accounting
  step: RestartKubelet
  examples:
    - 'cpu and memory cgroup hierarchy not unified.  cpu: /, memory: /system.slice/kubelet.service'
- reason: CgroupRootMissing
  pattern: 'cgroup-root .* doesn''t exist|invalid configuration: cgroup .* missing paths'
  headline: the cgroup that cgroupRoot names does not exist
  fix: Remove cgroupRoot from {kubeletConfig}, or create that cgroup first. Then restart the kubelet.
  shortFix: correct cgroupRoot
  step: RestartKubelet
  examples:
    - 'invalid configuration: cgroup-root ["kubelet"] doesn''t exist'
- reason: KubepodsCgroupIncomplete
  pattern: 'root container \[[^\]]*kubepods\]'
  headline: the kubepods cgroup is incomplete
  fix: 'Reboot the node: a container''s mount may hide part of the cgroup tree.'
  shortFix: reboot the node
  examples:
    - root container [kubepods] doesn't exist
- reason: QOSCgroupFailed
  pattern: 'failed to create top level .*QOS cgroup|[Uu]nit kubepods\S* already exists'
  headline: systemd does not create the QoS cgroups
  fix: 'Reboot the node. If this recurs, update systemd and the kubelet: some versions are incompatible.'
  shortFix: reboot the node
  examples:
    - 'failed to create top level Burstable QOS cgroup : unable to set unit properties: Invalid argument'
- reason: KmsgMissing
  pattern: '/dev/kmsg'
  headline: the node has no /dev/kmsg
  fix: If the node is a container, give it /dev/kmsg, or enable the feature gate KubeletInUserNamespace. Then restart the kubelet.
  shortFix: provide /dev/kmsg
  step: RestartKubelet
  examples:
    - 'open /dev/kmsg: no such file or directory'
- reason: KubeletPortInUse
  pattern: '(?::([0-9]{1,5}): )?(?:bind: )?address already in use'
  headline: another process uses the kubelet's port $1
  fix: Stop the other kubelet or the process on that port (ss -ltnp), then restart the kubelet.
  shortFix: free the kubelet's port
  step: RestartKubelet
  examples:
    - 'listen tcp 0.0.0.0:10250: bind: address already in use'
- reason: KubeletAlreadyRunning
  pattern: 'acquire file lock'
  headline: another kubelet runs on the node
  fix: Stop the other kubelet, then restart the kubelet.
  shortFix: stop the other kubelet
  step: RestartKubelet
  examples:
    - 'unable to acquire file lock on "/var/run/lock/kubelet.lock": resource temporarily unavailable'
- reason: KubeletNotRoot
  pattern: 'run as uid .0'
  headline: the kubelet does not run as root
  fix: Remove User= from the kubelet's systemd unit. Then restart the kubelet.
  shortFix: run the kubelet as root
  step: RestartKubelet
  examples:
    - Kubelet needs to run as uid `0`. It is being run as 1000
- reason: NoDefaultRoute
  pattern: 'no default routes|select an IP from default routes|hostname could not be determined'
  headline: the node had no default route yet
  fix: Start the kubelet after network-online.target, or set --node-ip. Then restart the kubelet.
  shortFix: start after the network
  step: RestartKubelet
  examples:
    - 'get node IP: no default routes found in "/proc/net/route"'
- reason: KubeletConfigMissing
  pattern: 'config\.yaml: no such file'
  headline: the kubelet's config.yaml does not exist
  fix: 'Run kubeadm init or kubeadm join, which write it; until then restarts are normal. On a node that has already joined, run:'
  shortFix: run kubeadm join
  step: RestoreKubeletConfig
  examples:
    - 'open /var/lib/kubelet/config.yaml: no such file or directory'
- reason: BootstrapTokenInvalid
  pattern: 'certificate signing request.*Unauthorized|token .*(?:expired|invalid)'
  headline: the bootstrap token is no longer valid
  fix: 'Join the node with a new token. Create one on a control plane node:'
  shortFix: join with a new token
  step: CreateJoinToken
  examples:
    - 'cannot create certificate signing request: Unauthorized'
- reason: CertificateExpired
  pattern: 'certificate .*is expired: ([0-9-]{10})'
  headline: the kubelet's certificate expired on $1
  fix: '{renewCredentials}. Then restart the kubelet.'
  shortFix: renew its credentials
  step: RenewCredentials
  examples:
    - 'part of the existing bootstrap client certificate in /etc/kubernetes/kubelet.conf is expired: 2024-01-11'
- reason: CertificateExpired
  pattern: 'certificate has expired|certificate .*is expired'
  headline: the kubelet's certificate has expired
  fix: '{renewCredentials}. Then restart the kubelet.'
  shortFix: renew its credentials
  step: RenewCredentials
  examples:
    - 'x509: certificate has expired or is not yet valid'
- reason: CertificateCorrupt
  pattern: 'could not convert data from "([^"]{1,200})"|any PEM data|could not load a certificate'
  headline: the kubelet's certificate file is corrupt
  fix: '{renewCredentials}: a power loss can leave the file empty. Then restart the kubelet.'
  shortFix: renew its credentials
  step: RenewCredentials
  examples:
    - 'could not convert data from "/var/lib/kubelet/pki/kubelet-client-current.pem" into cert/key pair: tls: failed to find any PEM data'
- reason: CSRPending
  pattern: 'no serving certificate available'
  headline: the kubelet's serving certificate is not signed yet
  fix: 'Approve its CertificateSigningRequest (kubectl certificate approve). List them:'
  shortFix: approve the CSR
  step: ListCSRs
  examples:
    - no serving certificate available for the kubelet
- reason: ClientCAMissing
  pattern: 'client CA file'
  headline: the kubelet cannot load the cluster's CA certificate
  fix: '{rejoin}, or correct clientCAFile, then restart the kubelet.'
  shortFix: correct clientCAFile
  step: RestartKubelet
  examples:
    - unable to load client CA file /etc/kubernetes/pki/ca.crt
- reason: CredentialsMissing
  pattern: 'bootstrap-kubelet\.conf|bootstrap kubeconfig|kubelet\.conf: no such file'
  headline: the kubelet has no credentials
  fix: '{renewCredentials}: its certificate expired or was deleted. Then restart the kubelet.'
  shortFix: renew its credentials
  step: RenewCredentials
  examples:
    - 'unable to load bootstrap kubeconfig: stat /etc/kubernetes/bootstrap-kubelet.conf: no such file or directory'
- reason: CredentialsMissing
  pattern: 'unable to read client-cert (\S+)'
  headline: the kubelet's certificate is missing
  fix: '{renewCredentials}. Then restart the kubelet.'
  shortFix: renew its credentials
  step: RenewCredentials
  examples:
    - 'invalid kubeconfig: invalid configuration: [unable to read client-cert /var/lib/kubelet/pki/kubelet-client-current.pem for default-auth'
- reason: KubeconfigInvalid
  pattern: 'invalid kubeconfig|error loading config file'
  headline: the kubelet cannot read its kubeconfig
  fix: '{renewCredentials}. Then restart the kubelet.'
  shortFix: renew its credentials
  step: RenewCredentials
  examples:
    - 'invalid kubeconfig: Error loading config file "/etc/kubernetes/kubelet.conf"'
- reason: CloudAPIFailed
  pattern: '(?i)cloud ?provider.*(?:Get|Post|dial|lookup|instance not found|timeout|status code|credential)'
  headline: the kubelet cannot get its instance from the cloud API
  fix: Check that the node reaches that API with valid credentials. Then restart the kubelet.
  shortFix: check cloud API access
  step: RestartKubelet
  examples:
    - 'could not init cloud provider "openstack": Post "https://cloud.example/v3/auth/tokens": dial tcp: lookup cloud.example: no such host'
- reason: CSINodeFailed
  pattern: 'CSINode'
  headline: the kubelet cannot write its CSINode object
  fix: Check why the API server rejects it. Update API servers before kubelets. Then restart the kubelet.
  shortFix: check the version skew
  step: RestartKubelet
  examples:
    - 'error updating CSINode annotation: timed out waiting for the condition'
- reason: APIServerUnreachable
  pattern: '(?:Get|Post) "?https://\S+: .*(?:refused|timeout|no route|no such host)'
  headline: the kubelet cannot reach the API server
  fix: 'Check from the node whether it reaches the API server''s address: load balancer, firewall, DNS. Then restart the kubelet.'
  shortFix: check API server access
  step: RestartKubelet
  examples:
    - 'Get "https://192.0.2.1:6443/api/v1/nodes": dial tcp 192.0.2.1:6443: connect: connection refused'
- reason: CloudProviderUnknown
  pattern: '(?i)cloud provider'
  headline: the kubelet does not know its cloud provider
  fix: 'Set --cloud-provider=external and run the cloud''s controller manager: kubelets from 1.31 on have no provider built in. Then restart the kubelet.'
  shortFix: set --cloud-provider
  step: RestartKubelet
  examples:
    - could not init cloud provider "aws"
