using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Datapath;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.History;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Node.Base;
using Fabric.Ovs.Unixctl;
using Fabric.Policy;

namespace Fabric.Node.Policies;

/// <summary>Keeps a record of the connections of this node's pods, in a file beside the journal.</summary>
/// <remarks>
/// It serves to say whom a policy would cut off, and nothing else depends on it: a lost file is a record that begins anew. Lives on the event loop, and
/// reads, sorts and writes off it.
/// </remarks>
/// <param name="state">The node's state now.</param>
/// <param name="pods">This node's pods now.</param>
/// <param name="runDirectory">Where ovs-vswitchd has its control socket.</param>
internal sealed class ConnectionRecorder(
    string path, NodeName node, Func<NodeState> state, Func<IEnumerable<PolicyPod>> pods, string runDirectory, Sysctl settings, TimeProvider time, AgentLog log)
    : IAgentPart
{
    /// <summary>
    /// Open vSwitch and the kernel remember an ended connection for 30 seconds or longer, so nearly every one is seen. Only one that was reset is
    /// forgotten sooner.
    /// </summary>
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan SaveEvery = TimeSpan.FromMinutes(5);

    /// <summary>ovs-vswitchd does nothing else while it lists connections, so that may take it no more than a fiftieth of the time.</summary>
    private const int Pause = 50;

    /// <summary>Their list has 50 MB of text in ovs-vswitchd.</summary>
    private const int MostTracked = 250_000;

    private readonly SemaphoreSlim _turn = new(1);
    private ConnectionRecord _record = new();
    private string? _fault;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await InTurnAsync(Load, cancellationToken);
        var saved = time.GetTimestamp();
        try
        {
            while (true)
            {
                var began = time.GetTimestamp();
                await LookAsync(cancellationToken);
                var pause = time.GetElapsedTime(began) * Pause;
                if (time.GetElapsedTime(saved) >= SaveEvery)
                {
                    await InTurnAsync(Save, cancellationToken);
                    saved = time.GetTimestamp();
                }
                await Task.Delay(pause > LookEvery ? pause : LookEvery, time, cancellationToken);
            }
        }
        finally
        {
            await InTurnAsync(Save, CancellationToken.None);
        }
    }

    /// <summary>Looks now, and tells what is known.</summary>
    /// <param name="isAsked">Whose connections are wanted. Called on any thread.</param>
    /// <param name="most">How many connections may be told.</param>
    public async Task<ConnectionsAnswer> ReadAsync(Func<SeenPod, bool> isAsked, int most, CancellationToken cancellationToken)
    {
        await LookAsync(cancellationToken);
        ConnectionsAnswer? answer = null;
        await InTurnAsync(() => answer = _record.Tell(node, time.GetUtcNow(), _fault, isAsked, most), cancellationToken);
        return answer!;
    }

    private async Task LookAsync(CancellationToken cancellationToken)
    {
        var (now, own) = (state(), pods().ToArray());
        if (now.Bridge.Configured is not { } bridge)
            return;
        await _turn.WaitAsync(cancellationToken);
        try
        {
            var fault = await Task.Run(() => LookAsync(now, bridge, own, cancellationToken), cancellationToken);
            if (fault is not null && fault.Reason != _fault && !fault.IsTransient)
                log.Warn($"connections are not recorded, so fabric policy test knows only earlier ones: {fault.Reason}");
            _fault = fault?.Reason;
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<Trouble?> LookAsync(NodeState now, BridgeEvent.BridgeConfigured bridge, PolicyPod[] own, CancellationToken cancellationToken)
    {
        var networks = now.Networks.Values.ToLookup(n => n.ConntrackZone);
        var ofNode = OwnAddresses.Of(bridge);
        var seen = new List<(NetworkName?, PolicyConnection, bool)>();
        try
        {
            var vswitchd = UnixctlClient.Find(runDirectory);
            var count = await ConntrackDump.CountAsync(vswitchd, bridge.DatapathType, cancellationToken) ?? TrackerLoad.TrackedByKernel(settings);
            if (count > MostTracked)
                return new Trouble($"Open vSwitch tracks more than {MostTracked} connections, which would take it too long to list", false);
            // It goes through all connections for each zone that it is asked for.
            int? zone = networks.Count == 0 ? bridge.ConntrackZone : null;
            await foreach (var c in ConntrackDump.ReadAsync(vswitchd, bridge.DatapathType, zone, cancellationToken))
            {
                var connection = new PolicyConnection(IpAddress.From(c.Source), IpAddress.From(c.Target), c.Protocol, c.TargetPort);
                if (c.Zone == bridge.ConntrackZone ? IsJudged(bridge, ofNode, connection) : networks.Contains(c.Zone))
                    seen.Add((NetworkOf(networks[c.Zone], connection), connection, c.IsOpen));
            }
        }
        catch (UnixctlException e)
        {
            return new Trouble(e.Message, e.IsTransient);
        }
        _record.See(seen, own, bridge.ClusterCidrs, time.GetUtcNow());
        return null;
    }

    /// <summary>The virtual network in which a connection is judged. Routed networks share a zone, and have no address in common.</summary>
    /// <param name="ofZone">Those with the connection's zone.</param>
    /// <returns>Null: the default network.</returns>
    internal static NetworkName? NetworkOf(IEnumerable<NetworkEvent.NetworkJoined> ofZone, PolicyConnection connection)
    {
        var networks = ofZone.ToArray();
        return (networks.FirstOrDefault(n => n.Subnets.Any(s => s.Cidr.Contains(connection.Target))) ?? networks.FirstOrDefault())?.Network;
    }

    /// <summary>Whether policies may be asked: not between a pod and its own node.</summary>
    private static bool IsJudged(BridgeEvent.BridgeConfigured bridge, ImmutableArray<IpAddress> ofNode, PolicyConnection connection) =>
        !ofNode.Contains(connection.Target) && !bridge.PodCidrs.Any(c => connection.Source == GatewayEndpoint.IdentityOf(c));

    private async Task InTurnAsync(Action work, CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            await Task.Run(work, CancellationToken.None);
        }
        finally
        {
            _turn.Release();
        }
    }

    private void Load()
    {
        try
        {
            if (!File.Exists(path))
                return;
            using var file = File.OpenRead(path);
            _record = ConnectionRecord.From(JsonSerializer.Deserialize(file, AdminJson.Default.ConnectionsAnswer) ?? throw new JsonException("it is empty"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            log.Warn($"the record of connections in {path} can't be read, and is started again: {e.Message}");
        }
    }

    private void Save()
    {
        try
        {
            AtomicFile.Write(path, JsonSerializer.SerializeToUtf8Bytes(_record.Tell(node, time.GetUtcNow(), null), AdminJson.Default.ConnectionsAnswer),
                AtomicFile.Private);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log.Warn($"the record of connections in {path} is not saved: {e.Message}");
        }
    }

    private sealed record Trouble(string Reason, bool IsTransient);
}
