# Why the API server gets no status from a kubelet that runs.
- reason: NodeNameChanged
  pattern: '^node "([^"]{1,40})" not found'
  headline: the kubelet uses the node name $1
  fix: Restore the old hostname (hostnamectl set-hostname), or set the kubelet's --hostname-override. Then restart the kubelet.
  shortFix: restore the hostname
  step: RestartKubelet
  examples:
    - node "worker1-new" not found
- reason: NodeNotRegistered
  pattern: '^not registered'
  headline: the kubelet runs, but the node is not registered
  fix: Look for "Unable to register node" in its log. On a new control plane node, check that the API server's container runs (crictl ps -a).
  shortFix: check the kubelet's log
  step: ReadKubeletLog
  examples:
    - 'not registered: node "worker-1" not found'
- reason: CSRPending
  pattern: 'waiting to be issued|to be issued$'
  headline: the kubelet waits for its first certificate
  fix: Approve its CertificateSigningRequest (kubectl certificate approve). If it is approved but not issued, check that kube-controller-manager runs.
  shortFix: approve the CSR
  step: ListCSRs
  examples:
    - certificate signing request csr-5k2xv is approved, waiting to be issued
- reason: NodePasswordRejected
  pattern: 'Node password rejected'
  headline: the server knows another machine by this node's name
  fix: If the machine was reinstalled, delete the Secret with its old password. Otherwise rename the node.
  shortFix: reset the node password
  caution:
    kind: SideEffect
    text: Any machine with the cluster token can then register under this name.
  step: DeleteNodePassword
  examples:
    - Node password rejected, duplicate hostname or contents of '/etc/rancher/node/password' may not match
- reason: ServerUnreachable
  pattern: ':6444/cacerts|/v1-(?:k3s|rke2)/'
  headline: the node cannot reach its k3s or RKE2 server
  fix: 'Check that the server (K3S_URL, or server:) runs, and that the node reaches port 6443 (RKE2: 9345).'
  shortFix: check the server
  examples:
    - 'Get "https://127.0.0.1:6444/cacerts": EOF'
- reason: ClockBehind
  pattern: 'current time \S+ is before'
  headline: the node's clock is behind, so certificates are not yet valid
  fix: Set the node's clock (chronyc makestep), and keep it synchronized with chrony or systemd-timesyncd.
  shortFix: correct the node's clock
  examples:
    - 'x509: certificate has expired or is not yet valid: current time 2026-01-01T00:03:11Z is before 2026-11-01T10:11:12Z'
- reason: APIServerNameMismatch
  pattern: 'certificate is valid for .{1,400}, not (\S{1,100})'
  key: $1
  headline: the API server's certificate does not include $1
  fix: Add $1 to the API server's certSANs and renew its certificate (kubeadm certs renew apiserver), or use an included address in the kubelet's kubeconfig.
  shortFix: add the name to certSANs
  examples:
    - 'x509: certificate is valid for 10.96.0.1, 192.0.2.4, not 192.0.2.5'
- reason: CertificateExpired
  pattern: 'certificate has expired'
  headline: the kubelet runs, but a certificate has expired
  fix: '{renewCredentials}, or renew the API server''s certificate (kubeadm certs renew all). If both are valid, the node''s clock is wrong.'
  shortFix: renew its credentials
  step: RenewCredentials
  examples:
    - 'Post "https://192.0.2.1:6443/api/v1/nodes": x509: certificate has expired or is not yet valid'
- reason: APIServerUntrusted
  pattern: 'x509: '
  headline: the kubelet does not trust the API server's certificate
  fix: '{renewCredentials}: the cluster''s CA may have changed. Then restart the kubelet.'
  shortFix: renew its credentials
  step: RenewCredentials
  examples:
    - 'Post "https://192.0.2.1:6443/api/v1/nodes": x509: certificate signed by unknown authority'
- reason: CredentialsMissing
  pattern: 'User "system:anonymous"'
  headline: the kubelet presents no client certificate
  fix: '{renewCredentials}: its kubeconfig names no certificate, or a missing one. Then restart the kubelet.'
  shortFix: renew its credentials
  step: RenewCredentials
  examples:
    - 'nodes "n1" is forbidden: User "system:anonymous" cannot list resource "nodes" in API group "" at the cluster scope'
