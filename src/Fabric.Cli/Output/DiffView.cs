using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Shows what changed, grouped by cause: + is new, - is gone, ~ is changed.</summary>
internal static class DiffView
{
    public static void Write(DiffResult result, TextOutput output, DateTimeOffset now)
    {
        foreach (var group in result.Groups)
        {
            output.WriteLine(group.Cause is { } c
                ? $"{Humanize.Time(c.Time, now)}  {Humanize.ShortIds(c.Text)}{(c.ObjectRef is { } o ? $" ({o})" : "")}"
                : "the journal names no cause for these changes");
            foreach (var change in group.Changes)
            {
                output.Write($"  {Sign(change)} {Describe(change)}\n");
            }
        }
        if (result.Groups.IsEmpty)
            output.WriteLine("no differences");
        if (result.TransientPods > 0)
            output.Write($"{result.TransientPods} {(result.TransientPods == 1 ? "pod" : "pods")} came and went in between\n");
        if (!result.FlappedMembers.IsEmpty)
            output.Write($"cluster members that changed and changed back during this period: {string.Join(", ", result.FlappedMembers)}\n");
        foreach (var line in AsOfLines.Of(result.From, now).Concat(AsOfLines.Of(result.To, now)))
            output.Write($"{line}\n");
    }

    // A flow's text stays as it is, so that ovs-ofctl accepts it.
    private static string Describe(ChangeEntry change) => change.Name.Length == 0
        ? change.Text
        : Humanize.ShortIds($"{change.Kind} {change.Name}{(change.Text.Length > 0 ? $": {change.Text}" : "")}");

    private static char Sign(ChangeEntry change) => change.Change switch
    {
        "added" => '+',
        "removed" => '-',
        _ => '~',
    };
}
