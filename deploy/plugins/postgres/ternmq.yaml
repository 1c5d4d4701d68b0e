hooks:
  - name: postgres
    grpc: unix:hook.sock
    authenticate: true
    timeout: 5s  # bcrypt is slow by design
