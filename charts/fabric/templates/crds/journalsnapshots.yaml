# Journal snapshots: the state that a stream's events lead to, in parts of at most 512 KiB, so that members that join
# read it instead of all events. Never changed. The newest two of each stream stay.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: journalsnapshots.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "journalsnapshots.fabric.cni.dev" (dict "app.kubernetes.io/name" "fabric")) }}
spec:
  group: fabric.cni.dev
  scope: Namespaced
  names:
    kind: JournalSnapshot
    listKind: JournalSnapshotList
    plural: journalsnapshots
    singular: journalsnapshot
    shortNames: [fjsnap]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Stream
          type: string
          jsonPath: .spec.stream
          description: The stream whose it is.
        - name: Number
          type: integer
          jsonPath: .spec.sequenceNr
          description: The last event that is folded in.
        - name: Part
          type: integer
          jsonPath: .spec.part
          description: Its place among the parts.
        - name: Parts
          type: integer
          jsonPath: .spec.parts
          description: How many parts there are.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          description: A part of an event stream's state. Written by Fabric only, and never changed.
          type: object
          required: [spec]
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required: [format, cluster, stream, sequenceNr, after, part, parts]
              x-kubernetes-validations:
                - rule: self.sequenceNr == oldSelf.sequenceNr && self.part == oldSelf.part && self.after == oldSelf.after
                  message: snapshots are never changed
              properties:
                format:
                  description: The layout of this object; a version of Fabric that does not know it leaves it alone.
                  type: integer
                  format: int32
                  minimum: 1
                cluster:
                  description: Whose stream it is (--cluster-name).
                  type: string
                  minLength: 1
                  maxLength: 253
                stream:
                  description: The stream's real name, KIND/KEY; the object's name holds a hash of it.
                  type: string
                  minLength: 3
                  maxLength: 1024
                  pattern: '^[^/]+/.+$'
                sequenceNr:
                  description: The last event that is folded in.
                  type: integer
                  format: int64
                  minimum: 1
                after:
                  description: >-
                    The resourceVersion of the Journal that whoever wrote this was about to replace, 0 if there was none. Once
                    the Journal has another one and does not refer to this object, it never will, and the object is deleted.
                  type: string
                  maxLength: 40
                part:
                  description: Its place among the parts, from 0 on.
                  type: integer
                  format: int32
                  minimum: 0
                parts:
                  type: integer
                  format: int32
                  minimum: 1
                text:
                  description: The part of the state, as text.
                  type: string
                base64:
                  description: Instead of text, where it is none, or large and larger as text than this.
                  type: string
                  format: byte
