# Lets explain and verify read the state and the inline values of Flux's and Argo CD's objects. Those values can hold passwords.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: noderes-gitops
rules:
- apiGroups: [helm.toolkit.fluxcd.io]
  resources: [helmreleases]
  verbs: [get]
- apiGroups: [kustomize.toolkit.fluxcd.io]
  resources: [kustomizations]
  verbs: [get]
- apiGroups: [argoproj.io]
  resources: [applications]
  verbs: [get, list]
- apiGroups: [argoproj.io]
  resources: [applicationsets, rollouts]
  verbs: [get]
