using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Makes Open vSwitch agree with the newest <see cref="NodeState"/>: one transaction adds the ports, and one bundle changes the flows. The next pass
/// serves all requests that arrive during a pass.
/// </summary>
/// <remarks>
/// Ports and flows change only through this class. So it repairs the effects of crashes, restarts of Open vSwitch, manual changes and lost messages.
/// Lives on the event loop.
/// </remarks>
public sealed class Reconciler
{
    private readonly ISwitch _switch;
    private readonly NodeProjection _projection;
    private readonly FlowPlan _plan;
    private readonly TimeProvider _time;
    private readonly IReconcileObserver _observer;
    private readonly ReconcileWaiters _waiters;
    private readonly OvsOutageTimeout _outageTimeout;
    private readonly PodPorts _ports;
    private readonly ReconcileLog _log;
    private readonly FlowProgrammer _flows;
    private readonly MeterReconciler _meters;
    private readonly PathMonitor _paths;
    private readonly ConnectionCleanup _connections;
    private readonly WorkQueue _queue;
    private readonly Dictionary<AttachmentId, CorrelationId> _detachedEarly = [];
    private bool _needsResync = true;
    private bool _wasInSync;
    private int _gatewayMtuBytes;
    private bool _auditDue;
    private bool _stopping;
    private CancellationToken _stoppingToken;
    private long _lostAt;
    private long? _disconnectedAt;
    private string _lossReason = "the agent was not connected yet";

    public Reconciler(ISwitch ovs, NodeProjection projection, FlowPlan plan, IEntityHost host, WorkQueues queues, IReconcileObserver observer)
    {
        var time = queues.Time;
        _queue = queues.Create(new("flows") { Applies = "flows", MinBackoff = TimeSpan.FromMilliseconds(50), MaxBackoff = TimeSpan.FromSeconds(4) });
        _switch = ovs;
        _projection = projection;
        _plan = plan;
        _time = time;
        _observer = observer;
        _disconnectedAt = _lostAt = time.GetTimestamp();
        _waiters = new ReconcileWaiters(projection, ovs, this);
        _outageTimeout = new OvsOutageTimeout(time, Loop);
        _connections = new ConnectionCleanup(ovs, plan, OnFlushed);
        _log = new ReconcileLog(projection, host, _detachedEarly, time, observer);
        _ports = new PodPorts(ovs, DesiredState, _log.RecordRestoredPorts, time);
        _flows = new FlowProgrammer(ovs, projection, plan, new ProgrammedGroups(plan, _connections, AuditNow), _log, time, observer);
        _meters = new MeterReconciler(ovs, plan);
        _paths = new PathMonitor(ovs, _log, observer, Wake);
        ovs.Changed = OnSwitchChanged;
    }

    public ProgrammedFlows Programmed => _flows.Programmed;

    /// <summary>The journal position of the newest state whose ports and flows are programmed.</summary>
    public long ReconciledOrdering { get; private set; }

    /// <summary>Raised on the loop when <see cref="ReconciledOrdering"/> has been brought up to date.</summary>
    public event Action? Reconciled;

    /// <summary>Whether Open vSwitch is connected and has been resynchronized in this session.</summary>
    public bool IsInSync => _switch is { IsConnected: true, BridgeDrift: null } && !_needsResync;

    /// <summary>Why the bridge may not forward; null while <see cref="IsInSync"/>.</summary>
    public string? OutageReason => IsInSync ? null : $"Open vSwitch does not answer, or is not in sync yet{(Fault is null ? "" : $": {Fault}")}";

    /// <summary>While Open vSwitch is disconnected, the time since the session was lost, or since the start. Otherwise null.</summary>
    /// <remarks>Only a complete resynchronization ends an outage, so an Open vSwitch that keeps crashing has one long outage.</remarks>
    public TimeSpan? OvsDowntime => !_switch.IsConnected && _disconnectedAt is { } since ? _time.GetElapsedTime(since) : null;

    /// <summary>Why the last pass failed; null while <see cref="IsInSync"/>, and before the first failure.</summary>
    public string? Fault { get; private set; }

    /// <summary>The objects whose flows Open vSwitch refuses. Each is tried again when it changes, and at every audit.</summary>
    public ImmutableArray<FlowRefusal> Refusals => _flows.Refusals;

    /// <summary>Cancelled once an outage of Open vSwitch has lasted so long that callers should stop waiting.</summary>
    public CancellationToken OutageExpired => _outageTimeout.Expired;

    /// <summary>Raised on the loop after a resynchronization. Open vSwitch may have lost learned state, such as neighbor entries.</summary>
    public event Action? Resynchronised;

    /// <summary>Whether drift is repaired (the default) or only reported.</summary>
    public bool RepairsDrift { get; init; } = true;

    /// <summary>Whether the paths to peers are watched by BFD.</summary>
    public bool UsesBfd { get; init; }

