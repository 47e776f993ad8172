# What kwok does in the soak: everything takes a while, as in a real cluster. A node is NotReady for 10 s after it registers. A pod is
# created in 4 s, becomes Ready 4 s later, and takes 5 s to terminate. A Job's pod runs for 15 s. No node can pull the image missing:1,
# and a container with the image leaks:1 is OOM-killed after 20 s, again and again.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: node-starting
spec:
  resourceRef: {apiGroup: v1, kind: Node}
  selector:
    matchExpressions:
      - {key: '.status.conditions.[]? | select( .type == "Ready" ) | .status', operator: NotIn, values: ["True", "False"]}
  next:
    statusTemplate: |
      conditions:
        - type: Ready
          status: "False"
          reason: KubeletNotReady
          message: 'container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized'
          lastHeartbeatTime: {{ Now | Quote }}
          lastTransitionTime: {{ Now | Quote }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: node-ready
spec:
  resourceRef: {apiGroup: v1, kind: Node}
  selector:
    matchExpressions:
      - {key: '.status.conditions.[]? | select( .type == "Ready" ) | .status', operator: In, values: ["False"]}
  delay: {durationMilliseconds: 10000}
  next:
    statusTemplate: |
      conditions:
        - type: Ready
          status: "True"
          reason: KubeletReady
          message: kubelet is posting ready status
          lastHeartbeatTime: {{ Now | Quote }}
          lastTransitionTime: {{ Now | Quote }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-creating
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
      - {key: .status.startTime, operator: DoesNotExist}
  next:
    statusTemplate: |
      {{ $now := Now }}
      startTime: {{ $now | Quote }}
      conditions:
        - {type: PodScheduled, status: "True", lastTransitionTime: {{ $now | Quote }}}
        - {type: Initialized, status: "True", lastTransitionTime: {{ $now | Quote }}}
        - {type: Ready, status: "False", reason: ContainersNotReady, lastTransitionTime: {{ $now | Quote }}}
      containerStatuses:
      {{ range .spec.containers }}
        - {name: {{ .name | Quote }}, image: {{ .image | Quote }}, ready: false, restartCount: 0, state: {waiting: {reason: ContainerCreating}}}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-image-missing
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
      - {key: '.status.containerStatuses.[0].state.waiting.reason', operator: In, values: [ContainerCreating]}
      - {key: '.spec.containers.[0].image', operator: In, values: ["missing:1"]}
  next:
    statusTemplate: |
      containerStatuses:
        - name: app
          image: missing:1
          ready: false
          restartCount: 0
          state:
            waiting: {reason: ErrImagePull, message: 'failed to pull and unpack image "docker.io/library/missing:1": docker.io/library/missing:1: not found'}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-started
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
      - {key: '.status.containerStatuses.[0].state.waiting.reason', operator: In, values: [ContainerCreating]}
      - {key: '.spec.containers.[0].image', operator: NotIn, values: ["missing:1"]}
  delay: {durationMilliseconds: 4000}
  next:
    statusTemplate: |
      phase: Running
      containerStatuses:
      {{ range .spec.containers }}
        - {name: {{ .name | Quote }}, image: {{ .image | Quote }}, ready: false, started: true, restartCount: 0, state: {running: {startedAt: {{ Now | Quote }}}}}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-ready
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
      - {key: '.status.containerStatuses.[0].state.running.startedAt', operator: Exists}
      - {key: '.status.conditions.[]? | select( .type == "Ready" ) | .status', operator: In, values: ["False"]}
  delay: {durationMilliseconds: 4000}
  next:
    statusTemplate: |
      conditions:
        - {type: Ready, status: "True", reason: null, lastTransitionTime: {{ Now | Quote }}}
      containerStatuses:
      {{ range .status.containerStatuses }}
        - name: {{ .name | Quote }}
          image: {{ .image | Quote }}
          ready: true
          started: true
          restartCount: {{ .restartCount }}
          state: {running: {startedAt: {{ .state.running.startedAt | Quote }}}}
          {{ with .lastState.terminated }}
          lastState: {terminated: {reason: OOMKilled, exitCode: 137, startedAt: {{ .startedAt | Quote }}, finishedAt: {{ .finishedAt | Quote }}}}
          {{ end }}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-completed
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
      - {key: '.metadata.ownerReferences.[]?.kind', operator: In, values: [Job]}
      - {key: '.status.conditions.[]? | select( .type == "Ready" ) | .status', operator: In, values: ["True"]}
  delay: {durationMilliseconds: 15000}
  next:
    statusTemplate: |
      phase: Succeeded
      conditions:
        - {type: Ready, status: "False", reason: PodCompleted, lastTransitionTime: {{ Now | Quote }}}
      containerStatuses:
      {{ range .status.containerStatuses }}
        - name: {{ .name | Quote }}
          image: {{ .image | Quote }}
          ready: false
          restartCount: 0
          state: {terminated: {reason: Completed, exitCode: 0, startedAt: {{ .state.running.startedAt | Quote }}, finishedAt: {{ Now | Quote }}}}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-oom-killed
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
      - {key: '.spec.containers.[0].image', operator: In, values: ["leaks:1"]}
      - {key: '.status.conditions.[]? | select( .type == "Ready" ) | .status', operator: In, values: ["True"]}
  delay: {durationMilliseconds: 16000}
  next:
    statusTemplate: |
      conditions:
        - {type: Ready, status: "False", reason: ContainersNotReady, lastTransitionTime: {{ Now | Quote }}}
      containerStatuses:
      {{ range .status.containerStatuses }}
        - name: {{ .name | Quote }}
          image: {{ .image | Quote }}
          ready: false
          restartCount: {{ .restartCount }}
          state: {waiting: {reason: CrashLoopBackOff, message: back-off 20s restarting failed container}}
          lastState: {terminated: {reason: OOMKilled, exitCode: 137, startedAt: {{ .state.running.startedAt | Quote }}, finishedAt: {{ Now | Quote }}}}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-restarted
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
      - {key: '.status.containerStatuses.[0].state.waiting.reason', operator: In, values: [CrashLoopBackOff]}
  delay: {durationMilliseconds: 20000}
  next:
    statusTemplate: |
      containerStatuses:
      {{ range .status.containerStatuses }}
        - name: {{ .name | Quote }}
          image: {{ .image | Quote }}
          ready: false
          started: true
          restartCount: {{ add1 (atoi (toString .restartCount)) }}
          state: {running: {startedAt: {{ Now | Quote }}}}
          {{ with .lastState.terminated }}
          lastState: {terminated: {reason: OOMKilled, exitCode: 137, startedAt: {{ .startedAt | Quote }}, finishedAt: {{ .finishedAt | Quote }}}}
          {{ end }}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-gone
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: Exists}
  delay: {durationMilliseconds: 5000}
  next:
    delete: true
