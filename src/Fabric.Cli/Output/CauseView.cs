using Fabric.CommandLine.Output;

namespace Fabric.Cli;

/// <summary>Prints the results of <c>fabric explain</c> and of address history queries as text.</summary>
internal sealed class CauseView(TextOutput output, DateTimeOffset now)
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
                output.Write($"for {Humanize.ShortIds(finding.OwnerName)}:\n");
            else
                output.Write($"{Humanize.ShortIds(result.Remark)}:\n");
            CauseLines.Write(finding.Chain, now, output);
            output.WriteLine();
        }
        if (result.Flows.IsEmpty)
            output.Write($"{result.Remark}\n");
        if (result.OmittedCount > 0)
            output.Write($"Flows of {result.OmittedCount} other causes match too: specify more match fields to see them.\n");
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
        var hasNodes = result.Allocations.Any(period => period.Node is not null);
        var table = new Table(["FROM", "TO", "POD", .. hasNodes ? ["NODE"] : Array.Empty<string>(), "OWNER", "POOL", "RELEASED BECAUSE"]);
        foreach (var period in result.Allocations)
        {
            table.Add([period.From is null ? "before the oldest event" : Humanize.Time(period.From, now),
                period.To is null ? "still" : Humanize.Time(period.To, now),
                period.Pod is { } pod ? $"{pod.Namespace}/{pod.Name}" : null, .. hasNodes ? [$"{period.Node}"] : Array.Empty<string>(),
                Humanize.ShortIds(period.Attachment.ToString()), period.Pool.Key, period.ReleaseReason is { } why ? Humanize.ShortIds(why) : null]);
        }
        table.Write(output);
        foreach (var reused in result.Allocations.Where(period => period.WasQuarantined))
            output.Write($"{Humanize.ShortIds(reused.Attachment.ToString())} got it soon after its release: it was requested, or no other was free\n");
    }
}
