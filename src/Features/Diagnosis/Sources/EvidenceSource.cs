using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A current or former node of the cluster, with its addresses.</summary>
internal sealed record KnownNode(NodeName Name, ImmutableArray<IpAddress> Addresses, ImmutableArray<Cidr> PodCidrs)
{
    /// <summary>Set for a deleted node, whose addresses another one may have now.</summary>
    public DateTimeOffset? LeftAt { get; init; }

    /// <summary>Reads a node and its peers from the final state of its journal.</summary>
    public static async Task<IEnumerable<KnownNode>> ReadAsync(NodeName node, NodeHistory history, CancellationToken cancellationToken)
    {
        var state = (await history.StateAtAsync(at: null, cancellationToken)).State;
        return state.Tunnels.Values.Select(tunnel => new KnownNode(tunnel.Peer, tunnel.Vteps.AddRange(tunnel.Addresses ?? []), tunnel.PodCidrs))
            .Prepend(new KnownNode(node, LocalNodeAddresses.Of(state.Bridge.Configured), state.Bridge.Configured?.PodCidrs ?? state.PodCidrs));
    }

    /// <summary>Whether the node itself has the address. Addresses 1 and 2 of each pod CIDR belong to the node's gateway device.</summary>
    public bool HasAddress(IpAddress address) =>
        Addresses.Contains(address) || PodCidrs.Any(cidr => cidr.Size > 2 && (cidr.At(1) == address || cidr.At(2) == address));

    /// <summary>The address with which it masquerades the clients of Services.</summary>
    public IpAddress? GatewayOf(bool isV6) =>
        PodCidrs.Where(cidr => cidr.IsV6 == isV6 && cidr.Size > 2).Select(cidr => (IpAddress?)cidr.At(1)).FirstOrDefault();
}

/// <summary>
/// Provides the nodes' evidence (pods, connection attempts, faults and Services) for one query. It caches responses, and tracks unresponsive nodes.
/// </summary>
/// <param name="nodes">The cheapest node to query comes first.</param>
/// <param name="now">The time of the newest evidence.</param>
internal abstract class EvidenceSource(ImmutableArray<KnownNode> nodes, EvidenceQuery range, DateTimeOffset now, CancellationToken cancellationToken)
{
    /// <summary>In a cluster of up to this size, a pod name is looked up on every node, which also finds pods that a scale-down has removed.</summary>
    private const int MaxNodesSearched = 32;

    private readonly ConcurrentDictionary<(NodeName Node, string Request), Task> _responses = [];

    // Both hold reasons. A missing node's evidence is incomplete. A failed node is missing too, and is not queried again.
    private readonly ConcurrentDictionary<NodeName, string> _missing = [], _failed = [];
    private readonly ConcurrentDictionary<NodeName, DateTimeOffset> _evidenceEnds = [];
    private TeamEvidence? _team;
    private ImmutableArray<PrefixOwner> _prefixes = [];

    public ImmutableArray<KnownNode> Nodes => nodes;

    public NodeName LocalNode => nodes[0].Name;

    public EvidenceQuery Range => range;

    public DateTimeOffset EndTime => range.Until ?? now;

    /// <summary>Whether the evidence comes from running agents.</summary>
    public virtual bool IsLive => false;

    /// <summary>Whether the query is about the present, so that the state of a node or a pod is evidence too.</summary>
    public bool IsPresent => IsLive && range.Until is null;

    /// <summary>The scope of a user who may see only one namespace (a team); null if the result may show the whole cluster.</summary>
    public TeamScope? Team => _team?.Scope;

    /// <summary>The pods and Services that the team's namespace had connections with; null if the query is not limited to a team.</summary>
    public TeamPeers? Contacts => _team?.Contacts;

    /// <summary>Whether there are too many nodes to look up a pod name on all of them.</summary>
    public bool IsLargeCluster => IsLive && nodes.Length > MaxNodesSearched;

    public CancellationToken Cancellation => cancellationToken;

    /// <summary>The nodes that did not respond, or whose newest evidence is missing, each with the reason.</summary>
    public IReadOnlyDictionary<NodeName, string> MissingNodes => _missing;

    /// <summary>A warning for each gap in the history of a deleted, reinstalled or archived node, and for each clock that is off.</summary>
    public virtual IEnumerable<EvidenceGap> Gaps => [];

