using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>
/// Compares the result of each probe between test pods with its trace (a simulation of the OpenFlow tables). If the flows deliver a packet that was lost, the
/// fault is outside of Fabric.
/// </summary>
/// <param name="options">The agent's options.</param>
internal sealed class PodDiagnosis(IReadOnlyDictionary<string, string> options, IReadOnlyList<(PodProbe Sent, ProbeResult Result)> probes)
{
    private const string DnsPods = "-n kube-system -l k8s-app=kube-dns";

    /// <summary>Where the cluster's DNS Service has ready endpoints.</summary>
    public IReadOnlyList<string> DnsServers { get; init; } = [];

    private string Overlay => options.GetValueOrDefault("overlay", "vxlan").ToLowerInvariant() switch
    {
        "gre" => "IP protocol 47 (GRE)",
        var kind => $"UDP port {options.GetValueOrDefault("overlay-port", kind == "geneve" ? "6081" : "4789")}",
    };

    public async Task<List<CheckResult>> ExplainAsync(Func<PodProbe, Task<ProbeTrace?>> trace)
    {
        var results = new List<CheckResult>();
        foreach (var (sent, result) in probes)
            results.Add(Explain(sent, result, await trace(sent)) with { Node = sent.Node });
        return results;
    }

    private CheckResult Explain(PodProbe sent, ProbeResult result, ProbeTrace? trace)
    {
        var (check, probe) = (sent.Check, sent.Probe);
        var (gotReply, expectsReply) = (result.Error is null, probe.Kind != ProbeKind.TcpDenied);
        var packet = Describe(sent);
        var verify = $"kubectl fabric --node {sent.Node} verify";
        if (gotReply == expectsReply)
        {
            return trace is null || trace.IsAnswered == gotReply ? CheckResult.Pass(check, Summary(sent))
                : CheckResult.Warn(check, $"{packet} {(trace.IsAnswered ? "got no reply" : "got a reply")}, but the trace says: {trace.Verdict}", verify);
        }
        if (trace?.OverridingPolicy is { } rule && trace.IsAnswered == gotReply)
            return CheckResult.Skip(check, $"{rule} {(trace.IsAnswered ? "accepts all" : "denies")} traffic of the test pods");
        if (probe.Kind == ProbeKind.TcpDenied)
            return CheckResult.Fail(check,
                $"Fabric's fault: {packet} got a reply, although a policy forbids it{(trace is null ? "" : $". The trace says: {trace.Verdict}")}", verify);
        if (trace is { IsAnswered: false })
            return CheckResult.Fail(check, $"Fabric drops {packet}: {trace.Verdict}",
                $"kubectl fabric --node {sent.Node} policies; kubectl fabric --node {sent.Node} status");
        if (probe.Kind == ProbeKind.Dns && DnsServers.Count == 0)
            return CheckResult.Fail(check, "the cluster's DNS Service has no ready endpoint", $"start CoreDNS: kubectl get pods {DnsPods}");
        if (FailedPrerequisiteOf(sent) is { } cause)
            return CheckResult.Skip(check, $"this check needs {cause}");
        var lost = $"{packet}: {result.Error}";
        if (probe.Kind == ProbeKind.Dns)
        {
            return CheckResult.Fail(check, $"{lost}, although DNS is ready on {Humanize.List(DnsServers.Take(3))}",
                $"check these nodes too (--nodes), and the policies of kube-system; kubectl logs {DnsPods}");
        }
        if (trace is null)
            return CheckResult.Fail(check, lost, verify);
        if (trace.EndsAtHost)
            return CheckResult.Fail(check, $"the host's fault: {lost}, although Fabric hands it to the host",
                "check kube-proxy, and that the host's firewall forwards packets of fabric-gw");
        if (sent.Peer == sent.Node || check is not (PodProbes.AcrossNodes or PodProbes.FullMtu))
            return CheckResult.Fail(check, $"Fabric's fault: {lost}, although the journal's flows deliver it", verify);
        if (result.LargestBytes is { } largest)
        {
            return CheckResult.Fail(check,
                $"the underlay's MTU is too small: pods' packets to {sent.Peer} are lost above {largest} bytes, and their MTU is {probe.PacketBytes}",
                $"raise the underlay's MTU by {probe.PacketBytes - largest} bytes, or set options.mtu={largest}");
        }
        return PassingBeside(sent) is { } passing
            ? CheckResult.Fail(check, $"the path is open, so a NIC's offload is the likely fault: {lost}, although {Describe(passing)} gets a reply",
                "switch checksum offload off on all nodes, as VMware's vmxnet3 needs: ethtool -K NIC tx-checksum-ip-generic off. "
                + "If that does not help, look for a firewall that filters the pods' packets by protocol")
            : CheckResult.Fail(check, $"the underlay's fault: {lost}, although both nodes' flows deliver it", $"allow {Overlay} between all nodes");
    }

