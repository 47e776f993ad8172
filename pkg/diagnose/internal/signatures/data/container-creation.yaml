# Errors of the kubelet itself while it creates a container, matched against "reason: message".
- reason: SecurityProfilePullFailed
  pattern: '^\w*SecurityProfile(?:Pull\w*)?:'
  headline: the security profile cannot be pulled from its registry
  fix: Correct the profile's reference in securityContext, or push a valid one to the registry. RuntimeDefault needs none.
  shortFix: correct the profile
  examples:
    - 'SecurityProfilePullBackOff: Back-off pulling security profile'
- reason: PostStartHookError
  pattern: '^PostStartHookError:'
  headline: the postStart hook failed, and the kubelet killed the container
  fix: Correct the command of lifecycle.postStart in the pod template, or do that work in the program.
  shortFix: fix the postStart hook
  examples:
    - 'PostStartHookError: command ''sh'' exited with 1'
- reason: InsufficientExclusiveCPUs
  pattern: 'not enough cpus available'
  headline: the node has too few free CPUs to allocate exclusive ones
  fix: Recreate the pod on a node with more free CPUs.
  shortFix: reschedule the pod
  examples:
    - 'PreStartHookError: not enough cpus available to satisfy request'
- reason: CPUManagerUpdateFailed
  pattern: '^\w*PreStart\w*: .*(?i:updat)'
  confidence: likely
  headline: the runtime rejects the static CPU Manager's update before the start
  fix: 'Update the runtime, or use another RuntimeClass: some runtimes, such as Kata, only update running containers.'
  shortFix: update the runtime
  instead: Set cpuManagerPolicy to none.
  insteadStep: SetKubelet cpuManagerPolicy
  examples:
    - 'PreStartHookError: failed to update container resources'
