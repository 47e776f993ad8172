# What Karpenter waits for on a node that has joined: the message of the condition Initialized (Karpenter 1.16).
- reason: ResourceNotRegistered
  pattern: 'Resource "([^"]+)" was requested but not registered'
  key: '$1'
  fix: 'Run the device plugin for $1 on the node, or find out why it advertises no devices. The usual cause is a driver missing from the image.'
  shortFix: 'run the device plugin'
  examples:
  - 'Resource "nvidia.com/gpu" was requested but not registered'
- reason: DRADriverNotPublished
  pattern: 'DRA driver "([^"]+)" has not published'
  key: '$1'
  fix: 'Find out why DRA driver $1 does not publish the node''s devices.'
  shortFix: 'check the DRA driver'
  examples:
  - 'DRA driver "gpu.example.com" has not published its devices'
- reason: KnownEphemeralTaintsExist
  pattern: 'KnownEphemeralTaint "([^:"]+)'
  key: '$1'
  fix: 'Find out why taint $1 remains. The cloud controller manager or the kubelet removes it once the node is set up.'
  examples:
  - 'KnownEphemeralTaint "node.cloudprovider.kubernetes.io/uninitialized:NoSchedule" still exists'
- reason: NodeNotReady
  pattern: 'Node status is NotReady'
  fix: 'Find out why the node is NotReady. The usual cause is the CNI plugin.'
  examples:
  - 'Node status is NotReady'
- reason: RebootDepartingPodsTerminating
  pattern: 'deleted before the reboot are still terminating: ([^\s,]+)'
  key: '$1'
  fix: 'Find out why pod $1 does not terminate. The usual cause is a finalizer.'
  shortFix: 'check the terminating pod'
  examples:
  - '2 pod(s) deleted before the reboot are still terminating: shop/db-0, shop/db-1'
