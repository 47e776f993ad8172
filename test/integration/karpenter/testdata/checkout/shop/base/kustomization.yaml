resources:
  - orders.yaml
  - search.yaml
