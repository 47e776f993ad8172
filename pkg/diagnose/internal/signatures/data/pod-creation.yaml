# Why the API server rejects a pod that a controller creates.
- reason: ExceededQuota
  pattern: 'exceeded quota: ([^,\s]{1,253}), requested: (.{1,300}?), used: (.{1,300}?), limited: ([^\]]{1,300})'
  key: $1
  headline: the pod exceeds ResourceQuota $1
  fix: 'Raise the ResourceQuota $1, remove other pods that count against it, or request less: $2 is requested, $3 of $4 is used.'
  shortFix: raise the ResourceQuota
  step: DescribeQuotas
  examples:
    - 'pods "a" is forbidden: exceeded quota: compute, requested: limits.cpu=2,pods=1, used: limits.cpu=4,pods=2, limited: limits.cpu=4,pods=2'
- reason: QuotaRequiresResources
  pattern: 'failed quota: ([^:\s]{1,253}): must specify (.{1,200})'
  key: $1
  headline: ResourceQuota $1 requires requests or limits that the pod lacks
  fix: Set the missing values ($2), or add a LimitRange with defaults to the namespace.
  shortFix: set requests and limits
  step: DescribeQuotas
  examples:
    - 'pods "a" is forbidden: failed quota: compute: must specify limits.cpu for: app; limits.memory for: app'
- reason: QuotaScopeMissing
  pattern: 'insufficient quota to match these scopes: \[\{PriorityClass \w{1,20} \[([^\]]{0,300})\]'
  headline: its priority class needs a ResourceQuota in this namespace
  fix: Use another priorityClassName, or create a ResourceQuota whose scopeSelector matches that PriorityClass.
  shortFix: change the priority class
  step: DescribeQuotas
  examples:
    - 'pods "a" is forbidden: insufficient quota to match these scopes: [{PriorityClass In [system-node-critical system-cluster-critical]}]'
- reason: QuotaScopeMissing
  pattern: 'insufficient quota to match these scopes: \[\{(\w{1,60})'
  key: $1
  headline: the scope $1 needs a ResourceQuota in this namespace
  fix: Create a ResourceQuota with the scope $1, or change the pod template so that it is outside that scope.
  shortFix: create a ResourceQuota
  step: DescribeQuotas
  examples:
    - 'pods "a" is forbidden: insufficient quota to match these scopes: [{CrossNamespacePodAffinity Exists []}]'
- reason: QuotaRequiresResources
  pattern: 'insufficient quota to consume: (\S{1,200})'
  key: $1
  headline: $1 needs a ResourceQuota in this namespace
  fix: Create a ResourceQuota that has $1, or remove that resource from the pod template.
  shortFix: create a ResourceQuota
  step: DescribeQuotas
  examples:
    - 'pods "a" is forbidden: insufficient quota to consume: requests.nvidia.com/gpu'
- reason: QuotaStatusUnknown
  pattern: 'status unknown for quota: ([^,\s]{1,253})'
  key: $1
  headline: the usage of ResourceQuota $1 is not computed yet
  fix: The controller retries. If this persists, check that kube-controller-manager can discover all APIs, which its quota controller needs.
  shortFix: wait for the quota status
  step: DescribeQuotas
  examples:
    - 'pods "a" is forbidden: status unknown for quota: compute, resources: limits.cpu,pods'
- reason: LimitRangeViolated
  pattern: '(\S{1,100}) max limit to request ratio per (\w{1,30}) is ([^\s,\]]{1,30}), but no (limit|request) is specified'
  key: $1
  headline: the LimitRange requires a $1 $4 above 0
  fix: 'Set a $1 request and limit in each container: the LimitRange allows a ratio of $3 between them.'
  shortFix: set requests and limits
  step: DescribeLimitRanges
  examples:
    - 'pods "a" is forbidden: memory max limit to request ratio per Container is 2, but no limit is specified or limit is 0'
    - 'pods "a" is forbidden: cpu max limit to request ratio per Pod is 4, but no request is specified or request is 0'
- reason: LimitRangeViolated
  pattern: '(maximum|minimum) (\S{1,100}) usage per (\w{1,30}) is ([^\s,\]]{1,30}?)\.? *,? *(?:but (?:limit|request) is ([^\s,\]]{1,30})|No (?:limit|request) is specified)'
  key: $2
  headline: the LimitRange $1 of $2 per $3 is $4
  fix: Set $2 of the $3 within that range in the pod template, or change the LimitRange.
  shortFix: stay within LimitRange
  step: DescribeLimitRanges
  examples:
    - 'pods "a" is forbidden: [maximum memory usage per Container is 1Gi, but limit is 2Gi, maximum cpu usage per Pod is 1, but limit is 2]'
    - 'pods "a" is forbidden: minimum memory usage per Container is 64Mi.  No request is specified'
