# All that this chart reads, with the defaults of the official charts.
global:
  tlsDisable: true
server:
  affinity: |
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector: { matchLabels: { app.kubernetes.io/name: "{{ .Release.Name }}", component: server } }
  extraEnvironmentVars: {}
  extraLabels: {}
  ha:
    disruptionBudget: { enabled: true, maxUnavailable: null }
    raft: { config: "", setNodeId: false }
  podManagementPolicy: OrderedReady # only OpenBao's chart has it; that of Vault starts all pods at once
  preStop: []
  preStopSleepSeconds: 5
  readinessProbe: &probe
    enabled: true
    port: 8200
    failureThreshold: 2
    initialDelaySeconds: 5
    periodSeconds: 5
    successThreshold: 1
    timeoutSeconds: 3
  livenessProbe:
    <<: *probe
    enabled: false
    path: /v1/sys/health?standbyok=true
    initialDelaySeconds: 60
  service: { activeNodePort: null, publishNotReadyAddresses: true }
  terminationGracePeriodSeconds: 10
  tolerations: []
  topologySpreadConstraints: []
  volumeMounts: []
  volumes: []
