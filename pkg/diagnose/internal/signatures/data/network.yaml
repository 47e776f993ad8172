# Why the network plugin or the runtime cannot set up or tear down a pod sandbox.
- reason: PodIPsExhausted
  pattern: '(?i)failed to assign an IP address|no (?:available )?IP addresses|range is full|Assigned 0 out of|no more free affine|no free IP|InsufficientFreeAddresses|IP pool (?:is )?exhausted|not enough IPs available|No more IPs available|no (?:available )?address(?:es)? (?:available|allocated)|no available addresses'
  headline: the node has no free pod IP addresses
  fix: 'Enlarge the pod CIDR (on EKS: the subnet, or use prefix delegation), or run fewer pods on the node. With far fewer pods than addresses, the plugin may have leaked them.'
  shortFix: add pod IP addresses
  step: ListPods
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="aws-cni" name="aws-cni" failed (add): add cmd: failed to assign an IP address to container'
    - 'failed to setup network for sandbox "0d1f": plugin type="host-local" failed (add): failed to allocate for range 0: no IP addresses available in range set: 198.51.100.1-198.51.100.254'
- reason: PodCIDRMissing
  pattern: '(?i)lack of PodCIDR|no podCidr'
  headline: the node has no pod CIDR
  fix: 'Check the log of kube-controller-manager: --cluster-cidr is exhausted, or --allocate-node-cidrs is off.'
  shortFix: assign a pod CIDR
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="kubenet" failed: Kubenet does not have netConfig. This is most likely due to lack of PodCIDR'
- reason: StaleBridge
  pattern: '"([a-z0-9]{1,15})" already has an IP address different from'
  key: $1
  headline: bridge $1 still has the address of an earlier pod network
  fix: Delete the bridge on the node (ip link delete $1). The plugin recreates it.
  shortFix: delete the old bridge
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="bridge" failed (add): failed to set bridge addr: "cni0" already has an IP address different from 198.51.100.1/24'
- reason: StaleRoute
  pattern: 'already exists for an interface other than'
  headline: the node still has the route of an earlier pod
  fix: Recreate the network plugin's pod on the node, so that it resyncs the routes.
  shortFix: restart the CNI pod
  step: DeleteNetworkPod
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="calico" failed (add): error adding host side routes for interface: cali1, error: route (Dst: 198.51.100.3/32) already exists for an interface other than ''cali1'''
- reason: IPv6Disabled
  pattern: 'could not add IP address to .*permission denied'
  confidence: likely
  headline: the pod network uses IPv6, which is disabled on the node
  fix: Enable IPv6 (sysctl net.ipv6.conf.all.disable_ipv6=0, and .default), or remove it from the CNI configuration.
  shortFix: enable IPv6
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="bridge" failed (add): could not add IP address to "cni0": permission denied'
- reason: NetworkAttachmentNotFound
  pattern: '(?i)network-attachment-definitions?(?:\.k8s\.cni\.cncf\.io)? "([^"]{1,100})" not found'
  key: $1
  headline: NetworkAttachmentDefinition $1 not found
  fix: Create it, or correct the name in the pod's annotation k8s.v1.cni.cncf.io/networks.
  shortFix: create the attachment
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="multus" failed (add): network-attachment-definitions "macvlan" not found'
    - network-attachment-definitions.k8s.cni.cncf.io "macvlan" not found
- reason: MasterInterfaceMissing
  pattern: 'network "([^"]{1,60})": Link not found|(?:master|device|NIC|bridge) [^\n]{0,80}Link not found'
  key: $1
  confidence: likely
  headline: the node lacks the master interface of network $1
  fix: Correct master in the NetworkAttachmentDefinition, or schedule the pod on nodes with that interface.
  shortFix: correct the attachment
  examples:
    - '[shop/web:macvlan-conf]: error adding container to network "macvlan-conf": Link not found'
- reason: CNILinkNotFound
  pattern: 'Link not found'
  confidence: likely
  headline: the network plugin cannot find the pod's interface
  fix: 'The kubelet retries. If this persists, check the plugin''s log: NetworkManager or another agent may remove the interface.'
  shortFix: check the CNI pod's log
  step: ReadNetworkLog
  examples:
    - 'plugin type="aws-cni" failed (add): add cmd: failed to setup network: failed to find host veth: Link not found'
- reason: CNIUnauthorized
  pattern: '(?i)connection is unauthorized|: Unauthorized'
  headline: the API server rejects the network plugin's credentials
  fix: Recreate the network plugin's pod on the node, so that it gets a new token.
  shortFix: restart the CNI pod
  step: DeleteNetworkPod
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="calico" failed (add): error getting ClusterInformation: connection is unauthorized: Unauthorized'
- reason: CNICertificateError
  pattern: '(?s)(?i)(?:plugin|network|multus).*x509: '
  confidence: likely
  headline: the network plugin does not trust the API server's certificate
  fix: Recreate the network plugin's pod on the node, so that it rewrites /etc/cni/net.d.
  shortFix: restart the CNI pod
  step: DeleteNetworkPod
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="calico" failed (add): error getting ClusterInformation: Get "https://192.0.2.1:443/apis/x": x509: certificate signed by unknown authority'
- reason: APIServerTimeout
  pattern: 'unable to return a response in the time allotted|etcdserver: |server is currently unable to handle'
  headline: the API server did not answer the network plugin in time
  fix: Check whether the API server and etcd are overloaded. The kubelet retries.
  shortFix: check the API server
  examples:
    - the server was unable to return a response in the time allotted, but may still be processing the request (get namespaces shop)
- reason: CNINotReady
  pattern: 'flannel/subnet\.env|calico/nodename|cilium\.sock|antrea\S*\.sock|multus\.sock|cniserver/socket|clusterinformations\S* "default" not found|127\.0\.0\.1:(?:6784|50051)|readinessindicatorfile|cni plugin not initialized|cni config uninitialized|[Nn]o networks found in'
  confidence: likely
  headline: the node's network plugin is not running
  fix: Check why the network plugin's pod is not running on the node.
  shortFix: check the CNI pod
  step: ExplainNetworkPod
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="flannel" failed (add): loadFlannelSubnetEnv failed: open /run/flannel/subnet.env: no such file or directory'
    - 'failed to setup network for sandbox "0d1f": plugin type="weave-net" failed (add): unable to allocate IP address: Post "http://127.0.0.1:6784/ip/0d1f": dial tcp 127.0.0.1:6784: connect: connection refused'
- reason: CNIBinaryMissing
  pattern: 'failed to find plugin "([^"]{1,40})"'
  key: $1
  headline: the node lacks the CNI binary $1
  fix: Restart the pod that installs it into /opt/cni/bin, or install the package containernetworking-plugins on the node.
  shortFix: install the CNI binary
  step: ExplainNetworkPod
  examples:
    - failed to find plugin "bridge" in path [/opt/cni/bin]
- reason: CNIForbidden
  pattern: '(?i)(?:User|user) "?system:serviceaccount:\S+:([\w-]{1,60})"? cannot '
  key: $1
  headline: RBAC denies a request of the network plugin
  fix: Reapply the ClusterRole of the plugin's current version. Its ServiceAccount is $1.
  shortFix: update the CNI's RBAC
  examples:
    - 'pods "web" is forbidden: User "system:serviceaccount:kube-system:calico-cni-plugin" cannot get resource "pods" in API group "" in the namespace "shop"'
- reason: NoIPPool
  pattern: 'no configured Calico pools|cannot find a qualified ippool'
  headline: no Calico IPPool selects this node
  fix: Check the nodeSelector and disabled fields of the IPPools (ippools.crd.projectcalico.org), or create one.
  shortFix: check Calico's IPPools
  examples:
    - 'failed to request IPv4 addresses: no configured Calico pools for node n1'
    - 'plugin type="calico" failed (add): cannot find a qualified ippool'
- reason: StaleIPAllocation
  pattern: 'duplicate allocation is not allowed|is in use by another endpoint|object already exists'
  confidence: likely
  headline: the network plugin still has an earlier pod's address allocated
  fix: Recreate the pod to get another address. If that fails too, recreate the network plugin's pod on the node.
  shortFix: recreate the pod
  step: DeleteNetworkPod
  examples:
    - 'failed to allocate for range 0: 192.0.2.5 has been allocated to 0d1f, duplicate allocation is not allowed'
- reason: NetworkConfigInvalid
  pattern: '(?:loading|unmarshal|parsing|load)[^\n]*netconf|after top-level value|error parsing configuration'
  headline: the network configuration is invalid
  fix: Correct the NetworkAttachmentDefinition that the message names, or the file in /etc/cni/net.d on the node.
  shortFix: correct the CNI config
  examples:
    - 'SRIOV-CNI failed to load netconf: LoadConf(): VF pci addr is required'
- reason: MasterInterfaceBusy
  pattern: 'failed to create (?:macvlan|ipvlan)[^\n]*device or resource busy'
  confidence: likely
  headline: the master interface of the additional network is in use
  fix: 'Use another master in the NetworkAttachmentDefinition: an interface cannot serve macvlan and ipvlan or a bridge at once.'
  shortFix: correct the attachment
  examples:
    - 'failed to create macvlan: device or resource busy'
- reason: KernelModuleMissing
  pattern: 'could not add "\w+": operation not supported|netlink handle: protocol not supported'
  confidence: likely
  headline: the node's kernel lacks a module that the network plugin needs
  fix: Load the kernel modules (bridge, veth, vxlan).
  shortFix: load kernel modules
  instead: After a kernel update, reboot the node.
  insteadStep: Reboot
  examples:
    - 'failed to create bridge "cni0": could not add "cni0": operation not supported'
- reason: IPTablesLocked
  pattern: 'iptables[^\n]*Resource temporarily unavailable|xtables lock'
  headline: another process holds the iptables lock
  fix: The kubelet retries. If this persists, find what writes many rules, such as kube-proxy with thousands of Services.
  shortFix: wait for the retry
  examples:
    - 'running [/usr/sbin/iptables -t nat -X CNI-DN-x --wait]: exit status 4: iptables: Resource temporarily unavailable.'
- reason: HostPortInUse
  pattern: 'hostport \d+[^\n]*address already in use'
  headline: the hostPort is in use on the node
  fix: Remove the hostPort from the pod template, or stop the process that listens on it.
  shortFix: free the hostPort
  examples:
    - 'cannot open hostport 8080 for pod web_shop(5b): listen tcp4 :8080: bind: address already in use'
- reason: RuntimeClassNotFound
  pattern: 'RuntimeClass "([^"]{1,60})" not found'
  key: $1
  headline: RuntimeClass $1 not found
  fix: Create it, or remove runtimeClassName from the pod template.
  shortFix: create the RuntimeClass
  examples:
    - RuntimeClass "gvisor" not found
- reason: CNIVersionMismatch
  pattern: 'incompatible CNI versions'
  headline: the CNI binaries do not support the configured cniVersion
  fix: Update the binaries in /opt/cni/bin on the node, or lower cniVersion in /etc/cni/net.d.
  shortFix: update the CNI binaries
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="bridge" failed (add): incompatible CNI versions; config is "1.0.0", plugin supports ["0.3.1" "0.4.0"]'
- reason: OVSPortBindingFailed
  pattern: 'OVS (?:port binding|flows)'
  confidence: likely
  headline: Open vSwitch does not bind the pod's port
  fix: Recreate the ovnkube-node pod of the node.
  shortFix: restart the CNI pod
  step: DeleteNetworkPod
  examples:
    - 'CNI request failed with status 400: ''failed to configure pod interface: timed out waiting for OVS port binding (ovn-installed)'
- reason: KernelModuleMissing
  pattern: '(?s)iptables.*(?:modprobe|can''t initialize|rule set generation id|not supported|Incompatible)'
  key: iptables
  confidence: likely
  headline: the node's kernel lacks a module that iptables needs
  fix: Load the modules (modprobe ip_tables iptable_nat), and check that iptables and the kernel agree on nftables or legacy mode.
  shortFix: load kernel modules
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="portmap" failed (add): running [iptables -t nat -S --wait]: exit status 3: iptables v1.8.7 (legacy): can''t initialize iptables table `nat'''
- reason: CNIKilled
  pattern: 'netplugin failed.*signal: killed'
  headline: the network plugin was killed
  fix: Check whether the node ran out of memory.
  shortFix: check the node's memory
  step: ExplainNode
  examples:
    - 'failed to setup network for sandbox "0d1f": netplugin failed with no error message: signal: killed'
