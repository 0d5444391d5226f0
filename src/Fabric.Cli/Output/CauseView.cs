using Fabric.CommandLine.Output;

namespace Fabric.Cli;

/// <summary>Prints the results of <c>fabric explain</c> and of address history queries as text.</summary>
internal sealed class CauseView(TextWriter output, DateTimeOffset now)
{
    private const int MaxFlows = 10;

    public void Write(ExplainFlowResult result)
    {
        foreach (var finding in result.Flows)
        {
            foreach (var flow in finding.Flows.Take(MaxFlows))
                output.Write($"{flow}\n");
            if (finding.Flows.Length > MaxFlows)
                output.Write($"… and {finding.Flows.Length - MaxFlows} more flows\n");
            if (result.Remark is null)
                output.Write($"for {Humanize.ShortIds(finding.Words)}:\n");
            else
                output.Write($"{Humanize.ShortIds(result.Remark)}:\n");
            CauseLines.Write(finding.Chain, now, output);
            output.Write("\n");
        }
        if (result.Flows.IsEmpty)
            output.Write($"{result.Remark}\n");
        if (result.Others > 0)
            output.Write($"Flows of {result.Others} other causes match too: give more of the match to see them.\n");
        if (result.Drift is { } drift)
            output.Write($"found on the bridge as drift: {CauseLines.Format(drift, now)}\n");
    }

    public void Write(ExplainPortResult result)
    {
        foreach (var port in result.Ports)
        {
            output.Write($"{Humanize.ShortIds(port.Text)}\n");
            CauseLines.Write(port.Chain, now, output);
        }
    }

    public void Write(ExplainAddressResult result)
    {
        foreach (var finding in result.Findings)
        {
            output.Write($"{Humanize.ShortIds(finding.Text)}\n");
            CauseLines.Write(finding.Chain, now, output);
        }
    }

    public void Write(IpHistoryResult result)
    {
        var hasNodes = result.Holders.Any(h => h.Node is not null);
        var table = new Table(["FROM", "TO", "POD", .. hasNodes ? ["NODE"] : Array.Empty<string>(), "OWNER", "POOL", "RELEASED BECAUSE"]);
        foreach (var h in result.Holders)
        {
            table.Add([h.From is null ? "before the oldest event" : Humanize.Time(h.From, now),
                h.To is null ? "still" : Humanize.Time(h.To, now),
                h.Pod is { } pod ? $"{pod.Namespace}/{pod.Name}" : null, .. hasNodes ? [$"{h.Node}"] : Array.Empty<string>(),
                Humanize.ShortIds(h.Attachment.ToString()), h.Pool.Key, h.Why is { } why ? Humanize.ShortIds(why) : null]);
        }
        table.Write(output);
        foreach (var early in result.Holders.Where(h => h.EndedRest))
            output.Write($"{Humanize.ShortIds(early.Attachment.ToString())} got it soon after its release, because no other address was free\n");
    }
}
