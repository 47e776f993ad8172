# Why a volume was not attached or mounted. Specific patterns come first.
# An entry without a headline is a hint: the finding quotes the message, and is not proven.
- reason: HostPathMissing
  pattern: 'hostPath type check failed: (\S*(?:docker|containerd|crio)\S*\.sock|/var/lib/(?:docker|containerd)\S*) is not|hostPath (\S*(?:docker|containerd|crio)\S*\.sock) doesn''t exist'
  key: $1$2
  headline: the node has no $1$2
  fix: The node may use another container runtime. Name its socket, such as /run/containerd/containerd.sock, /run/k3s/containerd/containerd.sock or /run/crio/crio.sock. Software that needs Docker does not run there.
  shortFix: correct the hostPath
  examples:
    - 'MountVolume.SetUp failed for volume "s" : hostPath type check failed: /var/run/docker.sock is not a socket file'
    - 'hostPath type check failed: /var/lib/docker is not a directory'
- reason: HostPathMissing
  pattern: 'hostPath type check failed: \S{0,200}/kubelet/(plugins_registry|plugins|pods)\S* is not a directory'
  key: $1
  headline: the kubelet's $1 directory is not at the pod's hostPath
  fix: 'Correct the kubelet directory in the chart''s values: /var/lib/kubelet, on MicroK8s /var/snap/microk8s/common/var/lib/kubelet, on k0s /var/lib/k0s/kubelet.'
  shortFix: correct the hostPath
  examples:
    - 'hostPath type check failed: /var/snap/microk8s/common/var/lib/kubelet/plugins_registry is not a directory'
- reason: HostPathWrongType
  pattern: 'hostPath type check failed: (\S{1,200}) is not a (file|directory), it''s an? (.{1,30})$'
  key: $1
  headline: $1 is a $3 on the node, not a $2
  fix: Correct the volume's hostPath.path or hostPath.type. If Docker created a directory in place of a missing file, remove it.
  shortFix: correct the hostPath
  examples:
    - 'hostPath type check failed: /data is not a directory, it''s a file'
- reason: HostPathMissing
  pattern: 'hostPath type check failed: (\S{1,200}) is not a (file|directory)'
  key: $1
  headline: the node has no $2 $1
  fix: Create it on the node, or set hostPath.type to DirectoryOrCreate or FileOrCreate.
  shortFix: correct the hostPath
  examples:
    - 'MountVolume.SetUp failed for volume "data" : hostPath type check failed: /data is not a directory'
- reason: HostPathMissing
  pattern: 'hostPath type check failed:? (\S{1,200}) is not a (socket|block device|character device)'
  key: $1
  headline: the node has no $2 $1
  fix: Check that its provider runs on the node, or schedule the pod on nodes that have it.
  shortFix: correct the hostPath
  examples:
    - 'hostPath type check failed: /dev/sdb is not a block device'
- reason: HostPathMissing
  pattern: 'hostPath (\S{1,200}) doesn''t exist|hostPath type check failed, (\S{1,200}) is not'
  key: $1$2
  headline: the node has no $1$2
  fix: Create it on the node, or set hostPath.type to DirectoryOrCreate or FileOrCreate.
  shortFix: correct the hostPath
  examples:
    - hostPath /data doesn't exist
- reason: LocalPathMissing
  pattern: 'path "([^"]{1,100})" does not exist|: stat (/[^\s:]{1,100}): no such file'
  key: $1$2
  headline: the volume's path $1$2 does not exist on the node
  fix: Create the directory on the node, or mount its disk there.
  shortFix: create the volume's path
  examples:
    - 'MountVolume.NewMounter initialization failed for volume "data" : path "/mnt/disks/a" does not exist'
    - 'MountVolume.SetUp failed for volume "d" : stat /mnt/d: no such file or directory'
- reason: HostPathReadOnly
  pattern: ': mkdir (/[^\s:]{1,100}): read-only file system'
  key: $1
  headline: the hostPath cannot be created on a read-only file system
  fix: Choose a hostPath below /var instead of $1.
  shortFix: change the hostPath
  examples:
    - 'MountVolume.SetUp failed for volume "d" : mkdir /opt/d: read-only file system'
