auth:
  allow_anonymous: true
hooks:
  - name: fahrenheit
    grpc: 127.0.0.1:50051
    intercept: {topics: ["sensors/+/fahrenheit"]}
