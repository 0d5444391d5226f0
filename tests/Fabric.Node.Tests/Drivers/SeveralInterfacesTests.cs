using Fabric.Datapath.Drivers;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;

namespace Fabric.Node.Tests;

/// <summary>Virtual IPs in the real kernel, on a machine that has a second interface.</summary>
public sealed class SeveralInterfacesTests
{
    internal const string Second = "fabt-dmz";

    private static readonly TimeSpan s_long = TimeSpan.FromHours(1);

    [SkippableFact]
    public Task The_interfaces_are_read_with_their_subnets_and_links_and_without_virtual_IPs() => RunAsync(async (bench, dmz) =>
    {
        await bench.NewAddresses().ConfigureAsync([new(IpAddress.Parse("198.51.100.50"))], s_long, default);
        Assert.Equal(new NodeInterface(Second, true, [IpAddress.Parse("198.51.100.1"), IpAddress.Parse("2001:db8:5::1")],
            [Cidr.Parse("198.51.100.0/24"), Cidr.Parse("2001:db8:5::/64")]), Read());

        dmz.Ip("link", "set", "eth0", "down");

        await bench.EventuallyAsync(() => Task.FromResult(!Read().HasLink), "the link is lost");

        NodeInterface Read() => bench.Run(LocalAddresses.ReadInterfaces).Single(i => i.Name == Second);
    });

    [SkippableFact]
    public Task A_virtual_IP_is_added_to_the_first_listed_interface_with_carrier_and_stays_there_on_renewal() => RunAsync(async (bench, _) =>
    {
        bench.Machine.Ip("link", "add", "fabt-dead", "type", "bridge");

        await bench.NewAddresses().ConfigureAsync(
            [new(IpAddress.Parse("192.0.2.50"), new(["absent", "fabt-dead", Second, LinuxMachineBench.Nic], ["TCP/80"]))], s_long, default);
        await bench.NewAddresses().RenewAsync(s_long, default);

        Assert.Contains("192.0.2.50/32", bench.Machine.Ip("address", "show", "dev", bench.HoldingDeviceOf(Second)), StringComparison.Ordinal);
        Assert.Contains("192.0.2.50 . ", bench.Machine.Run("nft", "list", "set", "inet", "fabric-addresses", "open4"), StringComparison.Ordinal);
    });

    [SkippableTheory]
    [InlineData("192.0.2.50", "192.0.2.1", "ip", "198.51.100.2")]
    [InlineData("2001:db8:2::50", "2001:db8:2::1", "ip6", "[2001:db8:5::2]")]
    public Task Only_its_Services_ports_answer_at_a_virtual_IP(string address, string own, string family, string server) => RunAsync(async (bench, dmz) =>
    {
        // As node ports and host ports do it, and a Service at port 80.
        bench.Machine.Run(["nft", "-f", "-"], null, $$"""
            table {{family}} others {
                chain ports { fib daddr type local tcp dport { 80, 30080 } dnat to {{server}}:8080; }
                chain prerouting { type nat hook prerouting priority -120; jump ports; }
                chain output { type nat hook output priority -120; jump ports; }
                chain postrouting { type nat hook postrouting priority 100; oifname "{{Second}}" tcp dport 8080 masquerade; }
            }
            """);
        using var serving = LabTraffic.Serve(dmz, 8080, "pod");
        var agent = bench.NewAddresses();

        await agent.ConfigureAsync([new(IpAddress.Parse(address), new(Ports: ["TCP/80", "UDP/30080", "SCTP/9"]))], s_long, default);

        foreach (var client in new[] { bench.Beside, bench.Machine })
        {
            Assert.NotNull(await LabTraffic.AskAsync(client, address, 80));
            Assert.NotNull(await LabTraffic.AskAsync(client, own, 30080));
            Assert.Null(await LabTraffic.AskAsync(client, address, 30080));
        }
        bench.Beside.Run("ping", "-c1", "-W5", address);
        await agent.ConfigureAsync([new(IpAddress.Parse(address), new(Ports: ["TCP/30080"]))], s_long, default);
        Assert.NotNull(await LabTraffic.AskAsync(bench.Beside, address, 30080));
        Assert.Null(await LabTraffic.AskAsync(bench.Beside, address, 80));
    });

    internal static async Task RunAsync(Func<LinuxMachineBench, LabNamespace, Task> test)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing ?? "");
        using var bench = new LinuxMachineBench(_ => { });
        using var dmz = LabNamespace.Create("dmz", ipv6: true);
        bench.Machine.Ip("link", "add", Second, "type", "veth", "peer", "name", "eth0", "netns", dmz.Name);
        foreach (var (ns, device, number) in new[] { (bench.Machine, Second, 1), (dmz, "eth0", 2) })
        {
            ns.Ip("address", "add", $"198.51.100.{number}/24", "dev", device);
            ns.Ip("address", "add", $"2001:db8:5::{number}/64", "dev", device, "nodad");
            ns.Ip("link", "set", device, "up");
        }
        bench.Machine.Run("sysctl", "-w", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1");
        await test(bench, dmz);
    }
}