- reason: LocalPathWrongType
  pattern: 'only directory and block device are supported'
  headline: the local volume's path is neither a directory nor a block device
  fix: Correct spec.local.path of the PersistentVolume.
  shortFix: correct spec.local.path
  examples:
    - only directory and block device are supported
- reason: HugePagesVolumeMismatch
  pattern: 'no resource request for huge pages|multiple huge page sizes|only a single huge page size|requested medium size'
  headline: the huge pages volume does not match the containers' requests
  fix: Let a container request hugepages-2Mi or hugepages-1Gi, and name the same size in emptyDir.medium, such as HugePages-2Mi.
  shortFix: request huge pages
  examples:
    - 'medium HugePages: hugePages storage requested, but there is no resource request for huge pages'
- reason: VolumeNodeAffinityConflict
  pattern: 'no matching NodeSelectorTerms|NodeAffinity check failed'
  headline: the volume's node affinity does not match the node
  fix: Remove nodeName from the pod template, so that the scheduler places the pod with its volume.
  shortFix: remove nodeName
  examples:
    - 'MountVolume.NodeAffinity check failed for volume "data" : no matching NodeSelectorTerms'
- reason: VolumeModeMismatch
  pattern: 'volume (\S{1,60}) has volumeMode Block, but is specified in volumeMounts'
  key: $1
  headline: volume $1 has volumeMode Block, but is in volumeMounts
  fix: 'List it in the container''s volumeDevices, or recreate the PVC with volumeMode: Filesystem.'
  shortFix: use volumeDevices
  examples:
    - volume data has volumeMode Block, but is specified in volumeMounts
- reason: VolumeModeMismatch
  pattern: 'volume (\S{1,60}) has volumeMode Filesystem, but is specified in volumeDevices'
  key: $1
  headline: volume $1 has volumeMode Filesystem, but is in volumeDevices
  fix: 'List it in the container''s volumeMounts, or recreate the PVC with volumeMode: Block.'
  shortFix: use volumeMounts
  examples:
    - volume data has volumeMode Filesystem, but is specified in volumeDevices
- reason: FlexVolumeFailed
  pattern: 'volume "[^"]*"(?: \([^)]*\))? ?: (?:invalid character ''.{1,4}''|unexpected end of JSON input)'
  confidence: likely
  fix: 'If this is a FlexVolume, run its driver with init on the node (see --volume-plugin-dir): it must print only JSON.'
  shortFix: check the volume driver
  examples:
    - 'MountVolume.SetUp failed for volume "data" : invalid character ''/'' looking for beginning of value'
- reason: FlexVolumeFailed
  pattern: 'volume/exec/(\S{1,200}): (permission denied|exec format error)'
  headline: 'the FlexVolume driver cannot be executed: $2'
  fix: 'Make $1 executable (chmod +x). It must be built for the node''s architecture, or start with #!.'
  shortFix: check the volume driver
  examples:
    - 'fork/exec /usr/libexec/kubernetes/kubelet-plugins/volume/exec/example.com~disk/disk: permission denied'
- reason: FlexVolumeFailed
  pattern: 'volume/exec/([^/\s~]{1,60})~([^/\s]{1,60})'
  confidence: likely
  fix: Check that the FlexVolume driver $1/$2 is installed in the kubelet's --volume-plugin-dir, or move to a CSI driver.
  shortFix: check the volume driver
  examples:
    - 'fork/exec /usr/libexec/kubernetes/kubelet-plugins/volume/exec/example.com~disk/disk: no such file or directory'
- reason: VolumePluginMissing
  pattern: 'no volume plugin matched|could not find volume plugin for spec'
  headline: the kubelet has no plugin for this volume type
  fix: 'In-tree plugins such as glusterfs, rbd and cephfs were removed: recreate the volume with the storage''s CSI driver. A FlexVolume needs its driver on the node.'
  shortFix: use a CSI driver
  examples:
    - failed to get Plugin from volumeSpec for volume "data" err=no volume plugin matched