- reason: CSRPending
  pattern: 'User "system:bootstrap:'
  headline: the kubelet still has only its bootstrap token
  fix: 'Approve its CertificateSigningRequest (kubectl certificate approve). List them:'
  shortFix: approve the CSR
  step: ListCSRs
  examples:
    - 'nodes is forbidden: User "system:bootstrap:abcdef" cannot list resource "nodes" in API group "" at the cluster scope'
- reason: NodeAuthorizerDisabled
  pattern: 'User "system:node:[^"]*" cannot \w+ (?:resource "nodes"|nodes)'
  headline: the API server does not authorize nodes
  fix: Start the API server with --authorization-mode=Node,RBAC. The kubelet then registers.
  shortFix: enable Node authorization
  examples:
    - 'nodes is forbidden: User "system:node:n1" cannot create nodes at the cluster scope'
- reason: NodeNameChanged
  pattern: 'is not allowed to|forbidden'
  headline: the kubelet's node name differs from its certificate
  fix: Set --hostname-override to the name in its certificate, or rejoin the node. Then restart the kubelet.
  shortFix: restore the hostname
  step: RestartKubelet
  examples:
    - 'nodes "n1" is forbidden: node "n2" is not allowed to modify node "n1"'
- reason: Unauthorized
  pattern: 'Unauthorized'
  headline: the API server rejects the kubelet's credentials
  fix: '{renewCredentials}: its certificate expired, or is for another cluster. Then restart the kubelet.'
  shortFix: renew its credentials
  step: RenewCredentials
  examples:
    - Unauthorized
- reason: WebhookBlocksKubelet
  pattern: 'failed calling webhook "([^"]{1,100})"|webhook "([^"]{1,100})" denied'
  key: $1$2
  headline: a webhook blocks the kubelet's updates
  fix: Fix the webhook $1$2, or remove nodes and leases from its rules.
  shortFix: fix the webhook
  examples:
    - 'Internal error occurred: failed calling webhook "v.example.com": context deadline exceeded'
- reason: APIServerTimeout
  pattern: 'in the time allotted|etcdserver: |too many requests|currently unable to handle'
  headline: the API server responds too slowly to the kubelet
  fix: Check the CPU of the API server and etcd, and etcd's disk and leader changes. The nodes then recover.
  shortFix: check the API server
  examples:
    - 'Unable to refresh the Webhook configuration: the server was unable to return a response in the time allotted'
- reason: LocalAPIServerDown
  pattern: '//(?:127\.0\.0\.1|localhost|\[::1\]):.*connection refused'
  headline: the API server on the node itself is not running
  fix: Check on the node why the container of the API server, or of its proxy, is not running (crictl ps -a).
  shortFix: check the API server
  examples:
    - 'Get "https://127.0.0.1:6443/": dial tcp 127.0.0.1:6443: connect: connection refused'
- reason: LocalAPIServerTimeout
  pattern: '//(?:127\.0\.0\.1|localhost|\[::1\]):.*(?:deadline exceeded|Timeout|timeout)'
  headline: the API server on the node itself times out
  fix: Check whether the node's CPU or disk is saturated. If pods use all CPU, reserve some for the system (systemReserved).
  shortFix: check the node's load
  examples:
    - 'Get "https://127.0.0.1:6443/?timeout=10s": context deadline exceeded'
- reason: APIServerDown
  pattern: 'dial tcp (\S{1,60}): (?:connect: )?(?:getsockopt: )?connection refused'
  key: $1
  headline: no API server listens at $1
  fix: Check that the API server runs there (crictl ps -a on the control plane node), and any load balancer in front of it.
  shortFix: check the API server
  examples:
    - 'Get "https://192.0.2.1:6443/": dial tcp 192.0.2.1:6443: connect: connection refused'
- reason: APIServerUnreachable
  pattern: 'dial tcp(?: lookup)? (\S+?):? |no such host|Client\.Timeout|deadline exceeded|connection reset'
  headline: the kubelet runs, but cannot reach the API server
  fix: 'Check from the node whether it reaches the API server''s address: load balancer, firewall, DNS.'
  shortFix: check API server access
  examples:
    - 'Get "https://192.0.2.1:6443/": dial tcp 192.0.2.1:6443: i/o timeout'
