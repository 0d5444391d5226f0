using Fabric.Messages;

namespace Fabric.Cli.Tests;

/// <summary>The outcomes that CheckTests can't plant on a cluster.</summary>
public sealed class PodDiagnosisTests
{
    private static readonly TemporaryPod s_pod = new("check", "pod", [], null);

    private static readonly PodProbe s_query = new(PodProbes.Dns, "node-a", s_pod, null, new Probe(ProbeKind.Dns, IpAddress.Parse("10.96.0.5"), 0, Name: "echo"));

    [Theory]
    [InlineData(PodProbes.AcrossNodes, "no reply", false, false, CheckStatus.Failed, "Fabric drops TCP to 10.244.2.5 port 8080 on node-b: the verdict")]
    [InlineData(PodProbes.AcrossNodes, "no reply", true, false, CheckStatus.Failed, "the underlay's fault")]
    [InlineData(PodProbes.SameNode, "no reply", true, false, CheckStatus.Failed, "Fabric's fault")]
    [InlineData(PodProbes.Services, "no reply", true, true, CheckStatus.Failed, "the host's fault")]
    [InlineData(PodProbes.AcrossNodes, null, false, false, CheckStatus.Warning, "got a reply, but the trace says: the verdict")]
    [InlineData(PodProbes.Policies, null, false, false, CheckStatus.Failed, "got a reply, although a policy forbids it")]
    [InlineData(PodProbes.Policies, "no reply", true, false, CheckStatus.Warning, "got no reply, but the trace says")]
    public async Task A_result_and_its_trace_say_whose_fault_it_is(
        string check, string? error, bool isAnswered, bool endsAtHost, CheckStatus status, string message)
    {
        var diagnosis = new PodDiagnosis(new Dictionary<string, string>(), [(Sent(check), new ProbeResult(error))]);

        var result = Assert.Single(await diagnosis.ExplainAsync(_ => Task.FromResult<ProbeTrace?>(new ProbeTrace(isAnswered, endsAtHost, "the verdict"))));

        Assert.Equal(status, result.Status);
        Assert.Contains(message, result.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_broken_overlay_is_reported_once_with_its_own_port()
    {
        var diagnosis = new PodDiagnosis(new Dictionary<string, string> { ["overlay"] = "Geneve" },
            [.. ((string[])[PodProbes.AcrossNodes, PodProbes.FullMtu, PodProbes.Services]).Select(check => (Sent(check), new ProbeResult("no reply")))]);

        var results = await diagnosis.ExplainAsync(_ => Task.FromResult<ProbeTrace?>(new ProbeTrace(IsAnswered: true, EndsAtHost: false, "")));

        Assert.Equal([CheckStatus.Failed, CheckStatus.Skipped, CheckStatus.Skipped], results.Select(r => r.Status));
        Assert.Equal("allow UDP port 6081 between all nodes", results[0].Remedy);
    }

    [Theory]
    [InlineData("10.244.2.5", "10.244.2.5", "ethtool -K")]
    [InlineData("fd00:244:2::5", "fd00:244:2::5", "ethtool -K")]
    [InlineData("10.244.2.5", "10.244.3.5", "allow UDP port 4789")]
    public async Task The_overlay_port_is_not_blamed_if_fragments_pass_where_TCP_is_lost(string lostTo, string passingTo, string remedy)
    {
        var tcp = Sent(PodProbes.AcrossNodes) with { Probe = new Probe(ProbeKind.Tcp, IpAddress.Parse(lostTo), PodProbes.Port) };
        var fragments = Sent(PodProbes.Fragments) with { Probe = new Probe(ProbeKind.Udp, IpAddress.Parse(passingTo), PodProbes.Port, 3625) };
        var diagnosis = new PodDiagnosis(new Dictionary<string, string>(), [(tcp, new ProbeResult("no reply")), (fragments, new ProbeResult(null))]);

        var results = await diagnosis.ExplainAsync(_ => Task.FromResult<ProbeTrace?>(new ProbeTrace(IsAnswered: true, EndsAtHost: false, "")));

        Assert.Equal([CheckStatus.Failed, CheckStatus.Passed], results.Select(r => r.Status));
        Assert.Contains(remedy, results[0].Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_blocked_overlay_at_another_node_explains_a_failure_of_DNS()
    {
        var blocked = Sent(PodProbes.AcrossNodes) with { Node = "node-b", Peer = "node-c" };
        var diagnosis = new PodDiagnosis(new Dictionary<string, string>(), [(blocked, new ProbeResult("no reply")), (s_query, new ProbeResult("no reply"))])
        {
            DnsServers = ["node-c"],
        };

        var results = await diagnosis.ExplainAsync(_ => Task.FromResult<ProbeTrace?>(null));

        Assert.Equal((CheckStatus.Skipped, "this check needs across-nodes"), (results[1].Status, results[1].Message));
    }

    private static PodProbe Sent(string check) => new(check, "node-a", s_pod, check == PodProbes.SameNode ? "node-a" : "node-b",
        new Probe(check == PodProbes.Policies ? ProbeKind.TcpDenied : ProbeKind.Tcp, IpAddress.Parse("10.244.2.5"), PodProbes.Port));
}
