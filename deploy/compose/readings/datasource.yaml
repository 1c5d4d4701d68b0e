# Grafana's read-only access to the table of readings.
apiVersion: 1
datasources:
  - name: Readings
    uid: readings
    type: postgres
    url: postgres:5432
    user: reader
    secureJsonData:
      password: $__file{/run/secrets/postgres-reader}
    jsonData: {database: postgres, sslmode: disable, postgresVersion: 1500, timeInterval: 1s}
