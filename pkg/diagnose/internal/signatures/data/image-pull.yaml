# Why an image was not pulled. A reason that starts with Registry, Mirror or Proxy applies to all images of the registry.
# An entry without a headline is a hint: the finding quotes the message, and is not proven.
- reason: NoSpaceLeft
  pattern: 'no space left on device|Thin Pool has [0-9]+ free data blocks'
  headline: the node's disk is full
  fix: Free disk space on the node, or recreate the pod on another node.
  shortFix: free the node's disk
  step: ExplainNode
  examples:
    - 'failed to extract layer sha256:1: write /var/lib/containerd/x: no space left on device'
- reason: UnpackKilled
  pattern: 'signal: killed'
  confidence: likely
  fix: Check whether the node ran out of memory. The kubelet retries.
  shortFix: check the node's memory
  step: ExplainNode
  examples:
    - 'failed to extract layer sha256:1: mount callback failed: exec: "unpigz": signal: killed'
- reason: RegistryConnectionLost
  pattern: 'failed to read expected number of bytes|failed to copy: read tcp|happened during read|(?:error pulling image configuration|reading blob \S+|https?://\S+): (?:[^\n]{0,200}: )?unexpected EOF'
  headline: the connection to the registry broke during the pull
  fix: The kubelet retries. If it never succeeds, check any proxy or firewall and the network's MTU.
  shortFix: check registry access
  examples:
    - 'failed to pull and unpack image "r.example/app:1": failed to read expected number of bytes: unexpected EOF'
- reason: UnmappedUID
  pattern: '(?i)lchown\b.*operation not permitted|cannot be mapped to a host ID|insufficient UIDs'
  confidence: likely
  fix: A rootless runtime may need more IDs (/etc/subuid and /etc/subgid).
  instead: Build the image with lower UIDs.
  shortFix: extend subuid and subgid
  examples:
    - 'failed to extract layer sha256:1: mount callback failed on /x: failed to Lchown "/y" for UID 9 , GID 9: operation not permitted'
    - 'failed to register layer: ApplyLayer exit status 1 stdout:  stderr: lchown /x: operation not permitted'
- reason: LayerMismatch
  pattern: 'unexpected commit digest|failed size validation|layer verification failed|gzip: invalid header|invalid tar header|wrong diff id'
  headline: a downloaded layer is corrupt
  fix: Pull without the proxy or mirror. If that fails too, push the image again.
  shortFix: check the registry mirror
  examples:
    - 'failed commit on ref "layer-sha256:1": "layer-sha256:1" failed size validation: 10 != 20: failed precondition'
- reason: DiskReadOnly
  pattern: '/\S+: read-only file system'
  headline: the node's disk is read-only
  fix: 'Check dmesg on the node: the kernel remounts a disk read-only after errors. Repair the file system or replace the node.'
  shortFix: check the node's disk
  examples:
    - 'failed to prepare extraction snapshot: mkdir /var/lib/containerd/x: read-only file system'
- reason: ImageStoreCorrupt
  pattern: 'layerdb/\S+: file exists|snapshotter\.v1\S*: no such file|overlay2/l: invalid argument|Id or size of image \S+ is not set'
  confidence: likely
  fix: The node's image store may be corrupt. Delete the image there (crictl rmi). If the pull fails again, replace the node.
  shortFix: pull the image again
  examples:
    - 'failed to register layer: rename /var/lib/docker/image/overlay2/layerdb/tmp/write-set-1 /var/lib/docker/image/overlay2/layerdb/sha256/1: file exists'
- reason: LayerExtractionFailed
  pattern: '(?:extract layer|ApplyLayer|register layer)[^\n]*(?:not permitted|not empty|file exists|invalid argument)'
  headline: the runtime cannot extract a layer of the image
  fix: If other nodes can, delete the image on this one (crictl rmi). Otherwise update the runtime, or rebuild the image without what the message names.
  shortFix: pull the image again
  examples:
    - 'failed to extract layer sha256:1: operation not permitted: unknown'
- reason: ImageNotFound
  pattern: 'target is unknown'
  confidence: likely
  fix: 'Check that the tag exists and is accessible. Docker 1.13.0 reports this for existing tags: update it to 1.13.1.'
  shortFix: correct the image name
  examples:
    - 'Error response from daemon: target is unknown'
