using System.Diagnostics;
using System.Net;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Linux.Nftables;
using Fabric.Linux.Pods;
using Fabric.Linux.Route;

namespace Fabric.Bench;

/// <summary>The calls to the kernel that an attachment is made of, each by itself.</summary>
internal static class LinuxBenchmark
{
    private static readonly int Pods = Scale.Of(100, 10);

    public static Task RunAsync(Results results, int rounds)
    {
        using var scratch = LabNamespace.Create("linux");
        using var node = NetworkNamespace.Open(scratch.NetnsPath);
        using var links = RouteNetlink.OpenIn(node);
        results.Add(Row("call into a network namespace", Measure(rounds * 30, () => node.Run(() => 0), () => { })));
        Attach(results, links, "IPv4", [("10.1.0.5", 24, "0.0.0.0/0", "10.1.0.1")]);
        Attach(results, links, "dual stack", [("10.1.0.5", 24, "0.0.0.0/0", "10.1.0.1"), ("fd00:1::5", 64, "::/0", "fd00:1::1")]);
        DropIngress(results, node, links, 0, rounds);
        DropIngress(results, node, links, 250, rounds);
        return Task.CompletedTask;
    }

    private static void Attach(Results results, RouteNetlink links, string what, (string Address, int Length, string Destination, string Gateway)[] families)
    {
        using var pods = new PodNamespaces();
        var attachments = Enumerable.Range(0, Pods).ToDictionary(i => $"fabtp{i}", i => $"c{i}/eth0");
        var (link, attach) = (new PodLink(links), new Samples());
        foreach (var (name, attachment) in attachments)
        {
            using var pod = NetworkNamespace.Open(pods.Take().NetnsPath);
            var spec = new PodLinkSpec
            {
                Namespace = pod,
                InterfaceName = "eth0",
                HostInterfaceName = name,
                Attachment = attachment,
                MtuBytes = 1450,
                Addresses = [.. families.Select(f => new PodAddress(IPAddress.Parse(f.Address), f.Length))],
                Routes = [.. families.Select(f => new PodRoute(IPNetwork.Parse(f.Destination), IPAddress.Parse(f.Gateway)))],
            };
            var start = Stopwatch.GetTimestamp();
            link.Attach(spec);
            attach.Add(start);
        }
        results.Add(Row($"veth pair with addresses and routes, {what}", attach));
        foreach (var name in attachments.Keys)
            links.DeleteLink(links.FindLink(name)!.Index);
    }

    private static void DropIngress(Results results, NetworkNamespace node, RouteNetlink links, int existing, int rounds)
    {
        using var nft = Nftables.OpenIn(node);
        using var drop = IngressDrop.OpenIn(node, "fab-t");
        var device = $"fabtd{existing}";
        links.CreateVeth(new VethPair { Name = device, PeerName = $"{device}p" });
        for (var i = 0; i < existing; i++)
        {
            links.CreateVeth(new VethPair { Name = $"fabte{i}", PeerName = $"fabte{i}p" });
            drop.Add($"fabte{i}");
        }
        var chain = $"add table netdev fab-t; add chain netdev fab-t drop-{device} {{ type filter hook ingress device \"{device}\" priority 0; policy drop; }}";
        var library = Measure(rounds, () => nft.Run(chain), () => drop.Remove(device));
        results.Add(Row($"ingress drop added beside {existing} others", Measure(rounds, () => drop.Add(device), () => drop.Remove(device))) with
        {
            Reference = library.Median.TotalMicroseconds,
            Against = "the same chain by libnftables",
        });
        drop.Add(device);
        results.Add(Row("  removed", Measure(rounds, () => drop.Remove(device), () => drop.Add(device))));
    }

    private static Samples Measure(int rounds, Action measured, Action undo)
    {
        var samples = new Samples();
        for (var round = 0; round < rounds; round++)
        {
            var start = Stopwatch.GetTimestamp();
            measured();
            samples.Add(start);
            undo();
        }
        return samples;
    }

    private static ResultRow Row(string measure, Samples samples) =>
        new(measure, "us", samples.Median.TotalMicroseconds, samples.Count > 1 ? samples.P99.TotalMicroseconds : null, null, "", null);
}
