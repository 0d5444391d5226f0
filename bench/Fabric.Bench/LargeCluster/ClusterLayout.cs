using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Bench;

/// <summary>
/// The names and addresses of a cluster with 30 pods on each node. A namespace has ten applications of 15 pods, each with a Service and a policy, and belongs
/// to one of 20 teams. Names and addresses of one kind have the same length, which <see cref="StoredTemplate"/> needs.
/// </summary>
/// <remarks>A policy lets in the namespace's next application. Every tenth also lets in an application of all namespaces of a team.</remarks>
internal sealed class ClusterLayout(int nodes)
{
    public const int PodsPerNode = 30, PodsPerApp = 15, AppsPerNamespace = 10, Teams = 20;

    /// <summary>Has the pod CIDRs of all nodes that are stand-ins, and no others.</summary>
    public const string StandInCidrs = "10.128.0.0/10";

    private readonly Dictionary<string, string> _digests = [];

    public int Nodes => nodes;

    public int Pods => nodes * PodsPerNode;

    public int Apps => Pods / PodsPerApp;

    public int Namespaces => Apps / AppsPerNamespace;

    public static string NodeName(int node) => $"node-{node:00000}";

    public static string NodeAddress(int node) => $"198.18.{Octets(node)}";

    public static string PodCidr(int node) => $"10.{Octets(node)}.0/24";

    public static string PodName(int pod) => $"pod-{pod:000000}";

    public static string NamespaceName(int ns) => $"ns-{ns:0000}";

    public static string NamespaceOf(int app) => NamespaceName(app / AppsPerNamespace);

    public static string AppName(int app) => $"app-{app % AppsPerNamespace}";

    public static string TeamName(int ns) => $"team-{ns % Teams:00}";

    public static string ClusterIp(int app) => $"10.96.{Octets(app)}";

    /// <param name="kind">Keeps the UIDs of different kinds apart.</param>
    public static string Uid(int kind, int number) => $"{kind:x8}-0000-4000-8000-{number:x12}";

    public static bool IsWide(int app) => (app / AppsPerNamespace + app) % AppsPerNamespace == 0;

    /// <summary>The team that a wide policy lets in.</summary>
    public static int AllowedTeam(int app) => app / (AppsPerNamespace * AppsPerNamespace) % Teams;

    public int NodeOf(int pod) => pod % nodes;

    public string PodAddress(int pod) => $"10.{Octets(NodeOf(pod))}.{100 + pod / nodes}";

    /// <summary>The sets that the policies of a node's pods name, each as an agent that has its members asks for it.</summary>
    public IEnumerable<string> SetsOf(int node)
    {
        foreach (var app in Enumerable.Range(0, PodsPerNode).Select(slot => (slot * nodes + node) / PodsPerApp))
        {
            var next = app - app % AppsPerNamespace + (app + 1) % AppsPerNamespace;
            yield return Set($"pods app={AppName(next)} in namespace {NamespaceOf(app)}", [next]);
            if (IsWide(app))
            {
                yield return Set($"pods app={AppName(app)} in namespaces team={TeamName(AllowedTeam(app))}", Enumerable.Range(0, Namespaces)
                    .Where(ns => ns % Teams == AllowedTeam(app)).Select(ns => ns * AppsPerNamespace + app % AppsPerNamespace));
            }
        }
    }

    private static string Octets(int number) => $"{128 + number / 128}.{128 + number % 128}";

    private string Set(string name, IEnumerable<int> apps)
    {
        if (!_digests.TryGetValue(name, out var digest))
        {
            var pods = apps.SelectMany(app => Enumerable.Range(app * PodsPerApp, PodsPerApp));
            _digests[name] = digest = PeerSetHistory.DigestOf([.. pods.Select(pod => new PolicyPeer(Cidr.Parse($"{PodAddress(pod)}/32")))]);
        }
        return $"{name}@{digest}";
    }
}
