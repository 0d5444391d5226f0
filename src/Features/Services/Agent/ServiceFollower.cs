using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Services.Agent;

/// <summary>Keeps the node's Service state in sync with the Kubernetes API.</summary>
/// <remarks>
/// The last known state stays in effect without the API and after a restart. Nothing is compared until all Services and EndpointSlices have been listed once,
/// because unread objects would look deleted. Lives on the event loop.
/// </remarks>
internal sealed class ServiceFollower : IAgentPart, IStatusSource
{
    /// <summary>How long startup waits for the Node object, whose zone determines the preferred endpoints.</summary>
    private static readonly TimeSpan ZoneTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Changes within this interval are recorded as one journal event.</summary>
    private static readonly TimeSpan JournalInterval = TimeSpan.FromSeconds(1);

    /// <summary>The number of Services processed before yielding to the event loop.</summary>
    private const int ServicesPerBatch = 200;

    private const string SyncReason = "the cluster's Services have been read";

    private const string JournalProblem = "this node's Services can't be journalled";

    private static readonly ObjectQuery ProxiedQuery = new(LabelSelector: ServiceObjectReader.Selector);

    private readonly ServiceWatches _watches;
    private readonly OwnNode _ownNode;
    private readonly NodeOptions _options;
    private readonly NodeProjection _projection;
    private readonly TimeProvider _time;
    private readonly Func<CancellationToken, Task<ServiceJournal>> _openJournal;
    private readonly ServiceFaultReporter _faults;
    private readonly KubeProxyRules _kubeProxy;
    private readonly WorkQueue _updates;
    private readonly WorkQueue _writes;
    private readonly BatchPacer _pacer;
    private FrontendCauses _causes = new();
    private ServiceJournal _journal = null!;
    private ServiceTable _services = new(ServiceState.Empty);
    private SharedInformer<ServiceObject, ServiceDefinition>? _objects;
    private SharedInformer<EndpointSliceObject, SliceDefinition>? _slices;

    /// <summary>The zone for which the EndpointSlices are read.</summary>
    private string? _zone;

    /// <summary>Whether the last pass has left Services of its batch to the next one.</summary>
    private bool _isInBatch;

    /// <summary>The state last written to the journal.</summary>
    private ServiceState? _recorded;

    /// <param name="projection">Must be loaded.</param>
    /// <param name="openJournal">Opens the journal.</param>
    /// <param name="isLeader">Whether this node is the leader, which reports on behalf of all agents.</param>
    public ServiceFollower(IKubernetesApi api, ServiceWatches watches, OwnNode ownNode, NodeOptions options, NodeProjection projection,
        Func<CancellationToken, Task<ServiceJournal>> openJournal,
        Func<bool> isLeader, WorkQueues queues, ILoggerFactory loggers)
    {
        var (time, log) = (queues.Time, loggers.CreateLogger<ServiceFollower>());
        (_watches, _ownNode, _options, _projection, _openJournal, _time) = (watches, ownNode, options, projection, openJournal, time);
        _pacer = new BatchPacer(time);
        _updates = queues.Create(new("services") { Applies = "Services" });
        _writes = queues.Create(new("service-journal") { Problem = JournalProblem, MaxBackoff = 2 * JournalInterval }, log);
        _faults = new ServiceFaultReporter(api, options.NodeName, () => _services.Problems, isLeader, queues, loggers.CreateLogger<ServiceFaultReporter>());
        _kubeProxy = new KubeProxyRules(KubeProxyRules.FindCleanupCommands, time, loggers.CreateLogger<KubeProxyRules>());
    }

    public INodeJournal Journal => _journal.Events;

