namespace Fabric.Remoting;

/// <summary>The timing of certificate renewal and CA rotation.</summary>
public sealed record CertificateTimings
{
    /// <summary>The lifetime of an agent's certificate. It is renewed halfway through.</summary>
    public TimeSpan Lifetime { get; init; } = TimeSpan.FromHours(24);

    /// <summary>How often an agent reloads the CA and checks whether its certificate is due for renewal.</summary>
    public TimeSpan RefreshInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The maximum tolerated clock skew between nodes.</summary>
    public TimeSpan MaxClockSkew { get; init; } = TimeSpan.FromHours(1);

    /// <summary>How long a new CA is trusted before it starts signing. Every agent has loaded it by then, even after a missed refresh.</summary>
    public TimeSpan SigningDelay => RefreshInterval * 3;
}