    /// <summary>Another probe between the same pods that got a reply.</summary>
    /// <remarks>Fragments pass a NIC whose offload corrupts tunnel packets, as pings do, because the kernel computes their checksums itself.</remarks>
    private PodProbe? PassingBeside(PodProbe sent) => probes
        .Where(other => other.Result.Error is null && other.Sent.Source == sent.Source && other.Sent.Probe.Address == sent.Probe.Address)
        .Select(other => other.Sent).FirstOrDefault();

    /// <summary>The more basic check whose failure explains this one's, so that one fault is reported once.</summary>
    private string? FailedPrerequisiteOf(PodProbe sent)
    {
        string[] prerequisites = sent.Check switch
        {
            PodProbes.SameNode or PodProbes.AcrossNodes => [],
            PodProbes.Fragments => [PodProbes.SameNode, PodProbes.AcrossNodes, PodProbes.FullMtu],
            PodProbes.Dns => [PodProbes.SameNode, PodProbes.AcrossNodes, PodProbes.Services],
            _ => [PodProbes.SameNode, PodProbes.AcrossNodes],
        };
        // A Service's endpoints, such as CoreDNS, may be on any node.
        return prerequisites.FirstOrDefault(prerequisite => probes.Any(p => p.Sent.Check == prerequisite && p.Result.Error is not null
            && (p.Sent.Node == sent.Node || (sent.Peer is null && prerequisite == PodProbes.AcrossNodes))));
    }

    private static string Describe(PodProbe sent) => sent.Probe.Kind == ProbeKind.Dns ? $"the {sent.Probe.Address.Family} query for {sent.Probe.Name}"
        : $"{(sent.Probe.Kind is ProbeKind.Udp or ProbeKind.UdpWhole ? "UDP" : "TCP")}{(sent.Probe.PacketBytes > 0 ? $" of {sent.Probe.PacketBytes} bytes" : "")} "
            + $"to {sent.Probe.Address} port {sent.Probe.Port}{(sent.Peer is null ? "" : $" on {sent.Peer}")}";

    private string Summary(PodProbe sent)
    {
        var families = string.Join(" and ",
            probes.Where(p => p.Sent.Check == sent.Check).Select(p => p.Sent.Probe.Address.Family).Distinct().Order(StringComparer.Ordinal));
        return sent.Check switch
        {
            PodProbes.FullMtu when sent.Probe.FollowsPathMtu => $"UDP of {sent.Probe.PacketBytes} bytes or of the path's MTU, {families}",
            PodProbes.FullMtu or PodProbes.Fragments => $"UDP of {sent.Probe.PacketBytes} bytes, {families}",
            PodProbes.Services => $"TCP and UDP to a ClusterIP, {families}",
            PodProbes.Dns => $"a Service's name resolves, {families}",
            PodProbes.Policies => $"one port allowed and one denied, {families}",
            _ => $"TCP, {families}",
        };
    }
}
