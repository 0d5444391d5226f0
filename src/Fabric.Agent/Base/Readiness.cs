namespace Fabric.Agent.Base;

/// <summary>Whether ADD can be served now, and if not, why.</summary>
/// <param name="Code">0 ready, 50 new pods can't be attached, 51 existing pods are affected too (CNI SPEC 1.1, STATUS).</param>
/// <param name="Reason">Human-readable; empty when ready.</param>
/// <param name="IsPoolExhausted">
/// The reason is that no address is left. A repeated ADD of an existing attachment is still answered, and any other ADD gets the precise error.
/// </param>
public sealed record Readiness(int Code, string Reason, bool IsPoolExhausted = false)
{
    public static Readiness Ready { get; } = new(0, "");

    public bool IsReady => Code == 0;
}

/// <summary>The readiness for pods that need neither a pod CIDR nor Fabric's bridge.</summary>
public delegate Readiness BasicReadiness();
