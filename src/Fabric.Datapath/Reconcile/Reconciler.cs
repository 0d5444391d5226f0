using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;
using Plan = System.Collections.Immutable.ImmutableSortedDictionary<
    Fabric.Messages.PersistenceId, System.Collections.Immutable.ImmutableArray<Fabric.Datapath.Reconcile.PlannedFlow>>;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Makes Open vSwitch agree with the newest <see cref="NodeState"/>: one transaction adds the ports, and one bundle changes the flows. The next pass
/// serves all requests that arrive during a pass.
/// </summary>
/// <remarks>
/// Ports and flows change only through this class. So it repairs the effects of crashes, restarts of Open vSwitch, manual changes and lost messages.
/// Lives on the event loop.
/// </remarks>
public sealed partial class Reconciler
{
    private readonly ISwitch _switch;
    private readonly NodeFold _fold;
    private readonly FlowPlan _plan;
    private readonly IEntityHost _host;
    private readonly TimeProvider _time;
    private readonly IReconcileObserver _observer;
    private readonly ReconcileWaiters _waiters;
    private readonly SwitchPatience _patience;
    private readonly PodPorts _ports;
    private readonly FlowSender _sender;
    private readonly ConnectionCleanup _connections;
    private readonly RefusedFlows _refusedFlows = new();
    private readonly AsyncSignal _wake = new();
    private readonly Dictionary<AttachmentId, CorrelationId> _detachedEarly = [];
    private bool _needsResync = true;
    private bool _wasInStep;
    private bool _hasRecorded;
    private bool _auditDue;
    private string _lastDrift = "";
    private bool _stopping;
    private CancellationToken _running;
    private long _lostAt;
    private string _lostBecause = "the agent was not connected yet";

    public Reconciler(ISwitch ovs, NodeFold fold, FlowPlan plan, IEntityHost host, TimeProvider time, IReconcileObserver observer)
    {
        _switch = ovs;
        _fold = fold;
        _plan = plan;
        _host = host;
        _time = time;
        _observer = observer;
        _lostAt = time.GetTimestamp();
        _waiters = new ReconcileWaiters(fold, ovs, this);
        _patience = new SwitchPatience(time, Loop);
        _ports = new PodPorts(ovs, Wanted);
        _sender = new FlowSender(ovs);
        _connections = new ConnectionCleanup(ovs, OnFlushed);
        ovs.Changed = OnSwitchChanged;
        ovs.FlowsMeddled = OnFlowsMeddled;
    }

    /// <summary>What is known to be programmed.</summary>
    public ProgrammedFlows Programmed { get; } = new();

    /// <summary>The ordering of the newest state that ports and flows agree with.</summary>
    public long ReconciledOrdering { get; private set; }

    /// <summary>Raised on the loop when <see cref="ReconciledOrdering"/> has been brought up to date.</summary>
    public event Action? Reconciled;

    /// <summary>Whether Open vSwitch has been brought in step since the session came up.</summary>
    public bool IsInStep => _switch is { IsConnected: true, BridgeFault: null } && !_needsResync;

    /// <summary>Why the last pass failed; null while <see cref="IsInStep"/>, and before the first failure.</summary>
    public string? Fault { get; private set; }

    /// <summary>The objects whose flows Open vSwitch refuses. Each is tried again when it changes, and at every audit.</summary>
    public ImmutableArray<FlowRefusal> Refusals { get; private set; } = [];

    /// <summary>Cancelled once Open vSwitch has been away for so long that nobody should wait for it any more.</summary>
    public CancellationToken SwitchOverdue => _patience.Overdue;

    /// <summary>Raised on the loop after Open vSwitch was brought in step again. It may have lost what it had learned, such as neighbours.</summary>
    public event Action? Resynchronised;

    /// <summary>Whether drift is repaired (the default) or only reported.</summary>
    public bool RepairsDrift { get; init; } = true;

    /// <summary>Whether what policies drop is logged where these ask for it. The datapath must have meters.</summary>
    public bool LogsDrops { get; init; }

