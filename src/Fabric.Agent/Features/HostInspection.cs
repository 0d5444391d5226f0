namespace Fabric.Agent.Features;

/// <summary>The host's files, as <c>fabric-node check</c> sees them.</summary>
/// <param name="Resolve">Maps a path on the host to one in this process; null if it does not exist.</param>
/// <param name="CniConfDir">The container runtime's CNI configurations, as a path in this process; null if it is unknown or does not exist.</param>
public sealed record HostInspection(Func<string, string?> Resolve, string? CniConfDir);
