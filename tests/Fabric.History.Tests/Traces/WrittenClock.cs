namespace Fabric.History.Tests;

/// <summary>A fake clock shared by all nodes of a test. Each event advances it by a millisecond.</summary>
internal sealed class WrittenClock
{
    public DateTimeOffset Now { get; private set; } = WrittenNode.Start;

    /// <summary>Advances the clock without an event.</summary>
    public void Pass(TimeSpan time) => Now += time;

    public DateTimeOffset Next() => Now = Now.AddMilliseconds(1);
}
