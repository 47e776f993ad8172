# Why Karpenter or Cluster Autoscaler gets no instance, in their words and those of clouds. {pool} stands for the NodePool or node group.
- reason: ServiceLinkedRoleMissing
  pattern: 'ServiceLinkedRoleCreationNotPermitted'
  headline: 'the account has no service-linked role for spot instances'
  fix: 'Create the role once per account (needs IAM permissions): aws iam create-service-linked-role --aws-service-name spot.amazonaws.com'
  shortFix: 'create the spot role'
  examples:
  - 'AuthFailure.ServiceLinkedRoleCreationNotPermitted: The provided credentials do not have permission'
- reason: SubnetFull
  pattern: '(?i)InsufficientFreeAddresses|not enough free addresses|SubnetIsFull|IP[ _]SPACE[ _]EXHAUSTED'
  headline: 'the subnet has no free IP addresses'
  fix: 'Give {pool} another subnet, or free IP addresses in this one.'
  shortFix: 'add a subnet'
  examples:
  - 'InsufficientFreeAddressesInSubnet: There are not enough free addresses in subnet'
  - 'Node scale up in zones z associated with this pod failed: IP space exhausted. Pod is at risk of not being scheduled.'
# Karpenter wraps an exhausted quota in an InsufficientCapacityError. Azure's provider replaces the cloud's codes with its own reasons
# and texts (Azure/karpenter-provider-azure 1.14, pkg/providers/instance/offerings).
- reason: QuotaExceeded
  pattern: '(?i)LowPriorityQuota|LowPriorityCores|regional spot vCPU quota'
  headline: 'the subscription''s regional quota for spot vCPUs is exhausted'
  fix: 'Request a higher regional spot quota, or allow on-demand in {pool}. No other size or zone helps.'
  shortFix: 'raise the cloud quota'
  examples:
  - 'SubscriptionQuotaReached: this subscription has reached the regional vCPU quota for spot (LowPriorityQuota)'
- reason: QuotaExceeded
  pattern: '(?i)RegionalQuotaReached|regional \S+ vCPU quota|Total Regional Cores quota'
  headline: 'the subscription''s regional vCPU quota is exhausted'
  fix: 'Request a higher regional vCPU quota, or free some of it. No other size or zone helps.'
  shortFix: 'raise the cloud quota'
  examples:
  - 'insufficient capacity, regional on-demand vCPU quota limit for subscription has been reached'
- reason: QuotaExceeded
  pattern: 'MaxFleetCountExceeded|FleetQuotaExceeded'
  headline: 'the account''s quota for EC2 Fleets is exhausted'
  fix: 'Request a higher quota for EC2 Fleets, or delete fleets that are not needed.'
  shortFix: 'raise the cloud quota'
  examples:
  - 'insufficient capacity, with fleet error(s), MaxFleetCountExceeded'
- reason: QuotaExceeded
  pattern: '(?i)VcpuLimitExceeded|vCPU (?:capacity|limit|quota)|SubscriptionQuotaReached|InstanceCountExceeded|InstanceLimitExceeded|MaxSpotInstanceCountExceeded|quota[\s_]?exceeded|exceeded quota|exceeding approved .* quota'
  headline: 'the account''s quota for these instances is exhausted'
  fix: 'Request a quota increase, or allow another instance family in {pool}.'
  shortFix: 'raise the cloud quota'
  examples:
  - 'SubscriptionQuotaReached: subscription level on-demand vCPU quota for Standard_NC4as_T4_v3 has been reached'
  - 'VcpuLimitExceeded: You have requested more vCPU capacity than your current vCPU limit'
  - 'Node scale up in zones z associated with this pod failed: GCE quota exceeded. Pod is at risk of not being scheduled.'
