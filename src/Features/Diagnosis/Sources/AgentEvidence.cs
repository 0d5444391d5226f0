using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Evidence from the running agents, through one admin socket.</summary>
/// <param name="known">Journals that need not be fetched.</param>
internal sealed class AgentEvidence(AgentClient agent, MembersAnswer members,
    IReadOnlyDictionary<NodeName, string> known, EvidenceQuery range, CancellationToken cancellationToken)
    : EvidenceSource(NodesOf(members), range, members.At, cancellationToken), IDisposable
{
    /// <summary>For a resolver, and for a node that the cluster already lists as unreachable.</summary>
    private static readonly TimeSpan s_shortTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, Task<ImmutableArray<ConnectionEnd>>> _currentPods = [];
    private readonly Lazy<DirectoryInfo> _fetched = new(() => Directory.CreateTempSubdirectory("fabric-journals-"));
    private readonly Dictionary<NodeName, MemberEntry> _members = members.Members.OrderBy(m => m.IsFormer).DistinctBy(m => m.Node).ToDictionary(m => m.Node);

    public override bool IsLive => true;

    /// <exception cref="CommandException">The agent does not answer.</exception>
    public static async Task<AgentEvidence> ConnectAsync(
        AgentClient agent, IReadOnlyDictionary<NodeName, string> known, EvidenceQuery range, CancellationToken cancellationToken)
    {
        var members = (await agent.GetAsync(AdminPaths.Members, AdminJson.Default.MembersAnswer, cancellationToken)).Answer;
        return new AgentEvidence(agent, members, known, range, cancellationToken);
    }

    public override Task<ImmutableArray<ConnectionEnd>> CurrentPodsAsync(string ns) => _currentPods.GetOrAdd(ns, ListPodsAsync);

    public override async Task<IpAddress[]> LookUpAsync(string name)
    {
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
        if (_fetched.IsValueCreated)
            _fetched.Value.Delete(recursive: true);
    }

    protected override async Task<T> ReadAsync<T>(NodeName node, EvidenceRoute<T> route, EvidenceQuery query)
    {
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

    protected override async Task<string> FindJournalAsync(NodeName node) => known.GetValueOrDefault(node)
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

    private string PathOn(NodeName node, string path) => node == Home ? path : AgentClient.On(node, path);
}
