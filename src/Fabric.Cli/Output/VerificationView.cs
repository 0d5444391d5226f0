using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Prints the differences that <c>fabric verify</c> found between the journal and the node.</summary>
internal static class VerificationView
{
    public static void Write(Verification v, TextWriter output)
    {
        foreach (var d in v.Differences)
        {
            output.Write($"{d.Kind}{(d.Subject.Length > 0 ? $": {Humanize.ShortIds(d.Subject)}" : "")}\n");
            if (d.Desired is not null)
                output.Write($"  should be  {d.Desired}\n");
            if (d.Actual is not null)
                output.Write($"  is         {d.Actual}\n");
            output.Write(d.Cause is { } e
                ? $"  because    #{e.Ordering} {Humanize.Time(e.Time, v.At)} {Humanize.ShortIds($"{e.Stream}: {e.Text}")}\n"
                : "  because    no event in the journal requires it\n");
            if (d.Remedy is not null)
                output.Write($"  → {d.Remedy}\n");
        }
        var compared = $"{v.Flows} flows and {v.Ports} pods' ports of {v.Bridge}, compared with the journal at event #{v.Ordering}";
        output.Write(v.Differences.IsEmpty ? $"no difference in {compared}\n" : $"{v.Differences.Length} {(v.Differences.Length == 1 ? "difference" : "differences")} in {compared}\n");
        if (v.SkippedPods > 0)
            output.Write($"not compared: addresses in {v.SkippedPods} pods, whose namespaces can't be reached from here\n");
    }
}
