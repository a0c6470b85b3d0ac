{{/* The fields of a pod that the coordinators and the migration share. It reads `Values` and `hasOptionalSecrets`. */}}
{{- define "assent.podSettings" -}}
automountServiceAccountToken: {{ .Values.serviceAccount.automount }}
# Otherwise the names of services in this namespace become variables, such as ASSENT_HTTP_PORT.
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ include "assent.strings" (list .) }}
{{- end }}
{{- range $field, $value := pick .Values "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $field }}: {{- toYaml $value | nindent 2 }}
{{- end }}
{{- end }}
{{- with concat (.Values.image.pullSecrets | default list) (.Values.imagePullSecrets | default list) }}
imagePullSecrets:
  {{- range . }}
  - {{ kindIs "map" . | ternary . (dict "name" .) | toYaml }}
  {{- end }}
{{- end }}
volumes:
  - name: tmp
    emptyDir: { medium: Memory, sizeLimit: 16Mi }
  {{- range $volume, $name := include "assent.mountedSecrets" . | fromJson }}
  - name: {{ $volume }}
    secret: { secretName: {{ quote $name }}{{ if $.hasOptionalSecrets }}, optional: true{{ end }} }
  {{- end }}
  {{- with concat (.Values.volumes | default list) (.Values.extraVolumes | default list) }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* The fields of a container that the coordinators and the migration share. */}}
{{- define "assent.containerSettings" -}}
image: {{ include "assent.image" . }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
resources: {{- toYaml .Values.resources | nindent 2 }}
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
volumeMounts:
  - { name: tmp, mountPath: /tmp }
  {{- range $volume, $_ := include "assent.mountedSecrets" . | fromJson }}
  - { name: {{ $volume }}, mountPath: /etc/{{ $volume }}, readOnly: true }
  {{- end }}
  {{- with concat (.Values.volumeMounts | default list) (.Values.extraVolumeMounts | default list) }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* The mounted Secrets by the name of their volume, as JSON. */}}
{{- define "assent.mountedSecrets" -}}
{{- $secrets := include "assent.certificates" . | fromYaml }}
{{- if include "assent.secretFiles" . | fromJson }}
{{- $_ := set $secrets "assent-secrets" .Values.secret.name }}
{{- end }}
{{- toJson $secrets }}
{{- end }}

{{/*
The affinity of the coordinators, as JSON. They prefer different zones, unless the values say how to spread them.
A second spread constraint would not do, because the scheduler then ignores both on nodes that have no zone.
*/}}
{{- define "assent.affinity" -}}
{{- $affinity := deepCopy (.Values.affinity | default dict) }}
{{- if not (or .Values.topologySpreadConstraints (hasKey $affinity "podAntiAffinity")) }}
{{- $selector := dict "matchLabels" (include "assent.selector" . | fromYaml) }}
{{- $otherZone := dict "weight" 100 "podAffinityTerm" (dict "topologyKey" "topology.kubernetes.io/zone" "labelSelector" $selector) }}
{{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list $otherZone)) }}
{{- end }}
{{- toJson $affinity }}
{{- end }}
