using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Prints a packet trace as text.</summary>
internal static class TraceView
{
    /// <summary>A node's journal knows only the pod CIDRs of other nodes, not their pods.</summary>
    private const string RemotePodHint = "  to find a pod of another node, add --all-nodes, or --journal FILE for each node";

    /// <param name="hasAllNodes">Whether the journals of all nodes were read.</param>
    public static void Write(TraceResult trace, bool verbose, bool hasAllNodes, TextOutput output)
    {
        var now = DateTimeOffset.UtcNow;
        output.Write($"{trace.Query}\nevaluated by {trace.Evaluator}; "
            + $"{string.Join(", ", trace.Nodes.Select(n => $"{n.Node} at {Humanize.Time(n.Time, now)}, #{n.Ordering}"))}\n");
        foreach (var node in trace.Nodes.Where(n => n.Gap is not null))
            output.Write($"{node.Node} recorded nothing from {Humanize.Time(node.Gap!.From, now)} to {Humanize.Time(node.Gap.To, now)}: {node.Gap.Reason}\n");
        WriteHops("the packet", trace.Packet, verbose, output);
        WriteHops("the answer", trace.Reply, verbose, output);
        output.WriteLine();
        WriteVerdict(trace, hasAllNodes, output);
    }

    /// <summary>Prints the verdict. If the packet or its reply was dropped, also prints the responsible flow and its cause.</summary>
    public static void WriteVerdict(TraceResult trace, bool hasAllNodes, TextOutput output)
    {
        if (trace is { Address: { } address, Packet: not null })
            output.Write($"{address}\n");
        if (trace.Service is { } service)
            output.Write($"{service}\n");
        output.Write($"{(!trace.IsAnswered ? "✗" : trace.IsIncomplete ? "?" : "✓")} {trace.Verdict}\n");
        foreach (var note in trace.Notes)
            output.Write($"  {note}\n");
        foreach (var warning in trace.Warnings)
            output.Write($"  ! {warning}\n");
        if (trace is { Packet: null, Service: null, Address: null } && !hasAllNodes)
            output.WriteLine(RemotePodHint);
        if (trace is { Packet: null, Cause: { } untracedCause })
            CauseLines.Write(untracedCause, DateTimeOffset.UtcNow, output);
        foreach (var feature in InstalledFeatures.Of<ITraceView>())
            feature.WriteDetails(trace, output);
        if (trace.IsAnswered || (trace.HasArrived ? trace.Reply : trace.Packet)?.Hops[^1].Steps[^1] is not { Flow: { } flow } last)
            return;
        output.Write($"  by {flow}\n  {last.Cause}\n");
        if (trace.Cause is { Links.IsEmpty: false } cause)
            CauseLines.Write(cause, DateTimeOffset.UtcNow, output);
    }

    private static void WriteHops(string heading, TracedPath? path, bool verbose, TextOutput output)
    {
        if (path is null)
            return;
        output.Write($"\n{heading}\n");
        foreach (var hop in path.Hops)
        {
            output.Write($"  {hop.Node}: from {hop.In}\n");
            foreach (var step in hop.Steps)
            {
                output.Write($"    {step.Name,-15} {step.Cause ?? "no flow matches",-28} {(verbose ? step.Flow : MatchIn(step.Flow))}\n");
                if (!verbose)
                    continue;
                foreach (var change in step.Changes)
                    output.Write($"    {"",-15} {change}\n");
            }
            output.WriteLine(hop.Out is { } next ? $"    → {next}" : "    ✗ dropped");
        }
    }

    /// <summary>Shortens a flow to its match, and whether it drops.</summary>
    private static string MatchIn(string? flow)
    {
        if (flow is null)
            return "";
        var actions = flow.IndexOf("actions=", StringComparison.Ordinal);
        var head = flow[..actions].TrimEnd();
        return $"{head[(head.LastIndexOf(' ') + 1)..]}{(flow.EndsWith("actions=drop", StringComparison.Ordinal) ? " → drop" : "")}";
    }
}
