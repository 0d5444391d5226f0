using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>Fills an API server with the objects of a <see cref="ClusterLayout"/>. A pod takes about 6 kB of JSON, and a Node 10 kB.</summary>
internal static class ClusterObjects
{
    private const string Node = "node-99999", NodeAddress = "198.18.255.254", PodCidr = "10.255.254.0/24", Namespace = "ns-9999", Team = "team-99";
    private const string App = "app-9", NextApp = "app-8", Pod = "pod-999999", PodAddress = "10.255.254.254", ClusterIp = "10.96.255.254";
    private const int NodeKind = 1, PodKind = 2, NamespaceKind = 3, ServiceKind = 4, SliceKind = 5, PolicyKind = 6, AddressKind = 7;

    public static string NodeUid(int node) => ClusterLayout.Uid(NodeKind, node);

    /// <summary>Leaves the API server stopped, so that it reads the objects in one pass when it starts again.</summary>
    public static async Task LoadAsync(LabKubernetes cluster, ClusterLayout layout)
    {
        cluster.Apply(string.Join("\n---\n",
            ObjectManifests.Node(Node, NodeAddress, PodCidr), ObjectManifests.Namespace(Namespace, Team), ObjectManifests.Pod(Namespace, Pod, Node, App),
            ObjectManifests.Service(Namespace, App, ClusterIp), ObjectManifests.Slice(Namespace, App, Endpoints()),
            ObjectManifests.Policy(Namespace, App, App, NextApp, team: null), ObjectManifests.Policy(Namespace, $"wide-{App}", App, NextApp, Team)));
        cluster.Kubectl("patch", "pod", Pod, "-n", Namespace, "--subresource=status", "--type=merge", "-p", ObjectManifests.PodStatus(PodAddress, NodeAddress));
        var apps = Enumerable.Range(0, layout.Apps).ToArray();
        Func<Task>[] copies =
        [
            Copy($"minions/{Node}", ["node", Node], NodeKind, [Node, NodeAddress, PodCidr], Enumerable.Range(0, layout.Nodes),
                n => [ClusterLayout.NodeName(n), ClusterLayout.NodeAddress(n), ClusterLayout.PodCidr(n)]),
            Copy($"namespaces/{Namespace}", ["namespace", Namespace], NamespaceKind, [Namespace, Team], Enumerable.Range(0, layout.Namespaces),
                n => [ClusterLayout.NamespaceName(n), ClusterLayout.TeamName(n)]),
            Copy($"pods/{Namespace}/{Pod}", ["pod", Pod], PodKind, [Namespace, App, Pod, Node, PodAddress], Enumerable.Range(0, layout.Pods),
                p => [.. Names(p / ClusterLayout.PodsPerApp), .. PodTexts(p)]),
            Copy($"services/specs/{Namespace}/{App}", ["service", App], ServiceKind, [Namespace, App, ClusterIp], apps,
                a => [.. Names(a), ClusterLayout.ClusterIp(a)]),
            Copy($"ipaddresses/{ClusterIp}", ["ipaddress", ClusterIp], AddressKind, [Namespace, App, ClusterIp], apps,
                a => [.. Names(a), ClusterLayout.ClusterIp(a)]),
            Copy($"endpointslices/{Namespace}/{App}", ["endpointslice", App], SliceKind, [Namespace, App, .. Endpoints().SelectMany(e => e)], apps,
                a => [.. Names(a), .. Enumerable.Range(a * ClusterLayout.PodsPerApp, ClusterLayout.PodsPerApp).SelectMany(PodTexts)]),
            Policies(App, apps.Where(a => !ClusterLayout.IsWide(a))),
            Policies($"wide-{App}", apps.Where(ClusterLayout.IsWide)),
        ];
        cluster.Kill();
        foreach (var copy in copies)
            await copy();

        string[] Names(int app) => [ClusterLayout.NamespaceOf(app), ClusterLayout.AppName(app)];

        string[] PodTexts(int pod) => [ClusterLayout.PodName(pod), ClusterLayout.NodeName(layout.NodeOf(pod)), layout.PodAddress(pod)];

        Func<Task> Policies(string name, IEnumerable<int> numbers) =>
            Copy($"networkpolicies/{Namespace}/{name}", ["networkpolicy", name], PolicyKind, [Namespace, App, NextApp, Team], numbers,
                a => [.. Names(a), ClusterLayout.AppName(a + 1), ClusterLayout.TeamName(ClusterLayout.AllowedTeam(a))]);

        Func<Task> Copy(string path, string[] named, int kind, string[] placeholders, IEnumerable<int> numbers, Func<int, string[]> texts)
        {
            var uid = cluster.Kubectl(["get", .. named, "-n", Namespace, "-o", "jsonpath={.metadata.uid}"]);
            return async () =>
            {
                var template = await StoredTemplate.ReadAsync(cluster, path);
                await template.CopyAsync([uid, .. placeholders], numbers.Select(n => (string[])[ClusterLayout.Uid(kind, n), .. texts(n)]));
                await template.DeleteAsync();
            };
        }
    }

    /// <summary>Gives each stand-in a NodeNetwork like the one that a real agent has written.</summary>
    public static async Task CopyNodeNetworkAsync(LabKubernetes cluster, ClusterLayout layout, string node)
    {
        var template = await StoredTemplate.ReadAsync(cluster, $"fabric.cni.dev/nodenetworks/{node}");
        await template.CopyAsync([node], Enumerable.Range(0, layout.Nodes).Select(n => (string[])[ClusterLayout.NodeName(n)]));
    }

    /// <summary>The placeholders for the pod, node and address of each endpoint of a slice.</summary>
    private static string[][] Endpoints() =>
        [.. Enumerable.Range(10, ClusterLayout.PodsPerApp).Select(n => (string[])[$"pod-9999{n}", $"node-999{n}", $"10.255.254.1{n}"])];
}
