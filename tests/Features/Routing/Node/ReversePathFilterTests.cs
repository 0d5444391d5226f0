using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Linux.Route;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Routing.Agent;
using static Fabric.Node.Tests.SeveralInterfacesTests;

namespace Fabric.Node.Tests.Routing;

/// <summary>The rules for kernels without a route lookup at ingress, with real packets at two interfaces.</summary>
[Trait("Feature", "routing")]
public sealed class ReversePathFilterTests
{
    [SkippableTheory]
    [InlineData("10.244.{0}.0/24", "10.244.0.0/16", "192.0.2.", "198.51.100.")]
    [InlineData("fd00:244:0:{0}::/64", "fd00:244::/48", "2001:db8:2::", "2001:db8:5::")]
    public Task A_source_passes_only_by_its_best_route(string format, string cluster, string first, string second) => RunAsync(async (bench, dmz) =>
    {
        Cidr Subnet(int number) => Cidr.Parse(format.Replace("{0}", $"{number}", StringComparison.Ordinal));
        bench.Machine.Run("sh", "-ec", $"""
            sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.{Second}.rp_filter=0 net.ipv4.conf.{LinuxMachineBench.Nic}.rp_filter=0
            ip route add default via {first}2 metric 10
            ip route add default via {second}2 metric 20
            ip route add {Subnet(2)} via {second}2
            ip route add {Subnet(3)} via {first}2
            ip route add {Subnet(3)} via {second}2 table {DirectRoutes.NeighborTable}
            ip route add {Subnet(4)} nexthop via {first}2 nexthop via {second}2
            ip route add blackhole {Subnet(5)}
            """);
        using var host = bench.Run(RouteNetlink.Open);

        var rules = ReversePathFilter.FromRoutes(host, [Cidr.Parse(cluster)], "accept");

        bench.Machine.Run(["nft", "-f", "-"], null, $$"""
            table netdev test {
                chain reverse_path { {{string.Join("; ", rules)}}; }
                chain ingress {
                    type filter hook ingress devices = { "{{LinuxMachineBench.Nic}}", "{{Second}}" } priority 0;
                    udp dport 9000 {{DirectRules.FamilyOf(Subnet(1))}} saddr {{cluster}} jump reverse_path
                    udp dport 9000 {{DirectRules.FamilyOf(Subnet(1))}} saddr {{cluster}} drop
                }
            }
            """);
        IpAddress[] sources = [.. Enumerable.Range(1, 5).Select(number => Subnet(number).At(9))];
        Assert.Equal([sources[0], sources[3]], await PassingAsync(bench.Machine, bench.Beside, first, sources));
        Assert.Equal([sources[1], sources[2], sources[3]], await PassingAsync(bench.Machine, dmz, second, sources));
    });

    private static async Task<List<IpAddress>> PassingAsync(LabNamespace machine, LabNamespace sender, string network, IpAddress[] sources)
    {
        var (target, last) = (new IPEndPoint(IPAddress.Parse($"{network}1"), 9_000), IpAddress.Parse($"{network}2"));
        using var inbox = LabTraffic.Open(machine, target.AddressFamily, SocketType.Dgram);
        inbox.Bind(target);
        sender.Run("sh", "-ec", string.Concat(sources.Select(source => $"ip address add {source} dev eth0 nodad\n")));
        sender.Run("ping", "-c1", "-W5", "-I", $"{last}", $"{target.Address}");
        // Packets keep their order, and the sender's own address always passes.
        foreach (var source in sources.Append(last))
        {
            using var socket = LabTraffic.Open(sender, target.AddressFamily, SocketType.Dgram);
            socket.Bind(new IPEndPoint(source.ToIPAddress(), 0));
            await socket.SendToAsync(new byte[1], target);
        }
        using var deadline = new CancellationTokenSource(LabWait.DefaultDeadline);
        var passed = new List<IpAddress>();
        while (!passed.Contains(last))
            passed.Add(IpAddress.From(((IPEndPoint)(await inbox.ReceiveFromAsync(new byte[1], target, deadline.Token)).RemoteEndPoint).Address));
        return passed[..^1];
    }
}
