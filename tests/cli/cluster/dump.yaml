apiVersion: v1
items:
- apiVersion: v1
  kind: Pod
  metadata:
    creationTimestamp: "2027-01-02T10:54:01Z"
    generateName: inn-6ddb9b8b7-
    generation: 1
    labels:
      app: inn
      pod-template-hash: 6ddb9b8b7
    name: inn-6ddb9b8b7-c4vwb
    namespace: shop
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: inn-6ddb9b8b7
      uid: aab514d6-a036-4696-92c8-b94d0a149e2c
    resourceVersion: "85"
    uid: 4d374a4a-78a6-4e16-8633-47cea46456d5
  spec:
    containers:
    - args:
      - gunicorn
      - --workers=4
      - guess-3
      env:
      - name: LEDGER_URL
        value: http://ledger:80/guess-4
      - name: EMPTY
      - name: POD
        valueFrom:
          fieldRef:
            apiVersion: v1
            fieldPath: metadata.name
      envFrom:
      - configMapRef:
          name: inn
      image: example/inn:3
      imagePullPolicy: IfNotPresent
      livenessProbe:
        exec:
          command:
          - check
          - guess-6
        failureThreshold: 3
        periodSeconds: 10
        successThreshold: 1
        timeoutSeconds: 1
      name: main
      ports:
      - containerPort: 8000
        name: web
        protocol: TCP
      readinessProbe:
        failureThreshold: 3
        httpGet:
          httpHeaders:
          - name: X-Door
            value: guess-5
          path: /
          port: web
          scheme: HTTP
        periodSeconds: 10
        successThreshold: 1
        timeoutSeconds: 1
      resources:
        limits:
          cpu: "2"
          memory: 1Gi
        requests:
          cpu: 500m
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
      volumeMounts:
      - mountPath: /texts
        name: texts
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    initContainers:
    - command:
      - prepare
      - guess-2
      image: example/prepare
      imagePullPolicy: Always
      name: prepare
      resources: {}
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: inn
    serviceAccountName: inn
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
    volumes:
    - configMap:
        defaultMode: 420
        name: inn
      name: texts
    - emptyDir: {}
      name: scratch
  status:
    phase: Pending
    qosClass: Burstable
- apiVersion: v1
  kind: Pod
  metadata:
    creationTimestamp: "2027-01-02T10:54:17Z"
    generateName: inn-6ddb9b8b7-
    generation: 1
    labels:
      app: inn
      pod-template-hash: 6ddb9b8b7
    name: inn-6ddb9b8b7-vhvmt
    namespace: shop
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: ReplicaSet
      name: inn-6ddb9b8b7
      uid: aab514d6-a036-4696-92c8-b94d0a149e2c
    resourceVersion: "121"
    uid: 53f5f478-4895-458d-951c-a2e8c16be3da
  spec:
    containers:
    - args:
      - gunicorn
      - --workers=4
      - guess-3
      env:
      - name: LEDGER_URL
        value: http://ledger:80/guess-4
      - name: EMPTY
      - name: POD
        valueFrom:
          fieldRef:
            apiVersion: v1
            fieldPath: metadata.name
      envFrom:
      - configMapRef:
          name: inn
      image: example/inn:3
      imagePullPolicy: IfNotPresent
      livenessProbe:
        exec:
          command:
          - check
          - guess-6
        failureThreshold: 3
        periodSeconds: 10
        successThreshold: 1
        timeoutSeconds: 1
      name: main
      ports:
      - containerPort: 8000
        name: web
        protocol: TCP
      readinessProbe:
        failureThreshold: 3
        httpGet:
          httpHeaders:
          - name: X-Door
            value: guess-5
          path: /
          port: web
          scheme: HTTP
        periodSeconds: 10
        successThreshold: 1
        timeoutSeconds: 1
      resources:
        limits:
          cpu: "2"
          memory: 1Gi
        requests:
          cpu: 500m
          memory: 1Gi
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
      volumeMounts:
      - mountPath: /texts
        name: texts
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    initContainers:
    - command:
      - prepare
      - guess-2
      image: example/prepare
      imagePullPolicy: Always
      name: prepare
      resources: {}
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    serviceAccount: inn
    serviceAccountName: inn
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
    volumes:
    - configMap:
        defaultMode: 420
        name: inn
      name: texts
    - emptyDir: {}
      name: scratch
  status:
    phase: Pending
    qosClass: Burstable
