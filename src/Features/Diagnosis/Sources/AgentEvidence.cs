using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Reads pods, connection attempts, faults and Services for <c>fabric why</c> from agents and the history server, via one admin socket.</summary>
/// <param name="departed">Deleted nodes, and the former installations of reinstalled ones.</param>
/// <param name="localJournals">Journals that need not be fetched.</param>
internal sealed class AgentEvidence(AgentClient agent, ClusterHistory history, IEnumerable<KnownNode> departed,
    IReadOnlyDictionary<NodeName, string> localJournals, EvidenceQuery range, CancellationToken cancellationToken)
    : EvidenceSource(NodesOf(history.Members).AddRange(departed), range, history.Members.At, cancellationToken), IDisposable
{
    /// <summary>The timeout for DNS lookups, and for a node that the cluster already lists as unreachable.</summary>
    private static readonly TimeSpan s_shortTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, Task<ImmutableArray<ConnectionEnd>>> _currentPods = [];
    private readonly Lazy<DirectoryInfo> _downloadFolder = new(() => Directory.CreateTempSubdirectory("fabric-journals-"));
    private readonly Dictionary<NodeName, MemberEntry> _members =
        history.Members.Members.OrderBy(m => m.IsFormer).DistinctBy(m => m.Node).ToDictionary(m => m.Node);

    private readonly ConcurrentDictionary<NodeName, RestoredNode> _restored = [];
    private readonly NodeClocks _clocks = new();

    public override bool IsLive => true;

    public override IEnumerable<EvidenceGap> Gaps => _restored.OrderBy(node => node.Key)
        .SelectMany(node => node.Value.Gaps, (node, gap) => gap with { Text = $"node {node.Key}: {gap}" }).Concat(history.Gaps).Select(EvidenceGap.Of)
        .Concat(_clocks.Gaps(LocalNode));

    /// <exception cref="CommandException">The agent does not answer.</exception>
    public static async Task<AgentEvidence> ConnectAsync(
        AgentClient agent, IReadOnlyDictionary<NodeName, string> localJournals, EvidenceQuery range, CancellationToken cancellationToken)
    {
        var history = await ClusterHistory.OpenAsync(agent, new HistoryRange(range.Since, range.Until), cancellationToken);
        var departed = (await history.FindDeletedNodesAsync())
            .Select(node => new KnownNode(node.Name, node.Addresses, node.PodCidrs) { LeftAt = history.LeftAt(node.Name) ?? node.To });
        // A reinstalled node may have had other addresses.
        var reinstalled = history.Members.Members.Where(m => m.IsFormer && m.Since >= range.Since && history.IsMember(m.Node))
            .Select(m => new KnownNode(m.Node, m.UnderlayAddresses, m.PodCidrs) { LeftAt = m.Since });
        var source = new AgentEvidence(agent, history, departed.Concat(reinstalled), localJournals, range, cancellationToken);
        await source.ReadPrefixesAsync();
        return source;
    }

    public override Task<ImmutableArray<ConnectionEnd>> CurrentPodsAsync(string ns) =>
        IsHidden(ns) ? base.CurrentPodsAsync(ns) : _currentPods.GetOrAdd(ns, ListPodsAsync);

    public override async Task<IpAddress[]> ResolveDnsAsync(string name)
    {
        // For a team (a namespace-scoped user), skip cluster names and the search list: they would reveal other namespaces' Services.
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

    public override ImmutableArray<RestoredPeriod> PeriodsOf(NodeName node) => _restored.GetValueOrDefault(node)?.Periods ?? [];

    public override Task<NodeName?> FindAnnouncerAsync(IpAddress address) => QuerySubject.FindAnnouncerAsync(agent, address, Cancellation);

    public override async Task<T> RequestAsync<T>(NodeName node, string path, JsonTypeInfo<T> json)
    {
        var member = node == LocalNode ? null : _members.GetValueOrDefault(node);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        if (member is { State: "unreachable" or "down" })
            timeout.CancelAfter(s_shortTimeout);
        try
        {
            return (await agent.GetAsync(PathOn(node, path), json, timeout.Token)).Answer;
        }
        catch (OperationCanceledException) when (!Cancellation.IsCancellationRequested)
        {
            throw new CommandException(ExitCode.Unreachable, $"it is {member!.State}: {member.Reason}");
        }
    }

    public void Dispose()
    {
        history.Dispose();
        if (_downloadFolder.IsValueCreated)
            _downloadFolder.Value.Delete(recursive: true);
    }

    protected override async Task<T> ReadAsync<T>(NodeName node, EvidenceRoute<T> route, EvidenceQuery query)
    {
        if (await RestoreAsync(node) is not null)
        {
            var restored = new RestoredEvidence(_restored[node], Nodes.Where(n => n.Name == node).Max(n => n.LeftAt), !history.IsMember(node));
            return await Task.Run(() => restored.ReadAsync(route, query, Cancellation), Cancellation);
        }

        try
        {
            return await QueryAgentAsync(node, route, query);
        }
        catch (CommandException)
        {
            if (await history.RestoreAfterFailureAsync(node) is null)
                throw;
            return await ReadAsync(node, route, query);
        }
    }

    protected override Task<ImmutableArray<NodeName>?> SearchIndexAsync(string ns, string prefix) =>
        history.SearchAsync(archive => archive.FindPodsAsync(ns, prefix, isPrefix: true, Cancellation));

    protected override async Task<string> FindJournalAsync(NodeName node)
    {
        try
        {
            return await RestoreAsync(node) ?? localJournals.GetValueOrDefault(node)
                ?? await FetchedJournals.FetchAsync(agent, node, PathOn(node, AdminPaths.Journal), Range.Since, _downloadFolder.Value.FullName, Cancellation);
        }
        catch (CommandException)
        {
            if (await history.RestoreAfterFailureAsync(node) is null)
                throw;
            return (await RestoreAsync(node))!;
        }
    }

    private static ImmutableArray<KnownNode> NodesOf(MembersResult members) =>
    [
        .. members.Members.Where(m => !m.IsFormer).Select(m => new KnownNode(m.Node, m.UnderlayAddresses, m.PodCidrs))
            .Append(new KnownNode(members.Node, [], [])).DistinctBy(node => node.Name).OrderBy(node => node.Name != members.Node),
    ];

    private async Task<T> QueryAgentAsync<T>(NodeName node, EvidenceRoute<T> route, EvidenceQuery query)
    {
        var asked = DateTimeOffset.UtcNow;
        var answer = await RequestAsync(node, $"{route.Path}?{query.ToQueryString()}", route.Json);
        if (answer is NodeAnswer { Now: { } now })
            _clocks.Add(node, now, new Period(asked, DateTimeOffset.UtcNow));
        return answer;
    }

    private async Task<ImmutableArray<ConnectionEnd>> ListPodsAsync(string ns)
    {
        try
        {
            var path = $"{EvidenceRoutes.CurrentPodsPath}?namespace={Uri.EscapeDataString(ns)}";
            return (await agent.GetAsync(path, EvidenceResultJson.Default.PodList, Cancellation)).Answer.Pods;
        }
        catch (CommandException)
        {
            return [];
        }
    }

    /// <returns>The path of the restored journal; null if the node's agent should be queried instead.</returns>
    private async Task<string?> RestoreAsync(NodeName node)
    {
        if (await history.RestoreAsync(node) is not { } restored)
            return null;
        if (restored.EndsAt is { } end)
            SetEvidenceEnd(node, end, history.IsMember(node));
        return (_restored[node] = restored).Journal;
    }

    private string PathOn(NodeName node, string path) => node == LocalNode ? path : AgentClient.ProxyPath(node, path);
}
