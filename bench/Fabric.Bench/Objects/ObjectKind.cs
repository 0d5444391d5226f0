using Fabric.Bgp;
using Fabric.Cluster;
using Fabric.Egress;
using Fabric.IpPools;
using Fabric.IpPools.Agent;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.Bench;

/// <summary>A kind of object in <see cref="ObjectsBenchmark"/>. The work that one object causes does not depend on the number of objects.</summary>
/// <param name="plural">The objects' resource. They are named <c>o0</c>, <c>o1</c> and so on.</param>
internal abstract class ObjectKind(string name, string plural)
{
    public static ObjectKind[] All { get; } =
        [new Policies(), new Labels(), new PlainServices(), new Endpoints(), new LoadBalancers(), new Claims(), new EgressIps(), new BgpPeers()];

    public string Name => name;

    public virtual int MaxCount => int.MaxValue;

    public virtual bool NeedsBgp => false;

    /// <summary>Creates what the objects refer to.</summary>
    public abstract void Prepare(BurstNode node, int count);

    /// <param name="version">0 creates the object, and 1 changes it.</param>
    public abstract void Put(BurstNode node, int i, int count, int version);

    public virtual void Delete(BurstNode node, int i) => node.Delete(plural, $"o{i}");

    public abstract bool IsInEffect(BurstNode node, int count, int version);

    public abstract bool IsGone(BurstNode node, int count);

    private static string Address(string prefix, int i) => $"{prefix}.{1 + i / 250}.{1 + i % 250}";

    private static void Times(int count, Action<int> action)
    {
        for (var i = 0; i < count; i++)
            action(i);
    }

    private static void PutPolicy(BurstNode node, string name, string server, string client, int port) => node.Put("networkpolicies", name, $$$"""
        'spec': {'podSelector': {'matchLabels': {'app': '{{{server}}}'}},
                 'ingress': [{'from': [{'podSelector': {'matchLabels': {'app': '{{{client}}}'}} }], 'ports': [{'protocol': 'UDP', 'port': {{{port}}} }]}]}
        """);

    private static void PutService(BurstNode node, int i, string type, int port) => node.Put("services", $"o{i}",
        $"'spec': {{'type': '{type}', 'clusterIPs': ['{Address("10.96", i)}'], 'ports': [{{'name': 'http', 'port': {port}, 'protocol': 'TCP'}}]}}");

    private static void PutSlice(BurstNode node, int i, int endpoints) => node.Put("endpointslices", $"o{i}",
        "'addressType': 'IPv4', 'ports': [{'name': 'http', 'port': 8080, 'protocol': 'TCP'}], "
        + $"'endpoints': [{string.Join(", ", Enumerable.Range(0, endpoints).Select(e => $"{{'addresses': ['{Address($"172.{16 + e}", i)}']}}"))}]",
        $"'kubernetes.io/service-name': 'o{i}'");

    private static void PutAddressPool(BurstNode node) => node.Put("addresspools", "public", "'spec': {'addresses': ['198.18.0.1-198.19.255.254']}");

    /// <summary>Each selects ten local pods, and admits ten others at a port of its own. A change moves the port.</summary>
    private sealed class Policies() : ObjectKind("policies", "networkpolicies")
    {
        public override void Prepare(BurstNode node, int count) => node.StartPods();

        public override void Put(BurstNode node, int i, int count, int version) =>
            PutPolicy(node, $"o{i}", $"a{i % 10}", $"a{i / 10 % 10}", 1 + i + version * count);

        public override bool IsInEffect(BurstNode node, int count, int version) =>
            node.State.Policies.Rules.Values.Count(rule => rule.Ports is [var port] && port.First > version * count) == count;

        public override bool IsGone(BurstNode node, int count) => node.State.Policies.Rules.IsEmpty;
    }

    /// <summary>Pods of other nodes, in workloads of ten. Each workload is the peer of one policy. A change moves the pod to the next workload.</summary>
    private sealed class Labels() : ObjectKind("labels", "pods")
    {
        public override void Prepare(BurstNode node, int count)
        {
            node.StartPods();
            Times(count / 10 + 1, i => PutPolicy(node, $"w{i}", $"a{i % 10}", $"w{i}", 1 + i));
        }

        public override void Put(BurstNode node, int i, int count, int version) => node.PutPod($"o{i}", "node-b", $"w{i / 10 + version}", Address("10.244", i));

        public override bool IsInEffect(BurstNode node, int count, int version) => Members(node, "app=w") == count
            && Members(node, $"app=w{(count - 1) / 10 + version} ") == (count - 1) % 10 + 1 && Members(node, "app=w0 ") == 10 * (1 - version);

        public override bool IsGone(BurstNode node, int count) => Members(node, "app=w") == 0;

        private static int Members(BurstNode node, string selector) =>
            node.State.Policies.Sets.Where(set => set.Key.Contains(selector, StringComparison.Ordinal)).Sum(set => set.Value.Count);
    }

    /// <summary>Each has two endpoints. A change moves the port.</summary>
    private sealed class PlainServices() : ObjectKind("services", "services")
    {
        public override void Prepare(BurstNode node, int count) => Times(count, i => PutSlice(node, i, 2));

        public override void Put(BurstNode node, int i, int count, int version) => PutService(node, i, "ClusterIP", 80 + version);

        public override bool IsInEffect(BurstNode node, int count, int version) => node.State.Services.Frontends.Count(f => f.Port == 80 + version) == count;

        public override bool IsGone(BurstNode node, int count) => !node.State.Services.Frontends.Any();
    }

