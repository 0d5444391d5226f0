using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>The subject of a query. It determines which node can answer.</summary>
/// <param name="Name">A pod, container, interface, address or request, as named by the user.</param>
/// <param name="Events">Finds the subject's events on a node that no longer has it; null if events can't be found by this kind of name.</param>
public sealed record QuerySubject(string Name, EventQuery? Events)
{
    /// <summary>A pod as NAMESPACE/NAME, a container's id, an interface's name on the host, or an address.</summary>
    public static QuerySubject Of(string name) => new(name,
        IpAddress.TryParse(name, null, out _) ? null
        : name.Contains('/', StringComparison.Ordinal) ? ParseEventQuery("pod", name)
        : ParseEventQuery("container", name));

    /// <summary>The node that has the subject, if that is already known.</summary>
    public NodeName? Node { get; init; }

    /// <summary>Whether the client is outside the cluster. A virtual IP then resolves to the announcing node.</summary>
    private bool HasExternalClient { get; init; }

    /// <summary>Both ends of a packet's path.</summary>
    public static QuerySubject[] Of(PacketQuery query) =>
        [Of($"{query.Source}"), Of($"{query.Target}") with { HasExternalClient = query.Source.Pod is null }];

    public static QuerySubject Of(CorrelationId request) => new(request.Value, new EventQuery { Correlation = request, Limit = 1 });

    /// <summary>Finds the node that has the subject now, or had it last. If that is another node, reports it on standard error.</summary>
    /// <returns>Null if the local node should answer: it has the subject, no node has it, or its agent can't query the others.</returns>
    public async Task<NodeName?> FindNodeAsync(AgentClient agent, CancellationToken cancellationToken)
    {
        MembersResult members;
        PortsResult localPorts;
        var path = $"{AdminPaths.Ports}?of={Uri.EscapeDataString(Name)}";
        try
        {
            var (_, status) = await agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusResult, cancellationToken);
            if (status.Remoting is null || status.Node == Node)
                return null;
            if (Node is { } known)
                return ReportFound(known);
            (_, localPorts) = await agent.GetAsync(path, AdminJson.Default.PortsResult, cancellationToken);
            if (!localPorts.Ports.IsEmpty)
                return null;
            (_, members) = await agent.GetAsync(AdminPaths.Members, AdminJson.Default.MembersResult, cancellationToken);
        }
        catch (CommandException)
        {
            // This node's journal can be read without its agent.
            return null;
        }
        if (IpAddress.TryParse(Name, null, out var address) && members.Members.FirstOrDefault(
            m => !m.IsFormer && (m.UnderlayAddresses.Contains(address) || m.PodCidrs.Any(c => c.Contains(address)))) is { } owner)
            return owner.Node == localPorts.Node ? null : ReportFound(owner.Node);
        if (HasExternalClient && await FindAnnouncerAsync(agent, address, cancellationToken) is { } announcer)
            return announcer == localPorts.Node ? null : ReportFound(announcer);
        var others = NodeQuery.ActiveNodes(members).Where(n => n != localPorts.Node).ToArray();
        var unresponsive = new List<NodeName>();
        NodeName? found = null;
        DateTimeOffset? since = null;
        foreach (var (node, response) in NodeQuery.QueryEach(agent, others, path, AdminJson.Default.PortsResult, cancellationToken))
        {
            if (await response is not (_, { } remotePorts, null))
                unresponsive.Add(node);
            else if (remotePorts.Ports.Max(p => p.Since) is var newest && !remotePorts.Ports.IsEmpty && (found is null || newest > since))
                (found, since) = (node, newest);
        }
        found ??= await FindByEventsAsync(agent, localPorts.Node, others.Except(unresponsive), cancellationToken)
            ?? await FindArchivedAsync(agent, cancellationToken);
        if (found is null && unresponsive.Count > 0)
            ProgressLine.WriteMessage($"fabric: {Name} may be on a node whose agent does not answer: {string.Join(", ", unresponsive)}");
        return found is null || found == localPorts.Node ? null : ReportFound(found.Value);
    }

    private static EventQuery? ParseEventQuery(string parameter, string value) => EventQueryText.Parse(
        [new(parameter, value), new("limit", "1")], DateTimeOffset.UnixEpoch).Query;

    /// <summary>The node at which external packets for a virtual IP arrive; null if that is not known.</summary>
    public static async Task<NodeName?> FindAnnouncerAsync(AgentClient agent, IpAddress address, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var feature in InstalledFeatures.Of<INodeLocator>())
            {
                if (await feature.FindAsync(agent, address, cancellationToken) is { } node)
                    return node;
            }
            return null;
        }
        catch (CommandException)
        {
            return null;
        }
    }

    /// <summary>The node with the newest event about the subject.</summary>
    private async Task<NodeName?> FindByEventsAsync(
        AgentClient agent, NodeName self, IEnumerable<NodeName> others, CancellationToken cancellationToken)
    {
        if (Events is null)
            return null;
        var newest = await NodeQuery.ForEachAsync(others.Append(self),
            async node => (Node: node, Event: await ReadNewestEventAsync(agent, node, cancellationToken)), cancellationToken);
        return newest.Where(n => n.Event is not null).OrderByDescending(n => n.Event!.Hlc).Select(n => (NodeName?)n.Node).FirstOrDefault();
    }

    /// <summary>Of the archived nodes that had the pod, the one whose history ends last.</summary>
    private async Task<NodeName?> FindArchivedAsync(AgentClient agent, CancellationToken cancellationToken)
    {
        if (Name.Split('/') is not [{ Length: > 0 } ns, var pod])
            return null;
        using var history = await ClusterHistory.OpenAsync(agent, new HistoryRange(null), cancellationToken);
        var nodes = await history.SearchAsync(archive => archive.FindPodsAsync(ns, pod, isPrefix: false, cancellationToken)) ?? [];
        return (await NodeQuery.ForEachAsync(nodes, history.DescribeAsync, cancellationToken)).MaxBy(node => node?.To)?.Name;
    }

    private async Task<EventEntry?> ReadNewestEventAsync(AgentClient agent, NodeName node, CancellationToken cancellationToken)
    {
        try
        {
            EventEntry? newest = null;
            await foreach (var line in agent.GetLinesAsync(AgentClient.ProxyPath(node, AdminPaths.Events) + EventQueryText.Format(Events!), cancellationToken))
                newest = AgentClient.Deserialize(line, AdminJson.Default.EventEntry);
            return newest;
        }
        catch (CommandException)
        {
            return null;
        }
    }

    private NodeName ReportFound(NodeName node)
    {
        ProgressLine.WriteMessage($"fabric: {Name} was found on node {node}");
        return node;
    }
}