- reason: ImageCorrupt
  pattern: 'content digest sha256:\S+ not found|failed to extract layer|failed to commit snapshot|(?:layer|snapshot)(?: \S+)? (?:not found|does not exist)|layer not known|No such image|recreating the missing symlinks|/overlay2?/\S*: no such file|unexpected (?:EOF|commit digest)'
  confidence: likely
  fix: The node's copy of the image may be corrupt. Delete it (crictl rmi), so that it is pulled again.
  shortFix: pull the image again
  examples:
    - 'failed to extract layer sha256:1: failed to unpack: unexpected EOF'
- reason: SignatureValidationFailed
  pattern: '(?i)source image rejected|signature (?:was )?required|SignatureValidationFailed'
  headline: the node's signature policy rejects the image
  fix: Sign the image, or change the runtime's policy (/etc/containers/policy.json).
  shortFix: sign the image
  examples:
    - 'Source image rejected: A signature was required, but no signature exists'
- reason: RuntimeDown
  pattern: 'Cannot connect to the Docker daemon'
  headline: the node's container runtime is not running
  fix: Start the container runtime. If it exits, check its log.
  shortFix: restart the runtime
  step: RestartRuntime
  examples:
    - Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?
- reason: NoRegistryCredentials
  pattern: '\.dkr\.ecr\.[^\n]*no basic auth credentials'
  headline: the kubelet has no credentials for ECR
  fix: Let the node's IAM role read ECR (AmazonEC2ContainerRegistryReadOnly), then restart the kubelet. From 1.27 the node also needs ecr-credential-provider.
  shortFix: check ECR credentials
  step: RestartKubelet
  examples:
    - 'Get https://123456789012.dkr.ecr.eu-west-1.amazonaws.com/v2/app/manifests/1: no basic auth credentials'
- reason: RegistryTokenExpired
  pattern: 'authorization token has expired'
  headline: the registry token has expired
  fix: 'Renew the token in the pull secret: an ECR token lasts 12 hours.'
  instead: 'Let the node''s IAM role read ECR, which needs no secret.'
  shortFix: renew the pull secret
  examples:
    - 'denied: Your authorization token has expired. Reauthenticate and try again.'
- reason: CredentialHelperFailed
  pattern: 'error getting credentials|docker-credential-\S+: (?:executable file )?not found'
  headline: the node's registry credential helper failed
  fix: Install the credential helper that the runtime's config.json names, or remove it there.
  shortFix: fix the credential helper
  examples:
    - 'error getting credentials - err: exec: "docker-credential-gcloud": executable file not found in $PATH, out: ``'
- reason: RegistryFirewall
  pattern: 'is not allowed access'
  headline: the registry's firewall denies the node
  fix: Allow the address in the message in the registry's network rules, or use a private endpoint.
  shortFix: allow the node's address
  examples:
    - '403 Forbidden - client with IP ''192.0.2.3'' is not allowed access'
- reason: RegistryPolicy
  pattern: '(?i)vulnerabilit\w* |412 Precondition Failed|PROJECTPOLICYVIOLATION'
  headline: the registry's policy forbids pulling the image
  fix: Check the image's vulnerability scan and signature in the registry. Fix the image, or change the project's policy.
  shortFix: check the registry policy
  examples:
    - 'unexpected status from HEAD request to https://r.example/v2/app/manifests/1: 412 Precondition Failed'
- reason: RegistryPaymentRequired
  pattern: '402 Payment Required'
  headline: the registry returned 402 Payment Required
  fix: Check the registry account's subscription and traffic quota.
  shortFix: check the registry plan
  examples:
    - 'unexpected status from HEAD request to https://r.example/v2/app/manifests/1: 402 Payment Required'
- reason: ProxyAuthenticationRequired
  pattern: 'Proxy Authentication Required'
  headline: the node's proxy requires authentication
  fix: Add credentials to HTTPS_PROXY in the container runtime's systemd unit, or add the registry to NO_PROXY. Then restart the runtime.
  shortFix: set proxy credentials
  step: RestartRuntime
  examples:
    - 'Head "https://r.example/v2/app/manifests/1": Proxy Authentication Required'
- reason: PullInProgress
  pattern: 'locked for [0-9]'
  headline: another pull of the same image is in progress
  fix: The kubelet retries. If that pull never finishes, restart the container runtime.
  shortFix: wait for the retry
  step: RestartRuntime
  examples:
    - 'failed to copy: ref layer-sha256:1 locked for 2m3s (since 2026-11-30 07:00): unavailable'
