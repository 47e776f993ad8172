# The NodePool of demo/fleet, with one new label.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: general
spec:
  template:
    metadata:
      labels: {team: platform}
    spec:
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
      requirements:
        - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
        - {key: karpenter.k8s.aws/instance-family, operator: In, values: [m6i]}
  disruption:
    consolidateAfter: 5m
    budgets:
      - nodes: 10%
      - {nodes: "0", reasons: [Underutilized], schedule: "0 6 * * *", duration: 14h}
      - {nodes: "0", reasons: [Underutilized], schedule: "0 20 * * *", duration: 10h}
