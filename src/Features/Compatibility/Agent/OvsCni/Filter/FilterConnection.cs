using Fabric.Ovs.OpenFlow;

namespace Fabric.Compatibility.Agent;

/// <summary>The OpenFlow connection to one filter bridge, and what it has installed there.</summary>
/// <remarks>Lives on the event loop. Failures are <see cref="OpenFlowException"/>.</remarks>
/// <param name="bridge">The bridge's row. A bridge that is recreated gets a new connection.</param>
/// <param name="podConnections">The pod's connections from before this one, which conntrack may lack.</param>
internal sealed class FilterConnection(OpenFlowConnection openFlow, Guid bridge, ushort zone, IReadOnlyList<PodConnection> podConnections, TimeProvider time)
    : IAsyncDisposable
{
    /// <summary>How often the flows are compared, in case a change by another program was not reported.</summary>
    private static readonly TimeSpan AuditInterval = TimeSpan.FromSeconds(50);

    private (PortFilter Filter, long At)? _applied;
    private int _externalChanges;

    public bool IsOpenTo(Guid row) => row == bridge && !openFlow.Disconnected.IsCompleted;

    /// <summary>Calls <paramref name="changed"/> on the loop when another program changes the flows, and when the connection ends.</summary>
    public async Task WatchAsync(Action changed, CancellationToken cancellationToken)
    {
        var loop = SynchronizationContext.Current!;
        _ = ReportEndAsync();
        try
        {
            await openFlow.MonitorFlowsAsync(() => loop.Post(_ => Report(), null), cancellationToken);
        }
        catch (OpenFlowException e) when (e.Failure == OpenFlowFailure.Refused)
        {
            // Older versions of Open vSwitch have no flow monitor. The periodic comparison remains.
        }

        async Task ReportEndAsync()
        {
            await openFlow.Disconnected;
            Report();
        }

        void Report()
        {
            _applied = null;
            _externalChanges++;
            changed();
        }
    }

    /// <summary>Replaces the flows that differ, in one atomic step.</summary>
    /// <returns>Whether any did.</returns>
    public async Task<bool> ApplyAsync(PortFilter filter, CancellationToken cancellationToken)
    {
        if (_applied is { } applied && applied.Filter.Equals(filter) && time.GetElapsedTime(applied.At) < AuditInterval)
            return false;
        var changesBefore = _externalChanges;
        _applied = null;
        var actual = await openFlow.DumpFlowsAsync(FlowFilter.All, cancellationToken);
        var changes = await Task.Run(() => ChangesTo([.. FilterFlows.Of(filter, zone, podConnections)], actual), cancellationToken);
        if (changes.Length > 0)
            await openFlow.ApplyBundleAsync(changes, cancellationToken);
        if (_externalChanges == changesBefore)
            _applied = (filter, time.GetTimestamp());
        return changes.Length > 0;
    }

    public ValueTask DisposeAsync() => openFlow.DisposeAsync();

    private static FlowMod[] ChangesTo(Flow[] desired, IReadOnlyList<Flow> actual) =>
        [.. actual.Except(desired).Select(flow => FlowMod.DeleteStrict(flow.Key)), .. desired.Except(actual).Select(FlowMod.Add)];
}