- reason: MountOptionsInvalid
  pattern: '(?i)mount options are not supported|incorrect mount option|unrecognized mount option|unknown mount option|Unknown parameter'
  confidence: likely
  fix: Check mountOptions in the PersistentVolume, and in the StorageClass for future volumes.
  shortFix: correct mountOptions
  examples:
    - 'Output: mount.nfs: an incorrect mount option was specified'
- reason: CSIDriverNotRegistered
  pattern: 'has no NodeID annotation|FindAttachablePluginBySpec failed'
  confidence: likely
  fix: Check that the CSI driver's pod runs on the node.
  shortFix: check the CSI driver
  step: ListPods
  examples:
    - AttachVolume.FindAttachablePluginBySpec failed for volume "data"
- reason: CSIDriverOutdated
  pattern: 'kubernetes\.io~csi/\S{1,300}: mount point does not exist'
  confidence: likely
  fix: 'The CSI driver may be too old: since Kubernetes 1.20 it must create the mount directory itself.'
  shortFix: update the CSI driver
  examples:
    - 'Output: mount: /var/lib/kubelet/pods/4/volumes/kubernetes.io~csi/vault/mount: mount point does not exist.'
- reason: VolumeModeUnsupported
  pattern: 'volume mode "(\w{1,20})" not supported by driver (\S{1,100})'
  key: $2
  headline: CSI driver $2 does not support $1 volumes
  fix: Reinstall the driver with its CSIDriver object, or use it through a PVC.
  shortFix: check the CSIDriver
  examples:
    - volume mode "Ephemeral" not supported by driver ebs.csi.aws.com (only supports ["Persistent"])
- reason: StorageNotReady
  pattern: 'engine image'
  confidence: likely
  fix: With Longhorn, check that the engine-image pod runs on the node and tolerates its taints.
  shortFix: check the storage
  step: ListPods
  examples:
    - cannot attach because the engine image is not deployed on the node
- reason: StorageNotReady
  pattern: '(?i)not in quorum|\bfaulted\b|no (?:healthy|available|running) replicas?'
  confidence: likely
  fix: Check the volume's replicas in the storage system. Restore the nodes or disks that hold them, or restore a backup.
  shortFix: check the storage
  examples:
    - 'Volume 1: Cannot be attached, Volume not in quorum'
- reason: StorageNotReady
  pattern: 'is not ready for workloads|hasn''t been attached yet|Action \[attach\] not available'
  confidence: likely
  fix: 'Check the volume''s state in the storage system, such as Longhorn: replicas may be lost or full.'
  shortFix: check the storage
  step: DescribeAttachments
  examples:
    - 'rpc error: code = Aborted desc = volume pvc-1 is not ready for workloads'
- reason: AttachTimeout
  pattern: 'external-attacher of (\S{1,100}) CSI driver'
  key: $1
  headline: the external-attacher of CSI driver $1 timed out
  fix: Check that the driver's controller pods run, and their logs.
  shortFix: check the CSI controller
  step: DescribeAttachments
  examples:
    - timed out waiting for external-attacher of ebs.csi.aws.com CSI driver to attach volume vol-1
- reason: AttachmentBeingDeleted
  pattern: 'volume attachment is being deleted|volume attachment has been deleted'
  headline: an earlier VolumeAttachment is still being deleted
  fix: This is retried. If it persists, check that the CSI driver's controller runs.
  shortFix: wait for the retry
  step: DescribeAttachments
  examples:
    - volume attachment is being deleted
- reason: AttachmentMissing
  pattern: 'volumeattachments\.storage\.k8s\.io "[^"]*" not found|is not attached for volume attachment|GET error for volume attachment'
  confidence: likely
  fix: The VolumeAttachment may be gone. Recreate the pod to attach the volume again.
  shortFix: recreate the pod
  step: DescribeAttachments
  instead: If that fails, restart the kubelet.
  insteadStep: RestartKubelet
  examples:
    - 'failed to fetch publishContext: volumeattachments.storage.k8s.io "csi-1" not found'
