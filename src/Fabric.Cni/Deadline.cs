namespace Fabric.Cni;

/// <summary>A deadline on the monotonic clock.</summary>
internal readonly struct Deadline(int milliseconds)
{
    private readonly long _end = Environment.TickCount64 + milliseconds;

    public bool HasExpired => Environment.TickCount64 >= _end;

    /// <summary>The milliseconds that are left, at least 0.</summary>
    public int RemainingMs => (int)Math.Max(0, _end - Environment.TickCount64);
}
