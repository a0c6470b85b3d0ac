{{/* The name of all resources. */}}
{{- define "assent.name" -}}
{{ .Values.fullnameOverride | default (list .Release.Name .Values.nameOverride | compact | join "-") }}
{{- end }}

{{/* The labels that select the pods of a release. The selector of a StatefulSet cannot be changed after its creation. */}}
{{- define "assent.selector" -}}
{ app: {{ include "assent.name" . | quote }} }
{{- end }}

{{/*
The recommended labels, as JSON. The argument lists the root context and then maps of further labels, which win.
They are never part of a selector. Helm itself adds app.kubernetes.io/managed-by, which would be wrong in the plain manifests.
*/}}
{{- define "assent.labels" -}}
{{- $root := first . }}
{{- $recommended := dict
  "app.kubernetes.io/name" $root.Chart.Name
  "app.kubernetes.io/instance" $root.Release.Name
  "app.kubernetes.io/version" $root.Chart.AppVersion
  "app.kubernetes.io/component" "coordinator" }}
{{- include "assent.strings" (prepend (rest .) $recommended) }}
{{- end }}

{{/* The ports of a coordinator by name, as YAML. */}}
{{- define "assent.ports" -}}
http: {{ int .Values.env.ASSENT_HTTP_PORT }}
{{- with .Values.env.ASSENT_DTM_PORT }}
dtm: {{ int . }}
{{- end }}
{{- end }}

{{/* A value as text. `toString` would write the number 20261229 as 2.0261229e+07. */}}
{{- define "assent.text" -}}
{{ kindIs "string" . | ternary . (toJson .) }}
{{- end }}

{{/* Merges a list of maps into one JSON object of strings, which Kubernetes needs for labels and annotations. Later maps win. */}}
{{- define "assent.strings" -}}
{{- $all := dict }}
{{- range . }}
{{- range $name, $value := . }}
{{- $_ := set $all $name (include "assent.text" $value) }}
{{- end }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{- define "assent.image" -}}
{{- with .Values.image }}
{{- $name := list (trimSuffix "/" (.registry | default "")) .repository | compact | join "/" }}
{{- if .digest }}
{{- $digest := trimPrefix "@" .digest }}
{{- $name }}@{{ contains ":" $digest | ternary "" "sha256:" }}{{ $digest }}
{{- else }}
{{- $name }}:{{ include "assent.text" (.tag | default $.Chart.AppVersion) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "assent.serviceAccount" -}}
{{- with .Values }}
{{- .serviceAccountName | default .serviceAccount.name | default (.serviceAccount.create | ternary (include "assent.name" $) "") }}
{{- end }}
{{- end }}

{{/* The nested values that no template reads, one on each line. The schema refuses unknown values only at the top level. */}}
{{- define "assent.ignored" -}}
{{- $known := dict
  "image" (list "registry" "repository" "tag" "digest" "pullPolicy" "pullSecrets")
  "secret" (list "name" "keys")
  "service" (list "type" "port" "annotations")
  "ingress" (list "enabled" "className" "annotations" "hosts" "tls")
  "serviceAccount" (list "create" "name" "annotations" "automount")
  "probes" (list "startup" "liveness" "readiness")
  "disruptionBudget" (list "enabled" "maxUnavailable" "minAvailable")
  "networkPolicy" (list "namespaces")
  "serviceMonitor" (list "enabled" "labels" "interval" "secretKey")
  "prometheusRule" (list "enabled" "labels") }}
{{- range $group, $names := $known }}
{{- range $name, $_ := get $.Values $group | default dict }}
{{- if not (has $name $names) }}
  {{ $group }}.{{ $name }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