- reason: VolumeLimitExceeded
  pattern: '(?i)maximum_persistent_disks|AttachmentLimitExceeded|max(?:imum)?(?: number of)?(?: data)? (?:volumes|disks)|limit of \d+ volumes|attach limit'
  confidence: likely
  fix: The node may have its maximum of attached volumes. Run fewer pods with volumes there, or add a node.
  shortFix: add a node
  examples:
    - 'Exceeded limit ''maximum_persistent_disks'' on resource ''n1''. Limit: 16.0'
- reason: VolumeZoneMismatch
  pattern: '(?i)ZoneMismatch|not in the same (?:availability )?zone|because it is not in zone|volume location \S+ differ|in a different zone'
  headline: the volume's disk is in another zone than the node
  fix: Set the disk's zone in spec.nodeAffinity of the PersistentVolume, and recreate the pod.
  shortFix: set the PV's nodeAffinity
  examples:
    - 'InvalidVolume.ZoneMismatch: The volume is not in the same availability zone'
    - server location a1 and volume location b1 differ
- reason: EncryptionKeyInaccessible
  pattern: '(?i)\bkms\b|InvalidKMSKey|KMSKeyNotAccessible|DiskEncryptionSet'
  confidence: likely
  fix: Check that the disk's encryption key is enabled, and that the CSI driver's role may use it (kms:CreateGrant, kms:Decrypt).
  shortFix: check the KMS key
  examples:
    - volume state became error / Client.InvalidKMSKey.InvalidState
- reason: CloudRateLimited
  pattern: '(?i)client throttled|cloud provider throttled|RequestLimitExceeded|TooManyRequests|rate ?limit|Rate exceeded'
  confidence: likely
  fix: The cloud API may be rate limited. This is retried. If it recurs, look for other heavy API users in the account.
  shortFix: wait for the retry
  examples:
    - azure cloud provider throttled for operation VMSSVMUpdate with reason "client throttled"
- reason: DiskBusy
  pattern: '(?i)being detached|was attaching|since volume is in|still being attached|IncorrectState|is locked|is not ''available'''
  confidence: likely
  fix: This is retried. If it persists, check in the cloud console whether the disk is still attached to another machine.
  shortFix: wait for the retry
  step: DescribeAttachments
  examples:
    - attachment of disk "vol-1" failed, expected device to be attached but was attaching
- reason: InstanceNotFound
  pattern: 'InvalidInstanceID|[Cc]ould not find (?:instance|server|VM)|[Ii]nstance(?: \S+)? not found|node ID \S+ not found'
  confidence: likely
  fix: Check that the node's machine exists in the cloud, and that spec.providerID names it.
  shortFix: check spec.providerID
  step: ListProviderIDs
  examples:
    - Could not find instance projects/p/zones/z/instances/n
- reason: CloudAccessDenied
  pattern: '(?i)UnauthorizedOperation|not authorized to perform|AccessDenied|AuthorizationFailed|Required ''[^'']*'' permission'
  confidence: likely
  fix: Give the CSI driver's ServiceAccount or the node's role the permissions that the message names.
  shortFix: grant cloud permissions
  examples:
    - 'api error UnauthorizedOperation: You are not authorized to perform this operation'
- reason: DiskNotFound
  pattern: 'InvalidVolume\.NotFound|code = NotFound desc = .*[Vv]olume|[Vv]olume "?\S+"? (?:was )?not found|could not find volume|(?i)\bdisk not found|disk \S+ (?:was )?not found|No volume with a name or ID'
  confidence: likely
  fix: Check that the disk still exists in the storage system. If it is gone, restore it from a backup.
  shortFix: check that it exists
  examples:
    - 'rpc error: code = NotFound desc = Volume "vol-1" not found'
    - 'GCE persistent disk not found: diskName="d"'
