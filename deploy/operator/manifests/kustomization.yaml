apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: robustmq
resources: [crds.yaml, rights.yaml, deployment.yaml]
images:
  - name: robustmq-operator
    newName: robustmq-operator # Put your registry in front.
    newTag: 0.12.0-dev