    /// <summary>How often the bridge's flows are read and compared even if nothing has happened.</summary>
    public TimeSpan AuditInterval { get; init; } = TimeSpan.FromSeconds(30);

    public void Wake() => _wake.Set();

    /// <summary>Called when the host's end of an attachment exists, so that its port can be added.</summary>
    public void LinkAppeared(InterfaceName name)
    {
        _ports.LinkAppeared(name);
        // Don't leave this to the next pass: Open vSwitch takes longest for a port, and a bundle may be under way now.
        if (IsInStep)
            _ports.StartAdding(_running);
        Wake();
    }

    public void LinkVanished(InterfaceName name) => _ports.LinkVanished(name);

    /// <summary>Takes an attachment out of the wanted state before the journal can say so, because a DEL does not wait for the disk.</summary>
    /// <param name="correlation">The correlation id of the DEL.</param>
    public void DetachEarly(AttachmentId attachment, CorrelationId correlation)
    {
        _detachedEarly[attachment] = correlation;
        Wake();
    }

    /// <summary>Called when the journal has the detachment.</summary>
    public void DetachmentJournalled(AttachmentId attachment) => _detachedEarly.Remove(attachment);

    internal bool IsDetachedEarly(AttachmentId attachment) => _detachedEarly.ContainsKey(attachment);

    /// <summary>Why the port can't be added, or null.</summary>
    internal string? RefusalOf(InterfaceName name) => _ports.RefusalOf(name);

    /// <inheritdoc cref="PodPorts.IsReplacement"/>
    internal bool IsReplacement(SwitchPort port) => _ports.IsReplacement(port);

    /// <summary>Why the attachment can't have its flows, or null.</summary>
    internal string? RefusalOf(AttachmentId attachment) => FlowRefusal.Of(attachment, _refusedFlows.Parts, _fold.State, _plan);

    /// <summary>Whether the connections of a detaching attachment's addresses have been flushed.</summary>
    internal bool HasFlushed(AttachmentId attachment) =>
        !_fold.State.Ports.TryGetValue(attachment, out var port) || port.Stage != PortStage.Unplumbing && !IsDetachedEarly(attachment)
        || _connections.HasFlushed(port);

    /// <summary>Completes once the attachment's port is open with its number and its flows are confirmed.</summary>
    /// <exception cref="SwitchException">Open vSwitch could not open the device, or refused the flows.</exception>
    /// <exception cref="OperationCanceledException">The attachment is not wanted any more.</exception>
    public Task<SwitchPort> WhenForwardingAsync(AttachmentId attachment, CancellationToken cancellationToken) =>
        _waiters.WhenForwardingAsync(attachment, cancellationToken);

    /// <summary>Completes once the attachment has no flows any more. Its port may still exist, but nothing passes it.</summary>
    public Task WhenSilentAsync(AttachmentId attachment, CancellationToken cancellationToken) =>
        _waiters.WhenSilentAsync(attachment, cancellationToken);

    /// <summary>Completes once nothing of the attachment is left in Open vSwitch, its connections included.</summary>
    public Task WhenGoneAsync(AttachmentId attachment, CancellationToken cancellationToken) =>
        _waiters.WhenGoneAsync(attachment, cancellationToken);

    /// <summary>Whether exactly the flows that were programmed for an owner are on the bridge; reads only those.</summary>
    public async Task<bool> HasFlowsOnBridgeAsync(PersistenceId owner, CancellationToken cancellationToken)
    {
        if (!Programmed.TryGet(owner, out var flows) || flows.IsEmpty)
            return false;
        var actual = await _switch.DumpFlowsAsync(flows[0].Flow.Cookie, cancellationToken);
        return FlowComparison.Of(actual, flows).IsEqual;
    }

