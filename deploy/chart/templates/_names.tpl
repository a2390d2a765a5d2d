{{- define "runnel.name" -}}
{{- if contains .Chart.Name .Release.Name }}{{ .Release.Name | trunc 48 | trimSuffix "-" }}{{ else }}{{ printf "%s-%s" .Release.Name .Chart.Name | trunc 48 | trimSuffix "-" }}{{ end }}
{{- end }}

{{- define "runnel.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "runnel.labels" -}}
{{ include "runnel.labelsWith" (list . dict) }}
{{- end }}

{{/* The labels of an object that has some of its own. The argument is (list root labels). The chart's labels take precedence. */}}
{{- define "runnel.labelsWith" -}}
{{- $root := first . }}
{{- $chart := dict "app.kubernetes.io/version" $root.Chart.AppVersion "app.kubernetes.io/managed-by" $root.Release.Service "helm.sh/chart" (printf "%s-%s" $root.Chart.Name $root.Chart.Version) }}
{{- $all := dict }}
{{- range list $root.Values.commonLabels (last .) $chart (include "runnel.selector" $root | fromYaml) }}
{{- range $key, $value := . }}{{ $_ := set $all $key $value }}{{ end }}
{{- end }}
{{- include "runnel.strings" $all }}
{{- end }}

{{/* The labels of a Job's pod, which the Services must not select. The argument is (list root name). */}}
{{- define "runnel.jobLabels" -}}
{{ include "runnel.strings" (merge (dict "app.kubernetes.io/name" (last .)) ((first .).Values.commonLabels | default dict)) }}
{{- end }}

{{/* A value as text. Helm reads numbers as floats, and would print 1000000 as 1e+06. */}}
{{- define "runnel.string" -}}
{{ if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* A map whose values Kubernetes requires to be strings. */}}
{{- define "runnel.strings" -}}
{{- $strings := dict }}
{{- range $key, $value := . }}{{ $_ := set $strings $key (include "runnel.string" $value) }}{{ end }}
{{- toYaml $strings }}
{{- end }}

{{/* The service account of the nodes and of backups; empty for the namespace's default. */}}
{{- define "runnel.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ .name | default (ternary (include "runnel.name" $) "" (not (empty .create))) }}{{ end }}
{{- end }}

{{- define "runnel.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* The host of node .n, as other nodes reach it. */}}
{{- define "runnel.host" -}}
{{ $name := include "runnel.name" .root }}{{ $name }}-{{ .n }}.{{ $name }}-nodes.{{ .root.Release.Namespace }}.svc
{{- end }}

{{- define "runnel.security" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{/* What a container needs to ask the cluster as an operator does: settings, files, and where these come from. host is asked. */}}
{{- define "runnel.operator.env" -}}
- {name: RUNNEL_ENDPOINT, value: "{{ .host }}:7070"}
- {name: RUNNEL_TLS_CA, value: /etc/runnel/grpc/tls.crt}
- {name: RUNNEL_TLS_CERT, value: /etc/runnel/operator/tls.crt}
- {name: RUNNEL_TLS_KEY, value: /etc/runnel/operator/tls.key}
{{- end }}
{{- define "runnel.operator.mounts" -}}
- {name: tls-grpc, mountPath: /etc/runnel/grpc, readOnly: true}
- {name: tls-operator, mountPath: /etc/runnel/operator, readOnly: true}
{{- end }}
{{- define "runnel.operator.volumes" -}}
- {name: tls-grpc, secret: {secretName: {{ quote .Values.tls.grpc }}, defaultMode: 0440, items: [{key: tls.crt, path: tls.crt}]}}
- {name: tls-operator, secret: {secretName: {{ quote .Values.tls.operator }}, defaultMode: 0440}}
{{- end }}
