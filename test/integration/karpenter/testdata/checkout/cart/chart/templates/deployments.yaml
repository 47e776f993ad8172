{{- range $component := list "api" "queue" }}
{{- $values := index $.Values $component }}
{{- $name := printf "%s-%s" $.Release.Name $component }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
spec:
  replicas: {{ $values.replicas }}
  selector:
    matchLabels: {app: {{ $name }}}
  template:
    metadata:
      labels: {app: {{ $name }}}
    spec:
      containers:
        - name: app
          image: app.invalid/{{ $name }}:1
          resources: {{ toJson $values.resources }}
{{- end }}
