# Journal segments: commits that no longer fit into their Journal. Never changed. Fabric deletes them when a snapshot
# covers them, or when a larger segment has taken their commits; one that its Journal refers to must stay.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: journalsegments.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "journalsegments.fabric.cni.dev" (dict "app.kubernetes.io/name" "fabric")) }}
spec:
  group: fabric.cni.dev
  scope: Namespaced
  names:
    kind: JournalSegment
    listKind: JournalSegmentList
    plural: journalsegments
    singular: journalsegment
    shortNames: [fjseg]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Stream
          type: string
          jsonPath: .spec.stream
          description: The stream whose it is.
        - name: First
          type: integer
          jsonPath: .spec.first
          description: The sequence number of the first event.
        - name: Last
          type: integer
          jsonPath: .spec.last
          description: The sequence number of the last event.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          description: Commits of an event stream that have left their Journal. Written by Fabric only, and never changed.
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
              required: [format, cluster, stream, first, last, after, commits]
              x-kubernetes-validations:
                - rule: self.first == oldSelf.first && self.last == oldSelf.last && self.after == oldSelf.after
                  message: segments are never changed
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
                first:
                  description: The sequence number of its first event.
                  type: integer
                  format: int64
                  minimum: 1
                last:
                  description: The sequence number of its last event.
                  type: integer
                  format: int64
                  minimum: 1
                after:
                  description: >-
                    The resourceVersion of the Journal that whoever wrote this was about to replace, 0 if there was none. Once
                    the Journal has another one and does not refer to this object, it never will, and the object is deleted.
                  type: string
                  maxLength: 40
                commits:
                  description: In order and without gaps. A commit too large for one segment goes on in the next.
                  type: array
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    required: [commit, first, events]
                    properties:
                      commit:
                        description: The append's id, WRITER:INCARNATION:COUNTER.
                        type: string
                        maxLength: 512
                      first:
                        description: The sequence number of the first event; the others follow.
                        type: integer
                        format: int64
                        minimum: 1
                      events:
                        type: array
                        minItems: 1
                        x-kubernetes-list-type: atomic
                        items:
                          type: object
                          required: [hlc, at, manifest, crc32C]
                          properties:
                            hlc:
                              description: >-
                                The writer's hybrid logical clock, MILLISECONDS.COUNTER. A string: as a number it would
                                lose its last digits in readers that know only doubles.
                              type: string
                              pattern: '^[0-9]+\.[0-9]+$'
                            at:
                              description: The writer's wall clock, milliseconds since 1970.
                              type: integer
                              format: int64
                            manifest:
                              description: The event's type and version, as in member-up/1.
                              type: string
                            crc32C:
                              description: CRC-32C of the event with all that belongs to it.
                              type: integer
                              format: int64
                              minimum: 0
                              maximum: 4294967295
                            correlation:
                              description: What the event was asked for with.
                              type: string
                            cause:
                              description: The event that it came of, as SEQUENCENUMBER STREAM.
                              type: string
                            object:
                              description: The Kubernetes object that it is about, as kind, namespace, name, uid and resourceVersion.
                              type: array
                              minItems: 5
                              maxItems: 5
                              x-kubernetes-list-type: atomic
                              items:
                                type: string
                            json:
                              description: >-
                                The event's JSON. A string, because the API server prints JSON anew and a checksum covers
                                every byte.
                              type: string
                            base64:
                              description: Instead of json, where it is no text, or large and larger as text than this.
                              type: string
                              format: byte