    /// <summary>Selects, from an address's successive owners, the node that had it at a given time.</summary>
    public static KnownNode? OwnerAt(List<KnownNode> owners, DateTimeOffset time) => owners.Find(node => !(node.LeftAt < time)) ?? owners.LastOrDefault();

    /// <summary>The node whose own addresses or pod CIDRs include the address at the end of the range.</summary>
    public KnownNode? OwnerOf(IpAddress address) => OwnerAt(OwnersOf(address), EndTime);

    /// <summary>The nodes that have had an address, oldest first.</summary>
    public List<KnownNode> OwnersOf(IpAddress address) =>
    [
        .. nodes.Where(node => node.Addresses.Contains(address) || node.PodCidrs.Any(cidr => cidr.Contains(address)))
            .OrderBy(node => node.LeftAt ?? DateTimeOffset.MaxValue),
        .. _prefixes.Where(owner => owner.Prefix.Contains(address)).Select(owner => new KnownNode(owner.Node, [], []) { LeftAt = owner.Until }),
    ];

    /// <summary>Whether an address has its own host route, so that it follows its workload from node to node.</summary>
    public bool IsStaticAddress(IpAddress address) => _prefixes.Any(owner => owner.Prefix == new Cidr(address, address.Width));

    /// <summary>The journals of a node that was read from the archive, oldest first; none for other nodes.</summary>
    public virtual ImmutableArray<RestoredPeriod> PeriodsOf(NodeName node) => [];

    /// <summary>When a dead node's evidence ends; null for other nodes.</summary>
    public DateTimeOffset? EvidenceEndOf(NodeName node) => _evidenceEnds.TryGetValue(node, out var end) ? end : null;

    /// <summary>The prefixes that are no longer routed to a node.</summary>
    public IEnumerable<PrefixOwner> WithdrawalsFrom(NodeName node) => _prefixes.Where(owner => owner.Node == node && owner.Until is not null);

    /// <summary>When the cluster first freed addresses of a dead node, by deleting it or because of the out-of-service taint; null if it has not.</summary>
    public DateTimeOffset? GivenUpAt(NodeName node) => EvidenceEndOf(node) is not { } end ? null
        : WithdrawalsFrom(node).Select(owner => owner.Until).Concat(nodes.Where(known => known.Name == node).Select(known => known.LeftAt))
            .Where(time => time >= end).Min();

    /// <summary>The nodes that have had pods whose names begin with a prefix; null if there is no index, so that all nodes must be queried.</summary>
    public async Task<ImmutableArray<NodeName>?> FindPodsAsync(string ns, string prefix) =>
        IsHidden(ns) ? [.. _team!.Contacts.Nodes] : await SearchIndexAsync(ns, prefix);

    /// <summary>Whether the query is limited to a team, and the namespace is not the team's.</summary>
    public bool IsHidden(string ns) => Team is { } team && team.Namespace != ns;

    /// <summary>Limits all evidence to what a namespace-scoped user may see. Call it before the first query.</summary>
    public async Task RestrictToTeamAsync(TeamScope team)
    {
        _team = new TeamEvidence(team, new TeamPeers([]));
        var (query, flows) = (range with { Namespaces = [team.Namespace] }, new TeamFlows(team));
        var responses = await NodeQuery.ForEachAsync(
            await NodesOfAsync(team.Namespace), node => TryAsync(node, () => ReadAsync(node, EvidenceRoutes.Contacts, query)), Cancellation);
        _team = new TeamEvidence(team, new TeamPeers([.. responses.SelectMany(response => response?.Records ?? []).Where(flows.Includes)]));
    }

    /// <summary>Asks every node for all its addresses. Without this call, a node may be known only by its underlay addresses.</summary>
    public async Task ReadAllAddressesAsync()
    {
        var responses = await QueryAsync(nodes.Select(node => node.Name), EvidenceRoutes.Addresses, _ => range);
        AddAddresses(node => responses.GetValueOrDefault(node)?.Addresses ?? []);
    }

