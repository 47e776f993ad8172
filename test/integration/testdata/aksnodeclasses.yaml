# Stands in for the CRD of the Azure provider. It has the provider's defaults, and validates nothing.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: aksnodeclasses.karpenter.azure.com
spec:
  group: karpenter.azure.com
  scope: Cluster
  names: {kind: AKSNodeClass, plural: aksnodeclasses}
  versions:
    - name: v1beta1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              properties:
                osDiskSizeGB: {type: integer, default: 128}
                imageFamily: {type: string, default: Ubuntu}
                kubelet:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    cpuManagerPolicy: {type: string, default: none}
                    topologyManagerPolicy: {type: string, default: none}
                    cpuCFSQuota: {type: boolean, default: true}
                    cpuCFSQuotaPeriod: {type: string, default: 100ms}
                    containerLogMaxSize: {type: string, default: 50Mi}
                    containerLogMaxFiles: {type: integer, default: 5}
