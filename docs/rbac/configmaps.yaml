# Lets explain read a program's settings from the ConfigMaps that its container uses. The built-in role view includes this.
# It grants all of each ConfigMap, so bind it per namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: noderes-configmaps
rules:
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get]
