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

/// <summary>A kube-apiserver and etcd with the objects of a <see cref="ClusterLayout"/>, three real nodes, and <see cref="StandIns"/> for the others.</summary>
internal sealed partial class LargeCluster : IAsyncDisposable
{
    public const string Namespace = "bench";

    private const string Bridge = "br-fabric";
    private const string ApiAddress = "198.19.255.210", StandInAddress = "198.19.255.200";

    private readonly PodNamespaces _pods = new();
    private readonly Dictionary<FabricNode, string> _names = [];
    private readonly LabRelay _relay;

    public LargeCluster(ClusterLayout layout)
    {
        (Layout, Leader) = (layout, new FabricNode());
        (Member, Client) = (Leader.AddPeer(), Leader.AddPeer());
        Server = LabKubernetes.Start(ApiAddress);
        Server.StartWithin = TimeSpan.FromMinutes(5);
        Audit = new AuditLog(Server);
        Leader.Underlay.ConnectOutside(StandInAddress);
        Leader.Underlay.Namespace.Ip("address", "add", $"{ApiAddress}/24", "dev", LabUnderlay.Device);
        _relay = new LabRelay(Leader.Underlay.Namespace, IPAddress.Parse(ApiAddress), Server.Port, Server.Port);
        var store = (ClusterStoreUri.Kubernetes)ClusterStoreUri.Parse(StoreOf(Server.AdminKubeconfig));
        Api = Kubernetes.KubernetesApi.Open(store.Place, TimeProvider.System);
        (_names[Leader], _names[Member]) = ("leader-001", "member-001");
        StandIns = new StandIns(layout, IPAddress.Parse(StandInAddress), store, _names.ToImmutableDictionary(n => n.Value, n => AddressOf(n.Key)));
    }

    public ClusterLayout Layout { get; }

    public LabKubernetes Server { get; }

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
        .Count(line => line.Length > 0 && !line.Contains(ApiAddress, StringComparison.Ordinal));

    /// <summary>Open vSwitch's counters of dropped packets, and those of its packet sockets.</summary>
    public static string DropsOf(FabricNode node) => string.Join(", ",
        DropCounter().Matches(node.Node.Ovs.Appctl("coverage/show") + node.Node.Namespace.Run("ss", "-0m"))
            .Select(m => $"{m.Groups["name"]} {m.Groups["count"]}"));

    public string NameOf(FabricNode node) => _names[node];

    /// <summary>Installs the chart's objects, and starts everything but the client and the stand-ins' leases.</summary>
    public async Task StartAsync()
    {
        var manifests = Path.Combine(LabCheckout.Root, "k8s", "base");
        string[] files = [.. Directory.GetFiles(Path.Combine(manifests, "crds")), .. ((string[])["namespace", "rbac", "secret"]).Select(n => $"{manifests}/{n}.yaml")];
        Server.Apply(string.Join("\n---\n", files.Select(File.ReadAllText)));
        Server.Kubectl("create", "clusterrolebinding", AuditLog.Group, "--clusterrole=fabric-node", $"--group={AuditLog.Group}");
        Server.Kubectl("create", "rolebinding", AuditLog.Group, "-n", "fabric-system", "--role=fabric-node", $"--group={AuditLog.Group}");
        Server.Kubectl("create", "namespace", Namespace);
        Results.Progress($"  writing {Layout.Nodes:n0} Nodes, {Layout.Pods:n0} pods, and {Layout.Apps:n0} Services and policies");
        await ClusterObjects.LoadAsync(Server, Layout);
        Results.Progress("  starting the API server");
        Server.Restart();
        Results.Progress("  starting the members");
        foreach (var node in (FabricNode[])[Leader, Member])
        {
            Register(node);
            node.StartAgent();
            await Waiting.UntilAsync(() => Server.Kubectl("get", "leases", "-n", "fabric-system", "-o", "json").Split('\n')
                .Any(line => line.Contains($"{AddressOf(node)}", StringComparison.Ordinal) && line.Contains("epoch\\\":1", StringComparison.Ordinal)),
                "the agent is a member", TimeSpan.FromSeconds(1));
        }
        await StandIns.JoinAsync();
        await ClusterObjects.CopyNodeNetworkAsync(Server, Layout, NameOf(Member));
        // A name with which the client turns to the real member.
        _names[Client] = Enumerable.Range(0, 1000).Select(n => $"client-{n:000}").First(name =>
        {
            var choice = new MemberChoice(name);
            choice.Update(StandIns.MemberAddresses);
            return choice.Current == AddressOf(Member);
        });
        Register(Client);
    }

    /// <summary>Creates a pod in <see cref="Namespace"/> and attaches it, as a scheduler and a kubelet would.</summary>
    public (LabNamespace Sandbox, IPAddress Address) AddPod(FabricNode node, string name, string app)
    {
        Server.Apply(ObjectManifests.Pod(Namespace, name, NameOf(node), app));
        node.Cni.PodUids[name] = Server.Kubectl("get", "pod", name, "-n", Namespace, "-o", "jsonpath={.metadata.uid}");
        var sandbox = _pods.Take();
        node.Cni.Add(name, sandbox);
        var address = PodAddress().Match(sandbox.Ip("-4", "address", "show", "eth0")).Groups[1].Value;
        Server.Kubectl("patch", "pod", name, "-n", Namespace, "--subresource=status", "--type=merge", "-p", ObjectManifests.PodStatus(address, $"{node.Node.Address}"));
        return (sandbox, IPAddress.Parse(address));
    }

    public Task LabelAsync(string ns, string pod, string app) => Api.PatchAsync(PodObject.Resource, ns, pod,
        new ApiPatch.Merge(Encoding.UTF8.GetBytes($$"""{"metadata": {"labels": {"app": "{{app}}"} } }""")), null, CancellationToken.None);

    public async ValueTask DisposeAsync()
    {
        await StandIns.DisposeAsync();
        Array.ForEach([Client, Member, Leader], node => node.KillAgent());
        Api.Dispose();
        await _relay.DisposeAsync();
        Server.Dispose();
        _pods.Dispose();
        Array.ForEach([Client, Member, Leader], node => node.Dispose());
    }

    private static string StoreOf(string kubeconfig) => $"kubernetes:?namespace=fabric-system&kubeconfig={kubeconfig}";

    [GeneratedRegex(@"flow_count=(\d+)")]
    private static partial Regex FlowCount();

    [GeneratedRegex(@"(?<name>\w*drop\w*) .*total: (?<count>\d+)|(?<name>skmem).*,d(?<count>[1-9]\d*)")]
    private static partial Regex DropCounter();

    [GeneratedRegex(@"inet ([\d.]+)")]
    private static partial Regex PodAddress();

    /// <summary>Creates the Node, and gives its agent the chart's options and permissions.</summary>
    private void Register(FabricNode node)
    {
        Server.Apply(ObjectManifests.Node(NameOf(node), $"{node.Node.Address}", $"10.255.{node.Node.Index}.0/24"));
        // Nothing forwards there, but the agent finds a route to each stand-in.
        node.Node.Namespace.Ip("route", "add", "198.18.0.0/16", "via", ApiAddress);
        node.Options.AddRange(
        [
            "--node-name", NameOf(node), "--cluster-store", StoreOf(Server.KubeconfigFor(NameOf(node), AuditLog.Group)), "--pod-cidr-source", "kubernetes",
            "--node-prefix-length", "24", "--service-cidr", "10.96.0.0/16", "--log-level", "information",
        ]);
    }
}
