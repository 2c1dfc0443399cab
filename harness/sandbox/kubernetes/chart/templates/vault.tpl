{{- /*
A substitute for the official charts, with the same names, labels, Services, RBAC rules,
probes and scheduling rules. The chart must be named after the product.
*/}}
{{- define "yaml" }}{{ kindIs "string" .value | ternary (tpl (toString .value) .all) (toJson .value) }}{{ end }}
{{- $name := include "vault.fullname" . }}
{{- $isVault := eq .Chart.Name "vault" }}
{{- $program := ternary "vault" "bao" $isVault }}
{{- $env := ternary "VAULT" "BAO" $isVault }}
{{- $scheme := ternary "http" "https" .Values.global.tlsDisable }}
{{- $labels := dict "app.kubernetes.io/name" (include "vault.name" .) "app.kubernetes.io/instance" .Release.Name }}
{{- $pods := merge (dict "component" "server") $labels }}
{{- $server := .Values.server }}
{{- $image := default (ternary "hashicorp/vault" "openbao/openbao" $isVault) $server.image.repository }}
{{- if not $isVault }}{{ $image = print (default "docker.io" $server.image.registry) "/" $image }}{{ end }}
{{- if not (and $server.ha.enabled $server.ha.raft.enabled) }}
{{- fail "server.ha.enabled or server.ha.raft.enabled is not true, so the official chart would install no Raft cluster. Add --values or --reuse-values" }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata: { name: {{ $name }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: {{ $name }}-discovery-role }
rules: [{ apiGroups: [""], resources: [pods], verbs: [get, watch, list, update, patch] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: {{ $name }}-discovery-rolebinding }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-discovery-role }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace }} }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: {{ $name }}-server-binding }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:auth-delegator" }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace }} }]
---
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ $name }}-config }
{{- /* The official charts add this setting too. */}}
{{- $mlock := ternary "" "\ndisable_mlock = true\n" (contains "disable_mlock" $server.ha.raft.config) }}
data: { extraconfig-from-values.hcl: {{ toJson (print $server.ha.raft.config $mlock) }} }
---
{{- range $part, $active := dict "" "" "-active" "true" "-standby" "false" "-internal" "" }}
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}{{ $part }}, labels: {{ toJson $labels }} }
spec:
  {{- if eq $part "-internal" }}
  clusterIP: None
  publishNotReadyAddresses: true
  {{- else }}
  type: NodePort
  publishNotReadyAddresses: {{ $server.service.publishNotReadyAddresses }}
  {{- end }}
  selector: {{ toJson (ternary $pods (merge (dict (print $.Chart.Name "-active") $active) $pods) (eq $active "")) }}
  ports:
    - { name: {{ $scheme }}, port: 8200, targetPort: {{ $server.service.targetPort }}{{ if eq $part "-active" }}, nodePort: {{ $server.service.activeNodePort }}{{ end }} }
    - { name: https-internal, port: 8201 }
---
{{- end }}
{{- if $server.ha.disruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ $name }} }
spec: { maxUnavailable: {{ ternary 0 (default (div $server.ha.replicas 2) $server.ha.disruptionBudget.maxUnavailable) (eq (int $server.ha.replicas) 1) }}, selector: { matchLabels: {{ toJson $pods }} } }
---
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: {{ $name }}, labels: {{ toJson $labels }} }
spec:
  serviceName: {{ $name }}-internal
  podManagementPolicy: {{ ternary "Parallel" $server.podManagementPolicy $isVault }}
  replicas: {{ $server.ha.replicas }}
  updateStrategy: { type: {{ $server.updateStrategyType }} }
  selector: { matchLabels: {{ toJson $pods }} }
  template:
    metadata: { labels: {{ toJson (merge (dict) $pods $server.extraLabels) }} }
    spec:
      {{- range $rule := list "affinity" "tolerations" "topologySpreadConstraints" }}
      {{ $rule }}:
        {{- include "yaml" (dict "value" (get $server $rule) "all" $) | nindent 8 }}
      {{- end }}
      terminationGracePeriodSeconds: {{ $server.terminationGracePeriodSeconds }}
      serviceAccountName: {{ $name }}
      securityContext: { runAsNonRoot: true, runAsUser: 100, runAsGroup: 1000, fsGroup: 1000 }
      volumes:
        - { name: config, configMap: { name: {{ $name }}-config } }
        - { name: home, emptyDir: {} }
        {{- with $server.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
      containers:
        - name: {{ .Chart.Name }}
          image: {{ $image }}:{{ default "latest" $server.image.tag }}
          imagePullPolicy: {{ $server.image.pullPolicy }}
          resources: {{ toJson $server.resources }}
          command: [/bin/sh, -ec]
          {{- /* As in the official charts, the shell stays PID 1, so only preStop can send the server SIGTERM. */}}
          args:
            - >-
              sed "s|POD_IP|$POD_IP|g; s|HOSTNAME|$HOSTNAME|g" /vault/config/extraconfig-from-values.hcl > /home/vault/config.hcl;
              /usr/local/bin/docker-entrypoint.sh {{ $program }} server -config=/home/vault/config.hcl;
              exit
          securityContext:
            {{- include "yaml" (dict "value" (default (dict "allowPrivilegeEscalation" false) $server.statefulSet.securityContext.container) "all" $) | nindent 12 }}
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: HOSTNAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: {{ $env }}_K8S_POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: {{ $env }}_K8S_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            {{- if eq (toString $server.ha.raft.setNodeId) "true" }}
            - { name: {{ $env }}_RAFT_NODE_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            {{- end }}
            - { name: {{ $env }}_ADDR, value: "{{ $scheme }}://127.0.0.1:8200" }
            - { name: {{ $env }}_API_ADDR, value: "{{ $scheme }}://$(POD_IP):8200" }
            - { name: {{ $env }}_CLUSTER_ADDR, value: "https://$(HOSTNAME).{{ $name }}-internal:8201" }
            - { name: HOME, value: /home/vault }
            {{- range $key, $value := $server.extraEnvironmentVars }}
            - { name: {{ $key }}, value: {{ toJson $value }} }
            {{- end }}
          volumeMounts:
            - { name: config, mountPath: /vault/config }
            - { name: home, mountPath: /home/vault }
            - { name: data, mountPath: /vault/data }
            {{- with $server.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
          ports: [{ containerPort: 8200, name: {{ $scheme }} }, { containerPort: 8201, name: https-internal }]
          {{- range $probe := list "readinessProbe" "livenessProbe" }}
          {{- with get $server $probe }}
          {{- if .enabled }}
          {{ $probe }}:
            {{- if .execCommand }}
            exec: { command: {{ toJson .execCommand }} }
            {{- else if .path }}
            httpGet: { path: {{ toJson .path }}, port: {{ .port }}, scheme: {{ upper $scheme }} }
            {{- else }}
            exec: { command: [/bin/sh, -ec, {{ $program }} status -tls-skip-verify] }
            {{- end }}
            {{- pick . "failureThreshold" "initialDelaySeconds" "periodSeconds" "successThreshold" "timeoutSeconds" | toYaml | nindent 12 }}
          {{- end }}
          {{- end }}
          {{- end }}
          {{- $stop := printf "sleep %v && kill -SIGTERM $(pidof %s)" $server.preStopSleepSeconds $program }}
          lifecycle: { preStop: { exec: { command: {{ toJson (default (list "/bin/sh" "-c" $stop) (and $isVault $server.preStop)) }} } } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
