using System.Text.Json.Nodes;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Node.Install;
using Fabric.VirtualIps.Agent;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.EndToEnd;

public sealed class PortmapLab : EndToEndLab
{
    public PortmapLab() : base(1, ("cluster-cidr", "10.244.0.0/16,fd00:10:244::/48")) => HasIpv6Underlay = true;

    protected override Task PrepareAsync()
    {
        ServiceLab.MakeOutside(Underlay, ipv6: true);
        return Task.CompletedTask;
    }
}

/// <summary>Of NAT chains with one priority the newest runs first, so portmap's comes before that of kube-proxy's mode nftables.</summary>
[Trait("Feature", "cni")]
[Trait("Tier", "release")]
public sealed class ChainedPortmapTests(PortmapLab lab) : IClassFixture<PortmapLab>
{
    [SkippableTheory]
    [InlineData("10.90.0.101", ServiceLab.Outside)]
    [InlineData("fd00:90::65", ServiceLab.OutsideV6)]
    public Task Portmap_as_the_agent_configures_it_leaves_a_virtual_IP_to_its_Service(string address, string client) => lab.TestAsync(async () =>
    {
        using Pod endpoint = await lab.First.AddPodAsync(ipv6: true), pod = await lab.First.AddPodAsync(ipv6: true);
        var (family, own, target) = IpAddress.Parse(address).IsV6
            ? ("ip6", lab.First.Lab.AddressV6!, $"[{endpoint.AddressV6}]") : ("ip", lab.First.Lab.Address, endpoint.Address);
        using IDisposable service = LabTraffic.Serve(endpoint.Namespace, 80, "service"), hostPort = LabTraffic.Serve(pod.Namespace, 80, "host-port");
        using var node = NetworkNamespace.Open(lab.First.Namespace.NetnsPath);
        using var addresses = node.Run(() => new LinuxVirtualIpDriver([IpAddress.From(own)], TimeProvider.System, NullLogger.Instance));
        await addresses.ConfigureAsync([new VirtualIp(IpAddress.Parse(address), null)], IVirtualIpDriver.MaxLifetime, default);
        // One step later has the effect of being older.
        lab.First.Namespace.Run("nft",
            $"table {family} fab-t {{ chain proxy {{ type nat hook prerouting priority -99; {family} daddr {address} tcp dport 18081 dnat to {target}:80; }}; }}");
        var entry = Conflist.Build("", ["1.0.0"], null, [], hasIptables: true)["plugins"]![1]!.DeepClone();
        entry["runtimeConfig"] = JsonNode.Parse("""{"portMappings":[{"hostPort":18081,"containerPort":80,"protocol":"tcp"}]}""");
        var portmap = new ReferencePlugin(pod, "portmap") { Extra = entry.ToJsonString() };
        var result = portmap.Add(pod.Added!.Json);
        try
        {
            Assert.StartsWith("host-port ", await AskAsync($"{own}"), StringComparison.Ordinal);
            Assert.StartsWith("service ", await AskAsync(address), StringComparison.Ordinal);
        }
        finally
        {
            portmap.Del(result);
            lab.First.Namespace.Run("nft", $"delete table {family} fab-t");
            await addresses.ConfigureAsync([], IVirtualIpDriver.MaxLifetime, default);
        }

        Task<string?> AskAsync(string at) => LabTraffic.AskAsync(lab.Underlay.Namespace, at, 18081, client);
    });
}
