{{- $preset := dict "requests" (dict "cpu" "50m") "limits" (dict "cpu" "200m" "memory" "256Mi") }}
{{- $components := dict "web" .Values.resources "api" .Values.api.resources "cache" (default $preset .Values.cache.resources) }}
{{- range $name, $resources := $components }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $.Release.Name }}-{{ $name }}
  labels:
    helm.sh/chart: {{ $.Chart.Name }}-{{ $.Chart.Version }}
spec:
  selector:
    matchLabels: {app: {{ $name }}}
  template:
    metadata:
      labels: {app: {{ $name }}}
    spec:
      nodeSelector: {{ toJson $.Values.nodeSelector }}
      containers:
      - name: app
        image: registry.example/{{ $name }}:1.0
        resources: {{ toJson $resources }}
        {{- if and (eq $name "api") $.Values.api.javaOpts }}
        env:
        - {name: JAVA_TOOL_OPTIONS, value: {{ quote $.Values.api.javaOpts }}}
        {{- end }}
{{- end }}