    /// <summary>As <see cref="ReadAllAddressesAsync"/>, but from what these nodes' journals know of their peers, so that no other node is asked.</summary>
    public async Task ReadPeerAddressesAsync(IEnumerable<NodeName> nodeNames)
    {
        foreach (var (node, journal) in await GetJournalsAsync(nodeNames))
        {
            var known = await TryAsync(node, async () =>
            {
                await using var history = await NodeHistory.OpenAsync(journal, Cancellation);
                return (await KnownNode.ReadAsync(node, history, Cancellation)).ToLookup(peer => peer.Name);
            });
            AddAddresses(name => known?[name].SelectMany(peer => peer.Addresses) ?? []);
        }
    }

    /// <returns>Null if the node does not answer.</returns>
    public Task<T?> QueryAsync<T>(NodeName node, EvidenceRoute<T> route, EvidenceQuery query)
        where T : class => GetCachedAsync(node, $"{route.Path}?{query.ToQueryString()}",
            async () => _team is null ? await ReadWithLostPodsAsync(node, route, query) : _team.Filter(await ReadWithLostPodsAsync(node, route, query), query));

    /// <summary>Queries several nodes, and omits those that don't respond.</summary>
    public async Task<Dictionary<NodeName, T>> QueryAsync<T>(IEnumerable<NodeName> nodeNames, EvidenceRoute<T> route, Func<NodeName, EvidenceQuery> query)
        where T : class
    {
        var responses = await NodeQuery.ForEachAsync(nodeNames.Distinct(), async node =>
            (Node: node, Result: await QueryAsync(node, route, query(node))), Cancellation);
        return responses.Where(a => a.Result is not null).ToDictionary(a => a.Node, a => a.Result!);
    }

    /// <summary>The paths of the available journals.</summary>
    public async Task<Dictionary<NodeName, string>> GetJournalsAsync(IEnumerable<NodeName> nodeNames)
    {
        var paths = await NodeQuery.ForEachAsync(
            nodeNames.Distinct(), async node => (Node: node, Path: await GetCachedAsync(node, "", () => FindJournalAsync(node))), Cancellation);
        return paths.Where(found => found.Path is not null).ToDictionary(found => found.Node, found => found.Path!);
    }

    /// <summary>The pods that the Kubernetes API has now; none if it can't be asked.</summary>
    public virtual Task<ImmutableArray<ConnectionEnd>> CurrentPodsAsync(string ns) => Task.FromResult(ImmutableArray<ConnectionEnd>.Empty);

    /// <summary>The present network of a pod or a node, towards a peer.</summary>
    /// <param name="address">The end's own address.</param>
    /// <param name="server">The port of which its sockets are read.</param>
    /// <param name="traces">Whether to wait a moment for packets that its firewall drops.</param>
    /// <returns>Null if it can't be read, or is hidden from the user.</returns>
    public Task<NetworkView?> ViewAsync(
        ConnectionEnd end, IpAddress address, IpAddress peer, (PacketProtocol Protocol, ushort Port)? server = null, bool traces = false)
    {
        if (end is not { Node: { } node, Period.IsOpen: true, Network: null } || Team?.Owns(end.Pod) == false)
            return Task.FromResult<NetworkView?>(null);
        var port = server is var (protocol, number) ? $"&protocol={(byte)protocol}&port={number}" : "";
        var query = $"address={address}&peer={peer}{port}{(end.Pod is null ? "&host=true" : "")}{(traces ? "&trace=true" : "")}";
        return AskAgentAsync(node, $"{EvidenceRoutes.NetworkPath}?{query}", EvidenceResultJson.Default.NetworkView);
    }

    /// <returns>Null if the Kubernetes API can't be asked, or the namespace is hidden from the user.</returns>
    public Task<SelectedPods?> SelectPodsAsync(string ns, string selector) => IsHidden(ns) ? Task.FromResult<SelectedPods?>(null) : AskAgentAsync(LocalNode,
        $"{EvidenceRoutes.SelectedPodsPath}?namespace={Uri.EscapeDataString(ns)}&selector={Uri.EscapeDataString(selector)}",
        EvidenceResultJson.Default.SelectedPods);

    /// <summary>Requests an admin route of a node's agent.</summary>
    /// <exception cref="CommandException">It does not answer, or refuses.</exception>
    public virtual Task<T> RequestAsync<T>(NodeName node, string path, JsonTypeInfo<T> json) =>
        throw new CommandException(ExitCode.Unreachable, "it needs the running agents, and only their files could be read");

