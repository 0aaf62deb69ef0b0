# It leaves out all that the API server fills in, and spells quantities in another way.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: inn
  annotations: {note: guess-1}
spec:
  selector: {matchLabels: {app: inn}}
  template:
    metadata: {labels: {app: inn}}
    spec:
      serviceAccountName: inn
      hostNetwork: false
      nodeSelector: {}
      initContainers: [{name: prepare, image: example/prepare, command: [prepare, guess-2]}]
      containers:
      - name: main
        image: example/inn:3
        args: [gunicorn, --workers=4, guess-3]
        env:
        - {name: LEDGER_URL, value: "http://ledger:80/guess-4"}
        - {name: EMPTY, value: ""}
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        envFrom: [{configMapRef: {name: inn}}]
        ports: [{name: web, containerPort: 8000}]
        resources: {requests: {cpu: 0.5}, limits: {cpu: 2000m, memory: 1024Mi}}
        readinessProbe:
          httpGet: {port: web, httpHeaders: [{name: X-Door, value: guess-5}]}
          initialDelaySeconds: 0
        livenessProbe: {exec: {command: [check, guess-6]}}
        volumeMounts: [{name: texts, mountPath: /texts, readOnly: false}]
      volumes: [{name: texts, configMap: {name: inn}}, {name: scratch, emptyDir: {}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: inn}
data: {GREETING: guess-7}
---
apiVersion: v1
kind: Service
metadata: {name: inn}
spec: {type: LoadBalancer, selector: {app: inn}, ports: [{name: http, port: 80, targetPort: web}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: inn
  annotations: {nginx.ingress.kubernetes.io/proxy-read-timeout: "17"}
spec: {defaultBackend: {service: {name: inn, port: {number: 80}}}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: inn}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: inn}
  minReplicas: 2
  maxReplicas: 6
  behavior: {scaleDown: {stabilizationWindowSeconds: 60}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: inn}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: inn}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ledger}
spec:
  serviceName: ledger
  selector: {matchLabels: {app: ledger}}
  template:
    metadata: {labels: {app: ledger}}
    spec:
      containers: [{name: main, image: "example/ledger:latest", readinessProbe: {grpc: {port: 81}}}]
  volumeClaimTemplates:
  - metadata: {name: books}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: ledger}
spec: {clusterIP: None, selector: {app: ledger}, ports: [{port: 80}]}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: audit}
spec:
  schedule: "0 3 1 1 *"
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: "example/audit:1"}]}}}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: inn}
