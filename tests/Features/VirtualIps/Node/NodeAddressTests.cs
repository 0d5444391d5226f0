using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.VirtualIps.Agent;
using static Fabric.Node.Tests.LinuxMachineBench;

namespace Fabric.Node.Tests;

/// <summary>No distribution takes a virtual IP for the node's address, and neighbors still find it. Each is lower than the node's address.</summary>
[Trait("Feature", "load-balancer")]
public sealed class NodeAddressTests
{
    private const string Own4 = "192.0.2.1", Own6 = "2001:db8:2::1", Virtual4 = "192.0.1.50", Virtual6 = "2001:db8:1::50";

    private static readonly TimeSpan s_long = TimeSpan.FromHours(1);

    private static readonly string[] s_both = [Virtual4, Virtual6];

    [SkippableFact]
    public Task The_node_keeps_its_addresses_also_when_it_gets_them_after_the_virtual_IPs() => RunAsync(async bench =>
    {
        await HoldAsync(bench.NewAddresses());
        AssertNodeAddresses(bench);

        RenewOwnAddress(bench);

        AssertNodeAddresses(bench);
        Assert.All(s_both, address => Assert.True(IsResolved(bench, address, seconds: 5)));
    });

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    public Task An_earlier_releases_addresses_are_moved_and_a_connection_continues(bool reachesCluster) => RunAsync(async bench =>
    {
        AddAsEarlierRelease(bench);
        Assert.Equal([Virtual4, Virtual6], TalosChoice(bench));
        Assert.Equal([Own4, Virtual6], KubeletChoice(bench));
        bench.Machine.Run("nft", "table inet service { chain in { type nat hook prerouting priority dstnat; tcp dport 80 redirect to :8080; }; }");
        using var listener = LabTraffic.Open(bench.Machine, AddressFamily.InterNetwork, SocketType.Stream);
        listener.Bind(new IPEndPoint(IPAddress.Any, 8080));
        listener.Listen();
        using var deadline = new CancellationTokenSource(LabWait.DefaultDeadline);
        using var client = LabTraffic.Open(bench.Beside, listener.AddressFamily, listener.SocketType);
        await client.ConnectAsync(IPAddress.Parse(Virtual4), 80, deadline.Token);
        using var accepted = await listener.AcceptAsync(deadline.Token);
        var agent = bench.NewAddresses();

        await (reachesCluster ? HoldAsync(agent) : agent.RenewAsync(s_long, default));

        AssertNodeAddresses(bench);
        Assert.All(s_both, address => Assert.True(IsResolved(bench, address, seconds: 5)));
        await client.SendAsync("x"u8.ToArray(), deadline.Token);
        Assert.Equal(1, await accepted.ReceiveAsync(new byte[1], deadline.Token));
    });

    [SkippableFact]
    public Task A_dead_agents_host_stops_answering_and_an_earlier_release_can_take_over() => RunAsync(async bench =>
    {
        await HoldAsync(bench.NewAddresses(), IVirtualIpDriver.MinLifetime);

        await bench.EventuallyAsync(() => Task.FromResult(!s_both.Any(address => IsResolved(bench, address, seconds: 1))), "the host answers no more");

        Assert.Contains(Virtual6, bench.Machine.Ip("-6", "neighbour", "show", "proxy"), StringComparison.Ordinal);
        AddAsEarlierRelease(bench);
        Assert.All(s_both, address => Assert.True(IsResolved(bench, address, seconds: 5)));
    });

    [SkippableFact]
    public Task Releasing_the_last_address_leaves_no_device_entry_or_table() => RunAsync(async bench =>
    {
        var agent = bench.NewAddresses();
        await HoldAsync(agent);

        await agent.ConfigureAsync([], s_long, default);

        Assert.DoesNotContain("fabvip", bench.Machine.Ip("link", "show"), StringComparison.Ordinal);
        Assert.Empty(bench.Machine.Ip("-6", "neighbour", "show", "proxy").Trim());
        Assert.Empty(bench.Machine.Run("nft", "list", "tables").Trim());
    });

    [SkippableFact]
    public Task An_interface_that_answers_only_for_its_own_addresses_gets_the_virtual_IPs_itself() => RunAsync(async bench =>
    {
        var agent = bench.NewAddresses();
        await HoldAsync(agent);
        bench.Machine.Run("sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1", $"net.ipv6.conf.{Nic}.forwarding=0");
        await HoldAsync(agent);
        RenewOwnAddress(bench);

        await HoldAsync(agent);

        Assert.Equal([Own4, Own6], TalosChoice(bench));
        Assert.Equal(Own4, KubeletChoice(bench)[0]);
        Assert.All(s_both, address => Assert.True(IsResolved(bench, address, seconds: 5)));
        await agent.ConfigureAsync([], s_long, default);
        Assert.Empty(await agent.ReadAsync(default));
    });

