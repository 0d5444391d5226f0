using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Agent.Features;
using Fabric.Contracts;
using Fabric.Datapath.Drivers;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Node.Install;
using Fabric.Node.Tests.Pipeline;
using Fabric.TestSetup;
using Fabric.VirtualIps.Agent;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests;

/// <summary>The real kernel, in namespaces of its own.</summary>
public sealed class LinuxMachineTests : MachineContract
{
    private const string First = "192.0.2.50", Second = "192.0.2.51", FirstV6 = "2001:db8:2::50";

    private const string Elsewhere = "02:00:00:00:00:99";

    private static readonly TimeSpan s_long = TimeSpan.FromHours(1);

    private static readonly string[] s_thousand = [.. Enumerable.Range(0, 1_000).Select(i => $"192.0.{2 + i / 250}.{i % 250 + 3}")];

    protected override Task RunOnMachineAsync(Func<MachineBench, Task> test, string name) => RunAsync(test);

    [SkippableTheory]
    [InlineData(First)]
    [InlineData(FirstV6)]
    public Task An_announcement_updates_stale_neighbor_entries(string address) => RunAsync(async bench =>
    {
        Mislead(bench, address);

        await HoldAsync(bench, address);

        await LearnsAsync(bench, address);
        bench.Beside.Run("ping", "-c1", "-W5", address);
    });

    [SkippableFact]
    public Task Announcements_are_repeated_but_not_for_a_released_address() => RunAsync(async bench =>
    {
        var time = new FakeTimeProvider();
        var agent = bench.NewAddresses(time);
        await agent.ConfigureAsync(Parse(First, Second), s_long, default);
        await agent.ConfigureAsync(Parse(Second), s_long, default);
        Mislead(bench, First);
        Mislead(bench, Second);

        time.Advance(TimeSpan.FromSeconds(2));

        // The first one's announcement would have come before.
        await LearnsAsync(bench, Second);
        Assert.Contains(Elsewhere, bench.Beside.Ip("neighbour", "show", First), StringComparison.Ordinal);
    });

    [SkippableTheory]
    [InlineData(First, 45)]
    [InlineData(FirstV6, 45)]
    [InlineData(First, 600)]
    public Task A_renewal_corrects_neighbors_that_received_a_late_announcement_from_the_previous_owner(string address, int seconds) => RunAsync(async bench =>
    {
        var time = new FakeTimeProvider();
        var agent = bench.NewAddresses(time);
        await agent.ConfigureAsync(Parse(address), s_long, default);
        // A new link drops IPv6 multicast at first, and this test sends one announcement.
        await bench.EventuallyAsync(() => Task.FromResult(bench.Beside.Ip("-6", "route", "show", "table", "local", "dev", "eth0")
            .Contains("ff00::/8", StringComparison.Ordinal)), "the neighbor receives multicast");
        for (var passed = 0; passed < seconds; passed += 5)
            time.Advance(TimeSpan.FromSeconds(5));
        Mislead(bench, address);

        await agent.ConfigureAsync(Parse(address), s_long, default);

        await LearnsAsync(bench, address);
    });

    [SkippableFact]
    public Task An_address_bound_to_the_IPVS_dummy_device_can_be_a_virtual_IP() => RunAsync(async bench =>
    {
        bench.Machine.Ip("link", "add", "kube-ipvs0", "type", "bridge");
        bench.Machine.Ip("address", "add", $"{First}/32", "dev", "kube-ipvs0");

        await HoldAsync(bench, First);
        await HoldAsync(bench);

        Assert.Contains(First, bench.Machine.Ip("address", "show", "dev", "kube-ipvs0"), StringComparison.Ordinal);
        Assert.DoesNotContain("fabvip", bench.Machine.Ip("address", "show", "to", First), StringComparison.Ordinal);
        Assert.StartsWith($"local {First}", bench.Machine.Ip("route", "get", First), StringComparison.Ordinal);
    });

    [SkippableTheory]
    [InlineData(First, "192.0.2.1")]
    [InlineData(FirstV6, "2001:db8:2::1")]
    public Task Host_servers_are_unreachable_through_a_virtual_IP(string address, string own) => RunAsync(async bench =>
    {
        await HoldAsync(bench, address);
        using var server = LabTraffic.Serve(bench.Machine, 8080, "machine");

        foreach (var client in new[] { bench.Beside, bench.Machine })
        {
            Assert.NotNull(await LabTraffic.AskAsync(client, own, 8080));
            Assert.Equal(SocketError.ConnectionRefused, await FaultAsync(client, address, SocketType.Stream));
            Assert.Equal(SocketError.ConnectionRefused, await FaultAsync(client, address, SocketType.Dgram));
        }
        await HoldAsync(bench);
        Assert.DoesNotContain("fabric-addresses", bench.Machine.Run("nft", "list", "tables"), StringComparison.Ordinal);
    });

