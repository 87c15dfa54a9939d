# The volume must hold BACKUP_KEEP backups and the one in progress.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: globalstate-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 20Gi}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: globalstate-backup
spec:
  # If you change the interval, also change the threshold of the alert GlobalStateBackupOld.
  schedule: "0 3 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A backup that hangs must not block the next one.
      activeDeadlineSeconds: 82800
      template:
        metadata:
          labels: {app.kubernetes.io/name: globalstate-backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: globalstate
              command: [sh, /usr/lib/globalstate/backup.sh]
              envFrom:
                - configMapRef: {name: globalstate}
              env:
                - name: DATABASE_URL
                  valueFrom:
                    secretKeyRef: {name: globalstate, key: database-url}
                - {name: BACKUP_DIR, value: /backups}
                - {name: BACKUP_KEEP, value: "7"}
              resources:
                requests: {cpu: 200m, memory: 512Mi}
                limits: {memory: 2Gi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: secrets, mountPath: /secrets, readOnly: true}
                - {name: backups, mountPath: /backups}
                - {name: data, mountPath: /data}
          volumes:
            - name: secrets
              secret: {secretName: globalstate, defaultMode: 288}
            - name: backups
              persistentVolumeClaim: {claimName: globalstate-backups}
            - name: data
              emptyDir: {}
---
# An idle pod with the region's settings and backups. Scale it to 1 to copy, check or restore a backup.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: globalstate-maintenance
spec:
  replicas: 0
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/name: globalstate-maintenance}
  template:
    metadata:
      labels: {app.kubernetes.io/name: globalstate-maintenance}
    spec:
      terminationGracePeriodSeconds: 1
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: maintenance
          image: globalstate
          command: [sleep, 365d]
          envFrom:
            - configMapRef: {name: globalstate}
          env:
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: {name: globalstate, key: database-url}
          resources:
            requests: {cpu: 200m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secrets, mountPath: /secrets, readOnly: true}
            - {name: backups, mountPath: /backups}
            - {name: data, mountPath: /data}
      volumes:
        - name: secrets
          secret: {secretName: globalstate, defaultMode: 288}
        - name: backups
          persistentVolumeClaim: {claimName: globalstate-backups}
        - name: data
          emptyDir: {}
