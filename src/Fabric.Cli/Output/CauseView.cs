using Fabric.CommandLine.Output;

namespace Fabric.Cli;

/// <summary>Prints the results of <c>fabric explain</c> and of address history queries as text.</summary>
internal sealed class CauseView(TextWriter output, DateTimeOffset now)
{
    private const int MaxFlows = 10;

    public void Write(FlowsExplained a)
    {
        foreach (var finding in a.Flows)
        {
            foreach (var flow in finding.Flows.Take(MaxFlows))
                output.Write($"{flow}\n");
            if (finding.Flows.Length > MaxFlows)
                output.Write($"… and {finding.Flows.Length - MaxFlows} more flows\n");
            if (a.Remark is null)
                output.Write($"for {Words.ShortIds(finding.Words)}:\n");
            else
                output.Write($"{Words.ShortIds(a.Remark)}:\n");
            CauseLines.Write(finding.Chain, now, output);
            output.Write("\n");
        }
        if (a.Flows.IsEmpty)
            output.Write($"{a.Remark}\n");
        if (a.Others > 0)
            output.Write($"Flows of {a.Others} other causes match too: give more of the match to see them.\n");
        if (a.Drift is { } drift)
            output.Write($"found on the bridge as drift: {CauseLines.Of(drift, now)}\n");
    }

    public void Write(PortsExplained a)
    {
        foreach (var port in a.Ports)
        {
            output.Write($"{Words.ShortIds(port.Text)}\n");
            CauseLines.Write(port.Chain, now, output);
        }
    }

    public void Write(AddressExplained a)
    {
        foreach (var finding in a.Findings)
        {
            output.Write($"{Words.ShortIds(finding.Text)}\n");
            CauseLines.Write(finding.Chain, now, output);
        }
    }

    public void Write(AddressHeld a)
    {
        var hasNodes = a.Holders.Any(h => h.Node is not null);
        var table = new Table(["FROM", "TO", "POD", .. hasNodes ? ["NODE"] : Array.Empty<string>(), "OWNER", "POOL", "RELEASED BECAUSE"]);
        foreach (var h in a.Holders)
        {
            table.Add([h.From is null ? "before the oldest event" : Words.Time(h.From, now), h.To is null ? "still" : Words.Time(h.To, now),
                h.Pod is { } pod ? $"{pod.Namespace}/{pod.Name}" : null, .. hasNodes ? [$"{h.Node}"] : Array.Empty<string>(),
                Words.ShortIds(h.Attachment.ToString()), h.Pool.Key, h.Why is { } why ? Words.ShortIds(why) : null]);
        }
        table.Write(output);
        foreach (var early in a.Holders.Where(h => h.EndedRest))
            output.Write($"{Words.ShortIds(early.Attachment.ToString())} got it soon after its release, because no other address was free\n");
    }
}