    /// <summary>The interval between audits, which dump the bridge's flows and check them for drift even if nothing has happened.</summary>
    public TimeSpan AuditInterval { get; init; } = TimeSpan.FromSeconds(30);

    public void Wake() => _queue.Add();

    /// <summary>Called when the host's end of an attachment exists, so that its port can be added.</summary>
    public void OnLinkAdded(InterfaceName name)
    {
        _ports.OnLinkAdded(name);
        // Don't leave this to the next pass: adding the port is the slowest step, and the current pass may be waiting for a flow bundle.
        if (IsInSync)
            _ports.StartAdding(_stoppingToken);
        Wake();
    }

    public void OnLinkRemoved(InterfaceName name) => _ports.OnLinkRemoved(name);

    /// <summary>Removes an attachment from the desired state before the detachment is journalled, because a DEL does not wait for the disk.</summary>
    /// <param name="correlation">The correlation id of the DEL.</param>
    public void DetachEarly(AttachmentId attachment, CorrelationId correlation)
    {
        _detachedEarly[attachment] = correlation;
        Wake();
    }

    /// <summary>Called when the journal has the detachment.</summary>
    public void OnDetachJournalled(AttachmentId attachment) => _detachedEarly.Remove(attachment);

    internal bool IsDetachedEarly(AttachmentId attachment) => _detachedEarly.ContainsKey(attachment);

    /// <summary>Why the port can't be added, or null.</summary>
    internal string? RefusalOf(InterfaceName name) => _ports.RefusalOf(name);

    /// <inheritdoc cref="PodPorts.IsReplacement"/>
    internal bool IsReplacement(SwitchPort port) => _ports.IsReplacement(port);

    /// <summary>Why Open vSwitch refused the attachment's flows, or null.</summary>
    internal string? RefusalOf(AttachmentId attachment) => _flows.RefusalOf(attachment);

    /// <summary>Whether the connections of a detaching attachment's addresses have been flushed.</summary>
    internal bool HasFlushed(AttachmentId attachment) =>
        !_projection.State.Ports.TryGetValue(attachment, out var port) || port.Stage != PortStage.Unplumbing && !IsDetachedEarly(attachment)
        || _connections.HasFlushed(port);

    /// <summary>Completes once the attachment's port is open with its OpenFlow port number and its flows are confirmed.</summary>
    /// <exception cref="SwitchException">Open vSwitch could not open the device, or refused the flows.</exception>
    /// <exception cref="OperationCanceledException">The attachment is not wanted any more.</exception>
    public Task<SwitchPort> WhenForwardingAsync(AttachmentId attachment, CancellationToken cancellationToken) =>
        _waiters.WhenForwardingAsync(attachment, cancellationToken);

    /// <summary>Completes once the attachment has no flows any more. Its port may still exist, but nothing passes it.</summary>
    public Task WhenFlowsRemovedAsync(AttachmentId attachment, CancellationToken cancellationToken) =>
        _waiters.WhenFlowsRemovedAsync(attachment, cancellationToken);

    /// <summary>Completes once nothing of the attachment is left in Open vSwitch, its connections included.</summary>
    public Task WhenRemovedAsync(AttachmentId attachment, CancellationToken cancellationToken) =>
        _waiters.WhenRemovedAsync(attachment, cancellationToken);

    /// <summary>Whether exactly the flows that were programmed for an owner are on the bridge; reads only those.</summary>
    public async Task<bool> HasFlowsOnBridgeAsync(PersistenceId owner, CancellationToken cancellationToken)
    {
        if (!Programmed.TryGet(owner, out var flows) || flows.IsEmpty)
            return false;
        var actual = await _switch.DumpFlowsAsync(flows[0].Flow.Cookie, cancellationToken);
        return FlowComparison.Of(actual, flows).IsEqual;
    }

    /// <summary>Reads the bridge's flows and repairs what differs; completes after that.</summary>
    public async Task AuditAsync(CancellationToken cancellationToken)
    {
        var done = _waiters.NextAuditAsync(cancellationToken);
        AuditNow();
        await done;
    }

