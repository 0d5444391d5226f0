using System.Globalization;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Prints query results as tables. They fit in 100 columns unless names are very long.</summary>
internal static class Tables
{
    /// <param name="all">Whether to include removed members that no longer have a pod CIDR.</param>
    public static void WriteMembers(MembersResult result, bool verbose, bool all, TextOutput output)
    {
        // Akka membership is available only for the current state, and not with --remoting-address off.
        var hasAgents = result.Members.Any(m => m.Agent is not null);
        string[] agents = hasAgents ? ["AGENT"] : [];
        var table = verbose
            ? new Table(["NODE", "STATE", .. agents, "SINCE", "UNDERLAY", "POD CIDRS", "VERSION", "INCARNATION", "UID", "REASON"])
            : new Table(["NODE", "STATE", .. agents, "SINCE", "UNDERLAY", "POD CIDRS", "REASON"]);
        foreach (var m in result.Members.Where(m => all || !m.IsFormer || !m.PodCidrs.IsEmpty))
        {
            var name = m.IsSingleton ? $"{m.Node} *" : m.IsFormer ? $"{m.Node} ({m.NodeUid})" : m.Node.Value;
            var since = Humanize.Time(m.Since, result.At);
            var (underlay, pods) = (Humanize.List(m.UnderlayAddresses), Humanize.List(m.PodCidrs));
            string[] agent = hasAgents ? [DescribeAgent(m.Agent, result.At, verbose)] : [];
            // A member is "up" until its lease expires, but the other agents' heartbeats fail sooner. An agent that is "waiting" stays out of the
            // Akka cluster on purpose, until a partition has healed.
            var (state, reason) = m is { State: "up", Agent: { Status: not "waiting", UnreachableFrom.IsEmpty: false } }
                ? ("suspect", "its agent is unreachable, but its lease has not expired") : (m.State, m.Reason);
            if (verbose)
                table.Add([name, state, .. agent, since, underlay, pods, m.Version, $"{m.Incarnation}", m.NodeUid, reason]);
            else
                table.Add([name, state, .. agent, since, underlay, pods, reason]);
        }
        table.Write(output);
        if (result.AsOf is null)
            output.Write($"as seen by {result.Node}; * runs the cluster's singletons\nstore: {Humanize.StoreStatus(result.Cluster, result.At)}\n");
        else
            output.Write($"as seen by {result.Node}; * ran the cluster's singletons\n");
    }

    /// <summary>Describes an agent's Akka membership, which often shows a failure before the lease expires.</summary>
    /// <remarks>A member slot is the number of the agent's Akka membership lease. Agents in control slots vote in a split brain, and may lead.</remarks>
    private static string DescribeAgent(AgentEntry? agent, DateTimeOffset at, bool verbose) => agent is null ? "-"
        : (agent.UnreachableFrom.IsEmpty
            ? agent.Status
            : $"unreachable from {string.Join(", ", agent.UnreachableFrom)} since {Humanize.Time(agent.Since, at)}")
            + (verbose ? $", member slot {agent.MemberSlot}{(agent.IsControl ? " (control)" : "")}" : "");

    public static void WriteNetworks(NetworksResult result, TextOutput output)
    {
        var table = new Table("NETWORK", "VNI", "SUBNET", "GATEWAY", "BLOCKS", "CLAIMED", "NODES");
        foreach (var n in result.Networks)
        {
            foreach (var s in n.Subnets)
            {
                var all = s.Blocks == long.MaxValue ? "2^63 or more" : s.Blocks.ToString(CultureInfo.InvariantCulture);
                table.Add(n.Network.Value, n.Vni.ToString(), s.Cidr.ToString(), $"{s.Gateway}{(n.IsRouted ? " (routed)" : "")}",
                    $"{s.Used}/{all} of /{s.BlockPrefixLength}", $"{s.Claimed}", Humanize.List(n.Nodes));
            }
        }
        table.Write(output);
        output.Write($"as seen by {result.Node}; store: {Humanize.StoreStatus(result.Cluster, result.At)}\n");
    }

    public static void WriteMesh(MeshResult result, TextOutput output)
    {
        output.Write($"{result.Node}: VTEP {Humanize.List(result.Vteps)}, pods {Humanize.List(result.PodCidrs)}, "
            + $"{result.Overlay ?? "no overlay yet"}{(result.Vni is { } vni ? $" VNI {vni}" : "")}\n");
        var features = InstalledFeatures.Of<IMeshView>();
        var (hasBfd, columns) = (result.Peers.Any(p => p.Bfd is not null), features.Select(f => f.ColumnOf(result)).OfType<TableColumn<PeerEntry>>().ToList());
        var table = new Table(["PEER", "VTEP", "POD CIDRS", "STATE", .. columns.Select(c => c.Header), .. CellIf(hasBfd, "BFD"), "SINCE"]);
        foreach (var p in result.Peers)
        {
            table.Add([p.Peer.Value, Humanize.List(p.Vteps), Humanize.List(p.PodCidrs), p.State, .. columns.Select(c => c.Cell(p)),
                .. CellIf(hasBfd, p.Bfd ?? "-"), Humanize.Time(p.Since, result.At)]);
        }
        table.Write(output);
        foreach (var feature in features)
            feature.WriteDetails(result, output);

        static string[] CellIf(bool isShown, string cell) => isShown ? [cell] : [];
    }