- reason: FilesystemError
  pattern: 'fsck.* found errors|can''t read superblock|structure needs cleaning|(?i)input/output error|bad message'
  confidence: likely
  fix: Check the node's kernel log. If the file system is damaged, stop its users and run fsck on the disk.
  shortFix: check the kernel log
  examples:
    - '''fsck'' found errors on device /dev/vdb but could not correct them'
    - 'mount: /x: can''t read superblock on /dev/sdb.'
- reason: FilesystemError
  pattern: 'bad superblock on /dev/'
  confidence: likely
  fix: 'Check the node''s kernel log: damage (fsck), features too new for the kernel, or an XFS clone of a mounted volume (mount option nouuid).'
  shortFix: check the kernel log
  examples:
    - 'mount: /x: wrong fs type, bad option, bad superblock on /dev/vdb, missing codepage or helper program, or other error.'
- reason: DeviceMissing
  pattern: 'special device [^\n]{1,400} does not exist'
  confidence: likely
  fix: Check the kubelet's log for the disk. A kubelet that attaches in-tree volumes itself needs --cloud-provider and --cloud-config.
  shortFix: check the kubelet's log
  step: ReadKubeletLog
  examples:
    - 'mount: special device /var/lib/kubelet/plugins/kubernetes.io/vsphere-volume/mounts/[a] b/c.vmdk does not exist'
- reason: DeviceBusy
  pattern: 'in use by the system; will not make a filesystem|/dev/\S+ already mounted or mount point busy'
  confidence: likely
  fix: Another process may hold the disk. If it is multipathd, exclude the disk in /etc/multipath.conf and restart it.
  shortFix: check multipathd
  examples:
    - '/dev/vdb is apparently in use by the system; will not make a filesystem here!'
- reason: KernelFeatureMissing
  pattern: 'feature set mismatch|unsupported features'
  confidence: likely
  fix: Update the node's kernel, or disable the feature for the volume (rbd feature disable).
  shortFix: update the node's kernel
  examples:
    - 'rbd: sysfs write failed RBD image feature set mismatch'
- reason: KernelModuleMissing
  pattern: 'modprobe: (?:FATAL|ERROR): [^\n]{0,60}?\b[Mm]odule (\S{1,40}) not found'
  key: $1
  headline: the node's kernel has no module $1
  fix: Install the extra kernel modules on the node (linux-modules-extra on Ubuntu), or update its kernel.
  shortFix: install kernel modules
  examples:
    - 'modprobe: FATAL: Module rbd not found in directory /lib/modules/5'
- reason: FSGroupFailed
  pattern: 'applyFSGroup failed|chown .*(?:not permitted|invalid argument)'
  headline: the kubelet cannot change the ownership of the volume's files
  fix: 'Remove fsGroup from the pod''s securityContext, or set fsGroupChangePolicy: OnRootMismatch and set the owner on the server.'
  shortFix: check fsGroup
  examples:
    - 'applyFSGroup failed for vol 1: lchown /x/y: operation not permitted'
- reason: StaleMount
  pattern: 'is busy or already mounted'
  confidence: likely
  fix: An earlier mount may be left at that path. Recreate the pod to get a new path.
  shortFix: recreate the pod
  examples:
    - 'mount.nfs: /x is busy or already mounted or sharecache fail'
- reason: RPCStatdNotRunning
  pattern: 'rpc\.statd is not running'
  headline: rpc.statd, which NFSv3 needs for locks, is not running on the node
  fix: Install nfs-common or nfs-utils and start rpc-statd, or mount with NFSv4 (mountOptions of the PersistentVolume).
  shortFix: start rpc-statd
  examples:
    - 'mount.nfs: rpc.statd is not running but is required for remote locking.'
- reason: MountHelperMissing
  pattern: 'helper program|unknown filesystem type|executable file not found in \$PATH|iscsiadm: (?:command )?not found'
  confidence: likely
  fix: 'The node may lack a mount helper: nfs-common or nfs-utils for NFS, cifs-utils for SMB, open-iscsi or iscsi-initiator-utils for iSCSI, ceph-common for Ceph.'
  shortFix: install the mount helper
  examples:
    - 'Output: mount: /x: bad option; for several filesystems (e.g. nfs, cifs) you might need a /sbin/mount.<type> helper program.'
    - 'iscsiadm: not found'
- reason: StorageAccessDenied
  pattern: '(?s)access denied by server while mounting 127\.0\.0\.1:'
  confidence: likely
  fix: For EFS, check the file system policy, the access point, and that the driver's role has elasticfilesystem:ClientMount.
  shortFix: check storage access
  examples:
    - 'mount.nfs4: access denied by server while mounting 127.0.0.1:/'
- reason: StorageAccessDenied
  pattern: 'access denied by server|mount error\(13\)|mount error 13\b|mount\.nfs4?: Operation not permitted'
  headline: the storage server denies the mount
  fix: Allow the node's address in the server's exports. For SMB and CephFS, check the user and the password or key.
  shortFix: check storage access
  examples:
    - 'Output: mount.nfs: access denied by server while mounting 192.0.2.1:/e'
    - 'mount error(13): Permission denied'
- reason: StorageAccessDenied
  pattern: '(?i)authorization failure|login failed due to auth'
  confidence: likely
  fix: For iSCSI, check the CHAP user and password in the volume's Secret, and allow the node's initiator name on the server.
  shortFix: check storage access
  examples:
    - 'iscsiadm: initiator reported error (24 - iSCSI login failed due to authorization failure)'
- reason: ExportNotFound
  pattern: 'reason given by server: No such file|mount error\(2\)|mount error 2\b'
  headline: the storage server has no such directory
  fix: Create the directory on the server, or correct its path in the volume.
  shortFix: correct the volume's path
  examples:
    - 'mount.nfs: mounting 192.0.2.1:/e failed, reason given by server: No such file or directory'
- reason: ProtocolVersionUnsupported
  pattern: '(?i)requested NFS version|protocol not supported|mount error\(112\)'
  confidence: likely
  fix: Check that the server runs, and set nfsvers (vers for SMB) in mountOptions to a version that it supports.
  shortFix: correct mountOptions
  examples:
    - 'mount.nfs: requested NFS version or transport protocol is not supported'
- reason: StorageNotReady
  pattern: 'no mds server is up'
  confidence: likely
  fix: Check with ceph status that a CephFS metadata server is active.
  shortFix: check the storage
  examples:
    - 'mount error: no mds server is up or the cluster is laggy'
- reason: ExportNotFound
  pattern: 'failed to get the ''volume file'' from server'
  confidence: likely
  fix: Check the GlusterFS volume's path, and that it is started (gluster volume start).
  shortFix: correct the volume's path
  examples:
    - '[glusterfsd-mgmt.c:1958:mgmt_getspec_cbk] 0-glusterfs: failed to get the ''volume file'' from server'
- reason: EFSMountTargetMissing
  pattern: 'efs\.[a-z0-9-]+\.amazonaws\.com|EFS mount target'
  confidence: likely
  fix: Check that each zone with nodes has an EFS mount target, and that the VPC resolves DNS hostnames.
  shortFix: check EFS mount targets
  examples:
    - Failed to resolve "fs-1.efs.eu-west-1.amazonaws.com" - check that your file system ID is correct
- reason: StorageHostNotFound
  pattern: '(?i)failed to resolve(?: server)? "?([^\s":]{1,100})|name or service not known|could not resolve|no such host'
  headline: the node cannot resolve the storage server's name
  fix: 'Use the server''s IP address in the volume, or a name that the node''s DNS servers know: mounts do not use cluster DNS.'
  shortFix: check the node's DNS
  examples:
    - 'mount.nfs: Failed to resolve server nfs.shop.svc.cluster.local: Name or service not known'
- reason: ServiceAccountNotFound
  pattern: 'serviceaccounts? "([^"]{1,100})" not found'
  key: $1
  headline: ServiceAccount $1 not found
  fix: Create it, or correct serviceAccountName in the pod template.
  shortFix: create the ServiceAccount
  examples:
    - 'failed to fetch token: serviceaccounts "web" not found'
- reason: TokenRequestUnsupported
  pattern: 'failed to fetch token: .*(?:could not find the requested resource|TokenRequest endpoints)'
  headline: the API server does not serve the TokenRequest API
  fix: 'Start kube-apiserver with --service-account-issuer and --service-account-signing-key-file, or use legacy tokens (in Istio, jwtPolicy: first-party-jwt).'
  shortFix: enable TokenRequest
  examples:
    - 'failed to fetch token: the API server does not have TokenRequest endpoints enabled'
- reason: ClusterTrustBundleNotFound
  pattern: '(?i)no ClusterTrustBundles? found|clustertrustbundles?\S* "[^"]*" not found'
  headline: the volume's ClusterTrustBundle was not found
  fix: 'Create it, or set optional: true for it in the projected volume.'
  shortFix: create the trust bundle
  examples:
    - 'signerName "a/b": no ClusterTrustBundles found'
- reason: SecretProviderClassNotFound
  pattern: '(?i)secretproviderclass(?:\.\S+)? "?([^"\s,]{1,100})"?.* not found'
  key: $1
  headline: SecretProviderClass $1 not found
  fix: Create it in the pod's namespace, or correct its name in the pod template.
  shortFix: create the provider class
  examples:
    - 'failed to get secretproviderclass shop/aws, error: SecretProviderClass.secrets-store.csi.x-k8s.io "aws" not found'
- reason: SecretProviderMissing
  pattern: 'provider not found: provider "([^"]{1,60})"'
  key: $1
  headline: the secrets store provider $1 is not running on the node
  fix: Install the provider, or check why its pod is not running there.
  shortFix: install the provider
  step: ListPods
  examples:
    - 'failed to mount secrets store objects for pod shop/web, err: error connecting to provider "aws": provider not found: provider "aws"'
- reason: SecretStoreAccessDenied
  pattern: '(?is)secrets store objects.*(?:AADSTS|failed to acquire token|AccessDenied|not authorized|permission denied|Forbidden|\b40[13]\b)'
  confidence: likely
  fix: Check that the ServiceAccount's cloud identity may read the secret, and the role's trust policy or federated credential.
  shortFix: check the secret store
  examples:
    - 'failed to mount secrets store objects for pod shop/web, err: Code: 403. Errors: * permission denied'
- reason: SecretStoreFailed
  pattern: 'failed to mount secrets store objects'
  headline: the secrets store driver cannot mount the volume's objects
  fix: Check the secret's name in the SecretProviderClass, and that the pod's ServiceAccount may read it.
  shortFix: check the secret store
  examples:
    - 'failed to mount secrets store objects for pod shop/web, err: secret not found'
- reason: EndpointsNotFound
  pattern: 'endpoints "([^"]{1,100})" not found'
  key: $1
  headline: the volume's Endpoints $1 not found
  fix: Create them in the pod's namespace, with the addresses of the storage servers.
  shortFix: create the Endpoints
  examples:
    - endpoints "glusterfs-cluster" not found
- reason: PVCBeingDeleted
  pattern: 'PVC is being deleted'
  headline: the PVC is being deleted
  fix: The pod blocks the deletion. If you delete the pod, the PVC goes too; a StatefulSet recreates both.
  shortFix: recreate the PVC
  examples:
    - 'error processing PVC shop/data: PVC is being deleted'
- reason: NodeNotAuthorized
  pattern: 'no relationship found between node|volumeattachments\.storage\.k8s\.io "[^"]*" is forbidden'
  headline: the API server does not yet authorize the node to read the volume's objects
  fix: This usually resolves within seconds. If it persists, recreate the pod.
  shortFix: wait for the retry
  examples:
    - 'persistentvolumeclaims "data" is forbidden: no relationship found between node ''n1'' and this object'
- reason: TokenRequestFailed
  pattern: 'failed to fetch token'
  headline: the kubelet cannot fetch the ServiceAccount token
  fix: The kubelet retries. If this persists, check its connection to the API server.
  shortFix: check API server access
  step: ReadKubeletLog
  examples:
    - 'failed to fetch token: etcdserver: request timed out'