- reason: LimitRangeViolated
  pattern: '(\S{1,100}) max limit to request ratio per (\w{1,30}) is ([^\s,\]]{1,30}), but provided ratio is ([^\s,\]]{1,30})'
  key: $1
  headline: the $1 limit-to-request ratio exceeds the LimitRange
  fix: 'Raise the $1 request or lower the limit: the LimitRange allows a ratio of $3, and it is $4.'
  shortFix: stay within LimitRange
  step: DescribeLimitRanges
  examples:
    - 'pods "a" is forbidden: cpu max limit to request ratio per Container is 2, but provided ratio is 4.000000'
- reason: PodSecurityViolation
  pattern: 'violates PodSecurity "([^":]{1,60})[^"]{0,60}"'
  key: $1
  headline: the pod violates the Pod Security level $1
  fix: Correct the fields that the message names in the pod template.
  shortFix: fix the securityContext
  examples:
    - 'pods "a" is forbidden: violates PodSecurity "restricted:latest": runAsNonRoot != true'
- reason: SCCViolation
  pattern: 'unable to validate against any security context constraint'
  headline: no SecurityContextConstraints (SCC) admit the pod
  fix: Remove what the message names from the pod template, or let its ServiceAccount use a wider SCC (oc adm policy add-scc-to-user).
  shortFix: fix the securityContext
  examples:
    - 'pods "a" is forbidden: unable to validate against any security context constraint: [x]'
- reason: SecurityContextDenied
  pattern: 'SecurityContext\.(\w{1,60}) is forbidden'
  key: $1
  headline: the admission plugin SecurityContextDeny forbids $1
  fix: Remove $1 from the securityContext, or disable the admission plugin SecurityContextDeny.
  shortFix: fix the securityContext
  examples:
    - 'pods "a" is forbidden: SecurityContext.FSGroup is forbidden'
- reason: PodSecurityPolicyViolation
  pattern: 'PodSecurityPolicy: unable to admit pod|unable to validate against any pod security policy'
  headline: no PodSecurityPolicy admits the pod
  fix: Let its ServiceAccount use a PodSecurityPolicy that allows the pod (verb use, in a RoleBinding).
  shortFix: grant a PodSecurityPolicy
  examples:
    - 'pods "a" is forbidden: PodSecurityPolicy: unable to admit pod: []'
- reason: ServiceAccountNotFound
  pattern: 'service account [^/\s]{1,63}/([^:\s]{1,253})(?:: serviceaccount|.{0,20}was not found)'
  key: $1
  headline: ServiceAccount $1 not found
  fix: Create the ServiceAccount $1, or correct serviceAccountName in the pod template.
  shortFix: create the ServiceAccount
  step: ListServiceAccounts
  examples:
    - 'pods "a" is forbidden: error looking up service account shop/web: serviceaccount "web" not found'
    - 'pods "a" is forbidden: service account shop/web was not found, retry after the service account is created'
- reason: ServiceAccountTokenMissing
  pattern: 'no API token found for service account "?([^"\s,]{1,253})'
  key: $1
  headline: ServiceAccount $1 has no token yet
  fix: Check that kube-controller-manager runs with --service-account-private-key-file.
  shortFix: check token controller
  step: ListServiceAccounts
  examples:
    - 'pods "a" is forbidden: no API token found for service account shop/default, retry after the token is automatically created'
- reason: WebhookServiceNotFound
  pattern: 'failed calling (?:admission )?webhook "([^"]{1,253})".{0,600}service "([^"]{1,253})" not found'
  key: $1
  headline: the Service of webhook $1 was not found
  fix: Reinstall what served the webhook, or delete its leftover configuration.
  shortFix: reinstall the webhook
  step: InspectWebhook
  examples:
    - 'Internal error occurred: failed calling webhook "a.example.com": failed to call webhook: Post "https://a.ns.svc:443/x": service "a" not found'
- reason: WebhookCertificateInvalid
  pattern: 'failed calling (?:admission )?webhook "([^"]{1,253})".{0,600}(?:x509: | certificate\b)'
  key: $1
  headline: the API server does not trust the certificate of webhook $1
  fix: Renew the webhook's certificate, or correct caBundle in its configuration.
  shortFix: renew the webhook's cert
  step: InspectWebhook
  examples:
    - 'Internal error occurred: failed calling webhook "a.example.com": Post "https://a.ns.svc:443/x": x509: certificate signed by unknown authority'
