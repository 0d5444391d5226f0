using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Actor;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Remoting;

namespace Fabric.Bench;

/// <summary>A cluster with the objects of a <see cref="ClusterLayout"/>, three real nodes, and <see cref="StandIns"/> for the others.</summary>
internal sealed partial class LargeCluster : IAsyncDisposable
{
    private const string Bridge = "br-fabric";
    private const string StandInAddress = "198.19.255.200";

    private readonly (string Name, FabricNode Node)[] _members;

    public LargeCluster(ClusterLayout layout)
    {
        (Layout, Leader) = (layout, new FabricNode());
        (Member, Client) = (Leader.AddPeer(), Leader.AddPeer());
        ControlPlane = new KubernetesCluster(Leader.Underlay);
        Server.StartWithin = TimeSpan.FromMinutes(5);
        Audit = new AuditLog(Server);
        Leader.Underlay.ConnectOutside(StandInAddress);
        var store = (ClusterStoreUri.Kubernetes)ClusterStoreUri.Parse(KubernetesCluster.StoreOf(Server.AdminKubeconfig));
        Api = Kubernetes.KubernetesApi.Open(store.Target, TimeProvider.System);
        _members = [("leader-001", Leader), ("member-001", Member)];
        StandIns = new StandIns(layout, IPAddress.Parse(StandInAddress), store, _members.ToImmutableDictionary(m => m.Name, m => AddressOf(m.Node)));
    }

    public ClusterLayout Layout { get; }

    public KubernetesCluster ControlPlane { get; }

    public LabKubernetes Server => ControlPlane.Server;

    public Kubernetes.KubernetesApi Api { get; }

    public AuditLog Audit { get; }

    public StandIns StandIns { get; }

    /// <summary>The first leader.</summary>
    public FabricNode Leader { get; }

    /// <summary>The leader's successor.</summary>
    public FabricNode Member { get; }

    public FabricNode Client { get; }

    public static Address AddressOf(FabricNode node) => AgentCluster.AddressOf(new IPEndPoint(node.Node.Address, NodeOptions.RemotingPort));

    /// <summary>How many of the stand-ins a node has flows to.</summary>
    public static int PeersOf(FabricNode node) => !File.Exists(Path.Combine(node.Node.Ovs.RunFolder, $"{Bridge}.mgmt")) ? 0 : int.Parse(
        FlowCount().Match(node.Node.Ovs.Ofctl("-O", "OpenFlow15", "dump-aggregate", Bridge,
            $"table={(int)PipelineTable.Forward},ip,nw_dst={ClusterLayout.StandInCidrs}")).Groups[1].Value, CultureInfo.InvariantCulture);

    /// <summary>Its TCP connections with other agents.</summary>
    public static int ConnectionsOf(FabricNode node) => node.Node.Namespace.Run("ss", "-Htn", "state", "established").Split('\n')
        .Count(line => line.Length > 0 && !line.Contains(KubernetesCluster.ApiAddress, StringComparison.Ordinal));

    /// <summary>Open vSwitch's counters of dropped packets, and those of its packet sockets.</summary>
    public static string DropsOf(FabricNode node) => string.Join(", ",
        DropCounter().Matches(node.Node.Ovs.Appctl("coverage/show") + node.Node.Namespace.Run("ss", "-0m"))
            .Select(m => $"{m.Groups["name"]} {m.Groups["count"]}"));

    public string NameOf(FabricNode node) => ControlPlane.NameOf(node);

    public bool ReachesAll(FabricNode node)
    {
        node.ThrowIfAgentEnded();
        return PeersOf(node) >= Layout.Nodes;
    }

    /// <summary>Installs the chart's objects, and starts everything but the client and the stand-ins' leases.</summary>
    public async Task StartAsync()
    {
        ControlPlane.Install();
        Results.Progress($"  writing {Layout.Nodes:n0} Nodes, {Layout.Pods:n0} pods, and {Layout.Apps:n0} Services and policies");
        await ClusterObjects.LoadAsync(Server, Layout);
        Results.Progress("  starting the API server");
        Server.Restart();
        Results.Progress("  starting the members");
        foreach (var (name, node) in _members)
        {
            Register(node, name);
            node.StartAgent();
            await Waiting.UntilAsync(() => Server.Kubectl("get", "leases", "-n", "fabric-system", "-o", "json").Split('\n')
                .Any(line => line.Contains($"{AddressOf(node)}", StringComparison.Ordinal) && line.Contains("epoch\\\":1", StringComparison.Ordinal)),
                "the agent is a member", TimeSpan.FromSeconds(1));
        }
        await StandIns.JoinAsync();
        await ClusterObjects.CopyNodeNetworkAsync(Server, Layout, NameOf(Member));
        // A name with which the client turns to the real member.
        Register(Client, Enumerable.Range(0, 1000).Select(n => $"client-{n:000}").First(name =>
        {
            var choice = new ContactSelector(name);
            choice.Update(StandIns.MemberAddresses);
            return choice.Current == AddressOf(Member);
        }));
    }

    public Task LabelAsync(string ns, string pod, string app) => Api.PatchAsync(PodObject.Resource, ns, pod,
        new ApiPatch.Merge(Encoding.UTF8.GetBytes($$"""{"metadata": {"labels": {"app": "{{app}}"} } }""")), null, CancellationToken.None);

    public async ValueTask DisposeAsync()
    {
        await StandIns.DisposeAsync();
        Api.Dispose();
        await ControlPlane.DisposeAsync();
        Array.ForEach([Client, Member, Leader], node => node.Dispose());
    }

    [GeneratedRegex(@"flow_count=(\d+)")]
    private static partial Regex FlowCount();

    [GeneratedRegex(@"(?<name>\w*drop\w*) .*total: (?<count>\d+)|(?<name>skmem).*,d(?<count>[1-9]\d*)")]
    private static partial Regex DropCounter();

    private void Register(FabricNode node, string name)
    {
        ControlPlane.Register(node, name);
        // Nothing forwards there, but the agent finds a route to each stand-in.
        node.Node.Namespace.Ip("route", "add", "198.18.0.0/16", "via", KubernetesCluster.ApiAddress);
    }
}
