using System.Collections.Immutable;

namespace Fabric.Datapath.Drivers;

/// <summary>The result of configuring the gateway.</summary>
/// <param name="Changes">What was changed, one sentence each.</param>
/// <param name="ForeignRoutes">
/// Other programs' routes into the cluster CIDRs, in <c>ip route</c> format. They are kept, and take precedence over Fabric's.
/// </param>
public sealed record GatewayResult(ImmutableArray<string> Changes, ImmutableArray<string> ForeignRoutes)
{
    public RouteConflicts Conflicts { get; init; } = RouteConflicts.None;
}
