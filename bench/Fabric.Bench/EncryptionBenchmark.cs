using System.Net;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>One encrypted TCP stream between pods of two nodes, against WireGuard without Fabric and against the plain tunnel.</summary>
internal static class EncryptionBenchmark
{
    public static Task RunAsync(Results results, int rounds)
    {
        if (!LabDatapath.Default.IsKernel)
        {
            Results.Progress("encryption: skipped, it needs KERNEL=1");
            return Task.CompletedTask;
        }
        using var streams = new NodeStreams();
        using var bare = ConnectByWireGuard();
        var rates = NodeStreams.Measure(rounds,
            streams.AddCluster("encrypted", "--encryption", "wireguard", "--encryption-strict", "on"), bare, streams.AddCluster("up"));
        results.Add(new ResultRow("encrypted TCP between pods of two nodes", "Gbit/s", rates[0], null, rates[1], "WireGuard between two hosts", null));
        results.Add(new ResultRow("the same against plaintext", "Gbit/s", rates[0], null, rates[2], "VXLAN", null));
        return Task.CompletedTask;
    }

    private static PodPair ConnectByWireGuard()
    {
        LabNamespace[] hosts = [LabNamespace.Create("wg"), LabNamespace.Create("wg")];
        string[] secrets = [.. hosts.Select(_ => LabCommand.Run("wg", "genkey").Trim())];
        hosts[0].Ip("link", "add", "eth0", "type", "veth", "peer", "name", "eth0", "netns", hosts[1].Name);
        foreach (var (own, other) in ((int, int)[])[(0, 1), (1, 0)])
        {
            hosts[own].Run("sh", "-ec", $"""
                ip address add 198.18.0.{own + 1}/24 dev eth0
                ip link set eth0 up
                ip link add wg0 type wireguard
                echo {secrets[own]} | wg set wg0 private-key /dev/stdin listen-port 51820 \
                  peer $(echo {secrets[other]} | wg pubkey) allowed-ips 198.18.1.{other + 1} endpoint 198.18.0.{other + 1}:51820
                ip address add 198.18.1.{own + 1}/24 dev wg0
                ip link set wg0 up
                """);
        }
        return new PodPair(hosts, IPAddress.Parse("198.18.1.1"));
    }
}
