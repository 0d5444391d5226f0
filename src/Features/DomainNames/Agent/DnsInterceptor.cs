using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using Microsoft.Extensions.Logging;

namespace Fabric.DomainNames.Agent;

/// <summary>Intercepts the pods' DNS answers, and releases each one after the flows for its addresses are installed. Lives on the event loop.</summary>
/// <remarks>
/// The bridge diverts answers to the agent only while a short-lived flow, the lease, exists, and this loop keeps renewing it. So DNS keeps working if the
/// agent dies or hangs (docs/decisions/0040).
/// </remarks>
internal sealed class DnsInterceptor(DnsOptions options, DnsConnector connect, AnswerLearner learner, DnsRecorder recorder, TrustedResolvers resolvers,
    ConnectionScanner scanner, NodeProjection projection, TimeProvider time, ILogger<DnsInterceptor> log) : IAgentPart, IAddStep
{
    private static readonly TimeSpan s_renewInterval = TimeSpan.FromMilliseconds(500), s_addTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The delay between batches while a pod exceeds its rate limit for new addresses.</summary>
    private static readonly TimeSpan s_throttleDelay = TimeSpan.FromMilliseconds(5);

    /// <summary>How long to drain at shutdown: cached datapath flows divert answers until revalidation, which usually takes milliseconds.</summary>
    private static readonly TimeSpan s_drainTime = TimeSpan.FromMilliseconds(300), s_stopTimeout = TimeSpan.FromSeconds(2);

    private readonly SynchronizationContext _loop = SynchronizationContext.Current
        ?? throw new InvalidOperationException("the DNS interceptor must be created on the event loop that it runs on");

    private readonly PacketInbox _inbox = new();
    private readonly ClockWatch _clock = new(time);
    private readonly LossMonitor _losses = new(learner.RecordLoss, time);
    private readonly ChangeSignal _wake = new();
    private readonly ChangeSignal _leaseRenewed = new();
    private (object? Rules, bool HasDomains) _rules;
    private PolicyState _programmedPolicies = PolicyState.Empty;
    private long? _renewedAt;

    /// <summary>The earliest time at which the bridge's lease may expire, on the monotonic clock.</summary>
    private TimeSpan _leaseEnd;

    private bool _isLoaded, _hasRecovered, _isResyncDue;
    private int _isWoken;

    /// <summary>Receives how long each held packet was in the agent.</summary>
    public Action<TimeSpan>? Delivered { get; set; }

    /// <summary>Whether the pods' meters exist, which a <see cref="FloodThrottle"/> needs.</summary>
    public Func<bool> HasMeters { get; set; } = () => true;

    /// <summary>Why answers are not read, or their flows not installed; null if they are.</summary>
    public string? Fault { get; private set; }

    private bool HasDomains
    {
        get
        {
            if (projection.State.Policies is var policies && !ReferenceEquals(policies.Rules, _rules.Rules))
                _rules = (policies.Rules, policies.HasDomains);
            return _rules.HasDomains;
        }
    }

    private TimeSpan Elapsed => time.GetElapsedTime(0);

    private bool IsNeeded => projection.State.Bridge.Configured is not null && (options.RecordsAll || HasDomains || !learner.IsEmpty || _isResyncDue);

    /// <summary>Reports the journal position up to which the planned flows are on the bridge.</summary>
    public void OnReconciled(long ordering)
    {
        if (ordering < projection.State.Ordering)
            return;

        _programmedPolicies = projection.State.Policies;
        WakeIfNeeded();
    }

    /// <summary>Reports how many flows for resolved addresses the reconciler has found on the bridge.</summary>
    public void OnFlowsDumped(int flows)
    {
        _isResyncDue |= flows != learner.Pods.Sum(pod => pod.FlowCount);
        WakeIfNeeded();
    }

    /// <summary>Delays a CNI ADD until interception is active, so that the first pod with domain rules does not start before it.</summary>
    public async ValueTask<CniError?> PrepareAsync(CniRequest request, CancellationToken cancellationToken)
    {
        await projection.WhenAppliedAsync(projection.Journal.LastOrdering, cancellationToken);
        if ((HasDomains || options.RecordsAll) && _renewedAt is null)
            await _leaseRenewed.UntilAsync(() => _renewedAt is not null, s_addTimeout, time, cancellationToken);
        return null;
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        projection.Changed += WakeIfNeeded;
        try
        {
            await TaskGroup.RunAsync(token => [ReconcileAsync(token), recorder.RunAsync(token)], cancellationToken);
        }
        finally
        {
            projection.Changed -= WakeIfNeeded;
            await recorder.CloseAsync();
        }
    }

    private void WakeIfNeeded()
    {
        if (IsNeeded)
            _wake.Raise();
    }

    private async Task ReconcileAsync(CancellationToken cancellationToken)
    {
        var (backoff, wasNeeded) = (new Backoff(TimeSpan.FromMilliseconds(20), TimeSpan.FromMilliseconds(500)), IsNeeded);
        while (true)
        {
            while (!IsNeeded)
                await _wake.NextAsync(cancellationToken);
            if (!_isLoaded)
                await LoadAsync(wasNeeded, cancellationToken);

            try
            {
                await using var channel = await connect(projection.State.Bridge.Configured!.Bridge, Receive, cancellationToken);
                backoff.Reset();
                await ServeAsync(channel, cancellationToken);
            }
            catch (OpenFlowException e)
            {
                Fault = $"DNS answers are not read: {e.Message}";
                await Task.Delay(backoff.Next(), time, cancellationToken);
            }
        }
    }

    private async Task LoadAsync(bool hasMissedAnswers, CancellationToken cancellationToken)
    {
        await recorder.LoadAsync(cancellationToken);
        learner.Restore(projection.State, hasMissedAnswers, ReadClock());
        _isLoaded = true;
        await resolvers.StartAsync(
            recorder.State.Pods.Values.SelectMany(pod => pod.All).Where(a => a.Status == DnsAnswerStatus.Valid).Select(a => a.Resolver).OfType<IpAddress>(),
            cancellationToken);
    }

    /// <summary>Processes DNS answers until no pod needs interception any more.</summary>
    private async Task ServeAsync(IDnsChannel channel, CancellationToken cancellationToken)
    {
        try
        {
            await ResynchronizeAsync(channel, cancellationToken);
            await TaskGroup.RunAsync(token => [LearnAsync(channel, token), _losses.RunAsync(channel, token), scanner.RunAsync(token)], cancellationToken);
        }
        finally
        {
            await StopAsync(channel);
            _leaseEnd = default;
        }
    }

    private async Task LearnAsync(IDnsChannel channel, CancellationToken cancellationToken)
    {
        while (IsNeeded)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (_isResyncDue)
                await ResynchronizeAsync(channel, cancellationToken);

            var renewsLease = _renewedAt is not { } at || time.GetElapsedTime(at) >= s_renewInterval;
            var batch = await ProcessBatchAsync(channel, renewsLease, cancellationToken);
            if (renewsLease)
            {
                _renewedAt = time.GetTimestamp();
                _leaseRenewed.Raise();
            }

            if (!batch.HasMore && s_renewInterval - time.GetElapsedTime(_renewedAt!.Value) is { Ticks: > 0 } remaining)
                await _wake.NextAsync(batch.HasQueuedPackets ? s_throttleDelay : remaining, time, cancellationToken);
        }
    }

    private async Task<DnsBatch> ProcessBatchAsync(IDnsChannel channel, bool renewsLease, CancellationToken cancellationToken)
    {
        var (now, startedAt) = (ReadClock(), Elapsed);
        ForgetStreamsIfLeaseLapsed();
        learner.Update(projection.State, _programmedPolicies, now);
        Volatile.Write(ref _isWoken, 0);
        _inbox.Take().ForEach(learner.Receive);

        var throttles = HasMeters() ? FloodThrottle.Update(learner.Pods, Elapsed) : [];
        var batch = learner.NextBatch(now, Elapsed);
        batch.Changes.InsertRange(0, throttles);
        if (renewsLease)
            batch.Packets.Add(DnsFlows.RenewLease(resolvers.All));

        await SendAsync(channel, batch.Changes, batch.Packets, cancellationToken);
        ForgetStreamsIfLeaseLapsed();
        if (renewsLease)
            _leaseEnd = startedAt + TimeSpan.FromSeconds(DnsFlows.LeaseSeconds);

        foreach (var since in batch.HeldSince)
            Delivered?.Invoke(Elapsed - since);
        return batch;
    }

    private DateTimeOffset ReadClock()
    {
        var (now, stepBack) = _clock.Read();
        if (stepBack is not { } step)
            return now;

        foreach (var pod in learner.Pods)
            pod.OnClockStepBack(step, now);
        return now;
    }

    /// <summary>Without the lease, TCP handshakes reach the pods directly, and the agent's copies may be lost.</summary>
    private void ForgetStreamsIfLeaseLapsed()
    {
        if (Elapsed >= _leaseEnd)
            learner.ForgetStreams();
    }

    private async Task ResynchronizeAsync(IDnsChannel channel, CancellationToken cancellationToken)
    {
        var flows = await channel.DumpAsync(cancellationToken);
        var now = ReadClock();
        learner.Update(projection.State, _programmedPolicies, now);
        if (!_hasRecovered)
            learner.Recover(flows, now);

        (_hasRecovered, _isResyncDue, Fault) = (true, false, null);
        await SendAsync(channel, learner.Resynchronize(flows), [], cancellationToken);
    }

    private async Task SendAsync(IDnsChannel channel, List<FlowMod> changes, List<PacketOut> packets, CancellationToken cancellationToken)
    {
        try
        {
            await channel.SendAsync(changes, packets, cancellationToken);
        }
        catch (OpenFlowException e) when (e.Failure == OpenFlowFailure.Refused)
        {
            // The reconciler's next flow dump reveals the missing flow, which is then sent again.
            if (Fault is null)
                log.LogWarning("Open vSwitch refuses the flow of a resolved address: {Reason}", e.Message);
            Fault = $"Open vSwitch refuses flows of resolved addresses ({e.ErrorName})";
        }
    }

    /// <summary>Removes the lease flow and releases all held packets, so that a restart loses no answer.</summary>
    private async Task StopAsync(IDnsChannel channel)
    {
        _renewedAt = null;
        using var timeout = new CancellationTokenSource(s_stopTimeout, time);
        try
        {
            await channel.SendAsync([DnsFlows.EndLease], [], timeout.Token);
            for (var lastHeld = time.GetTimestamp(); ; await _wake.NextAsync(s_drainTime / 10, time, timeout.Token))
            {
                var batch = await ProcessBatchAsync(channel, renewsLease: false, timeout.Token);
                lastHeld = batch.HeldSince.Count > 0 ? time.GetTimestamp() : lastHeld;
                if (batch.HasMore)
                    _wake.Raise();
                else if (time.GetElapsedTime(lastHeld) >= s_drainTime && _inbox.IsEmpty && !batch.HasQueuedPackets)
                    return;
            }
        }
        catch (Exception e) when (e is OpenFlowException or OperationCanceledException)
        {
            // The lease expires by itself.
        }
    }

    /// <summary>Runs on the connection's thread.</summary>
    private void Receive(PacketIn packet)
    {
        var received = new ReceivedPacket(packet, Elapsed);
        // The loss monitor finds a dropped answer, because its pod's meter has counted it.
        if (!_inbox.TryAdd(received))
            return;
        _losses.OnPacketReceived(received);

        if (Interlocked.Exchange(ref _isWoken, 1) == 0)
            _loop.Post(static wake => ((ChangeSignal)wake!).Raise(), _wake);
    }
}
