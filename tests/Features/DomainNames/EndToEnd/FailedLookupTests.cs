using System.Text.RegularExpressions;
using Fabric.FlowRecords;
using Fabric.Lab;
using static Fabric.EndToEnd.DomainLab;

namespace Fabric.EndToEnd;

/// <summary>Failed lookups in the flow records.</summary>
[Trait("Tier", "release")]
[Trait("Datapath", "both")]
[Collection(nameof(DomainLab))]
[Trait("Feature", "domain-names")]
public sealed class FailedLookupTests(DomainLab lab)
{
    [SkippableTheory]
    [InlineData("fabric")]
    [InlineData("kube-proxy")]
    public Task Failed_lookups_are_recorded_by_default_and_answers_need_no_agent(string proxy) => lab.TestAsync(async () =>
    {
        var node = proxy == "fabric" ? lab.First : lab.Second;
        await using var pod = await lab.AddPodAsync(node, null);
        if (node.Options["dns-records"] == "on")
        {
            await LookUpAsync(pod, "watched");
            (node.Options["dns-records"], node.Options["network-policy"]) = ("off", "off");
            await node.CrashAndRestartAsync();
        }
        await UntilAsync(() => Task.FromResult(!node.Flows().Any(flow => flow.Contains("table=152", StringComparison.Ordinal))), "no pod is watched");

        await LookUpAsync(pod, "copied");

        LabCommand.Run("kill", "-STOP", $"{node.Agent!.Pid}");
        try
        {
            Assert.Equal(Address(1, v6: false), await pod.ResolveAsync(ClusterDns(v6: false), "api.example.test", v6: false));
            // The meter passes about 20 such answers at once, and drops only the copies of the others.
            lab.Script = query => DnsWire.Answer(query, [.. Enumerable.Range(1, 70).Select(number => DnsWire.Address(null, Address(number, v6: false), 1))]);
            await UntilAsync(async () =>
            {
                for (var count = 0; count < 100; count++)
                    await pod.ResolveAsync(Scripted(v6: false), "large.test", v6: false);
                return Regex.IsMatch(node.Ovs.Ofctl("-O", "OpenFlow15", "meter-stats", EndToEndNode.BridgeName), @"meter:98\d{3} .*\n *0: packet_count:[1-9]");
            }, "the meter drops copies");
        }
        finally
        {
            LabCommand.Run("kill", "-CONT", $"{node.Agent.Pid}");
        }
        await UntilAsync(async () => (await TrafficMix.AnswerAsync(node)).Losses.Any(loss => loss.Cause == TrafficLossCause.Lookups), "the loss is recorded");
    });

    private async Task LookUpAsync(DomainPod pod, string label)
    {
        lab.Script = query => DnsWire.Error(query, code: 2);
        List<string> expected = [];
        foreach (var v6 in (bool[])[false, true])
        {
            var search = $"nameserver {ClusterDns(v6)}\nsearch {pod.Ns}.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n";
            pod.Run(search, "getent", "ahosts", "api.example.test");
            foreach (var name in (string[])[$"{label}{(v6 ? 6 : 4)}", $"{label}{(v6 ? 6 : 4)}.{pod.Ns}"])
            {
                pod.Run(search, "sh", "-c", $"! getent ahosts {name}");
                expected.Add($"{ClusterDns(v6)} NXDOMAIN {name} 1");
            }
            await AskAsync(Scripted(v6), $"{label}.{(v6 ? 6 : 4)}.test", "SERVFAIL");
        }
        await AskAsync(pod.Node == lab.First ? NodeLocal : Untrusted, $"other-{label}.test", "REFUSED");

        string[] recorded = [];
        await UntilAsync(async () => (recorded = await RecordedAsync(pod, label)).Length >= expected.Count, "the failures are recorded");
        Assert.Equal(expected.Order(), recorded.Order());

        async Task AskAsync(string server, string name, string error)
        {
            Assert.NotNull(await LabDns.AskAsync(pod.Namespace, server, DnsWire.Query(name, v6: false)));
            expected.Add($"{server} {error} {name} 1");
        }
    }

    private static async Task<string[]> RecordedAsync(DomainPod pod, string label) =>
    [
        .. from record in (await TrafficMix.AnswerAsync(pod.Node)).Records
           where record.Flow is { Lookup: { } lookup } && record.Flow.Source.Namespace == pod.Ns
               && (lookup.Name.Contains(label, StringComparison.Ordinal) || lookup.Name.Contains("example", StringComparison.Ordinal))
           select $"{record.Flow.Target.Address} {record.Flow.Lookup!.Error} {record.Flow.Lookup.Name} {record.Outcomes.Failed}",
    ];
}
