apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: catalog
spec:
  hosts: [catalog]
  http:
    - route:
        - destination: { host: catalog }
      retries:
        attempts: 1
        perTryTimeout: 5s
