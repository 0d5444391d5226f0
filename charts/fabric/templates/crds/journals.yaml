# Journals: what the cluster has agreed on (members, pod CIDRs, tunnels, networks), event by event. One object per
# stream; agents that hold the singleton lease write them, all others watch them. Deleting one loses the cluster's
# decisions: pods go on, and nodes get other pod CIDRs when they restart.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: journals.fabric.cni.dev
  annotations:
    # Deleting a definition deletes its objects.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    {{- include "fabric.crdSurvivesRollback" (list $ "journals.fabric.cni.dev" (dict "app.kubernetes.io/name" "fabric")) }}
spec:
  group: fabric.cni.dev
  scope: Namespaced
  names:
    kind: Journal
    listKind: JournalList
    plural: journals
    singular: journal
    shortNames: [fjr]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Stream
          type: string
          jsonPath: .spec.stream
          description: The stream's name.
        - name: Last
          type: integer
          jsonPath: .spec.last
          description: The sequence number of the last event.
        - name: Tail
          type: integer
          jsonPath: .spec.tailBytes
          description: Bytes of commits in this object.
        - name: Segments
          type: integer
          jsonPath: .spec.segmentCount
          description: Objects that hold earlier commits.
        - name: Snapshot
          type: integer
          jsonPath: .spec.snapshot.sequenceNr
          description: The number up to which the newest snapshot goes.
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          description: The head of one of the cluster's event streams and its newest commits. Written by Fabric only.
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
              required: [format, cluster, stream, last, commit, crc32C, pruned, segments, tail]
              x-kubernetes-validations:
                - rule: self.last >= oldSelf.last && self.pruned >= oldSelf.pruned
                  message: a stream only goes on
                - rule: self.cluster == oldSelf.cluster && self.stream == oldSelf.stream
                  message: a journal stays its stream's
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
                last:
                  description: The sequence number of the stream's last event.
                  type: integer
                  format: int64
                  minimum: 0
                commit:
                  description: The id of the last append, WRITER:INCARNATION:COUNTER. Who finds its own has been heard.
                  type: string
                  maxLength: 512
                crc32C:
                  description: CRC-32C of stream, last number and commit id.
                  type: integer
                  format: int64
                  minimum: 0
                  maximum: 4294967295
                pruned:
                  description: Events up to this number are gone.
                  type: integer
                  format: int64
                  minimum: 0
                snapshot:
                  description: The newest snapshot.
                  type: object
                  required: [sequenceNr, manifest, hlc, crc32C, parts, digest]
                  properties:
                    sequenceNr:
                      description: The last event that is folded in.
                      type: integer
                      format: int64
                      minimum: 1
                    manifest:
                      description: The state's type and version.
                      type: string
                    hlc:
                      description: Of the last event that is folded in.
                      type: string
                      pattern: '^[0-9]+\.[0-9]+$'
                    crc32C:
                      type: integer
                      format: int64
                      minimum: 0
                      maximum: 4294967295
                    parts:
                      description: How many JournalSnapshot objects it has, JOURNAL.SEQUENCENR.DIGEST.PART.
                      type: integer
                      format: int32
                      minimum: 1
                    digest:
                      type: string
                      pattern: '^[0-9a-f]{16}$'
                previous:
                  description: The snapshot before, or a newer one that is still being written.
                  type: object
                  required: [sequenceNr, manifest, hlc, crc32C, parts, digest]
                  properties:
                    sequenceNr:
                      description: The last event that is folded in.
                      type: integer
                      format: int64
                      minimum: 1
                    manifest:
                      description: The state's type and version.
                      type: string
                    hlc:
                      description: Of the last event that is folded in.
                      type: string
                      pattern: '^[0-9]+\.[0-9]+$'
                    crc32C:
                      type: integer
                      format: int64
                      minimum: 0
                      maximum: 4294967295
                    parts:
                      description: How many JournalSnapshot objects it has, JOURNAL.SEQUENCENR.DIGEST.PART.
                      type: integer
                      format: int32
                      minimum: 1
                    digest:
                      type: string
                      pattern: '^[0-9a-f]{16}$'
                segments:
                  description: >-
                    Where the commits before the tail are, in order and without gaps, in JournalSegment objects named
                    JOURNAL.FIRST.DIGEST.
                  type: array
                  maxItems: 10000
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    required: [first, last, bytes, digest]
                    properties:
                      first:
                        type: integer
                        format: int64
                        minimum: 1
                      last:
                        type: integer
                        format: int64
                        minimum: 1
                      bytes:
                        description: The size of its commits.
                        type: integer
                        format: int32
                        minimum: 1
                      digest:
                        type: string
                        pattern: '^[0-9a-f]{16}$'
                tail:
                  description: The newest commits, at most 16 KiB.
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
                tailBytes:
                  description: The size of the commits in the tail.
                  type: integer
                  format: int32
                  minimum: 0
                segmentCount:
                  description: How many segments there are, for kubectl, which cannot count.
                  type: integer
                  format: int32
                  minimum: 0
