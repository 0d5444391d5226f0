using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Evidence from the running agents and the archive, through one admin socket.</summary>
/// <param name="known">Journals that need not be fetched.</param>
internal sealed class AgentEvidence(AgentClient agent, ClusterHistory history, IEnumerable<KnownNode> departed,
    IReadOnlyDictionary<NodeName, string> known, EvidenceQuery range, CancellationToken cancellationToken)
    : EvidenceSource(NodesOf(history.Members).AddRange(departed), range, history.Members.At, cancellationToken), IDisposable
{
    /// <summary>For a resolver, and for a node that the cluster already lists as unreachable.</summary>
    private static readonly TimeSpan s_shortTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, Task<ImmutableArray<ConnectionEnd>>> _currentPods = [];
    private readonly Lazy<DirectoryInfo> _fetched = new(() => Directory.CreateTempSubdirectory("fabric-journals-"));
    private readonly Dictionary<NodeName, MemberEntry> _members =
        history.Members.Members.OrderBy(m => m.IsFormer).DistinctBy(m => m.Node).ToDictionary(m => m.Node);

    private readonly ConcurrentDictionary<NodeName, RestoredNode> _restored = [];

    public override bool IsLive => true;

    public override IEnumerable<string> Gaps => _restored.OrderBy(node => node.Key)
        .SelectMany(node => node.Value.JournalGaps, (node, gap) => $"node {node.Key}: {gap}").Concat(history.Gaps).Select(Wording.Sentence);

    /// <exception cref="CommandException">The agent does not answer.</exception>
    public static async Task<AgentEvidence> ConnectAsync(
        AgentClient agent, IReadOnlyDictionary<NodeName, string> known, EvidenceQuery range, CancellationToken cancellationToken)
    {
        var history = await ClusterHistory.OpenAsync(agent, new HistoryRange(range.Since, range.Until), cancellationToken);
        var departed = (await history.FindDepartedAsync())
            .Select(node => new KnownNode(node.Name, node.Addresses, node.PodCidrs) { LeftAt = history.LeftAt(node.Name) ?? node.To });
        return new AgentEvidence(agent, history, departed, known, range, cancellationToken);
    }

    public override Task<ImmutableArray<ConnectionEnd>> CurrentPodsAsync(string ns) =>
        IsHidden(ns) ? base.CurrentPodsAsync(ns) : _currentPods.GetOrAdd(ns, ListPodsAsync);

    public override async Task<IpAddress[]> LookUpAsync(string name)
    {
        // A team's question runs in a pod, whose resolver and search list would find other namespaces' Services.
        if (Team is not null && name.Split('.').Contains("svc"))
            return [];
        name = Team is null ? name : $"{name}.";
        try
        {
            return [.. (await Dns.GetHostAddressesAsync(name, Cancellation).WaitAsync(s_shortTimeout, Cancellation)).Select(IpAddress.From)];
        }
        catch (Exception e) when (e is SocketException or TimeoutException)
        {
            return [];
        }
    }

    public override Task<NodeName?> FindAnnouncerAsync(IpAddress address) => Subject.FindAnnouncerAsync(agent, address, Cancellation);

    public void Dispose()
    {
        history.Dispose();
        if (_fetched.IsValueCreated)
            _fetched.Value.Delete(recursive: true);
    }

    protected override async Task<T> ReadAsync<T>(NodeName node, EvidenceRoute<T> route, EvidenceQuery query)
    {
        if (await RestoreAsync(node) is not null)
            return WithEndedPods(await base.ReadAsync(node, route, query), node);
        var member = node == Home ? null : _members.GetValueOrDefault(node);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        if (member is { State: "unreachable" or "down" })
            timeout.CancelAfter(s_shortTimeout);
        try
        {
            return (await agent.GetAsync(PathOn(node, $"{route.Path}?{query.ToQueryString()}"), route.Json, timeout.Token)).Answer;
        }
        catch (OperationCanceledException) when (!Cancellation.IsCancellationRequested)
        {
            throw new CommandException(ExitCode.Unreachable, $"it is {member!.State}: {member.Reason}");
        }
        catch (CommandException e) when (e.IsNotFound)
        {
            // An agent of an earlier release can only send its journal.
            return await base.ReadAsync(node, route, query);
        }
    }

    protected override Task<ImmutableArray<NodeName>?> SearchIndexAsync(string ns, string prefix) =>
        history.SearchAsync(archive => archive.FindPodsAsync(ns, prefix, isPrefix: true, Cancellation));

    protected override async Task<string> FindJournalAsync(NodeName node) => await RestoreAsync(node) ?? known.GetValueOrDefault(node)
        ?? await FetchedJournals.FetchAsync(agent, node, PathOn(node, AdminPaths.Journal), Range.Since, _fetched.Value.FullName, Cancellation);

    private static ImmutableArray<KnownNode> NodesOf(MembersAnswer members) =>
    [
        .. members.Members.Where(m => !m.IsFormer).Select(m => new KnownNode(m.Node, m.UnderlayAddresses, m.PodCidrs))
            .Append(new KnownNode(members.Node, [], [])).DistinctBy(node => node.Name).OrderBy(node => node.Name != members.Node),
    ];

    private async Task<ImmutableArray<ConnectionEnd>> ListPodsAsync(string ns)
    {
        try
        {
            var path = $"{EvidenceRoutes.CurrentPodsPath}?namespace={Uri.EscapeDataString(ns)}";
            return (await agent.GetAsync(path, EvidenceAnswerJson.Default.PodList, Cancellation)).Answer.Pods;
        }
        catch (CommandException)
        {
            return [];
        }
    }

    /// <returns>The path of its journal; null if its agent is to be asked.</returns>
    private async Task<string?> RestoreAsync(NodeName node)
    {
        if (await history.RestoreAsync(node) is not { } restored)
            return null;
        if (restored.EndsAt is { } end)
            SetEnd(node, end, history.IsMember(node));
        return (_restored[node] = restored).Journal;
    }

    /// <summary>The pods of a deleted node have ended with it, although its journal does not say so.</summary>
    private T WithEndedPods<T>(T answer, NodeName node)
    {
        if (Nodes.FirstOrDefault(known => known.Name == node)?.LeftAt is not { } left || left > End)
            return answer;
        return answer switch
        {
            PodList list => (T)(object)new PodList(Ended(list.Pods)),
            NodeEvidence evidence => (T)(object)(evidence with { Pods = Ended(evidence.Pods) }),
            _ => answer,
        };

        ImmutableArray<ConnectionEnd> Ended(ImmutableArray<ConnectionEnd> pods) =>
            [.. pods.Select(pod => pod.Period.IsOpen ? pod with { Period = pod.Period with { To = left } } : pod)];
    }

    private string PathOn(NodeName node, string path) => node == Home ? path : AgentClient.On(node, path);
}