- reason: InsufficientCapacity
  pattern: '(?i)InsufficientInstanceCapacity|insufficient capacity|out of resources|stockout|InsufficientCapacity|OverconstrainedAllocation|AllocationFail(?:ed|ure)|unable to allocate resources|SkuNotAvailable|SKU is unavailable|RESOURCE_POOL_EXHAUSTED|UnfulfillableCapacity|instance types were unavailable'
  headline: 'the cloud provider has insufficient capacity'
  fix: 'Allow more instance types, more zones, or on-demand as well as spot in {pool}.'
  shortFix: 'allow more instance types'
  examples:
  - 'ZonalAllocationFailure: unable to allocate resources in the selected zone (westeurope-1)'
  - 'SKUNotAvailable: the requested SKU is unavailable for instance type Standard_D2_v5'
  - 'InsufficientCapacityError: all requested instance types were unavailable during launch'
  - 'Node scale up in zones z associated with this pod failed: GCE out of resources. Pod is at risk of not being scheduled.'
- reason: ActionNotAuthorized
  pattern: 'not authorized to perform:? (\w+:\w+)'
  key: '$1'
  headline: 'the autoscaler''s role is not authorized for $1'
  fix: 'Allow $1 in the policy of the autoscaler''s role.'
  shortFix: 'allow the action'
  examples:
  - 'User: karpenter is not authorized to perform: ec2:RunInstances'
- reason: NotAuthorized
  pattern: '(?i)Unauthorized|not authorized|AccessDenied|AuthorizationFailed|does not have authorization|PERMISSION_DENIED|permissions? error|service account .{0,200}(?:deleted|does not exist)'
  headline: 'the autoscaler is not authorized to launch instances'
  fix: 'Grant the autoscaler''s role the permissions that the message names, or lift the policy that denies them.'
  shortFix: 'grant the permissions'
  examples:
  - 'AuthorizationFailed: the client may not create virtual machines'
  - 'Unauthorized: User is not authorized to perform this operation due to a service control policy'
  - 'Node scale up in zones z associated with this pod failed: GCE permissions error. Pod is at risk of not being scheduled.'
- reason: InstanceProfileNotFound
  pattern: '(?i)invalid IAM instance profile|instance profile .*(?:not found|does not exist|cannot be found)|NoSuchEntity'
  headline: 'the NodeClass''s instance profile or role does not exist'
  fix: 'Set an existing role or instance profile in the NodeClass.'
  shortFix: 'fix the NodeClass'
  step: 'describeNodeClass'
  examples:
  - 'InvalidParameterValue: Invalid IAM Instance Profile name'
- reason: NothingSelected
  pattern: '(?i)no (subnets?|security groups?|amis?|images?)\b'
  key: '$1'
  headline: 'the NodeClass selects no $1'
  fix: 'Fix the NodeClass''s selector terms, or the cloud resource tags that they match.'
  shortFix: 'fix the NodeClass'
  step: 'describeNodeClass'
  examples:
  - 'no subnets matched selector'
- reason: KeyNotUsable
  pattern: '(?i)KMS|encrypt'
  headline: 'access to the disk encryption key is denied'
  fix: 'Allow Karpenter''s role and the compute service to use the key in its key policy.'
  shortFix: 'fix the key policy'
  examples:
  - 'Client.InvalidKMSKey.InvalidState'
- reason: NodeClassNotReady
  pattern: '(?i)node ?class.*not ?ready|NodeClassNotReady'
  headline: 'the NodeClass is not ready'
  fix: 'Check the NodeClass''s conditions for a missing subnet, security group, image or role.'
  shortFix: 'fix the NodeClass'
  step: 'describeNodeClass'
  examples:
  - 'NodeClassNotReady: resolving the node class'
- reason: APIThrottled
  pattern: 'RequestLimitExceeded|Throttling|TooManyRequests'
  headline: 'the cloud API is throttling Karpenter'
  fix: 'Wait for Karpenter to retry. Check what else in the account makes many API calls.'
  shortFix: 'wait for the retry'
  examples:
  - 'RequestLimitExceeded: Request limit exceeded.'
