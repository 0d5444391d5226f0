using Fabric.Messages;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>A node's link on the way went down, or keeps going down.</summary>
internal sealed class LinkDown() : Hypothesis(Symptom.Lost | Symptom.NoReply | Symptom.LargeLost | Symptom.Working)
{
    private const int MinFlaps = 2;

    private static readonly TimeSpan s_flapTime = TimeSpan.FromMinutes(2);

    protected override Verdict? Test(Case c)
    {
        var during = c.IsWithoutFailure ? new Period(c.Span.To - s_flapTime, c.Span.To) : c.Span;
        var flaps = from hop in c.Hops
                    from change in c.Facts.Of(hop.Node).HostChanges
                    where IsFault(hop, change) && during.Contains(change.At, s_flapTime / 2) && hop.Route?.Device is var device
                        && (device ?? change.Device) == change.Device
                    group change by (hop.Node, change.Device) into link
                    let downs = link.Distinct().ToList()
                    where downs.Count >= MinFlaps && downs.Exists(down => during.Contains(down.At, Facts.CurrentTime))
                    select (link.Key, Downs: downs);
        if (flaps.FirstOrDefault() is (var key, [var first, .., var last] all))
        {
            var fact = $"went down {Count(all.Count, "time")} from {Time(first.At)} to {Time(last.At)}";
            return c.IsWithoutFailure ? new Doubt($"the link {key.Device} of {key.Node} {fact}")
                : Explain(c, key.Node, last, $"the link {key.Device} of {key.Node} keeps going down", $"It {fact}.");
        }
        return c.IsWithoutFailure || c.FindChange(IsFault, (down, up) => up.Kind == HostChangeKind.LinkUp && up.Device == down.Device) is not var (at, loss)
            ? null : Explain(c, at.Node, loss, $"the link {loss.Device} of {at.Node} went down", at.Describe(loss));
    }

    private static bool IsFault(HostHop hop, HostChange change) => change.Kind == HostChangeKind.LinkDown && change.Concerns(hop.Destination);

    private static Finding Explain(Case c, NodeName node, HostChange change, string reason, string fact) => c.Explain((node, change.Device), reason, fact) with
    {
        Remedy = new Remedy($"Check the cable, the switch's port and the driver. On {node}, this shows the link:",
            $"ip -s link show {ShellQuote(change.Device!)}"),
    };
}
