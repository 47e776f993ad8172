# On weekdays from 10:00 to 14:00 in Seoul, Karpenter may remove only empty nodes.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: service
spec:
  template:
    spec:
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
      requirements:
      - {key: kubernetes.io/arch, operator: In, values: [amd64]}
  disruption:
    consolidateAfter: 10m
    budgets:
    - nodes: "10%"
    - nodes: "0"
      reasons: [Underutilized, Drifted]
      schedule: "0 1 * * 1-5"
      duration: 4h