    [SkippableFact]
    public Task Connections_that_are_translated_pass_in_both_directions() => RunAsync(async bench =>
    {
        using var pod = LabNamespace.Create("pod");
        bench.Machine.Ip("link", "add", "fabt-pod", "type", "veth", "peer", "name", "eth0", "netns", pod.Name);
        bench.Machine.Ip("address", "add", "10.9.0.1/24", "dev", "fabt-pod");
        bench.Machine.Ip("link", "set", "fabt-pod", "up");
        pod.Ip("address", "add", "10.9.0.2/24", "dev", "eth0");
        pod.Ip("link", "set", "eth0", "up");
        pod.Ip("route", "add", "default", "via", "10.9.0.1");
        bench.Machine.Run("sysctl", "-w", "net.ipv4.ip_forward=1");
        // As for a Service, and for pods that leave the cluster under the address.
        bench.Machine.Run(["nft", "-f", "-"], null, $$"""
            table ip translated {
                chain prerouting { type nat hook prerouting priority dstnat; ip daddr {{First}} tcp dport 80 dnat to 10.9.0.2:8080; }
                chain postrouting { type nat hook postrouting priority srcnat; ip saddr 10.9.0.2 snat to {{First}}; }
            }
            """);
        using var inside = LabTraffic.Serve(pod, 8080, "pod");
        using var outside = LabTraffic.Serve(bench.Beside, 8080, "outside");

        await HoldAsync(bench, First);

        Assert.Equal("pod 192.0.2.2", await LabTraffic.AskAsync(bench.Beside, First, 80));
        Assert.Equal($"outside {First}", await LabTraffic.AskAsync(pod, "192.0.2.2", 8080));
    });

    [SkippableFact]
    public Task A_virtual_IP_is_not_listed_as_a_node_address() => RunAsync(async bench =>
    {
        var own = bench.Run(LocalAddresses.Read);

        await HoldAsync(bench, First, FirstV6, "203.0.113.9");

        Assert.Equal(own.AsEnumerable(), bench.Run(LocalAddresses.Read));
        Assert.False(bench.Run(() => Underlay.IsLocalAddress(IpAddress.Parse(First))));
        bench.Machine.Ip("address", "flush", "dev", LinuxMachineBench.Nic, "to", "192.0.2.1");
        bench.Machine.Ip("address", "flush", "dev", LinuxMachineBench.Nic, "to", "2001:db8:2::1");
        Assert.Null(bench.Run(() => UplinkPorts.AddressOf(new InterfaceName(LinuxMachineBench.Nic))));
    });

    [SkippableFact]
    public Task The_host_never_uses_a_virtual_IP_as_its_source_address() => RunAsync(async bench =>
    {
        await HoldAsync(bench, First, FirstV6, "203.0.113.9");

        foreach (var (destination, gateway, source) in new[] { ("198.51.100.1", "192.0.2.2", "192.0.2.1"), ("2001:db8:3::1", "2001:db8:2::2", "2001:db8:2::1") })
        {
            bench.Machine.Ip("route", "add", "default", "via", gateway);
            Assert.Contains($"src {source}", bench.Machine.Ip("route", "get", destination), StringComparison.Ordinal);
        }
    });

    [SkippableFact]
    public Task A_virtual_IP_outside_all_subnets_is_added_to_the_underlay_interface() => RunAsync(async bench =>
    {
        bench.Machine.Ip("link", "add", "fabt-lan", "type", "bridge");
        bench.Machine.Ip("link", "set", "fabt-lan", "up");
        bench.Machine.Ip("address", "add", "198.51.100.1/24", "dev", "fabt-lan");

        await HoldAsync(bench, "198.51.100.9", "203.0.113.9", "2001:db8:9::9");

        Assert.Contains("198.51.100.9/32", bench.Machine.Ip("address", "show", "dev", bench.HoldingDeviceOf("fabt-lan")), StringComparison.Ordinal);
        var nic = bench.Machine.Ip("address", "show", "dev", bench.HoldingDeviceOf(LinuxMachineBench.Nic));
        Assert.All(["203.0.113.9/32", "2001:db8:9::9/128"], held => Assert.Contains(held, nic, StringComparison.Ordinal));
    });

    [SkippableFact]
    public Task Adding_one_virtual_IP_to_a_thousand_replaces_no_rule() => RunAsync(async bench =>
    {
        var agent = bench.NewAddresses();
        await agent.ConfigureAsync(Parse(s_thousand), s_long, default);
        var before = RulesOf(bench);

        await agent.ConfigureAsync(Parse([.. s_thousand.Skip(1), "192.0.2.254"]), s_long, default);

        Assert.Equal(before, RulesOf(bench));
        Assert.Equal(1_000, (await agent.ReadAsync(default)).Length);
        var table = bench.Machine.Run("nft", "list", "table", "inet", "fabric-addresses");
        Assert.DoesNotContain($"{s_thousand[0]},", table, StringComparison.Ordinal);
        Assert.Contains("192.0.2.254,", table, StringComparison.Ordinal);
    });

