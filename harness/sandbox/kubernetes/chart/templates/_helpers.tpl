{{- /* The named templates of the official charts that values commonly use. */}}
{{- define "vault.name" }}{{ or .Values.nameOverride .Chart.Name }}{{ end }}
{{- define "vault.fullname" }}
{{- $name := include "vault.name" . }}
{{- or .Values.fullnameOverride (contains $name .Release.Name | ternary .Release.Name (print .Release.Name "-" $name)) }}
{{- end }}
{{- define "vault.namespace" }}{{ .Release.Namespace }}{{ end }}
{{- define "vault.scheme" }}{{ ternary "https" "http" (not .Values.global.tlsDisable) }}{{ end }}
{{- define "openbao.name" }}{{ include "vault.name" . }}{{ end }}
{{- define "openbao.fullname" }}{{ include "vault.fullname" . }}{{ end }}
{{- define "openbao.namespace" }}{{ include "vault.namespace" . }}{{ end }}
{{- define "openbao.scheme" }}{{ include "vault.scheme" . }}{{ end }}