- apiVersion: v1
  kind: Pod
  metadata:
    creationTimestamp: "2027-01-02T10:54:02Z"
    generateName: ledger-
    generation: 1
    labels:
      app: ledger
      apps.kubernetes.io/pod-index: "0"
      controller-revision-hash: ledger-95986b5f8
      statefulset.kubernetes.io/pod-name: ledger-0
    name: ledger-0
    namespace: shop
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: StatefulSet
      name: ledger
      uid: e0206ba1-bb0e-47db-93ff-f68dbe6f5927
    resourceVersion: "107"
    uid: 209243d2-e2c7-48da-8839-56491db7dc54
  spec:
    containers:
    - image: example/ledger:latest
      imagePullPolicy: Always
      name: main
      readinessProbe:
        failureThreshold: 3
        grpc:
          port: 81
          service: ""
        periodSeconds: 10
        successThreshold: 1
        timeoutSeconds: 1
      resources: {}
      terminationMessagePath: /dev/termination-log
      terminationMessagePolicy: File
    dnsPolicy: ClusterFirst
    enableServiceLinks: true
    hostname: ledger-0
    preemptionPolicy: PreemptLowerPriority
    priority: 0
    restartPolicy: Always
    schedulerName: default-scheduler
    securityContext: {}
    subdomain: ledger
    terminationGracePeriodSeconds: 30
    tolerations:
    - effect: NoExecute
      key: node.kubernetes.io/not-ready
      operator: Exists
      tolerationSeconds: 300
    - effect: NoExecute
      key: node.kubernetes.io/unreachable
      operator: Exists
      tolerationSeconds: 300
    volumes:
    - name: books
      persistentVolumeClaim:
        claimName: books-ledger-0
  status:
    phase: Pending
    qosClass: BestEffort
- apiVersion: v1
  kind: Service
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"v1","kind":"Service","metadata":{"annotations":{},"name":"inn","namespace":"shop"},"spec":{"ports":[{"name":"http","port":80,"targetPort":"web"}],"selector":{"app":"inn"},"type":"LoadBalancer"}}
    creationTimestamp: "2027-01-02T10:54:01Z"
    name: inn
    namespace: shop
    resourceVersion: "87"
    uid: f6d9e4d0-1ce7-42a4-a64e-011f36c2629c
  spec:
    allocateLoadBalancerNodePorts: true
    clusterIP: 10.96.83.159
    clusterIPs:
    - 10.96.83.159
    externalTrafficPolicy: Cluster
    internalTrafficPolicy: Cluster
    ipFamilies:
    - IPv4
    ipFamilyPolicy: SingleStack
    ports:
    - name: http
      nodePort: 31145
      port: 80
      protocol: TCP
      targetPort: web
    selector:
      app: inn
    sessionAffinity: None
    type: LoadBalancer
  status:
    loadBalancer: {}
- apiVersion: v1
  kind: Service
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"v1","kind":"Service","metadata":{"annotations":{},"name":"ledger","namespace":"shop"},"spec":{"clusterIP":"None","ports":[{"port":80}],"selector":{"app":"ledger"}}}
    creationTimestamp: "2027-01-02T10:54:01Z"
    name: ledger
    namespace: shop
    resourceVersion: "102"
    uid: f0a37268-cc82-4138-ab3d-c3602a752ea9
  spec:
    clusterIP: None
    clusterIPs:
    - None
    internalTrafficPolicy: Cluster
    ipFamilies:
    - IPv4
    ipFamilyPolicy: SingleStack
    ports:
    - port: 80
      protocol: TCP
      targetPort: 80
    selector:
      app: ledger
    sessionAffinity: None
    type: ClusterIP
  status:
    loadBalancer: {}
