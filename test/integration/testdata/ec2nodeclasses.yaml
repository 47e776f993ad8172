# Stands in for the CRD of the AWS provider. It has the provider's defaults, and validates nothing.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ec2nodeclasses.karpenter.k8s.aws
spec:
  group: karpenter.k8s.aws
  scope: Cluster
  names: {kind: EC2NodeClass, plural: ec2nodeclasses}
  versions:
    - name: v1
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
                metadataOptions:
                  type: object
                  default: {}
                  properties:
                    httpEndpoint: {type: string, default: enabled}
                    httpProtocolIPv6: {type: string, default: disabled}
                    httpPutResponseHopLimit: {type: integer, default: 1}
                    httpTokens: {type: string, default: required}