- reason: CNIFailed
  pattern: 'netplugin failed with no error message'
  headline: the network plugin failed without an error message
  fix: Check the log of the plugin's pod on the node. Recreating that pod reinstalls the plugin.
  shortFix: check the CNI pod's log
  step: ReadNetworkLog
  examples:
    - 'failed to setup network for sandbox "0d1f": netplugin failed with no error message'
- reason: CNICannotReachAPIServer
  pattern: '(?:Get|Post|Put|Patch) \\*"?https://\S+.*(?:timeout|timed out|refused|no route|unreachable|deadline exceeded|EOF)'
  confidence: likely
  headline: the network plugin cannot reach the API server
  fix: 'Check that kube-proxy or its replacement runs on the node: the plugin uses the API server''s cluster IP.'
  shortFix: check kube-proxy
  step: ListPods
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="calico" failed (add): error getting ClusterInformation: Get "https://192.0.2.1:443/apis/x": dial tcp 192.0.2.1:443: i/o timeout'
- reason: CNITimeout
  pattern: 'failed \(add\): .*(?:deadline exceeded|timed out|timeout)|TooManyRequests|CNI request failed.*(?:deadline exceeded|timed out)'
  headline: the network plugin timed out
  fix: The kubelet retries. If it never succeeds, check the log of the plugin's pod on the node.
  shortFix: check the CNI pod's log
  step: ReadNetworkLog
  examples:
    - 'failed to setup network for sandbox "0d1f": plugin type="cilium-cni" failed (add): Unable to create endpoint: [PUT /endpoint/{id}][429] putEndpointIdTooManyRequests'