- reason: PullCanceled
  pattern: 'no progress in|net/http: request canceled$|context canceled$'
  confidence: likely
  fix: The pull may be too slow. Check proxies, the network's MTU and concurrent pulls. The kubelet retries.
  shortFix: check registry access
  examples:
    - cancel pulling image because of no progress in 5m0s
    - 'rpc error: code = Unknown desc = context canceled'
- reason: RuntimeDown
  pattern: 'dial unix \S*(?:containerd|crio|docker)\S*: connect'
  headline: the node's container runtime is not running
  fix: Start the container runtime. If it exits, check its log.
  shortFix: restart the runtime
  step: RestartRuntime
  examples:
    - 'dial unix /run/containerd/containerd.sock: connect: connection refused'
- reason: ProxyUnreachable
  pattern: 'proxyconnect tcp'
  headline: the node cannot reach its HTTP proxy
  fix: Correct HTTPS_PROXY and NO_PROXY in the container runtime's systemd unit, and restart the runtime.
  shortFix: check the node's proxy
  step: RestartRuntime
  examples:
    - 'Head "https://r.example/v2/": proxyconnect tcp: dial tcp 192.0.2.7:3128: connect: connection refused'
- reason: NotARegistry
  pattern: 'media type text/html|invalid character ''<'' looking for'
  headline: the registry's address returns a web page
  fix: Correct the registry in the image name, or check for a proxy or login page in front of it.
  shortFix: correct the registry
  examples:
    - 'unexpected media type text/html for sha256:1: not found'
    - 'error unmarshalling content: invalid character ''<'' looking for beginning of value'
- reason: NotAnImage
  pattern: '(?:media ?[Tt]ype\W+|vnd\.)\S*helm'
  headline: the image reference is a Helm chart
  fix: Name the image that the chart runs. The chart itself is for helm install.
  shortFix: correct the image name
  examples:
    - unsupported media type application/vnd.cncf.helm.config.v1+json
- reason: NotAnImage
  pattern: 'un(?:expected|supported) media type'
  headline: the runtime does not support the image's media type
  fix: The reference may be a signature, an SBOM or another artifact. Correct the name or tag.
  shortFix: correct the image name
  examples:
    - 'unexpected media type application/octet-stream for sha256:1: not found'
- reason: TooManyLayers
  pattern: 'max(?:imum)? depth'
  headline: the image has more layers than the runtime can mount
  fix: 'Build the image with fewer layers: join RUN lines, or squash it.'
  shortFix: squash the image
  examples:
    - 'failed to register layer: max depth exceeded'
- reason: RegistryRateLimited
  pattern: '(?i)toomanyrequests:|rate limit|too many requests'
  headline: the registry's rate limit is reached
  fix: Pull with an account, or from a mirror. The kubelet retries.
  shortFix: authenticate or mirror
  examples:
    - 'unexpected status from GET request to https://r.example/v2/app/manifests/1: 429 Too Many Requests'
- reason: PullSecretNotFound
  pattern: '[Uu]nable to retrieve some image pull secrets \(([^)]{1,200})\)'
  key: $1
  headline: image pull secret $1 not found
  fix: Create the Secret in the pod's namespace, or correct its name in imagePullSecrets.
  shortFix: create the pull secret
  examples:
    - unable to retrieve some image pull secrets (regcred); attempting to pull the image may not succeed.
- reason: PullQPSExceeded
  pattern: 'pull QPS exceeded'
  headline: the kubelet's image pull QPS limit is exceeded
  fix: The kubelet retries.
  shortFix: raise registryPullQPS
  instead: If this recurs, raise registryPullQPS and registryBurst.
  insteadStep: SetKubelet registryPullQPS registryBurst
  examples:
    - pull QPS exceeded
- reason: RegistryProtocolMismatch
  pattern: 'server gave HTTP response to HTTPS client'
  headline: the registry uses HTTP, and the node expects HTTPS
  fix: Give the registry a certificate, or allow it as insecure in the container runtime's configuration.
  shortFix: check the registry's TLS
  examples:
    - 'http: server gave HTTP response to HTTPS client'
- reason: RegistryCertificateNotYetValid
  pattern: 'x509: certificate has expired[^\n]* is before '
  headline: the registry's certificate is not yet valid by the node's clock
  fix: 'Correct the node''s clock: check that chrony or another time service runs.'
  shortFix: check the node's clock
  examples:
    - 'x509: certificate has expired or is not yet valid: current time 2019-11-30T07:00:00Z is before 2026-01-01T00:00:00Z'
