namespace Fabric.History;

/// <summary>A packet's outcome, valid from one moment on.</summary>
/// <param name="Flip">The event that caused this outcome; null for the initial outcome.</param>
public sealed record ReplayedOutcome(Exchange Exchange, VerdictFlip? Flip)
{
    public DateTimeOffset From { get; init; } = Flip?.Event.Envelope.Hlc.Time ?? DateTimeOffset.MinValue;
}

/// <summary>Keeps each change of a packet's outcome, even if only the reason for its verdict changes.</summary>
internal sealed class OutcomeTracker(PacketQuery packet, Exchange first)
{
    public PacketQuery Packet => packet;

    public Exchange Last { get; private set; } = first;

    /// <summary>Oldest first.</summary>
    public List<ReplayedOutcome> Outcomes { get; } = [new ReplayedOutcome(first, null)];

    public bool EndsInFailure => !Outcomes[^1].Exchange.IsAnswered;

    /// <param name="candidate">The traces before and after an event. They may have the same outcome.</param>
    public void Observe(VerdictFlip candidate)
    {
        if (candidate.After.ToString() != Last.ToString())
            Outcomes.Add(new ReplayedOutcome(candidate.After, candidate));
        Last = candidate.After;
    }

    /// <summary>Gives the last outcome a newer trace. Its time and its cause stay.</summary>
    public void ReplaceLast(Exchange exchange) => Outcomes[^1] = Outcomes[^1] with { Exchange = Last = exchange };
}
