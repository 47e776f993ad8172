# kubectl noderes in k9s. Copy this file to the plugins directory of k9s, such as ~/.config/k9s/plugins.
# Values are passed to the shell as arguments, never as part of its script.
# k9s does not export its --kubeconfig. It is passed as the variable, because it may be a list of files.
plugins:
  noderes-workload:
    shortCut: Shift-E
    description: Explain
    scopes: [pods, deployments, statefulsets, daemonsets, replicasets, jobs, cronjobs]
    command: env
    background: false
    args:
      - &config KUBECONFIG=$KUBECONFIG
      - sh
      - -c
      - &page 'kubectl noderes "$@" --color always 2>&1 | less -R -+F'
      - noderes
      - explain
      - $RESOURCE_NAME/$NAME
      - --namespace=$NAMESPACE
      - --context=$CONTEXT
  noderes-node:
    shortCut: Shift-E
    description: Explain
    scopes: [nodes, nodepools, nodeclaims]
    command: env
    background: false
    args: [*config, sh, -c, *page, noderes, explain, $RESOURCE_NAME/$NAME, --context=$CONTEXT]
  noderes-budgets:
    shortCut: Shift-B
    description: Disruption budgets
    scopes: [nodepools]
    command: env
    background: false
    args: [*config, sh, -c, *page, noderes, budgets, $NAME, --context=$CONTEXT]
  noderes-plan:
    shortCut: Shift-G
    description: Plan consolidation
    scopes: [nodepools]
    command: env
    background: false
    args: [*config, sh, -c, *page, noderes, plan, $NAME, --context=$CONTEXT]