    /// <summary>Reconciles until cancelled.</summary>
    /// <exception cref="SwitchException">
    /// Open vSwitch's configuration leaves no room for the bridge, and this agent has not worked with it before. Only an operator can change that.
    /// The same failure at a later time is retried, because forwarding must go on.
    /// </exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var audit = _time.CreateTimer(static self => ((Reconciler)self!).AuditRegularly(), this, AuditInterval, AuditInterval);
        using var early = _time.CreateTimer(
            static self => ((Reconciler)self!).AuditEarly(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _early = early;
        // A session that is lost while the agent stops is not reported.
        await using var stopping = cancellationToken.Register(static self => ((Reconciler)self!)._stopping = true, this);
        _running = cancellationToken;
        _patience.Lost();
        var backoff = new Backoff(TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(5));
        while (true)
        {
            try
            {
                if (_fold.State.Bridge.Configured is { } bridge)
                {
                    await PassAsync(bridge, cancellationToken);
                    backoff.Reset();
                }
                await _wake.WaitAsync(cancellationToken);
            }
            catch (SwitchException e) when (e.IsTransient || _wasInStep)
            {
                _observer.PassFailed(e.Operation, e.Message);
                Fault = $"{e.Operation}: {e.Message}";
                Lost(e.Message);
                await Task.Delay(backoff.Next(), _time, cancellationToken);
            }
        }
    }

    private SynchronizationContext Loop { get; } = SynchronizationContext.Current
        ?? throw new InvalidOperationException("a reconciler must be created on the event loop that it runs on");

    private void OnSwitchChanged()
    {
        if (!_switch.IsConnected)
            Lost("the connection to Open vSwitch was lost");
        else if (_switch.BridgeFault is { } fault)
            Lost(fault);
        TellOfPaths();
        _waiters.Settle();
        Wake();
    }

    private void OnFlushed()
    {
        _waiters.Settle();
        Wake();
    }

    private void Lost(string reason)
    {
        if (!_needsResync && !_stopping)
        {
            _lostAt = _time.GetTimestamp();
            _lostBecause = reason;
            _observer.SwitchLost(reason);
            RecordLife(new NodeEvent.SwitchLost(reason));
        }
        _needsResync = true;
        _patience.Lost();
    }

    private async Task PassAsync(BridgeEvent.BridgeConfigured bridge, CancellationToken cancellationToken)
    {
        // This pass serves only the audits requested so far: when a later request comes, it may have read the flows already.
        var (isAudit, resynced) = (_auditDue, false);
        _auditDue = false;
        _waiters.AuditBegins();
        _metersMayDiffer |= isAudit || !IsInStep;
        if (!IsInStep)
        {
            _refusedFlows.RetryAll();
            await _switch.ConnectAsync(bridge, cancellationToken);
            _plan.LogsDrops = LogsDrops && _switch.HasMeters;
            // Take one state for both: a flow whose meter is missing would be refused.
            var found = Wanted();
            await SetMetersAsync(found, cancellationToken);
            await ResyncAsync(bridge, found, cancellationToken);
            resynced = true;
        }
        else if (isAudit)
        {
            await SetMetersAsync(Wanted(), cancellationToken);
            await CompareAsync(bridge, _plan.For(Wanted()), _grouped, recordsDrift: true, "drift", cancellationToken);
            _refusedFlows.RetryAll();
        }
        if (resynced || isAudit)
            _ports.RetryRefused();
        // Use one state for the whole pass. The pass vouches for that state only, and the next one handles what arrives meanwhile.
        var state = Wanted();
        _ports.StartAdding(_running);
        await SetMetersAsync(state, cancellationToken);
        await ChangeFlowsAsync(bridge, state, cancellationToken);
        await DeleteMetersAsync(state, cancellationToken);
        _connections.Begin(bridge, state, cancellationToken);
        _waiters.Settle();
        await _ports.FinishAddingAsync();
        await _ports.RemoveAsync(state, cancellationToken);
        await WatchPathsAsync(bridge, state, resynced || isAudit, cancellationToken);
        ReconciledOrdering = state.Ordering;
        Reconciled?.Invoke();
        _waiters.Settle();
        if (isAudit || resynced)
            _waiters.AuditDone();
        if (resynced)
        {
            _wasInStep = true;
            Back();
        }
    }

    /// <summary>The newest state, in which early detachments are already under way (<see cref="DetachEarly"/>).</summary>
    private NodeState Wanted()
    {
        var state = _fold.State;
        foreach (var attachment in _detachedEarly.Keys)
        {
            if (state.Ports.TryGetValue(attachment, out var port) && port.IsWanted)
                state = state with { Ports = state.Ports.SetItem(attachment, port with { Stage = PortStage.Unplumbing }) };
        }
        return state;
    }

    private void Back()
    {
        var outage = _time.GetElapsedTime(_lostAt);
        _observer.SwitchBack(_switch.Ports.Count, Programmed.Count, outage);
        RecordLife(new NodeEvent.SwitchRecovered(_switch.Ports.Count, Programmed.Count, outage));
        Resynchronised?.Invoke();
    }

    private async Task ChangeFlowsAsync(BridgeEvent.BridgeConfigured bridge, NodeState state, CancellationToken cancellationToken)
    {
        var plan = _plan.For(state);
        var change = Programmed.ChangeTo(_refusedFlows.Without(plan));
        var services = Served(state);
        var groups = GroupsTo(services, _refusedFlows.DueIn(plan));
        if (change.IsEmpty && groups.IsEmpty)
        {
            RecordRefusals(plan, [], [], state);
            Programmed.Confirm(change);
            ConfirmGroups(services);
            return;
        }
        var sent = _time.GetUtcNow();
        // Look up the cause now: events that are folded while Open vSwitch works belong to later changes.
        var cause = CauseOf(change.Owners);
        var (removed, added) = Programmed.ToSend(change);
        var refused = await _sender.SendAsync(removed, added, groups, change.Plan, cancellationToken);
        var onBridge = RecordRefusals(plan, refused, change.Removed, state);
        if (!refused.IsEmpty)
            change = Programmed.ChangeTo(onBridge);
        Programmed.Confirm(change);
        ConfirmGroups(services);
        if (change.IsEmpty)
            return;
        Record(bridge, new FlowEvent.FlowsChanged(
            [.. change.Removed.Select(f => f.Text.Id)], [.. change.Added.Select(f => f.Text.Id)],
            Reason(change), sent, _time.GetUtcNow())
        {
            // Include the texts of removed flows: compaction may drop the append that brought them before it drops this one.
            Texts = [.. change.Added.Concat(change.Removed).Select(f => (f.Text.Id, f.Text.Text))],
        }, cause);
    }

    /// <inheritdoc cref="RefusedFlows.Record"/>
    private Plan RecordRefusals(Plan plan, ImmutableArray<RefusedPart> refused, ImmutableArray<PlannedFlow> before, NodeState state)
    {
        var known = _refusedFlows.Parts;
        var onBridge = _refusedFlows.Record(plan, refused, before);
        if (known == _refusedFlows.Parts)
            return onBridge;
        var now = FlowRefusal.Of(_refusedFlows.Parts, state, _plan);
        foreach (var refusal in now.Except(Refusals))
            _observer.FlowsRefused(refusal);
        if (now.IsEmpty && !Refusals.IsEmpty)
            _observer.NoFlowsRefused();
        Refusals = now;
        return onBridge;
    }

    /// <summary>The cause of a change of flows. A detachment that the journal does not have yet has only its request as cause.</summary>
    private EventCause CauseOf(ImmutableArray<PersistenceId> owners) =>
        owners is [{ Kind: Port.PersistenceKind } port, ..] && _detachedEarly.TryGetValue(AttachmentId.Parse(port.Key), out var request)
            ? new EventCause(request, null)
            : _fold.Origins.Of(owners);

    private static string Reason(FlowChange change) =>
        change.Owners.Length <= 3 ? string.Join(", ", change.Owners) : $"{change.Owners[0]} and {change.Owners.Length - 1} others";

    private void Record(BridgeEvent.BridgeConfigured bridge, FlowEvent e, EventCause cause) =>
        _host.Tell(FlowRecorder.Id(bridge.Bridge), new FlowRecorder.Record(e), cause.Correlation, cause.Causation);

    private void RecordLife(NodeEvent e)
    {
        if (_fold.State.Agent is { } agent)
            _host.Tell(NodeLife.Id(agent.Node), new NodeLife.Record(e), CorrelationId.None);
    }
}
