{{- include "assent.dropNulls" .Values -}}
{{- $migration := .Values.migration | default dict }}
{{- if $migration.secretName }}
{{- $labels := dict "app.kubernetes.io/component" "migration" }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "assent.name" . }}-migrate
  namespace: {{ .Release.Namespace }}
  labels: {{ include "assent.labels" (list . $labels) }}
  annotations:
    # A rollback needs no migration, because older nodes ignore what newer ones have added.
    helm.sh/hook: pre-install,pre-upgrade
    # A failed job stays until the next attempt, so that its log can be read.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # Each attempt waits 30 s for the database, and the pauses add up to 70 s, so a failure shows within Helm's default timeout.
  backoffLimit: 3
  # A pod that lacks a Secret or its image never fails, so only this limit ends the job then.
  activeDeadlineSeconds: {{ $migration.activeDeadlineSeconds | default 240 | int64 }}
  template:
    metadata:
      # Without the label `app`, neither the Services nor the disruption budget select this pod.
      labels: {{ include "assent.labels" (list . .Values.podLabels $labels) }}
      annotations: {{ include "assent.strings" (list .Values.podAnnotations $migration.podAnnotations) }}
    spec:
      restartPolicy: Never
      {{- /* An account that the chart creates does not exist yet when a hook runs. */}}
      {{- $existingAccount := .Values.serviceAccount.create | ternary "" (include "assent.serviceAccount" .) }}
      {{- with $migration.serviceAccountName | default $existingAccount }}
      serviceAccountName: {{ . }}
      {{- end }}
      {{- /* A certificate, for example, may be issued only after the installation. */}}
      {{- include "assent.podSettings" (dict "Values" .Values "hasOptionalSecrets" true) | nindent 6 }}
      {{- with (.Values.affinity | default dict).nodeAffinity }}
      affinity: {{ dict "nodeAffinity" . | toJson }}
      {{- end }}
      {{- /* The database may be behind a proxy in `extraContainers`. As an ordinary container, it would keep the job from ending. */}}
      {{- $helpers := .Values.initContainers | default list }}
      {{- if and .Values.extraContainers (semverCompare "<1.29-0" .Capabilities.KubeVersion.Version) }}
      {{- fail "The migration job runs extraContainers as sidecars, which need Kubernetes 1.29. Remove migration.secretName, and run \"assent migrate\" yourself" }}
      {{- end }}
      {{- range .Values.extraContainers }}
      {{- $helpers = append $helpers (set (deepCopy .) "restartPolicy" "Always") }}
      {{- end }}
      {{- with $helpers }}
      initContainers: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: migrate
          args: [migrate]
          {{- include "assent.containerSettings" . | nindent 10 }}
          {{- with .Values.envFrom }}
          # A source may be created only with the release.
          envFrom:
            {{- range deepCopy . }}
            {{- $_ := set (.secretRef | default .configMapRef) "optional" true }}
            - {{ toJson . }}
            {{- end }}
          {{- end }}
          env:
            {{- if .Values.envFrom }}
            # These hide the coordinators' account in a source.
            - { name: ASSENT_DATABASE_PASSWORD_FILE, value: '' }
            - { name: ASSENT_DATABASE_URL_FILE, value: '' }
            {{- end }}
            - name: ASSENT_DATABASE_URL
              valueFrom:
                secretKeyRef: { name: {{ quote $migration.secretName }}, key: {{ $migration.secretKey | default "database-url" | quote }} }
            {{- /* Variables such as NODE_EXTRA_CA_CERTS apply here too, but the coordinators' password would replace that of the owner. */}}
            {{- range include "assent.variables" . | fromJsonArray }}
            {{- if not (contains "ASSENT_" .name) }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
{{- end }}
