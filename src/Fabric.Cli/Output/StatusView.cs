using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Prints the node summary of <c>fabric status</c>.</summary>
internal static class StatusView
{
    public static void Write(StatusResult s, TextOutput output)
    {
        void Line(string name, string value) => output.Write($"{name,-13}{value}\n");

        Line("node", $"{s.Node}, uid {s.NodeUid}, incarnation {s.Incarnation}");
        Line("agent", $"version {s.Version}, up {Humanize.Duration(TimeSpan.FromSeconds(s.UptimeSeconds))}");
        Line("ready", s.Readiness.Ready ? "yes" : $"no (code {s.Readiness.Code}): {string.Join("; ", s.Readiness.Reasons)}");
        foreach (var condition in s.Conditions)
            Line("condition", condition);
        Line("bridge", s.Bridge is { } b
            ? $"{b.Bridge}, {b.DatapathType} datapath, pipeline {b.PipelineVersion}"
            : "not configured yet");
        if (s.Bridge is { } o)
            Line("overlay", $"{o.Overlay}{(o.OverlayPort > 0 ? $" port {o.OverlayPort}" : "")}, VNI {o.Vni}, MTU {o.MtuBytes}");
        Line("pod CIDRs", s.PodCidrs.IsEmpty ? "none yet" : Humanize.List(s.PodCidrs));
        Line("gateway", s.GatewayAddresses.IsEmpty ? "-" : Humanize.List(s.GatewayAddresses));
        Line("Open vSwitch", (s.Switch.Connected, s.Switch.IsInSync) switch
        {
            (true, true) => $"connected{VersionSuffix(s.Switch)}",
            (true, false) => $"connected{VersionSuffix(s.Switch)}, syncing",
            _ => $"not connected{VersionSuffix(s.Switch)}",
        });
        Line("ports", s.PortsByStage.Count == 0 ? "none" : string.Join(", ", s.PortsByStage.Select(p => $"{p.Value} {p.Key}")));
        Line("peers", $"{s.Peers}");
        Line("flows", $"{s.FlowsProgrammed}, in sync with event #{s.ReconciledOrdering} of #{s.Journal.LastOrdering}");
        Line("journal", DescribeJournal(s));
        Line("actors", $"{s.EntitiesInMemory} alive, {s.ActorRestarts} restarts, deepest mailbox {s.MailboxDepth}");
        foreach (var stopped in s.StoppedActors)
            Line("stopped", stopped);
        Line("cluster", Humanize.StoreStatus(s.Cluster, s.At));
        if (s.Upgrade is { IsFinal: false } u)
            Line("upgrade", DescribeUpgrade(u, s.At));
        Line("agents", s.Remoting is not { } r ? "this agent runs with --remoting-address off"
            : !r.IsMember ? $"not a member, {r.Address}"
            : $"{r.Members} members, this one at {r.Address}{(r.Unreachable.IsEmpty ? "" : $", UNREACHABLE {string.Join(", ", r.Unreachable)}")}");
    }

    private static string DescribeUpgrade(UpgradeInfo u, DateTimeOffset at)
    {
        var text = "not final: agents can roll back to the previous release until fabric upgrade finalize";
        if (u.FinalAt is { } final)
            text += $", or for {Humanize.Duration(final > at ? final - at : TimeSpan.Zero)}";
        else if (u.FinalAfterSeconds is { } after)
            text += $", or until all have run this release for {Humanize.Duration(TimeSpan.FromSeconds(after))}";

        return u.Lagging.IsEmpty ? text : $"{text}; it waits for {string.Join(", ", u.Lagging)}";
    }

    private static string VersionSuffix(OvsSessionInfo s) => s.Version is { } version ? $", version {version}" : "";

    private static string DescribeJournal(StatusResult s)
    {
        var j = s.Journal;
        return j.Failure is { } failure
            ? $"{j.Path}: {failure}"
            : $"{j.Path}, {Humanize.Bytes(j.SizeBytes)}, #{j.FirstOrdering} to #{j.LastOrdering}, "
                + $"since {Humanize.Time(j.FirstTime, s.At)}"
                + (j.DroppedThrough > 0 ? $", complete after #{j.DroppedThrough}" : "");
    }
}
