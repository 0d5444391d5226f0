using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Bench;

/// <summary>The journals of a cluster's nodes after a day on which pods come and go, policies change and things break.</summary>
/// <remarks>
/// The same arguments give the same events. At 02:55 the databases of the namespace shop stop listening to their clients: a policy names another port than
/// before. At 07:40 somebody corrects it.
/// </remarks>
/// <param name="podsOfNode">How many there are on each node at any moment after the first minutes.</param>
/// <param name="events">How many all journals have together, at least.</param>
internal sealed class MadeUpCluster(int nodes, int podsOfNode, long events)
{
    public static readonly DateTimeOffset Start = new(2026, 5, 4, 0, 0, 0, TimeSpan.Zero);
    public static readonly DateTimeOffset Outage = Start.AddHours(2).AddMinutes(55);
    public static readonly DateTimeOffset Repair = Start.AddHours(7).AddMinutes(40);

    public const string OutageIn = "shop";

    private static readonly string[] s_teams =
        ["shop", "billing", "search", "media", "login", "mail", "maps", "chat", "ads", "audit", "fleet", "forum", "games", "jobs", "labs", "news", "orders",
            "press", "stock", "video"];

    public static ImmutableArray<string> Namespaces { get; } = [.. s_teams, .. s_teams.Select(t => $"{t}-staging")];

    /// <summary>What the page of a cluster is to cope with.</summary>
    public static MadeUpCluster Large => new(nodes: 200, podsOfNode: 50, events: 1_000_000);

    private readonly ImmutableArray<ClusterEventObserved> _happened = [.. Happened(nodes)];

    public int PodsOfNode => podsOfNode;

    public long EventsOfNode => events / nodes;

    /// <summary>What the cluster has decided, in order; every node has a copy.</summary>
    public IReadOnlyList<ClusterEventObserved> Happened() => _happened;

    public IEnumerable<int> Nodes => Enumerable.Range(1, nodes);

    public static NodeName NameOf(int node) => new($"node-{node:d3}");

    public static string UidOf(int node) => $"uid-{node:d3}";

    public static IpAddress VtepOf(int node) => IpAddress.Parse($"192.0.2.{node}");

    public static Cidr PodCidrOf(int node) => Cidr.Parse($"10.244.{node}.0/24");

    /// <summary>The agents of these nodes are away for some minutes.</summary>
    public static bool IsAwayOnce(int node) => node % 20 == 11;

    public static DateTimeOffset AwayAt(int node) => Start.AddHours(9).AddMinutes(node);

    /// <summary>Databases of a namespace are reached by its pods at one port.</summary>
    public static PolicyDefinition PolicyOf(string ns, int port)
    {
        using var spec = JsonDocument.Parse($$$"""
            {"podSelector":{"matchLabels":{"app":"db"}},"policyTypes":["Ingress"],
             "ingress":[{"from":[{"ipBlock":{"cidr":"10.244.0.0/16"}}],"ports":[{"port":{{{port}}}}]}]}
            """);
        return PolicyReader.Read(new NetworkPolicyObject(new ObjectMeta("db", ns), spec.RootElement.Clone()));
    }

    /// <summary>Writes <c>FOLDER/NODE/journal.db</c>, and beside each the node's flow records.</summary>
    /// <returns>How many events there are.</returns>
    public async Task<long> WriteAsync(string folder)
    {
        var written = new MadeUpNode[nodes];
        var done = 0;
        await Parallel.ForEachAsync(Nodes, async (number, _) =>
        {
            var place = Directory.CreateDirectory(Path.Combine(folder, NameOf(number).Value)).FullName;
            await using var node = written[number - 1] = new MadeUpNode(this, number, place);
            await node.LiveAsync();
            if (Interlocked.Increment(ref done) % 20 == 0)
                Results.Progress($"{done} nodes");
        });
        MadeUpFlowRecords.Write(written);
        return written.Sum(n => n.Events);
    }

    private static IEnumerable<ClusterEventObserved> Happened(int nodes)
    {
        var numbers = new Dictionary<PersistenceId, long>();
        var (members, blocks, mesh) = (Membership.Id("default"), PodCidr.Id("default"), VtepMesh.Id("default"));
        for (var n = 1; n <= nodes; n++)
        {
            var (name, uid, at) = (NameOf(n), UidOf(n), Start.AddMilliseconds(100 * n));
            yield return Copy(members, at, new MembershipEvent.MemberJoining(name, uid, 1, [VtepOf(n)], [VtepOf(n)], "0.1.0", 1, at));
            yield return Copy(members, at, new MembershipEvent.MemberUp(name, 1, "its lease is held", at));
            yield return Copy(blocks, at, new PodCidrEvent.PodCidrAssigned(name, uid, [PodCidrOf(n)]));
            yield return Copy(mesh, at, new MeshEvent.VtepJoined(name, uid, [VtepOf(n)], [PodCidrOf(n)], n));
        }
        foreach (var n in Enumerable.Range(1, nodes).Where(IsAwayOnce))
        {
            yield return Copy(members, AwayAt(n), new MembershipEvent.MemberUnreachable(NameOf(n), 1, "its lease ran out", AwayAt(n)));
            var back = AwayAt(n).AddMinutes(4);
            yield return Copy(members, back, new MembershipEvent.MemberRestarted(
                NameOf(n), UidOf(n), 2, [VtepOf(n)], [VtepOf(n)], "0.1.0", 1, back));
            yield return Copy(members, back, new MembershipEvent.MemberUp(NameOf(n), 2, "its lease is held", back));
        }

        ClusterEventObserved Copy(PersistenceId source, DateTimeOffset at, IEvent e)
        {
            using var payload = JsonDocument.Parse(ClusterEvents.Catalog.Encode(e));
            var number = numbers[source] = numbers.GetValueOrDefault(source) + 1;
            return new ClusterEventObserved(source, number, ClusterEvents.Catalog.ManifestOf(e), new Hlc(at.ToUnixTimeMilliseconds(), 0),
                payload.RootElement.Clone(), e.Describe());
        }
    }
}