- apiVersion: apps/v1
  kind: Deployment
  metadata:
    annotations:
      deployment.kubernetes.io/revision: "1"
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"apps/v1","kind":"Deployment","metadata":{"annotations":{"note":"guess-1"},"name":"inn","namespace":"shop"},"spec":{"selector":{"matchLabels":{"app":"inn"}},"template":{"metadata":{"labels":{"app":"inn"}},"spec":{"containers":[{"args":["gunicorn","--workers=4","guess-3"],"env":[{"name":"LEDGER_URL","value":"http://ledger:80/guess-4"},{"name":"EMPTY","value":""},{"name":"POD","valueFrom":{"fieldRef":{"fieldPath":"metadata.name"}}}],"envFrom":[{"configMapRef":{"name":"inn"}}],"image":"example/inn:3","livenessProbe":{"exec":{"command":["check","guess-6"]}},"name":"main","ports":[{"containerPort":8000,"name":"web"}],"readinessProbe":{"httpGet":{"httpHeaders":[{"name":"X-Door","value":"guess-5"}],"port":"web"},"initialDelaySeconds":0},"resources":{"limits":{"cpu":"2000m","memory":"1024Mi"},"requests":{"cpu":0.5}},"volumeMounts":[{"mountPath":"/texts","name":"texts","readOnly":false}]}],"hostNetwork":false,"initContainers":[{"command":["prepare","guess-2"],"image":"example/prepare","name":"prepare"}],"nodeSelector":{},"serviceAccountName":"inn","volumes":[{"configMap":{"name":"inn"},"name":"texts"},{"emptyDir":{},"name":"scratch"}]}}}}
      note: guess-1
    creationTimestamp: "2027-01-02T10:54:01Z"
    generation: 2
    name: inn
    namespace: shop
    resourceVersion: "128"
    uid: 5b9960fd-efd4-4c58-8a6f-72bbb7be50d8
  spec:
    progressDeadlineSeconds: 600
    replicas: 2
    revisionHistoryLimit: 10
    selector:
      matchLabels:
        app: inn
    strategy:
      rollingUpdate:
        maxSurge: 25%
        maxUnavailable: 25%
      type: RollingUpdate
    template:
      metadata:
        labels:
          app: inn
      spec:
        containers:
        - args:
          - gunicorn
          - --workers=4
          - guess-3
          env:
          - name: LEDGER_URL
            value: http://ledger:80/guess-4
          - name: EMPTY
          - name: POD
            valueFrom:
              fieldRef:
                apiVersion: v1
                fieldPath: metadata.name
          envFrom:
          - configMapRef:
              name: inn
          image: example/inn:3
          imagePullPolicy: IfNotPresent
          livenessProbe:
            exec:
              command:
              - check
              - guess-6
            failureThreshold: 3
            periodSeconds: 10
            successThreshold: 1
            timeoutSeconds: 1
          name: main
          ports:
          - containerPort: 8000
            name: web
            protocol: TCP
          readinessProbe:
            failureThreshold: 3
            httpGet:
              httpHeaders:
              - name: X-Door
                value: guess-5
              path: /
              port: web
              scheme: HTTP
            periodSeconds: 10
            successThreshold: 1
            timeoutSeconds: 1
          resources:
            limits:
              cpu: "2"
              memory: 1Gi
            requests:
              cpu: 500m
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
          volumeMounts:
          - mountPath: /texts
            name: texts
        dnsPolicy: ClusterFirst
        initContainers:
        - command:
          - prepare
          - guess-2
          image: example/prepare
          imagePullPolicy: Always
          name: prepare
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        serviceAccount: inn
        serviceAccountName: inn
        terminationGracePeriodSeconds: 30
        volumes:
        - configMap:
            defaultMode: 420
            name: inn
          name: texts
        - emptyDir: {}
          name: scratch
  status:
    conditions:
    - lastTransitionTime: "2027-01-02T10:54:01Z"
      lastUpdateTime: "2027-01-02T10:54:01Z"
      message: Deployment does not have minimum availability.
      reason: MinimumReplicasUnavailable
      status: "False"
      type: Available
    - lastTransitionTime: "2027-01-02T10:54:01Z"
      lastUpdateTime: "2027-01-02T10:54:17Z"
      message: ReplicaSet "inn-6ddb9b8b7" is progressing.
      reason: ReplicaSetUpdated
      status: "True"
      type: Progressing
    observedGeneration: 2
    replicas: 2
    unavailableReplicas: 2
    updatedReplicas: 2
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata:
    annotations:
      deployment.kubernetes.io/desired-replicas: "2"
      deployment.kubernetes.io/max-replicas: "3"
      deployment.kubernetes.io/revision: "1"
      note: guess-1
    creationTimestamp: "2027-01-02T10:54:01Z"
    generation: 2
    labels:
      app: inn
      pod-template-hash: 6ddb9b8b7
    name: inn-6ddb9b8b7
    namespace: shop
    ownerReferences:
    - apiVersion: apps/v1
      blockOwnerDeletion: true
      controller: true
      kind: Deployment
      name: inn
      uid: 5b9960fd-efd4-4c58-8a6f-72bbb7be50d8
    resourceVersion: "127"
    uid: aab514d6-a036-4696-92c8-b94d0a149e2c
  spec:
    replicas: 2
    selector:
      matchLabels:
        app: inn
        pod-template-hash: 6ddb9b8b7
    template:
      metadata:
        labels:
          app: inn
          pod-template-hash: 6ddb9b8b7
      spec:
        containers:
        - args:
          - gunicorn
          - --workers=4
          - guess-3
          env:
          - name: LEDGER_URL
            value: http://ledger:80/guess-4
          - name: EMPTY
          - name: POD
            valueFrom:
              fieldRef:
                apiVersion: v1
                fieldPath: metadata.name
          envFrom:
          - configMapRef:
              name: inn
          image: example/inn:3
          imagePullPolicy: IfNotPresent
          livenessProbe:
            exec:
              command:
              - check
              - guess-6
            failureThreshold: 3
            periodSeconds: 10
            successThreshold: 1
            timeoutSeconds: 1
          name: main
          ports:
          - containerPort: 8000
            name: web
            protocol: TCP
          readinessProbe:
            failureThreshold: 3
            httpGet:
              httpHeaders:
              - name: X-Door
                value: guess-5
              path: /
              port: web
              scheme: HTTP
            periodSeconds: 10
            successThreshold: 1
            timeoutSeconds: 1
          resources:
            limits:
              cpu: "2"
              memory: 1Gi
            requests:
              cpu: 500m
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
          volumeMounts:
          - mountPath: /texts
            name: texts
        dnsPolicy: ClusterFirst
        initContainers:
        - command:
          - prepare
          - guess-2
          image: example/prepare
          imagePullPolicy: Always
          name: prepare
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        serviceAccount: inn
        serviceAccountName: inn
        terminationGracePeriodSeconds: 30
        volumes:
        - configMap:
            defaultMode: 420
            name: inn
          name: texts
        - emptyDir: {}
          name: scratch
  status:
    fullyLabeledReplicas: 2
    observedGeneration: 2
    replicas: 2
