package fileset

import "testing"

func TestATemplateIsInertOnlyIfItCanPrintNoOtherKind(t *testing.T) {
	const service = "apiVersion: v1\nkind: Service\nmetadata:\n  name: {{ .Release.Name }}\n  labels:\n    {{- include \"labels\" . | nindent 4 }}\n"
	for template, want := range map[string]bool{
		service: true,
		"{{- if .Values.enabled }}\n" + service + "{{- end }}\n": true,
		"# Access\r\n---\r\nkind: Role\r\n---\r\n" + service:     true,
		"":                             false,
		"kind: ConfigMap\n":            false,
		"kind: {{ .Values.kind }}\n":   false,
		service + "---\nkind: Job\n":   false,
		service + "---\n{kind: Job}\n": false,
		service + "---\n  {{ include \"job\" . }}\n":         false,
		service + "{{ include \"job\" . }}\n":                false,
		service + "{{ end }}{{ include \"job\" . }}\n":       false,
		service + "  {{ define \"resources\" }}{{ end }}\n":  false,
		"{{ $_ := set .Values \"replicas\" 9 }}\n" + service: false,
	} {
		if got := isInertTemplate([]byte(template)); got != want {
			t.Errorf("got %t, want %t for:\n%s", got, want, template)
		}
	}
}
