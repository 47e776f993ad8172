# What kwok does: nodes become and stay Ready, but for those with the label shaken; pods run at once and are deleted at once. Objects
# that were recorded keep what a kubelet wrote: their nodes are Ready already, and their pods have a start time. No node can pull the
# image missing:1, and pods with the image pending:1 do not start. Nodes lack room for pods whose image is called so, OutOfcpu and
# OutOfmemory, if they request any CPU, and OutOfpods. Pods with the image finishes:1 succeed after 5 seconds.
# The annotation start-delay, such as 3s, delays the start of a pod.
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: node-ready
spec:
  resourceRef: {apiGroup: v1, kind: Node}
  selector:
    matchExpressions:
      - {key: '.status.conditions.[] | select( .type == "Ready" ) | .status', operator: NotIn, values: ["True"]}
      - {key: .metadata.labels.shaken, operator: DoesNotExist}
  next:
    statusTemplate: |
      conditions:
        - type: Ready
          status: "True"
          reason: KubeletReady
          message: kept Ready by kwok
          lastHeartbeatTime: {{ Now | Quote }}
          lastTransitionTime: {{ Now | Quote }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-running
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
      - {key: .status.startTime, operator: DoesNotExist}
      - {key: '.spec.containers.[0].image', operator: NotIn, values: ["missing:1", "pending:1"]}
      - {key: '.spec.containers.[0] | select( .resources.requests.cpu != "0" or .image == "OutOfpods" ) | .image', operator: NotIn, values: [OutOfcpu, OutOfmemory, OutOfpods]}
  delay:
    durationMilliseconds: 0
    durationFrom: {expressionFrom: '.metadata.annotations["start-delay"]'}
  next:
    statusTemplate: |
      {{ $now := Now }}
      phase: Running
      startTime: {{ $now | Quote }}
      conditions:
        - {type: Initialized, status: "True", lastTransitionTime: {{ $now | Quote }}}
        - {type: ContainersReady, status: "True", lastTransitionTime: {{ $now | Quote }}}
        - {type: Ready, status: "True", lastTransitionTime: {{ $now | Quote }}}
      containerStatuses:
      {{ range .spec.containers }}
        - name: {{ .name | Quote }}
          image: {{ .image | Quote }}
          ready: true
          started: true
          restartCount: 0
          state:
            running:
              startedAt: {{ $now | Quote }}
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
      - {key: .status.startTime, operator: DoesNotExist}
      - {key: '.spec.containers.[0].image', operator: In, values: ["missing:1"]}
  next:
    statusTemplate: |
      phase: Pending
      startTime: {{ Now | Quote }}
      containerStatuses:
      {{ range .spec.containers }}
        - name: {{ .name | Quote }}
          image: {{ .image | Quote }}
          ready: false
          restartCount: 0
          state:
            waiting: {reason: ErrImagePull, message: not found}
      {{ end }}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-no-room
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
      - {key: .status.startTime, operator: DoesNotExist}
      - {key: '.spec.containers.[0] | select( .resources.requests.cpu != "0" or .image == "OutOfpods" ) | .image', operator: In, values: [OutOfcpu, OutOfmemory, OutOfpods]}
  next:
    statusTemplate: |
      phase: Failed
      startTime: {{ Now | Quote }}
      {{ range .spec.containers }}
      reason: {{ .image | Quote }}
      {{ end }}
      message: 'Pod was rejected: Node didn''t have enough resource'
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
  next:
    delete: true
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: pod-finished
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
      - {key: .status.phase, operator: In, values: [Running]}
      - {key: '.spec.containers.[0].image', operator: In, values: ["finishes:1"]}
  delay: {durationMilliseconds: 5000}
  next:
    statusTemplate: |
      phase: Succeeded
      containerStatuses:
        - name: app
          image: finishes:1
          ready: false
          restartCount: 0
          state: {terminated: {reason: Completed, exitCode: 0, finishedAt: {{ Now | Quote }}}}