- reason: WebhookUnavailable
  pattern: 'failed calling (?:admission )?webhook "([^"]{1,253})"'
  key: $1
  headline: webhook $1 does not respond
  fix: Check why the webhook's pods are not ready. If the webhook blocks its own pods, exempt their namespace (namespaceSelector).
  shortFix: check the webhook's pods
  step: InspectWebhook
  examples:
    - 'Internal error occurred: failed calling webhook "a.example.com": Post "https://a.ns.svc:443/x": no endpoints available for service "a"'
- reason: WebhookDenied
  pattern: 'admission webhook "([^"]{1,253})" denied the request'
  key: $1
  headline: webhook $1 denied the pod
  fix: Correct what the message names in the pod template, or exempt the workload from that policy.
  shortFix: satisfy the policy
  examples:
    - 'admission webhook "validate.kyverno.svc-fail" denied the request: resource Pod/shop/a was blocked'
- reason: AdmissionPolicyDenied
  pattern: 'ValidatingAdmissionPolicy ''([^'']{1,253})''.{0,300}denied request'
  key: $1
  headline: ValidatingAdmissionPolicy $1 denied the pod
  fix: Correct what the message names in the pod template, or exempt the workload from that policy.
  shortFix: satisfy the policy
  examples:
    - 'pods "a" is forbidden: ValidatingAdmissionPolicy ''limits'' with binding ''limits'' denied request: no limits'
- reason: PriorityClassNotFound
  pattern: 'no PriorityClass with name "?([^"\s]{1,253}) was found'
  key: $1
  headline: PriorityClass $1 not found
  fix: Create it, or correct priorityClassName in the pod template.
  shortFix: create the PriorityClass
  examples:
    - 'pods "a" is forbidden: no PriorityClass with name high was found'
- reason: RuntimeClassNotFound
  pattern: 'RuntimeClass "?([^"\s]{1,253}?)"? not found'
  key: $1
  headline: RuntimeClass $1 not found
  fix: Create it, or correct runtimeClassName in the pod template.
  shortFix: create the RuntimeClass
  examples:
    - 'pods "a" is forbidden: pod rejected: RuntimeClass "gvisor" not found'
- reason: NamespaceTerminating
  pattern: 'namespace (\S{1,63}) because it is being terminated'
  headline: the namespace is being deleted
  fix: Use another namespace. If the deletion is stuck, check which objects are left in it.
  shortFix: use another namespace
  examples:
    - 'pods "a" is forbidden: unable to create new content in namespace shop because it is being terminated'
- reason: ControllerForbidden
  pattern: 'cannot set blockOwnerDeletion'
  headline: the controller may not set blockOwnerDeletion
  fix: Grant the controller the verb update on the owner's finalizers, such as deployments/finalizers in group apps.
  shortFix: grant RBAC permissions
  examples:
    - 'replicasets.apps "a" is forbidden: cannot set blockOwnerDeletion if an ownerReference refers to a resource you can''t set finalizers on: , <nil>'
- reason: ControllerForbidden
  pattern: 'cannot (?:create|patch|update) resource'
  headline: RBAC denies the controller's request
  fix: Grant the permission in the message with a Role and a RoleBinding.
  shortFix: grant RBAC permissions
  examples:
    - 'pods "a" is forbidden: User "system:serviceaccount:ops:x" cannot create resource "pods" in API group "" in the namespace "shop"'
- reason: InvalidPodTemplate
  pattern: '(?:is invalid|Invalid value|Unsupported value|Required value)'
  headline: the pod template is invalid
  fix: Correct the field that the message names.
  shortFix: correct the pod template
  examples:
    - 'Pod "a" is invalid: spec.containers[0].resources.requests: Invalid value: "2": must be less than or equal to cpu limit'
- reason: APIServerTimeout
  pattern: 'request did not complete within|unable to return a response in the time allotted'
  headline: the API server timed out
  fix: Check that the admission webhooks for pods are reachable, then whether the API server and etcd are overloaded.
  shortFix: check the webhooks
  step: InspectWebhook
  examples:
    - 'Timeout: request did not complete within requested timeout - context deadline exceeded'
- reason: APIServerTimeout
  pattern: '(?i)etcdserver|deadline exceeded|request did not complete|too many requests|connection refused'
  headline: the API server timed out
  fix: The controller retries. If this persists, check whether the API server and etcd are overloaded.
  shortFix: check the API server
  examples:
    - 'etcdserver: request timed out'
