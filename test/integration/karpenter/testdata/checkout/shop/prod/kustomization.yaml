namespace: default
resources:
  - ../base
patches:
  - path: size.yaml