    /// <summary>One EndpointSlice for each Service. A change adds a third endpoint.</summary>
    private sealed class Endpoints() : ObjectKind("endpoints", "endpointslices")
    {
        public override void Prepare(BurstNode node, int count) => Times(count, i => PutService(node, i, "ClusterIP", 80));

        public override void Put(BurstNode node, int i, int count, int version) => PutSlice(node, i, 2 + version);

        public override bool IsInEffect(BurstNode node, int count, int version) =>
            node.State.Services.Frontends.Count(f => f.Endpoints.Length == 2 + version) == count;

        public override bool IsGone(BurstNode node, int count) => node.State.Services.Frontends.All(f => f.Endpoints.IsEmpty);
    }

    /// <summary>Services of type LoadBalancer, until the node announces their addresses. A change moves the port.</summary>
    private sealed class LoadBalancers() : ObjectKind("load-balancers", "services")
    {
        public override void Prepare(BurstNode node, int count) => PutAddressPool(node);

        public override void Put(BurstNode node, int i, int count, int version) => PutService(node, i, "LoadBalancer", 80 + version);

        public override bool IsInEffect(BurstNode node, int count, int version) =>
            node.Machine.Kernel.VirtualIps.Length == count && node.State.Services.Frontends.Count(f => f.Port == 80 + version) == count;

        public override bool IsGone(BurstNode node, int count) => node.Machine.Kernel.VirtualIps.IsEmpty;
    }

    /// <summary>PodIPClaims, until they have their addresses. A change binds the claim to a pod of another node, as that node does for an ADD.</summary>
    private sealed class Claims() : ObjectKind("claims", "podipclaims")
    {
        private static readonly NodeRef s_otherNode = new(new NodeName("node-b"), "uid-node-b");

        public override void Prepare(BurstNode node, int count)
        {
            node.Put("podippools", "fixed", "'spec': {'subnets': [{'cidr': '10.60.0.0/16'}], 'allocation': 'Persistent'}");
            node.Settle(() => !node.State.IpPools.Pools.IsEmpty);
        }

        public override void Put(BurstNode node, int i, int count, int version)
        {
            var (claim, pod) = (new ClaimRequest($"default/o{i}", "fixed", []), new PodRef("default", $"o{i}", $"uid-{i}"));
            if (version == 0)
                node.Put("podipclaims", $"o{i}", "'spec': {'pool': 'fixed'}");
            else
                Ask(node, new IpAllocator.Command.Bind(claim, s_otherNode, pod, MayReserve: false));
        }

        public override void Delete(BurstNode node, int i)
        {
            Ask(node, new IpAllocator.Command.Unbind(s_otherNode, [($"default/o{i}", 1)]));
            base.Delete(node, i);
        }

        public override bool IsInEffect(BurstNode node, int count, int version) =>
            version == 0 ? node.Get("podipclaims", $"o{count - 1}")?["status"]?["addresses"]?.AsArray().Count == 1 : node.State.Prefixes.All.Count == count;

        public override bool IsGone(BurstNode node, int count) => node.State.Prefixes.All.IsEmpty && node.Get("podipclaims", $"o{count - 1}") is null;

        private static void Ask(BurstNode node, IpAllocator.Command command) => _ = node.Machine.Agent.Process.Run(
            () => node.Machine.Agent.Cluster!.Entities!.Get(IpAllocator.Stream).AskMergedAsync(command, null, CancellationToken.None));
    }

    /// <summary>EgressAddresses, until the node has their IPs. Each selects a workload, and ten a local one. A change moves the selector.</summary>
    private sealed class EgressIps() : ObjectKind("egress", "egressaddresses")
    {
        /// <summary>A cluster can have 4,095.</summary>
        public override int MaxCount => 4_000;

        public override void Prepare(BurstNode node, int count)
        {
            node.StartPods();
            PutAddressPool(node);
        }

        public override void Put(BurstNode node, int i, int count, int version) => node.Put("egressaddresses", $"o{i}",
            $"'spec': {{'namespaceSelector': {{}}, 'podSelector': {{'matchLabels': {{'app': 'a{(i + version) % count}'}}}}}}");

        public override bool IsInEffect(BurstNode node, int count, int version) =>
            node.State.Egress is var egress && egress.Paths.Values.Count(path => path.EgressIps is [{ Node: not null }]) == count
            && egress.Pods.GetValueOrDefault("default/p0")?.Number is { } number && egress.Paths[number].Name == $"o{version * (count - 1)}";

        public override bool IsGone(BurstNode node, int count) => node.State.Egress.IsEmpty && node.Machine.Kernel.VirtualIps.IsEmpty;
    }

    /// <summary>BGPPeers for a hundred racks, one of which has this node. A change sets the peer's AS number.</summary>
    private sealed class BgpPeers() : ObjectKind("bgp", "bgppeers")
    {
        public override bool NeedsBgp => true;

        public override void Prepare(BurstNode node, int count) => node.Put("bgpadvertisements", "pods", "'spec': {'advertise': ['PodCIDR']}");

        public override void Put(BurstNode node, int i, int count, int version) => node.Put("bgppeers", $"o{i}", $$$"""
            'spec': {'address': '{{{Address("172.31", i)}}}', 'localASN': 64512, 'peerASN': {{{65000 + version}}},
                     'nodeSelector': {'matchLabels': {'rack': 'r{{{(count - 1 - i) % 100}}}'}} }
            """);

        public override bool IsInEffect(BurstNode node, int count, int version) =>
            node.Speaker.Applied.Neighbors.Count(neighbor => neighbor.PeerAsn == 65000 + version) == (count + 99) / 100;

        public override bool IsGone(BurstNode node, int count) => node.Speaker.Applied.Neighbors.IsEmpty && node.State.Bgp.Routes.IsEmpty;
    }
}
