{{/*
Removes the keys that are null from a map and the maps in it. Every template does this to the values first, because Helm removes such a key
only if it has a default, which it no longer has after `helm upgrade --reuse-values`.
That option also hides the defaults that a release of the chart adds, so the templates must supply those.
*/}}
{{- define "assent.dropNulls" -}}
{{- range $name, $value := . }}
{{- if kindIs "invalid" $value }}
{{- $_ := unset $ $name }}
{{- else if kindIs "map" $value }}
{{- include "assent.dropNulls" $value }}
{{- end }}
{{- end }}
{{- end }}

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

{{/* The variables that name a mounted key of the Secret, each with that key, as JSON. */}}
{{- define "assent.secretFiles" -}}
{{- $files := deepCopy (.Values.secret.files | default dict) }}
{{- if .Values.secret.asFiles }}
{{- range $name, $key := pick (.Values.secret.keys | default dict) "ASSENT_DATABASE_URL" "ASSENT_NATS_URL" "ASSENT_API_KEYS" "ASSENT_PARTICIPANT_KEYS" "ASSENT_ORIGIN_KEYS" }}
{{- $_ := set $files (print $name "_FILE") $key }}
{{- end }}
{{- end }}
{{- toJson $files }}
{{- end }}

{{/* The Secrets with certificates by the name of their volume, as YAML. After `helm upgrade --reuse-values`, `tls` may be missing. */}}
{{- define "assent.certificates" -}}
{{- $tls := .Values.tls | default dict }}
{{- with $tls.secretName }}
assent-tls: {{ quote . }}
{{- end }}
{{- with $tls.clientSecretName }}
assent-call-tls: {{ quote . }}
{{- end }}
{{- end }}

{{/* `https` if the values give the coordinator a certificate in any way, and otherwise `http`. */}}
{{- define "assent.scheme" -}}
{{- $variables := toJson (list .Values.env .Values.extraEnv .Values.secret) }}
{{- if or (.Values.tls | default dict).secretName (contains "ASSENT_TLS_CERT_FILE" $variables) }}https{{ else }}http{{ end }}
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

{{- define "assent.replicas" -}}
{{ kindIs "invalid" .Values.replicaCount | ternary .Values.replicas .Values.replicaCount }}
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
  "secret" (list "name" "keys" "asFiles" "files")
  "service" (list "type" "port" "annotations")
  "ingress" (list "enabled" "className" "annotations" "hosts" "tls")
  "serviceAccount" (list "create" "name" "annotations" "automount")
  "probes" (list "startup" "liveness" "readiness")
  "disruptionBudget" (list "enabled" "maxUnavailable" "minAvailable" "unhealthyPodEvictionPolicy")
  "migration" (list "secretName" "secretKey" "serviceAccountName" "podAnnotations" "activeDeadlineSeconds")
  "networkPolicy" (list "namespaces")
  "serviceMonitor" (list "enabled" "labels" "interval" "secretKey" "tlsConfig")
  "prometheusRule" (list "enabled" "labels") }}
{{- range $group, $names := $known }}
{{- range $name, $_ := get $.Values $group | default dict }}
{{- if not (has $name $names) }}
  {{ $group }}.{{ $name }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