    public static void WritePorts(PortsResult result, bool verbose, TextOutput output)
    {
        var columns = InstalledFeatures.Of<IPortsView>().Select(f => f.ColumnOf(result)).OfType<TableColumn<PortEntry>>().ToList();
        var table = verbose
            ? new Table(["POD", "CONTAINER", "IF", "STAGE", "ADDRESSES", "OFPORT", "HOST IF", "MAC", "NETWORK", "SINCE", .. columns.Select(c => c.Header)])
            : new Table("POD", "IF", "STAGE", "ADDRESSES", "OFPORT", "HOST IF", "SINCE");
        foreach (var p in result.Ports)
        {
            var container = Humanize.ShortIds(p.Container.Value);
            var stage = p.Retries > 0 ? $"{p.Stage} ({p.Retries} retries)" : p.Stage;
            var (addresses, since) = (Humanize.List(p.Addresses), Humanize.Time(p.Since, result.At));
            var ofPort = p.UserBridge is { } bridge ? $"{bridge.OfPort} of {bridge.Bridge}" : p.OfPort?.ToString();
            if (verbose)
                table.Add([p.Pod?.ToString(), container, p.IfName.Value, stage, addresses, ofPort, p.HostInterface?.Value, p.Mac?.ToString(),
                    NetworkOf(p), since, .. columns.Select(c => c.Cell(p))]);
            else
                table.Add(p.Pod?.ToString() ?? $"({container})", p.IfName.Value, stage, addresses, ofPort, p.HostInterface?.Value, since);
        }
        table.Write(output);
    }

    private static string? NetworkOf(PortEntry port) =>
        port.UserBridge is { } user ? $"{port.Network} ({user.Vlans})"
        : port.VirtualNetwork is { } network ? $"{port.Network} ({network})"
        : port.Network?.Value;

    public static void WriteIps(IpsResult result, TextOutput output)
    {
        var pools = new Table("POOL", "CIDR", "USED", "FREE", "QUARANTINED");
        foreach (var p in result.Pools)
            pools.Add(p.Pool.Key, p.Blocks is { } blocks ? $"{p.Cidr} and {blocks.Length - 1} more" : p.Cidr?.ToString(), $"{p.Used}",
                p.Free == long.MaxValue ? "2^63 or more" : p.Free.ToString(CultureInfo.InvariantCulture), $"{p.Quarantined}");
        pools.Write(output);
        output.WriteLine();
        var addresses = new Table("ADDRESS", "STATE", "POD", "OWNER", "SINCE");
        foreach (var e in result.Pools.SelectMany(p => p.Addresses))
            addresses.Add(e.Address.ToString(), e.State == "resting" ? "quarantined" : e.State, e.Pod?.ToString(),
                e.Owner is { } holder ? Humanize.ShortIds(holder.ToString()) : null, Humanize.Time(e.Since, result.At));
        addresses.Write(output);
    }

    /// <summary>Lists the actors below their parents.</summary>
    public static void WriteActors(ActorsResult result, TextOutput output)
    {
        var table = new Table("ACTOR", "STATE", "PERSISTENCE ID", "SEQUENCE NR", "MAILBOX", "RESTARTS", "LAST FAILURE");
        var parent = "";
        foreach (var actor in result.Actors.OrderBy(actor => actor.Path, StringComparer.Ordinal))
        {
            var end = actor.Path.LastIndexOf('/');
            if (actor.Path[..end] != parent)
                table.Add(parent = actor.Path[..end], "alive");
            table.Add($"  {Humanize.ShortIds(actor.Path[(end + 1)..])}", actor.State, Humanize.ShortIds(actor.PersistenceId.Value), $"{actor.SequenceNr}",
                $"{actor.MailboxDepth}", $"{actor.Restarts}",
                actor.StoppedBecause ?? (actor.LastFailure is { } f ? $"{Humanize.Time(f.At, result.At)} {f.Reason}" : null));
        }
        table.Write(output);
    }

    /// <summary>One flow per line as ovs-ofctl accepts it, with the cause in a comment.</summary>
    /// <remarks>Drift is a difference between the bridge and the flows that the agent programmed. A foreign flow is one that it did not program.</remarks>
    public static void WriteFlows(FlowsResult result, TextOutput output)
    {
        var lastHeading = "";
        foreach (var f in result.Flows)
        {
            var table = $"# table {f.Table}";
            if (table != lastHeading)
                output.Write($"{lastHeading = table}\n");
            var match = f.Match.Length > 0 ? $",{f.Match}" : "";
            var cause = f.ForeignSince is { } since ? $"foreign, found {Humanize.Time(since, result.At)}" : f.Cause;
            output.Write($"cookie={f.Cookie},table={f.Table},priority={f.Priority}{match},actions={f.Actions}   # {cause}\n");
        }
        foreach (var flow in result.Drift?.MissingFlows ?? [])
            output.Write($"# missing: {flow}\n");
        if (result.Drift is { } drift)
        {
            output.Write($"# drift found {Humanize.Time(drift.FoundAt, result.At)} and not repaired: {drift.Foreign} foreign flows, "
                + $"{drift.Missing} missing; at most 20 of each are recorded\n");
        }
        output.Write($"# {result.Flows.Length} flows on {result.Bridge ?? "no bridge yet"}\n");
    }
}
