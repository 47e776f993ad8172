nodeSelector: {}

# The same amounts as api, so that only the names tell the keys apart.
resources:
  requests: {cpu: 100m, memory: 128Mi}
  limits: {memory: 256Mi}

api:
  password: ""
  javaOpts: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 256Mi}

# Any resources replace the preset as a whole. It has no memory request, so that a fix adds a key.
cache:
  resourcesPreset: small
  resources: {}
