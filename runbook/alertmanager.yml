# Critical alerts page the on-call engineer through PagerDuty. All alerts go to the Slack channel.
route:
  receiver: slack
  group_by: [alertname]
  group_wait: 10s
  group_interval: 1m
  repeat_interval: 4h
  routes:
    - matchers: ['severity = critical']
      receiver: pagerduty
      continue: true
    - receiver: slack

receivers:
  - name: pagerduty
    pagerduty_configs:
      - routing_key: YOUR-INTEGRATION-KEY
        url: https://events.pagerduty.com/v2/enqueue
        description: '{{ .Status }}: {{ .GroupLabels.alertname }}'
        details:
          runbook: '{{ .CommonAnnotations.runbook }}'

  - name: slack
    slack_configs:
      - api_url: https://hooks.slack.com/services/YOUR/WEB/HOOK
        channel: '#vault-incidents'
        send_resolved: true
        title: '{{ .Status }}: {{ .GroupLabels.alertname }}'
        text: '{{ range .Alerts }}{{ .Annotations.summary }}. {{ end }}Runbook: {{ .CommonAnnotations.runbook }}'
