# Searches for faults of a fence agent in two pods at once, and merges their reports.
#
# The image needs fencelab, your agent, the tools that it calls, and your own devices. The claim must be one that several pods can
# write to (ReadWriteMany).
#
#   kubectl apply -f kubernetes.yml
#   kubectl wait --for=condition=complete --timeout=30m job/fencelab-hunt
#   kubectl patch job/fencelab-merge --patch '{"spec": {"suspend": false}}'
#   kubectl logs --follow job/fencelab-merge
apiVersion: batch/v1
kind: Job
metadata:
  name: fencelab-hunt
spec:
  completionMode: Indexed
  completions: 2
  parallelism: 2
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: hunt
          image: example.org/fencelab:latest
          command: [sh, -c]
          # Findings (exit code 1) are judged by the merged report. Anything else, such as an agent that does not start, fails here.
          args:
            - >-
              fencelab hunt /opt/fence_mine --device apc/rpdu-cli --device /opt/my/pdu --budget 5m --shard auto/2
              --json "/reports/part-$JOB_COMPLETION_INDEX.json" --findings /reports/findings || [ $? -eq 1 ]
          volumeMounts:
            - name: reports
              mountPath: /reports
      volumes:
        - name: reports
          persistentVolumeClaim:
            claimName: fencelab-reports
---
apiVersion: batch/v1
kind: Job
metadata:
  name: fencelab-merge
spec:
  suspend: true # until the parts are there
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: merge
          image: example.org/fencelab:latest
          command: [sh, -c]
          args:
            - fencelab merge /reports/part-*.json --json /reports/hunt.json --html /reports/hunt.html
          volumeMounts:
            - name: reports
              mountPath: /reports
      volumes:
        - name: reports
          persistentVolumeClaim:
            claimName: fencelab-reports