    [SkippableFact]
    public Task A_flushed_table_is_restored_by_the_next_call() => RunAsync(async bench =>
    {
        var agent = bench.NewAddresses();
        await agent.ConfigureAsync(Parse(First), s_long, default);
        var before = bench.Machine.Run("nft", "list", "ruleset");
        bench.Machine.Run("nft", "flush", "ruleset");

        await agent.ConfigureAsync(Parse(First), s_long, default);

        Assert.Equal(before, bench.Machine.Run("nft", "list", "ruleset"));
    });

    [SkippableFact]
    public Task Renewing_addresses_does_not_trigger_the_network_change_monitor() => RunAsync(async bench =>
    {
        await HoldAsync(bench, s_thousand);
        using var ended = new CancellationTokenSource();
        using var monitor = bench.Run(Linux.ChangeMonitor.Open);
        var changes = 0;
        var watching = monitor.RunAsync(() => Interlocked.Increment(ref changes), ended.Token);

        await HoldAsync(bench, s_thousand);

        // What the monitor hears of this comes after all that it has heard of the addresses.
        bench.Machine.Ip("link", "set", LinuxMachineBench.Nic, "alias", "changed");
        await bench.EventuallyAsync(() => Task.FromResult(Volatile.Read(ref changes) > 0), "the change is heard of");
        Assert.InRange(changes, 1, 10);
        await ended.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watching);
    });

    [SkippableFact]
    public Task Without_IPv6_on_the_device_the_error_says_what_to_do() => RunAsync(async bench =>
    {
        bench.Machine.Run("sysctl", "-w", $"net.ipv6.conf.{LinuxMachineBench.Nic}.disable_ipv6=1");

        var refused = await Assert.ThrowsAsync<KernelException>(() => HoldAsync(bench, First, FirstV6));

        Assert.Equal($"{FirstV6} can't be configured on this node: IPv6 is switched off on {LinuxMachineBench.Nic}: set net.ipv6.conf.{LinuxMachineBench.Nic}.disable_ipv6 to 0, "
            + "or take IPv6 addresses out of the pool", refused.Message);
        Assert.Equal(First, Assert.Single(await bench.NewAddresses().ReadAsync(default)).ToString());
    });

    [SkippableFact]
    public Task Uninstalling_removes_and_reports_the_addresses_and_the_table() => RunAsync(async bench =>
    {
        await HoldAsync(bench, First, FirstV6);
        var said = new List<string>();

        bench.Run(() =>
        {
            using var remains = new KernelCleanup([.. AgentFeature.All.Select(feature => feature.CleanupOf(AgentTestOptions.Raw()))]);
            remains.Remove(said.Add);
            return true;
        });

        Assert.StartsWith("link fabvip", said[0], StringComparison.Ordinal);
        Assert.Equal([$"proxy neighbor {FirstV6} removed", "nftables' table inet fabric-addresses removed", "nftables' table ip6 fabric-proxies removed"],
            said.Skip(1));
        Assert.Empty(await bench.NewAddresses().ReadAsync(default));
    });

    internal static async Task RunAsync(Func<LinuxMachineBench, Task> test)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing ?? "");
        var reported = new ConcurrentQueue<string>();
        using (var bench = new LinuxMachineBench(reported.Enqueue))
            await test(bench);
        Assert.Empty(reported);
    }

    private static Task HoldAsync(LinuxMachineBench bench, params string[] addresses) =>
        bench.NewAddresses().ConfigureAsync(Parse(addresses), s_long, default);

    private static ImmutableArray<VirtualIp> Parse(params string[] addresses) => [.. addresses.Select(a => new VirtualIp(IpAddress.Parse(a)))];

    /// <summary>Makes the neighbour believe that somebody else has the address.</summary>
    private static void Mislead(LinuxMachineBench bench, string address) =>
        bench.Beside.Ip("neighbour", "replace", address, "lladdr", Elsewhere, "dev", "eth0", "nud", "reachable");

    private static Task LearnsAsync(LinuxMachineBench bench, string address)
    {
        var mac = bench.Machine.Ip("-brief", "link", "show", LinuxMachineBench.Nic).Split(' ', StringSplitOptions.RemoveEmptyEntries)[2];
        return bench.EventuallyAsync(() => Task.FromResult(bench.Beside.Ip("neighbour", "show", address).Contains(mac, StringComparison.Ordinal)),
            $"the neighbour has heard where {address} is");
    }

    /// <summary>The chains with the numbers that the kernel has given to their rules.</summary>
    private static string[] RulesOf(LinuxMachineBench bench) => [.. bench.Machine.Run("nft", "-a", "list", "table", "inet", "fabric-addresses").Split('\n')
        .Where(line => line.Contains("# handle", StringComparison.Ordinal))];

    private static async Task<SocketError> FaultAsync(LabNamespace at, string address, SocketType type)
    {
        var target = IPAddress.Parse(address);
        using var socket = LabTraffic.Open(at, target.AddressFamily, type);
        using var deadline = new CancellationTokenSource(LabWait.DefaultDeadline);
        try
        {
            await socket.ConnectAsync(target, 8080, deadline.Token);
            await socket.SendAsync("who?"u8.ToArray(), deadline.Token);
            await socket.ReceiveAsync(new byte[100], deadline.Token);
            return SocketError.Success;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
    }
}
