namespace Fabric.TestRunner;

/// <summary>How many parts run at a time.</summary>
/// <param name="IsShared">Whether guests compete with parts on the host. Then guests get half of the processors.</param>
internal sealed record Capacity(int Processors, bool IsShared)
{
    public bool Admits(Lane next, IReadOnlyCollection<Lane> running)
    {
        var alike = running.Count(lane => lane == next);
        if (!IsShared)
            return alike < (next == Lane.Background ? 1 : Processors);
        // End-to-end tests wait much of the time, so there are more parts than processors.
        var guests = Math.Max(1, Processors / 2);
        return running.Count < Processors + guests && (next != Lane.Guest || alike < guests);
    }
}
