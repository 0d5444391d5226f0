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

    private const int MaxReasons = 5;

    private static readonly ObjectQuery ProxiedQuery = new(LabelSelector: ServiceObjectReader.Selector);

    private readonly IKubernetesApi _api;
    private readonly OwnNode _ownNode;
    private readonly NodeOptions _options;
    private readonly NodeProjection _projection;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Func<double> _jitter;
    private readonly Func<CancellationToken, Task<ServiceJournal>> _openJournal;
    private readonly ServiceFaultReporter _faults;
    private readonly KubeProxyRules _kubeProxy;
    private readonly AsyncSignal _wake = new();
    private readonly List<string> _reasons = [];
    private int _omittedReasons;
    private ServiceJournal _journal = null!;
    private ServiceTable _services = new(ServiceState.Empty);
    private Informer<ServiceObject, ServiceDefinition?>? _objects;
    private Informer<EndpointSliceObject, SliceDefinition?>? _slices;

    /// <summary>The state last written to the journal.</summary>
    private ServiceState? _recorded;

    private string? _fault;

    /// <param name="projection">Must be loaded.</param>
    /// <param name="openJournal">Opens the journal.</param>
    /// <param name="isLeader">Whether this node is the leader, which reports on behalf of all agents.</param>
    /// <param name="jitter">Returns a new random number from 0 to 1 on each call.</param>
    public ServiceFollower(IKubernetesApi api, OwnNode ownNode, NodeOptions options, NodeProjection projection,
        Func<CancellationToken, Task<ServiceJournal>> openJournal,
        Func<bool> isLeader, TimeProvider time, ILoggerFactory loggers, Func<double> jitter)
    {
        (_api, _ownNode, _options, _projection, _openJournal, _time, _log, _jitter) =
            (api, ownNode, options, projection, openJournal, time, loggers.CreateLogger<ServiceFollower>(), jitter);
        _faults = new ServiceFaultReporter(api, options.NodeName, () => _services.Problems, isLeader, time, loggers.CreateLogger<ServiceFaultReporter>());
        _kubeProxy = new KubeProxyRules(KubeProxyRules.FindCleanupCommands, time, loggers.CreateLogger<KubeProxyRules>());
    }

    public INodeJournal Journal => _journal.Events;

    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        _journal = await _openJournal(cancellationToken);
        _projection.SetSlice(_journal.State.With(_options.Services, _journal.State.HasSynced));
    }

    public ServiceProxyStatus GetStatus() =>
        new([.. _services.Problems.SelectMany(s => s.Value.Select(p => new ServiceFaultEntry(s.Key, $"{p}")))], [.. Conditions()]);

    public AgentStatus AddTo(AgentStatus status) => status.WithConditions(Conditions());

    /// <summary>Follows the cluster's Services until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await using var _ = _journal;
        try
        {
            await TaskGroup.RunAsync(token =>
            [
                FollowAsync(token), ReconcileAsync(token), RecordAsync(token), _faults.RunAsync(token),
                .. _options.Services == ServiceScope.All ? [_kubeProxy.RunAsync(token)] : Array.Empty<Task>(),
            ], cancellationToken);
        }
        finally
        {
            await WriteAsync(CancellationToken.None);
        }
    }

    private static string? ZoneOf(NodeObject? node) => node?.Metadata.Labels?.GetValueOrDefault("topology.kubernetes.io/zone");

    /// <summary>Watches Services and EndpointSlices, and relists them if the node moves to another zone, which is rare.</summary>
    private async Task FollowAsync(CancellationToken cancellationToken)
    {
        await _ownNode.Changed.UntilAsync(() => _ownNode.Current is not null, ZoneTimeout, _time, cancellationToken);
        while (true)
        {
            var zone = ZoneOf(_ownNode.Current);
            var services = _services = new ServiceTable(_projection.State.Services);
            var reader = new EndpointSliceReader(_options.NodeName.Value, zone);
            _objects = new(_api, ServiceObject.Resource, ProxiedQuery, ServiceObjectReader.Read, _time, _log, _jitter)
            {
                OnChanged = (key, service) => OnChanged("Service", key, service is null, () => services.SetService(key.Namespace!, key.Name, service)),
            };
            _slices = new(_api, EndpointSliceObject.Resource, ProxiedQuery, reader.Read, _time, _log, _jitter)
            {
                OnChanged = (key, slice) => OnChanged("EndpointSlice", key, slice is null, () => services.SetSlice(key.Namespace!, key.Name, slice)),
            };
            await TaskGroup.RunAsync(token =>
            [
                _objects.RunAsync(token), _objects.Changed.SubscribeAsync(_wake.Set, token), _slices.RunAsync(token),
                _slices.Changed.SubscribeAsync(_wake.Set, token), _ownNode.Changed.UntilAsync(() => ZoneOf(_ownNode.Current) != zone, token),
            ], cancellationToken);
        }
    }

    /// <param name="isUnserved">Whether the object was deleted, or exists but is not served: a pod's EndpointSlice remains while the pod is not ready.</param>
    private void OnChanged(string kind, ObjectKey key, bool isUnserved, Action update)
    {
        update();
        if (_projection.State.Services.HasSynced && _reasons.Count < MaxReasons)
            _reasons.Add($"{kind} {key} {(isUnserved ? "serves nothing" : "changed")}");
        else
            _omittedReasons++;
    }

    private async Task ReconcileAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await _wake.WaitAsync(cancellationToken);
            while (_objects?.HasSynced == true && _slices?.HasSynced == true && (_services.HasChanged || !_projection.State.Services.HasSynced))
            {
                var state = _services.Update(_projection.State.Services, ServicesPerBatch);
                _projection.SetSlice(state.With(_options.Services, state.HasSynced || !_services.HasChanged));
                await Task.Yield();
                cancellationToken.ThrowIfCancellationRequested();
            }
        }
    }

    private async Task RecordAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(JournalInterval, _time, cancellationToken);
            await WriteAsync(cancellationToken);
        }
    }

    private async Task WriteAsync(CancellationToken cancellationToken)
    {
        var state = _projection.State.Services;
        // Changes that arrive during this write, or are not in the state yet, remain as reasons for the next event.
        var (recordedReasons, omitted) = _services.HasChanged ? (0, 0) : (_reasons.Count, _omittedReasons);
        var reason = _journal.State.Scope != state.Scope ? $"--services is {state.Scope.ToString().ToLowerInvariant()}"
            : !_journal.State.HasSynced && state.HasSynced ? "the cluster's Services have been read"
            : _omittedReasons == 0 ? string.Join("; ", _reasons.Distinct())
            : $"{string.Join("; ", _reasons.Distinct())}; and {_omittedReasons} more";
        if (!ReferenceEquals(state, _recorded))
        {
            var fault = await _journal.WriteAsync(state, reason, cancellationToken);
            if (fault is not null && _fault is null)
                _log.LogWarning("this node's Services can't be journalled: {Reason}", fault);
            _fault = fault;
            if (fault is not null)
                return;
            _recorded = state;
        }
        _reasons.RemoveRange(0, recordedReasons);
        _omittedReasons -= omitted;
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
        if (_fault is not null)
            yield return $"this node's Services can't be journalled: {_fault}";
        if (_kubeProxy.Fault is { } rules)
            yield return rules;
    }
}
