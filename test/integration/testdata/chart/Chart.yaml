apiVersion: v2
name: store
version: 1.4.2
description: Three Deployments that take their resources from values in the usual ways, for the tests of Helm fixes.
