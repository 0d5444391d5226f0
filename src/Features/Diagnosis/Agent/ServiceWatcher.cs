using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Entities;
using Fabric.Kubernetes;

namespace Fabric.Diagnosis.Agent;

/// <summary>Records all Services and EndpointSlices while this node is one of the <see cref="ServiceRecorders"/>. Lives on the event loop.</summary>
internal sealed class ServiceWatcher(ServiceWatches watches, Func<NodeState> state, JoinProgress join, EvidenceRecorder recorder, ChangeTracker changes,
    TimeProvider time) : IAgentPart
{
    /// <summary>Limits the time for which one event blocks the event loop.</summary>
    private const int ObjectsPerEvent = 200;

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(1), s_recorderCheckInterval = TimeSpan.FromMinutes(1);

    /// <summary>In a small cluster every node records Services; in a large one, only the first few nodes by name.</summary>
    private bool IsRecorder => state() is { Agent.Node: var localNode, Tunnels: var tunnels, PodCidrs.IsEmpty: false }
        && (tunnels.Count < ServiceRecorders.SmallClusterMaxNodes || localNode.CompareTo(tunnels.Keys.ElementAt(ServiceRecorders.MaxRecorders - 1)) < 0);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await WaitUntilJoinedAsync(cancellationToken);
        while (true)
        {
            if (IsRecorder)
            {
                await RecordAsync(cancellationToken);
                changes.Forget(ServiceObject.Resource.Kind);
            }
            else if (recorder.HasServices)
            {
                recorder.ServiceChanges = recorded => recorded.HasServices ? [EvidenceRecorded.Empty with { HasServices = false }] : [];
                recorder.ScheduleWrite();
            }
            await Task.Delay(s_interval, time, cancellationToken);
        }
    }

    /// <summary>
    /// Waits until the node knows its peers and has flows to them. Otherwise every new node would select itself as a recorder, and listing all
    /// Services would delay those flows.
    /// </summary>
    private async Task WaitUntilJoinedAsync(CancellationToken cancellationToken)
    {
        // A node that recorded Services before a restart has its peers in its journal, so it does not wait for the cluster store.
        while (!join.HasMesh() && !recorder.HasServices)
            await Task.Delay(s_interval, time, cancellationToken);
        var ordering = state().Ordering;
        while (join.IsProgramming(ordering))
            await Task.Delay(s_interval, time, cancellationToken);
    }

    private Task RecordAsync(CancellationToken cancellationToken)
    {
        var services = new TrackedKind<ServiceObject, ServiceRecord>(Watch(watches.Services, Read), EvidenceJson.Default.ServiceRecord);
        var slices = new TrackedKind<EndpointSliceObject, SliceRecord>(Watch(watches.Slices, ServiceRecords.Of), EvidenceJson.Default.SliceRecord);
        recorder.ServiceChanges = recorded => services.Informer.HasSynced && slices.Informer.HasSynced ? Changes(recorded) : [];
        return TaskGroup.RunAsync(token =>
        [
            services.Informer.RunAsync(token), services.Informer.Changed.SubscribeAsync(recorder.ScheduleWrite, token),
            slices.Informer.RunAsync(token), slices.Informer.Changed.SubscribeAsync(recorder.ScheduleWrite, token), WaitWhileRecorderAsync(token),
        ], cancellationToken);

        // The slices come first, so that a new Service is never recorded without its endpoints.
        IEnumerable<EvidenceRecorded> Changes(EvidenceState recorded) => slices.Changes(recorded.Slices)
            .Select(chunk => EvidenceRecorded.Empty with { Slices = chunk.Set, RemovedSlices = chunk.Removed })
            .Concat(services.Changes(recorded.Services).Select(chunk => EvidenceRecorded.Empty with { Services = chunk.Set, RemovedServices = chunk.Removed }))
            .Concat(recorded.HasServices ? [] : [EvidenceRecorded.Empty with { HasServices = true }]);
    }

    private async Task WaitWhileRecorderAsync(CancellationToken cancellationToken)
    {
        while (IsRecorder)
            await Task.Delay(s_recorderCheckInterval, time, cancellationToken);
    }

    private Func<Action<ObjectKey>, SharedInformer<T, TRecord>> Watch<T, TRecord>(SharedWatch<T> watch, Func<T, TRecord> read)
        where T : class, IApiObject
        where TRecord : class => markDirty => new(watch, read)
        {
            OnChanged = (key, record) =>
            {
                markDirty(key);
                if (record is null)
                    changes.Deleted(watch.Kind.Kind, key);
            },
        };

    private ServiceRecord Read(ServiceObject service)
    {
        var json = JsonSerializer.SerializeToElement(new ServiceObject(new ObjectMeta(), service.Spec), ServiceObject.Resource.Json);
        changes.Received(ServiceObject.Resource.Kind, service.Metadata, json.GetProperty("spec"));
        return ServiceRecords.Of(service);
    }

    /// <summary>The objects of one kind, and which of them may differ from the journal.</summary>
    private sealed class TrackedKind<T, TRecord>
        where T : class, IApiObject
        where TRecord : class
    {
        private readonly JsonTypeInfo<TRecord> _json;
        private readonly HashSet<ObjectKey> _dirtyKeys = [];
        private bool _isInSync;

        public TrackedKind(Func<Action<ObjectKey>, SharedInformer<T, TRecord>> watch, JsonTypeInfo<TRecord> json) =>
            (Informer, _json) = (watch(key => _dirtyKeys.Add(key)), json);

        public SharedInformer<T, TRecord> Informer { get; }

        public IEnumerable<(ImmutableArray<TRecord> Set, ImmutableArray<string> Removed)> Changes(ImmutableSortedDictionary<string, TRecord> recorded)
        {
            // At first, and after a failed write, any object may differ.
            var keys = _isInSync ? [.. _dirtyKeys]
                : Informer.Objects.Keys.Union(recorded.Keys.Select(key => key.Split('/')).Select(key => new ObjectKey(key[0], key[1])));
            _dirtyKeys.Clear();
            _isInSync = false;
            var changed = keys.Select(key => (Key: $"{key}", Record: Informer.Objects.GetValueOrDefault(key)))
                .Where(item => !Encode(item.Record).SequenceEqual(Encode(recorded.GetValueOrDefault(item.Key))));
            foreach (var chunk in changed.Chunk(ObjectsPerEvent))
                yield return ([.. chunk.Select(item => item.Record).OfType<TRecord>()], [.. chunk.Where(item => item.Record is null).Select(item => item.Key)]);
            _isInSync = true;
        }

        /// <summary>Serializes a record for comparison, because records with arrays don't compare by value.</summary>
        private byte[] Encode(TRecord? record) => record is null ? [] : JsonSerializer.SerializeToUtf8Bytes(record, _json);
    }
}
