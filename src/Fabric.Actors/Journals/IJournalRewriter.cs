namespace Fabric.Actors;

/// <summary>Transforms a journal's content while it is copied, for example to redact it. Checksums are recomputed.</summary>
/// <remarks>
/// The rewriter sees all events and snapshots, in a first pass. Then it gets the interned texts, so that their new ids are known when events
/// name them; then the events in order, and last the snapshots.
/// </remarks>
public interface IJournalRewriter
{
    void Prescan(EventEnvelope e);

    void Prescan(Snapshot snapshot);

    InternedText RewriteText(InternedText text);

    EventEnvelope RewriteEvent(EventEnvelope e);

    Snapshot RewriteSnapshot(Snapshot snapshot);
}

/// <summary>The part of a journal that is copied.</summary>
/// <param name="After">Events after this position are copied; 0 for all retained events.</param>
/// <param name="Through">The position of the last event that is copied.</param>
/// <param name="State">
/// A snapshot of the node's state at <paramref name="After"/>, from which the copy is replayed; null if none needs to be added.
/// </param>
/// <param name="Texts">The texts that the state and the events refer to; null for all.</param>
public sealed record JournalRange(long After, long Through, Snapshot? State, IReadOnlySet<long>? Texts);
