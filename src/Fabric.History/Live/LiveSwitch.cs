using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.History;

/// <summary>The current state of a bridge in Open vSwitch.</summary>
/// <param name="Flows">Keyed by the id under which the journal interns each flow's text.</param>
public sealed record LiveSwitch(
    OpenVSwitchView Rows, ImmutableDictionary<long, Flow> Flows, ImmutableArray<GroupDescription> Groups)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);

    /// <summary>Reads the OVSDB rows, flows and groups without changing them.</summary>
    /// <param name="database"><c>unix:PATH</c></param>
    /// <param name="runDirectory">Where <c>BRIDGE.mgmt</c> is.</param>
    /// <exception cref="HistoryException">Open vSwitch does not answer, or there is no such bridge.</exception>
    public static async Task<LiveSwitch> ReadAsync(
        string bridge, string database, string runDirectory, TimeProvider time, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(s_timeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            await using var ovsdb = await OpenVSwitchDatabase.ConnectAsync(database, time, cancellation: linked.Token);
            var view = ovsdb.View;
            if (!view.Bridges.ContainsKey(bridge))
                throw new HistoryException($"Open vSwitch at {database} has no bridge {bridge}");
            await using var openFlow = await OpenFlowConnection.ConnectAsync(
                $"unix:{runDirectory}/{bridge}.mgmt", time, cancellationToken: linked.Token);
            var flows = await openFlow.DumpFlowsAsync(FlowFilter.All, linked.Token);
            return new LiveSwitch(view, flows.ToImmutableDictionary(f => InternedText.Of(f.ToString()).Id),
                [.. await openFlow.DumpGroupsAsync(linked.Token)]);
        }
        catch (Exception e) when (e is OvsdbException or OpenFlowException)
        {
            throw Unavailable($"{e.Message}; check that ovsdb-server and ovs-vswitchd run, and the options --ovs-db and --ovs-run-dir", e);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw Unavailable($"{database} sent nothing within {s_timeout.TotalSeconds:0} s", e);
        }
    }

    private static HistoryException Unavailable(string reason, Exception cause) =>
        new($"Open vSwitch does not answer: {reason}", cause) { IsOvsUnavailable = true };
}