    /// <summary>Reconciles until cancelled.</summary>
    /// <exception cref="SwitchException">
    /// Open vSwitch's configuration conflicts with the bridge at startup, which only an operator can fix. After the first successful pass, the same
    /// failure is retried instead, because forwarding must continue.
    /// </exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var audits = new AuditTimer(AuditInterval, _time, Loop, AuditNow);
        _switch.FlowsChangedExternally = audits.ScheduleEarlyAudit;
        // A session that is lost while the agent stops is not reported.
        await using var stopping = cancellationToken.Register(static self => ((Reconciler)self!)._stopping = true, this);
        _stoppingToken = cancellationToken;
        _outageTimeout.Start();
        await _queue.RunAsync(TryReconcileAsync, cancellationToken);
    }

    private async ValueTask<WorkResult> TryReconcileAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (_projection.State.Bridge.Configured is { } bridge)
                await ReconcileAsync(bridge, cancellationToken);
            return WorkResult.Done;
        }
        catch (SwitchException e) when (e.IsTransient || _wasInSync)
        {
            _observer.ReconcileFailed(e.Operation, e.Message);
            Fault = $"{e.Operation}: {e.Message}";
            OnSwitchLost(e.Message);
            return WorkResult.FailedIf(Fault);
        }
    }

    private SynchronizationContext Loop { get; } = SynchronizationContext.Current
        ?? throw new InvalidOperationException("a reconciler must be created on the event loop that it runs on");

    private void AuditNow()
    {
        _auditDue = true;
        Wake();
    }

    private void OnSwitchChanged()
    {
        if (!_switch.IsConnected)
            OnSwitchLost("the connection to Open vSwitch was lost");
        else if (_switch.BridgeDrift is { } fault)
            OnSwitchLost(fault);
        _paths.ReportChanges();
        _waiters.CompleteReady();
        Wake();
    }

    private void OnFlushed()
    {
        _waiters.CompleteReady();
        Wake();
    }

    private void OnSwitchLost(string reason)
    {
        if (!_switch.IsConnected)
            _disconnectedAt ??= _time.GetTimestamp();
        if (!_needsResync && !_stopping)
        {
            _lostAt = _time.GetTimestamp();
            _lossReason = reason;
            _observer.SwitchLost(reason);
            _log.Record(new NodeEvent.SwitchLost(reason));
        }
        _needsResync = true;
        _outageTimeout.Start();
    }

    private async Task ReconcileAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        // This pass serves only the audits requested so far: when a later request comes, it may have read the flows already.
        var (isAudit, resynced) = (_auditDue, false);
        _auditDue = false;
        _waiters.OnAuditStarted();
        _meters.NeedsDump |= isAudit || !IsInSync;
        if (!IsInSync)
        {
            _flows.RetryRefused();
            await _switch.ConnectAsync(bridge, cancellationToken);
            _gatewayMtuBytes = bridge.PodMtuBytes;
            _plan.HasMeters = _switch.HasMeters;
            // Use the same state for meters and flows: a flow whose meter is missing would be refused.
            var desired = DesiredState();
            await _meters.SetAsync(desired, cancellationToken);
            await _flows.ResyncAsync(bridge, desired, _lossReason, cancellationToken);
            await _switch.CompleteFlowRestoreAsync(cancellationToken);
            (_needsResync, Fault, resynced) = (false, null, true);
            if (_switch.IsConnected)
                _disconnectedAt = null;
            _outageTimeout.Reset();
        }
        else if (isAudit)
        {
            await _meters.SetAsync(DesiredState(), cancellationToken);
            await _flows.AuditAsync(bridge, RepairsDrift, cancellationToken);
            _flows.RetryRefused();
        }
        if (_gatewayMtuBytes != bridge.PodMtuBytes)
        {
            await _switch.SetGatewayMtuAsync(bridge, cancellationToken);
            _gatewayMtuBytes = bridge.PodMtuBytes;
        }
        if (resynced || isAudit)
            _ports.RetryRefused();
        // Use one state for the rest of the pass, and report only that state as reconciled. The next pass handles later changes.
        var state = DesiredState();
        _ports.StartAdding(_stoppingToken);
        await _meters.SetAsync(state, cancellationToken);
        await _flows.ApplyChangesAsync(bridge, state, cancellationToken);
        await _meters.PruneAsync(state, cancellationToken);
        _connections.StartFlush(bridge, state, cancellationToken);
        _waiters.CompleteReady();
        await _ports.FinishAddingAsync();
        await _ports.RemoveStaleAsync(state, cancellationToken);
        await _paths.SyncSessionsAsync(bridge, state, UsesBfd, resynced || isAudit, cancellationToken);
        ReconciledOrdering = state.Ordering;
        Reconciled?.Invoke();
        _waiters.CompleteReady();
        if (isAudit || resynced)
            _waiters.OnAuditCompleted();
        if (resynced)
        {
            _wasInSync = true;
            OnSwitchRecovered();
        }
    }

    /// <summary>The newest state, in which early detachments are already under way (<see cref="DetachEarly"/>).</summary>
    private NodeState DesiredState()
    {
        var state = _projection.State;
        foreach (var attachment in _detachedEarly.Keys)
        {
            if (state.Ports.TryGetValue(attachment, out var port) && port.IsDesired)
                state = state with { Ports = state.Ports.SetItem(attachment, port with { Stage = PortStage.Unplumbing }) };
        }
        return state;
    }

    private void OnSwitchRecovered()
    {
        var outage = _time.GetElapsedTime(_lostAt);
        _observer.SwitchRecovered(_switch.Ports.Count, Programmed.Count, outage);
        _log.Record(new NodeEvent.SwitchRecovered(_switch.Ports.Count, Programmed.Count, outage));
        Resynchronised?.Invoke();
    }
}
