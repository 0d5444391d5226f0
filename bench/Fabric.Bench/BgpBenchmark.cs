using System.Diagnostics;
using System.Net;
using Fabric.KubernetesApi;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>From the Kubernetes API through a real agent and FRR into the kernel table of a BIRD router.</summary>
internal static class BgpBenchmark
{
    private const string Router = "198.19.255.210";

    private static readonly int Services = Scale.Of(10_000, 100);

    private static readonly TimeSpan Long = TimeSpan.FromMinutes(5);

    public static async Task RunAsync(Results results, int rounds)
    {
        using var api = LabApi.StartStandIn(Router, Path.Combine(LabCheckout.Root, "k8s", "base", "crds"));
        using var node = new FabricNode(LabDatapath.Userspace, null, "--remoting-address", "off");
        var wire = node.Underlay.Namespace;
        wire.Ip("address", "add", $"{Router}/24", "dev", LabUnderlay.Device);
        // Without a second port the router would lose its carrier with the node, and need no BFD.
        wire.Ip("link", "add", "fabt-spare", "up", "master", LabUnderlay.Device, "type", "veth", "peer", "name", "fabt-spare-end");
        wire.Ip("link", "set", "fabt-spare-end", "up");
        await using var relay = new LabRelay(wire, IPAddress.Parse(Router), api.Port, api.Port);
        using var frr = new LabFrr(node.Node.Namespace);
        using var router = new LabBird(wire, Router, "protocol bfd { interface \"*\" { interval 200 ms; multiplier 3; }; }\n"
            + LabBird.Session("node", $"local as 64512; neighbor {node.Node.Address} as 65001; passive; bfd on;", "ipv4"));
        api.Apply($$"""
            {apiVersion: v1, kind: Node, metadata: {name: bench} }
            ---
            {apiVersion: fabric.cni.dev/v1alpha1, kind: BGPPeer, metadata: {name: router}, spec: {address: {{Router}}, localASN: 65001, bfd: {} } }
            ---
            {apiVersion: fabric.cni.dev/v1alpha1, kind: BGPAdvertisement, metadata: {name: all}, spec: {advertise: [ExternalIP]} }
            ---
            {{Service(0)}}
            """);
        node.Options.AddRange(["--kubernetes", api.KubeconfigFor("bench"), "--bgp", "frr", "--bgp-dir", frr.Folder]);
        node.StartAgent();

        var failover = new Samples();
        for (var round = 0; round < rounds; round++)
        {
            LabWait.Until(() => Has(wire, 0) && router.Control("show bfd sessions").Contains(" Up ", StringComparison.Ordinal), "BFD is up", Long);
            // BFD starts with one packet a second.
            await Task.Delay(TimeSpan.FromSeconds(3));
            failover.Add(Time(() => node.Underlay.SetConnected(node.Node, connected: false), () => !Has(wire, 0)));
            node.Underlay.SetConnected(node.Node, connected: true);
        }
        results.Add(new ResultRow("a dead node leaves the router's table, BFD 3 × 200 ms", "s", failover.Median.TotalSeconds, null, null, "", 1));

        // The stand-in for the API shares this process and the cores, and could make BFD time out.
        router.Configure(LabBird.Session("node", $"local as 64512; neighbor {node.Node.Address} as 65001; passive;", "ipv4"));
        api.Apply(string.Join("\n---\n", Enumerable.Range(1, Services - 1).Select(Service)));
        LabWait.Until(() => wire.Ip("route", "show", "proto", "bird").Count('\n') == Services, $"the router has {Services} routes", Long);
        var (added, starts) = (new Samples(), router.Starts("node"));
        foreach (var number in Enumerable.Range(Services, rounds))
        {
            await Task.Delay(TimeSpan.FromSeconds(1));
            added.Add(Time(() => api.Apply(Service(number)), () => Has(wire, number)));
        }
        results.Add(new ResultRow($"one more Service reaches the router, {Services:n0} advertised", "s", added.Median.TotalSeconds, null, null, "", 1));
        results.Add(new ResultRow("  sessions reset meanwhile", "", router.Starts("node") - starts, null, null, "", 0));
    }

    private static TimeSpan Time(Action change, Func<bool> isDone)
    {
        var began = Stopwatch.GetTimestamp();
        change();
        LabWait.Until(isDone, "the router follows", Long);
        return Stopwatch.GetElapsedTime(began);
    }

    private static string AddressOf(int number) => $"198.18.{number / 256}.{number % 256}";

    private static bool Has(LabNamespace router, int number) => router.Ip("route", "show", AddressOf(number)).Length > 0;

    private static string Service(int number) => $$"""
        {apiVersion: v1, kind: Service, metadata: {name: s{{number}}, namespace: default}, spec: {externalIPs: [{{AddressOf(number)}}], ports: [{port: 80}]} }
        ---
        {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, endpoints: [{addresses: [10.128.0.9]}],
         metadata: {name: s{{number}}, namespace: default, labels: {kubernetes.io/service-name: s{{number}} } } }
        """;
}
