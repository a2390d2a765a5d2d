# Scrapes the nodes of deploy/compose. For another cluster, list its nodes' admin addresses as targets.
global: {scrape_interval: 5s, evaluation_interval: 15s}
rule_files: [alerts.yml]
scrape_configs:
  - job_name: runnel
    static_configs: [{targets: ["one:7071", "two:7071", "three:7071"]}]
