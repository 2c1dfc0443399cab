# The scrape configuration for alerts.yml. The drills use this file, with the hosts of the site.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

alerting:
  alertmanagers:
    - static_configs:
        - targets: ['alertmanager:9093']

scrape_configs:
  # In vault.hcl, the listener needs `telemetry { unauthenticated_metrics_access = true }`.
  - job_name: vault
    scheme: https
    metrics_path: /v1/sys/metrics
    params: { format: [prometheus] }
    tls_config: { ca_file: /etc/vault.d/tls/ca.pem }
    static_configs:
      - targets: ['vault-1:8200', 'vault-2:8200', 'vault-3:8200']

  # The scheduled jobs push their success metrics here.
  - job_name: pushgateway
    honor_labels: true
    static_configs:
      - targets: ['pushgateway:9091']
