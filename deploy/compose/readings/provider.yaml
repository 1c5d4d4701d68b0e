# Makes Grafana load dashboard.json.
apiVersion: 1
providers:
  - name: readings
    type: file
    options: {path: /etc/grafana/readings}
