# What Karpenter met with a NodePool when it simulated a new node for a pod, other than topology.
- reason: LimitsExceeded
  pattern: 'exceed limits'
  fix: 'Compare the NodePool''s spec.limits with its status.resources.'
  values: {cause: 'The pod needs a new node, which would exceed the limits of a NodePool.'}
  examples:
  - 'all available instance types exceed limits for nodepool'
- reason: NoInstanceType
  pattern: 'no instance type'
  fix: 'Compare the pod''s requests and selectors with the instance types that the NodePool allows.'
  values: {cause: 'The pod needs a new node, and no instance type of the NodePool meets its requests and requirements.'}
  examples:
  - 'no instance type has enough resources'
- reason: HostPortConflict
  pattern: 'pod hostport conflicts'
  fix: 'Compare the pod''s hostPort with those of the DaemonSets.'
  values: {cause: 'The pod needs a new node, on which a DaemonSet would take its hostPort.'}
  examples:
  - 'pod hostport conflicts with existing hostport configuration (existing-hostport-port=9100) (NodePool=default)'
