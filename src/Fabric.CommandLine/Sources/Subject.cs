using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Sources;

/// <summary>The subject of a query. It determines which node can answer.</summary>
/// <param name="Name">A pod, container, interface, address or request, as named by the user.</param>
/// <param name="Events">Finds the subject's events on a node that no longer has it; null if events can't be found by this kind of name.</param>
public sealed record Subject(string Name, EventQuery? Events)
{
    /// <summary>A pod as NAMESPACE/NAME, a container's id, an interface's name on the host, or an address.</summary>
    public static Subject Of(string name) => new(name,
        IpAddress.TryParse(name, null, out _) ? null
        : name.Contains('/', StringComparison.Ordinal) ? Query("pod", name)
        : Query("container", name));

    /// <summary>Whether the client is outside the cluster. A virtual IP then resolves to the announcing node.</summary>
    private bool HasExternalClient { get; init; }

    /// <summary>Both ends of a packet's path.</summary>
    public static Subject[] Of(PacketQuery question) =>
        [Of($"{question.Source}"), Of($"{question.Target}") with { HasExternalClient = question.Source.Pod is null }];

    public static Subject Of(CorrelationId request) => new(request.Value, new EventQuery { Correlation = request, Limit = 1 });

    /// <summary>Finds the node that has the subject now, or had it last. If that is another node, reports it on standard error.</summary>
    /// <returns>Null if the local node should answer: it has the subject, no node has it, or its agent can't query the others.</returns>
    public async Task<NodeName?> FindNodeAsync(AgentClient agent, CancellationToken cancellationToken)
    {
        MembersAnswer members;
        PortsAnswer here;
        var path = $"{AdminPaths.Ports}?of={Uri.EscapeDataString(Name)}";
        try
        {
            if ((await agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusAnswer, cancellationToken)).Answer.Remoting is null)
                return null;
            (_, here) = await agent.GetAsync(path, AdminJson.Default.PortsAnswer, cancellationToken);
            if (!here.Ports.IsEmpty)
                return null;
            (_, members) = await agent.GetAsync(AdminPaths.Members, AdminJson.Default.MembersAnswer, cancellationToken);
        }
        catch (CommandException)
        {
            // This node's journal can be read without its agent.
            return null;
        }
        if (IpAddress.TryParse(Name, null, out var address) && members.Members.FirstOrDefault(
            m => !m.IsFormer && (m.UnderlayAddresses.Contains(address) || m.PodCidrs.Any(c => c.Contains(address)))) is { } owner)
            return owner.Node == here.Node ? null : ReportFound(owner.Node);
        if (HasExternalClient && await FindAnnouncerAsync(agent, address, cancellationToken) is { } announcer)
            return announcer == here.Node ? null : ReportFound(announcer);
        var others = NodeQuery.NodesOf(members).Where(n => n != here.Node).ToArray();
        var unresponsive = new List<NodeName>();
        NodeName? found = null;
        DateTimeOffset? since = null;
        foreach (var (node, answer) in NodeQuery.AskEach(agent, others, path, AdminJson.Default.PortsAnswer, cancellationToken))
        {
            if (await answer is not (_, { } there, null))
                unresponsive.Add(node);
            else if (there.Ports.Max(p => p.Since) is var newest && !there.Ports.IsEmpty && (found is null || newest > since))
                (found, since) = (node, newest);
        }
        found ??= await FindPastAsync(agent, here.Node, others.Except(unresponsive), cancellationToken) ?? await FindArchivedAsync(agent, cancellationToken);
        if (found is null && unresponsive.Count > 0)
            ProgressLine.Interrupt($"fabric: {Name} may be on a node whose agent does not answer: {string.Join(", ", unresponsive)}");
        return found is null || found == here.Node ? null : ReportFound(found.Value);
    }

    private static EventQuery? Query(string parameter, string value) => EventQueryText.Parse(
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
    private async Task<NodeName?> FindPastAsync(
        AgentClient agent, NodeName self, IEnumerable<NodeName> others, CancellationToken cancellationToken)
    {
        if (Events is null)
            return null;
        var newest = await NodeQuery.ForEachAsync(others.Append(self),
            async node => (Node: node, Event: await NewestAsync(agent, node, cancellationToken)), cancellationToken);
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

    private async Task<EventEntry?> NewestAsync(AgentClient agent, NodeName node, CancellationToken cancellationToken)
    {
        try
        {
            EventEntry? newest = null;
            await foreach (var line in agent.GetLinesAsync(AgentClient.On(node, AdminPaths.Events) + EventQueryText.Format(Events!), cancellationToken))
                newest = AgentClient.Read(line, AdminJson.Default.EventEntry);
            return newest;
        }
        catch (CommandException)
        {
            return null;
        }
    }

    private NodeName ReportFound(NodeName node)
    {
        ProgressLine.Interrupt($"fabric: {Name} was found on node {node}");
        return node;
    }
}
