using System.Net;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.EndToEnd;

/// <summary>Traffic between a pod and a machine behind a second NIC of the pod's node, which is compared with the flow records.</summary>
internal static class SecondNicTraffic
{
    private const int Port = 9007;

    public static async Task CompareAsync(Pod pod)
    {
        using var lan = new ProviderLan();
        lan.Connect(pod.Node.Lab, "eth2");
        pod.Node.Lab.Namespace.Run("sysctl", "-qw", "net.ipv6.conf.eth2.disable_ipv6=0");
        pod.Node.Lab.Namespace.Ip("address", "add", "172.16.44.1/24", "dev", "eth2");
        pod.Node.Lab.Namespace.Ip("address", "add", "fd09:44::1/64", "dev", "eth2", "nodad");
        var machine = lan.AddMachine(0, "172.16.44.2/24", "fd09:44::2/64");
        using var inMachine = LabTraffic.Serve(machine, Port, "machine");
        using var inPod = LabTraffic.Serve(pod.Namespace, Port, "pod");

        foreach (var (podIp, nodeIp, machineIp) in new[] { (pod.Address, "172.16.44.1", "172.16.44.2"), (pod.AddressV6, "fd09:44::1", "fd09:44::2") })
        {
            machine.Ip("route", "add", podIp, "via", nodeIp);
            await LabWait.UntilAsync(() => Task.FromResult(machine.Pings(nodeIp)), "the NIC answers", TimeSpan.FromSeconds(60));
            using var datagrams = LabTraffic.ServeDatagrams(machine, IPAddress.Parse(machineIp), Port, "machine");

            Assert.Equal($"machine {nodeIp}", await LabTraffic.AskAsync(pod.Namespace, machineIp, Port));
            // The first answer is lost to path MTU discovery in IPv6: its fragments fit the LAN, but not the pod.
            Task<string?> AskLargeAsync() => LabTraffic.AskDatagramAsync(pod.Namespace, machineIp, Port, sourcePort: 20_000, bytes: 5000);
            Assert.Equal($"machine {nodeIp}", await AskLargeAsync() ?? (podIp == pod.AddressV6 ? await AskLargeAsync() : null));
            Assert.Equal($"pod {machineIp}", await LabTraffic.AskAsync(machine, podIp, Port));

            string[] expected = [$"External {machineIp} > Pod {podIp} 6 x1", $"Pod {podIp} > External {machineIp} 17 x1", $"Pod {podIp} > External {machineIp} 6 x1"];
            string[] found = [];
            await LabWait.UntilAsync(async () => (found = await RecordsAsync(pod.Node, IpAddress.Parse(machineIp))).Length >= expected.Length,
                "all connections are recorded", TimeSpan.FromSeconds(60));
            Assert.Equal(expected, found);
        }
    }

    private static async Task<string[]> RecordsAsync(EndToEndNode node, IpAddress machine) =>
    [
        .. (await TrafficMix.RecordsAsync([node])).Where(r => r.Flow.Port == Port && (r.Flow.Source.Address == machine || r.Flow.Target.Address == machine))
            .Select(r => $"{Describe(r.Flow.Source)} > {Describe(r.Flow.Target)} {r.Flow.Protocol} x{r.Counts.Connections}").Order(StringComparer.Ordinal),
    ];

    private static string Describe(TrafficEnd end) => $"{end.Kind} {end.Address}";
}