- apiVersion: apps/v1
  kind: StatefulSet
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"annotations":{},"name":"ledger","namespace":"shop"},"spec":{"selector":{"matchLabels":{"app":"ledger"}},"serviceName":"ledger","template":{"metadata":{"labels":{"app":"ledger"}},"spec":{"containers":[{"image":"example/ledger:latest","name":"main","readinessProbe":{"grpc":{"port":81}}}]}},"volumeClaimTemplates":[{"metadata":{"name":"books"},"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}}]}}
    creationTimestamp: "2027-01-02T10:54:01Z"
    generation: 1
    name: ledger
    namespace: shop
    resourceVersion: "113"
    uid: e0206ba1-bb0e-47db-93ff-f68dbe6f5927
  spec:
    persistentVolumeClaimRetentionPolicy:
      whenDeleted: Retain
      whenScaled: Retain
    podManagementPolicy: OrderedReady
    replicas: 1
    revisionHistoryLimit: 10
    selector:
      matchLabels:
        app: ledger
    serviceName: ledger
    template:
      metadata:
        labels:
          app: ledger
      spec:
        containers:
        - image: example/ledger:latest
          imagePullPolicy: Always
          name: main
          readinessProbe:
            failureThreshold: 3
            grpc:
              port: 81
              service: ""
            periodSeconds: 10
            successThreshold: 1
            timeoutSeconds: 1
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
    updateStrategy:
      rollingUpdate:
        partition: 0
      type: RollingUpdate
    volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: books
      spec:
        accessModes:
        - ReadWriteOnce
        resources:
          requests:
            storage: 1Gi
        volumeMode: Filesystem
      status:
        phase: Pending
  status:
    availableReplicas: 0
    collisionCount: 0
    currentReplicas: 1
    currentRevision: ledger-95986b5f8
    observedGeneration: 1
    replicas: 1
    updateRevision: ledger-95986b5f8
    updatedReplicas: 1
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"autoscaling/v2","kind":"HorizontalPodAutoscaler","metadata":{"annotations":{},"name":"inn","namespace":"shop"},"spec":{"behavior":{"scaleDown":{"stabilizationWindowSeconds":60}},"maxReplicas":6,"minReplicas":2,"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"inn"}}}
    creationTimestamp: "2027-01-02T10:54:01Z"
    name: inn
    namespace: shop
    resourceVersion: "117"
    uid: 1f5b3187-c137-4ca0-bbea-cc5023dc501b
  spec:
    behavior:
      scaleDown:
        policies:
        - periodSeconds: 15
          type: Percent
          value: 100
        selectPolicy: Max
        stabilizationWindowSeconds: 60
      scaleUp:
        policies:
        - periodSeconds: 15
          type: Pods
          value: 4
        - periodSeconds: 15
          type: Percent
          value: 100
        selectPolicy: Max
        stabilizationWindowSeconds: 0
    maxReplicas: 6
    metrics:
    - resource:
        name: cpu
        target:
          averageUtilization: 80
          type: Utilization
      type: Resource
    minReplicas: 2
    scaleTargetRef:
      apiVersion: apps/v1
      kind: Deployment
      name: inn
  status:
    conditions:
    - lastTransitionTime: "2027-01-02T10:54:16Z"
      message: the HPA controller was able to update the target scale to 2
      reason: SucceededRescale
      status: "True"
      type: AbleToScale
    currentMetrics: null
    currentReplicas: 1
    desiredReplicas: 2
    lastScaleTime: "2027-01-02T10:54:16Z"
- apiVersion: batch/v1
  kind: CronJob
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"batch/v1","kind":"CronJob","metadata":{"annotations":{},"name":"audit","namespace":"shop"},"spec":{"jobTemplate":{"spec":{"template":{"spec":{"containers":[{"image":"example/audit:1","name":"main"}],"restartPolicy":"Never"}}}},"schedule":"0 3 1 1 *"}}
    creationTimestamp: "2027-01-02T10:54:02Z"
    generation: 1
    name: audit
    namespace: shop
    resourceVersion: "108"
    uid: 0f131026-bc30-4073-a721-90b2402bd0d6
  spec:
    concurrencyPolicy: Allow
    failedJobsHistoryLimit: 1
    jobTemplate:
      metadata: {}
      spec:
        template:
          metadata: {}
          spec:
            containers:
            - image: example/audit:1
              imagePullPolicy: IfNotPresent
              name: main
              resources: {}
              terminationMessagePath: /dev/termination-log
              terminationMessagePolicy: File
            dnsPolicy: ClusterFirst
            restartPolicy: Never
            schedulerName: default-scheduler
            securityContext: {}
            terminationGracePeriodSeconds: 30
    schedule: 0 3 1 1 *
    successfulJobsHistoryLimit: 3
    suspend: false
  status: {}
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"policy/v1","kind":"PodDisruptionBudget","metadata":{"annotations":{},"name":"inn","namespace":"shop"},"spec":{"maxUnavailable":1,"selector":{"matchLabels":{"app":"inn"}}}}
    creationTimestamp: "2027-01-02T10:54:01Z"
    generation: 1
    name: inn
    namespace: shop
    resourceVersion: "123"
    uid: f371afc7-7d01-4edc-9b34-83c75aae1373
  spec:
    maxUnavailable: 1
    selector:
      matchLabels:
        app: inn
  status:
    conditions:
    - lastTransitionTime: "2027-01-02T10:54:01Z"
      message: ""
      observedGeneration: 1
      reason: InsufficientPods
      status: "False"
      type: DisruptionAllowed
    currentHealthy: 0
    desiredHealthy: 1
    disruptionsAllowed: 0
    expectedPods: 2
    observedGeneration: 1
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"annotations":{"nginx.ingress.kubernetes.io/proxy-read-timeout":"17"},"name":"inn","namespace":"shop"},"spec":{"defaultBackend":{"service":{"name":"inn","port":{"number":80}}}}}
      nginx.ingress.kubernetes.io/proxy-read-timeout: "17"
    creationTimestamp: "2027-01-02T10:54:01Z"
    generation: 1
    name: inn
    namespace: shop
    resourceVersion: "95"
    uid: e4c494cc-0adc-4add-91f6-f63fb105183b
  spec:
    defaultBackend:
      service:
        name: inn
        port:
          number: 80
  status:
    loadBalancer: {}
- apiVersion: v1
  data:
    GREETING: guess-7
  kind: ConfigMap
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"v1","data":{"GREETING":"guess-7"},"kind":"ConfigMap","metadata":{"annotations":{},"name":"inn","namespace":"shop"}}
    creationTimestamp: "2027-01-02T10:54:01Z"
    name: inn
    namespace: shop
    resourceVersion: "81"
    uid: 6459932d-de2f-4f31-86ad-738c79167ac0
- apiVersion: v1
  data:
    ca.crt: ""
  kind: ConfigMap
  metadata:
    annotations:
      kubernetes.io/description: Contains a CA bundle that can be used to verify the
        kube-apiserver when using internal endpoints such as the internal service
        IP or kubernetes.default.svc. No other usage is guaranteed across distributions
        of Kubernetes clusters.
    creationTimestamp: "2027-01-02T10:54:00Z"
    name: kube-root-ca.crt
    namespace: shop
    resourceVersion: "77"
    uid: 553930d0-f716-41e1-b19b-fef94dc36745
kind: List
metadata:
  resourceVersion: ""