    /// <summary>The addresses that a name has now; none if that is not known.</summary>
    public virtual Task<IpAddress[]> ResolveDnsAsync(string name) => Task.FromResult<IpAddress[]>([]);

    /// <summary>The node that announces a virtual IP now.</summary>
    public virtual Task<NodeName?> FindAnnouncerAsync(IpAddress address) => Task.FromResult<NodeName?>(null);

    protected virtual async Task<T> ReadAsync<T>(NodeName node, EvidenceRoute<T> route, EvidenceQuery query) =>
        (await GetJournalsAsync([node])).TryGetValue(node, out var journal)
            ? await Task.Run(() => route.ReadAsync(journal, query, Cancellation), Cancellation)
            : throw new HistoryException(_failed[node]);

    /// <inheritdoc cref="FindPodsAsync"/>
    protected virtual Task<ImmutableArray<NodeName>?> SearchIndexAsync(string ns, string prefix) => Task.FromResult<ImmutableArray<NodeName>?>(null);

    /// <summary>Reads the owners of the addresses outside the pod CIDRs. Call it before the first query.</summary>
    protected async Task ReadPrefixesAsync()
    {
        try
        {
            _prefixes = (await ReadAsync(LocalNode, EvidenceRoutes.Prefixes, range)).Owners;
        }
        catch (Exception e) when (e is CommandException or HistoryException or JournalException)
        {
            // The error may name files, which a namespace-scoped user must not see.
            _missing.TryAdd(LocalNode, "its journal can't be read");
        }
    }

    protected abstract Task<string> FindJournalAsync(NodeName node);

    /// <summary>Reads a present state. An agent of the last release lacks these routes, so a failure does not make its node missing.</summary>
    private Task<T?> AskAgentAsync<T>(NodeName node, string path, JsonTypeInfo<T> json)
        where T : class
    {
        return !IsPresent || _missing.ContainsKey(node) ? Task.FromResult<T?>(null) : (Task<T?>)_responses.GetOrAdd((node, path), _ => AskAsync());

        async Task<T?> AskAsync()
        {
            try
            {
                return await RequestAsync(node, path, json);
            }
            catch (CommandException)
            {
                return null;
            }
        }
    }

    private void AddAddresses(Func<NodeName, IEnumerable<IpAddress>> addressesOf) =>
        nodes = [.. nodes.Select(node => node with { Addresses = [.. node.Addresses.Union(addressesOf(node.Name))] })];

    /// <param name="isMember">Whether the node is still in the cluster. Its pods may then still run, so its later evidence counts as missing.</param>
    protected void SetEvidenceEnd(NodeName node, DateTimeOffset end, bool isMember)
    {
        _evidenceEnds[node] = end;
        if (isMember)
            _missing.TryAdd(node, $"its agent does not answer, so there is no data after {DiagnosisText.Time(end)}");
    }

    private async Task<T> ReadWithLostPodsAsync<T>(NodeName node, EvidenceRoute<T> route, EvidenceQuery query)
    {
        var result = await ReadAsync(node, route, query);
        return EvidenceEndOf(node) is { } end ? await new LostPods(this, node, end).EndInAsync(result) : result;
    }

    private async Task<IEnumerable<NodeName>> NodesOfAsync(string ns)
    {
        var all = nodes.Select(node => node.Name).Distinct();
        return IsLargeCluster
            ? all.Intersect((await SearchIndexAsync(ns, "") ?? []).Concat((await CurrentPodsAsync(ns)).Select(pod => pod.Node).OfType<NodeName>()))
            : all;
    }

    private Task<T?> GetCachedAsync<T>(NodeName node, string request, Func<Task<T>> read)
        where T : class => (Task<T?>)_responses.GetOrAdd((node, request), _ => TryAsync(node, read));

    private async Task<T?> TryAsync<T>(NodeName node, Func<Task<T>> read)
        where T : class
    {
        try
        {
            return _failed.ContainsKey(node) ? null : await read();
        }
        catch (Exception e) when (e is CommandException or HistoryException or JournalException)
        {
            _missing[node] = _failed.GetOrAdd(node, Team is null || e is CommandException ? e.Message.Split('\n')[0] : TeamScope.HiddenError);
            return null;
        }
    }
}