    /// <summary>The state that is in effect until the cluster's Services have been read.</summary>
    public static ServiceState AtStart(ServiceState journalled, NodeOptions options) =>
        journalled.With(options.Services, journalled.HasSynced).With(ProfileIn(journalled.Profile?.Zone));

    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        _journal = await _openJournal(cancellationToken);
        _projection.SetSlice(AtStart(_journal.State, _options));
    }

    public ServiceProxyStatus GetStatus() =>
        new([.. _services.Problems.SelectMany(s => s.Value.Select(p => new ServiceFaultEntry(s.Key, $"{p}")))], [.. Conditions()]);

    public AgentStatus AddTo(AgentStatus status) => status.WithConditions(Conditions());

    public void SetHostPorts(ImmutableArray<PodHostPort> hostPorts)
    {
        var state = _projection.State.Services.WithHostPorts(hostPorts);
        if (ReferenceEquals(state, _projection.State.Services))
            return;
        _projection.SetSlice(state);
        _writes.AddAfter(JournalInterval);
    }

    /// <summary>Reports that Open vSwitch has the node's flows.</summary>
    public void OnReconciled()
    {
        _pacer.OnConfirmed(_services.HasChanged);
        if (_services.HasChanged)
            _updates.Add();
    }

    /// <summary>Follows the cluster's Services until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await using var _ = _journal;
        // The scope and the profile may be new even if no Service has changed.
        _writes.AddAfter(JournalInterval);
        try
        {
            await TaskGroup.RunAsync(token =>
            [
                FollowAsync(token), _updates.RunAsync(_ => new(Update()), token), _writes.RunAsync(WriteAsync, token), _faults.RunAsync(token),
                .. _options.Services == ServiceScope.All ? [_kubeProxy.RunAsync(token)] : Array.Empty<Task>(),
            ], cancellationToken);
        }
        finally
        {
            await WriteAsync(CancellationToken.None);
        }
    }

    private static string? ZoneOf(NodeObject? node) => node?.Metadata.Labels?.GetValueOrDefault(TopologyHints.ZoneLabel);

    private static ProxyProfile ProfileIn(string? zone) => new(KeepsClients: true, zone);

    /// <summary>Watches Services and EndpointSlices, and relists them if the node moves to another zone, which is rare.</summary>
    private async Task FollowAsync(CancellationToken cancellationToken)
    {
        await _ownNode.Changed.UntilAsync(() => _ownNode.Current is not null, ZoneTimeout, _time, cancellationToken);
        while (true)
        {
            var zone = _zone = ZoneOf(_ownNode.Current);
            var services = _services = new ServiceTable(_projection.State.Services);
            var reader = new EndpointSliceReader(_options.NodeName.Value, zone);
            _objects = new(_watches.Services, ServiceObjectReader.Read)
            {
                OnChanged = (key, service) => services.SetService(key.Namespace!, key.Name, service, ReasonOf("Service", key, service)),
            };
            _slices = new(_watches.Slices, reader.Read)
            {
                Query = ProxiedQuery,
                OnChanged = (key, slice) => services.SetSlice(key.Namespace!, key.Name, slice, ReasonOf("EndpointSlice", key, slice)),
            };
            await TaskGroup.RunAsync(token =>
            [
                _objects.RunAsync(token), _objects.Changed.SubscribeAsync(_updates.Add, token), _slices.RunAsync(token),
                _slices.Changed.SubscribeAsync(_updates.Add, token), _ownNode.Changed.UntilAsync(() => ZoneOf(_ownNode.Current) != zone, token),
            ], cancellationToken);
        }
    }

    /// <param name="served">Null if the object was deleted, or is not served: a pod's EndpointSlice remains while the pod is not ready.</param>
    private string? ReasonOf(string kind, ObjectKey key, object? served) =>
        _projection.State.Services.HasSynced ? $"{kind} {key} {(served is null ? "serves nothing" : "changed")}" : null;

    private WorkResult Update()
    {
        var isCurrent = !_services.HasChanged && _projection.State.Services is { HasSynced: true } known && known.Profile?.Zone == _zone;
        if (_objects?.HasSynced != true || _slices?.HasSynced != true || isCurrent)
            return WorkResult.Done;
        if (!_isInBatch && _pacer.Remaining is { Ticks: > 0 } pause)
            return WorkResult.ContinueAfter(pause);
        var (began, before, wasMerged) = (_time.GetTimestamp(), _projection.State.Services, _isInBatch || _services.ChangedCount > 1);
        var state = _services.Update(before, ServicesPerBatch, _causes);
        state = state.With(_options.Services, state.HasSynced || !_services.HasChanged).With(ProfileIn(_zone));
        _isInBatch = _services.HasChanged;
        _faults.Wake();
        if (!ReferenceEquals(state, before))
        {
            _projection.SetSlice(state);
            _pacer.OnSent(_time.GetElapsedTime(began), wasMerged);
            _writes.AddAfter(JournalInterval);
        }
        return _isInBatch ? WorkResult.ContinueAfter(TimeSpan.Zero) : WorkResult.Done;
    }

    private async ValueTask<WorkResult> WriteAsync(CancellationToken cancellationToken)
    {
        var (state, causes) = (_projection.State.Services, _causes);
        if (ReferenceEquals(state, _recorded))
            return WorkResult.Done;
        // Changes that arrive during this write are the causes of the next event.
        _causes = new();
        var fault = _journal.State.Scope != state.Scope
            ? await _journal.WriteAsync(state, $"--services is {state.Scope.ToString().ToLowerInvariant()}", cancellationToken)
            : await _journal.WriteAsync(state, SyncReason, cancellationToken, _journal.State.HasSynced ? causes : null);
        if (fault is null)
            _recorded = state;
        else
            _causes.Restore(causes);
        return WorkResult.FailedIf(fault);
    }

    private IEnumerable<string> Conditions()
    {
        var fault = _objects?.Fault ?? _slices?.Fault;
        if (fault?.Fault == ApiFault.Forbidden)
            yield return "Services may be stale, because this agent may not read them: apply the ClusterRole of this release's manifests";
        else if (fault is not null)
            yield return $"Services may be stale: {fault.Reason}";
        else if (!_projection.State.Services.HasSynced)
            yield return "the cluster's Services have not been read yet";
        if (_writes.Failure is { } failure)
            yield return $"{JournalProblem}: {failure.Message}";
        if (_kubeProxy.Fault is { } rules)
            yield return rules;
    }
}