- reason: ResolvConfMissing
  pattern: 'open (/\S*resolv\.conf): no such file'
  key: $1
  headline: the node has no $1
  fix: Start systemd-resolved on the node.
  shortFix: correct resolvConf
  instead: 'Set resolvConf: /etc/resolv.conf for the kubelet.'
  insteadStep: SetKubelet resolvConf
  examples:
    - 'open /run/systemd/resolve/resolv.conf: no such file or directory'
- reason: RuntimeHandlerMissing
  pattern: 'no runtime for "([^"]{1,60})" is configured|RuntimeHandler "([^"]{1,60})" not supported|failed to find runtime handler (\S{1,60})'
  key: $1$2$3
  headline: the node lacks the RuntimeClass handler $1$2$3
  fix: Install that runtime on the node, select nodes that have it, or remove runtimeClassName from the pod template.
  shortFix: install the handler
  examples:
    - 'failed to get sandbox runtime: no runtime for "gvisor" is configured'
- reason: SandboxImageWrongPlatform
  pattern: '(?:sandbox|pull|pulling) image "([^"]*pause[^"]*)"[^\n]*(?:no matching manifest|no match for platform)'
  key: $1
  headline: the sandbox (pause) image is not built for the node's platform
  fix: Replace $1 in the container runtime's configuration. On Windows it exists only for long-term releases.
  shortFix: change the pause image
  examples:
    - 'failed pulling image "k8s.gcr.io/pause:3.1": no matching manifest for windows/amd64 10.0.18362 in the manifest list entries'
- reason: SandboxImageDeleted
  pattern: '(?:sandbox|pull|pulling) image "([^"]*(?:localhost|dkr\.ecr)[^"]*pause[^"]*)"'
  key: $1
  confidence: likely
  headline: the node's preloaded sandbox (pause) image was deleted
  fix: 'Replace the node: $1 came with it and was deleted, for example by crictl rmi --prune.'
  shortFix: replace the node
  examples:
    - 'failed to get sandbox image "localhost/kubernetes/pause": failed to pull image'
- reason: SandboxImagePullFailed
  pattern: '(?:sandbox|pull|pulling) image "([^"]*pause[^"]*)"'
  key: $1
  headline: the node cannot pull the sandbox (pause) image
  fix: Give the node access to the registry of $1, or configure another sandbox image in the container runtime.
  shortFix: check the pause image
  examples:
    - 'failed to get sandbox image "registry.k8s.io/pause:3.9": failed to pull image: i/o timeout'
    - 'failed pulling image "r.example/pause-amd64:3.0": Get https://r.example/v2/: request canceled'