    [SkippableFact]
    public Task A_holding_device_that_was_set_up_is_set_down_again() => RunAsync(async bench =>
    {
        var agent = bench.NewAddresses();
        await HoldAsync(agent);
        bench.Machine.Ip("link", "set", bench.HoldingDeviceOf(Nic), "up");
        bench.Machine.Ip("link", "set", $"{bench.HoldingDeviceOf(Nic)}p", "up");

        await HoldAsync(agent);

        AssertNodeAddresses(bench);
        Assert.All(s_both, address => Assert.True(IsResolved(bench, address, seconds: 5)));
    });

    private static Task RunAsync(Func<LinuxMachineBench, Task> test) => LinuxMachineTests.RunAsync(bench =>
    {
        foreach (var address in s_both)
            bench.Beside.Ip("route", "add", address, "dev", "eth0");
        return test(bench);
    });

    private static Task HoldAsync(IVirtualIpDriver agent, TimeSpan? lifetime = null) =>
        agent.ConfigureAsync([.. s_both.Select(address => new VirtualIp(IpAddress.Parse(address)))], lifetime ?? s_long, default);

    private static void AddAsEarlierRelease(LinuxMachineBench bench)
    {
        foreach (var address in s_both)
            bench.Machine.Run("sh", "-c", $"ip address add {address} dev {Nic} metric 64177 noprefixroute nodad valid_lft 600 preferred_lft 0");
    }

    /// <summary>As a DHCP client does it after its lease has expired.</summary>
    private static void RenewOwnAddress(LinuxMachineBench bench)
    {
        bench.Machine.Ip("address", "delete", $"{Own4}/24", "dev", Nic);
        bench.Machine.Ip("address", "add", $"{Own4}/24", "dev", Nic);
    }

    private static bool IsResolved(LinuxMachineBench bench, string address, int seconds)
    {
        // The ping only starts the resolution. An expired address answers none, even if its neighbor entry is wrongly complete.
        bench.Beside.Run("sh", "-c", $"ip neighbour flush to {address}; ping -c1 -W{seconds} {address} || true");
        return bench.Beside.Ip("neighbour", "show", address).Contains("lladdr", StringComparison.Ordinal);
    }

    private static void AssertNodeAddresses(LinuxMachineBench bench)
    {
        Assert.Equal([Own4, Own6], TalosChoice(bench));
        Assert.Equal([Own4, Own6], KubeletChoice(bench));
        foreach (var (destination, source) in new[] { ("198.51.100.1", Own4), ("2001:db8:1::51", Own6) })
        {
            bench.Machine.Ip("route", "replace", destination, "dev", Nic);
            Assert.Contains($"src {source} ", bench.Machine.Ip("route", "get", destination), StringComparison.Ordinal);
        }
    }

    /// <summary>Talos: in each family the lowest address that is wider than a link, on any device that is up. It reads the peer, if there is one.</summary>
    private static string[] TalosChoice(LinuxMachineBench bench) => FirstOfEachFamily(
        from link in Links(bench)
        where link["flags"]!.AsArray().Any(flag => (string?)flag == "UP")
        from entry in link["addr_info"]!.AsArray()
        where (string?)entry!["scope"] is "global" or "site"
        let address = IpAddress.Parse((string)(entry["address"] ?? entry["local"])!)
        orderby address
        select address);

    /// <summary>The kubelet and k3s: in each family the first address of the default route's interface, whatever its scope and lifetime.</summary>
    private static string[] KubeletChoice(LinuxMachineBench bench) => FirstOfEachFamily(
        Links(bench).Single(link => (string?)link["ifname"] == Nic)["addr_info"]!.AsArray().Select(entry => IpAddress.Parse((string)entry!["local"]!)));

    private static string[] FirstOfEachFamily(IEnumerable<IpAddress> addresses) =>
    [
        .. addresses.Where(address => !IPAddress.IsLoopback(address.ToIPAddress()) && !address.ToIPAddress().IsIPv6LinkLocal)
            .DistinctBy(address => address.IsV6).OrderBy(address => address.IsV6).Select(address => address.ToString()),
    ];

    private static IEnumerable<JsonNode> Links(LinuxMachineBench bench) => JsonNode.Parse(bench.Machine.Ip("-json", "address"))!.AsArray().OfType<JsonNode>();
}
