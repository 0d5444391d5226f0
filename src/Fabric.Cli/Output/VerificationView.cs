using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Prints the differences that <c>fabric verify</c> found between the journal and the node.</summary>
internal static class VerificationView
{
    public static void Write(Verification v, TextOutput output)
    {
        foreach (var d in v.Differences)
        {
            output.Write($"{d.Kind}{(d.Subject.Length > 0 ? $": {Humanize.ShortIds(d.Subject)}" : "")}\n");
            if (d.Desired is not null)
                output.Write($"  should be  {d.Desired}\n");
            if (d.Actual is not null)
                output.Write($"  is         {d.Actual}\n");
            output.WriteLine(d.Cause is { } e
                ? $"  because    #{e.Ordering} {Humanize.Time(e.Time, v.At)} {Humanize.ShortIds($"{e.Stream}: {e.Text}")}"
                : "  because    no event in the journal requires it");
            if (d.Remedy is not null)
                output.Write($"  → {d.Remedy}\n");
        }
        var compared = $"{v.Flows} flows and {v.Ports} pods' ports of {v.Bridge}, compared with the journal at event #{v.Ordering}";
        output.WriteLine(v.Differences.IsEmpty ? $"no difference in {compared}" : $"{v.Differences.Length} {(v.Differences.Length == 1 ? "difference" : "differences")} in {compared}");
        if (v.SkippedPods > 0)
            output.Write($"not compared: addresses in {v.SkippedPods} pods, whose namespaces can't be reached from here\n");
    }
}