- reason: RegistryCertificateExpired
  pattern: 'x509: certificate has expired'
  headline: the registry's certificate has expired
  fix: Renew the registry's certificate. If it is valid, the node's clock is wrong.
  shortFix: renew the certificate
  examples:
    - 'tls: failed to verify certificate: x509: certificate has expired or is not yet valid'
- reason: RegistryProtocolMismatch
  pattern: 'first record does not look like a TLS handshake'
  headline: the registry does not use TLS, and the node expects HTTPS
  fix: Allow the registry as insecure in the container runtime's configuration, or correct its port.
  shortFix: check the registry's TLS
  examples:
    - 'tls: first record does not look like a TLS handshake'
- reason: ClientCertificateRequired
  pattern: 'remote error: tls: (?:bad certificate|certificate required|unknown certificate)'
  headline: the registry requires a valid client certificate
  fix: Give the container runtime a client certificate for the registry (certs.d), or renew it.
  shortFix: add a client certificate
  examples:
    - 'remote error: tls: bad certificate'
- reason: TLSHandshakeFailed
  pattern: 'tls: (?:handshake failure|protocol version|no supported versions)'
  headline: the TLS handshake with the registry failed
  fix: Check the TLS versions that the registry, its load balancer and the container runtime support.
  shortFix: check the registry's TLS
  examples:
    - 'remote error: tls: handshake failure'
- reason: RegistryProtocolMismatch
  pattern: 'malformed HTTP response'
  confidence: likely
  fix: If the registry uses HTTPS, remove it from the insecure registries of the container runtime.
  shortFix: check the registry's TLS
  examples:
    - 'Get http://r.example/v2/: malformed HTTP response "x"'
- reason: RegistryCertificateNameMismatch
  pattern: 'certificate is (?:not )?valid for|any IP SANs|relies on legacy Common Name'
  headline: the registry's certificate is for another name
  fix: Use the certificate's name in the image reference, or add the name to the certificate (subjectAltName).
  shortFix: check the certificate
  examples:
    - 'x509: certificate is valid for ingress.local, not r.example'
- reason: RegistryCertificateUntrusted
  pattern: 'x509: '
  headline: the node does not trust the registry's certificate
  fix: Install the registry's CA certificate on the node, and restart the container runtime.
  shortFix: trust the registry's CA
  examples:
    - 'tls: failed to verify certificate: x509: certificate signed by unknown authority'
- reason: RegistryDNSFailed
  pattern: 'lookup \S+(?: on \S+)?: [^\n]{0,200}(?:i/o timeout|connection refused|misbehaving|Temporary failure|unreachable)'
  headline: the node's DNS server does not answer for the registry
  fix: 'Check the servers in the node''s /etc/resolv.conf: image pulls do not use cluster DNS. The kubelet retries.'
  shortFix: check the node's DNS
  examples:
    - 'dial tcp: lookup r.example on 10.0.0.2:53: read udp 10.0.0.1:3->10.0.0.2:53: i/o timeout'
- reason: RegistryHostNotFound
  pattern: 'lookup (\S{1,100}\.svc(?:\.cluster\.local)?)\b[^\n]* no such host'
  headline: the registry's name resolves only in cluster DNS
  fix: 'Use an address that nodes can resolve, such as an Ingress or a NodePort: they do not ask cluster DNS for $1.'
  shortFix: correct the registry
  examples:
    - 'dial tcp: lookup registry.infra.svc.cluster.local: no such host'
- reason: RegistryHostNotFound
  pattern: 'no such host'
  headline: the node's DNS does not know the registry
  fix: 'Correct the registry in the image name, or the node''s DNS servers: image pulls do not use cluster DNS.'
  shortFix: correct the registry
  examples:
    - 'dial tcp: lookup r.example on 192.0.2.2:53: no such host'
- reason: ManifestSchemaUnsupported
  pattern: 'manifest\.v1\+|[Ss]chema ?1'
  headline: the runtime no longer supports the image's schema 1 manifest
  fix: Push the image again with a current docker, podman or skopeo.
  shortFix: push the image again
  examples:
    - media type "application/vnd.docker.distribution.manifest.v1+prettyjws" is no longer supported since containerd v2.1
- reason: ShortNameUnresolved
  pattern: '(?i)short[- ]name'
  confidence: likely
  fix: Write the image name in full, such as docker.io/library/nginx.
  shortFix: use the full image name
  examples:
    - short-name "app:1" did not resolve to an alias and no unqualified-search registries are defined
